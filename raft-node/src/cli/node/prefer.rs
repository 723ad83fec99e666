//! `quorate node prefer`: chooses the nodes that should lead.

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::Client;
use serde_json::json;

use super::parse_id;

const EXAMPLES: &str = "\
Examples:
  quorate node prefer 1 2      # node 1 or node 2 should lead
  quorate node prefer --none   # any node may lead

`quorate status` shows the preferred nodes. Restoring a backup keeps the preference. A node that replaces a preferred
one is preferred too.

Any voter can still win an election. If the leader is not preferred, it hands over to a preferred node that has been
healthy and up to date for 5 seconds. Hand-overs delay writes, so the leader doubles this waiting time after each
attempt, up to about 11 minutes. After an hour without an attempt, the waiting time is 5 seconds again.

A manual `node transfer` overrides the preference for 10 minutes. The override ends early if the
node that gave up leadership stops. Running `node prefer` again also ends the override, and resets
the waiting time to 5 seconds.

The leader does not hand over while nodes are being added or removed, or while a voter's data is being repaired.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Prefer {
    /// Ids of voting members, in any order
    #[arg(value_name = "ID", value_parser = parse_id, required_unless_present = "none")]
    ids: Vec<u64>,
    /// Prefer no node
    #[arg(long, conflicts_with = "ids")]
    none: bool,
}

impl Prefer {
    pub(crate) async fn run(self, client: &Client, output: &Output) -> Result<(), Failure> {
        let members = client.cluster().await?.nodes;
        client.prefer_leaders(&self.ids).await?;
        for node in members.iter().filter(|node| self.ids.contains(&node.id)) {
            if node.state == "unreachable" || node.problem.is_some() {
                let text = format!("node {} cannot lead now: run `quorate doctor`", node.id);
                output.warn("cannot_lead", &text);
            }
        }
        let names: Vec<String> = self.ids.iter().map(|id| format!("node {id}")).collect();
        output.value(&json!({ "preferred": self.ids }), || match self.none {
            true => "any node may lead".to_owned(),
            false => format!("{} should lead", names.join(" or ")),
        })
    }
}
