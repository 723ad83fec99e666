//! Root runs commands on the files of a node that has a user of its own.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};

use quorate_torture::cli;
use quorate_torture::cluster::Cluster;

use crate::WAIT_LIMIT;

const USER: u32 = 4711;

fn all_in(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).into_iter().flatten();
    let below = entries.flat_map(|entry| all_in(&entry.unwrap().path()));
    below.chain([path.to_owned()]).collect()
}

fn give_away(path: &Path) {
    for path in all_in(path) {
        chown(path, Some(USER), Some(USER)).unwrap();
    }
}

fn assert_users(path: &Path) {
    let mut others = all_in(path);
    others.retain(|path| path.metadata().map(|it| (it.uid(), it.gid())).unwrap() != (USER, USER));
    assert!(others.is_empty(), "these are not the user's: {others:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_root_writes_for_a_node_belongs_to_its_user() {
    if !nix::unistd::geteuid().is_root() {
        return println!("SKIPPED what_root_writes_for_a_node_belongs_to_its_user: it needs root");
    }
    let cluster = Cluster::options().nodes(1).tls(true).start().await.unwrap();
    let (data, folder) = (cluster.node(1).data().to_owned(), cluster.folder());
    let run = async |line: &str| {
        let mut command = cluster.bare_cli(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(folder);
        let ended = cli::run(command, WAIT_LIMIT).await.unwrap();
        assert_eq!(ended.code, Some(0), "{line}: {ended:?}");
    };
    cluster.kill(1).await.unwrap();
    give_away(&data);

    // The node still reads the key of its certificate, which is only root's.
    cluster.restart(1).unwrap();
    cluster.wait_all_ready().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    cluster.kill(1).await.unwrap();
    assert_users(&data);

    run(&format!(
        "recover {} --into recovered --accept-data-loss",
        data.display()
    ))
    .await;
    assert_users(&folder.join("recovered"));

    let key = folder.join("certs/node-1.key");
    give_away(&key);
    run("cert --renew 1=127.0.0.1").await;
    assert_users(&key);

    // Anybody could have put a file into such a directory.
    fs::set_permissions(folder.join("certs"), fs::Permissions::from_mode(0o1777)).unwrap();
    run("cert --renew 1=127.0.0.1").await;
    assert_eq!(key.metadata().unwrap().uid(), 0);

    // A link does not get the user a file in a directory of root.
    let target = folder.join("only-for-root");
    fs::remove_file(data.join("LOCK")).unwrap();
    symlink(&target, data.join("LOCK")).unwrap();
    cluster.restart(1).unwrap();
    cluster.node(1).process().wait_exit(WAIT_LIMIT).await.unwrap();
    let log = cluster.node(1).process().log_tail(1000);
    assert!(!target.exists() && log.contains("LOCK: Permission denied"), "{log}");
}
