//! Checks that each node answers at the URL which it advertises. Clients fail over to those URLs, while the other checks
//! take any way to a node.

use futures::future::join_all;
use quorate_client::Client;
use quorate_client::wire::ClusterNode;

use super::Examination;
use super::rules::Findings;

/// Returns for each examined node whether its URL leads to it.
pub(super) async fn probe(client: &Client, Examination { cluster, nodes, .. }: &Examination) -> Vec<(u64, bool)> {
    let is_encrypted = |url: &String| url.starts_with("https:");
    // A client without TLS trusts no certificate.
    let has_tls = client.endpoints().iter().any(is_encrypted);
    let members = cluster.nodes.iter().filter(|member| {
        nodes.iter().any(|node| node.id == member.id) && (has_tls || !is_encrypted(&member.client_url))
    });
    let asked = members.map(async |member| {
        let found = client.node_at(member.client_url.trim_end_matches('/')).await;
        // Several nodes may advertise one load balancer.
        let is_there = |other: &ClusterNode| Some(other.id) == found && other.client_url == member.client_url;
        (member.id, cluster.nodes.iter().any(is_there))
    });
    join_all(asked).await
}

/// If no URL works, the cause is probably where the command runs. That is no problem of the cluster.
pub(super) fn none_works_warning(Examination { client_urls, .. }: &Examination) -> Option<&'static str> {
    (!client_urls.is_empty() && client_urls.iter().all(|(_, works)| !works)).then_some(
        "no node answers this command at its --advertise-client-url, so clients on this machine depend on --endpoints",
    )
}

pub(super) fn check_client_url(examination: &Examination, member: &ClusterNode, found: &mut Findings) {
    if examination.client_urls.contains(&(member.id, false)) && none_works_warning(examination).is_none() {
        found.add(
            "client_url",
            format!(
                "it runs, but does not answer at {}, to which clients fail over",
                member.client_url
            ),
            "Check its --advertise-client-url, its certificate and firewalls.",
        );
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, OnceLock};

    use quorate_client::Options;
    use serde_json::{Value, json};

    use super::super::{examine, rules};
    use super::*;
    use crate::testing::{dead_url, serve_as};

    /// Examines three nodes through their real URLs, while those in `dead` advertise other ones.
    async fn examine_with(dead: &[u64]) -> Examination {
        let (view, mut urls, mut members) = (Arc::new(OnceLock::<Value>::new()), Vec::new(), Vec::new());
        for id in 1..=3 {
            let view = view.clone();
            let url = serve_as(move |_, _, _| (id, view.get().map(|view| (200, view.clone())))).await;
            let advertised = if dead.contains(&id) { dead_url() } else { url.clone() };
            members.push(
                json!({"id": id, "client_url": advertised, "peer_addr": "p", "role": "voter",
                                "state": "follower", "last_log": 1, "applied": 1, "lag": 0}),
            );
            urls.push(url);
        }
        view.get_or_init(|| {
            json!({"cluster_id": "c", "version": 4, "nodes": members, "leader": 1, "term": 1,
                   "failures_tolerated": 1, "changes": []})
        });
        let client = Client::new(&urls, Options::default()).expect("good endpoints");
        examine(&client).await.expect("a node answers")
    }

    #[tokio::test]
    async fn a_dead_url_is_a_finding_unless_all_are_dead() {
        for (dead, expected) in [(&[][..], None), (&[2], Some(2)), (&[1, 2, 3], None)] {
            let examination = examine_with(dead).await;
            let findings = rules::findings(&examination);
            let found: Vec<_> = findings.iter().map(|it| (it.kind.as_str(), it.node)).collect();
            assert_eq!(
                found,
                Vec::from_iter(expected.map(|id| ("client_url", Some(id)))),
                "{findings:?}"
            );
            assert_eq!(none_works_warning(&examination).is_some(), dead.len() == 3);
        }
    }
}
