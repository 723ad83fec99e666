//! `quorate node skip ENTRY`: decides about a command that the cluster cannot apply and may not skip by itself.

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::Client;

const EXAMPLES: &str = "\
If a bug makes a command fail at all nodes, the cluster skips it by itself. It waits instead if a node may have
acknowledged the command. `quorate status` then names the log entry. Try these steps in order:

  1. Start the nodes that are down.
  2. If the failure began with an upgrade, stop all nodes and start the earlier build, or one with a fix.
  3. Skip the command, as root. Repeat that if the cluster waits at a later entry.
       quorate node skip 4711 --accept-data-loss

If the command was acknowledged, it is lost, and the writes after it get different sequence numbers. Later edits and
redactions can then change the wrong messages. So stop one node first, copy its data directory, and start it again.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Skip {
    /// Index of the log entry. Only its failing commands are skipped
    #[arg(value_name = "ENTRY")]
    entry: u64,
    /// Confirm that the command is lost, although it may have been acknowledged
    #[arg(long, required = true)]
    accept_data_loss: bool,
}

impl Skip {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let entry = self.entry;
        client.skip(entry).await?;
        let text = || format!("the failing commands of log entry {entry} are skipped");
        output.value(&serde_json::json!({ "entry": entry }), text)
    }
}
