//! `quorate pin`, `unpin` and `pins`: manages a room's pinned messages.

use quorate_client::Client;
use serde_json::json;

use super::history::line;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate pin lobby 17 --as alice
  quorate pins lobby
  quorate unpin lobby 17 --as alice

The room's owners and moderators, and admins, may pin messages. In a room that a Matrix client created,
the room's Matrix power levels decide who may pin. A room can have up to 100 pinned messages.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Pin {
    room: String,
    /// Sequence number of the message in the room
    seq: u64,
}

impl Pin {
    pub async fn run(self, client: Client, pinned: bool, output: &Output) -> Result<(), Failure> {
        let Self { room, seq } = self;
        match pinned {
            true => client.pin(&room, seq).await?,
            false => client.unpin(&room, seq).await?,
        }
        output.value(&json!({ "room": room, "seq": seq, "pinned": pinned }), || {
            format!("message {seq} of {room} {}", if pinned { "pinned" } else { "unpinned" })
        })
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Pins {
    room: String,
}

impl Pins {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let list = client.pins(&self.room).await?;
        output.value(&list, || {
            let lines = list.pins.iter().map(|pin| line(&pin.message));
            lines.collect::<Vec<_>>().join("\n")
        })
    }
}
