//! `quorate serve --check`, while the node is running and after it has stopped.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use quorate_torture::cli::{Output, run};
use quorate_torture::cluster::Cluster;

use crate::WAIT_LIMIT;

/// Runs `serve --check` in the cluster's folder, with node 1's settings overridden by `changed`.
async fn check(cluster: &Cluster, changed: &[(&str, &str)]) -> Output {
    let node = cluster.node(1);
    let (address, peer) = (node.address(), format!("{}:0", node.address().ip()));
    let (client, members) = (
        address.to_string(),
        format!("1=peer:1=https://{address},2=peer:2=https://other:1,3=peer:3=https://other:2"),
    );
    let mut settings = BTreeMap::from([
        ("--id", "1"),
        ("--data-dir", node.data().to_str().unwrap()),
        ("--client-addr", &client),
        ("--peer-addr", &peer),
        ("--initial-cluster", &members),
        ("--disk-free-min", "0"),
        ("--tls-cert", "certs/node-1.crt"),
        ("--tls-key", "certs/node-1.key"),
        ("--peer-tls-cert", "certs/node-1.crt"),
        ("--peer-tls-key", "certs/node-1.key"),
        ("--peer-tls-ca", "certs/ca.crt"),
    ]);
    settings.extend(changed.iter().copied());
    let mut command = cluster.bare_cli(&["serve", "--check"]);
    command
        .args(settings.into_iter().flat_map(<[&str; 2]>::from))
        .current_dir(cluster.folder());
    run(command, WAIT_LIMIT).await.unwrap()
}

async fn assert_error(cluster: &Cluster, changed: &[(&str, &str)], cause: &str) {
    let done = check(cluster, changed).await;
    let is_named = done
        .stdout
        .lines()
        .any(|line| line.starts_with("error: ") && line.contains(cause));
    assert!(done.code == Some(1) && is_named, "{cause}: {done:?}");
}

/// Returns the size and modification time of everything below `dir`.
fn listing(dir: &Path) -> BTreeMap<PathBuf, (u64, std::time::SystemTime)> {
    let mut all = BTreeMap::new();
    for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        let found = path.metadata().unwrap();
        if found.is_dir() {
            all.extend(listing(&path));
        }
        all.insert(path, (found.len(), found.modified().unwrap()));
    }
    all
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_check_names_each_mistake_and_changes_nothing() {
    let cluster = Cluster::options().nodes(1).tls(true).start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let healthy = check(&cluster, &[]).await;
    assert_eq!(
        (healthy.code, &*healthy.stdout),
        (
            Some(0),
            "node 1 is running, and would start again with these settings\n"
        )
    );

    let mut other = cluster.bare_cli(&["cert", "--dir", "other", "--days", "3", "1=chat.example", "2=b.example"]);
    other.current_dir(cluster.folder());
    assert_eq!(run(other, WAIT_LIMIT).await.unwrap().code, Some(0));
    let listener = TcpListener::bind((cluster.node(1).address().ip(), 0)).unwrap();
    let taken = listener.local_addr().unwrap().to_string();
    let of_node_2 = [
        ("--peer-tls-cert", "other/node-2.crt"),
        ("--peer-tls-key", "other/node-2.key"),
        ("--peer-tls-ca", "other/ca.crt"),
    ];
    let elsewhere = [
        ("--tls-cert", "other/node-1.crt"),
        ("--tls-key", "other/node-1.key"),
        ("--initial-cluster", "1=peer:1=https://chat.example.org:1"),
    ];
    for (changed, cause) in [
        (&[("--tls-key", "other/node-1.key")][..], "the key does not belong"),
        (&[("--peer-tls-key", "nowhere.key")], "nowhere.key"),
        (&[("--peer-tls-ca", "other/ca.crt")], "unknown issuer"),
        (&of_node_2, "for node 2, not for node 1"),
        (&elsewhere, "not for chat.example.org"),
        (&[("--id", "2")], "node-1 belongs to node 1, not to node 2"),
        (&[("--data-dir", "certs/ca.crt/data")], "is not a directory"),
        (&[("--data-dir", "new")], "client-addr: another process listens"),
        (&[("--peer-addr", &taken)], "peer-addr: another process listens"),
        (&[("--audit", "certs/ca.crt")], "certs/ca.crt is not an audit log"),
        (&[("--audit", "nowhere/audit")], "the directory nowhere does not exist"),
    ] {
        assert_error(&cluster, changed, cause).await;
    }
    let soon = check(&cluster, &elsewhere).await.stdout;
    assert!(
        soon.contains("expires in less than") && soon.contains("only --ca-file"),
        "{soon}"
    );
    let ports = [
        ("--peer-addr", &*taken),
        ("--initial-cluster", "1=peer:1=https://localhost:2"),
    ];
    let ports = check(&cluster, &ports).await.stdout;
    for (setting, advertised) in [("peer-addr", "peer:1"), ("client-addr", "localhost:2")] {
        let warns = |line: &str| line.starts_with(&format!("warning: {setting}: ")) && line.contains(advertised);
        assert!(ports.lines().any(warns), "{ports}");
    }
    assert_eq!(check(&cluster, &[("--log-bytes-max", "1")]).await.code, Some(2));

    cluster.terminate(1, WAIT_LIMIT).await.unwrap();
    let before = listing(cluster.folder());
    for changed in [&[][..], &[("--data-dir", "new/data"), ("--audit", "audit")]] {
        let done = check(&cluster, changed).await;
        assert_eq!((done.code, &*done.stdout), (Some(0), "node 1 would start\n"));
    }
    assert_eq!(listing(cluster.folder()), before);

    let data = cluster.node(1).data().to_owned();
    fs::remove_dir_all(data.join("log")).unwrap();
    assert_error(&cluster, &[], "has lost acknowledged data (there is no log)").await;
    fs::remove_file(data.join("IDENTITY")).unwrap();
    assert_error(&cluster, &[], "no IDENTITY file").await;
}
