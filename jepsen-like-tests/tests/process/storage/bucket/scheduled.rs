//! The cluster backs itself up into a bucket that is not always there.

use quorate_torture::chat::Chat;
use quorate_torture::cluster::Options;
use quorate_torture::load::Load;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

use super::*;
use crate::storage::backup::path_str;
use crate::storage::backup::scheduled::{Site, fails_at};

async fn start(store: &Store, options: Options) -> Site {
    let options = options
        .env("AWS_ENDPOINT_URL", &store.url)
        .env("AWS_ACCESS_KEY_ID", KEY_ID)
        .env("AWS_SECRET_ACCESS_KEY", SECRET);
    let mut site = Site::start(options).await;
    DESTINATION.clone_into(&mut site.place);
    site
}

async fn whole_hall(cluster: &Cluster) -> Vec<Value> {
    let mut all: Vec<Value> = Vec::new();
    loop {
        let path = format!("{}?after={}&limit=500", messages("hall"), all.len());
        let page = cluster.expect(1, Call::get(path), 200).await.unwrap().json().unwrap();
        all.extend_from_slice(page["messages"].as_array().unwrap());
        if page["more_after"] == false {
            return all;
        }
    }
}

mod long {
    use std::time::Duration;

    use quorate_torture::data_files::{files_below, flip_bits};

