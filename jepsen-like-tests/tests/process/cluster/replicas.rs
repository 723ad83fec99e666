//! Read replicas serve every request, never vote, and hold nothing up.

use std::time::Duration;

use futures::StreamExt;
use quorate_torture::chat::{fill, messages};
use quorate_torture::cluster::{Cluster, Impairment, NewNode, node_of};
use quorate_torture::http::Call;
use quorate_torture::stream::Stream;
use quorate_torture::uploads::{self, is_stored};
use quorate_torture::wait::eventually;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;

use crate::WAIT_LIMIT;
use crate::replication::snapshots::{LOG_ARGS, LOG_BYTES_MAX, purge};
use crate::storage::backup::quorate;

async fn say(cluster: &Cluster, node: u64, text: &str) {
    let send = Call::post(messages("hall"), &json!({ "text": text }));
    cluster.expect(node, send.timeout(WAIT_LIMIT), 201).await.unwrap();
}

async fn assert_reads(cluster: &Cluster, node: u64, path: &str, text: &str) {
    let answer = cluster.expect(node, Call::get(path).timeout(WAIT_LIMIT), 200).await;
    let answer = answer.unwrap().json().unwrap().to_string();
    assert!(answer.contains(text), "node {node}: {answer}");
}

/// Returns the ids of the voters and of the read replicas.
async fn roles(cluster: &Cluster, via: u64) -> [Vec<u64>; 2] {
    let members = cluster.membership(via).await.unwrap();
    [("role", json!("voter")), ("replica", json!(true))].map(|(field, value)| {
        let nodes = members["nodes"].as_array().unwrap().iter();
        let matching = nodes.filter(|node| node[field] == value);
        matching.map(|node| node["id"].as_u64().unwrap()).collect()
    })
}

