//! Reports a LiveKit server that does not obey the leader.

use std::time::Duration;

use quorate_client::Client;

use super::rules::Findings;
use super::{Examination, Metrics, Node};

/// The leader ends its round with the old value, pauses, and tries the new one. After this time, the value is
/// reported as not checked.
const WAIT_MAX: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

fn is_untried(node: &Node) -> bool {
    node.metrics.value("quorate_livekit_untried_changes") > Some(0.0)
}

/// Reads the leader's metrics again until it has tried the present value of the setting.
pub(super) async fn wait_for_leader(client: &Client, examination: &mut Examination) {
    let id = examination.cluster.leader;
    let Some(leader) = examination.nodes.iter_mut().find(|node| Some(node.id) == id) else {
        return;
    };
    let tried = async {
        while is_untried(leader) {
            tokio::time::sleep(POLL_INTERVAL).await;
            let Ok(text) = client.metrics_of(leader.id).await else {
                return;
            };
            leader.metrics = Metrics::parse(&text);
        }
    };
    tokio::time::timeout(WAIT_MAX, tried).await.unwrap_or_default();
}

pub(super) fn check_livekit(Examination { cluster, nodes, .. }: &Examination, found: &mut Findings) {
    if (nodes.iter()).any(|node| Some(node.id) == cluster.leader && is_untried(node)) {
        found.add(
            "livekit",
            "the new value of the setting livekit has not been checked yet",
            "Run `quorate doctor` again in a minute. The leader may still be waiting for a slow LiveKit server.",
        );
    }
    // The failure of an earlier value says nothing about the present one.
    let current = nodes.iter().filter(|node| !is_untried(node));
    for sample in current.flat_map(|node| node.metrics.all("quorate_livekit_failing")) {
        let (cause, advice) = match sample.label("reason") {
            "forbidden" => (
                "has a private address",
                "Add its address to --outgoing-allow on all nodes.",
            ),
            "unreachable" => (
                "does not answer",
                "Check that it runs, and that the nodes reach the host in the setting livekit and trust its certificate.",
            ),
            "credentials" => (
                "refuses the nodes' tokens",
                "Give the setting livekit a key and a secret from its `keys`, and compare its clock with the nodes'.",
            ),
            _ => (
                "gives unexpected answers",
                "Check the URL in the setting livekit, and that a proxy in front of the server passes on /twirp.",
            ),
        };
        let problem = format!("the LiveKit server {cause}, so nobody can join a Matrix call or be removed from one");
        found.add("livekit", problem, advice);
    }
}
