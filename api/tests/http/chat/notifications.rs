//! Tests notifications as a web hook receives them. Every URL here points to a listener that the test starts.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use http::{StatusCode, Uri};
use jiff::{SignedDuration, Timestamp};
use quorate_api::ApiConfig;
use quorate_service::push::query_at_least;
use quorate_service::replica::{Level, RaftState, ReplicaError, SharedReplica};
use quorate_state_machine::Command;
use quorate_state_machine::chat::push::ListOutbox;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::harness::{Node, Reply, until};
use crate::streams::room_stream::Stream;

const ANN: (&str, &str) = ("x-quorate-user", "ann");
const BOB: (&str, &str) = ("x-quorate-user", "bob");

/// A web hook receiver. The first request to a path like `/503` gets that status, `/hang` never gets a response, the
/// text `poison` always gets 500, and all other requests get 200.
struct Hook {
    port: u16,
    got: Arc<Mutex<Vec<(String, Value)>>>,
}

impl Hook {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (port, got) = (listener.local_addr().unwrap().port(), Arc::default());
        let hook = Self { port, got };
        let got = Arc::clone(&hook.got);
        let answer = move |uri: Uri, body: String| {
            let path = uri.path()[1..].to_owned();
            let mut got = got.lock().unwrap();
            let is_first = got.iter().all(|(earlier, _)| *earlier != path);
            got.push((path.clone(), serde_json::from_str(&body).unwrap()));
            async move {
                if path == "hang" {
                    std::future::pending::<()>().await;
                }
                let status = match body.contains("poison") {
                    true => StatusCode::INTERNAL_SERVER_ERROR,
                    false => path.parse().ok().filter(|_| is_first).unwrap_or(StatusCode::OK),
                };
                (status, [("location", "/redirected"), ("retry-after", "2")])
            }
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
        hook
    }

    async fn register(&self, node: &Node, who: (&str, &str), host: &str, name: &str) -> Reply {
        let body = json!({"url": format!("http://{host}:{}/{name}", self.port)});
        let path = format!("/v1/me/devices/{name}/push");
        node.send("PUT", &path, &[who], body.to_string()).await
    }

    async fn add(&self, node: &Node, who: (&str, &str), name: &str) {
        self.register(node, who, "127.0.0.1", name).await.expect(204);
    }

    async fn add_at_least_once(&self, node: &Node, device: &str, name: &str) {
        let body = json!({"url": format!("http://127.0.0.1:{}/{name}", self.port), "at_least_once": true});
        let path = format!("/v1/me/devices/{device}/push");
        node.send("PUT", &path, &[ANN], body.to_string()).await.expect(204);
    }

    fn texts(&self, name: &str) -> Vec<Value> {
        let got = self.got.lock().unwrap();
        let there = got.iter().filter(|(path, _)| path == name);
        there.map(|(_, body)| body["text"].clone()).collect()
    }

    /// Asserts that the device has received exactly these texts. Notifications arrive in order, so once the last text
    /// has arrived, no earlier notification is still to come.
    async fn expect(&self, name: &str, texts: &[&str]) {
        until(async || self.texts(name).len() >= texts.len()).await;
        assert_eq!(self.texts(name), texts, "{name}");
    }
}

pub(super) async fn until_counted(node: &Node, outcome: &str, count: u64) {
    let line = format!("quorate_notifications_total{{outcome=\"{outcome}\"}} {count}\n");
    until(async || String::from_utf8_lossy(&node.get("/metrics").await.body).contains(&line)).await;
}

fn allowing_loopback() -> ApiConfig {
    let mut config = ApiConfig::default();
    config.accounts.outgoing_allowed = vec!["127.0.0.1/32".parse().unwrap()];
    config
}

async fn start() -> (Node, Hook) {
    (notifying_node().await, Hook::start().await)
}

pub(super) async fn notifying_node() -> Node {
    let node = Node::with_fixtures_and(allowing_loopback()).await;
    node.replica.notifies.store(true, Ordering::Relaxed);
    let room = json!({"room": "tea", "kind": "group", "title": "Tea", "members": ["ann", "bob"]});
    node.post("/v1/rooms", room).await.expect(201);
    node
}

