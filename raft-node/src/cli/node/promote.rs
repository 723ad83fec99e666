//! `quorate node promote ID`: makes a read replica a voter.

use std::time::Duration;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::Client;

use super::join::{Wanted, carry_out};
use super::parse_id;

const EXAMPLES: &str = "\
Examples:
  quorate node promote 4
  quorate node promote 4 --replace 2

With --replace, the replica becomes a voter and the other node is removed, in one step.
This is the quickest way to replace a dead voter, because a replica already has the data.

The replica must be running and up to date. It must also answer the leader within one heartbeat
interval. The promoted node needs no restart, and ignores its --replica setting.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Promote {
    /// Id of the read replica
    #[arg(value_parser = parse_id)]
    id: u64,
    /// Id of the voter to remove in the same step; it may be down
    #[arg(long, value_name = "ID", value_parser = parse_id)]
    replace: Option<u64>,
}

impl Promote {
    pub(crate) async fn run(self, client: &Client, timeout: Option<Duration>, output: &Output) -> Result<(), Failure> {
        let wanted = Wanted::Promotion {
            id: self.id,
            replaces: self.replace,
        };
        carry_out(&wanted, false, client, timeout, output).await
    }
}
