//! Damage that nobody has read yet gets into no backup and no other node.

use quorate_torture::data_files::falsify_backup;

use super::*;
use crate::replication::snapshots::{LOG_ARGS, purge};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_comes_from_a_healthy_node_and_replaces_another_only_when_it_is_proven() {
    let cluster = start_with_tables(&[]).await;
    let destination = cluster.folder().join("backups");
    let create = ["backup", "create", path_str(&destination), "--keep", "1"];
    let verify = ["backup", "verify", path_str(&destination)];
    let leader = cluster.leader().await.unwrap();
    damage_table(&cluster, leader);
    let first = cluster.node(leader).url();
    let made = cluster
        .bare_cli(&[&create[..], &["--endpoints", &first]].concat())
        .output()
        .await
        .unwrap();
    assert!(made.status.success(), "{made:?}");
    wait_repaired(&cluster, leader, 1).await;
    wait_for_data(&cluster, &[1, 2, 3], "same").await;
    quorate(&cluster, &verify, 0).await;

    falsify_backup(&files_in(&destination).next().unwrap()).unwrap();
    let refused = quorate(&cluster, &verify, 1).await.stderr;
    assert!(refused.contains("was taken from damaged data"), "{refused}");

    let refused = quorate(&cluster, &[&create[..], &["--work-dir", "/dev/null"]].concat(), 1)
        .await
        .stderr;
    assert!(refused.contains("no older one was removed"), "{refused}");
    cluster.create_room(1, "later").await.unwrap();
    cluster.expect(1, Call::get("/v1/rooms/later"), 200).await.unwrap();
    cluster.kill_together(&[2, 3]).await.unwrap();
    quorate(&cluster, &[&create[..], &["--local"]].concat(), 0).await;
    let listed = quorate(&cluster, &["backup", "list", path_str(&destination)], 0)
        .await
        .stdout;
    assert_eq!(listed.matches("whole").count(), 3, "{listed}");
    assert!(listed.trim_end().ends_with("not compared"), "{listed}");

    // That backup does not count as one of the two, so only the first goes.
    for id in [2, 3] {
        cluster.restart(id).unwrap();
    }
    cluster.wait_all_ready().await.unwrap();
    quorate(&cluster, &[&create[..4], &["2"]].concat(), 0).await;
    assert_eq!(files_in(&destination).count(), 3);
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_lost_node_is_replaced_although_the_leaders_table_is_damaged() {
        let cluster = start_with_tables(&LOG_ARGS).await;
        for _ in 0..100 {
            cluster.wait_writable(1, "archive").await.unwrap();
        }
        purge(&cluster, &cluster.ids()).await;
        let leader = cluster.leader().await.unwrap();
        let lost = cluster.others(leader)[0];
        damage_table(&cluster, leader);
        cluster.kill(lost).await.unwrap();
        cluster.replace(lost, &NewNode::new(4)).await.unwrap();
        wait_repaired(&cluster, leader, 1).await;
        cluster.verify().await.unwrap();
        wait_repaired(&cluster, 4, 0).await;
    }
}