pub(super) async fn mention_both(node: &Node, text: &str) {
    let message = json!({"text": text, "mentions": ["ann", "bob"]});
    node.post("/v1/rooms/tea/messages", message).await.expect(201);
}

fn claims(node: &Node) -> usize {
    let writes = node.replica.writes.lock().unwrap();
    let commands = writes.iter().map(|(envelope, _)| &envelope.command);
    commands.filter(|it| matches!(it, Command::ClaimDue(_))).count()
}

#[tokio::test]
async fn only_messages_that_no_feed_delivered_are_notified() {
    let (node, hook) = start().await;
    hook.add(&node, ANN, "ann").await;
    hook.register(&node, BOB, "localhost", "bob").await.expect(204);
    let mut feed = Stream::open(&node, "/v1/stream", &[ANN]).await;
    mention_both(&node, "while open").await;
    hook.expect("bob", &["while open"]).await;
    mention_both(&node, "just before closing").await;
    while feed.next().await.unwrap().data["seq"] != 2 {}
    drop(feed);
    until(async || String::from_utf8_lossy(&node.get("/metrics").await.body).contains("quorate_http_streams 0")).await;
    mention_both(&node, "closed").await;
    hook.expect("ann", &["closed"]).await;

    let first = hook.got.lock().unwrap()[0].1.clone();
    let expected = json!({
        "id": first["id"].as_str().unwrap(), "user": "bob", "room": "tea", "title": "Tea", "seq": 1, "sender": "root",
        "text": "while open", "reason": "mention", "shown": {"title": "Tea", "sender": "root", "text": "while open"},
    });
    assert_eq!(first, expected);
}

#[tokio::test]
async fn only_429_and_503_are_retried_and_a_hanging_endpoint_blocks_no_other() {
    let (node, hook) = start().await;
    for name in ["hang", "307", "404", "410", "429", "500", "503"] {
        hook.add(&node, ANN, name).await;
    }
    mention_both(&node, "one").await;
    until_counted(&node, "gone", 2).await;
    mention_both(&node, "two").await;
    for name in ["429", "503"] {
        hook.expect(name, &["one", "one", "two"]).await;
    }
    for name in ["307", "500"] {
        hook.expect(name, &["one", "two"]).await;
    }
    for name in ["hang", "404", "410"] {
        hook.expect(name, &["one"]).await;
    }
    hook.expect("redirected", &[]).await;
    let list = node.send_empty("GET", "/v1/me/devices", &[ANN]).await.json();
    let left: Vec<&Value> = list["devices"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| &it["device"])
        .collect();
    assert_eq!(left, ["307", "429", "500", "503", "hang"]);
}

