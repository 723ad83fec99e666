//! `quorate tail [ROOM]`: prints new messages of one room or of all the caller's rooms, and resumes after a failover.

use quorate_client::wire::{Edited, Press, Redacted};
use quorate_client::{Client, EventBody, Level, PageFrom, StreamFrom};
use quorate_state_machine::limits::LIMIT_MAX;
use serde::Serialize;

use super::buttons;
use super::history::{full_page, line, time};
use crate::follow::{Outage, until_ctrl_c};
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "Examples:
  quorate tail lobby                         # the last 10 messages, then new ones
  quorate tail lobby --from 1 --output json  # the whole room as JSON lines, then new messages
  quorate tail lobby --last 0                # only new messages
  quorate tail --as alice                    # new messages in all of alice's rooms

Edits and redactions are printed as they happen, with the sequence number of their message. In JSON
output they have an \"event\" field (\"edit\" or \"redact\"), which new messages lack. If a node fails,
the command resumes after the last message that it printed. Stop it with ctrl-c.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Tail {
    /// Room to follow. Without it, the command prints only new messages, from all your rooms
    room: Option<String>,
    /// Start at the message with this sequence number
    #[arg(long, value_name = "SEQ", requires = "room", conflicts_with = "last", value_parser = clap::value_parser!(u64).range(1..))]
    from: Option<u64>,
    /// Start with the last N messages
    #[arg(long, value_name = "N", requires = "room", default_value_t = 10)]
    last: u64,
}

impl Tail {
    /// Returns the seq after which printing starts.
    async fn after(&self, client: &Client, room: &str, outage: &mut Outage) -> Result<u64, Failure> {
        if let Some(seq) = self.from {
            return Ok(seq - 1);
        }
        let limit = self.last.clamp(1, LIMIT_MAX.into()) as u32;
        loop {
            let page = full_page(client, room, PageFrom::Newest, limit, Level::Linearizable).await;
            if let Some(page) = outage.tolerate(page)? {
                // Seqs may be missing within the page, so count from its start.
                return Ok((page.first_seq + page.messages.len() as u64).saturating_sub(self.last.saturating_add(1)));
            }
        }
    }

    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        until_ctrl_c(self.follow(client, output)).await
    }

    async fn follow(&self, client: Client, output: &Output) -> Result<(), Failure> {
        let mut outage = Outage::new(output);
        let mut stream = match &self.room {
            Some(room) => {
                let after = self.after(&client, room, &mut outage).await?;
                client.stream(room, StreamFrom::AfterSeq(after))?
            }
            None => client.feed(None)?,
        };
        loop {
            if let Some(event) = outage.tolerate(stream.next().await)? {
                show(&event.body, self.room.is_none(), output)?;
            }
        }
    }
}

/// Prints a message, an edit or a redaction. Edits and redactions may concern messages that were never printed.
fn show(event: &EventBody, with_room: bool, output: &Output) -> Result<(), Failure> {
    let of = |room: &str, line: String| match with_room {
        true => format!("{room}  {line}"),
        false => line,
    };
    match event {
        EventBody::Message(message) => output.value(message, || of(&message.room, line(message))),
        EventBody::Edited(edited) if edited.streaming == Some(true) || adds_preview(edited) => Ok(()),
        EventBody::Edited(edited) => output.value(
            &TaggedEvent {
                event: "edit",
                data: edited,
            },
            || of(&edited.room, edited_line(edited)),
        ),
        EventBody::Redacted(redacted) => output.value(
            &TaggedEvent {
                event: "redact",
                data: redacted,
            },
            || of(&redacted.room, redacted_line(redacted)),
        ),
        EventBody::Change { event, data } if with_room && event == "left" => {
            let room = data["room"].as_str().unwrap_or_default();
            output.value(&TaggedEvent { event: "left", data }, || {
                of(room, "** you are no longer a member".to_owned())
            })
        }
        EventBody::Change { event, data } if event == "press" => {
            let press: Press = serde_json::from_value(data.clone()).unwrap_or_default();
            output.value(&TaggedEvent { event: "press", data }, || {
                of(&press.room, buttons::press_line(&press))
            })
        }
        EventBody::Change { .. } | EventBody::Bookmark => Ok(()),
    }
}

fn adds_preview(edited: &Edited) -> bool {
    edited.preview_rev == Some(edited.rev) && edited.edited_at.is_none() && edited.streaming.is_none()
}

/// The JSON form of an event that is not a message. A program that wants only messages can skip objects with `event`.
#[derive(Serialize)]
struct TaggedEvent<'a, T> {
    event: &'static str,
    #[serde(flatten)]
    data: &'a T,
}

fn edited_line(edited: &Edited) -> String {
    let text = match &edited.text {
        Some(text) => escape_text(text),
        None => "(redacted since)".to_owned(),
    };
    let at = edited.edited_at.as_deref().map(time).unwrap_or_default();
    let what = match edited.streaming {
        None => "edited",
        Some(_) if edited.interrupted => "interrupted",
        Some(_) => "finished",
    };
    let buttons: String = edited.buttons.iter().flatten().map(buttons::label).collect();
    format!("{:>6}  {at}  ** {what}: {text}{buttons}", edited.seq)
}

fn redacted_line(redacted: &Redacted) -> String {
    let at = redacted.redacted_at.as_deref().map(time).unwrap_or_default();
    format!("{:>6}  {at}  ** redacted", redacted.seq)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_preview_is_no_edit() {
        let json = r#"{"room": "r", "seq": 1, "rev": 9, "preview_rev": 9}"#;
        let mut edited: Edited = serde_json::from_str(json).unwrap();
        assert!(adds_preview(&edited));
        edited.edited_at = Some("2026-01-02T03:04:05.678Z".into());
        assert!(!adds_preview(&edited));
    }

    #[test]
    fn an_edit_is_one_line_whatever_it_says() {
        let mut edited = Edited {
            room: "r".into(),
            seq: 7,
            rev: 9,
            text: Some("a\n\u{1b}b".into()),
            edited_at: Some("2026-01-02T03:04:05.678Z".into()),
            mentions: None,
            files: None,
            attributes: None,
            streaming: None,
            interrupted: false,
            buttons: None,
            html: None,
            preview_rev: None,
        };
        assert_eq!(
            edited_line(&edited),
            "     7  2026-01-02 03:04:05Z  ** edited: a⏎\\u{1b}b"
        );
        let json = serde_json::to_value(TaggedEvent {
            event: "edit",
            data: &edited,
        })
        .expect("strings and numbers");
        let expected = serde_json::json!({"event": "edit", "room": "r", "seq": 7, "rev": 9, "text": "a\n\u{1b}b",
                                          "edited_at": "2026-01-02T03:04:05.678Z"});
        assert_eq!(json, expected);
        edited.text = None;
        assert_eq!(
            edited_line(&edited),
            "     7  2026-01-02 03:04:05Z  ** edited: (redacted since)"
        );
        let redacted = Redacted {
            sender: None,
            room: "r".into(),
            seq: 7,
            rev: 9,
            redacted_at: Some("2026-01-02T03:04:05.678Z".into()),
        };
        assert_eq!(redacted_line(&redacted), "     7  2026-01-02 03:04:05Z  ** redacted");
    }
}
