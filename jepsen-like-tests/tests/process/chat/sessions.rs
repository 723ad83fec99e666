//! Authentication on a real cluster. A session created at one node is valid on all nodes, even when nodes die and logs
//! are purged. An ended session is refused by all nodes, and its streams are closed.

use std::process::Stdio;
use std::time::Duration;

use quorate_torture::chat::messages;
use quorate_torture::cli::{Output, command, finish, run};
use quorate_torture::cluster::{
    Cluster, JOIN_TIMEOUT, NewNode, Serve, built_binary, initial_member, node_of, unused_addresses,
};
use quorate_torture::http::{Call, Response};
use quorate_torture::stream::Stream;
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::json;
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;

use crate::WAIT_LIMIT;

const ROOT_TOKEN: &str = "root-0123456789-0123456789-0123456789";
const PASSWORD: &str = "correct horse battery staple";
const STREAM: &str = "/v1/rooms/hall/stream";
/// Well below the 10 s after which a stream checks its session again by itself.
const AT_ONCE: Duration = Duration::from_secs(5);
/// Longer than the 30 s for which a command retries by default.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(40);

/// A cluster with `--auth on`, and the folder that holds the root token file.
struct AuthCluster {
    cluster: Cluster,
    folder: TempDir,
}

impl AuthCluster {
    /// Starts a cluster with the public room `hall` and the user ann, who has a password.
    async fn start(args: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("root-token");
        std::fs::write(&file, format!("{ROOT_TOKEN}\n")).unwrap();
        let accounts = ["--auth", "on", "--root-token-file", file.to_str().unwrap()];
        let options = Cluster::options().serve_args(&[&accounts, args].concat());
        let cluster = options.start().await.unwrap();
        let this = Self { cluster, folder };
        let ann = json!({ "user": "ann", "password": PASSWORD });
        this.expect(1, by(ROOT_TOKEN, Call::post("/v1/users", &ann)), 201).await;
        let hall = json!({ "room": "hall", "kind": "public" });
        this.expect(1, by(ROOT_TOKEN, Call::post("/v1/rooms", &hall)), 201)
            .await;
        this
    }

    async fn expect(&self, node: u64, call: Call, status: u16) -> Response {
        self.cluster.expect(node, call, status).await.unwrap()
    }

    /// Signs in as ann and returns the token. Retries, because a node verifies only one password at a time.
    async fn sign_in(&self, node: u64, password: &str) -> String {
        let body = json!({ "user": "ann", "password": password });
        let answer = eventually("ann is signed in", WAIT_LIMIT, async || {
            match self.cluster.send(node, Call::post("/v1/sessions", &body)).await {
                Ok(answer) if answer.status == 201 => Ok(answer),
                Ok(answer) => Err(answer.to_string()),
                Err(error) => Err(error.to_string()),
            }
        });
        let session = answer.await.unwrap().json().unwrap();
        assert_eq!(session["user"], "ann");
        session["token"].as_str().unwrap().to_owned()
    }

    /// Checks that the node accepts the token for a read and a write.
    async fn expect_authenticated(&self, node: u64, token: &str) {
        self.expect(node, by(token, Call::get("/v1/rooms")), 200).await;
        let sent = self.expect(node, by(token, say("hello")), 201).await;
        assert_eq!(sent.json().unwrap()["sender"], "ann", "node {node}");
    }

    /// Checks that every node refuses the token, starting with the first request.
    async fn expect_refused_everywhere(&self, token: &str) {
        for node in self.cluster.ids() {
            for call in [
                Call::get("/v1/rooms"),
                say("never"),
                Call::get(STREAM),
                Call::new(Method::DELETE, "/v1/sessions/current"),
            ] {
                let refused = self.expect(node, by(token, call), 401).await;
                assert_eq!(refused.code(), "unauthenticated", "node {node}");
            }
        }
    }

    /// Opens a stream on every node and reads its first bookmark event, which carries only a position to resume from.
    async fn streams(&self, token: &str) -> Vec<Stream> {
        let mut streams = Vec::new();
        for node in self.cluster.ids() {
            let url = self.cluster.node(node).url();
            let opened = Stream::open(self.cluster.http(), &url, by(token, Call::get(STREAM))).await;
            let mut stream = opened
                .unwrap()
                .unwrap_or_else(|refused| panic!("node {node}: {refused}"));
            stream.next_named("bookmark", WAIT_LIMIT).await.unwrap().unwrap();
            streams.push(stream);
        }
        streams
    }

    async fn cli(&self, args: &[&str], token: Option<&str>, input: &str) -> Output {
        let mut command = self.cluster.cli(args);
        if let Some(token) = token {
            command.env("QUORATE_TOKEN", token);
        }
        let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
        // A command that does not read its input may have exited already.
        let _ = child.stdin.take().unwrap().write_all(input.as_bytes()).await;
        finish(child, COMMAND_TIMEOUT).await.unwrap()
    }
}

