//! `quorate history ROOM`: prints a page of a room's messages.

use clap::ValueEnum;
use quorate_client::wire::{Message, MessagePage};
use quorate_client::{Client, PageFrom};

use super::{file, forward};
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_name, escape_text};

const EXAMPLES: &str = "Examples:
  quorate history lobby                            # the newest page
  quorate history lobby --after 100 --limit 20     # the 20 messages that follow message 100
  quorate history lobby --at 2004-11-15T12:30:00Z  # the messages from that time on
  quorate history lobby --around 17 --limit 1      # only message 17 (for edits: quorate revisions)
  quorate history lobby --level local --endpoints http://127.0.0.1:7102";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
#[command(group = clap::ArgGroup::new("position").multiple(false))]
pub struct History {
    /// The room to read
    room: String,
    /// The maximum number of messages to show, from 1 to 500
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=500))]
    limit: u32,
    /// Show the messages after this message number (seq)
    #[arg(long, value_name = "SEQ", group = "position")]
    after: Option<u64>,
    /// Show the messages before this message number (seq)
    #[arg(long, value_name = "SEQ", group = "position")]
    before: Option<u64>,
    /// Show the messages around this message number (seq)
    #[arg(long, value_name = "SEQ", group = "position")]
    around: Option<u64>,
    /// Show the messages from this time on, such as 2004-11-15T12:30:00Z (RFC 3339)
    #[arg(long, value_name = "TIME", group = "position", value_parser = crate::global::to_rfc_3339)]
    at: Option<String>,
    /// The read consistency. linearizable: sees every acknowledged write; local: reads one node's data, which may be
    /// stale
    #[arg(long, value_enum, default_value_t = Level::Linearizable)]
    level: Level,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum Level {
    Linearizable,
    Local,
}

impl History {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let from = match (self.after, self.before, self.around, self.at) {
            (Some(seq), ..) => PageFrom::After(seq),
            (_, Some(seq), ..) => PageFrom::Before(seq),
            (_, _, Some(seq), _) => PageFrom::Around(seq),
            (_, _, _, Some(time)) => PageFrom::At(time),
            _ => PageFrom::Newest,
        };
        let level = match self.level {
            Level::Linearizable => quorate_client::Level::Linearizable,
            Level::Local => quorate_client::Level::Local,
        };
        let page = full_page(&client, &self.room, from, self.limit, level).await?;
        let lines = forward::lines(&client, &page.messages).await?;
        output.value(&page, || lines)
    }
}

/// Reads a page, and goes on where it has ended early because messages are hidden from the user.
pub(super) async fn full_page(
    client: &Client,
    room: &str,
    from: PageFrom,
    limit: u32,
    level: quorate_client::Level,
) -> Result<MessagePage, quorate_client::Error> {
    let mut page = client.history(room, &from, limit, level).await?;
    while let missing @ 1.. = limit.saturating_sub(page.messages.len() as u32) {
        let next = match from {
            PageFrom::After(_) | PageFrom::At(_) | PageFrom::Around(_) if page.more_after => {
                PageFrom::After(page.last_seq)
            }
            PageFrom::Newest | PageFrom::Before(_) | PageFrom::Around(_) if page.more_before => {
                PageFrom::Before(page.first_seq)
            }
            _ => break,
        };
        let more = client.history(room, &next, missing, level).await?;
        match next {
            _ if more.messages.is_empty() => break,
            PageFrom::After(_) => (page.last_seq, page.more_after) = (more.last_seq, more.more_after),
            _ => (page.first_seq, page.more_before) = (more.first_seq, more.more_before),
        }
        page.messages.extend(more.messages);
        page.messages.sort_by_key(|message| message.seq);
    }
    Ok(page)
}

/// Returns a sender's name, followed by that of the assistant which wrote for them.
pub(crate) fn author(sender: &str, assistant: Option<&str>) -> String {
    match assistant {
        Some(name) => format!("{} via assistant {}", escape_name(sender), escape_text(name)),
        None => escape_name(sender).to_string(),
    }
}

