//! The links that commands print for outsiders.

use quorate_torture::cluster::Cluster;

use crate::storage::backup::{path_str, quorate};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_link_has_the_public_address() {
    const PUBLIC: &str = "https://chat.example.test";
    let options = Cluster::options().nodes(1).accounts(true);
    let cluster = options.serve_args(&["--public-url", PUBLIC]).start().await.unwrap();
    cluster.wait_version(quorate_torture::CLUSTER_VERSION).await.unwrap();
    let run = async |line: &str| quorate(&cluster, &line.split(' ').collect::<Vec<_>>(), 0).await.stdout;
    cluster.create_room(1, "hall").await.unwrap();
    let note = cluster.folder().join("note");
    std::fs::write(&note, "a note").unwrap();
    let file = run(&format!("file put {}", path_str(&note))).await;
    run("mail set 127.0.0.1 --port 1 --security none --sender chat@example.test").await;

    for line in [
        "invite create",
        "hook incoming create hall builds",
        &format!("file link {}", file.trim()),
        "mail status",
    ] {
        let printed = run(line).await;
        assert!(printed.contains(PUBLIC), "{line}: {printed}");
    }
}
