//! `quorate init --restore`, trials, and `serve --restore-from`.

use std::io::ErrorKind;
use std::net::TcpListener;

use quorate_torture::data_files::files_below;
use quorate_torture::wait::eventually;
use serde_json::Value;

use super::machine::{Machine, machines};
use crate::WAIT_LIMIT;

/// Sets up a cluster with a room, a hook, an SMTP server and backups. Returns the flags that restore it.
async fn real_cluster(real: &Machine) -> String {
    let proxied = "--domain chat.example.test --behind-proxy 127.0.0.9 --set outgoing_allow=127.0.0.0/8";
    real.init(proxied).await;
    let (backups, key) = (real.path("../place"), real.path("../key"));
    std::fs::copy(real.path("backup-key"), &key).unwrap();
    std::fs::write(real.path("../note"), "a note").unwrap();
    let file = real.run(&format!("file put {}", real.path("../note").display())).await;
    std::fs::write(real.path("../note-id"), file.trim()).unwrap();
    // Nothing listens on this port of the machine.
    let ip = real.ip;
    for line in [
        "room create tea",
        "send tea hello",
        &format!("hook put audit --url http://{ip}:7300/"),
        &format!("mail set {ip} --port 7300 --security none --sender chat@example.test --base-url https://a.test"),
        &format!("backup schedule {}", backups.display()),
    ] {
        real.run(line).await;
    }
    format!("--restore {} --key-file {}", backups.display(), key.display())
}

async fn refuses(machine: &Machine, line: &str, cause: &str) {
    let ended = machine.try_run(line).await;
    assert!(
        ended.code > Some(0) && ended.stderr.contains(cause),
        "{line}: {ended:?}"
    );
}

fn kinds(findings: &Value) -> Vec<String> {
    let all = findings.as_array().into_iter().flatten();
    let kinds = all.filter_map(|it| it["kind"].as_str()?.strip_prefix("restore_"));
    let mut kinds: Vec<_> = kinds.map(str::to_owned).collect();
    kinds.sort();
    kinds
}

