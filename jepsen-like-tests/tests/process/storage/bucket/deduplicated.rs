//! Backups that store each uploaded file once.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::uploads::sha256;
use quorate_torture::wait::eventually;
use tokio::sync::Semaphore;

use super::{DESTINATION, Handling, Store};
use crate::WAIT_LIMIT;
use crate::storage::backup::{flip_a_bit, new_cluster_folder, path_str};
use crate::storage::files::File;

const SHARED: &str = "chat/quorate-files";

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_file_is_stored_once_and_removed_with_the_last_backup_that_names_it() {
        let cluster = Cluster::options().nodes(1).start().await.unwrap();
        let store = Store::start(cluster.folder().join("store")).await;
        store.pieces.add_permits(Semaphore::MAX_PERMITS / 2);
        let key = cluster.folder().join("key");
        std::fs::write(&key, "07".repeat(32)).unwrap();
        let with_key =
            |args: &[&'static str]| [&["backup"], args, &[DESTINATION, "--key-file", path_str(&key)]].concat();
        let delete = async |file: &File| {
            let call = Call::delete(format!("/v1/files/{}", file.id));
            cluster.expect(1, call, 204).await.unwrap();
        };
        let large = File::upload(&cluster, 1, "large", 4_300_000).await;
        let lost = File::upload(&cluster, 1, "lost", 1000).await;
        let dropped = File::upload(&cluster, 1, "dropped", 2000).await;
        let returning = File::upload(&cluster, 1, "returning", 3000).await;
        lost.lose(&cluster).await;

        let create = with_key(&["create", "--deduplicate"]);
        store.quorate(&cluster, &create, 0).await;
        let stored = store.objects_in(SHARED);
        assert_eq!(stored.len(), 4, "two parts of one file, and two small files");
        for path in &stored {
            let bytes = std::fs::read(path).unwrap();
            let is_plain = |file: &File| path_str(path).contains(&sha256(&file.bytes)) || bytes.ends_with(&file.bytes);
            assert!(![&large, &dropped, &returning].into_iter().any(is_plain));
        }

        let (writes, stalled) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
        let count_writes = |stalls_pieces: bool| {
            let (writes, stalled) = (writes.clone(), stalled.clone());
            store.handle(move |method, path, _| {
                writes.fetch_add(usize::from(method == "PUT" && path.contains(SHARED)), Ordering::Relaxed);
                match stalls_pieces && path.contains("/piece-") && stalled.fetch_add(1, Ordering::Relaxed) == 0 {
                    true => Handling::Stall,
                    false => Handling::Serve,
                }
            });
        };
        // The second backup stays in progress, and is the only one that still needs `returning`.
        count_writes(true);
        delete(&dropped).await;
        let mut second = store.command(&cluster, &create);
        second.env("AWS_TIMEOUT", "1h");
        let mut second = second.spawn().unwrap();
        let has_stalled = async || (stalled.load(Ordering::Relaxed) > 0).then_some(()).ok_or("not yet");
        eventually("it writes a piece", WAIT_LIMIT, has_stalled).await.unwrap();
        delete(&returning).await;
        store.quorate(&cluster, &with_key(&["create", "--keep", "1"]), 0).await;
        assert_eq!(store.objects_in(SHARED).len(), 3, "only `dropped` is removed");
        second.kill().await.unwrap();

        store
            .quorate(&cluster, &with_key(&["create", "--deduplicate", "--keep", "1"]), 0)
            .await;
        assert_eq!(writes.load(Ordering::Relaxed), 0, "the place had all files");
        let verified = store.quorate(&cluster, &with_key(&["verify"]), 0).await;
        assert!(verified.stdout.contains("1 of 2 files were lost"), "{verified:?}");
        let restored = new_cluster_folder(cluster.folder().join("restored"), 1, 1);
        let mut restore = store.command(&cluster, &with_key(&["restore"]));
        restore.arg("--data-dir").arg(restored.join("node-1"));
        assert_eq!(cli::run(restore, WAIT_LIMIT).await.unwrap().code, Some(0));
        large
            .assert_served(&Cluster::options().nodes(1).data(&restored).start().await.unwrap())
            .await;

        store.objects_in(SHARED).iter().for_each(|path| flip_a_bit(path));
        let damaged = store.quorate(&cluster, &with_key(&["verify"]), 1).await;
        assert!(damaged.stderr.contains("is damaged: remove it"), "{damaged:?}");
        let partial = cluster.folder().join("partial");
        let mut restore = [with_key(&["restore"]), vec!["--data-dir", path_str(&partial)]].concat();
        let refused = store.quorate(&cluster, &restore, 1).await;
        assert!(refused.stderr.contains("--skip-damaged-files"), "{refused:?}");
        restore.push("--skip-damaged-files");
        let skipped = store.quorate(&cluster, &restore, 0).await;
        assert!(skipped.stdout.contains("1 of 2 files are missing or"), "{skipped:?}");
    }
}