#[tokio::test]
async fn a_notification_is_not_retried_once_its_message_is_read() {
    let (node, hook) = start().await;
    hook.add(&node, ANN, "503").await;
    mention_both(&node, "one").await;
    hook.expect("503", &["one"]).await;
    let read = node
        .send("PUT", "/v1/rooms/tea/receipts", &[ANN], r#"{"read":1}"#)
        .await;
    assert!(read.status.is_success());
    until_counted(&node, "silent", 1).await;
    hook.expect("503", &["one"]).await;
}

#[tokio::test]
async fn only_one_of_two_apparent_leaders_sends() {
    let (node, hook) = start().await;
    let _deposed = Node::with_replica(node.replica.clone(), allowing_loopback());
    hook.add(&node, ANN, "ann").await;
    mention_both(&node, "one").await;
    // Pause the reads, so that both nodes find the pending notification before either claims the right to send it. The
    // first claim then fails and has to be retried.
    node.replica.hold_reads(true);
    // After a change, each node searches once for messages and once for calls.
    node.send_messages("tea", &["for nobody"]).await;
    until(async || node.replica.reads_waiting.load(Ordering::Relaxed) == 4).await;
    node.replica
        .fail_next_write(ReplicaError::CommitUnknown("lost".to_owned()));
    node.replica.hold_reads(false);
    until(async || claims(&node) >= 3).await;
    mention_both(&node, "two").await;
    hook.expect("ann", &["one", "two"]).await;
}

#[tokio::test]
async fn a_forbidden_address_is_not_reached_by_host_name_or_by_ip() {
    let (lenient, hook) = start().await;
    lenient.replica.set_status(|status| status.state = RaftState::Follower);
    hook.add(&lenient, ANN, "allowed-earlier").await;
    let node = Node::with_replica(lenient.replica.fork(), ApiConfig::default());
    node.replica.notifies.store(true, Ordering::Relaxed);
    for host in ["127.0.0.1", "0x7f.1", "2130706433", "127.0.0.1.", "[::ffff:127.0.0.1]"] {
        let problem = hook.register(&node, ANN, host, "d").await.problem(400, "bad_request");
        assert!(problem["detail"].as_str().unwrap().contains("--outgoing-allow"));
    }
    hook.register(&node, ANN, "localhost", "named").await.expect(204);
    mention_both(&node, "one").await;
    until_counted(&node, "forbidden", 2).await;
    assert!(hook.got.lock().unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn without_devices_or_changes_the_store_is_left_alone() {
    let (node, hook) = start().await;
    let after_a_minute = async || {
        tokio::time::sleep(Duration::from_secs(60)).await;
        (
            claims(&node),
            std::mem::take(&mut *node.replica.reads.lock().unwrap()).len(),
        )
    };
    mention_both(&node, "nobody has a device").await;
    assert_eq!(after_a_minute().await, (0, 0));
    hook.add(&node, ANN, "ann").await;
    after_a_minute().await;
    node.send_messages("tea", &["calls", "nobody"]).await;
    assert_eq!(after_a_minute().await.0, 1, "one claim advances the mark");
    assert_eq!(after_a_minute().await, (1, 0));
}

#[tokio::test]
async fn a_phone_that_changed_hands_gets_only_its_new_users_file() {
    let (node, hook) = start().await;
    let phone = json!({"url": format!("http://127.0.0.1:{}/phone", hook.port), "exclusive": true}).to_string();
    for who in [ANN, BOB] {
        node.send("PUT", "/v1/me/devices/d/push", &[who], phone.clone())
            .await
            .expect(204);
    }
    let devices = async |who| node.send_empty("GET", "/v1/me/devices", &[who]).await.json()["devices"].take();
    assert_eq!(devices(ANN).await[0]["paused"], true);
    assert_eq!(devices(BOB).await[0]["exclusive"], true);
    let file = node
        .send("POST", "/v1/files?name=menu.txt", &[], "tea")
        .await
        .expect(201)
        .json();
    let message = json!({"text": "", "files": [file["id"]], "mentions": ["ann", "bob"]});
    node.post("/v1/rooms/tea/messages", message).await.expect(201);
    hook.expect("phone", &[""]).await;
    let got = hook.got.lock().unwrap();
    assert_eq!([&got[0].1["user"], &got[0].1["file"]], ["bob", "menu.txt"]);
}

async fn until_the_outbox_is_empty(node: &Node) {
    let replica: SharedReplica = node.replica.clone();
    let list = async || query_at_least(&replica, ListOutbox::default(), Level::Local, None).await;
    until(async || list().await.unwrap().is_empty()).await;
}

#[tokio::test]
async fn at_least_once_repeats_an_unknown_outcome_with_the_same_id_but_no_refusal() {
    let (node, hook) = start().await;
    for name in ["500", "307"] {
        hook.add_at_least_once(&node, name, name).await;
    }
    mention_both(&node, "one").await;
    mention_both(&node, "two").await;
    hook.expect("500", &["one", "one", "two"]).await;
    until_the_outbox_is_empty(&node).await;
    hook.expect("307", &["one", "two"]).await;
    let got = hook.got.lock().unwrap();
    let ids: Vec<&Value> = got.iter().filter(|it| it.0 == "500").map(|it| &it.1["id"]).collect();
    assert!(ids[0] == ids[1] && ids[1] != ids[2], "{ids:?}");
}

#[tokio::test]
async fn the_next_leader_sends_what_is_unsent_and_unread_in_the_outbox() {
    let (node, hook) = start().await;
    hook.add_at_least_once(&node, "d", "hang").await;
    hook.add(&node, BOB, "hang").await;
    let messages = ["read", "two", "three"].map(|text| json!({"text": text, "mentions": ["ann", "bob"]}));
    node.post("/v1/rooms/tea/messages/batch", json!({"messages": messages}))
        .await
        .expect(201);
    hook.expect("hang", &["read", "read"]).await;

    let next = Node::with_replica(node.replica.fork(), allowing_loopback());
    hook.add_at_least_once(&next, "d", "ann").await;
    let bob = json!({"url": format!("http://127.0.0.1:{}/bob", hook.port)}).to_string();
    next.send("PUT", "/v1/me/devices/hang/push", &[BOB], bob)
        .await
        .expect(204);
    let read = next
        .send("PUT", "/v1/rooms/tea/receipts", &[ANN], r#"{"read":1}"#)
        .await;
    assert!(read.status.is_success());
    next.replica.notifies.store(true, Ordering::Relaxed);
    hook.expect("ann", &["two", "three"]).await;
    until_the_outbox_is_empty(&next).await;
    mention_both(&next, "four").await;
    hook.expect("bob", &["four"]).await;
}

#[tokio::test]
async fn a_call_rings_once_by_its_own_cursor_and_stops_when_it_is_answered() {
    let (node, hook) = start().await;
    hook.add_at_least_once(&node, "phone", "ann").await;
    let (calls, peer) = ("/v1/rooms/tea/calls", r#"{"peer":"p"}"#);
    node.send("POST", calls, &[BOB], peer).await.expect(200);
    hook.expect("ann", &["Voice call"]).await;
    let writes = &node.replica.writes;
    assert!(
        writes
            .lock()
            .unwrap()
            .iter()
            .any(|(it, _)| matches!(it.command, Command::ClaimCalls(_)))
    );
    mention_both(&node, "later").await;
    hook.expect("ann", &["Voice call", "later"]).await;
    node.send("POST", &format!("{calls}/1/join"), &[ANN], peer)
        .await
        .expect(200);
    hook.expect("ann", &["Voice call", "later", "The call is no longer ringing"])
        .await;
}

mod long {
    use super::*;

    #[tokio::test]
    async fn a_notification_that_always_fails_lets_later_ones_pass() {
        let (node, hook) = start().await;
        hook.add_at_least_once(&node, "d", "d").await;
        mention_both(&node, "poison").await;
        mention_both(&node, "tea").await;
        hook.expect("d", &["poison", "poison", "poison", "tea"]).await;
    }

    #[tokio::test]
    async fn at_least_once_keeps_more_than_a_devices_queue_holds() {
        let (node, hook) = start().await;
        hook.add_at_least_once(&node, "d", "503").await;
        let messages = vec![json!({"text": "a", "mentions": ["ann"]}); 300];
        node.post("/v1/rooms/tea/messages/batch", json!({"messages": messages}))
            .await
            .expect(201);
        until_counted(&node, "sent", 300).await;
        until_the_outbox_is_empty(&node).await;
        assert_eq!(hook.texts("503").len(), 301);
    }

    #[tokio::test]
    async fn at_least_once_follows_a_device_to_its_new_endpoint() {
        let (node, hook) = start().await;
        hook.add_at_least_once(&node, "d", "d").await;
        mention_both(&node, "poison").await;
        until(async || !hook.texts("d").is_empty()).await;
        hook.add_at_least_once(&node, "d", "new").await;
        until(async || !hook.texts("new").is_empty()).await;
    }

    #[tokio::test]
    async fn quiet_hours_are_those_of_the_users_zone() {
        let (node, hook) = start().await;
        let in_hours = |hours| (Timestamp::now() + SignedDuration::from_hours(hours)).to_string()[11..16].to_owned();
        for (who, zone) in [(ANN, "Asia/Tokyo"), (BOB, "UTC")] {
            hook.add(&node, who, who.1).await;
            let hours = json!({"from": in_hours(8), "to": in_hours(10), "time_zone": zone});
            let (path, settings) = ("/v1/me/notifications", json!({"level": "all", "quiet_hours": hours}));
            node.send("PUT", path, &[who], settings.to_string()).await.expect(204);
            assert_eq!(node.send_empty("GET", path, &[who]).await.json(), settings);
        }
        node.send_messages("tea", &["plain"]).await;
        hook.expect("bob", &["plain"]).await;
        until_counted(&node, "silent", 1).await;
        hook.expect("ann", &[]).await;
    }
}
