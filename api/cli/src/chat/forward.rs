//! `quorate forward`: forwards a message to a room or a person.

use quorate_client::Client;
use quorate_client::wire::{Forwarded, Message, MessagePlace, Post};

use super::{file, history};
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

const EXAMPLES: &str = "Examples:
  quorate forward lobby 1 'have a look' --to-user bob --as alice
  quorate forward lobby 1 --to lobby --as alice

`quorate history` prints the original below its forward. The forward shows it until it is redacted, erased or expired.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
#[command(group = clap::ArgGroup::new("destination").required(true))]
pub struct Forward {
    /// The room that has the message
    room: String,
    /// Sequence number of the message in the room
    seq: u64,
    /// What you say about it
    comment: Option<String>,
    /// Forward it to this room
    #[arg(long, value_name = "ROOM", group = "destination")]
    to: Option<String>,
    /// Forward it to your direct room with this user
    #[arg(long, value_name = "USER", group = "destination")]
    to_user: Option<String>,
}

impl Forward {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let to = match self.to_user {
            // The idempotency key that the user may have given is for the forward.
            Some(user) => {
                let opener = client.with_key(&uuid::Uuid::new_v4().to_string())?;
                opener.direct(&user).await?.room
            }
            None => self.to.unwrap_or_default(),
        };
        let original = MessagePlace::new(self.room, self.seq);
        let sent = client.forward(&to, original, self.comment.map(Post::new)).await?;
        output.value(&sent, || format!("{} {}", sent.room, sent.seq))
    }
}

/// Formats messages as [`history::line`] does, with what each forward shows below it.
pub(super) async fn lines(client: &Client, messages: &[Message]) -> Result<String, Failure> {
    let mut lines = Vec::new();
    for message in messages {
        lines.push(history::line(message));
        if message.forward {
            match client.forwarded(&message.room, message.seq).await {
                Ok(shown) => lines.extend(quoted(&shown)),
                // The forward has expired meanwhile.
                Err(error) if error.code() == Some("not_found") => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
    Ok(lines.join("\n"))
}

fn quoted(shown: &Forwarded) -> impl Iterator<Item = String> {
    let said = shown.messages.iter().map(|it| {
        let files: String = it.files.iter().map(file::label).collect();
        let time = history::time(&it.sent_at);
        let sender = history::author(&it.sender, it.assistant.as_deref());
        format!("{time}  <{sender}> {}{files}", escape_text(&it.text))
    });
    let gone = shown.gone.then(|| "(no longer available)".to_owned());
    said.chain(gone).map(|line| format!("      > {line}"))
}
