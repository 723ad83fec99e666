//! `quorate edit ROOM SEQ TEXT`: replaces the text of a message.

use quorate_client::Client;
use quorate_client::wire::MessagePatch;

use super::buttons::ButtonFlags;
use super::history::line;
use super::unencrypted::Unencrypted;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate edit lobby 17 'hello, everyone' --as alice
  quorate edit lobby 17 --as alice -- '-text that begins with a hyphen'
  quorate revisions lobby 17    # show the message's earlier texts

Only the sender and admins can edit a message.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Edit {
    /// The room that contains the message
    room: String,
    /// The message's number in the room, as shown by `quorate history`
    seq: u64,
    /// The new text
    text: String,
    #[command(flatten)]
    button_flags: ButtonFlags,
    /// Remove the buttons. Without this flag or --button, they stay as they are
    #[arg(long, conflicts_with = "button")]
    no_buttons: bool,
    #[command(flatten)]
    unencrypted: Unencrypted,
}

impl Edit {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let mut patch = MessagePatch::default();
        patch.text = Some(self.text);
        patch.buttons = Some(self.button_flags.parse()?).filter(|all| self.no_buttons || !all.is_empty());
        let edit = async |client: Client| {
            let message = client.patch_message(&self.room, self.seq, &patch).await?;
            output.value(&message, || line(&message))
        };
        self.unencrypted.run(client, edit).await
    }
}
