//! A node whose data directory was emptied has forgotten its votes and acknowledgements. It must not count towards a
//! majority under its old id.

use std::time::Duration;

use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wiped_node_is_refused_and_does_not_count() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    cluster.wait_writable(1, "hall").await.unwrap();
    let leader = cluster.leader().await.unwrap();
    let (wiped, whole) = (cluster.others(leader)[0], cluster.others(leader)[1]);

    cluster.kill(wiped).await.unwrap();
    cluster.wipe(wiped).unwrap();
    cluster.restart(wiped).unwrap();
    let logged = eventually("the wiped node says that it is refused", WAIT_LIMIT, async || {
        let log = cluster.node(wiped).process().log_tail(64 << 10);
        if let Some(status) = cluster.node(wiped).process().ended() {
            assert!(!status.success(), "the node must exit with an error: {status}");
            return Ok(log);
        }
        let ready = cluster.send(wiped, Call::get("/readyz?verbose")).await;
        let ready = ready.map_err(|error| error.to_string())?;
        assert_ne!(ready.status, 200, "it must not be ready: {ready}");
        // The node logs that a peer refused its handshake.
        if log.contains("refused") {
            Ok(log)
        } else {
            Err(ready.to_string())
        }
    })
    .await
    .unwrap();
    // The log must tell the operator that the cause is the store id.
    assert!(logged.to_lowercase().contains("store"), "{logged}");
    cluster.wait_writable(leader, "hall").await.unwrap();

    // With the other follower gone, only the wiped one is left: no majority, so nothing commits.
    cluster.kill(whole).await.unwrap();
    if !cluster.node(wiped).process().is_running() {
        // Restart it, as a service manager would.
        cluster.restart(wiped).unwrap();
    }
    for _ in 0..5 {
        let call = Call::post(messages("hall"), &json!({ "text": "nobody" })).timeout(Duration::from_millis(500));
        let answer = cluster.send(leader, call).await.unwrap();
        assert!(
            matches!(answer.status, 503 | 504),
            "the wiped node was counted: {answer}"
        );
    }
    cluster.restart(whole).unwrap();
    cluster.wait_ready(&[leader, whole]).await.unwrap();
    cluster.wait_writable(whole, "hall").await.unwrap();
}
