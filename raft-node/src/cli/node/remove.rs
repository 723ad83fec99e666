//! `quorate node remove ID`: removes a node from the cluster.

use quorate_client::Client;

use super::parse_id;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;

const EXAMPLES: &str = "\
Example:
  quorate node remove 4

The command exits once the removal is committed. The node then stops itself. Its id can never be used
again. A removal that would leave the cluster without a quorum (a working majority) is refused.";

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
        output.value(&serde_json::json!({ "removed": id }), || {
            format!("node {id} was removed")
        })
    }
}