fn by(token: &str, call: Call) -> Call {
    call.header("Authorization", format!("Bearer {token}"))
}

fn say(text: &str) -> Call {
    Call::post(messages("hall"), &json!({ "text": text }))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_session_is_valid_on_every_node_through_failures_until_it_ends() {
    let auth = AuthCluster::start(&["--log-bytes-max", "1048576"]).await;
    let cluster = &auth.cluster;
    for node in cluster.ids() {
        auth.expect(node, Call::get("/v1/rooms"), 401).await;
        auth.expect(node, say("nobody").as_user("ann"), 401).await;
        auth.expect(node, Call::get("/v1/cluster").as_user("ann"), 401).await;
        auth.expect(node, Call::get("/metrics"), 200).await;
    }
    let token = auth.sign_in(1, PASSWORD).await;
    for node in [2, 3, 1] {
        auth.expect_authenticated(node, &token).await;
    }
    let snapshot = Call::post("/v1/cluster/snapshot", &json!({}));
    auth.expect(2, by(&token, snapshot.clone()), 403).await;
    for node in cluster.ids() {
        auth.expect(node, by(ROOT_TOKEN, snapshot.clone()), 202).await;
    }

    let leader = cluster.leader().await.unwrap();
    cluster.kill(leader).await.unwrap();
    cluster.leader_after(leader).await.unwrap();
    for node in cluster.others(leader) {
        auth.expect_authenticated(node, &token).await;
    }
    let during = auth.sign_in(cluster.others(leader)[0], PASSWORD).await;
    cluster.restart(leader).unwrap();
    cluster.wait_all_ready().await.unwrap();
    for node in cluster.ids() {
        auth.expect_authenticated(node, &during).await;
    }
    cluster.kill_together(&cluster.ids()).await.unwrap();
    cluster.start_all().unwrap();
    cluster.wait_all_ready().await.unwrap();
    for node in cluster.ids() {
        auth.expect_authenticated(node, &token).await;
    }

    // Signing out at one node takes effect on all nodes at once. The other session stays valid.
    auth.expect(3, by(&token, Call::new(Method::DELETE, "/v1/sessions/current")), 204)
        .await;
    auth.expect_refused_everywhere(&token).await;
    auth.expect_authenticated(2, &during).await;
    // None of the refused writes was applied.
    let page = auth
        .expect(
            1,
            by(ROOT_TOKEN, Call::get(format!("{}?limit=500", messages("hall")))),
            200,
        )
        .await;
    assert!(!String::from_utf8_lossy(&page.body).contains("never"));
    for node in cluster.ids() {
        let text = cluster.node(node).process().log_tail(1 << 20);
        for secret in [token.as_str(), during.as_str(), ROOT_TOKEN, PASSWORD] {
            assert!(!text.contains(secret), "node {node} has logged a secret");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_streams_end_on_every_node_with_their_session() {
    let auth = AuthCluster::start(&[]).await;
    let (first, second) = (auth.sign_in(1, PASSWORD).await, auth.sign_in(2, PASSWORD).await);
    let (mut of_first, mut of_second) = (auth.streams(&first).await, auth.streams(&second).await);

    auth.expect(2, by(&first, Call::new(Method::DELETE, "/v1/sessions/current")), 204)
        .await;
    for stream in &mut of_first {
        assert_eq!(
            stream.next(AT_ONCE).await.unwrap(),
            None,
            "the stream must end without another event"
        );
    }
    auth.expect(1, by(&second, say("for those who are left")), 201).await;
    for stream in &mut of_second {
        let event = stream.next_named("message", WAIT_LIMIT).await.unwrap().unwrap();
        assert_eq!(event.data["text"], "for those who are left");
    }

    // Changing the password ends all sessions except the one that changed it.
    let third = auth.sign_in(3, PASSWORD).await;
    let mut of_third = auth.streams(&third).await;
    let patch = Call::new(Method::PATCH, "/v1/users/ann").json(&json!({ "password": "another one" }));
    auth.expect(1, by(&third, patch), 200).await;
    for stream in &mut of_second {
        assert_eq!(
            stream.next(AT_ONCE).await.unwrap(),
            None,
            "the stream must end without another event"
        );
    }
    auth.expect_refused_everywhere(&second).await;
    auth.expect(2, by(&third, say("still here")), 201).await;
    for stream in &mut of_third {
        let event = stream.next_named("message", WAIT_LIMIT).await.unwrap().unwrap();
        assert_eq!(event.data["text"], "still here");
    }
    let old = json!({ "user": "ann", "password": PASSWORD });
    auth.expect(1, Call::post("/v1/sessions", &old), 401).await;
    auth.sign_in(2, "another one").await;
}

/// The session expires by the cluster's clock and its streams end, without any request.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_session_expires_by_the_clusters_clock() {
    let auth = AuthCluster::start(&["--session-ttl", "2s"]).await;
    let token = auth.sign_in(1, PASSWORD).await;
    let mut streams = auth.streams(&token).await;
    for stream in &mut streams {
        while let Some(event) = stream.next(WAIT_LIMIT).await.unwrap() {
            assert_eq!(event.name, "bookmark", "only bookmarks may precede the end");
        }
    }
    auth.expect_refused_everywhere(&token).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_signs_in_and_out() {
    let auth = AuthCluster::start(&[]).await;
    let create = ["user", "create", "bob", "--password-stdin"];
    assert_eq!(
        auth.cli(&create, None, "bob's\n").await.code,
        Some(1),
        "without a token"
    );
    let created = auth.cli(&create, Some(ROOT_TOKEN), "bob's\n").await;
    assert_eq!(created.code, Some(0), "{created:?}");
    assert!(auth.folder.path().join("root-token").exists());

    let wrong = auth.cli(&["login", "bob"], None, "alice's\n").await;
    assert_eq!((wrong.code, wrong.stdout.as_str()), (Some(1), ""), "{wrong:?}");
    assert!(!wrong.stderr.contains("alice's"), "{wrong:?}");
    assert_eq!(auth.cli(&["login", "bob"], None, "").await.code, Some(2));
    // An invalid token in the environment does not prevent a login.
    let stale = format!("qst_{}", "0".repeat(64));
    let signed_in = eventually("bob is signed in", WAIT_LIMIT, async || {
        let output = auth
            .cli(&["login", "bob", "--device", "test"], Some(&stale), "bob's\n")
            .await;
        if output.code == Some(0) {
            Ok(output)
        } else {
            Err(format!("{output:?}"))
        }
    });
    let token = signed_in.await.unwrap().stdout.trim_end().to_owned();
    assert!(token.starts_with("qst_") && !token.contains('\n'), "{token}");

    let sent = auth
        .cli(&["send", "hall", "hello", "--output", "json"], Some(&token), "")
        .await;
    assert_eq!(sent.code, Some(0), "{sent:?}");
    let status = auth.cli(&["status"], Some(&token), "").await;
    assert_eq!(status.code, Some(0), "{status:?}");
    let transfer = auth.cli(&["node", "transfer"], Some(&token), "").await;
    assert_eq!(transfer.code, Some(1), "{transfer:?}");
    let transfer = auth.cli(&["node", "transfer"], Some(ROOT_TOKEN), "").await;
    assert_eq!(transfer.code, Some(0), "{transfer:?}");

    assert_eq!(auth.cli(&["logout"], None, "").await.code, Some(2));
    let out = auth.cli(&["logout"], Some(&token), "").await;
    assert_eq!((out.code, out.stdout.as_str()), (Some(0), "signed out\n"), "{out:?}");
    assert_eq!(
        auth.cli(&["send", "hall", "again"], Some(&token), "").await.code,
        Some(1)
    );
    assert_eq!(auth.cli(&["logout"], Some(&token), "").await.code, Some(1));
}

/// The new node authenticates its join request with the root token, which every node has.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_joins_a_cluster_that_enforces_accounts() {
    let auth = AuthCluster::start(&[]).await;
    let token = auth.sign_in(1, PASSWORD).await;
    auth.cluster.start_new(&NewNode::new(4)).await.unwrap();
    eventually("the new node votes", JOIN_TIMEOUT, async || {
        let answer = auth.cluster.send(1, by(ROOT_TOKEN, Call::get("/v1/cluster"))).await;
        let members = answer
            .map_err(|error| error.to_string())?
            .json()
            .map_err(|error| error.to_string())?;
        match node_of(&members, 4) {
            Some(node) if node["role"] == "voter" => Ok(()),
            _ => Err(members.to_string()),
        }
    })
    .await
    .unwrap();
    auth.cluster.wait_ready(&[4]).await.unwrap();
    auth.expect_authenticated(4, &token).await;
}

/// Without authentication, anyone who reaches a node is its administrator. So the node refuses to listen on a public
/// address.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_refuses_a_public_address_without_accounts_or_a_root_token() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("node");
    let [mut addresses] = unused_addresses().unwrap();
    let members = [initial_member(1, addresses.peer, &addresses.url())];
    addresses.client = "0.0.0.0:0".parse().unwrap();
    let serve = |more: &[&str]| {
        let serve = Serve::new(1, &data, addresses).initial_cluster(&members);
        let mut node = command(&built_binary().unwrap(), &[]);
        node.args(serve.args(more).into_args());
        run(node, COMMAND_TIMEOUT)
    };
    let open = serve(&[]).await.unwrap();
    assert_eq!(open.code, Some(2), "{open:?}");
    assert!(
        open.stderr.contains("--auth on") && open.stderr.contains("--insecure-listen"),
        "{open:?}"
    );
    let no_root = serve(&["--auth", "on"]).await.unwrap();
    assert_eq!(no_root.code, Some(2), "{no_root:?}");
    assert!(no_root.stderr.contains("root-token-file"), "{no_root:?}");
    assert!(!data.exists(), "nothing was touched");
}
