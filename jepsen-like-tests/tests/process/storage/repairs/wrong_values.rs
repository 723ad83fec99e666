//! Wrong values with right checksums, as faulty memory writes them.

use quorate_torture::chat::{messages, whole_room};
use serde_json::json;

use super::*;

const TEXT: &str = "0 tickets are left";
/// The reversed polynomial of CRC-32C.
const CASTAGNOLI: u32 = 0x82f6_3b78;

/// Sends [`TEXT`], waits until all nodes have it, and returns its position.
async fn send_text(cluster: &Cluster) -> String {
    let sent = cluster
        .expect(1, Call::post(messages("archive"), &json!({ "text": TEXT })), 201)
        .await;
    let position = sent.unwrap().position().unwrap();
    assert_right_everywhere(cluster, &position).await;
    position
}

async fn assert_right_everywhere(cluster: &Cluster, position: &str) {
    for id in cluster.ids() {
        assert_eq!(
            whole_room(cluster, id, "archive", position).await.unwrap()[0].1,
            TEXT,
            "node {id}"
        );
    }
}

/// Changes the digit of [`TEXT`] in the log of a killed node, which applies that entry again at its start.
fn falsify(cluster: &Cluster, id: u64, digit: u8) {
    let (segment, offset) = find_in_log(cluster.node(id).data(), TEXT);
    let mut bytes = fs::read(&segment).unwrap();
    let number_at = |at: usize| u32::from_le_bytes(bytes[at..at + 4].try_into().unwrap());
    // A record has a checksum, the length of its body, two more bytes, and the body.
    let mut record = 0..0;
    while record.end <= offset {
        record = record.end..record.end + 10 + number_at(record.end + 4) as usize;
    }
    // A CRC is linear, so it changes by the CRC of the difference.
    let shift = |sum: u32, _| (sum >> 1) ^ ((sum & 1) * CASTAGNOLI);
    let checksum = number_at(record.start) ^ (0..8 * (record.end - offset)).fold(digit.into(), shift);
    bytes[record.start..][..4].copy_from_slice(&checksum.to_le_bytes());
    bytes[offset] ^= digit;
    fs::write(segment, bytes).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_value_is_repaired_without_a_comparison_of_whole_states() {
    let cluster = start(&["--verify-interval-s", "0"]).await;
    let position = send_text(&cluster).await;
    wait_for_data(&cluster, &[1, 2, 3], "not_checked").await;
    cluster.kill(2).await.unwrap();
    falsify(&cluster, 2, 7);
    cluster.restart(2).unwrap();
    wait_repaired(&cluster, 2, 1).await;
    assert_right_everywhere(&cluster, &position).await;
    wait_for_data(&cluster, &[1, 2, 3], "same").await;
    assert!(cluster.node(2).data().join("aside/state").exists());
    let findings = quorate(&cluster, &["doctor"], 1).await.stdout;
    assert!(findings.contains("node 2: repairs of its data"), "{findings}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_nothing_is_copied_until_an_operator_names_the_right_node() {
    let cluster = start(&["--verify-interval-s", "0"]).await;
    let position = send_text(&cluster).await;
    cluster.kill_together(&[1, 2]).await.unwrap();
    for id in [1, 2] {
        falsify(&cluster, id, id as u8);
        cluster.restart(id).unwrap();
    }
    wait_for_data(&cluster, &[1, 2, 3], "differs").await;
    let findings = quorate(&cluster, &["doctor"], 1).await.stdout;
    assert!(findings.contains("--from RIGHT"), "{findings}");
    cluster.expect(3, Call::get("/v1/backup"), 503).await.unwrap();
    quorate(&cluster, &["node", "refill", "1"], 1).await;

    for id in ["1", "2"] {
        quorate(&cluster, &["node", "refill", id, "--from", "3"], 0).await;
    }
    wait_for_data(&cluster, &[1, 2, 3], "same").await;
    assert_right_everywhere(&cluster, &position).await;
}
