//! `quorate node transfer`: transfers leadership to another node.

use quorate_client::Client;
use quorate_client::wire::NewLeader;

use super::parse_id;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;

const EXAMPLES: &str = "\
Examples:
  quorate node transfer          # to a voter that the leader chooses
  quorate node transfer --to 2   # to node 2

Use this before maintenance on the leader's machine, for example. The command exits once the chosen node is the leader.
It fails if no majority of the voters is running.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Transfer {
    /// Id of the node that should become the leader; it must be a voting member. Without this option, the leader
    /// chooses an up-to-date voter. It favours voters that have enough free disk space, and among those the ones named
    /// in `node prefer`
    #[arg(long, value_name = "ID", value_parser = parse_id)]
    to: Option<u64>,
}

impl Transfer {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        if let Some(to) = self.to {
            // A leader of an older release steps down for a transfer to a node that is down.
            let cluster = client.cluster().await?;
            let mut nodes = cluster.nodes.iter();
            let is_down = nodes.any(|node| node.id == to && node.state == "unreachable");
            // A node that knows no leader may itself be cut off from the others.
            if is_down && cluster.leader.is_some() {
                let why = format!("node {to} is unreachable, so it cannot become the leader: see `quorate status`");
                return Err(Failure::conflict(why));
            }
        }
        let leader = client.transfer(self.to).await?;
        output.value(&NewLeader { leader }, || format!("node {leader} leads now"))
    }
}
