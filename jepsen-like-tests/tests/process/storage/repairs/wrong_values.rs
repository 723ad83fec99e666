//! Wrong values with right checksums, as faulty memory writes them.

use quorate_torture::chat::{messages, whole_room};
use quorate_torture::data_files::{falsify_log, find_text};
use serde_json::json;

use super::*;

const TEXT: &str = "0 tickets are left";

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
    falsify_log(cluster.node(id).data(), TEXT, digit).unwrap();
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
    assert!(
        findings.contains("node 2: repairs of its data in the last 24 hours: 1, because of a wrong value"),
        "{findings}"
    );
}

mod long {
    use super::*;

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

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_old_wrong_value_gets_into_no_backup() {
        let cluster = start(&["--verify-interval-s", "0"]).await;
        let position = send_text(&cluster).await;
        cluster.kill(2).await.unwrap();
        falsify(&cluster, 2, 7);
        // The others forget what the entry wrote, and do not apply it again.
        for id in [1, 3] {
            cluster.complete_snapshot(id, JOIN_TIMEOUT).await.unwrap();
        }
        cluster.kill_together(&[1, 3]).await.unwrap();
        cluster.start_all().unwrap();
        cluster.wait_all_ready().await.unwrap();
        assert_ne!(whole_room(&cluster, 2, "archive", &position).await.unwrap()[0].1, TEXT);

        cluster.transfer(1, Some(2)).await.unwrap();
        let (destination, first) = (cluster.folder().join("backups"), cluster.node(2).url());
        let mut create = cluster.bare_cli(&["backup", "create", path_str(&destination), "--endpoints", &first]);
        let made = create.output().await.unwrap();
        assert!(made.status.success(), "{made:?}");
        assert!(
            find_text(&destination, TEXT).is_some(),
            "the backup lacks the right value"
        );
        wait_repaired(&cluster, 2, 1).await;
        assert_right_everywhere(&cluster, &position).await;
    }
}
