//! Damage at the place, and at all nodes.

use super::*;

fn stored_in(site: &Site, folder: &str) -> Vec<PathBuf> {
    let mut files = files_below(site.place.as_ref());
    files.retain(|path| path.components().any(|part| part.as_os_str() == folder));
    files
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
    assert!(site.backup("verify", &[], 1).await.stderr.contains("is damaged"));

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
