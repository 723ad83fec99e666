//! `quorate redact ROOM SEQ`: removes the content of a message.

use quorate_client::Client;
use serde_json::json;

use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Example:
  quorate redact lobby 17 --as alice

Removes the message's text and all its earlier versions. The history still shows that the message
existed and who sent it. The sender, the room's owners and moderators, and admins may redact a
message. In a direct room, only admins can redact another person's messages. In a room that a Matrix
client created, the room's Matrix power levels decide who may redact.";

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
