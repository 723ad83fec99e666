//! Rotates the root token and the certificate authority as the manual describes, while clients write to all nodes.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures::future::join_all;
use quorate_torture::chat::messages;
use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::{Call, Http, NoResponse, Response};
use quorate_torture::stream::Stream;
use quorate_torture::wait::eventually;
use serde_json::json;
use tokio::time::MissedTickBehavior;

use crate::WAIT_LIMIT;

const OLD: &str = "autumn-0f4b7d1c9e3a5f8b2d6c0e4a7b1d9f3c";
const NEW: &str = "spring-8a2e6c0d4f7b1e9a3c5d8f2b6e0a4c7d";
/// The sends are paced, because each needs its own TLS handshake and other tests run at the same time.
const SEND_EVERY: Duration = Duration::from_millis(40);
const NODES: [u64; 3] = [1, 2, 3];

struct Site {
    cluster: Cluster,
    /// Holds the operator's certificate folder, the clients' `ca.crt` and `token`, and each node's `token-ID`.
    dir: tempfile::TempDir,
    acknowledged: [AtomicU64; 3],
}

fn put(file: &Path, content: impl AsRef<[u8]>) {
    let new = file.with_extension("part");
    fs::write(&new, content).unwrap();
    fs::rename(new, file).unwrap();
}

fn by(token: &str, call: Call) -> Call {
    call.header("Authorization", format!("Bearer {token}"))
}

