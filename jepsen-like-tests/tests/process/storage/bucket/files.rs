//! Uploaded files in a bucket: moving them there and back, the cache, outages, erasure, and clusters that are restored
//! or recovered from one that uses a bucket.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use quorate_torture::cluster::{Cluster, Options};
use quorate_torture::http::Call;
use quorate_torture::uploads::{self, download, sha256};
use quorate_torture::wait::eventually;

use super::{Handling, KEY_ID, SECRET, Store};
use crate::WAIT_LIMIT;
use crate::storage::backup::{flip_a_bit, new_cluster_folder, path_str, quorate};
use crate::storage::files::File;

const PLACE: &str = "s3://backups/files";
const CACHE_BYTES: u64 = 1 << 20;

/// A cluster whose nodes can reach a bucket.
struct Site<'a> {
    cluster: Cluster,
    store: &'a Store,
    id: String,
}

impl<'a> Site<'a> {
    async fn start(store: &'a Store, options: Options) -> Self {
        let options = options
            .serve_args(&["--files-cache-bytes", &CACHE_BYTES.to_string()])
            .env("AWS_ENDPOINT_URL", &store.url)
            .env("AWS_ACCESS_KEY_ID", KEY_ID)
            .env("AWS_SECRET_ACCESS_KEY", SECRET);
        let cluster = options.start().await.unwrap();
        let members = cluster.membership(1).await.unwrap();
        let id = members["cluster_id"].as_str().unwrap().to_owned();
        Self { cluster, store, id }
    }

    async fn move_to(&self, place: &str) {
        let moved = quorate(&self.cluster, &["file", "store", place], 0).await;
        assert!(moved.stdout.starts_with("the files are ") && !moved.stdout.contains("moving"));
    }

    fn objects(&self) -> Vec<PathBuf> {
        self.store.objects_in(&format!("files/{}", self.id))
    }

    fn parts_of(&self, file: &File) -> Vec<PathBuf> {
        let digest = sha256(&file.bytes);
        let objects = self.objects().into_iter();
        objects.filter(|path| path_str(path).contains(&digest)).collect()
    }

    async fn delete(&self, file: &File) {
        let delete = Call::delete(format!("/v1/files/{}", file.id));
        self.cluster.expect(1, delete, 204).await.unwrap();
        quorate(&self.cluster, &["erase"], 0).await;
    }

