//! `quorate redact ROOM SEQ`: removes the content of a message.

use quorate_client::Client;
use serde_json::json;

use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Example:
  quorate redact lobby 17 --as alice

Removes the message's text and all its earlier versions. The history still shows that the message
existed and who sent it. The sender, the room's owners and moderators, and admins may redact a
message. In a direct room, members can redact only their own messages. In a Matrix room, power
levels decide.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Redact {
    room: String,
    /// Sequence number of the message in the room
    seq: u64,
}

impl Redact {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let Self { room, seq } = self;
        client.redact(&room, seq).await?;
        output.value(&json!({ "room": room, "redacted": seq }), || {
            format!("message {seq} of {room} redacted")
        })
    }
}
