//! Tests outgoing hooks from the receiver's point of view. Every URL here points to a listener that the test starts.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use axum::Router;
use bytes::Bytes;
use http::{HeaderMap, StatusCode, Uri};
use quorate_api::ApiConfig;
use quorate_client::HookSecret;
use quorate_client::wire::HookEvent;
use quorate_service::replica::{RaftState, ReplicaError};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::bus::changes::{ANN, BOB, has_metric, pluck, put};
use crate::bus::consumers::reads_during_sends;
use crate::harness::{Node, until};

const HOOK: &str = "/v1/hooks/crm";
/// A pseudo status that makes the receiver never respond.
const HANG: u16 = 0;

#[derive(Clone)]
struct Received {
    path: String,
    headers: HeaderMap,
    body: Bytes,
    event: HookEvent,
}

struct Receiver {
    port: u16,
    got: Arc<Mutex<Vec<Received>>>,
}

impl Receiver {
    /// Starts a receiver. `status` picks each response's status from the request and the number of earlier requests. A
    /// 429 asks for a pause of ten minutes.
    async fn start(status: fn(&Received, usize) -> u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (port, got) = (listener.local_addr().unwrap().port(), Arc::default());
        let receiver = Self { port, got };
        let all = Arc::clone(&receiver.got);
        let answer = move |uri: Uri, headers: HeaderMap, body: Bytes| {
            let got = Received {
                path: uri.path().to_owned(),
                event: serde_json::from_slice(&body).unwrap(),
                headers,
                body,
            };
            let mut all = all.lock().unwrap();
            let status = status(&got, all.len());
            all.push(got);
            async move {
                if status == HANG {
                    std::future::pending::<()>().await;
                }
                let pause = if status == 429 { "600" } else { "0" };
                (StatusCode::from_u16(status).unwrap(), [("retry-after", pause)])
            }
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
        receiver
    }

    fn settings(&self, path: &str) -> Value {
        json!({"url": format!("http://127.0.0.1:{}{path}", self.port), "events": ["message"]})
    }

    fn all(&self) -> Vec<Received> {
        self.got.lock().unwrap().clone()
    }

    fn texts(&self, room: &str) -> Vec<Value> {
        let of_room = self
            .all()
            .into_iter()
            .filter(|got| got.event.room.as_deref() == Some(room));
        of_room.map(|got| got.event.data["text"].clone()).collect()
    }

    async fn wait_for(&self, requests: usize) {
        until(async || self.got.lock().unwrap().len() >= requests).await;
    }
}

async fn node() -> Node {
    let mut config = ApiConfig::default();
    config.accounts.outgoing_allowed = vec!["127.0.0.1/32".parse().unwrap()];
    let node = Node::with_fixtures_and(config).await;
    node.replica.notifies.store(true, Ordering::Relaxed);
    node
}

async fn start(status: fn(&Received, usize) -> u16) -> (Node, Receiver) {
    let (node, receiver) = (node().await, Receiver::start(status).await);
    put(&node, HOOK, receiver.settings("/")).await;
    (node, receiver)
}

/// Waits until the hook has `acked` acknowledged deliveries. Advances the replicated clock, so that retry delays end.
async fn until_acked(node: &Node, hook: &str, acked: u64) {
    until(async || {
        node.replica.advance(50);
        node.get(hook).await.json()["acked"] == acked
    })
    .await;
}

#[tokio::test]
async fn the_hook_of_an_owner_gets_only_the_presses_of_their_own_messages() {
    let (node, receiver) = (node().await, Receiver::start(|_, _| 204).await);
    let owner = r#"{"role": "owner"}"#;
    let joined = node.send("PUT", "/v1/rooms/hall/members/ann", &[], owner).await;
    joined.expect(201);
    let mut settings = receiver.settings("/");
    (settings["room"], settings["events"]) = (json!("hall"), json!(["press"]));
    let made = crate::harness::ask(&node, "ann", "PUT", HOOK, settings).await;
    assert!(made.status.is_success(), "{made:?}");
    for (seq, author) in [(1, "bob"), (2, "ann")] {
        let message = json!({"text": "t", "buttons": crate::chat::buttons::buttons()});
        let sent = crate::harness::ask(&node, author, "POST", "/v1/rooms/hall/messages", message).await;
        sent.expect(201);
        let path = format!("/v1/rooms/hall/messages/{seq}/presses");
        node.post(&path, json!({"button": "yes"})).await.expect(204);
    }
    until_acked(&node, HOOK, 1).await;
    let event = &receiver.all()[0].event;
    assert_eq!((&event.data["seq"], &event.data["user"]), (&json!(2), &json!("root")));
}

async fn say_in_new_rooms(node: &Node, rooms: usize) {
    for n in 0..rooms {
        let room = format!("room-{n}");
        node.post("/v1/rooms", json!({"room": room, "kind": "public"}))
            .await
            .expect(201);
        node.send_messages(&room, &["x"]).await;
    }
}

async fn deliveries(node: &Node, state: &str) -> Value {
    node.get(&format!("{HOOK}/deliveries?state={state}")).await.json()["deliveries"].take()
}

async fn first_failure(node: &Node) -> Value {
    until(async || deliveries(node, "pending").await[0]["reason"].is_string()).await;
    deliveries(node, "pending").await[0].take()
}

async fn retry(node: &Node, delivery: &Value) {
    let path = format!("{HOOK}/deliveries/{}/retry", delivery["id"].as_str().unwrap());
    node.send_empty("POST", &path, &[]).await.expect(204);
}

#[tokio::test]
async fn a_request_is_signed_with_the_secret_and_keeps_its_id_when_it_is_sent_again() {
    let (node, receiver) = (node().await, Receiver::start(|_, _| 204).await);
    let secret = put(&node, HOOK, receiver.settings("/old")).await["secret"].take();
    assert_eq!(put(&node, HOOK, receiver.settings("/")).await["secret"], secret);
    assert_eq!(node.get(HOOK).await.json().get("secret"), None);
    node.send_messages("hall", &["Grüße", "two"]).await;
    until_acked(&node, HOOK, 2).await;
    retry(&node, &deliveries(&node, "delivered").await[0]).await;
    until_acked(&node, HOOK, 3).await;

    let (secret, all) = (HookSecret::parse(secret.as_str().unwrap()).unwrap(), receiver.all());
    let verified = all
        .iter()
        .map(|got| secret.verify(&got.headers, &got.body, SystemTime::now()));
    let ids: Vec<&str> = verified.map(Result::unwrap).collect();
    assert!(ids.len() == 3 && ids[0] != ids[1] && ids[0] == ids[2], "{ids:?}");
    let (event, message) = (&all[0].event, node.get("/v1/rooms/hall/messages/1").await.json());
    assert_eq!((&*event.event, &event.data, &*all[0].path), ("message", &message, "/"));
    assert_eq!(event.timestamp, message["sent_at"]);
}

#[tokio::test]
async fn a_receiver_that_fails_half_the_time_gets_everything_in_order() {
    let (node, receiver) = start(|_, earlier| [500, 200][earlier % 2]).await;
    let texts = ["1", "2", "3", "4"];
    node.send_messages("hall", &texts).await;
    node.send_messages("den", &texts).await;
    until_acked(&node, HOOK, 8).await;
    let accepted: Vec<Received> = receiver.all().into_iter().skip(1).step_by(2).collect();
    for room in ["hall", "den"] {
        let of_room = accepted.iter().filter(|got| got.event.room.as_deref() == Some(room));
        let accepted: Vec<Value> = of_room.map(|got| got.event.data["text"].clone()).collect();
        assert_eq!(accepted, texts, "{room}");
        assert!(receiver.texts(room).is_sorted_by_key(|text| text.to_string()), "{room}");
    }
    assert!(has_metric(&node, "quorate_hook_requests_total{outcome=\"refused\"} 8").await);
}

#[tokio::test]
async fn a_room_that_hangs_holds_up_only_itself_and_the_next_leader_repeats_it() {
    let (node, receiver) = start(|_, earlier| if earlier == 0 { HANG } else { 200 }).await;
    node.send_messages("hall", &["h1", "h2"]).await;
    receiver.wait_for(1).await;
    node.send_messages("den", &["d1", "d2"]).await;
    until_acked(&node, HOOK, 2).await;
    assert_eq!(receiver.texts("hall"), ["h1"]);

    node.replica.set_status(|status| status.state = RaftState::Follower);
    until(async || has_metric(&node, "quorate_hooks_running 0").await).await;
    node.send_empty("DELETE", "/v1/rooms/hall/messages/2", &[])
        .await
        .expect(204);
    node.replica
        .set_status(|status| (status.state, status.term) = (RaftState::Leader, 8));
    until_acked(&node, HOOK, 4).await;
    assert_eq!(receiver.texts("hall"), [json!("h1"), json!("h1"), Value::Null]);
    assert_eq!(receiver.texts("den"), ["d1", "d2"]);
}

#[tokio::test]
async fn a_hook_has_at_most_32_requests_in_flight_and_does_not_block_others() {
    let (node, slow) = start(|_, _| HANG).await;
    let fast = Receiver::start(|_, _| 200).await;
    put(&node, "/v1/hooks/fast", fast.settings("/")).await;
    say_in_new_rooms(&node, 40).await;
    slow.wait_for(32).await;
    until_acked(&node, "/v1/hooks/fast", 40).await;
    assert_eq!(slow.all().len(), 32);
}

#[tokio::test]
async fn after_ten_failures_one_request_at_a_time_goes_out() {
    let (node, receiver) = start(|_, earlier| if earlier < 10 { 500 } else { HANG }).await;
    say_in_new_rooms(&node, 10).await;
    until(async || pluck(&deliveries(&node, "pending").await, "/reason") == ["the receiver answered 500"; 10]).await;
    node.replica.advance(1000);
    receiver.wait_for(11).await;
    // Wait for a delivery of a second hook. By then, the first hook would have had time to send its requests for the
    // nine other rooms, if it were going to.
    let other = Receiver::start(|_, _| 200).await;
    put(&node, "/v1/hooks/other", other.settings("/")).await;
    node.send_messages("hall", &["x"]).await;
    until_acked(&node, "/v1/hooks/other", 1).await;
    assert_eq!(node.get(HOOK).await.json()["redelivered"], 10);
    assert_eq!(receiver.all().len(), 11);
}

#[tokio::test]
async fn a_room_waits_as_long_as_the_receiver_asks_unless_somebody_retries() {
    let (node, receiver) = start(|_, earlier| if earlier == 0 { 429 } else { 200 }).await;
    node.send_messages("hall", &["h1", "h2"]).await;
    let failed = first_failure(&node).await;
    assert_eq!(failed["reason"], "the receiver answered 429");
    assert_eq!(pluck(&deliveries(&node, "pending").await, "/attempts")[0], 1);
    node.replica.advance(400_000);
    node.send_messages("den", &["d1"]).await;
    until(async || node.get(HOOK).await.json()["acked"] != 0).await;
    assert_eq!(receiver.texts("hall"), ["h1"]);
    retry(&node, &failed).await;
    until(async || node.get(HOOK).await.json()["acked"] == 3).await;
    assert_eq!(receiver.texts("hall"), ["h1", "h1", "h2"]);
}

#[tokio::test]
async fn a_410_pauses_the_hook_until_it_is_put_again() {
    let (node, receiver) = start(|got, _| if got.path == "/" { 410 } else { 200 }).await;
    node.send_messages("hall", &["one"]).await;
    until(async || node.get(HOOK).await.json()["paused"] == "the receiver answered 410").await;
    until(async || has_metric(&node, "quorate_hooks_running 0").await).await;
    node.send_messages("hall", &["two"]).await;
    assert_eq!(put(&node, HOOK, receiver.settings("/new")).await.get("paused"), None);
    until_acked(&node, HOOK, 2).await;
    assert_eq!(receiver.texts("hall"), ["one", "one", "two"]);
}

#[tokio::test]
async fn a_hook_continues_after_failed_commands() {
    let (node, receiver) = start(|_, _| 200).await;
    node.send_messages("hall", &["one"]).await;
    // The hook's task has not yet proposed its `TakeDeliveries` command, so that command gets the first injected error.
    node.replica
        .fail_next_write(ReplicaError::CommitUnknown("lost".to_owned()));
    receiver.wait_for(1).await;
    node.replica
        .fail_next_write(ReplicaError::Overloaded("full".to_owned()));
    until_acked(&node, HOOK, 1).await;
    assert_eq!(receiver.texts("hall"), ["one"]);
}

#[tokio::test]
async fn a_forbidden_address_is_not_reached_by_ip_or_by_host_name() {
    let (node, receiver) = (Node::with_fixtures().await, Receiver::start(|_, _| 200).await);
    node.replica.notifies.store(true, Ordering::Relaxed);
    let refused = node.send("PUT", HOOK, &[], receiver.settings("/").to_string()).await;
    assert!(
        refused.problem(400, "bad_request")["detail"]
            .to_string()
            .contains("--outgoing-allow")
    );
    put(
        &node,
        HOOK,
        json!({"url": format!("http://localhost:{}/", receiver.port)}),
    )
    .await;
    node.send_messages("hall", &["one"]).await;
    assert!(
        first_failure(&node).await["reason"]
            .to_string()
            .contains("--outgoing-allow")
    );
    assert!(receiver.all().is_empty());
}

#[tokio::test]
async fn an_owner_has_hooks_only_for_their_own_room() {
    let (node, receiver) = start(|_, _| 200).await;
    node.send_empty("DELETE", HOOK, &[]).await.expect(204);
    let room = r#"{"room":"own","kind":"group","members":["bob"]}"#;
    node.send("POST", "/v1/rooms", &[ANN], room).await.expect(201);
    let mut settings = receiver.settings("/");
    node.send("PUT", HOOK, &[ANN], settings.to_string())
        .await
        .problem(403, "forbidden");
    settings["room"] = "own".into();
    node.send("PUT", HOOK, &[BOB], settings.to_string())
        .await
        .problem(403, "forbidden");
    node.send("PUT", HOOK, &[ANN], settings.to_string()).await.expect(200);
    assert_eq!(
        pluck(
            &node.send_empty("GET", "/v1/hooks", &[ANN]).await.json()["hooks"],
            "/hook"
        ),
        ["crm"]
    );
    assert_eq!(
        node.send_empty("GET", "/v1/hooks", &[BOB]).await.json(),
        json!({"hooks": []})
    );
    node.send_messages("den", &["not hers"]).await;
    node.send_messages("own", &["hers"]).await;
    until_acked(&node, HOOK, 1).await;
    assert_eq!(receiver.texts("own"), ["hers"]);
    assert_eq!(receiver.all().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn without_hooks_or_changes_the_store_is_left_alone() {
    let (node, receiver) = (node().await, Receiver::start(|_, _| 200).await);
    let reads_in_a_minute = async || {
        tokio::time::sleep(Duration::from_secs(60)).await;
        std::mem::take(&mut *node.replica.reads.lock().unwrap()).len()
    };
    node.send_messages("hall", &["nobody has a hook"]).await;
    assert_eq!(reads_in_a_minute().await, 0);
    put(&node, HOOK, receiver.settings("/")).await;
    assert_ne!(reads_in_a_minute().await, 0);
    assert_eq!(reads_in_a_minute().await, 0);
}

#[tokio::test(start_paused = true)]
async fn unwanted_writes_cost_hooks_nothing_and_are_skipped_before_the_journal_is_trimmed() {
    let (node, receiver) = (node().await, Receiver::start(|_, _| 200).await);
    for (hook, field, value) in [
        ("/v1/hooks/den", "room", json!("den")),
        (HOOK, "events", json!(["pin"])),
    ] {
        let mut settings = receiver.settings("/");
        settings[field] = value;
        put(&node, hook, settings).await;
    }
    until(async || has_metric(&node, "quorate_hooks_running 2").await).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(reads_during_sends(&node, "hall").await, 0);
    node.replica.set_clock_ahead(60_000);
    tokio::time::sleep(Duration::from_secs(30)).await;
    let hooks = node.get("/v1/hooks").await.json();
    assert_eq!(pluck(&hooks["hooks"], "/behind"), [0, 0]);
    assert!(receiver.all().is_empty());
}
