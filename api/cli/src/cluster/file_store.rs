//! `quorate file store`: moves the contents of all files to a bucket or back to the nodes, or shows where they are.

use std::time::Duration;

use quorate_client::wire::FileStore;
use quorate_client::{Client, Error};

use crate::terminal::exit::Failure;
use crate::terminal::output::{Output, escape_text};
use crate::terminal::status_line::StatusLine;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

const EXAMPLES: &str = "Examples:
  quorate file store                           # show where the files are
  quorate file store s3://acme-chat/files      # move them to a bucket
  quorate file store nodes                     # move them back, and delete them from the bucket

The nodes access the bucket, so they need its credentials. Start every node with AWS_ACCESS_KEY_ID,
AWS_SECRET_ACCESS_KEY, AWS_REGION and, for a store other than Amazon's, AWS_ENDPOINT_URL.

The cluster keeps serving while the files move. If you interrupt the command, the move goes on.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Store {
    /// s3://BUCKET/PREFIX, or `nodes` for the nodes' own disks
    #[arg(value_name = "PLACE")]
    destination: Option<String>,
    /// Exit as soon as the move has started
    #[arg(long, requires = "destination")]
    no_wait: bool,
}

impl Store {
    pub async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        if let Some(destination) = &self.destination {
            client.set_file_store(destination).await?;
        }
        let mut now = client.file_store().await?;
        let (wanted, mut status) = (now.store.clone(), StatusLine::new(output.format()));
        while now.moving && self.destination.is_some() && !self.no_wait {
            status.report(&describe(&now));
            tokio::time::sleep(POLL_INTERVAL).await;
            match client.file_store().await {
                Ok(latest) if latest.store == wanted => now = latest,
                Ok(latest) => {
                    return Err(Failure::conflict(format!(
                        "somebody has chosen {} meanwhile",
                        latest.store
                    )));
                }
                Err(error @ Error::Unavailable { .. }) => now.detail = Some(error.to_string()),
                Err(error) => return Err(error.into()),
            }
        }
        drop(status);
        output.value(&now, || escape_text(&describe(&now)))
    }
}

fn describe(
    FileStore {
        store, moving, detail, ..
    }: &FileStore,
) -> String {
    let (name, preposition) = match store.as_str() {
        "nodes" => ("the nodes' disks", "on"),
        url => (url, "in"),
    };
    match (moving, detail) {
        (false, None) => format!("the files are {preposition} {name}"),
        (false, Some(detail)) => format!("the files are {preposition} {name}; {detail}"),
        (true, None) => format!("the files are moving to {name}"),
        (true, Some(detail)) => format!("the files are moving to {name}: {detail}"),
    }
}
