//! Checks by the nodes' metrics why a leader was replaced: its process died, it handed over, or it timed out. Tests
//! that must not depend on the election time-out set it longer than they run.

use std::sync::Arc;
use std::time::Duration;

use quorate_torture::chat::Chat;
use quorate_torture::cluster::{Cluster, Options};
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;

const RESETS: u32 = 200;
/// The time between two resets of the connections between nodes, long enough for the nodes to reconnect.
const RESET_EVERY: Duration = Duration::from_millis(10);

/// Starts a cluster whose election time-out is longer than a test.
async fn start_with_long_timeouts(links: bool) -> Arc<Cluster> {
    start_with_long_timeouts_from(Cluster::options(), links).await
}

async fn start_with_long_timeouts_from(options: Options, links: bool) -> Arc<Cluster> {
    let options = options.serve_args(&[
        "--election-timeout-min-ms",
        "55000",
        "--election-timeout-max-ms",
        "60000",
    ]);
    let options = match links {
        true => options.breakable_links(),
        false => options,
    };
    Arc::new(options.start().await.unwrap())
}

/// Returns how many elections with this cause the nodes have won since they started.
async fn won(cluster: &Cluster, nodes: &[u64], cause: &str) -> f64 {
    let mut sum = 0.0;
    for node in nodes {
        let sample = format!("quorate_elections_won_total{{cause=\"{cause}\"}}");
        sum += cluster.metric(*node, &sample).await.unwrap();
    }
    sum
}

async fn term(cluster: &Cluster, node: u64) -> u64 {
    let answer = cluster.expect(node, Call::get("/livez"), 200).await.unwrap();
    answer.header("X-Quorate-Term").unwrap().parse().unwrap()
}

