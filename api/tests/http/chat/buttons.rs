//! Tests who may press a button, who gets the press, and when it goes.

use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::feeds::user_feed::{FeedEventBody, GetFeedByRooms};
use quorate_state_machine::pruning::Pass;
use quorate_state_machine::{Caller, Position, Query, Revision, RoomId, SpaceId, TrimJournal, UserId, View, query};
use serde_json::{Value, json};

use crate::accounts::erasure::finish_erasures;
use crate::bus::changes::pluck;
use crate::harness::{Node, Reply, ask};

const MESSAGES: &str = "/v1/rooms/den/messages";
const QUESTION: &str = "/v1/rooms/den/messages/1";

pub(crate) fn buttons() -> Value {
    json!([
        {"id": "yes", "label": "Approve", "style": "primary"},
        {"id": "to", "label": "Region", "options": [{"id": "eu", "label": "Europe"}]},
    ])
}

async fn succeed(node: &Node, who: &str, method: &str, path: &str, body: Value) -> Reply {
    let reply = ask(node, who, method, path, body).await;
    assert!(reply.status.is_success(), "{method} {path}: {reply:?}");
    reply
}

async fn get(node: &Node, who: &str, path: &str) -> Value {
    succeed(node, who, "GET", path, Value::Null).await.json()
}

async fn press(node: &Node, who: &str, seq: u64) -> Reply {
    let path = format!("{MESSAGES}/{seq}/presses");
    ask(node, who, "POST", &path, json!({"button": "yes"})).await
}

async fn position(node: &Node) -> String {
    let overview = get(node, "bob", "/v1/overview").await;
    overview["position"].as_str().unwrap().to_owned()
}

/// The bots bob and cy are in `den` with ann, and each has a group. Bob sends a question. Returns the position after it.
async fn asked() -> (Node, String) {
    let node = Node::with_fixtures().await;
    node.post("/v1/users", json!({"user": "cy"})).await.expect(201);
    for bot in ["bob", "cy"] {
        let (user, member) = (format!("/v1/users/{bot}"), format!("/v1/rooms/den/members/{bot}"));
        succeed(&node, "root", "PATCH", &user, json!({"bot": true})).await;
        succeed(&node, "root", "PUT", &member, Value::Null).await;
    }
    let question = json!({"text": "Deploy?", "buttons": buttons()});
    succeed(&node, "bob", "POST", MESSAGES, question).await;
    for bot in ["bob", "cy"] {
        succeed(&node, bot, "PUT", &format!("/v1/consumers/{bot}"), json!({})).await;
    }
    let position = position(&node).await;
    (node, position)
}

async fn events_in_feed(node: &Node, who: &str, position: &str, name: &str) -> Vec<Value> {
    let page = get(node, who, &format!("/v1/sync?position={position}&wait_ms=0")).await;
    let events = page["events"].as_array().unwrap().iter();
    let wanted = events.filter(|it| it["event"] == name);
    wanted.map(|it| it["data"].clone()).collect()
}

async fn deliveries(node: &Node, bot: &str) -> Value {
    let path = format!("/v1/consumers/{bot}/next");
    succeed(node, bot, "POST", &path, json!({})).await.json()["deliveries"].take()
}

fn rows(node: &Node) -> Vec<(Vec<u8>, Vec<u8>)> {
    node.replica.state().scan(&[], &[0xff; 16], false, usize::MAX).unwrap()
}

fn stored_presses(node: &Node) -> usize {
    let is_press = |key: &[u8]| matches!(Key::decode(key), Some((_, Key::Press(_))));
    rows(node).iter().filter(|(key, _)| is_press(key)).count()
}

fn stores(node: &Node, text: &str) -> bool {
    let holds = |value: &[u8]| value.windows(text.len()).any(|it| it == text.as_bytes());
    rows(node).iter().any(|(_, value)| holds(value))
}

#[tokio::test]
async fn a_press_reaches_the_author_and_services_once_and_nobody_else() {
    let (node, position) = asked().await;
    let question = get(&node, "ann", QUESTION).await;
    assert_eq!(question["buttons"], buttons());
    let (path, body) = (format!("{QUESTION}/presses"), json!({"button": "to", "option": "eu"}));
    for _ in 0..2 {
        let headers = [("x-quorate-user", "ann"), ("idempotency-key", "once")];
        node.send("POST", &path, &headers, body.to_string()).await.expect(204);
    }

    let presses = events_in_feed(&node, "bob", &position, "press").await;
    let expected = json!({
        "room": "den", "seq": 1, "rev": presses[0]["rev"], "message_rev": question["rev"], "button": "to",
        "option": "eu", "user": "ann", "user_id": 1, "pressed_at": presses[0]["pressed_at"],
    });
    assert_eq!(presses, [expected]);
    assert_eq!(pluck(&deliveries(&node, "bob").await, "/data"), presses);
    let changes = get(&node, "root", &format!("/v1/changes?position={position}&room=den")).await;
    assert_eq!(pluck(&changes["changes"], "/data"), presses);

    assert_eq!(deliveries(&node, "cy").await, json!([]));
    for other in ["ann", "cy"] {
        assert!(events_in_feed(&node, other, &position, "press").await.is_empty());
    }
    assert_eq!(get(&node, "ann", QUESTION).await, question);
}

