//! `quorate mentions` and `quorate group`: lists the caller's mentions and threads, and manages groups of users.

use quorate_client::Client;
use quorate_client::wire::{Attributes, Message};
use quorate_state_machine::chat::mentions::quotations::own_words;
use serde_json::json;

use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "Examples:
  quorate group put design alice bob
  quorate send lobby 'Ready, @design?' --notify design --as carol
  quorate mentions --unread --as alice";

const HEADER: [&str; 5] = ["room", "seq", "unread", "by", "text"];

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Mentions {
    /// List the threads that you follow, instead of your mentions
    #[arg(long)]
    threads: bool,
    /// List only what you have not read
    #[arg(long)]
    unread: bool,
    /// Maximum number of mentions or threads to list
    #[arg(long, default_value_t = 50)]
    limit: u32,
}

impl Mentions {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        if self.threads {
            let page = async |limit, cursor: Option<String>| {
                let page = client.followed_threads(self.unread, limit, cursor.as_deref()).await?;
                Ok((page.threads, page.next_cursor))
            };
            let threads = pagination::all(Some(self.limit), page).await?;
            return output.table(&json!({ "threads": threads }), &HEADER, || {
                threads.iter().map(|it| row(&it.message, it.unread)).collect()
            });
        }
        let page = async |limit, cursor: Option<String>| {
            let page = client.mentions(self.unread, limit, cursor.as_deref()).await?;
            Ok((page.mentions, page.next_cursor))
        };
        let mentions = pagination::all(Some(self.limit), page).await?;
        output.table(&json!({ "mentions": mentions }), &HEADER, || {
            mentions
                .iter()
                .map(|it| row(&it.message, u64::from(it.unread)))
                .collect()
        })
    }
}

/// Returns the mentions and attributes for the names of `--notify`. Warns of those whom the message does not reach.
pub(super) async fn resolve(
    client: &Client,
    room: &str,
    text: &str,
    names: &[String],
    output: &Output,
) -> Result<(Vec<String>, Option<Attributes>), Failure> {
    if names.is_empty() {
        warn_of_name(text, output);
        return Ok((Vec::new(), None));
    }
    let found = client.look_up_mentions(room, names).await?;
    let mut missed = [found.unknown, found.absent].concat();
    missed.extend((found.omitted > 0).then(|| format!("{} members over the limit", found.omitted)));
    if !missed.is_empty() {
        output.warn("not_notified", &format!("not notified: {}", missed.join(", ")));
    } else if found.mentions.is_empty() {
        output.warn("not_notified", "the names mean nobody else in the room");
    }
    let attributes = (found.mention_ids.len() > found.mentions.len())
        .then(|| Attributes::from_iter([("mention_ids".to_owned(), json!(found.mention_ids))]));
    Ok((found.mentions, attributes))
}

/// Warns that a name in the text mentions nobody. Returns whether the text has one.
pub(super) fn warn_of_name(text: &str, output: &Output) -> bool {
    let own = own_words(text);
    let Some(name) = first_name_in(&own) else { return false };
    output.warn(
        "not_notified",
        &format!("@{name} in the text is no mention: see --notify in the help"),
    );
    true
}

fn first_name_in(text: &str) -> Option<&str> {
    text.split_whitespace()
        .filter_map(|word| word.strip_prefix('@'))
        .map(|name| name.trim_end_matches(['.', ',', ':', ';', '!', '?', ')']))
        .find(|name| name.starts_with(char::is_alphabetic) && !name.contains('/'))
}

fn row(message: &Message, unread: u64) -> Vec<String> {
    vec![
        message.room.clone(),
        message.seq.to_string(),
        unread.to_string(),
        message.sender.clone(),
        escape_text(message.text.as_deref().unwrap_or("(redacted)")),
    ]
}

#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Group {
    /// List the groups and their members
    List,
    /// Create a group, or replace its members (admins only)
    Put {
        /// Name of the group
        group: String,
        /// Up to 500 users
        #[arg(required = true)]
        members: Vec<String>,
    },
    /// Delete a group (admins only)
    Delete {
        /// Name of the group
        group: String,
    },
}

impl Group {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Self::List => {
                let list = client.user_groups().await?;
                output.table(&list, &["group", "members"], || {
                    list.groups
                        .iter()
                        .map(|it| vec![it.group.clone(), it.members.join(" ")])
                        .collect()
                })
            }
            Self::Put { group, members } => {
                client.put_user_group(&group, &members).await?;
                output.value(&json!({ "group": group, "members": members }), || {
                    format!("@{group} mentions {}", members.join(", "))
                })
            }
            Self::Delete { group } => {
                client.delete_user_group(&group).await?;
                output.value(&json!({ "group": group, "deleted": true }), || {
                    format!("deleted the group {group}")
                })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::first_name_in;

    #[test]
    fn only_a_name_looks_like_a_mention() {
        assert_eq!(first_name_in("tea, @Ben?"), Some("Ben"));
        assert_eq!(first_name_in("ben@example.org @ @9:00 @types/node"), None);
    }
}
