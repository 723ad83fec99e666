//! Damage that nobody has read yet gets into no backup and no other node.

use std::ops::Range;

use quorate_torture::cluster::NewNode;
use sha2::{Digest, Sha256};

use super::*;
use crate::replication::snapshots::{LOG_ARGS, purge};
use crate::storage::backup::path_str;

/// Returns where a backup's largest file is within its pieces.
fn largest_file(manifest: &str) -> Range<usize> {
    let manifest: serde_json::Value = serde_json::from_str(manifest).unwrap();
    let ranges = manifest["files"].as_array().unwrap().iter().scan(0..0, |range, file| {
        *range = range.end..range.end + file["bytes"].as_u64().unwrap() as usize;
        Some(range.clone())
    });
    ranges.max_by_key(Range::len).unwrap()
}

/// Damages a filter in a backup of one piece, and corrects the digests. An older node gave such backups.
fn damage_before_digests(backup: &Path) {
    let digest = |bytes: &[u8]| hex::encode(Sha256::digest(bytes));
    let piece = files_in(backup)
        .max_by_key(|path| path.metadata().unwrap().len())
        .unwrap();
    let manifest = fs::read_to_string(backup.join("manifest.json")).unwrap();
    let bytes = fs::read(&piece).unwrap();
    let (old, table) = (digest(&bytes), largest_file(&manifest));
    flip(&piece, table.start as u64 + filter_offset(&bytes[table]));
    let new = digest(&fs::read(&piece).unwrap());
    fs::rename(&piece, path_str(&piece).replace(&old, &new)).unwrap();
    let (body, _) = manifest.rsplit_once(",\n  \"checksum\"").unwrap();
    let sums = [body.to_owned(), body.replace(&old, &new)].map(|body| digest(body.as_bytes()));
    fs::write(
        backup.join("manifest.json"),
        manifest.replace(&old, &new).replace(&sums[0], &sums[1]),
    )
    .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_comes_from_a_healthy_node_and_replaces_another_only_when_it_is_proven() {
    let cluster = start_with_tables(&[]).await;
    let destination = cluster.folder().join("backups");
    let create = ["backup", "create", path_str(&destination), "--keep", "1"];
    let verify = ["backup", "verify", path_str(&destination)];
    // The command asks the leader first.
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

    damage_before_digests(&files_in(&destination).next().unwrap());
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_that_the_receivers_disk_damages_is_sent_again() {
    let args = [LOG_ARGS, ["--snapshot-bytes-per-s", "1000000"]].concat();
    let cluster = Cluster::options().nodes(1).serve_args(&args).start().await.unwrap();
    cluster.create_room(1, "archive").await.unwrap();
    fill(&cluster, 1, "archive", 4 * ARCHIVE_BYTES, 1).await.unwrap();
    for _ in 0..100 {
        cluster.wait_writable(1, "archive").await.unwrap();
    }
    purge(&cluster, &[1]).await;
    cluster.start_new(&NewNode::new(2)).await.unwrap();
    let offset = ARCHIVE_BYTES / 8;
    let table = eventually("a table arrives", WAIT_LIMIT, async || {
        let mut files = files_below(&cluster.node(2).data().join("tmp")).into_iter();
        files
            .find(|path| path.metadata().is_ok_and(|file| file.len() > offset))
            .ok_or("none has arrived")
    });
    flip(&table.await.unwrap(), offset);
    wait_for_line(&cluster, 1, "the snapshot has failed its check").await;
    cluster.wait_voter(2).await.unwrap();
    cluster.verify().await.unwrap();
    wait_repaired(&cluster, 2, 0).await;
}
