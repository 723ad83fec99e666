//! `quorate doctor` prints nothing for a healthy cluster, and reports each mistake that these tests make on purpose.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use quorate_torture::cli::{self, Output};
use quorate_torture::cluster::{Cluster, NameServerState, built_binary};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;

const TOKEN: &str = "the-root-token-of-the-doctors-test";

/// Writes a wrapper for the binary that runs the shell commands in `FOLDER/ID`, if that file exists, before it starts
/// node ID.
fn wrapper(folder: &Path) -> std::path::PathBuf {
    let (path, binary) = (folder.join("quorate"), built_binary().unwrap());
    let script = format!(
        "#!/bin/sh\nif [ \"$1\" = serve ] && [ -e '{folder}'/\"$3\" ]; then . '{folder}'/\"$3\"; fi\nexec '{}' \"$@\"\n",
        binary.display(),
        folder = folder.display()
    );
    std::fs::write(&path, script).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    path
}

async fn doctor(cluster: &Cluster, args: &[&str]) -> Output {
    let node = cluster.node(1).url();
    let args = [&["doctor", "--token", TOKEN, "--endpoints", &node], args].concat();
    cli::run(cluster.bare_cli(&args), WAIT_LIMIT).await.unwrap()
}

/// Returns the findings as `KIND` or `KIND NODE`. Leaves out an unexpected `open_files` finding, because the machine's
/// limit of open files may really be too low.
fn names(answer: &Value, expected: &BTreeSet<String>) -> BTreeSet<String> {
    let name = |finding: &Value| format!("{} {}", finding["kind"].as_str().unwrap(), finding["node"]);
    let found = answer["findings"].as_array().unwrap().iter();
    let found = found.map(|finding| name(finding).replace(" null", ""));
    found
        .filter(|finding| !finding.starts_with("open_files") || expected.contains(finding))
        .collect()
}

/// Waits until node 1 reports exactly these findings in its API.
async fn expect_findings_of_node(cluster: &Cluster, expected: &[&str]) {
    let expected: BTreeSet<String> = expected.iter().map(|finding| (*finding).to_owned()).collect();
    eventually("the node finds what is wrong", WAIT_LIMIT, async || {
        let answer = cluster
            .expect(1, Call::get("/v1/cluster/doctor").token(TOKEN), 200)
            .await;
        let answer = answer.map_err(|error| error.to_string())?.json().unwrap();
        (names(&answer, &expected) == expected)
            .then_some(())
            .ok_or(answer.to_string())
    })
    .await
    .unwrap();
}

