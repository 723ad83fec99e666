//! `quorate node replace OLD NEW`: replaces a node with a new one, in a single change of the voters.

use std::time::Duration;

use quorate_client::Client;

use super::join::Join;
use super::parse_id;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;

const EXAMPLES: &str = "\
To replace a node that has lost its disk, start a node with a new id and an empty data directory:
  quorate serve --id 5 --data-dir data/node-5 --client-addr 127.0.0.1:7105 \\
    --peer-addr 127.0.0.1:7205 --join http://127.0.0.1:7102
  quorate node replace 1 5 --client-url http://127.0.0.1:7105 --peer-addr 127.0.0.1:7205

If the old node is a voter, it remains one until the new node has caught up. Then they are swapped
in one step, so the number of voters never drops. The command waits, even across leader changes, and
gives up after --timeout. If it is interrupted or times out, it exits with 3 and the cluster
continues the change. Repeat the command to resume waiting.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Replace {
    /// Id of the node to remove
    #[arg(value_parser = parse_id)]
    old: u64,
    /// Id of the new node; it must never have been used in this cluster
    #[arg(value_parser = parse_id)]
    new: u64,
    #[command(flatten)]
    join: Join,
}

impl Replace {
    pub(crate) async fn run(self, client: &Client, timeout: Option<Duration>, output: &Output) -> Result<(), Failure> {
        if self.old == self.new {
            return Err(Failure::Usage(
                "the new node must have a different id from the node that it replaces".into(),
            ));
        }
        self.join.run(self.new, Some(self.old), client, timeout, output).await
    }
}