    async fn wait_evicted(&self, file: &File) {
        let evicted = async || {
            file.holders(&self.cluster)
                .is_empty()
                .then_some(())
                .ok_or("a node has it")
        };
        eventually("the file is evicted", WAIT_LIMIT, evicted).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_the_bucket_chat_goes_on_and_no_file_is_given_up() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::start(folder.path().to_owned()).await;
    let site = Site::start(&store, Cluster::options()).await;
    let cluster = &site.cluster;
    site.move_to(PLACE).await;
    let file = File::upload(cluster, 1, "video", 2_000_000).await;
    site.wait_evicted(&file).await;

    let part = site.parts_of(&file).remove(0);
    flip_a_bit(&part);
    let answer = cluster.send(2, download(&file.id)).await;
    assert!(
        !answer.is_ok_and(|answer| answer.status == 200),
        "damaged bytes were served"
    );
    flip_a_bit(&part);

    let is_first = AtomicBool::new(true);
    store.handle(
        move |_, path, _| match path.ends_with(".0") && is_first.swap(false, Ordering::Relaxed) {
            true => Handling::Stall,
            false => Handling::Serve,
        },
    );
    file.assert_served(cluster).await;

    store.handle(|_, _, _| Handling::S3Error(503, "Slow Down"));
    let refused = uploads::bytes("refused", 1000);
    for call in [download(&file.id), uploads::upload(&refused)] {
        let answer = cluster.expect(2, call, 503).await.unwrap();
        assert!(answer.to_string().contains("Slow Down"), "{answer}");
    }
    assert!(!uploads::is_stored(cluster.node(2).data(), &refused));
    assert!(cluster.metric(2, "quorate_files_bucket_errors_total").await.unwrap() >= 2.0);
    cluster.create_room(2, "hall").await.unwrap();

    // The file must not count as lost, or the move would end and release its only copy.
    store.handle(|_, _, _| Handling::Raw(404, "the proxy has no backend"));
    quorate(cluster, &["file", "store", "nodes", "--no-wait"], 0).await;
    let stuck = async || match quorate(cluster, &["file", "store"], 0).await.stdout {
        said if said.contains("moving") && said.contains("has no backend") => Ok(()),
        said => Err(said),
    };
    eventually("the move names the cause", WAIT_LIMIT, stuck).await.unwrap();
    store.handle(|_, _, _| Handling::Serve);
    site.move_to("nodes").await;
    file.assert_served(cluster).await;
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn files_move_to_a_bucket_and_back() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::start(folder.path().to_owned()).await;
        let site = Site::start(&store, Cluster::options()).await;
        let cluster = &site.cluster;
        // This file has two parts, and does not fit into the cache.
        let large = File::upload(cluster, 1, "large", 4_500_000).await;

        store.handle(|method, _, _| match method {
            "DELETE" => Handling::S3Error(403, "Access Denied"),
            _ => Handling::Serve,
        });
        let refused = quorate(cluster, &["file", "store", PLACE], 1).await;
        assert!(refused.stderr.contains("Access Denied"), "{refused:?}");
        for probe in site.objects() {
            std::fs::remove_file(probe).unwrap();
        }
        store.handle(|_, path, _| match path.ends_with("/absent") {
            true => Handling::S3Error(403, "Access Denied"),
            false => Handling::Serve,
        });
        let refused = quorate(cluster, &["file", "store", PLACE], 1).await;
        assert!(refused.stderr.contains("allow listing"), "{refused:?}");
        // The store hides the first object that it is given, as if that had gone to another store.
        let first = OnceLock::new();
        store.handle(
            move |method, path, _| match first.get_or_init(|| path.to_owned()) == path && method == "GET" {
                true => Handling::Raw(404, "<Error><Code>NoSuchKey</Code></Error>"),
                false => Handling::Serve,
            },
        );
        let refused = quorate(cluster, &["file", "store", PLACE], 1).await;
        assert!(refused.stderr.contains("compare the nodes'"), "{refused:?}");
        site.move_to(PLACE).await;
        assert_eq!(site.parts_of(&large).len(), 2);
        site.wait_evicted(&large).await;

        let mut files = vec![large];
        for number in 0..24 {
            let file = File::upload(cluster, number % 3 + 1, &format!("file-{number}"), 250_000).await;
            assert_eq!(
                site.parts_of(&file).len(),
                1,
                "an upload is answered once the bucket has it"
            );
            files.push(file);
        }
        for file in &files {
            file.assert_served(cluster).await;
        }
        for node in cluster.ids() {
            let cached = || files.iter().filter(|file| file.holders(cluster).contains(&node));
            let bounded = async || match cached().map(|file| file.bytes.len() as u64).sum() {
                1..=CACHE_BYTES => Ok(()),
                bytes => Err(format!("node {node} has {bytes} bytes")),
            };
            eventually("the cache is within its bound", WAIT_LIMIT, bounded)
                .await
                .unwrap();
        }

        // A deleted file counts against the cache too.
        let deleted = File::upload(cluster, 1, "deleted", 100_000).await;
        let delete = Call::delete(format!("/v1/files/{}", deleted.id));
        cluster.expect(1, delete, 204).await.unwrap();
        files.push(File::upload(cluster, 1, "newer", 2 * CACHE_BYTES as usize).await);
        site.wait_evicted(&deleted).await;

        let erased = files.pop().unwrap();
        site.delete(&erased).await;
        assert_eq!((site.parts_of(&erased), erased.holders(cluster)), (vec![], vec![]));

        site.move_to("nodes").await;
        assert!(files.iter().all(|file| file.holders(cluster).len() >= 2));
        let emptied = async || site.objects().first().map_or(Ok(()), |path| Err(format!("{path:?}")));
        eventually("the bucket is empty", WAIT_LIMIT, emptied).await.unwrap();
        files[0].assert_served(cluster).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_file_is_lost_only_where_the_marker_is_and_the_operator_is_told() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::start(folder.path().join("store")).await;
        let site = Site::start(&store, Cluster::options().nodes(1)).await;
        let cluster = &site.cluster;
        site.move_to(PLACE).await;
        let file = File::upload(cluster, 1, "video", 2_000_000).await;
        site.wait_evicted(&file).await;
        let backups = folder.path().join("backups");
        let backup = ["backup", "create", path_str(&backups), "--keep", "1"];
        quorate(cluster, &backup, 0).await;

        let marker = store.root.join(format!("backups/files/{}.marker", site.id));
        for path in [&marker, &site.parts_of(&file)[0]] {
            std::fs::remove_file(path).unwrap();
        }
        let answer = cluster.expect(1, download(&file.id), 503).await.unwrap();
        assert!(answer.to_string().contains("check its AWS_ENDPOINT_URL"), "{answer}");
        let failing = async || match cluster.metric(1, "quorate_files_bucket_failing").await {
            Ok(1.0) => Ok(()),
            other => Err(format!("{other:?}")),
        };
        eventually("the node notices", WAIT_LIMIT, failing).await.unwrap();

        std::fs::write(marker, "").unwrap();
        let said = quorate(cluster, &backup, 0).await.stderr;
        assert!(
            said.contains("has lost: 1") && said.contains("was not removed"),
            "{said}"
        );
        assert_eq!(std::fs::read_dir(&backups).unwrap().count(), 2);
        let moved = quorate(cluster, &["file", "store", "s3://backups/other"], 0).await;
        assert!(moved.stdout.contains("not moved: 1;"), "{moved:?}");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_restored_or_recovered_cluster_never_deletes_from_its_predecessor() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::start(folder.path().join("store")).await;
        let old = Site::start(&store, Cluster::options().nodes(1)).await;
        old.move_to(PLACE).await;
        let kept = File::upload(&old.cluster, 1, "kept", 2_000_000).await;
        let deleted = File::upload(&old.cluster, 1, "deleted", 1000).await;
        old.wait_evicted(&kept).await;
        let objects = old.objects();

        let backups = folder.path().join("backups");
        let [restored, recovered] =
            ["restored", "recovered"].map(|name| new_cluster_folder(folder.path().join(name), 1, 1));
        let [restored_dir, recovered_dir] = [&restored, &recovered].map(|folder| folder.join("node-1"));
        quorate(&old.cluster, &["backup", "create", path_str(&backups)], 0).await;
        let restore = [
            "backup",
            "restore",
            path_str(&backups),
            "--data-dir",
            path_str(&restored_dir),
        ];
        quorate(&old.cluster, &restore, 0).await;
        old.cluster.kill(1).await.unwrap();
        let survivor = old.cluster.node(1);
        let recover = [
            "recover",
            path_str(survivor.data()),
            "--into",
            path_str(&recovered_dir),
            "--accept-data-loss",
        ];
        quorate(&old.cluster, &recover, 0).await;

        for (data, is_local) in [(restored, true), (recovered, false)] {
            let new = Site::start(&store, Cluster::options().nodes(1).data(&data)).await;
            assert_eq!(kept.holders(&new.cluster).len(), usize::from(is_local));
            kept.assert_served(&new.cluster).await;
            let shown = quorate(&new.cluster, &["file", "store"], 0).await.stdout;
            assert!(shown.contains(&format!("{PLACE}/{}", old.id)), "{shown}");
            let later = File::upload(&new.cluster, 1, "later", 1000).await;
            assert!(new.objects().is_empty(), "it uses no bucket until it is told to");
            new.delete(&deleted).await;
            new.move_to(PLACE).await;
            assert_eq!(new.objects().len(), 2);
            new.move_to("nodes").await;
            quorate(&new.cluster, &["erase"], 0).await;
            for file in [&kept, &later] {
                file.assert_served(&new.cluster).await;
            }
            assert_eq!((new.objects(), old.objects()), (vec![], objects.clone()));
        }
    }
}
