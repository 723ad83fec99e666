//! `quorate node remove ID`: removes a node from the cluster.

use std::time::Duration;

use quorate_client::Client;
use quorate_client::wire::ChangeStep;
use raft_node::cluster::reconfiguration::CANCELLED;

use super::parse_id;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;

const EXAMPLES: &str = "\
Example:
  quorate node remove 4

The command exits once the removal is committed. The node then stops itself. Its id can never be used
again. A removal that would leave the cluster without a quorum (a working majority) is refused.

If the node was announced but has not been reached yet, the command only cancels that change, and the
id stays free. Stop that node first. Otherwise it asks to join again, and replaces no node.";

/// The time-out for asking whether the removal only cancelled a change. After it, the command reports a removal.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Remove {
    #[arg(value_parser = parse_id)]
    id: u64,
}

impl Remove {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let id = self.id;
        client.remove_node(id).await?;
        let text = if was_cancelled(client, id).await {
            format!(
                "adding node {id} was cancelled, and its id stays free. If it still runs with --join, it asks to join \
                 again, and replaces no node: check `quorate status`"
            )
        } else {
            format!("node {id} was removed")
        };
        output.value(&serde_json::json!({ "removed": id }), || text)
    }
}

/// Returns whether the last finished change of the node was cancelled. The answer to a removal does not say that.
async fn was_cancelled(client: &Client, id: u64) -> bool {
    let cluster = client.with_times(STATUS_TIMEOUT, STATUS_TIMEOUT).cluster().await;
    let changes = cluster.map(|cluster| cluster.changes).unwrap_or_default();
    changes
        .iter()
        .rfind(|change| change.node == id && matches!(change.step, ChangeStep::Done | ChangeStep::Failed))
        .is_some_and(|change| change.detail == CANCELLED)
}