/// Waits until the node has applied the leader's whole log, because the next leader may need this node.
async fn catches_up(cluster: &Cluster, node: u64) {
    let leader = cluster.leader().await.unwrap();
    let goal = cluster.metric(leader, "quorate_raft_last_log_index").await.unwrap();
    eventually("the node catches up", WAIT_LIMIT, async || {
        let applied = cluster.metric(node, "quorate_raft_applied_index").await;
        match applied.map_err(|error| error.to_string())? {
            applied if applied >= goal => Ok(()),
            applied => Err(format!("{applied} of {goal}")),
        }
    })
    .await
    .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_leader_is_replaced_without_waiting_for_a_time_out() {
    replaces_killed_leaders(start_with_long_timeouts(false).await).await;
}

async fn replaces_killed_leaders(cluster: Arc<Cluster>) {
    let chat = Chat::begin(cluster.clone(), &["hall", "den"]).await.unwrap();
    let load = Load::on_all_nodes(&chat, 6, 2);
    for round in 0..3 {
        chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();
        let old = cluster.leader().await.unwrap();
        let others = cluster.others(old);
        let before = (term(&cluster, old).await, won(&cluster, &others, "failover").await);
        chat.history.fault("kill", Some(old));
        cluster.kill(old).await.unwrap();
        if round == 2 {
            // Restart at once, possibly before any peer has found the port closed.
            cluster.restart(old).unwrap();
        }
        let new = cluster.leader_after(old).await.unwrap();
        chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();
        assert_eq!(
            won(&cluster, &others, "failover").await,
            before.1 + 1.0,
            "round {round}"
        );
        assert_eq!(term(&cluster, new).await, before.0 + 1, "round {round}");
        if round < 2 {
            cluster.restart(old).unwrap();
        }
        cluster.wait_all_ready().await.unwrap();
        catches_up(&cluster, old).await;
    }
    load.stop().await.unwrap();
    let verdict = chat.drain_and_check().await.unwrap();
    assert!(verdict.acknowledged >= 600, "too little happened: {verdict}");
}

/// A paused leader's sockets stay open and its kernel accepts new connections, so only its silence shows.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_leader_is_replaced_before_the_time_out() {
    // The silence may last 1.8 s. An ordinary election would begin after 3.8 s at the earliest.
    let timers = ["--election-timeout-min-ms", "1800", "--election-timeout-max-ms", "2000"];
    let cluster = Arc::new(Cluster::options().serve_args(&timers).start().await.unwrap());
    cluster.create_room(1, "hall").await.unwrap();
    let old = cluster.leader().await.unwrap();
    let (others, old_term) = (cluster.others(old), term(&cluster, old).await);
    cluster.pause(old).unwrap();
    tokio::time::sleep(Duration::from_millis(500)).await;
    cluster.resume(old).unwrap();
    cluster.wait_writable(others[0], "hall").await.unwrap();
    assert_eq!(term(&cluster, others[0]).await, old_term, "a short pause is no silence");

    cluster.pause(old).unwrap();
    let send = Call::post("/v1/rooms/hall/messages", &json!({"text": "once"}));
    let (forwarded, read) = tokio::join!(
        cluster.expect(others[0], send, 504),
        cluster.expect(others[1], Call::get("/v1/rooms/hall"), 200),
    );
    let problem = forwarded.unwrap().json().unwrap();
    assert!(problem["detail"].to_string().contains("was replaced"), "{problem}");
    read.unwrap();
    let new = cluster.leader_after(old).await.unwrap();
    cluster.wait_writable(new, "hall").await.unwrap();
    assert_eq!(won(&cluster, &others, "failover").await, 1.0);
    let lost = cluster.metric(new, "quorate_leaders_lost_total{sign=\"silent\"}").await;
    assert_eq!(lost.unwrap(), 1.0);
    cluster.resume(old).unwrap();
    cluster.wait_all_ready().await.unwrap();
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_killed_leader_is_replaced_without_a_time_out_over_tls() {
        replaces_killed_leaders(start_with_long_timeouts_from(Cluster::options().tls(true), false).await).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_terminated_leader_hands_over_without_a_failover() {
        let cluster = start_with_long_timeouts(false).await;
        let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
        let load = Load::on_all_nodes(&chat, 4, 1);
        chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();
        let old = cluster.leader().await.unwrap();
        let others = cluster.others(old);
        let term_before = term(&cluster, old).await;
        chat.history.fault("term", Some(old));
        let status = cluster.terminate(old, WAIT_LIMIT).await.unwrap();
        assert!(status.success(), "{status}");
        let new = cluster.leader_after(old).await.unwrap();
        chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();
        assert_eq!(won(&cluster, &others, "transfer").await, 1.0);
        assert_eq!(won(&cluster, &others, "failover").await, 0.0);
        assert_eq!(term(&cluster, new).await, term_before + 1);
        cluster.restart(old).unwrap();
        cluster.wait_all_ready().await.unwrap();
        load.stop().await.unwrap();
        chat.drain_and_check().await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn resets_of_the_leaders_connections_elect_nobody() {
        let cluster = start_with_long_timeouts(true).await;
        let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
        let load = Load::on_all_nodes(&chat, 4, 1);
        chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();
        let leader = cluster.leader().await.unwrap();
        let term_before = term(&cluster, leader).await;
        chat.history.fault("reset", Some(leader));
        for _ in 0..RESETS {
            for other in cluster.others(leader) {
                cluster.network().reset(leader, other);
                cluster.network().reset(other, leader);
            }
            tokio::time::sleep(RESET_EVERY).await;
        }
        chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();
        assert_eq!(cluster.leader().await.unwrap(), leader);
        for node in cluster.ids() {
            assert_eq!(term(&cluster, node).await, term_before, "node {node}");
            for sign in ["refused", "restarted"] {
                let sample = format!("quorate_leaders_lost_total{{sign=\"{sign}\"}}");
                assert_eq!(cluster.metric(node, &sample).await.unwrap(), 0.0, "node {node}, {sign}");
            }
        }
        load.stop().await.unwrap();
        chat.drain_and_check().await.unwrap();
    }
}
