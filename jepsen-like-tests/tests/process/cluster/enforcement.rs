//! Once all nodes have had accounts on, a node without them serves no clients.

use quorate_torture::cli;
use quorate_torture::cluster::{Cluster, NewNode};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;

use crate::WAIT_LIMIT;
use crate::storage::backup::quorate;

const ROOT_TOKEN: &str = "tttttttttttttttttttttttttttttttttttttttt";

/// Waits until the node gives this status to a caller without a token, with this text in its answer.
async fn expect_stranger_gets(cluster: &Cluster, id: u64, status: u16, part: &str) {
    eventually("the node answers so", WAIT_LIMIT, async || {
        let answer = cluster.expect(id, Call::get("/v1/rooms/hall"), status).await?;
        anyhow::ensure!(answer.to_string().contains(part), "{answer}");
        Ok(())
    })
    .await
    .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_accounts_serves_only_after_an_admin_has_turned_them_off() {
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("quorate.toml");
    std::fs::write(&config, "").unwrap();
    let options = Cluster::options().nodes(1).env("QUORATE_ROOT_TOKEN", ROOT_TOKEN);
    let options = options.serve_args(&["--config", config.to_str().unwrap()]);
    let cluster = options.start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let restart_with = async |settings: &str| {
        cluster.terminate(1, WAIT_LIMIT).await.unwrap();
        std::fs::write(&config, settings).unwrap();
        cluster.restart(1).unwrap();
    };
    let auth =
        async |args: &[&str], code| quorate(&cluster, &[&["auth", "--token", ROOT_TOKEN], args].concat(), code).await;
    let wait_until_required = async || {
        eventually("accounts are required", WAIT_LIMIT, async || {
            let said = auth(&["status"], 0).await.stdout;
            said.starts_with("accounts are required:").then_some(()).ok_or(said)
        })
        .await
        .unwrap();
    };

    restart_with("auth = 'on'").await;
    cluster.wait_ready(&[1]).await.unwrap();
    wait_until_required().await;

    let doctor = cli::run(cluster.cli(&["doctor", "--token", ROOT_TOKEN]), WAIT_LIMIT).await;
    assert!(doctor.unwrap().stderr.contains("one voter and no schedule of backups"));

    // A new node gives nothing away while it catches up.
    std::fs::write(&config, "").unwrap();
    let replica = NewNode::new(2).serve_args(&["--replica"]);
    cluster.start_new(&replica).await.unwrap();
    eventually("the new node says why it does not serve", WAIT_LIMIT, async || {
        let answer = cluster.send(2, Call::get("/v1/rooms/hall")).await?;
        assert_eq!(answer.status, 503, "{answer}");
        anyhow::ensure!(answer.to_string().contains("--auth on"), "{answer}");
        Ok(())
    })
    .await
    .unwrap();
    cluster.expect(2, Call::get("/readyz"), 503).await.unwrap();

    assert!(auth(&["off"], 2).await.stderr.contains("--yes"));
    auth(&["off", "--yes"], 0).await;
    expect_stranger_gets(&cluster, 2, 200, "hall").await;
    expect_stranger_gets(&cluster, 1, 401, "token").await;

    // Without that node, accounts are required again. A restart does not forget it.
    quorate(&cluster, &["node", "remove", "2", "--token", ROOT_TOKEN], 0).await;
    cluster.forget(2);
    auth(&["on"], 0).await;
    wait_until_required().await;
    restart_with("").await;
    expect_stranger_gets(&cluster, 1, 503, "--auth on").await;
}
