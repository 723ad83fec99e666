//! `quorate init` and `quorate join`, without a service manager. cluster-scripts/checks/setup tests them with one.

mod certificates;
mod machine;
mod restore;

use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use quorate_torture::data_files::find_text;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use self::machine::{Machine, machines};
use crate::WAIT_LIMIT;

/// The leader looks for a node to promote every second.
const PROMOTION_TIME: Duration = Duration::from_secs(3);
const THREE: &str = "1 voter, 2 voter, 3 voter";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_commands_make_a_cluster_that_outlives_its_first_machine() {
    let [one, two, three, mut four] = machines();
    let printed = one.init("--set session_ttl=3h").await;
    two.join(printed["join_tokens"][0].as_str().unwrap()).await;
    two.wait_roles("1 voter, 2 learner").await;
    for machine in [&one, &two] {
        let file = machine.read("quorate.toml");
        assert!(
            !file.contains("\nsession_ttl") && !file.contains("\nuser_rate"),
            "{file}"
        );
    }
    let listed = two.run("setting list").await;
    assert!(listed.contains(" 3h\n") && listed.contains(" 500\n"), "{listed}");
    for secret in ["root-token", "backup-key", "keys/ca.key"] {
        assert_eq!(two.read(secret), one.read(secret));
        assert_eq!(two.path(secret).metadata().unwrap().permissions().mode() & 0o77, 0);
    }

    let authority = reqwest::Certificate::from_pem(one.read("keys/ca.crt").as_bytes()).unwrap();
    let browser = reqwest::Client::builder()
        .no_proxy()
        .tls_certs_only([authority])
        .build()
        .unwrap();
    let (url, token) = printed["admin_link"]
        .as_str()
        .unwrap()
        .split_once("/#setup=admin:")
        .unwrap();
    for works in [true, false] {
        let set = browser.put(format!("{url}/v1/users/admin/password"));
        let answer = set
            .json(&json!({"token": token, "password": "correct horse"}))
            .send()
            .await
            .unwrap();
        assert_eq!(answer.status() == 204, works);
    }
    let before = one.read("quorate.toml");
    let again: Value = serde_json::from_str(&one.run(&one.here("init --output json")).await).unwrap();
    assert_eq!((&again["admin_link"], one.read("quorate.toml")), (&Value::Null, before));
    let is_promoted = async || {
        (one.cluster().await["nodes"][1]["role"] == "voter")
            .then_some(())
            .ok_or("not yet")
    };
    let promoted = eventually("the second node votes", PROMOTION_TIME, is_promoted).await;
    assert!(promoted.is_err(), "two nodes must not both vote");

    three.join(again["join_tokens"][0].as_str().unwrap()).await;
    three.wait_roles(THREE).await;
    three.run("room create tea").await;
    assert_eq!(
        find_text(&one.path("data"), one.read("keys/ca.key").lines().nth(2).unwrap()),
        None
    );

    // The first node's settings name only itself, and still it must not begin a second cluster.
    one.kill().await;
    std::fs::remove_dir_all(one.path("data")).unwrap();
    let checked = one.run("serve --check").await;
    assert!(checked.contains("under a new id"), "{checked}");
    one.node.start().unwrap();
    one.wait_roles("2 voter, 3 voter, 101 voter").await;

    // The fourth machine takes the first one's address too.
    one.kill().await;
    four.ip = one.ip;
    four.join(&two.token("--replace 101").await).await;
    four.wait_roles("2 voter, 3 voter, 4 voter").await;
    four.run("send tea hello").await;
    four.kill().await;
    one.node.start().unwrap();
    one.node.wait_exit(WAIT_LIMIT).await.unwrap();
    assert!(!one.path("keys/ca.key").exists(), "{}", one.node.log_tail(2000));
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_upgrade_waits_for_its_delay_or_for_finish() {
        for end in ["upgrade finish --yes", "upgrade delay 2s"] {
            let [one] = machines();
            one.init("--set cluster_version_max=5").await;
            one.kill().await;
            let settings = one.read("quorate.toml").replace("cluster_version_max = 5", "");
            std::fs::write(one.path("quorate.toml"), settings).unwrap();
            one.node.start().unwrap();
            let wait_status = async |words: &str| {
                let look = async || {
                    let said = one.run("upgrade status").await;
                    said.contains(words).then_some(()).ok_or(said)
                };
                eventually(words, WAIT_LIMIT, look).await.unwrap();
            };
            wait_status("version 5, held until").await;
            one.run(end).await;
            wait_status(&format!("version {}, not held", crate::CLUSTER_VERSION)).await;
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_cluster_without_tls_adopts_the_keys_and_then_takes_a_token() {
        let [old @ .., new] = machines::<4>();
        let entry = |(machine, id): (&Machine, u64)| format!("{id}={0}:7200=http://{0}:7100", machine.ip);
        let list = old.iter().zip(1..).map(entry).collect::<Vec<_>>().join(",");
        let start = |index: usize, more: &str| {
            let (machine, id) = (&old[index], index + 1);
            let (ip, data) = (machine.ip, machine.path("data"));
            let settings = format!(
                "id = {id}\ndata_dir = {data:?}\nclient_addr = '{ip}:7100'\npeer_addr = '{ip}:7200'\ninitial_cluster = '{list}'\n{more}"
            );
            std::fs::create_dir_all(data).unwrap();
            std::fs::write(machine.path("quorate.toml"), settings).unwrap();
            machine.node.start().unwrap();
        };
        (0..3).for_each(|index| start(index, ""));
        old[0]
            .run(&format!("room create tea --endpoints http://{}:7100", old[0].ip))
            .await;
        old[0].run("init --adopt --dir node").await;
        for is_optional in [true, false] {
            for (index, machine) in old.iter().enumerate() {
                if !machine.path("keys").exists() {
                    machine
                        .run(&machine.here(&format!("join {}", old[0].token("--adopt").await)))
                        .await;
                }
                machine.kill().await;
                start(
                    index,
                    &format!("keys_dir = {:?}\ntls_optional = {is_optional}", machine.path("keys")),
                );
                machine.wait_roles(THREE).await;
                machine.run("send tea hello").await;
            }
        }
        new.join(&old[2].token("--replica").await).await;
        new.wait_roles(&format!("{THREE}, 4 learner")).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn each_refusal_names_its_cause_and_leaves_nothing_behind() {
        let [one, two, new] = machines();
        let refuses = async |line: &str, cause: &str| {
            let ended = new.try_run(&new.here(line)).await;
            assert!(
                ended.code > Some(0) && ended.stderr.contains(cause),
                "{cause}: {ended:?}"
            );
            assert!(!new.path("").exists(), "{cause}");
        };
        refuses(
            "init --domain localhost --acme-directory off --client-port 7100",
            "does not lead to",
        )
        .await;
        refuses("init --set session_ttl=soon", "session-ttl").await;
        one.init("").await;
        let (expired, revoked, token) = (one.token("--ttl 1s").await, one.token("").await, one.token("").await);
        one.run(&format!("node token revoke {revoked}")).await;
        refuses(&format!("join {revoked}"), "revoked").await;
        refuses(&format!("join {}", &token[..60]), "mistyped").await;
        let taken = std::net::TcpListener::bind((new.ip, 7200)).unwrap();
        refuses(&format!("join {token}"), "port 7200 is in use").await;

        // This attempt ends after it has used the token.
        let join = two.here(&format!("join {token}"));
        assert_eq!(
            two.try_run(&format!("{join} --set session_ttl=soon")).await.code,
            Some(2)
        );
        refuses(&format!("join {token}"), &format!("was used at {}", two.ip)).await;
        assert!(two.run(&join).await.contains("Node 2 is set up"));

        let has_expired = async || {
            let said = new.try_run(&new.here(&format!("join {expired}"))).await.stderr;
            said.contains("has expired").then_some(()).ok_or(said)
        };
        eventually("the token expires", WAIT_LIMIT, has_expired).await.unwrap();
        drop(taken);
        one.run("user create ada").await;
        one.run("user update ada --role admin").await;
        let again = one.run(&one.here("init")).await;
        assert!(again.contains("The chat is at"), "{again}");
        one.run("backup create backups").await;

        one.kill().await;
        std::fs::remove_dir_all(one.path("data")).unwrap();
        for line in ["serve", "serve --check", &one.here("init")] {
            let ended = one.try_run(line).await;
            assert!((ended.stdout + &ended.stderr).contains("has been a member"), "{line}");
        }
        one.run("backup restore backups --data-dir node/data").await;
        assert!(one.try_run(&one.here("init")).await.stderr.contains("former cluster"));
        std::fs::remove_dir_all(one.path("")).unwrap();
        one.init("").await;
        refuses(&format!("join {token}"), "another cluster").await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_company_begins_with_a_safe_policy_and_the_doctor_advises_on_a_lax_one() {
        let [one] = machines();
        let printed = one.init("--company").await;
        assert!(
            printed["admin_link"]
                .as_str()
                .unwrap()
                .contains("/?company#setup=admin:")
        );
        let advice = async || one.try_run("doctor").await.stderr.matches("advice: ").count();
        let (safe, code) = (one.run("policy show").await, one.try_run("doctor").await.code);
        assert_eq!(advice().await, 0);

        one.run("policy set --preset team --login-vouches none --self-erasure off")
            .await;
        assert_eq!((advice().await, one.try_run("doctor").await.code), (10, code));
        one.run("policy dismiss users.locks").await;
        assert_eq!(advice().await, 9);
        one.run("policy dismiss --all --undo").await;

        // Each kind of remedy is a valid command.
        let listed: Value = serde_json::from_str(&one.run("policy advice --output json").await).unwrap();
        for entry in &listed["advice"].as_array().unwrap()[2..6] {
            one.run(&entry["remedy"].as_str().unwrap()["quorate ".len()..]).await;
        }
        let shown = one.run("policy company --dry-run").await;
        assert!(shown.contains("password_chars_min: 1 -> 10"), "{shown}");
        assert_eq!((one.try_run("policy company").await.code, advice().await), (Some(2), 6));
        one.run("policy company --yes").await;
        assert_eq!(one.run("policy show").await, safe);
    }
}