/// Formats a message as one line, in the style of a chat log.
pub(crate) fn line(message: &Message) -> String {
    let sender = author(&message.sender, message.assistant.as_deref());
    let text = match &message.text {
        Some(text) => escape_text(text),
        None => "(redacted)".to_owned(),
    };
    let said = match message.kind.as_str() {
        "text" => format!("<{sender}> {text}"),
        "action" => format!("* {sender} {text}"),
        "system" => format!("-- {text}"),
        kind => format!("<{sender}> [{}] {text}", escape_text(kind)),
    };
    let reply = match (message.thread, message.reply_to) {
        (Some(thread), _) => format!("(in {thread}) "),
        (None, Some(seq)) => format!("(re {seq}) "),
        (None, None) => String::new(),
    };
    let state = match message.text {
        None => "",
        Some(_) if message.streaming == Some(true) => " (streaming)",
        Some(_) if message.interrupted => " (interrupted)",
        Some(_) if message.edited_at.is_some() => " (edited)",
        Some(_) => "",
    };
    let files: String = message.files.iter().map(file::label).collect();
    let buttons: String = message.buttons.iter().map(super::buttons::label).collect();
    format!(
        "{:>6}  {}  {reply}{said}{files}{buttons}{state}",
        message.seq,
        time(&message.sent_at)
    )
}

/// Shortens an RFC 3339 time to whole seconds, for readability. It keeps its zone, so that `--until` accepts it.
pub(crate) fn time(time: &str) -> String {
    let (seconds, rest) = time.split_once('.').unwrap_or((time, ""));
    let zone = rest.trim_start_matches(|it: char| it.is_ascii_digit());
    format!("{}{zone}", seconds.replace('T', " "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortened_time_keeps_its_zone() {
        assert_eq!(time("2026-01-02T03:04:05.678Z"), "2026-01-02 03:04:05Z");
        assert_eq!(time("2026-01-02T03:04:05Z"), "2026-01-02 03:04:05Z");
        assert_eq!(time("2026-01-02T03:04:05.6+01:00"), "2026-01-02 03:04:05+01:00");
    }

    #[test]
    fn a_message_is_one_line_whatever_it_says() {
        let mut message = Message {
            room: "r".into(),
            seq: 7,
            rev: 9,
            sender: "alice".into(),
            sender_id: Some(1),
            sent_at: "2026-01-02T03:04:05.678Z".into(),
            kind: "text".into(),
            text: Some("a\n\u{1b}b".into()),
            client_id: None,
            reply_to: Some(3),
            thread: None,
            mentions: None,
            files: Vec::new(),
            count: 7,
            edited_at: None,
            streaming: None,
            interrupted: false,
            html: None,
            preview_rev: None,
            forward: false,
            assistant: None,
            buttons: Vec::new(),
            redacted_at: None,
            attributes: None,
        };
        assert_eq!(
            line(&message),
            "     7  2026-01-02 03:04:05Z  (re 3) <alice> a⏎\\u{1b}b"
        );
        message.kind = "action".into();
        message.thread = Some(2);
        assert_eq!(
            line(&message),
            "     7  2026-01-02 03:04:05Z  (in 2) * alice a⏎\\u{1b}b"
        );
        (message.reply_to, message.thread) = (None, None);
        message.text = Some("waves".into());
        assert_eq!(line(&message), "     7  2026-01-02 03:04:05Z  * alice waves");
        message.kind = "system".into();
        assert_eq!(line(&message), "     7  2026-01-02 03:04:05Z  -- waves");
        message.edited_at = Some("2026-01-02T03:05:05.678Z".into());
        assert_eq!(line(&message), "     7  2026-01-02 03:04:05Z  -- waves (edited)");
        message.interrupted = true;
        assert_eq!(line(&message), "     7  2026-01-02 03:04:05Z  -- waves (interrupted)");
        message.kind = "text".into();
        message.text = None;
        assert_eq!(line(&message), "     7  2026-01-02 03:04:05Z  <alice> (redacted)");
    }
}