/// Waits until the command reports exactly these findings.
async fn expect_findings(cluster: &Cluster, expected: &[&str]) {
    let expected: BTreeSet<String> = expected.iter().map(|finding| (*finding).to_owned()).collect();
    eventually("the doctor finds what is wrong", WAIT_LIMIT, async || {
        let output = doctor(cluster, &["--output", "json"]).await;
        let answer: Value = serde_json::from_str(&output.stdout).map_err(|_| output.stderr.clone())?;
        let findings = answer["findings"].as_array().unwrap();
        assert_eq!(output.code, Some(i32::from(!findings.is_empty())));
        (names(&answer, &expected) == expected)
            .then_some(())
            .ok_or(output.stdout)
    })
    .await
    .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_names_each_mistake_and_nothing_else() {
    let folder = tempfile::tempdir().unwrap();
    let options = Cluster::options()
        .binary(&wrapper(folder.path()))
        .named_peers()
        .preload_fault_libraries();
    let cluster = options.env("QUORATE_ROOT_TOKEN", TOKEN).start().await.unwrap();
    expect_findings(&cluster, &[]).await;
    expect_findings_of_node(&cluster, &[]).await;
    let limit = cluster.metric(1, "process_max_fds").await.unwrap();
    if limit >= cluster.metric(1, "quorate_fds_wanted").await.unwrap() {
        let Output { code, stdout, stderr } = doctor(&cluster, &[]).await;
        assert_eq!((code, stdout + &stderr), (Some(0), String::new()));
    }

    cluster.transfer(1, Some(1)).await.unwrap();
    cluster.terminate(3, WAIT_LIMIT).await.unwrap();
    let copy = cluster.copy_data(3).unwrap();
    expect_findings(&cluster, &["down 3"]).await;
    expect_findings_of_node(&cluster, &["down 3"]).await;

    let mistakes = "ulimit -n 1024
        export QUORATE_FILE_QUOTA=12345 QUORATE_DISK_FREE_MIN=1000000000000000 QUORATE_ROOT_TOKEN=another-root-token-of-32-characters";
    std::fs::write(folder.path().join("3"), mistakes).unwrap();
    cluster.restart(3).unwrap();
    let mut expected = vec!["setting", "key", "token 3", "open_files 3", "disk 3"];
    if cluster.has_movable_clocks().is_ok() {
        cluster.set_clock(2, 3600).unwrap();
        expected.push("clock 2");
    }
    expect_findings(&cluster, &expected).await;
    // Nodes do not show each other a token.
    expected.retain(|finding| *finding != "token 3");
    expect_findings_of_node(&cluster, &expected).await;

    let bundle = folder.path().join("bundle.json");
    let output = doctor(&cluster, &["--bundle", bundle.to_str().unwrap()]).await;
    assert!(
        output.stdout.contains("cluster: the setting file-quota differs: "),
        "{}",
        output.stdout
    );
    assert!(output.stdout.contains("12345 at node 3"), "{}", output.stdout);
    let bundle = std::fs::read_to_string(bundle).unwrap();
    // An advice names the flag.
    let bundle = bundle.replace("--root-token-file", "");
    assert!(bundle.contains("quorate_raft_applied_index") && !bundle.contains("root-token"));

    cluster.create_room(1, "later").await.unwrap();
    let read = Call::get("/v1/rooms/later");
    cluster.expect(3, read, 200).await.unwrap();
    // This request makes node 1 ask node 3 for its last applied entry, so that node 1 can detect the rollback below.
    cluster.membership(1).await.unwrap();
    cluster.kill(3).await.unwrap();
    cluster.restore_data(3, &copy).unwrap();
    cluster.restart(3).unwrap();
    expected.retain(|finding| *finding == "clock 2");
    expected.push("refused 3");
    expect_findings(&cluster, &expected).await;

    cluster.set_name_server(NameServerState::Down).unwrap();
    expected.extend(["names 1", "names 2"]);
    expect_findings(&cluster, &expected).await;
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_doctor_finds_refused_certificates_and_tls_settings_that_differ() {
        let folder = tempfile::tempdir().unwrap();
        let options = Cluster::options().binary(&wrapper(folder.path())).tls(true);
        let cluster = options.env("QUORATE_ROOT_TOKEN", TOKEN).start().await.unwrap();
        expect_findings(&cluster, &[]).await;
        let mistyped = cluster.cli(&["status", "--token", &TOKEN[1..]]);
        let said = cli::run(mistyped, WAIT_LIMIT).await.unwrap().stderr;
        assert!(
            said.contains("cut off or mistyped") && !said.contains("header"),
            "{said}"
        );

        // Node 2 gets a certificate for the wrong host. It must keep using the old one, or the doctor could not reach it.
        let certs = cluster.folder().join("certs");
        let cert = async |words: &[&str]| {
            let command = cluster.bare_cli(&[&["cert", "--dir", certs.to_str().unwrap()], words].concat());
            let done = cli::run(command, WAIT_LIMIT).await.unwrap();
            assert_eq!(done.code, Some(0), "{done:?}");
        };
        cert(&["--renew", "2=elsewhere.example"]).await;
        expect_findings(&cluster, &["certificate 2"]).await;
        eventually("node 2 says why", WAIT_LIMIT, async || {
            let log = cluster.node(2).process().log_since(0);
            log.contains("wrong host").then_some(()).ok_or(log)
        })
        .await
        .unwrap();

        std::fs::write(folder.path().join("3"), "set -- \"$@\" --tls-optional").unwrap();
        cluster.terminate(3, WAIT_LIMIT).await.unwrap();
        cluster.restart(3).unwrap();
        expect_findings(&cluster, &["certificate 2", "setting"]).await;

        let digest = async || {
            let sample = "quorate_tls_authorities_digest{port=\"peer\"}";
            cluster.metric(1, sample).await.unwrap() as u64
        };
        let before = digest().await;
        cert(&["--add-authority"]).await;
        let has_changed = async || (digest().await != before).then_some(()).ok_or("it is the same");
        eventually("the digest changes", WAIT_LIMIT, has_changed).await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_doctor_says_why_no_assistant_can_connect() {
        let folder = tempfile::tempdir().unwrap();
        let set_own = |variables: &str| std::fs::write(folder.path().join("1"), format!("export {variables}")).unwrap();
        set_own("QUORATE_CLUSTER_VERSION_MAX=6 QUORATE_MCP=true QUORATE_PUBLIC_URL=https://chat.test");
        let options = Cluster::options().nodes(1).accounts(true);
        let cluster = options.binary(&wrapper(folder.path())).start().await.unwrap();
        let run = async |args: &[&str]| cli::run(cluster.cli(args), WAIT_LIMIT).await.unwrap();
        let restart_with = async |variables: &str| {
            cluster.terminate(1, WAIT_LIMIT).await.unwrap();
            set_own(variables);
            cluster.restart(1).unwrap();
            cluster.wait_ready(&[1]).await.unwrap();
        };
        let discovery = || Call::get("/.well-known/oauth-protected-resource/mcp");
        for call in [discovery(), Call::post("/mcp", &json!({}))] {
            let refused = cluster.expect(1, call, 404).await.unwrap().json().unwrap();
            assert!(refused.to_string().contains("need cluster version 7"), "{refused}");
        }
        let said = run(&["doctor"]).await.stdout;
        assert!(said.contains("the setting mcp needs cluster version 7"), "{said}");

        restart_with("QUORATE_CLUSTER_VERSION_MAX=7").await;
        eventually("the cluster stores the settings", WAIT_LIMIT, async || {
            let set = run(&["setting", "set", "public-url=https://chat.test", "mcp=true"]).await;
            (set.code == Some(0)).then_some(()).ok_or(set.stderr)
        })
        .await
        .unwrap();
        cluster.expect(1, discovery(), 200).await.unwrap();
        let said = run(&["doctor"]).await.stdout;
        assert!(!said.contains("setting"), "{said}");

        restart_with("QUORATE_PUBLIC_URL=http://chat.test").await;
        let said = run(&["doctor"]).await.stdout;
        assert!(said.contains("node 1 cannot use the cluster's setting mcp"), "{said}");
        assert!(!said.contains("public-url"), "{said}");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_admin_gets_the_findings_without_a_majority() {
        let cluster = Cluster::options().start().await.unwrap();
        cluster.create_user(1, "ops").await.unwrap();
        let promote = Call::new(Method::PATCH, "/v1/users/ops").json(&json!({"role": "admin"}));
        cluster.expect(1, promote, 200).await.unwrap();
        cluster.create_user(1, "ada").await.unwrap();
        cluster.expect(1, Call::get("/v1/users/ada"), 200).await.unwrap();
        cluster.kill(2).await.unwrap();
        cluster.kill(3).await.unwrap();
        let ask = |user| Call::get("/v1/cluster/doctor").as_user(user);
        let answer = eventually("the node has given up its leader", WAIT_LIMIT, async || {
            cluster
                .expect(1, ask("ops"), 200)
                .await
                .map_err(|error| error.to_string())
        });
        let found = names(&answer.await.unwrap().json().unwrap(), &BTreeSet::new());
        assert!(found.contains("down 2") && found.contains("down 3"), "{found:?}");
        cluster.expect(1, ask("ada"), 403).await.unwrap();
    }
}
