//! `quorate node prefer`: chooses the nodes that should lead.

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::Client;
use raft_node::cluster::leadership::preference::{PREFERENCE_KEY, Preference};
use serde_json::json;

use super::parse_id;
use crate::cli::root_data;

const EXAMPLES: &str = "\
Examples:
  quorate node prefer 1 2      node 1 or node 2 should lead
  quorate node prefer --none   any node may lead

Use root's token. `quorate status` shows the choice. A node that replaces a preferred one is preferred too.

Another node leads until a preferred one has been healthy and up to date for 5 seconds.
That wait doubles with each return, up to 11 minutes, and is reset after an hour without one.
A `node transfer` stands for 10 minutes, or until the former leader stops. Repeat this command to reset both.
Leadership does not return while members change, or while a voter is in quarantine or older than version 0.2.0.";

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
        root_data::require_root(client, "choose the nodes that should lead").await?;
        let members = client.cluster().await?.nodes;
        let is_voter = |id: u64| members.iter().any(|node| node.id == id && node.role == "voter");
        if let Some(id) = self.ids.iter().find(|id| !is_voter(**id)) {
            return Err(Failure::not_found(format!("node {id} is not a voter of this cluster")));
        }
        let preference = Preference {
            nodes: self.ids.iter().copied().collect(),
            set_at_ms: raft_node::clock::wall_ms(),
        };
        client.put_data(PREFERENCE_KEY, json!(preference)).await?;
        let names: Vec<String> = preference.nodes.iter().map(|id| format!("node {id}")).collect();
        output.value(&json!({ "preferred": preference.nodes }), || match self.none {
            true => "any node may lead".to_owned(),
            false => format!("{} should lead", names.join(" or ")),
        })
    }
}