#[tokio::test]
async fn an_edit_keeps_replaces_or_removes_the_buttons() {
    let (node, position) = asked().await;
    let other = json!([{"id": "undo", "label": "Undo"}]);
    for (patch, shown, status) in [
        (json!({"text": "Deploy now?"}), buttons(), 204),
        (json!({"buttons": other}), other, 409),
        (json!({"buttons": []}), json!([]), 409),
    ] {
        succeed(&node, "bob", "PATCH", QUESTION, patch).await;
        let edits = events_in_feed(&node, "ann", &position, "edit").await;
        assert_eq!(edits.last().unwrap()["buttons"], shown);
        press(&node, "ann", 1).await.expect(status);
    }
    assert_eq!(get(&node, "ann", QUESTION).await.get("buttons"), None);
    assert!(!stores(&node, "Europe"));
}

#[tokio::test]
async fn only_those_who_may_write_can_press() {
    let (node, _) = asked().await;
    succeed(&node, "root", "PATCH", "/v1/rooms/den", json!({"slow_ms": 60_000})).await;
    for _ in 0..2 {
        press(&node, "cy", 1).await.expect(204);
    }
    succeed(&node, "root", "PATCH", "/v1/rooms/den", json!({"send": "moderators"})).await;
    assert_eq!(
        press(&node, "cy", 1).await.problem(403, "forbidden")["cause"],
        "read_only"
    );
    succeed(&node, "root", "PUT", "/v1/rooms/den/archive", Value::Null).await;
    press(&node, "root", 1).await.problem(403, "forbidden");
    assert_eq!(stored_presses(&node), 2);
}

#[tokio::test]
async fn buttons_are_bounded_and_are_never_dropped_silently() {
    let node = Node::with_fixtures().await;
    let many = |count| Value::from_iter((0..count).map(|n: u32| json!({"id": n.to_string(), "label": "x"})));
    let list = |id, count| json!({"id": id, "label": "x", "options": many(count)});
    let longest = json!([{"id": "i".repeat(100), "label": "x".repeat(200)}]);
    for buttons in [many(10), json!([list("a", 25), list("b", 25)]), longest] {
        let message = json!({"text": "t", "buttons": buttons});
        node.post(MESSAGES, message).await.expect(201);
    }
    for buttons in [
        many(11),
        json!([list("a", 25), list("b", 26)]),
        json!([list("a", 0)]),
        json!([list("a", 1), list("a", 1)]),
        json!([{"id": "i".repeat(101), "label": "x"}]),
        json!([{"id": "a b", "label": "x"}]),
        json!([{"id": "a", "label": "x".repeat(201)}]),
        json!([{"id": "a", "label": " "}]),
        json!([{"id": "a", "label": "x\ny"}]),
        json!([{"id": "a", "label": "x", "style": "loud"}]),
        json!([{"id": "a", "label": "x", "url": "https://example.org"}]),
    ] {
        let message = json!({"text": "t", "buttons": buttons});
        node.post(MESSAGES, message.clone()).await.problem(400, "bad_request");
        ask(&node, "root", "PATCH", QUESTION, message).await.expect(400);
    }
    let message = json!({"text": "t", "buttons": many(1)});
    let forward = json!({"original": {"room": "den", "seq": 1}, "comment": message});
    for (method, path, body) in [
        ("POST", "/v1/rooms/den/messages/batch", json!({"messages": [message]})),
        ("POST", "/v1/rooms/den/forwards", forward),
        ("PUT", "/v1/me/scheduled/a", json!({"room": "den", "message": message})),
        (
            "POST",
            MESSAGES,
            json!({"text": "", "streaming": true, "buttons": many(1)}),
        ),
    ] {
        let problem = ask(&node, "ann", method, path, body).await.problem(400, "bad_request");
        assert!(problem["detail"].as_str().unwrap().contains("buttons"), "{problem}");
    }
}

