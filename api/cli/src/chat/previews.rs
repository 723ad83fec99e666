//! `quorate previews`: previews of links.

use quorate_client::Client;
use serde_json::json;

use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate previews on
  quorate previews remove lobby 17 --as alice";

#[derive(Debug, clap::Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Previews {
    /// Show whether links get previews (admins only)
    Status,
    /// Turn previews on (admins only). The leader node then fetches the first link of each new message. Links between
    /// backticks are ignored
    On,
    /// Turn previews off (admins only). Existing previews stay
    Off,
    /// Show the title of a message's preview
    Show(PreviewOf),
    /// Remove a message's preview
    Remove(PreviewOf),
}

#[derive(Debug, clap::Args)]
pub struct PreviewOf {
    room: String,
    /// Sequence number of the message in the room
    seq: u64,
}

impl Previews {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Self::Status => {}
            Self::On => client.set_previews(true).await?,
            Self::Off => client.set_previews(false).await?,
            Self::Show(PreviewOf { room, seq }) => {
                let list = client.link_previews(&room, seq).await?;
                let title = list.previews.first().map_or("no preview", |it| it.title.as_str());
                return output.value(&list, || title.to_owned());
            }
            Self::Remove(PreviewOf { room, seq }) => {
                client.remove_link_previews(&room, seq).await?;
                return output.value(&json!({ "room": room, "seq": seq }), || {
                    format!("message {seq} of {room} has no preview now")
                });
            }
        }
        let settings = client.preview_settings().await?;
        let state = if settings.enabled { "on" } else { "off" };
        output.value(&settings, || format!("previews of links are {state}"))
    }
}
