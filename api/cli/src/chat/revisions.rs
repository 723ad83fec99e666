//! `quorate revisions ROOM SEQ`: lists the earlier texts of an edited message.

use quorate_client::Client;
use quorate_client::wire::RevisionList;

use crate::pagination;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "Examples:
  quorate revisions lobby 17                        # every earlier text, oldest first
  quorate history lobby --around 17 --limit 1       # the current text";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Revisions {
    room: String,
    /// Sequence number of the message in the room
    seq: u64,
    /// Maximum number of earlier texts to list, starting with the oldest [default: all]
    #[arg(long)]
    limit: Option<u32>,
}

impl Revisions {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let page = async |limit, cursor: Option<String>| {
            let page = client.revisions(&self.room, self.seq, limit, cursor.as_deref()).await?;
            Ok((page.revisions, page.next_cursor))
        };
        let list = RevisionList {
            revisions: pagination::all(self.limit, page).await?,
            next_cursor: None,
        };
        output.table(&list, &["rev", "at", "text"], || {
            list.revisions
                .iter()
                .map(|revision| vec![revision.rev.to_string(), revision.at.clone(), revision.text.clone()])
                .collect()
        })
    }
}