#[tokio::test]
async fn only_an_import_sets_the_assistant_and_its_buttons_reach_the_sender() {
    let (node, position) = asked().await;
    let (at, name) = ("2020-01-01T00:00:00Z", "Tea)\n@room");
    let plain = json!({"text": "a", "sender": "cy", "sent_at": at});
    let copy = json!({"text": "b", "sender": "bob", "sent_at": at, "assistant": name, "buttons": buttons()});
    let batch = format!("{MESSAGES}/batch");
    for (who, message, status) in [
        ("ann", json!({"text": "t", "assistant": "Tea"}), 400),
        ("ann", json!({"text": "t", "sent_at": at, "assistant": "Tea"}), 403),
        ("ann", json!({"text": "t", "sent_at": at, "buttons": buttons()}), 403),
        ("root", json!({"text": "t", "sent_at": at, "assistant": "()"}), 400),
    ] {
        let body = json!({"messages": [message]});
        ask(&node, who, "POST", &batch, body).await.expect(status);
    }
    node.post(MESSAGES, json!({"text": "t", "assistant": "Tea"}))
        .await
        .expect(400);
    succeed(&node, "root", "POST", &batch, json!({"messages": [plain, copy]})).await;
    for (seq, expected) in [(2, json!([null, null])), (3, json!(["Tea room", buttons()]))] {
        let message = get(&node, "ann", &format!("{MESSAGES}/{seq}")).await;
        assert_eq!(json!([message["assistant"], message["buttons"]]), expected);
    }
    assert!(press(&node, "ann", 3).await.status.is_success());
    assert_eq!(events_in_feed(&node, "bob", &position, "press").await.len(), 1);
}

#[tokio::test]
async fn only_an_import_marks_a_message_as_interrupted() {
    let (node, _) = asked().await;
    let half = json!({"text": "Half", "sender": "bob", "sent_at": "2020-01-01T00:00:00Z", "interrupted": true});
    let (batch, plain) = (format!("{MESSAGES}/batch"), json!({"text": "t", "interrupted": true}));
    node.post(MESSAGES, plain.clone()).await.expect(400);
    node.post(&batch, json!({"messages": [plain]})).await.expect(400);
    ask(&node, "ann", "POST", &batch, json!({"messages": [half]}))
        .await
        .expect(403);
    succeed(&node, "root", "POST", &batch, json!({"messages": [half]})).await;
    let path = format!("{MESSAGES}/2");
    let state = async || {
        let message = get(&node, "ann", &path).await;
        json!([message["streaming"], message["interrupted"]])
    };
    assert_eq!(state().await, json!([false, true]));
    succeed(
        &node,
        "bob",
        "PATCH",
        &path,
        json!({"text": "Whole", "streaming": false}),
    )
    .await;
    assert_eq!(state().await, json!([false, null]));
}

#[tokio::test]
async fn labels_and_presses_go_with_their_message_and_presses_with_their_user() {
    for (path, keeps_labels) in [
        (QUESTION, false),
        ("/v1/users/bob?erase=true", false),
        ("/v1/users/ann?erase=true", true),
    ] {
        let (node, position) = asked().await;
        press(&node, "ann", 1).await.expect(204);
        succeed(&node, "root", "DELETE", path, Value::Null).await;
        finish_erasures(&node);
        assert_eq!(
            (stored_presses(&node), stores(&node, "Europe")),
            (0, keeps_labels),
            "{path}"
        );
        let changes = get(&node, "root", &format!("/v1/changes?position={position}&events=press")).await;
        assert_eq!(pluck(&changes["changes"], "/gone"), [true], "{path}");
    }
}

#[tokio::test]
async fn a_press_is_pruned_when_the_journal_has_passed_it() {
    let (node, position) = asked().await;
    for _ in 0..3 {
        press(&node, "ann", 1).await.expect(204);
    }
    let second = &events_in_feed(&node, "bob", &position, "press").await[1];
    let through = Revision(second["rev"].as_u64().unwrap());
    node.replica.apply_as_root([TrimJournal { through }.into()]);
    let step = Pass::default().step(&node.replica.state(), SpaceId::MAIN, 0).unwrap();
    node.replica.apply_as_root([step.unwrap().into()]);
    assert_eq!(stored_presses(&node), 1);
}

/// Presses that are gone fill no page, and must not hide the later ones.
#[tokio::test]
async fn an_author_who_was_away_for_long_gets_the_presses_that_remain() {
    let (node, start) = asked().await;
    let question = json!({"text": "And this?", "buttons": buttons()});
    succeed(&node, "bob", "POST", MESSAGES, question).await;
    for seq in [1; 257].into_iter().chain([2]) {
        press(&node, "ann", seq).await.expect(204);
    }
    succeed(&node, "bob", "DELETE", QUESTION, Value::Null).await;
    let end: Position = position(&node).await.parse().unwrap();
    let (mut after, mut seqs) = (start.parse().unwrap(), Vec::new());
    while after != end {
        let question = GetFeedByRooms {
            user: UserId(2),
            after,
            through: end.revision,
            rooms: &[RoomId(2)],
        };
        let mut asked = Query {
            space: SpaceId::MAIN,
            caller: Caller::User("bob".to_owned()),
            question,
        };
        let page = query(&node.replica.state(), &mut asked).unwrap().answer.unwrap();
        seqs.extend(page.news.into_iter().filter_map(|event| match event.body {
            FeedEventBody::Press(press) => Some(press.seq.0),
            _ => None,
        }));
        after = page.next;
    }
    assert_eq!(seqs, [2]);
}