impl Site {
    async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        for name in ["token", "token-1", "token-2", "token-3"] {
            put(&dir.path().join(name), OLD);
        }
        let file = dir.path().join("token-{id}");
        let accounts = ["--auth", "on", "--root-token-file", file.to_str().unwrap()];
        let options = Cluster::options().tls(true).serve_args(&accounts);
        let cluster = options.start().await.unwrap();
        for copy in ["office", "before"].map(|name| dir.path().join(name)) {
            fs::create_dir(&copy).unwrap();
            for file in fs::read_dir(cluster.folder().join("certs"))
                .unwrap()
                .map(Result::unwrap)
            {
                fs::copy(file.path(), copy.join(file.file_name())).unwrap();
            }
        }
        fs::copy(dir.path().join("office/ca.crt"), dir.path().join("ca.crt")).unwrap();
        let room = by(
            OLD,
            Call::post("/v1/rooms", &json!({ "room": "hall", "kind": "public" })),
        );
        cluster.expect(1, room, 201).await.unwrap();
        Self {
            cluster,
            dir,
            acknowledged: Default::default(),
        }
    }

    fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Sends the call on a new connection, with the clients' current `ca.crt` and token.
    async fn send(&self, id: u64, call: Call) -> Result<Response, NoResponse> {
        self.send_by(&fs::read_to_string(self.file("token")).unwrap(), id, call)
            .await
    }

    async fn send_by(&self, token: &str, id: u64, call: Call) -> Result<Response, NoResponse> {
        let http = Http::trusting(Some(&self.file("ca.crt"))).unwrap();
        http.send(&self.cluster.node(id).url(), by(token, call)).await
    }

    /// Sends messages to the node until `stop` is set. Panics if a connection fails or a token is refused. Retries a
    /// send that failed because a connection between nodes was closed.
    async fn write(&self, id: u64, stop: &AtomicBool) {
        let count = &self.acknowledged[id as usize - 1];
        let mut pace = tokio::time::interval(SEND_EVERY);
        pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            pace.tick().await;
            let name = format!("{id}-{}", count.load(Ordering::Relaxed));
            let call = Call::post(messages("hall"), &json!({ "text": name, "client_id": name }));
            let answer = self.send(id, call).await.unwrap();
            match answer.status {
                200 | 201 => drop(count.fetch_add(1, Ordering::Relaxed)),
                // The message may have been stored, so retry it before stopping.
                503 | 504 => continue,
                _ => panic!("node {id}: {answer}"),
            }
            if stop.load(Ordering::Relaxed) {
                return;
            }
        }
    }

    /// Returns when each node has acknowledged a send that began after this call.
    async fn served(&self) {
        for count in &self.acknowledged {
            let wanted = count.load(Ordering::Relaxed) + 2;
            let has_grown = async || (count.load(Ordering::Relaxed) >= wanted).then_some(()).ok_or("not yet");
            eventually("the node serves", WAIT_LIMIT, has_grown).await.unwrap();
        }
    }

    async fn cert(&self, words: &[&str]) {
        let mut command = self.cluster.bare_cli(&[&["cert", "--dir", "office"], words].concat());
        command.current_dir(self.dir.path());
        let done = cli::run(command, WAIT_LIMIT).await.unwrap();
        assert_eq!(done.code, Some(0), "{done:?}");
    }

    fn install(&self, from: &str, name: &str) {
        let content = fs::read(self.file(from).join(name)).unwrap();
        put(&self.cluster.folder().join("certs").join(name), content);
    }

    fn install_node(&self, from: &str, id: u64) {
        self.install(from, &format!("node-{id}.crt"));
        self.install(from, &format!("node-{id}.key"));
    }

    /// Installs the operator's `ca.crt` on nodes and clients, and these tokens on the nodes. Waits until all nodes use
    /// them.
    async fn distribute(&self, authorities: u64, tokens: &[&str]) {
        self.install("office", "ca.crt");
        put(&self.file("ca.crt"), fs::read(self.file("office/ca.crt")).unwrap());
        for id in NODES {
            // Write in place, as a shell does, so that the file is empty for a moment.
            fs::write(self.file(&format!("token-{id}")), tokens.join("\n")).unwrap();
        }
        for id in NODES {
            let wanted = format!("quorate_tls_authorities{{port=\"peer\"}} {authorities}");
            self.wait_metrics(id, |all| all.contains(&wanted)).await;
            for token in [OLD, NEW] {
                let wanted = if tokens.contains(&token) { 200 } else { 401 };
                let has_status = async || {
                    let answer = self.send_by(token, id, Call::get("/v1/me")).await.unwrap();
                    (answer.status == wanted).then_some(()).ok_or(answer)
                };
                eventually("the node has read its tokens", WAIT_LIMIT, has_status)
                    .await
                    .unwrap();
            }
        }
        self.served().await;
    }

    async fn term(&self) -> u64 {
        let answer = self.send(1, Call::get("/v1/cluster")).await.unwrap();
        answer.json().unwrap()["term"].as_u64().unwrap()
    }

    async fn wait_metrics(&self, id: u64, holds: impl Fn(&str) -> bool) {
        let shows_it = async || {
            let all = String::from_utf8(self.send(id, Call::get("/metrics")).await.unwrap().body).unwrap();
            let of_tls: Vec<&str> = all.lines().filter(|line| line.starts_with("quorate_tls_")).collect();
            let of_tls = of_tls.join("\n");
            holds(&of_tls).then_some(()).ok_or(of_tls)
        };
        eventually("the node has read its files", WAIT_LIMIT, shows_it)
            .await
            .unwrap();
    }

    /// Gives these nodes certificates of the new authority, which expire sooner than the old ones.
    async fn renew(&self, ids: &[u64]) {
        let in_100_days = jiff::Timestamp::now().as_second() + 100 * 24 * 3600;
        for id in ids {
            let node = format!("{id}={}", self.cluster.node(*id).address().ip());
            self.cert(&["--renew", "--days", "50", &node]).await;
            self.install_node("office", *id);
        }
        for id in ids {
            let is_new = |line: &str| line.rsplit(' ').next().unwrap().parse::<i64>().unwrap() < in_100_days;
            let both_ports = |all: &str| all.lines().filter(|line| line.contains("expires")).all(is_new);
            self.wait_metrics(*id, both_ports).await;
        }
        self.served().await;
    }
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_root_token_and_the_authority_change_while_the_cluster_serves() {
        let site = Site::start().await;
        let stop = AtomicBool::new(false);
        let change = async {
            site.served().await;
            let term = site.term().await;
            site.cert(&["--add-authority"]).await;
            site.distribute(2, &[OLD, NEW]).await;
            put(&site.file("token"), NEW);
            let (http, url) = (site.cluster.http(), site.cluster.node(2).url());
            let follow = async |token| {
                let opened = Stream::open(http, &url, by(token, Call::get("/v1/rooms/hall/stream"))).await;
                opened.unwrap().unwrap()
            };
            let (mut old, mut new) = (follow(OLD).await, follow(NEW).await);
            let old = tokio::spawn(async move { while old.next(WAIT_LIMIT).await.unwrap().is_some() {} });
            let new = tokio::spawn(async move { while new.next(WAIT_LIMIT).await.unwrap().is_some() {} });
            site.renew(&[1]).await;
            site.renew(&[2, 3]).await;
            site.cert(&["--retire-authority"]).await;
            site.distribute(1, &[NEW]).await;
            let ended = tokio::time::timeout(WAIT_LIMIT, old).await;
            ended.expect("the stream of the old token ends").unwrap();
            site.served().await;
            assert!(!new.is_finished(), "the stream of the new token goes on");
            new.abort();
            let has_ended_links = async || {
                let logs = NODES.map(|id| site.cluster.node(id).process().log_since(0)).concat();
                logs.contains("ended the connections of an authority")
                    .then_some(())
                    .ok_or(logs)
            };
            eventually("old links end", WAIT_LIMIT, has_ended_links).await.unwrap();
            assert_eq!(site.term().await, term, "there was an election");
            stop.store(true, Ordering::Relaxed);
        };
        tokio::join!(join_all(NODES.map(|id| site.write(id, &stop))), change);
        let acknowledged: u64 = site
            .acknowledged
            .iter()
            .map(|count| count.load(Ordering::Relaxed))
            .sum();
        let stored = eventually("the room is read", WAIT_LIMIT, async || {
            let answer = site.send(1, Call::get("/v1/rooms/hall")).await.unwrap();
            answer.expect_status(200)?.json()
        });
        assert_eq!(stored.await.unwrap()["last_seq"], acknowledged);

        // Node 3 comes back with its old certificate.
        let cluster = &site.cluster;
        cluster.kill(3).await.unwrap();
        site.install_node("before", 3);
        let logged = cluster.node(1).process().log_bytes();
        cluster.restart(3).unwrap();
        let is_refused = async || {
            let log = cluster.node(1).process().log_since(logged);
            (log.contains("refused a peer") && log.contains("unknown issuer"))
                .then_some(())
                .ok_or(log)
        };
        eventually("node 1 refuses it", WAIT_LIMIT, is_refused).await.unwrap();
        assert!(
            site.send(3, Call::get("/livez")).await.is_err(),
            "clients refuse it too"
        );
        site.install_node("office", 3);
        let is_ready = async || site.send(3, Call::get("/readyz")).await?.expect_status(200);
        eventually("the new certificate lets it in", WAIT_LIMIT, is_ready)
            .await
            .unwrap();
        for id in NODES {
            let log = cluster.node(id).process().log_since(0);
            assert!(!log.contains(OLD) && !log.contains(NEW), "{log}");
        }
    }
}
