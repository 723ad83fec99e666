//! Nodes swap their addresses, as containers may do when all of them are restarted.

use std::collections::BTreeMap;

use quorate_torture::chat::messages;
use quorate_torture::cluster::{Cluster, NodeAddresses, Process, Serve, initial_member};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;

/// Returns each node's client URL and peer address, as reported by the node at `url`.
async fn addresses(cluster: &Cluster, url: &str) -> Result<BTreeMap<u64, (String, String)>, String> {
    let answer = cluster.http().send(url, Call::get("/v1/cluster")).await;
    let listed: Value = answer
        .map_err(|error| error.to_string())?
        .json()
        .map_err(|error| error.to_string())?;
    let nodes = listed["nodes"].as_array().ok_or_else(|| listed.to_string())?;
    let text = |node: &Value, field: &str| node[field].as_str().unwrap_or_default().to_owned();
    let addresses = |node: &Value| {
        let addresses = (text(node, "client_url"), text(node, "peer_addr"));
        (node["id"].as_u64().unwrap_or_default(), addresses)
    };
    Ok(nodes.iter().map(addresses).collect())
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn nodes_that_swapped_addresses_are_found_again() {
        let cluster = Cluster::options().start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        let urls: Vec<String> = cluster.ids().iter().map(|id| cluster.node(*id).url()).collect();
        let before = addresses(&cluster, &urls[0]).await.unwrap();
        for id in cluster.ids() {
            cluster.terminate(id, WAIT_LIMIT).await.unwrap();
        }

        let now = BTreeMap::from([(1, &before[&1]), (2, &before[&3]), (3, &before[&2])]);
        let listed: Vec<String> = now
            .iter()
            .map(|(id, (url, peer))| initial_member(*id, peer, url))
            .collect();
        let started: Vec<Process> = now
            .iter()
            .map(|(id, (url, peer))| {
                let addresses = NodeAddresses {
                    client: url.trim_start_matches("http://").parse().unwrap(),
                    peer: peer.parse().unwrap(),
                };
                let serve = Serve::new(*id, cluster.node(*id).data(), addresses).initial_cluster(&listed);
                serve.start(cluster.folder().join(format!("moved-{id}.log"))).unwrap()
            })
            .collect();
        for url in &urls {
            eventually("the cluster knows where its nodes are", WAIT_LIMIT, async || {
                let found = addresses(&cluster, url).await?;
                match now.iter().all(|(id, expected)| found.get(id) == Some(*expected)) {
                    true => Ok(()),
                    false => Err(format!("{found:?}")),
                }
            })
            .await
            .unwrap();
            let sent = cluster
                .http()
                .send(url, Call::post(messages("hall"), &json!({ "text": "here" })));
            assert_eq!(sent.await.unwrap().status, 201);
        }
        drop(started);
    }
}
