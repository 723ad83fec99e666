//! The settings that belong to the cluster. The page's tests sign in at a stored issuer.

use std::net::TcpListener;

use quorate_torture::cli;
use quorate_torture::cluster::{Cluster, built_binary};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;
use crate::storage::backup::quorate;

const SECRET: &str = "plum-plum-plum-plum-plum-plum-plum";

async fn run(cluster: &Cluster, line: &str, code: i32) -> String {
    let ended = quorate(cluster, &line.split(' ').collect::<Vec<_>>(), code).await;
    ended.stdout + &ended.stderr
}

/// Returns the node's limit on uploads, as a refusal names it.
async fn upload_limit(cluster: &Cluster, id: u64) -> String {
    let upload = Call::post("/v1/files?name=a", &json!({})).raw("text/plain", vec![b'a'; 100]);
    let refusal = cluster.expect(id, upload, 413).await.unwrap().json().unwrap();
    refusal["detail"]
        .as_str()
        .unwrap()
        .replace(|c: char| !c.is_ascii_digit(), "")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_setting_is_in_force_on_all_nodes_that_do_not_override_it() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    std::fs::write(path("secret"), SECRET).unwrap();
    let issuer = format!(
        "[[issuer]]\nissuer = 'app'\naudience = 'chat'\nsecret_file = {:?}",
        path("secret")
    );
    for (id, own) in [(1, ""), (2, ""), (3, "file_bytes_max = 30")] {
        std::fs::write(path(&format!("{id}")), format!("session_ttl = '3h'\n{own}\n{issuer}")).unwrap();
    }
    let (config, audit) = (path("{id}"), path("audit-{id}"));
    let options = Cluster::options().accounts(true);
    let options = options.serve_args(&["--config", &config, "--audit", &audit]);
    let cluster = options.start().await.unwrap();
    cluster.wait_version(crate::CLUSTER_VERSION).await.unwrap();

    // The command returns only when the change is in force.
    let said = run(&cluster, "setting set file-bytes-max=20 sign-up=open", 0).await;
    assert!(said.contains("node 3: 30"), "{said}");
    for (id, limit) in [(1, "20"), (2, "20"), (3, "30")] {
        assert_eq!(upload_limit(&cluster, id).await, limit);
        let methods = cluster.expect(id, Call::get("/v1/sign-in"), 200).await.unwrap();
        assert_eq!(methods.json().unwrap()["sign_up"], true);
    }
    let said = run(&cluster, "doctor", 1).await;
    assert!(said.contains("file-bytes-max differs: 20 at nodes 1"), "{said}");

    // One wrong value refuses the whole change.
    let said = run(&cluster, "setting set file-bytes-max=10 session-ttl=soon", 2).await;
    assert!(said.contains("session-ttl: \"soon\" is invalid"), "{said}");
    assert_eq!(upload_limit(&cluster, 1).await, "20");

    // The nodes have no --outgoing-allow, so they must not even connect to this issuer.
    let private = TcpListener::bind("127.0.0.1:0").unwrap();
    private.set_nonblocking(true).unwrap();
    let keys = json!({"issuer": "a", "audience": "b", "jwks_url": format!("http://{}", private.local_addr().unwrap())});
    let set = Call::post("/v1/settings", &json!({"set": {"issuer.a": keys.to_string()}}));
    let refusal = cluster.expect(1, set, 409).await.unwrap().to_string();
    assert!(refusal.contains("--outgoing-allow"), "{refusal}");
    assert!(private.accept().is_err());

    // The strictest limits reach users, but never root.
    cluster.create_user(1, "ada").await.unwrap();
    cluster.sign_in(1, "ada").await.unwrap();
    run(&cluster, "setting set user-rate-limit=1 sign-in-rate=1", 0).await;
    let mut statuses = Vec::new();
    for _ in 0..10 {
        cluster.expect(2, Call::get("/v1/rooms"), 200).await.unwrap();
        let answer = cluster.send(2, Call::get("/v1/rooms").as_user("ada")).await;
        statuses.push(answer.unwrap().status);
    }
    assert!(statuses.contains(&429), "{statuses:?}");

    let reset = quorate(&cluster, &["user", "reset-password", "ada"], 0).await;
    assert!(reset.stdout.starts_with("qpt_") && reset.stdout.lines().count() == 1);
    assert!(reset.stderr.contains("set-password ada --reset-token"), "{reset:?}");

    let said = run(&cluster, "setting adopt", 0).await;
    assert!(said.contains("adopted issuer.app, session-ttl\n"), "{said}");
    assert!(said.contains("left out file-bytes-max"), "{said}");

    // A node that was down gets the change without being asked, and needs its file no longer.
    cluster.kill(3).await.unwrap();
    let said = run(&cluster, "setting set file-bytes-max=40", 0).await;
    assert!(said.contains("node 3 did not answer"), "{said}");
    std::fs::write(path("3"), "").unwrap();
    cluster.restart(3).unwrap();
    cluster.wait_ready(&[3]).await.unwrap();
    eventually("the nodes have the same settings", WAIT_LIMIT, async || {
        let limit = upload_limit(&cluster, 3).await;
        (limit == "40").then_some(()).ok_or(limit)
    })
    .await
    .unwrap();
    let said = run(&cluster, "setting list", 0).await;
    assert!(
        said.contains("nodes 1, 2: its own table") && !said.contains("plum"),
        "{said}"
    );
    let sample = r#"quorate_setting_info{name="session-ttl",value="10800s"}"#;
    cluster.metric(3, sample).await.unwrap();

    // The table of a node's file can be stored as it is. The audit names the keys that change.
    std::fs::write(path("secret"), format!("{SECRET}-pear\n")).unwrap();
    std::fs::write(path("table"), format!("{issuer}\nadmin = 'is_staff'")).unwrap();
    run(&cluster, &format!("setting set issuer.app=@{}", path("table")), 0).await;
    let audit = eventually("the changes are audited", WAIT_LIMIT, async || {
        let lines = std::fs::read_to_string(path("audit-1")).unwrap();
        let names = ["issuer.app=… session-ttl=3h", "\"issuer.app.admin issuer.app.secret\""];
        let is_there = names.iter().all(|name| lines.contains(name));
        is_there.then(|| lines.clone()).ok_or(lines)
    });
    assert!(!audit.await.unwrap().contains("plum"));
}

#[tokio::test]
async fn a_command_says_when_it_cannot_use_the_named_configuration() {
    let folder = tempfile::tempdir().unwrap();
    for (name, content, warns) in [
        ("missing.toml", None, true),
        ("invalid.toml", Some("id ="), true),
        ("incomplete.toml", Some("keys_dir = 'elsewhere'"), true),
        ("beside-flags.toml", Some("public_url = 'https://a.test'"), false),
    ] {
        let file = folder.path().join(name);
        content.iter().for_each(|text| std::fs::write(&file, text).unwrap());
        // The invalid argument ends the command before it calls anybody.
        let mut command = cli::command(&built_binary().unwrap(), &["setting", "set", "a"]);
        command.env("QUORATE_CONFIG", &file);
        let ended = cli::run(command, WAIT_LIMIT).await.unwrap();
        assert_eq!(ended.stderr.contains(name), warns, "{ended:?}");
    }
}
