//! Tests checks from the point of view of the sender and of the check. Every URL here points to a listener that the test
//! starts.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

use axum::Router;
use bytes::Bytes;
use http::{HeaderMap, StatusCode, Uri};
use quorate_api::ApiConfig;
use quorate_client::HookSecret;
use quorate_service::previews;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::{incoming_hook, refused, say};
use crate::bus::changes::{has_metric, pluck, put};
use crate::chat::forwards::forward;
use crate::chat::previews::service;
use crate::chat::scheduled::{schedule, send_due};
use crate::harness::{Node, ask, until};
use crate::server::sockets::TestServer;
use crate::streams::websocket::Socket;

const MESSAGES: &str = "/v1/rooms/hall/messages";
const REFUSED: (u16, &str, &str) = (403, "forbidden", "check");

/// A check that refuses the word `spam` and replaces the word `darn`. Under other paths than `/` it fails.
struct Filter {
    port: u16,
    received: Arc<Mutex<Vec<(HeaderMap, Bytes)>>>,
}

async fn answer(path: &str, request: &[u8]) -> (StatusCode, String) {
    let request: Value = serde_json::from_slice(request).unwrap();
    let texts = Value::from(pluck(&request["messages"], "/text")).to_string();
    let answer = match path {
        "/hang" => std::future::pending().await,
        "/500" => return (StatusCode::INTERNAL_SERVER_ERROR, r#"{"action":"refuse"}"#.to_owned()),
        "/garbage" => return (StatusCode::OK, "<html>".to_owned()),
        "/oversized" => json!({"action": "refuse", "padding": "x".repeat(200 << 10)}),
        "/no-text" => json!({"action": "replace", "texts": []}),
        "/long-text" => json!({"action": "replace", "texts": ["x".repeat(65_537)]}),
        _ if texts.contains("spam") => json!({"action": "refuse", "reason": "no advertising"}),
        _ if texts.contains("darn") => {
            json!({"action": "replace", "texts": texts.replace("darn", "****").parse::<Value>().unwrap()})
        }
        _ => json!({"action": "allow"}),
    };
    (StatusCode::OK, answer.to_string())
}

impl Filter {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let filter = Self {
            port: listener.local_addr().unwrap().port(),
            received: Arc::default(),
        };
        let received = Arc::clone(&filter.received);
        let handler = move |uri: Uri, headers: HeaderMap, body: Bytes| {
            received.lock().unwrap().push((headers, body.clone()));
            async move { answer(uri.path(), &body).await }
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(handler)).into_future());
        filter
    }

    fn settings(&self, path: &str, on_failure: &str) -> Value {
        let url = format!("http://127.0.0.1:{}{path}", self.port);
        json!({"url": url, "on_failure": on_failure, "timeout_ms": if path == "/hang" { 20 } else { 3000 }})
    }

    /// Returns the bodies of the requests since the last call.
    fn take(&self) -> Vec<Value> {
        let received = std::mem::take(&mut *self.received.lock().unwrap());
        received
            .iter()
            .map(|(_, body)| serde_json::from_slice(body).unwrap())
            .collect()
    }
}

fn config() -> ApiConfig {
    let mut config = ApiConfig::default();
    config.accounts.outgoing_allowed = vec!["127.0.0.1/32".parse().unwrap()];
    config
}

async fn node() -> Node {
    let node = Node::with_fixtures_and(config()).await;
    node.replica.asks_checks.store(true, Ordering::Relaxed);
    node
}

/// Returns a node that has the filter check all rooms.
async fn start() -> (Node, Filter) {
    let (node, filter) = (node().await, Filter::start().await);
    put(&node, "/v1/checks/words", filter.settings("/", "refuse")).await;
    (node, filter)
}

async fn stored(node: &Node, room: &str) -> Vec<Value> {
    let page = node.get(&format!("/v1/rooms/{room}/messages?after=0")).await.json();
    pluck(&page["messages"], "/text")
}

#[tokio::test]
async fn a_check_sees_the_start_and_the_end_of_a_streaming_message_and_edited_attributes() {
    let (node, filter) = start().await;
    let start = async |text| ask(&node, "ann", "POST", MESSAGES, json!({"text": text, "streaming": true})).await;
    let patch = async |body| ask(&node, "ann", "PATCH", &format!("{MESSAGES}/1"), body).await;
    refused(start("spam").await, REFUSED);
    start("").await.expect(201);
    refused(patch(json!({"text": "spam", "streaming": false})).await, REFUSED);
    patch(json!({"text": "darn", "streaming": false})).await.expect(200);
    assert_eq!(stored(&node, "hall").await, ["****"]);
    filter.take();
    patch(json!({"attributes": {"title": "new"}})).await.expect(200);
    assert_eq!(filter.take()[0]["messages"][0]["attributes"], json!({"title": "new"}));
}

