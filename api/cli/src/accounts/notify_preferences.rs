//! `quorate notify pause`, `resume`, `keywords` and `preferences`.

use std::time::Duration;

use clap::Subcommand;
use jiff::Timestamp;
use quorate_client::Client;
use quorate_client::wire::{NotificationPreferences, NotificationPreferencesPatch};
use quorate_names::duration::{self, DAY, SECOND};

use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const PAUSE_EXAMPLES: &str = "Examples:
  quorate notify pause 30m --as alice
  quorate notify pause --until 2027-01-31T08:00:00+01:00 --as alice
  quorate notify resume --as alice

What happens during the pause is not pushed later. It stays unread, and your mentions list it.
For a pause at the same time each day, use `quorate notify settings --quiet`.";

const KEYWORD_EXAMPLES: &str = "Examples:
  quorate notify keywords outage \"release train\" --as alice
  quorate notify keywords --remove outage --as alice
  quorate notify keywords --as alice

A keyword counts as a whole word, in any letter case, and only in rooms of which you are a member.
You may have 50 keywords of up to 64 characters.";

#[derive(Debug, Subcommand)]
pub enum Preferences {
    /// Pause your notifications on all devices for a while
    #[command(after_help = PAUSE_EXAMPLES, group = clap::ArgGroup::new("end").required(true))]
    Pause {
        /// How long to pause, such as 30m, 2h or 7d
        #[arg(group = "end", value_parser = |text: &str| duration::parse_with_unit(text, SECOND..=DAY * 365))]
        duration: Option<Duration>,
        /// Pause until this time (RFC 3339)
        #[arg(long, group = "end", value_name = "TIME", value_parser = crate::global::to_rfc_3339)]
        until: Option<String>,
    },
    /// End the pause of your notifications
    Resume,
    /// List the words that notify you like a mention, or add some
    #[command(after_help = KEYWORD_EXAMPLES)]
    Keywords {
        /// Words or phrases to add
        words: Vec<String>,
        /// Remove the given words instead
        #[arg(long, requires = "words")]
        remove: bool,
        /// Remove all keywords that you have had so far
        #[arg(long, conflicts_with = "remove")]
        clear: bool,
    },
    /// Show your pause, keywords and language and whether mails quote messages, or change the ones given as options
    #[command(name = "preferences")]
    All {
        /// Language of your notifications and mails, as a tag such as en or zh-CN
        #[arg(long, value_name = "TAG")]
        language: Option<String>,
        /// Remove your language
        #[arg(long, conflicts_with = "language")]
        no_language: bool,
        /// Whether mails may hold the text of messages: true or false
        #[arg(long, value_name = "BOOL")]
        mail_has_text: Option<bool>,
    },
}

impl Preferences {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let mut patch = NotificationPreferencesPatch::default();
        let describe: fn(&NotificationPreferences) -> String = match self {
            Self::Pause { duration, until } => {
                let after = duration.map(|duration| format!("{:.0}", Timestamp::now() + duration));
                patch.paused_until = Some(until.or(after));
                describe_pause
            }
            Self::Resume => {
                patch.paused_until = Some(None);
                describe_pause
            }
            Self::Keywords { words, remove, clear } => {
                if clear {
                    patch.keywords = Some(words);
                } else if !words.is_empty() {
                    let before = client.notification_preferences().await?.keywords;
                    patch.keywords = Some(changed_keywords(before, words, remove));
                }
                describe_keywords
            }
            Self::All {
                language,
                no_language,
                mail_has_text,
            } => {
                patch.language = (no_language || language.is_some()).then_some(language);
                patch.mail_has_text = mail_has_text;
                describe_all
            }
        };
        if patch != NotificationPreferencesPatch::default() {
            client.update_notification_preferences(&patch).await?;
        }
        let preferences = client.notification_preferences().await?;
        output.value(&preferences, || describe(&preferences))
    }
}

fn changed_keywords(mut keywords: Vec<String>, words: Vec<String>, remove: bool) -> Vec<String> {
    let given: Vec<String> = words.iter().map(|word| word.trim().to_lowercase()).collect();
    keywords.retain(|keyword| !given.contains(&keyword.to_lowercase()));
    keywords.extend(words.into_iter().filter(|_| !remove));
    keywords
}

/// Returns the end of the pause, unless it has passed.
fn pause_end(preferences: &NotificationPreferences) -> Option<&str> {
    let until = preferences.paused_until.as_deref();
    until.filter(|until| until.parse().is_ok_and(|until: Timestamp| until > Timestamp::now()))
}

fn describe_pause(preferences: &NotificationPreferences) -> String {
    match pause_end(preferences) {
        Some(until) => format!("notifications are paused until {until}"),
        None => "notifications are not paused".to_owned(),
    }
}

fn describe_keywords(preferences: &NotificationPreferences) -> String {
    match preferences.keywords.is_empty() {
        true => "no keywords".to_owned(),
        false => format!("keywords: {}", escape_text(&preferences.keywords.join(", "))),
    }
}

fn describe_all(preferences: &NotificationPreferences) -> String {
    let language = escape_text(preferences.language.as_deref().unwrap_or("not chosen"));
    let mails = match preferences.mail_has_text {
        true => "mails may hold the text of messages",
        false => "mails leave out the text of messages",
    };
    let (pause, keywords) = (describe_pause(preferences), describe_keywords(preferences));
    format!("{pause}\n{keywords}\nlanguage: {language}\n{mails}")
}
