//! Prefixes with special characters, and S3 stores that require checksums, refuse deletions or stall.

use std::sync::atomic::{AtomicBool, Ordering};

use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use serde_json::Value;

use super::{DESTINATION, Handling, Store};
use crate::WAIT_LIMIT;
use crate::storage::backup::{path_str, quorate};

pub(super) async fn start() -> (Cluster, Store) {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    let store = Store::start(cluster.folder().join("s3")).await;
    store.pieces.add_permits(1000);
    (cluster, store)
}

pub(super) fn backup_name(stdout: &str) -> String {
    let printed: Value = serde_json::from_str(stdout).unwrap();
    printed["backup"].as_str().unwrap().to_owned()
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_locked_bucket_gets_backups_and_keep_fails_if_it_removes_nothing() {
        let (cluster, store) = start().await;
        let create = ["backup", "create", DESTINATION, "--keep", "1"];
        store.handle(|method, _, headers| match method {
            "PUT" if !headers.contains_key("x-amz-checksum-sha256") => {
                Handling::S3Error(400, "Object Lock needs Content-MD5 or x-amz-checksum-")
            }
            "POST" => Handling::S3Error(400, "there is no DeleteObjects"),
            _ => Handling::Serve,
        });
        for _ in 0..2 {
            store.quorate(&cluster, &create, 0).await;
        }
        assert_eq!(store.list(&cluster).await.len(), 1);

        for (handling, said, whole) in [
            (Handling::S3Error(403, "it is under retention"), "under retention", 2),
            (Handling::Raw(200, ""), "still exists", 3),
        ] {
            store.handle(move |method, _, _| if method == "DELETE" { handling } else { Handling::Serve });
            let made = store.quorate(&cluster, &create, 1).await;
            assert!(
                made.stderr.contains(said) && made.stdout.starts_with("quorate-"),
                "{made:?}"
            );
            let listed = store.list(&cluster).await;
            assert_eq!(listed.iter().filter(|(_, state)| state == "whole").count(), whole);
            store
                .quorate(&cluster, &["backup", "verify", DESTINATION, &listed[0].0], 0)
                .await;
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_upload_that_stalls_is_repeated() {
        let (cluster, store) = start().await;
        let has_stalled = AtomicBool::new(false);
        store.handle(
            move |_, path, _| match path.contains("/piece-") && !has_stalled.swap(true, Ordering::Relaxed) {
                true => Handling::Stall,
                false => Handling::Serve,
            },
        );
        let mut create = store.command(&cluster, &["backup", "create", DESTINATION]);
        create.env("AWS_TIMEOUT", "2s");
        let made = cli::run(create, 3 * WAIT_LIMIT).await.unwrap();
        assert_eq!(made.code, Some(0), "{made:?}");
        store.quorate(&cluster, &["backup", "verify", DESTINATION], 0).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn backups_under_any_prefix_are_found_also_where_the_last_release_put_them() {
        let (cluster, store) = start().await;
        let destination = "s3://backups/café ~1/[50%]";
        let escaped = store.root.join("backups/caf%C3%A9 %7E1/%5B50%25%5D");
        let old = ["backup", "create", path_str(&escaped), "--output", "json"];
        let first = backup_name(&quorate(&cluster, &old, 0).await.stdout);
        cluster.create_room(1, "later").await.unwrap();
        let second = backup_name(&quorate(&cluster, &old, 0).await.stdout);
        // The previous release did not find its earlier backups under a prefix with special characters. With a wrong clock,
        // it could therefore give a backup a name that sorts out of order.
        let misnamed = "quorate-20550505T050505Z";
        std::fs::rename(escaped.join(first), escaped.join(misnamed)).unwrap();

        let verify = ["backup", "verify", destination, "--output", "json"];
        assert_eq!(backup_name(&store.quorate(&cluster, &verify, 0).await.stdout), second);
        let data = cluster.folder().join("restored");
        let restore = [
            "backup",
            "restore",
            destination,
            misnamed,
            "--data-dir",
            path_str(&data),
        ];
        store.quorate(&cluster, &restore, 0).await;

        let create = ["backup", "create", destination, "--keep", "2", "--output", "json"];
        let third = backup_name(&store.quorate(&cluster, &create, 0).await.stdout);
        assert_eq!(backup_name(&store.quorate(&cluster, &verify, 0).await.stdout), third);
        let folders = [
            escaped.join(misnamed),
            escaped.join(second),
            store.root.join("backups/café ~1/[50%]").join(third),
        ];
        let are_whole = folders.map(|folder| folder.join("manifest.json").exists());
        assert_eq!(are_whole, [false, true, true]);
    }
}