#[tokio::test]
async fn a_check_sees_the_labels_of_buttons_and_options() {
    let (node, filter) = start().await;
    let list = |label, option| json!([{"id": "a", "label": label, "options": [{"id": "b", "label": option}]}]);
    let send = async |buttons| ask(&node, "ann", "POST", MESSAGES, json!({"text": "t", "buttons": buttons})).await;
    let first = format!("{MESSAGES}/1");
    let edit = async |buttons| ask(&node, "ann", "PATCH", &first, json!({"buttons": buttons})).await;
    refused(send(list("spam", "tea")).await, REFUSED);
    refused(send(json!([{"id": "darn", "label": "tea"}])).await, REFUSED);
    send(list("tea", "darn")).await.expect(201);
    assert_eq!(node.get(&first).await.json()["buttons"], list("tea", "****"));
    refused(edit(list("tea", "spam")).await, REFUSED);
    assert_eq!(edit(list("darn", "tea")).await.json()["buttons"], list("****", "tea"));
    assert_eq!(filter.take().last().unwrap()["subject"], "button");
}

#[tokio::test]
async fn a_check_sees_all_that_a_forward_shows() {
    let (node, filter) = start().await;
    node.send_messages("den", &["spam", "darn", "tea"]).await;
    forward(&node, "root", ("den", 1), "den").await.expect(201);
    for seq in [1, 2, 4] {
        refused(forward(&node, "ann", ("den", seq), "hall").await, REFUSED);
    }
    filter.take();
    let body = json!({"original": {"room": "den", "seq": 3}, "comment": {"text": "darn", "client_id": "once"}});
    for _ in 0..2 {
        ask(&node, "ann", "POST", "/v1/rooms/hall/forwards", body.clone())
            .await
            .expect(201);
    }
    assert_eq!(stored(&node, "hall").await, ["****\n\n[Forwarded message]"]);
    let asked = filter.take();
    assert_eq!((asked.len(), &asked[1]["subject"]), (2, &json!("forward")));
}

#[tokio::test]
async fn a_check_allows_refuses_or_replaces_sends_batches_and_edits() {
    let (node, filter) = start().await;
    let batch = async |texts: [&str; 2]| {
        let body = json!({"messages": texts.map(|text| json!({"text": text}))});
        ask(&node, "ann", "POST", &format!("{MESSAGES}/batch"), body).await
    };
    let edit = async |text| ask(&node, "ann", "PATCH", &format!("{MESSAGES}/1"), json!({"text": text})).await;
    say(&node, "ann", "one").await.expect(201);
    say(&node, "ann", "darn two").await.expect(201);
    batch(["three", "darn four"]).await.expect(201);
    for reply in [
        say(&node, "ann", "spam").await,
        batch(["five", "spam"]).await,
        edit("spam").await,
    ] {
        assert_eq!(
            refused(reply, REFUSED)["detail"],
            "the message was refused: no advertising"
        );
    }
    assert_eq!(stored(&node, "hall").await, ["one", "**** two", "three", "**** four"]);

    assert_eq!(filter.take().len(), 6);
    assert_eq!(edit("darn one").await.json()["text"], "**** one");
    let asked = &filter.take()[0];
    assert_eq!(
        (&asked["event"], &asked["messages"]),
        (&json!("edit"), &json!([{"text": "darn one", "seq": 1}]))
    );
}

