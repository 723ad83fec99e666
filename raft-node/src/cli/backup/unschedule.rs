//! `quorate backup unschedule`: tells the cluster to stop expecting backups in a destination.

use quorate_cli::terminal::exit::Failure;
use quorate_client::Client;
use raft_node::backup::newest::key_of;

#[derive(Debug, clap::Args)]
pub(crate) struct Unschedule {
    /// The directory or s3://BUCKET/PREFIX, exactly as it was given to `backup create`. Its backups are not deleted
    place: String,
}

impl Unschedule {
    pub(crate) async fn run(self, client: Client) -> Result<(), Failure> {
        match client.delete_data(&key_of(&self.place)).await {
            Ok(()) => Ok(()),
            Err(error) if error.code() == Some("not_found") => Err(Failure::not_found(format!(
                "no backups are scheduled for {}: write PLACE exactly as it was given to `backup create`",
                self.place
            ))),
            Err(error) => Err(error.into()),
        }
    }
}
