//! Checks that all nodes and endpoints report the same cluster and the same membership.

use std::collections::BTreeMap;

use quorate_client::wire::{Cluster, ClusterNode};

use super::Examination;
use super::rules::Findings;

pub(super) fn check_views(examination: &Examination, found: &mut Findings) {
    let cluster = &examination.cluster;
    if cluster.nodes.is_empty() {
        return;
    }
    let is_members = |url: &str| cluster.nodes.iter().any(|member| member.client_url == url);
    let others = || examination.endpoints.iter().filter(|at| !is_members(&at.url));
    for endpoint in others().filter(|at| at.view.is_none()) {
        found.add(
            "endpoint",
            format!(
                "the node at {} refuses the token that another node accepts",
                endpoint.url
            ),
            "Check that this address in --endpoints belongs to the same cluster.",
        );
    }
    let of_nodes = examination
        .nodes
        .iter()
        .map(|node| (format!("node {}", node.id), &node.view));
    let of_others = others().map(|at| (format!("the node at {}", at.url), &at.view));
    // The nodes, grouped by the membership that they report.
    let mut lists = BTreeMap::<String, Vec<String>>::new();
    for (who, view) in of_nodes.chain(of_others) {
        match view {
            None => {}
            Some(view) if view.nodes.is_empty() => found.add(
                "other_cluster",
                format!("{who} belongs to no cluster yet"),
                "Wait if it is joining. If you are restoring a backup or recovering the cluster, another node still \
                 has its old directory: the log of the node with the restored data names it. Stop that node, move its \
                 old directory away, and start it again. Otherwise the log of the node without a cluster says why it \
                 cannot join.",
            ),
            Some(view) if view.cluster_id != cluster.cluster_id => found.add(
                "other_cluster",
                format!("{who} belongs to cluster {}, not to cluster {}", view.cluster_id, cluster.cluster_id),
                "Check --endpoints, the addresses of all clients, and that node's data directory. Its cluster was not examined.",
            ),
            Some(view) => lists.entry(members(view)).or_default().push(who),
        }
    }
    if lists.len() > 1 {
        let each = lists
            .iter()
            .map(|(list, who)| format!("[{list}] for {}", who.join(", ")));
        found.add(
            "members",
            format!(
                "the nodes disagree on the members: {}",
                each.collect::<Vec<_>>().join("; ")
            ),
            "Wait if a node is being added or removed. Otherwise a node is cut off from the leader, or was removed \
             but is still running.",
        );
    }
}

fn members(view: &Cluster) -> String {
    let member = |node: &ClusterNode| format!("{} {} at {}", node.role, node.id, node.peer_addr);
    view.nodes.iter().map(member).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, OnceLock};

    use quorate_client::{Client, Options};
    use serde_json::{Value, json};

    use super::super::{examine, rules};
    use crate::testing::{refusal, serve, serve_as};

    /// Starts a mock node with this id, which reports itself as the cluster's only node. Without an id, it acts like a
    /// node with an empty data directory.
    async fn node(cluster_id: &'static str, id: Option<u64>) -> String {
        let own = Arc::new(OnceLock::<String>::new());
        let url = own.clone();
        let served = serve_as(move |_, _, _| {
            let member = |id| {
                json!({"id": id, "client_url": url.get(), "peer_addr": "p", "role": "voter", "state": "leader",
                       "last_log": 1, "applied": 1, "lag": 0})
            };
            let nodes: Vec<Value> = id.into_iter().map(member).collect();
            let view = json!({"cluster_id": cluster_id, "version": 4, "nodes": nodes, "leader": id, "term": 1,
                              "failures_tolerated": 0, "changes": []});
            (id.unwrap_or(9), Some((200, view)))
        });
        let served = served.await;
        own.get_or_init(|| served).clone()
    }

    #[tokio::test]
    async fn every_endpoint_is_asked_which_cluster_and_members_it_has() {
        let (a1, a2, b1) = (
            node("a", Some(1)).await,
            node("a", Some(2)).await,
            node("b", Some(1)).await,
        );
        let (empty, refusing) = (
            node("", None).await,
            serve(|_, _, _| Some(refusal(401, "unauthenticated"))).await,
        );
        for (endpoints, expected) in [
            (vec![&a1], vec![]),
            (vec![&empty], vec!["no_cluster"]),
            (vec![&a1, &b1], vec!["other_cluster"]),
            (vec![&empty, &a1], vec!["other_cluster"]),
            (vec![&refusing, &a1], vec!["endpoint"]),
            (vec![&a1, &a2], vec!["members"]),
            (vec![&b1, &a1, &a2], vec!["other_cluster", "members"]),
        ] {
            let client = Client::new(&endpoints, Options::default()).expect("good endpoints");
            let examination = examine(&client).await.expect("a node answers");
            let findings = rules::findings(&examination);
            let kinds: Vec<&str> = findings.iter().map(|finding| finding.kind.as_str()).collect();
            assert_eq!(kinds, expected, "{findings:?}");
        }
    }
}