async fn wait_still_off(machine: &Machine, expected: &[&str]) {
    let look = async || {
        let said = machine.try_run("doctor --output json").await.stdout;
        let found = kinds(&serde_json::from_str::<Value>(&said)?["findings"]);
        anyhow::ensure!(found == expected, "{said}");
        Ok(())
    };
    eventually("doctor's list", WAIT_LIMIT, look).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_trial_reaches_nobody_and_never_becomes_a_cluster() {
    let [real, trial] = machines();
    let restore = real_cluster(&real).await;
    let outside = TcpListener::bind((trial.ip, 0)).unwrap();
    outside.set_nonblocking(true).unwrap();
    let outside_url = format!("http://{}", outside.local_addr().unwrap());
    let free_port = || TcpListener::bind("127.0.0.1:0").unwrap();
    let [client, peer] = [free_port(), free_port()].map(|socket| socket.local_addr().unwrap().port());
    let ports = format!("--client-port {client} --peer-port {peer} --set outgoing_allow=127.0.0.0/8");
    trial.run(&format!("init {restore} --trial --dir node {ports}")).await;
    assert!(!trial.path("backup-key").exists());

    // The code that fetches an issuer's keys knows nothing of trials, so only the kernel stops it.
    let settings = trial.read("quorate.toml");
    let secret = trial.path("root-token");
    let issuer = format!(
        "[[issuer]]\nissuer = '{outside_url}'\nclient_id = 'a'\nclient_secret_file = {secret:?}\nname = 'corp'"
    );
    std::fs::write(trial.path("quorate.toml"), format!("{settings}\n{issuer}")).unwrap();
    trial.node.start().unwrap();
    trial.wait_roles("1 voter").await;
    assert!(trial.run("history tea").await.contains("hello"));
    assert!(trial.run("backup status").await.contains("this is a trial"));
    let again = trial
        .try_run(&format!("init {restore} --trial --dir node {ports}"))
        .await;
    assert!(again.stderr.contains("has restored the data of 2"), "{again:?}");
    let browser = reqwest::Client::builder()
        .no_proxy()
        .tls_certs_only([])
        .build()
        .unwrap();
    let get = async |path: &str| {
        browser
            .get(format!("http://127.0.0.1:{client}{path}"))
            .send()
            .await
            .unwrap()
    };
    assert!(
        get("/")
            .await
            .text()
            .await
            .unwrap()
            .contains(r#"name="quorate-trial" content="true""#)
    );
    // Only the cluster that has made a link accepts it.
    for (maker, status) in [(&trial, 200), (&real, 403)] {
        let link = maker.run(&format!("file link {}", real.read("../note-id"))).await;
        let path = &link[link.find("/v1/").unwrap()..];
        assert_eq!(get(path.trim()).await.status(), status, "{link}");
    }
    let methods = get("/v1/sign-in").await.text().await.unwrap();
    assert!(methods.contains(r#""issuers":[]"#), "{methods}");
    get("/v1/sign-in/corp").await;
    let is_refused = async || {
        let log = trial.node.log_tail(4000);
        log.contains("Operation not permitted").then_some(()).ok_or(log)
    };
    eventually("the kernel refuses", WAIT_LIMIT, is_refused).await.unwrap();

    let mail = format!(
        "mail set {} --port {} --security none",
        trial.ip,
        outside.local_addr().unwrap().port()
    );
    trial
        .run(&format!("{mail} --sender a@example.test --base-url https://a.test"))
        .await;
    for line in [
        "mail test b@example.test",
        &format!("backup schedule {}", real.path("../place").display()),
        "backup create copies",
        "backup now",
        "node token create",
        &format!("node add 2 --client-url {outside_url} --peer-addr {}:7200", trial.ip),
    ] {
        refuses(&trial, line, "this is a trial").await;
    }
    assert_eq!(outside.accept().unwrap_err().kind(), ErrorKind::WouldBlock);

    // Damage that is found for a trial is not marked at the place.
    real.kill().await;
    let (backups, key) = (real.path("../place"), real.path("../key"));
    let stored = files_below(&backups);
    for file in stored
        .iter()
        .filter(|file| file.to_string_lossy().contains("/contents/"))
    {
        std::fs::write(file, "damaged").unwrap();
    }
    let verify = format!("backup verify {} --key-file {}", backups.display(), key.display());
    refuses(&trial, &verify, "a trial writes nothing").await;
    assert_eq!(files_below(&backups), stored);

    trial.kill().await;
    refuses(
        &trial,
        "recover node/data --into new --accept-data-loss",
        "holds a trial",
    )
    .await;
    refuses(
        &trial,
        &format!("serve --client-addr 0.0.0.0:{client}"),
        "holds a trial",
    )
    .await;
    refuses(&trial, &trial.here(&format!("init {restore}")), "holds another trial").await;
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_restore_keeps_key_and_domain_and_doctor_lists_what_is_off() {
        let [real, beside, new, second] = machines();
        let restore = real_cluster(&real).await;
        refuses(&real, &real.here(&format!("init {restore}")), "nothing was changed").await;

        // While the real cluster writes to the place, a copy does not.
        let printed = beside.init(&restore).await;
        assert_eq!(
            kinds(&printed["still_off"]),
            ["backups", "hooks", "mail", "outgoing"],
            "{printed}"
        );
        assert!(printed["still_off"].to_string().contains(&format!("{}/32", real.ip)));
        wait_still_off(&beside, &["backups", "hooks", "mail", "outgoing"]).await;
        let again = beside.here(&format!("init {restore} --set outgoing_allow=127.0.0.0/8"));
        refuses(&beside, &again, "Put the setting into").await;
        beside.kill().await;
        real.kill().await;

        // The first attempt ends after it has restored the data.
        let taken = TcpListener::bind((new.ip, 7200)).unwrap();
        let first = new.here(&format!("init {restore} --client-port 7100 --peer-port 7200"));
        refuses(&new, &first, "the data is restored").await;
        refuses(&new, &format!("{first} --until 1"), "nothing was changed").await;
        drop(taken);
        let printed = new.init(&format!("{restore} --set outgoing_allow=127.0.0.0/8")).await;
        assert_eq!(printed["url"], "https://chat.example.test");
        assert_eq!(printed["backups_resumed"], true, "{printed}");
        assert!(new.read("quorate.toml").contains("127.0.0.9") && !new.read("quorate.toml").contains("acme_directory"));
        second.join(printed["join_tokens"][0].as_str().unwrap()).await;
        second.wait_roles("1 voter, 2 learner").await;
        assert_eq!(second.read("backup-key"), real.read("backup-key"));
        assert!(second.run("history tea").await.contains("hello"));

        wait_still_off(&new, &["hooks", "mail"]).await;
        assert!(!new.run("hook show audit").await.contains("behind"));
        let status = new.run("mail status").await;
        new.run(status.lines().last().unwrap().trim().strip_prefix("quorate ").unwrap())
            .await;
        wait_still_off(&new, &["hooks"]).await;
        new.run(&format!("hook put audit --url http://{}:7300/", new.ip)).await;
        wait_still_off(&new, &[]).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_restore_under_another_domain_stores_the_new_address() {
        let [real, new] = machines();
        let restore = real_cluster(&real).await;
        new.init(&format!("{restore} --domain new.example.test --behind-proxy 127.0.0.9"))
            .await;
        let listed = new.run("setting list").await;
        assert!(
            listed.contains("https://new.example.test") && !listed.contains("chat.example.test"),
            "{listed}"
        );
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_lines_that_recover_prints_lead_to_the_recovered_cluster() {
        let [real] = machines();
        real_cluster(&real).await;
        real.kill().await;
        std::fs::write(real.path("bucket-credentials"), "AWS_REGION=here\n").unwrap();
        let said = real.run("recover node/data --into new --accept-data-loss").await;
        for paths in said.lines().filter_map(|line| line.trim().strip_prefix("mv ")) {
            let (from, to) = paths.trim_end_matches(" &&").split_once(' ').unwrap();
            std::fs::rename(from, to).unwrap();
        }
        let printed = real.init("").await;
        assert_eq!(printed["url"], "https://chat.example.test");
        assert_eq!(kinds(&printed["still_off"]), ["backups", "hooks", "outgoing"]);
        assert!(real.read("quorate.toml").contains("\nbucket_credentials_file"));
        assert!(real.run("history tea").await.contains("hello"));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn plain_init_on_restored_data_keeps_the_key_or_asks_for_it() {
        let [real, new] = machines();
        let restore = real_cluster(&real).await.replace("--restore", "backup restore");
        new.run(&format!("{restore} --data-dir node/data")).await;
        let (key, hidden) = (real.path("../key"), real.path("../hidden"));
        std::fs::rename(&key, &hidden).unwrap();
        let init = new.here("init --client-port 7100 --peer-port 7200");
        refuses(&new, &init, "give it with --key-file").await;
        std::fs::rename(&hidden, &key).unwrap();
        new.run(&init).await;
        assert_eq!(new.read("backup-key"), real.read("backup-key"));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn empty_nodes_restore_by_a_setting_but_a_lost_disk_does_not() {
        let [real, nodes @ ..] = machines::<4>();
        real_cluster(&real).await;
        let until = backed_up_revision(&real).await;
        real.kill().await;
        let entry = |(machine, id): (&Machine, u64)| format!("{id}={0}:7200=http://{0}:7100", machine.ip);
        let list = nodes.iter().zip(1..).map(entry).collect::<Vec<_>>().join(",");
        let (backups, key) = (real.path("../place"), real.path("../key"));
        for (machine, id) in nodes.iter().zip(1..) {
            let (ip, data) = (machine.ip, machine.path("data"));
            let settings = format!(
                "id = {id}\ndata_dir = {data:?}\nclient_addr = '{ip}:7100'\npeer_addr = '{ip}:7200'\n\
                 initial_cluster = '{list}'\nreplace_if_empty = true\nrestore_from = {backups:?}\n\
                 restore_until = '{until}'\nbackup_key_file = {key:?}"
            );
            std::fs::create_dir_all(data).unwrap();
            std::fs::write(machine.path("quorate.toml"), settings).unwrap();
            machine.node.start().unwrap();
        }
        let wait_text = async |machine: &Machine, text: &str| {
            let look = async || {
                let ended = machine
                    .try_run(&format!("history tea --endpoints http://{}:7100", machine.ip))
                    .await;
                anyhow::ensure!(
                    ended.stdout.contains(text),
                    "{ended:?}\n{}",
                    machine.node.log_tail(2000)
                );
                Ok(())
            };
            eventually(text, 2 * WAIT_LIMIT, look).await.unwrap();
        };
        for machine in &nodes {
            wait_text(machine, "hello").await;
        }
        let [first, second, _] = &nodes;
        second
            .run(&format!("send tea later --endpoints http://{}:7100", second.ip))
            .await;
        first.kill().await;
        std::fs::remove_dir_all(first.path("data")).unwrap();
        first.node.start().unwrap();
        wait_text(first, "later").await;

        // The backups go on without a command, once the first cluster has been silent for 40 s.
        let has_resumed = async || {
            let said = second
                .try_run(&format!("backup status --endpoints http://{}:7100", second.ip))
                .await;
            said.stdout
                .contains("restorable until")
                .then_some(())
                .ok_or(said.stdout)
        };
        eventually("the backups go on", 5 * WAIT_LIMIT, has_resumed)
            .await
            .unwrap();
        let listed = second.run(&format!("backup list {}", backups.display())).await;
        assert!(listed.contains("took over from cluster"), "{listed}");

        // The settings still name the old moment when all volumes are lost again.
        second
            .run(&format!("backup now --endpoints http://{}:7100", second.ip))
            .await;
        for machine in &nodes {
            machine.kill().await;
            std::fs::remove_dir_all(machine.path("data")).unwrap();
        }
        for machine in &nodes {
            machine.node.start().unwrap();
        }
        wait_text(first, "later").await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_moment_before_version_7_gets_the_later_settings_with_that_version() {
        let [real, new] = machines();
        real.init("--set cluster_version_max=6").await;
        let (backups, key) = (real.path("../place"), real.path("backup-key"));
        real.run("upgrade hold").await;
        real.kill().await;
        let settings = real.read("quorate.toml").replace("cluster_version_max = 6", "");
        std::fs::write(real.path("quorate.toml"), settings).unwrap();
        real.node.start().unwrap();
        real.wait_roles("1 voter").await;
        real.run(&format!("backup schedule {}", backups.display())).await;
        let until = backed_up_revision(&real).await;
        real.run("upgrade finish --yes").await;
        let issuer = format!("issuer = 'app'\naudience = 'chat'\nsecret_file = {key:?}");
        std::fs::write(real.path("../issuer"), issuer).unwrap();
        real.run("setting set issuer.app=@issuer session-ttl=3h").await;
        real.run("backup now").await;
        real.kill().await;

        let flags = format!("--restore {} --key-file {}", backups.display(), key.display());
        new.init(&format!("{flags} --until {until}")).await;
        wait_still_off(&new, &["settings"]).await;
        new.run("upgrade finish --yes").await;
        wait_still_off(&new, &[]).await;
        let listed = new.run("setting list").await;
        assert!(listed.contains("issuer.app") && listed.contains("3h"), "{listed}");
    }

    /// Returns a revision that the scheduled backups have.
    async fn backed_up_revision(machine: &Machine) -> u64 {
        let room: Value = serde_json::from_str(&machine.run("room create moment --output json").await).unwrap();
        machine.run("backup now").await;
        room["rev"].as_u64().unwrap()
    }
}
