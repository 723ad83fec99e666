//! `quorate assistant`: lists and disconnects the caller's assistants.

use quorate_client::Client;
use quorate_client::wire::Assistant;
use serde_json::json;

use crate::chat::history::time;
use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};

#[derive(Debug, clap::Subcommand)]
pub enum Assistants {
    /// List your assistants with what they may do
    List,
    /// End an assistant's access. Its messages stay
    Disconnect {
        /// The number that `quorate assistant list` shows
        assistant: u64,
    },
}

impl Assistants {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Self::List => {
                let list = client.assistants().await?;
                let columns = ["assistant", "name", "address", "may", "rooms", "last used"];
                output.table(&list, &columns, || list.assistants.iter().map(row).collect())?;
                if list.assistants.is_empty() && client.me().await.is_ok_and(|me| me.user == "root") {
                    output.note(
                        "assistants belong to a user, and root has none: `quorate access list --user USER` shows \
                         those of a user as apps",
                    );
                }
                Ok(())
            }
            Self::Disconnect { assistant } => {
                client.disconnect_assistant(assistant).await?;
                output.value(&json!({ "assistant": assistant }), || {
                    format!("disconnected the assistant {assistant}")
                })
            }
        }
    }
}

fn row(it: &Assistant) -> Vec<String> {
    vec![
        it.assistant.to_string(),
        escape_text(&it.name),
        it.address.clone(),
        if it.write { "read and write" } else { "read" }.to_owned(),
        match it.all_rooms {
            true => "(all)".to_owned(),
            false => escape_text(&it.rooms.join(" ")),
        },
        time(it.last_used_at.as_ref().unwrap_or(&it.created_at)),
    ]
}
