//! The checks of `quorate doctor` for data that is damaged, differs, or was repaired, and for commands that fail.

use std::collections::BTreeSet;

use quorate_client::wire::ClusterNode;

use super::rules::Findings;
use super::{Examination, Node};

pub(super) fn is_quarantined(member: &ClusterNode) -> bool {
    member.data.as_deref() == Some("quarantined")
}

pub(super) fn is_stalled(node: &Node) -> bool {
    node.metrics.value("quorate_apply_stalled") > Some(0.0)
}

pub(super) fn check_skipped(Examination { nodes, .. }: &Examination, found: &mut Findings) {
    let samples = nodes
        .iter()
        .flat_map(|node| node.metrics.all("quorate_commands_skipped_last_day"));
    let kinds: BTreeSet<_> = samples.filter(|it| it.value > 0.0).map(|it| it.label("kind")).collect();
    for kind in kinds {
        found.add(
            "skipped",
            format!("a command {kind} has failed in the last 24 hours, and was skipped"),
            "Report this bug, with the lines of a node's log around `failed to apply a command`.",
        );
    }
}

pub(super) fn quarantine_advice(Examination { cluster, .. }: &Examination) -> &'static str {
    let mut voters = cluster.nodes.iter().filter(|node| node.role == "voter");
    match voters.all(is_quarantined) {
        true => "No voter has healthy data, so nothing is overwritten. Keep the directories, and restore a backup.",
        false if cluster.nodes.iter().any(|node| node.state == "unreachable") => "Start the nodes that are down.",
        false
            if cluster
                .nodes
                .iter()
                .any(|node| node.state == "leader" && is_quarantined(node)) =>
        {
            "No healthy voter has caught up. If that stays so, restore a backup, or run `quorate recover` on the \
             healthy node, which loses the writes that it lacks."
        }
        false => "Remove the obstacle, if the line above names one. The node then gets new data by itself.",
    }
}

pub(super) fn check_integrity(examination: &Examination, Node { id, metrics, .. }: &Node, found: &mut Findings) {
    let member = examination.cluster.nodes.iter().find(|member| member.id == *id);
    let differs = match member.and_then(|member| member.data.as_deref()) {
        Some(data) => data == "differs",
        // An older node does not know its own result. Only the leader of the comparison reports it.
        None => {
            let mut compared = examination
                .nodes
                .iter()
                .flat_map(|node| node.metrics.all("quorate_state_differs"));
            compared.any(|sample| sample.value > 0.0 && sample.label("node") == id.to_string())
        }
    };
    let is_set = |name| metrics.value(name) > Some(0.0);
    if is_set("quorate_state_disputed") {
        found.add(
            "state",
            "its data differs from that of another node, and no majority decides which is right",
            "Start all nodes, and run `quorate status --verify`. If they still differ, find the node whose data is \
             right, and run `quorate node refill WRONG --from RIGHT` for each other one. Report this.",
        );
    } else if differs {
        let advice = "Keep its directory, replace it with `quorate node replace`, and report this.";
        found.add("state", "its data differs from that of the other nodes", advice);
    }
    if is_set("quorate_comparison_overdue") {
        let advice = "Start all nodes, and run `quorate status --verify`, which names those that cannot be compared.";
        found.add(
            "not_checked",
            "no majority has confirmed its data for over a day",
            advice,
        );
    }
    if is_set("quorate_scrub_overdue") {
        let advice = "Free up disk space. Its log gives the cause (`failed to check the disk`).";
        found.add("not_checked", "it has not checked its disk for over a day", advice);
    }
    for repairs in metrics.all("quorate_repairs_last_day").filter(|it| it.value > 0.0) {
        let (count, cause) = (repairs.value, repairs.label("cause").replace('_', " "));
        let advice = match cause.as_str() {
            "failed command" => "Report this bug, with the lines of its log around `failed to apply a command`.",
            "wrong value" => "Check its memory. If that is sound, report this as a bug.",
            _ => "Check its disk and its memory. Its log has the details (`repaired`).",
        };
        let finding = format!("repairs of its data in the last 24 hours: {count}, because of a {cause}");
        found.add("repair", finding, advice);
    }
    if is_set("quorate_data_set_aside") {
        found.add(
            "set_aside",
            "the folder aside in its data directory holds the data that it had before a repair",
            "Copy it for a bug report, or delete it. The node deletes it within --erase-within.",
        );
    }
}
