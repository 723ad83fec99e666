//! Damage at the place, and at all nodes.

use super::*;

fn stored_in(site: &Site, folder: &str) -> Vec<PathBuf> {
    let mut files = files_below(site.place.as_ref());
    files.retain(|path| path.components().any(|part| part.as_os_str() == folder));
    files
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_proof_finds_a_damaged_table_and_the_next_base_stores_it_again() {
        let site = Site::start(Cluster::options().nodes(1)).await;
        quorate_torture::chat::fill(&site.cluster, 1, "tea", 1 << 20, 1)
            .await
            .unwrap();
        site.schedule(&[]).await;
        site.wait_for(1, "it is proven", |it| it["proven_at"].is_string()).await;
        let size = |path: &PathBuf| path.metadata().unwrap().len();
        let table = stored_in(&site, "contents").into_iter().max_by_key(size).unwrap();
        flip_a_bit(&table);
        // `verify` marks the damage and reports it. It gets a copy and no cluster, so that the proof must find it too.
        let (folder, elsewhere) = (tempfile::tempdir().unwrap(), unused_addresses::<1>().unwrap()[0].url());
        for file in files_below(site.place.as_ref()) {
            let copy = folder.path().join(file.strip_prefix(&site.place).unwrap());
            std::fs::create_dir_all(copy.parent().unwrap()).unwrap();
            // The node may rename a temporary file meanwhile.
            assert!(std::fs::copy(&file, copy).is_ok() || !file.exists(), "{file:?}");
        }
        let mut verify = site.cluster.bare_cli(&["backup", "verify", path_str(folder.path())]);
        verify.args(["--key-file", &site.key, "--endpoints", &elsewhere]);
        let verified = cli::run(verify, RUN_TIMEOUT).await.unwrap();
        assert_eq!(verified.code, Some(1), "{verified:?}");
        assert!(verified.stderr.contains("is damaged"), "{verified:?}");

        // The next base takes the table for stored.
        site.schedule(&["--every", "1s", "--keep", "2s"]).await;
        let is_found = async || match site.cluster.node(1).process().log_since(0) {
            log if log.contains("is damaged") => Ok(format!("{:.3}", Timestamp::now())),
            log => Err(log),
        };
        let found_at = eventually("a proof finds it", WAIT_LIMIT, is_found).await.unwrap();
        site.wait_for(1, "a later proof passes", |it| {
            it["proven_at"].as_str() > Some(&found_at)
        })
        .await;
        quorate(&site.cluster, &["backup", "unschedule"], 0).await;
        site.backup("verify", &[], 0).await;
        let large = stored_in(&site, "contents").into_iter().filter(|it| size(it) > 500_000);
        assert_eq!(large.collect::<Vec<_>>(), [table], "all bases share the table");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_damaged_segment_costs_only_the_times_from_it_on() {
        let site = Site::start(Cluster::options().nodes(1)).await;
        site.schedule(&[]).await;
        site.say(1, "before the damage").await;
        site.backed_up(1).await;
        site.say(1, "in the damaged segment").await;
        site.backed_up(1).await;
        site.cluster.kill(1).await.unwrap();
        flip_a_bit(&stored_in(&site, "log").into_iter().max().unwrap());

        let said = site.backup("verify", &[], 1).await.stderr;
        let (_, until) = said.trim().split_once("the log is whole until ").expect(&said);
        assert_eq!(
            said_in(&site.restore(until).await.0, "tea").await,
            ["before the damage"]
        );

        let (node, folder) = (site.cluster.node(1), site.cluster.folder().join("new"));
        let into = folder.join("node-1");
        let recover = [
            "recover",
            path_str(node.data()),
            "--into",
            path_str(&into),
            "--accept-data-loss",
        ];
        let backup = ["--backup", &site.place, "--key-file", &site.key];
        quorate(&site.cluster, &[&recover[..], &backup].concat(), 0).await;
        assert_eq!(said_in(&site.start_on(&folder).await, "tea").await.len(), 2);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_file_that_has_gone_from_the_place_is_noticed() {
        let site = Site::start(Cluster::options().nodes(1)).await;
        // The node must not copy the lost segment again before `verify` has missed it.
        let Some(check) = site.cluster.arm_or_skip(1, "backup-check-due").await.unwrap() else {
            return;
        };
        File::upload(&site.cluster, 1, "in the base", 100_000).await;
        site.schedule(&[]).await;
        site.wait_for(1, "it is proven", |it| it["proven_at"].is_string()).await;
        File::upload(&site.cluster, 1, "after the base", 100_001).await;
        site.backed_up(1).await;
        let lost = stored_in(&site, "log").into_iter().max().unwrap();
        site.say(1, "after the lost segment").await;
        site.backed_up(1).await;

        let is_upload = |path: &PathBuf| path.metadata().unwrap().len() / 1000 == 100;
        let uploads: Vec<_> = stored_in(&site, "contents").into_iter().filter(is_upload).collect();
        assert_eq!(uploads.len(), 2);
        // A cluster that is told of the damage would store a new base at once.
        let elsewhere = unused_addresses::<1>().unwrap()[0].url();
        let verify = [
            "backup",
            "verify",
            &site.place,
            "--key-file",
            &site.key,
            "--endpoints",
            &elsewhere,
        ];
        let ends_with = async |code| {
            let output = cli::run(site.cluster.bare_cli(&verify), RUN_TIMEOUT).await.unwrap();
            (output.code == Some(code)).then_some(()).ok_or(format!("{output:?}"))
        };
        for path in uploads {
            let bytes = std::fs::read(&path).unwrap();
            std::fs::remove_file(&path).unwrap();
            // The next head says that the later file was stored.
            eventually("it is missed", WAIT_LIMIT, async || ends_with(1).await)
                .await
                .unwrap();
            std::fs::write(path, bytes).unwrap();
        }

        std::fs::remove_file(lost).unwrap();
        ends_with(1).await.unwrap();
        check.release();
        eventually("the node copies it again", 3 * WAIT_LIMIT, async || ends_with(0).await)
            .await
            .unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_logs_of_three_damaged_nodes_add_what_the_backups_lack() {
        let site = Site::start(Cluster::options()).await;
        let cluster = &site.cluster;
        site.say(1, "backed up").await;
        site.schedule(&[]).await;
        let moved = format!("{}-unmounted", site.place);
        std::fs::rename(&site.place, &moved).unwrap();
        site.say(1, "only in the logs").await;
        let file = File::upload(cluster, 1, "only on the nodes", 1000).await;
        // Now the states have tables.
        quorate(cluster, &["node", "snapshot"], 0).await;
        cluster.kill_together(&cluster.ids()).await.unwrap();
        std::fs::rename(&moved, &site.place).unwrap();
        let nodes = [1, 2, 3].map(|id| cluster.node(id));
        for path in nodes.iter().flat_map(|node| files_below(&node.data().join("state"))) {
            std::fs::write(path, "damaged").unwrap();
        }

        let folder = cluster.folder().join("new");
        let into = folder.join("node-1");
        let mut recover = vec!["recover", "--into", path_str(&into), "--accept-data-loss"];
        recover.extend(nodes.iter().map(|node| path_str(node.data())));
        recover.extend(["--backup", &site.place, "--key-file", &site.key]);
        let said = quorate(cluster, &recover, 0).await.stdout;
        let new = site.start_on(&folder).await;
        assert_eq!(said_in(&new, "tea").await, ["backed up", "only in the logs"], "{said}");
        file.assert_served(&new).await;
    }
}