    use super::*;
    use crate::storage::files::File;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn doctor_reports_what_verify_has_found_until_a_new_base_is_proven() {
        let root = tempfile::tempdir().unwrap();
        let store = Store::start(root.path().to_owned()).await;
        let site = start(&store, Cluster::options().nodes(1)).await;
        let cluster = &site.cluster;
        File::upload(cluster, 1, "damaged later", 100_000).await;
        site.schedule(&[]).await;
        site.wait_for(1, "it is proven", |it| it["proven_at"].is_string()).await;
        let is_upload = |path: &PathBuf| path.metadata().is_ok_and(|it| it.len() / 1000 == 100);
        let upload = files_below(root.path()).into_iter().find(is_upload).unwrap();
        flip_bits(&upload, 50_000, 1).unwrap();
        let doctor_reports = async |expected: bool| {
            let look = async || {
                let said = cli::run(cluster.cli(&["doctor"]), WAIT_LIMIT).await.unwrap().stdout;
                (said.contains("fails at the proof") == expected)
                    .then_some(())
                    .ok_or(said)
            };
            eventually("the doctor agrees", WAIT_LIMIT, look).await.unwrap();
        };

        store.handle(|method, path, _| match method {
            "PUT" if path.contains("/contents/") => Handling::S3Error(403, "no new contents"),
            _ => Handling::Serve,
        });
        let verify = ["backup", "verify", DESTINATION, "--key-file", &site.key];
        let found = store.quorate(cluster, &verify, 1).await;
        assert!(found.stderr.contains("the cluster was told"), "{found:?}");
        doctor_reports(true).await;
        // This answers the request of `verify` too, so only the place remembers the damage.
        let failed = store.quorate(cluster, &["backup", "now"], 1).await;
        assert!(failed.stderr.contains("no new contents"), "{failed:?}");
        cluster.kill(1).await.unwrap();
        cluster.restart(1).unwrap();
        cluster.wait_all_ready().await.unwrap();
        doctor_reports(true).await;

        store.handle(|_, _, _| Handling::Serve);
        store.quorate(cluster, &["backup", "now"], 0).await;
        doctor_reports(false).await;
        store.quorate(cluster, &verify, 0).await;
        let listed = store.quorate(cluster, &["backup", "list", DESTINATION], 0).await;
        assert!(!listed.stdout.contains("damage"), "{listed:?}");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_idle_cluster_only_rewrites_its_head_and_copies_the_next_write() {
        const IDLE_LIMIT: Duration = Duration::from_secs(180);
        let root = tempfile::tempdir().unwrap();
        let store = Store::start(root.path().to_owned()).await;
        let site = start(&store, Cluster::options()).await;
        site.schedule(&[]).await;
        let heads = || {
            let heads = files_below(&root.path().join("backups")).into_iter();
            let heads = heads.filter(|path| path.parent().unwrap().ends_with("heads"));
            heads
                .filter_map(|path| std::fs::read_to_string(path).ok())
                .collect::<Vec<_>>()
        };
        let head_after = async |earlier: &str| {
            let is_new = |head: &String| head.contains("next_within_ms") && head != earlier;
            let look = async || heads().into_iter().find(is_new).ok_or("none yet");
            eventually("an idle cluster's head", IDLE_LIMIT, look).await.unwrap()
        };
        let first = head_after("").await;
        let requests = Arc::new(Mutex::new(Vec::new()));
        let seen = requests.clone();
        store.handle(move |method, path, _| {
            seen.lock().unwrap().push(format!("{method} {path}"));
            Handling::Serve
        });
        head_after(&first).await;
        // At a full hour, the head gets a new file, and the old one is listed and removed.
        let requests = requests.lock().unwrap().clone();
        assert!(requests.len() <= 3, "{requests:?}");
        site.say(1, "ends the idle time").await;
        site.backed_up(1).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_log_outlasts_an_outage_within_its_bound_and_has_a_gap_beyond_it() {
        let root = tempfile::tempdir().unwrap();
        let store = Store::start(root.path().to_owned()).await;
        let site = start(
            &store,
            Cluster::options().nodes(1).serve_args(&["--log-bytes-max", "1048576"]),
        )
        .await;
        let cluster = &site.cluster;
        let spans = async || {
            let list = ["backup", "list", DESTINATION, "--output", "json"];
            let listed: Value = serde_json::from_str(&store.quorate(cluster, &list, 0).await.stdout).unwrap();
            listed["scheduled"][0]["restorable"].as_array().unwrap().len()
        };

        store.handle(|method, path, _| match method {
            "GET" if path.contains("probe") => Handling::Raw(404, ""),
            _ => Handling::Serve,
        });
        let refused = store.quorate(cluster, &["backup", "schedule", DESTINATION], 1).await;
        assert!(refused.stderr.contains("do not share the place"), "{refused:?}");
        store.handle(|_, _, _| Handling::Serve);
        site.schedule(&[]).await;

        let mut promised = Value::Null;
        for (mib, expected) in [(2, 1), (5, 2)] {
            if expected == 2 {
                // The gap follows some idle time, which no entry of the log records.
                site.backed_up(1).await;
            }
            store.handle(|_, _, _| Handling::S3Error(503, "the store is down"));
            quorate_torture::chat::fill(cluster, 1, "tea", mib << 20, mib)
                .await
                .unwrap();
            // A purge leaves the last entries.
            for _ in 0..70 {
                site.say(1, "during the outage").await;
            }
            promised =
                site.wait_for(1, "it is reported", |it| fails_at(it, "log", "")).await["restorable_until"].take();
            cluster.complete_snapshot(1, WAIT_LIMIT).await.unwrap();
            store.handle(|_, _, _| Handling::Serve);
            site.backed_up(1).await;
            assert_eq!(spans().await, expected, "after {mib} MiB");
        }
        for until in [promised.as_str().unwrap(), "latest"] {
            let verify = [
                "backup",
                "verify",
                DESTINATION,
                "--key-file",
                &site.key,
                "--until",
                until,
            ];
            store.quorate(cluster, &verify, 0).await;
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn ten_random_times_are_restored_after_twenty_killed_leaders_and_an_outage() {
        let root = tempfile::tempdir().unwrap();
        let store = Store::start(root.path().to_owned()).await;
        let site = start(&store, Cluster::options()).await;
        let cluster = &site.cluster;
        let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
        site.schedule(&["--every", "10s"]).await;
        let load = Load::on_all_nodes(&chat, 2, 0);
        for round in 0..20 {
            store.handle(move |_, _, _| match round {
                8..12 => Handling::S3Error(503, "the store is down"),
                _ => Handling::Serve,
            });
            chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
            let leader = cluster.leader().await.unwrap();
            cluster.kill(leader).await.unwrap();
            chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
            cluster.restart(leader).unwrap();
            cluster.wait_all_ready().await.unwrap();
        }
        load.stop().await.unwrap();
        let all = whole_hall(cluster).await;
        site.backed_up(1).await;
        cluster.kill_together(&cluster.ids()).await.unwrap();

        let mut random = ChaCha8Rng::seed_from_u64(1);
        for number in 0..10 {
            let time = all[random.random_range(0..all.len())]["sent_at"].as_str();
            let folder = cluster.folder().join(format!("restored-{number}"));
            let dir = folder.join("node-1");
            let moment = ["--until", time.unwrap(), "--data-dir", path_str(&dir)];
            let restore = [
                &["backup", "restore", DESTINATION, "--key-file", &site.key][..],
                &moment,
            ]
            .concat();
            store.quorate(cluster, &restore, 0).await;
            let restored = whole_hall(&site.start_on(&folder).await).await;
            let expected = all.iter().take_while(|message| message["sent_at"].as_str() <= time);
            assert!(restored.iter().eq(expected), "{time:?}: {} messages", restored.len());
        }
    }
}
