//! A node reports that its wall clock is wrong, and the wrong time does not appear in message timestamps or in credentials.

use jiff::Timestamp;
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;

const YEAR_S: i64 = 365 * 86_400;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_clock_jumps_stamps_the_time_of_the_others() {
    let secret = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&secret, "0123456789abcdef").unwrap();
    let options = Cluster::options()
        .env("QUORATE_TURN_URL", "turn:127.0.0.1")
        .env("QUORATE_TURN_SECRET_FILE", secret.path().to_str().unwrap());
    let cluster = options.preload_fault_libraries().start().await.unwrap();
    if let Err(why) = cluster.has_movable_clocks() {
        return eprintln!("SKIPPED a_leader_whose_clock_jumps_stamps_the_time_of_the_others: {why}");
    }
    cluster.create_room(1, "hall").await.unwrap();
    cluster.create_user(1, "ada").await.unwrap();
    let join = Call::put("/v1/rooms/hall/members/ada", &json!({}));
    cluster.expect(1, join, 201).await.unwrap();
    let leader = cluster.leader().await.unwrap();
    let send = async || {
        let call = Call::post(messages("hall"), &json!({ "text": "now" }));
        let sent = cluster.expect(leader, call, 201).await.unwrap().json().unwrap();
        let sent_at: Timestamp = sent["sent_at"].as_str().unwrap().parse().unwrap();
        let error = sent_at.duration_since(Timestamp::now()).unsigned_abs();
        assert!(error < WAIT_LIMIT, "it was stamped {sent_at}");
    };
    for offset_s in [-YEAR_S, YEAR_S] {
        cluster.set_clock(leader, offset_s).unwrap();
        eventually("the node knows that its clock is wrong", WAIT_LIMIT, async || {
            let shown = cluster.metric(leader, "quorate_clock_offset_seconds").await?;
            anyhow::ensure!((shown - offset_s as f64).abs() < 2.0, "{shown}");
            Ok(())
        })
        .await
        .unwrap();
        send().await;

        // The user name for the relay begins with the time at which it expires, in ten minutes.
        let start = Call::post("/v1/rooms/hall/calls", &json!({"peer": format!("p{offset_s}")}));
        cluster.expect(leader, start.as_user("ada"), 200).await.unwrap();
        let ice = Call::get("/v1/calls/ice?room=hall").as_user("ada");
        let ice = cluster.expect(leader, ice, 200).await.unwrap().json().unwrap();
        let (expires, _) = ice["ice_servers"][0]["username"]
            .as_str()
            .unwrap()
            .split_once(':')
            .unwrap();
        let error_s = expires.parse::<i64>().unwrap() - 600 - Timestamp::now().as_second();
        assert!(error_s.unsigned_abs() < WAIT_LIMIT.as_secs(), "{ice}");
    }
    // The cluster's time is the time on which most nodes agree. The last known clock of a node that is down still
    // counts towards that majority.
    cluster.kill(cluster.others(leader)[0]).await.unwrap();
    send().await;
    eventually("the node warns of its clock", WAIT_LIMIT, async || {
        let log = cluster.node(leader).process().log_since(0);
        log.contains("clock differs").then_some(()).ok_or("not yet")
    })
    .await
    .unwrap();
}
