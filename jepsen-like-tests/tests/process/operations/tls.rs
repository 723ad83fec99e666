//! TLS: a running cluster switches to it, and a node with the wrong certificate is refused.

mod rotation;

use std::collections::BTreeMap;
use std::fs::OpenOptions;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use nix::libc::O_NONBLOCK;
use nix::sys::signal::Signal;
use nix::sys::stat::Mode;
use nix::unistd::mkfifo;
use quorate_torture::chat::{Chat, messages};
use quorate_torture::cli;
use quorate_torture::cluster::{Cluster, NodeAddresses, Process, Serve, initial_member, wait_ready};
use quorate_torture::http::{Call, Http};
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;

/// Creates certificates for the cluster's nodes in a new folder, and returns the folder.
async fn certificates(cluster: &Cluster, name: &str) -> PathBuf {
    let dir = cluster.folder().join(name);
    let nodes = cluster.ids().into_iter();
    let nodes: Vec<String> = nodes
        .map(|id| format!("{id}={}", cluster.node(id).address().ip()))
        .collect();
    let mut words = vec!["cert", "--dir", dir.to_str().unwrap()];
    words.extend(nodes.iter().map(String::as_str));
    let made = cli::run(cluster.bare_cli(&words), WAIT_LIMIT).await.unwrap();
    assert_eq!(made.code, Some(0), "{}", made.stderr);
    dir
}

/// The nodes of a cluster, restarted with different options on the same data.
struct Nodes {
    cluster: Arc<Cluster>,
    peers: BTreeMap<u64, String>,
    started: BTreeMap<u64, Process>,
}

impl Nodes {
    async fn of(cluster: Arc<Cluster>) -> Self {
        let listed = cluster
            .expect(1, Call::get("/v1/cluster"), 200)
            .await
            .unwrap()
            .json()
            .unwrap();
        let nodes = listed["nodes"].as_array().unwrap().iter();
        let peers = nodes.map(|node| {
            (
                node["id"].as_u64().unwrap(),
                node["peer_addr"].as_str().unwrap().to_owned(),
            )
        });
        Self {
            peers: peers.collect(),
            cluster,
            started: BTreeMap::new(),
        }
    }

    /// Restarts node `id` with the certificate of node `of` from the folder `certs`.
    async fn restart(&mut self, id: u64, scheme: &str, certs: &Path, of: u64, more: &[&str]) {
        match self.started.remove(&id) {
            Some(process) => {
                process.signal(Signal::SIGTERM).unwrap();
                process.wait_exit(WAIT_LIMIT).await.unwrap();
            }
            None => drop(self.cluster.terminate(id, WAIT_LIMIT).await.unwrap()),
        }
        let node = self.cluster.node(id);
        let file = |name: String| certs.join(name).display().to_string();
        let (cert, key) = (file(format!("node-{of}.crt")), file(format!("node-{of}.key")));
        let listed = self.peers.iter().map(|(other, peer)| {
            // Only the node's own entry has to be correct.
            initial_member(
                *other,
                peer,
                &format!("{scheme}://{}", self.cluster.node(*other).address()),
            )
        });
        let addresses = NodeAddresses {
            client: node.address(),
            peer: self.peers[&id].parse().unwrap(),
        };
        let serve = Serve::new(id, node.data(), addresses)
            .initial_cluster(&listed.collect::<Vec<_>>())
            .args(["--tls-cert", &cert, "--tls-key", &key])
            .args(["--peer-tls-cert", &cert, "--peer-tls-key", &key])
            .flag("--peer-tls-ca", file("ca.crt".to_owned()))
            .args(more);
        let log = self.cluster.folder().join(format!("tls-{id}.log"));
        self.started.insert(id, serve.start(log).unwrap());
    }

    async fn wait_ready(&self, http: &Http, id: u64, scheme: &str) {
        let url = format!("{scheme}://{}", self.cluster.node(id).address());
        wait_ready(http, &url, &self.started[&id]).await.unwrap();
    }
}

