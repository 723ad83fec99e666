//! Reports a LiveKit server that does not obey the leader.

use super::Examination;
use super::rules::Findings;

pub(super) fn check_livekit(Examination { nodes, .. }: &Examination, found: &mut Findings) {
    for sample in nodes
        .iter()
        .flat_map(|node| node.metrics.all("quorate_livekit_failing"))
    {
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