#[tokio::test]
async fn a_check_gets_the_whole_message_with_a_signature() {
    let (node, filter) = (node().await, Filter::start().await);
    // The node remembers that there is no check, and must notice the new one.
    say(&node, "ann", "spam").await.expect(201);
    let made = put(&node, "/v1/checks/words", filter.settings("/", "allow")).await;
    let changed = put(&node, "/v1/checks/words", filter.settings("/", "refuse")).await;
    assert_eq!(changed["secret"], made["secret"]);
    assert_eq!(node.get("/v1/checks").await.json()["checks"][0].get("secret"), None);

    let file = ask(&node, "ann", "POST", "/v1/files", json!("tea")).await.json();
    let message = json!({"text": "hello", "kind": "note", "attributes": {"a": 1}, "files": [file["id"]]});
    ask(&node, "ann", "POST", MESSAGES, message.clone()).await.expect(201);
    let (headers, body) = filter.received.lock().unwrap()[0].clone();
    let secret = HookSecret::parse(made["secret"].as_str().unwrap()).unwrap();
    secret.verify(&headers, &body, SystemTime::now()).unwrap();
    let expected = json!({
        "check": "words", "event": "message", "room": "hall",
        "sender": "ann", "sender_id": 1, "guest": false, "messages": [message],
    });
    assert_eq!(filter.take(), [expected]);

    node.send_empty("DELETE", "/v1/checks/words", &[]).await.expect(204);
    say(&node, "ann", "spam").await.expect(201);
}

#[tokio::test]
async fn sockets_and_incoming_hooks_are_checked_too() {
    let (node, _filter) = start().await;
    let hook = incoming_hook(&node).await;
    refused(node.post(&hook, json!({"text": "spam"})).await, REFUSED);
    node.post(&hook, json!({"text": "darn hook"})).await.expect(200);
    assert_eq!(stored(&node, "den").await, ["**** hook"]);

    let server = TestServer::start_with(config()).await;
    server.replica.set_state(&node.replica.state());
    server.replica.asks_checks.store(true, Ordering::Relaxed);
    let mut socket = Socket::open(&server, &[("x-quorate-user", "ann")]).await;
    let send = |text| json!({"id": text, "type": "send", "room": "hall", "text": text});
    assert_eq!(socket.request(send("spam")).await["problem"]["cause"], "check");
    assert_eq!(socket.request(send("darn")).await["type"], "sent");
    let served = Node::with_replica(server.replica.clone(), config());
    assert_eq!(stored(&served, "hall").await, ["****"]);
}

#[tokio::test]
async fn on_failure_decides_if_a_check_gives_no_valid_answer() {
    let (node, filter) = start().await;
    let failures = ["/hang", "/500", "/garbage", "/oversized", "/no-text", "/long-text"];
    for path in failures {
        put(&node, "/v1/checks/words", filter.settings(path, "refuse")).await;
        refused(say(&node, "ann", "lost").await, (503, "not_ready", "check"));
        put(&node, "/v1/checks/words", filter.settings(path, "allow")).await;
        say(&node, "ann", path).await.expect(201);
    }
    assert_eq!(stored(&node, "hall").await, failures);
    assert!(has_metric(&node, "quorate_checks_total{result=\"failed\"} 12").await);

    // A failure that is allowed does not skip the next check.
    put(&node, "/v1/checks/x", filter.settings("/", "refuse")).await;
    refused(say(&node, "ann", "spam").await, REFUSED);
}

#[tokio::test]
async fn only_users_who_may_write_to_a_checked_room_cause_a_request() {
    let (node, filter) = start().await;
    let mut settings = filter.settings("/", "refuse");
    settings["room"] = json!("den");
    put(&node, "/v1/checks/words", settings).await;
    let in_den = async |who| ask(&node, who, "POST", "/v1/rooms/den/messages", json!({"text": "spam"})).await;
    let change = async |path, patch| ask(&node, "root", "PATCH", path, patch).await.expect(200);
    refused(in_den("ann").await, REFUSED);
    assert_eq!(filter.take().len(), 1);

    say(&node, "ann", "spam").await.expect(201);
    in_den("bob").await.problem(403, "not_a_member");
    in_den("root").await.expect(201);
    for role in ["service", "admin"] {
        change("/v1/users/ann", json!({"role": role})).await;
        in_den("ann").await.expect(201);
    }
    change("/v1/rooms/den", json!({"send": "moderators"})).await;
    node.send_empty("PUT", "/v1/rooms/den/members/bob", &[])
        .await
        .expect(201);
    refused(in_den("bob").await, (403, "forbidden", "read_only"));
    assert_eq!(filter.take(), [Value::Null; 0]);
}