/// Runs `quorate node ARGS` with the addresses of node `id`, and returns all that it prints.
async fn node_command(cluster: &Cluster, args: &[&str], id: u64, code: i32) -> String {
    let node: Value = cluster.registration(&NewNode::new(id), None);
    let [url, addr] = ["client_url", "peer_addr"].map(|field| node[field].as_str().unwrap());
    let output = quorate(
        cluster,
        &[&["node"], args, &["--client-url", url, "--peer-addr", addr]].concat(),
        code,
    )
    .await;
    output.stdout + &output.stderr
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replicas_serve_everything_and_make_no_majority() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_user(1, "ann").await.unwrap();
    let hall = Call::post(
        "/v1/rooms",
        &json!({"room": "hall", "kind": "public", "members": ["ann"]}),
    );
    cluster.expect(1, hall, 201).await.unwrap();
    cluster.add_replica(4).await.unwrap();
    cluster
        .start_new(&NewNode::new(5).serve_args(&["--replica"]))
        .await
        .unwrap();
    let added = node_command(&cluster, &["add", "5", "--replica"], 5, 0).await;
    assert!(added.contains("node 5 is a read replica"), "{added}");
    let refused = node_command(&cluster, &["add", "5"], 5, 1).await;
    assert!(refused.contains("quorate node promote 5"), "{refused}");
    let swapped = quorate(&cluster, &["node", "promote", "2", "--replace", "4"], 1).await;
    assert!(swapped.stderr.contains("node 4 stays"), "{}", swapped.stderr);

    let feed = cluster.stream(5, Call::get("/v1/stream").as_user("ann")).await;
    let mut feed = feed.unwrap().unwrap();
    say(&cluster, 4, "through a replica").await;
    assert_reads(&cluster, 5, &messages("hall"), "through a replica").await;
    assert_reads(&cluster, 5, "/v1/search?q=through", "a replica").await;
    let event = feed.next_named("message", WAIT_LIMIT).await.unwrap().unwrap();
    assert_eq!(event.data["text"], "through a replica");

    // The role is in the log, so it outlives every process.
    cluster.kill_together(&cluster.ids()).await.unwrap();
    cluster.start_all().unwrap();
    cluster.wait_all_ready().await.unwrap();
    say(&cluster, 5, "after a restart").await;
    assert_eq!(roles(&cluster, 4).await, [vec![1, 2, 3], vec![4, 5]]);

    let leader = cluster.leader().await.unwrap();
    let followers: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
    cluster.kill_together(&followers).await.unwrap();
    let send = Call::post(messages("hall"), &json!({"text": "lost"})).header("request-timeout-ms", "1500");
    let answer = cluster.send(leader, send).await.unwrap();
    assert!(matches!(answer.status, 503 | 504), "{answer}");
    assert_reads(
        &cluster,
        4,
        &format!("{}?level=local", messages("hall")),
        "after a restart",
    )
    .await;

    cluster.kill_together(&[leader, 4, 5]).await.unwrap();
    let [voter, replica] = [leader, 4].map(|id| cluster.node(id).data().display().to_string());
    let report = quorate(&cluster, &["recover", &voter, &replica], 0).await.stdout;
    assert!(
        report.contains(&replica) && !report.contains("That is a majority"),
        "{report}"
    );
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_paused_and_a_distant_replica_hold_nothing_up() {
        let cluster = Cluster::options().breakable_links().serve_args(&LOG_ARGS);
        let cluster = cluster.start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        for id in [4, 5] {
            cluster.add_replica(id).await.unwrap();
        }
        for (from, to) in (1..=3).flat_map(|voter| [(voter, 5), (5, voter)]) {
            let delay = Duration::from_millis(100)..Duration::from_millis(120);
            let impairment = Impairment { delay, corrupt: 0.0 };
            cluster.network().set_link_quality(from, to, impairment);
        }
        cluster.pause(4).unwrap();
        for id in [4, 5] {
            let promote = Call::post(format!("/v1/cluster/nodes/{id}/promote"), &json!({}));
            let writes = async {
                loop {
                    say(&cluster, 1, "the distant replica acknowledges this").await;
                }
            };
            let refused = tokio::select! {
                refused = cluster.expect(1, promote, 409) => refused,
                never = writes => never,
            };
            assert!(refused.unwrap().to_string().contains("does not answer"));
        }

        fill(&cluster, 1, "hall", 3 * LOG_BYTES_MAX, 1).await.unwrap();
        for _ in 0..100 {
            say(&cluster, 1, "the newest entries are always kept").await;
        }
        purge(&cluster, &[1, 2, 3]).await;

        // Neither does a replica that is announced and never started.
        let absent = cluster.registration(&NewNode::new(7), None);
        cluster
            .expect(1, Call::post("/v1/cluster/replicas", &absent), 202)
            .await
            .unwrap();
        let leader = cluster.leader_among(&[1, 2, 3]).await.unwrap();
        let old = leader % 3 + 1;
        cluster.kill(old).await.unwrap();
        cluster.replace(old, &NewNode::new(6)).await.unwrap();
        say(&cluster, 5, "from far away").await;

        cluster.resume(4).unwrap();
        cluster.wait_all_ready().await.unwrap();
        assert_reads(&cluster, 4, &format!("{}?limit=1", messages("hall")), "from far away").await;
        cluster.verify().await.unwrap();
        let log = cluster.node(leader).process().log_since(0);
        assert!(
            !log.lines()
                .any(|line| line.contains("node 5 is") && line.contains("ms away")),
            "a replica's distance is no reason for longer timers"
        );
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_replica_that_is_cut_off_ends_its_streams() {
        let cluster = Cluster::options().nodes(1).breakable_links().start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        cluster.add_replica(2).await.unwrap();
        let url = cluster.node(2).url();
        let opened = Stream::open(cluster.http(), &url, Call::get("/v1/rooms/hall/stream")).await;
        let mut stream = opened.unwrap().unwrap();
        let socket = TcpStream::connect(cluster.node(2).address()).await.unwrap();
        let (mut socket, _) = client_async(url.replace("http", "ws") + "/v1/ws", socket)
            .await
            .unwrap();
        cluster.network().isolate(2);
        let ended = async {
            assert!(stream.next_named("message", WAIT_LIMIT).await.unwrap().is_none());
            loop {
                if let Message::Close(frame) = socket.next().await.unwrap().unwrap() {
                    return frame.unwrap().reason;
                }
            }
        };
        assert_eq!(tokio::time::timeout(WAIT_LIMIT, ended).await.unwrap(), "not_ready");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_replica_takes_the_place_of_a_dead_voter_and_can_lead() {
        let cluster = Cluster::options().start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        cluster.add_replica(4).await.unwrap();
        let bytes = uploads::bytes("picture", 300_000);
        cluster.expect(1, uploads::upload(&bytes), 201).await.unwrap();
        let has_file = async || is_stored(cluster.node(4).data(), &bytes).then_some(()).ok_or("not yet");
        eventually("the replica has the file", WAIT_LIMIT, has_file)
            .await
            .unwrap();

        let dead = cluster.leader().await.unwrap();
        cluster.kill(dead).await.unwrap();
        cluster.forget(dead);
        cluster.leader_after(dead).await.unwrap();
        // The second command is a repeat, which changes nothing.
        for _ in 0..2 {
            let promoted = quorate(&cluster, &["node", "promote", "4", "--replace", &dead.to_string()], 0).await;
            assert_eq!(
                promoted.stdout,
                format!("node 4 is a voter in the place of node {dead}\n")
            );
        }
        assert_eq!(cluster.transfer(4, Some(4)).await.unwrap(), 4);
        assert_eq!(roles(&cluster, 4).await, [cluster.ids(), vec![]]);
        say(&cluster, 4, "as the leader").await;

        cluster.add_replica(5).await.unwrap();
        cluster.remove(5).await.unwrap();
        assert_eq!(node_of(&cluster.membership(4).await.unwrap(), 5), None);
    }
}
