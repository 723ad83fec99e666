//! `quorate node add ID`: adds a node to the cluster.

use std::time::Duration;

use quorate_client::Client;

use super::join::Join;
use super::parse_id;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;

const EXAMPLES: &str = "\
Start the new node with --join and the URL of an existing node, then add it:
  quorate serve --id 4 --data-dir data/node-4 --client-addr 127.0.0.1:7104 \\
    --peer-addr 127.0.0.1:7204 --join http://127.0.0.1:7101
  quorate node add 4 --client-url http://127.0.0.1:7104 --peer-addr 127.0.0.1:7204

The new node copies the cluster's data, and becomes a voter once it has caught up. The command
waits, even across leader changes, and gives up after --timeout. If it is
interrupted or times out, it exits with 3 and the cluster continues the change. Repeat the command
to resume waiting.

A read replica serves requests but never votes. To add one, give the option --replica to both
`serve` and `node add`.

To start the change and check on it later:
  quorate node add 4 --client-url http://127.0.0.1:7104 --peer-addr 127.0.0.1:7204 --no-wait
  quorate status";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Add {
    /// Id of the new node; it must never have been used in this cluster
    #[arg(value_parser = parse_id)]
    id: u64,
    #[command(flatten)]
    join: Join,
}

impl Add {
    pub(crate) async fn run(self, client: &Client, timeout: Option<Duration>, output: &Output) -> Result<(), Failure> {
        self.join.run(self.id, None, client, timeout, output).await
    }
}
