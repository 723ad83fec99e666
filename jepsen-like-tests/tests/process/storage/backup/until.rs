//! `quorate recover --until`.

use super::*;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recovery_stops_before_the_named_entry_unless_it_is_applied() {
    let old = Cluster::options().nodes(1).start().await.unwrap();
    old.create_room(1, "kept").await.unwrap();
    let last = old.membership(1).await.unwrap()["nodes"][0]["applied"]
        .as_u64()
        .unwrap();
    old.create_room(1, "lost").await.unwrap();
    old.kill(1).await.unwrap();

    let (node, folder) = (old.node(1), old.folder().join("new"));
    let into = folder.join("node-1");
    let recover = async |until: u64, code| {
        let until = format!("--until={until}");
        let args = [
            "recover",
            path_str(node.data()),
            &until,
            "--into",
            path_str(&into),
            "--accept-data-loss",
        ];
        quorate(&old, &args, code).await
    };
    assert!(recover(last + 1000, 2).await.stderr.contains("there is no entry"));
    recover(last + 1, 0).await;
    let new = Cluster::options().nodes(1).data(&folder).start().await.unwrap();
    new.expect(1, Call::get("/v1/rooms/kept"), 200).await.unwrap();
    new.expect(1, Call::get("/v1/rooms/lost"), 404).await.unwrap();

    // A backup makes the state durable.
    old.restart(1).unwrap();
    old.wait_all_ready().await.unwrap();
    quorate(&old, &["backup", "create", path_str(&old.folder().join("backups"))], 0).await;
    old.kill(1).await.unwrap();
    assert!(recover(last + 1, 1).await.stderr.contains("already applied"));
}
