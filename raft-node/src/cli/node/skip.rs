//! `quorate node skip ENTRY`: decides about a command that the cluster cannot apply and may not skip by itself.

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::Client;

const EXAMPLES: &str = "\
If a bug makes a write fail at all nodes, the cluster usually skips it by itself. But if a client
may have been told that the write succeeded, the cluster waits for your decision. `quorate status`
then names the log entry. Try these steps in order:

  1. Start the nodes that are down.
  2. If the failure began with an upgrade, stop all nodes and start the earlier build, or one with a fix.
  3. Skip the write, using the root token. Repeat that if the cluster waits at a later entry.
       quorate node skip 4711 --accept-data-loss

A skipped write is lost, even if it was acknowledged. The messages after it may get different
sequence numbers. Later edits and redactions can then change the wrong messages. So keep a copy
before you skip: stop one node, copy its data directory, and start it again.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Skip {
    /// Index of the log entry. An entry can hold several writes, and only the failing ones are skipped
    #[arg(value_name = "ENTRY")]
    entry: u64,
    /// Confirm that the write is lost, although it may have been acknowledged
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