/// Sends messages over TLS until `stop` is set, retrying each until it is acknowledged. Returns their number.
async fn write(http: &Http, urls: &[String], stop: &AtomicBool) -> u64 {
    let mut number = 0;
    while !stop.load(Ordering::Relaxed) {
        let body = json!({ "text": format!("encrypted {number}"), "client_id": format!("n{number}") });
        let sent = eventually("it is acknowledged", WAIT_LIMIT, async || {
            for url in urls {
                match http.send(url, Call::post(messages("tls"), &body)).await {
                    Ok(answer) if matches!(answer.status, 200 | 201) => return Ok(()),
                    _ => {}
                }
            }
            Err("no node takes it".to_owned())
        });
        sent.await.unwrap();
        number += 1;
    }
    number
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_certificate_is_refused_and_a_hanging_certificate_file_does_not_block_exit() {
    let cluster = Arc::new(Cluster::options().tls(true).start().await.unwrap());
    let own = cluster.folder().join("certs");
    let others = certificates(&cluster, "another-cluster").await;
    let mut nodes = Nodes::of(cluster.clone()).await;
    for (certs, of, log_of_3, log_of_others) in [
        (
            &own,
            2,
            "the certificate is for node 2, not for node 3",
            "the certificate is for node 2, not for node 3",
        ),
        (&others, 3, "unknown issuer", "does not trust the authority"),
    ] {
        nodes.restart(3, "https", certs, of, &[]).await;
        eventually("both logs say why", WAIT_LIMIT, async || {
            let third = nodes.started[&3].log_tail(64 << 10);
            let rest: String = [1, 2].map(|id| cluster.node(id).process().log_tail(64 << 10)).concat();
            let said = third.contains(log_of_3) && rest.contains("refused a peer") && rest.contains(log_of_others);
            said.then_some(()).ok_or(format!("{third}\n---\n{rest}"))
        })
        .await
        .unwrap();
    }
    // With its own certificate, the node is accepted.
    nodes.restart(3, "https", &own, 3, &[]).await;
    nodes.wait_ready(cluster.http(), 3, "https").await;

    // The node must exit even if reading its certificate hangs. A pipe that is never written simulates a hanging disk.
    let file = own.join("node-3.crt");
    std::fs::remove_file(&file).unwrap();
    mkfifo(&file, Mode::S_IRUSR | Mode::S_IWUSR).unwrap();
    let _pipe = eventually("the node reads it", WAIT_LIMIT, async || {
        // This fails until the node has opened the pipe for reading.
        OpenOptions::new().write(true).custom_flags(O_NONBLOCK).open(&file)
    })
    .await
    .unwrap();
    let third = &nodes.started[&3];
    third.signal(Signal::SIGTERM).unwrap();
    let ended = third.wait_exit(WAIT_LIMIT).await.unwrap();
    assert!(ended.success(), "{ended}: {}", third.log_tail(4 << 10));
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_running_cluster_changes_to_tls_node_by_node() {
        let cluster = Arc::new(Cluster::options().start().await.unwrap());
        let certs = certificates(&cluster, "certs").await;
        let http = Http::trusting(Some(&certs.join("ca.crt"))).unwrap();
        let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
        cluster.create_room(1, "tls").await.unwrap();
        let ids = cluster.ids();
        let mut nodes = Nodes::of(cluster.clone()).await;

        // First accept both TLS and plain connections, because clients and the other nodes do not use TLS yet.
        let load = Load::on_all_nodes(&chat, 4, 1);
        for id in &ids {
            nodes.restart(*id, "http", &certs, *id, &["--tls-optional"]).await;
            nodes.wait_ready(&http, *id, "http").await;
            nodes.wait_ready(&http, *id, "https").await;
            chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
        }
        load.stop().await.unwrap();
        let verdict = chat.drain_and_check().await.unwrap();
        assert!(verdict.acknowledged >= 150, "too little happened: {verdict}");

        // Then accept only TLS. The clients have already switched.
        let urls: Vec<String> = ids
            .iter()
            .map(|id| format!("https://{}", cluster.node(*id).address()))
            .collect();
        let stop = AtomicBool::new(false);
        let change = async {
            for id in &ids {
                nodes.restart(*id, "https", &certs, *id, &[]).await;
                nodes.wait_ready(&http, *id, "https").await;
            }
            eventually("every node is known by its new URL", WAIT_LIMIT, async || {
                let answer = http.send(&urls[0], Call::get("/v1/cluster")).await;
                let listed = answer.map_err(|error| error.to_string())?.json();
                let listed = listed.map_err(|error| error.to_string())?.to_string();
                let encrypted = listed.matches("https://").count();
                (encrypted == ids.len()).then_some(()).ok_or(listed)
            })
            .await
            .unwrap();
            stop.store(true, Ordering::Relaxed);
        };
        let (written, ()) = tokio::join!(write(&http, &urls, &stop), change);
        let room = http
            .send(&urls[0], Call::get("/v1/rooms/tls"))
            .await
            .unwrap()
            .json()
            .unwrap();
        assert!(
            written > 0 && room["last_seq"] == written,
            "{written} were acknowledged: {room}"
        );
        let plain = cluster.send(1, Call::get("/livez")).await.unwrap();
        assert!(plain.status == 400 && plain.to_string().contains("https://"), "{plain}");
    }
}