#[tokio::test]
async fn a_repeated_send_gets_its_first_answer_without_a_second_request() {
    let (node, filter) = start().await;
    let ann = ("x-quorate-user", "ann");
    let by_key = (&[ann, ("idempotency-key", "k")][..], r#"{"text":"darn one"}"#);
    let by_id = (&[ann][..], r#"{"text":"darn two","client_id":"c"}"#);
    for (headers, body) in [by_key, by_id] {
        let first = node.send("POST", MESSAGES, headers, body).await.expect(201);
        let again = node.send("POST", MESSAGES, headers, body).await;
        assert_eq!(again.json(), first.json());
        assert_eq!(filter.take().len(), 1, "{body}");
    }

    // Of a batch, the check sees only the new messages.
    let batch = json!({"messages": [{"text": "darn two", "client_id": "c"}, {"text": "darn three"}]});
    ask(&node, "ann", "POST", &format!("{MESSAGES}/batch"), batch)
        .await
        .expect(201);
    assert_eq!(filter.take()[0]["messages"], json!([{"text": "darn three"}]));
    // A used key does not carry another text past the check.
    let other = node.send("POST", MESSAGES, by_key.0, r#"{"text":"spam"}"#).await;
    other.problem(422, "idempotency_mismatch");
    assert_eq!(stored(&node, "hall").await, ["**** one", "**** two", "**** three"]);
}

#[tokio::test]
async fn a_check_sees_a_scheduled_message_when_it_is_due() {
    let (node, filter) = start().await;
    for text in ["spam", "darn"] {
        schedule(&node, text, "hall", json!({"text": text})).await;
    }
    assert!(filter.take().is_empty());
    assert_eq!(pluck(&send_due(&node).await, "/failure"), ["check"]);
    assert_eq!(stored(&node, "hall").await, ["****"]);
}

/// Returns a request for each way in which ann can show others this text outside of a message, with its `subject`.
fn other_texts(text: &str) -> Vec<(&'static str, &'static str, String, Value)> {
    let room = |name, listed| json!({"room": name, "kind": "public", "title": text, "listed": listed});
    let reaction = format!("{MESSAGES}/1/reactions/{text}");
    let all = [
        ("profile", "PATCH", "/v1/users/ann", json!({"display_name": text})),
        (
            "profile",
            "PATCH",
            "/v1/users/ann",
            json!({"attributes": {"job": [text]}}),
        ),
        ("profile", "PATCH", "/v1/users/ann", json!({"attributes": {text: 1}})),
        (
            "profile",
            "PUT",
            "/v1/presence",
            json!({"state": "away", "status": text}),
        ),
        ("room", "POST", "/v1/rooms", room("listed", true)),
        ("room", "POST", "/v1/rooms", room("unlisted", false)),
        ("room", "POST", "/v1/rooms", json!({"room": text, "kind": "public"})),
        ("room", "PATCH", "/v1/rooms/own", json!({"title": text})),
        (
            "room",
            "PATCH",
            "/v1/rooms/own",
            json!({"title": text, "slow_ms": 1000}),
        ),
        (
            "room",
            "PATCH",
            "/v1/rooms/own",
            json!({"title": text, "listed": false}),
        ),
        ("reaction", "PUT", &reaction, Value::Null),
    ];
    let owned = all.map(|(subject, method, path, body)| (subject, method, path.to_owned(), body));
    owned.into()
}

/// Like [`start`], with a message in `hall`, and the room `own` of ann.
async fn start_with_room() -> (Node, Filter) {
    let (node, filter) = start().await;
    say(&node, "ann", "hello").await.expect(201);
    let room = json!({"room": "own", "kind": "public"});
    ask(&node, "ann", "POST", "/v1/rooms", room).await.expect(201);
    filter.take();
    (node, filter)
}

#[tokio::test]
async fn a_check_gets_other_texts_in_the_form_of_messages() {
    let (node, filter) = start_with_room().await;
    for (subject, method, path, body) in other_texts("spam") {
        let reply = ask(&node, "ann", method, &path, body.clone()).await;
        assert_eq!(reply.status, 403, "{path} {body}");
        assert_eq!(
            refused(reply, REFUSED)["detail"],
            "the text was refused: no advertising"
        );
        let mut asked = filter.take().remove(0);
        let messages = asked["messages"].take();
        assert_eq!(messages.as_array().unwrap().last(), Some(&json!({"text": "spam"})));
        // A receiver that knows only messages finds all of their fields.
        let room = path.split('/').nth(3).filter(|_| path.starts_with("/v1/rooms"));
        let expected = json!({
            "check": "words", "event": "message", "subject": subject, "room": room.unwrap_or_default(),
            "sender": "ann", "sender_id": 1, "guest": false, "messages": null,
        });
        assert_eq!(asked, expected);
    }
    for (_, method, path, body) in other_texts("tea") {
        let reply = ask(&node, "ann", method, &path, body).await;
        assert!(reply.status.is_success(), "{path}: {reply:?}");
    }
}

#[tokio::test]
async fn a_check_replaces_free_text_but_no_name_and_stops_no_ban() {
    let (node, _filter) = start_with_room().await;
    let call = async |method, path: &str, body| ask(&node, "ann", method, path, body).await;
    let room = call("PATCH", "/v1/rooms/own", json!({"title": "darn title"})).await;
    assert_eq!(room.json()["title"], "**** title");
    let reaction = format!("{MESSAGES}/1/reactions/darn");
    refused(call("PUT", &reaction, Value::Null).await, REFUSED);

    for (reason, kept) in [("darn", json!("****")), ("spam", Value::Null)] {
        let banned = call("PUT", "/v1/rooms/own/bans/bob", json!({"reason": reason})).await;
        assert!(banned.status.is_success(), "{banned:?}");
        let ban = &node.get("/v1/rooms/own/bans").await.json()["bans"][0];
        assert_eq!((&ban["user"], &ban["reason"]), (&json!("bob"), &kept));
    }

    for (name, status) in [("spam.txt", 403), ("darn.txt", 403), ("menu.txt", 201)] {
        let file = call("POST", &format!("/v1/files?name={name}"), json!("tea")).await;
        let message = json!({"text": "look", "files": [file.json()["id"]]});
        call("POST", MESSAGES, message).await.expect(status);
    }
}

#[tokio::test]
async fn a_check_of_one_room_gets_only_the_texts_of_its_readers() {
    let (node, filter) = start_with_room().await;
    let mut settings = filter.settings("/", "refuse");
    settings["room"] = json!("den");
    put(&node, "/v1/checks/words", settings).await;
    for (_, method, path, body) in other_texts("spam") {
        let reply = ask(&node, "ann", method, &path, body).await;
        assert!(reply.status.is_success(), "{path}: {reply:?}");
    }
    node.send_messages("den", &["hello"]).await;
    let react = async |who| {
        ask(
            &node,
            who,
            "PUT",
            "/v1/rooms/den/messages/1/reactions/spam",
            Value::Null,
        )
        .await
    };
    react("bob").await.problem(403, "not_a_member");
    react("root").await.expect(204);
    assert_eq!(filter.take(), [Value::Null; 0]);
    refused(react("ann").await, REFUSED);
}

#[tokio::test]
async fn a_check_sees_a_preview_and_a_report_keeps_it() {
    let (node, filter) = start().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let page = async || ([("content-type", "text/html")], "<title>darn title</title>");
    tokio::spawn(axum::serve(listener, Router::new().fallback(page)).into_future());
    let service = service(&node, "127.0.0.1/32", None);
    tokio::spawn(previews::leader::run(Arc::downgrade(&service)));
    let on = json!({"enabled": true});
    ask(&node, "root", "PUT", "/v1/previews", on).await.expect(204);
    let title =
        async |seq| node.get(&format!("{MESSAGES}/{seq}/previews")).await.json()["previews"][0]["title"].clone();
    say(&node, "ann", &url).await.expect(201);
    until(async || title(1).await != Value::Null).await;
    assert_eq!(title(1).await, "**** title");
    let asked = filter.take().pop().unwrap();
    let about = ["subject", "room", "sender"].map(|field| asked[field].clone());
    assert_eq!(about, ["preview", "hall", "ann"]);

    let report = format!("{MESSAGES}/1/reports");
    let made = ask(&node, "bob", "POST", &report, json!({"reason": "rude"})).await;
    assert!(made.status.is_success(), "{made:?}");
    let reports = node.get("/v1/reports").await.json();
    assert_eq!(reports["reports"][0]["further_texts"], json!(["**** title"]));
}

#[tokio::test]
async fn without_a_check_a_write_reads_nothing_first() {
    let (node, _filter) = start_with_room().await;
    let rows_read = async |key| {
        let (before, path) = (
            node.replica.rows_read.load(Ordering::Relaxed),
            format!("{MESSAGES}/1/reactions/{key}"),
        );
        ask(&node, "ann", "PUT", &path, Value::Null).await.expect(204);
        node.replica.rows_read.load(Ordering::Relaxed) - before
    };
    assert_ne!(rows_read("one").await, 0);
    node.send_empty("DELETE", "/v1/checks/words", &[]).await.expect(204);
    assert_eq!(rows_read("two").await, 0);
}
