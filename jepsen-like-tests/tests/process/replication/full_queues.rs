//! The leader's queue fills while nothing can be committed. Writes that do not fit are refused at once as
//! `not_applied`. Accepted writes are decided later, and applied at most once.

use std::time::Duration;

use futures::future::join_all;
use quorate_torture::chat::{ensure_consecutive, messages, whole_room};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;

const TEXT_BYTES: usize = 60 << 10;
const TIMEOUT: Duration = Duration::from_secs(2);
/// Flags for long election time-outs. A leader that knows it has lost its quorum accepts no writes. The long time-outs
/// keep it from noticing that before it has read the test's first batch of messages.
const LONG_ELECTION_TIMEOUTS: [&str; 4] = [
    "--election-timeout-min-ms",
    "5000",
    "--election-timeout-max-ms",
    "10000",
];

/// Smaller writes would be proposed in two entries, so two would have an unknown outcome.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_one_write_above_1_mib_is_in_flight() {
    assert_eq!(write_without_majority(4, 20).await, (3, 1));
}

mod long {
    use super::*;

    /// The batches are just below 1 MiB each, and together exceed the 64 MiB that the leader allows for uncommitted writes.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn writes_beyond_the_leaders_queue_are_refused_and_nothing_breaks() {
        let (refused, undecided) = write_without_majority(80, 16).await;
        assert!(refused > 0 && undecided > 0, "{refused} refused, {undecided} undecided");
    }
}

/// Sends `commands` batches of `texts` messages at once while the followers are paused, and again after they resume.
/// Returns how many of the first attempts were refused as overloaded, and how many had an unknown outcome.
async fn write_without_majority(commands: usize, texts: usize) -> (usize, usize) {
    let cluster = Cluster::options()
        .serve_args(&LONG_ELECTION_TIMEOUTS)
        .start()
        .await
        .unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let leader = cluster.leader().await.unwrap();
    let text = "x".repeat(TEXT_BYTES);
    let batch = |number: usize| {
        let message = |index: usize| json!({ "text": text, "client_id": format!("{number}-{index}") });
        let list: Vec<_> = (0..texts).map(message).collect();
        let call = Call::post(format!("{}/batch", messages("hall")), &json!({ "messages": list }));
        call.timeout(TIMEOUT)
    };
    let calls: Vec<Call> = (0..commands).map(batch).collect();
    for follower in cluster.others(leader) {
        cluster.pause(follower).unwrap();
    }
    let answers = join_all(calls.iter().map(|call| cluster.send(leader, call.clone()))).await;
    for follower in cluster.others(leader) {
        cluster.resume(follower).unwrap();
    }

    let (mut refused, mut undecided) = (0, 0);
    for answer in answers {
        let answer = answer.unwrap();
        let outcome = answer.json().unwrap()["outcome"].clone();
        match (answer.status, answer.code().as_str()) {
            (429, "overloaded") => {
                assert_eq!(outcome, "not_applied", "{answer}");
                assert!(answer.header("Retry-After").is_some(), "{answer}");
                refused += 1;
            }
            (503, "no_leader") => assert_eq!(outcome, "not_applied", "{answer}"),
            (504, "commit_unknown") => undecided += 1,
            _ => panic!("a write without a majority: {answer}"),
        }
    }

    // With the majority back, each batch is applied once. The client ids deduplicate those whose outcome was unknown.
    for call in calls {
        let call = call.timeout(Duration::from_secs(20));
        let via = cluster.leader().await.unwrap();
        eventually("the batch is taken", WAIT_LIMIT, async || {
            // The queue may still be full of the earlier commands.
            match cluster.send(via, call.clone()).await {
                Ok(answer) if answer.status == 201 => Ok(()),
                Ok(answer) => Err(answer.to_string()),
                Err(error) => Err(error.to_string()),
            }
        })
        .await
        .unwrap();
    }
    let position = cluster.wait_writable(1, "hall").await.unwrap();
    let room = whole_room(&cluster, 1, "hall", &position).await.unwrap();
    let seqs: Vec<u64> = room.iter().map(|(seq, _)| *seq).collect();
    ensure_consecutive(&seqs, (commands * texts + 1) as u64).unwrap();
    cluster.wait_all_ready().await.unwrap();
    cluster.verify().await.unwrap();
    (refused, undecided)
}
