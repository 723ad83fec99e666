//! `quorate user remove`.

use quorate_torture::cluster::Cluster;

use crate::storage::backup::quorate;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removal_names_the_new_owner_of_each_room() {
    let cluster = Cluster::options().nodes(1).accounts(true).start().await.unwrap();
    cluster.wait_version(quorate_torture::CLUSTER_VERSION).await.unwrap();
    let run = async |line: &str| quorate(&cluster, &line.split(' ').collect::<Vec<_>>(), 0).await;
    for line in [
        "user create ada",
        "user create ben",
        "room create board",
        "room create notes",
        "room add board ada --role owner",
        "room add notes ada --role owner",
        "room add board ben",
    ] {
        run(line).await;
    }

    let said = run("user remove ada --no-take-over").await.stderr;
    assert!(said.contains("ben now owns the room board"), "{said}");
    assert!(said.contains("the room notes has no owner"), "{said}");
}
