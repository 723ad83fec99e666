//! Shows nodes and membership changes, for `quorate status` and `quorate node`.

use quorate_client::Client;
use quorate_client::wire::{Change, ChangeKind, ChangeStep, ClusterNode};
use serde::Serialize;

use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

/// Runs `quorate node list`, which lists the nodes as reported by the first node that responds.
pub async fn list(client: &Client, output: &Output) -> Result<(), Failure> {
    let nodes = client.cluster().await?.nodes;
    table(&serde_json::json!({ "nodes": nodes }), &nodes, output)
}

/// Prints `nodes` as a table, or `document` with `--output json`.
pub(crate) fn table<T: Serialize>(document: &T, nodes: &[ClusterNode], output: &Output) -> Result<(), Failure> {
    let header = [
        "id",
        "role",
        "state",
        "client url",
        "peer addr",
        "last log",
        "applied",
        "lag",
        "data",
        "build",
    ];
    output.table(document, &header, || {
        let row = |node: &ClusterNode| {
            vec![
                node.id.to_string(),
                if node.replica { "replica" } else { &node.role }.to_owned(),
                node.state.clone(),
                node.client_url.clone(),
                node.peer_addr.clone(),
                node.last_log.to_string(),
                node.applied.to_string(),
                node.lag.to_string(),
                node.data.as_deref().unwrap_or("-").replace('_', " "),
                node.build().map_or_else(|| "-".to_owned(), |build| build.to_string()),
            ]
        };
        nodes.iter().map(row).collect()
    })
}

/// Returns a text such as `add node 4: catching up (applied 3 of 9 entries)`.
pub fn describe_change(change: &Change) -> String {
    let what = match (change.kind, change.replaces) {
        (ChangeKind::Add, _) => format!("add node {}", change.node),
        (ChangeKind::Remove, _) => format!("remove node {}", change.node),
        (ChangeKind::Replace, Some(old)) => format!("replace node {old} with node {}", change.node),
        (ChangeKind::Replace, None) => format!("replace a node with node {}", change.node),
    };
    let step = match change.step {
        ChangeStep::Contacting => "contacting",
        ChangeStep::CatchingUp => "catching up",
        ChangeStep::Promoting => "promoting",
        ChangeStep::Done => "done",
        ChangeStep::Failed => "failed",
    };
    if change.detail.is_empty() {
        format!("{what}: {step}")
    } else {
        format!("{what}: {step} ({})", change.detail)
    }
}
