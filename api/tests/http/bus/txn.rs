//! Tests transactions. Operations respond as they do alone, either all or none are applied, and limits count every
//! operation.

use serde_json::{Value, json};

use crate::contract;
use crate::conventions::openapi::operations;
use crate::harness::{Node, Reply};
use crate::streams::room_stream::{Stream, limits};

const TEA: &str = "/v1/records/stock/tea";
const HALL: &str = "/v1/rooms/hall/messages";

fn op(method: &str, path: &str, body: Value) -> Value {
    match body {
        Value::Null => json!({"method": method, "path": path}),
        body => json!({"method": method, "path": path, "body": body}),
    }
}

fn stock(left: u64) -> Value {
    op("PUT", TEA, json!({ "value": left }))
}

fn say(text: &str) -> Value {
    op("POST", HALL, json!({ "text": text }))
}

async fn txn(node: &Node, headers: &[(&str, &str)], txn: Value) -> Reply {
    node.send("POST", "/v1/txn", headers, txn.to_string()).await
}

async fn make_a_service(node: &Node, user: &str) {
    let path = format!("/v1/users/{user}");
    node.send("PATCH", &path, &[], r#"{"role":"service"}"#)
        .await
        .expect(200);
}

async fn texts(node: &Node) -> Vec<Value> {
    let page = node.get(HALL).await.expect(200).json();
    page["messages"]
        .as_array()
        .unwrap()
        .iter()
        .map(|message| message["text"].clone())
        .collect()
}

#[track_caller]
fn assert_detail_starts_with(problem: &Value, part: &str) {
    assert!(problem["detail"].as_str().unwrap().starts_with(part), "{problem}");
}

#[tokio::test]
async fn the_conditions_choose_the_branch() {
    let node = Node::with_fixtures().await;
    let first = txn(&node, &[], json!({"then": [stock(12)]})).await.expect(200).json();
    let sell =
        json!({"if": [{"path": TEA, "rev": first["rev"]}], "then": [stock(11), say("sold")], "else": [say("late")]});
    let proposed = node.replica.writes.lock().unwrap().len();
    let sold = txn(&node, &[], sell.clone()).await.expect(200).json();
    assert_eq!(node.replica.writes.lock().unwrap().len(), proposed + 1);
    assert_eq!(
        (&sold["succeeded"], &sold["rev"]),
        (&json!(true), &sold["results"][1]["body"]["rev"])
    );
    assert_eq!(
        sold["results"][0],
        json!({"status": 200, "body": node.get(TEA).await.json()})
    );

    let late = txn(&node, &[], sell).await.expect(200).json();
    assert_eq!(
        (&late["succeeded"], &late["results"][0]["status"]),
        (&json!(false), &json!(201))
    );
    assert_eq!(texts(&node).await, ["sold", "late"]);
    assert_eq!(node.get(TEA).await.json()["value"], 11);
}

#[tokio::test]
async fn a_condition_compares_the_revision_that_a_read_shows() {
    let node = Node::with_fixtures().await;
    let lock = op("PUT", "/v1/locks/l", json!({"owner": "o", "ttl_ms": 1000}));
    let spaced = op("PUT", "/v1/records/c/a%20b", json!({"value": 1}));
    txn(&node, &[], json!({"then": [spaced, say("one"), lock]}))
        .await
        .expect(200);
    let holds = async |condition: Value| {
        let outcome = txn(&node, &[], json!({"if": [condition], "then": []})).await;
        outcome.expect(200).json()["succeeded"].as_bool().unwrap()
    };
    let message = format!("{HALL}/1");
    for path in [
        "/v1/records/c/a%20b",
        "/v1/users/ann",
        "/v1/rooms/den",
        &message,
        "/v1/locks/l",
    ] {
        let rev = node.get(path).await.expect(200).json()["rev"].as_u64().unwrap();
        assert!(holds(json!({"path": path, "rev": rev})).await, "{path}");
        assert!(!holds(json!({"path": path, "rev": rev + 1})).await, "{path}");
        assert!(!holds(json!({"path": path, "absent": true})).await, "{path}");
        assert!(
            holds(json!({"path": format!("{path}9"), "absent": true})).await,
            "{path}"
        );
    }
}

/// Returns one operation of each kind, in an order in which all succeed when ann sends them.
fn one_of_each() -> Vec<Value> {
    let in_room = |method, rest: &str, body| op(method, &format!("/v1/rooms/new{rest}"), body);
    let none = || Value::Null;
    let mut all = vec![
        op("POST", "/v1/users", json!({"user": "eve"})),
        op("PATCH", "/v1/users/eve", json!({"display_name": "Eve"})),
        op("POST", "/api/users", json!({"user": "kim"})),
        op("PATCH", "/api/users/kim", json!({"display_name": "Kim"})),
        op("POST", "/v1/rooms", json!({"room": "new", "kind": "group"})),
        in_room("PATCH", "", json!({"title": "New"})),
        in_room("POST", "/messages", json!({"text": "one"})),
        in_room(
            "POST",
            "/messages/batch",
            json!({"messages": [{"text": "two"}, {"text": "three"}]}),
        ),
        in_room("PATCH", "/messages/1", json!({"text": "uno"})),
        in_room("DELETE", "/messages/2", none()),
        in_room("POST", "/messages/3/reports", json!({"reason": "rude"})),
        in_room("PUT", "/settings", json!({"muted": true})),
        in_room("POST", "/redactions", json!({"sender": "bob"})),
        op("PUT", "/v1/direct/bob", none()),
        op("PUT", "/v1/me/notifications", json!({"level": "all"})),
        op(
            "POST",
            "/v1/users/eve/identities",
            json!({"issuer": "idp", "subject": "eve"}),
        ),
        op("DELETE", "/v1/users/eve/identities?issuer=idp&subject=eve", none()),
        op("PUT", "/v1/users/eve/imported", json!({"email": "eve@example.org"})),
    ];
    for (path, body) in [
        ("/v1/rooms/new/members/bob", none()),
        ("/v1/rooms/new/messages/1/reactions/tea", none()),
        ("/v1/rooms/new/messages/1/pin", none()),
        ("/v1/rooms/new/invitations/eve", none()),
        ("/v1/rooms/new/bans/eve", json!({"reason": "rude"})),
        ("/v1/me/blocked/eve", none()),
        ("/v1/me/data/theme", json!({"value": "dark"})),
        ("/v1/me/devices/phone/push", json!({"url": "https://hook.invalid/a"})),
        (TEA, json!({"value": 1, "ttl_ms": 1000})),
        (
            "/v1/services/orders/a",
            json!({"address": "a.invalid:1", "ttl_ms": 1000}),
        ),
        ("/v1/elections/billing/candidates/a", json!({"ttl_ms": 1000})),
    ] {
        all.extend([op("PUT", path, body), op("DELETE", path, none())]);
    }
    all.extend([
        op(
            "PUT",
            "/v1/locks/l",
            json!({"owner": "o", "ttl_ms": 1000, "mode": "shared"}),
        ),
        op("DELETE", "/v1/locks/l?force=true&reason=test", none()),
    ]);
    all
}

#[tokio::test]
async fn every_allowed_operation_responds_as_it_does_alone_and_is_replayed() {
    let (together, ann) = (Node::with_fixtures().await, [("x-quorate-user", "ann")]);
    together
        .send("PATCH", "/v1/users/ann", &[], r#"{"role":"admin"}"#)
        .await
        .expect(200);
    let held = together
        .send("PUT", "/v1/locks/held", &ann, r#"{"owner":"o","ttl_ms":1000}"#)
        .await;
    together.send_messages("hall", &["rude"]).await;
    together
        .post(&format!("{HALL}/1/reports"), json!({"reason": "rude"}))
        .await
        .expect(202);
    let report = together.get("/v1/reports").await.json()["reports"][0]["report"].clone();
    let mut steps = one_of_each();
    steps.push(op(
        "POST",
        "/v1/locks/held/renew",
        json!({"token": held.json()["token"]}),
    ));
    steps.push(op("DELETE", &format!("/v1/reports/{report}"), Value::Null));

    let alone = Node::with_replica(together.replica.fork(), limits(|_| ()));
    let document = contract::document().await;
    let mut untried = operations(document);
    untried.retain(|(_, _, operation)| operation["x-quorate-in-transactions"] == true);
    let mut expected = Vec::new();
    for step in &steps {
        let (method, path) = (step["method"].as_str().unwrap(), step["path"].as_str().unwrap());
        let reply = alone
            .send(
                method,
                path,
                &ann,
                step.get("body").map_or(String::new(), Value::to_string),
            )
            .await;
        assert!(reply.status.is_success(), "{step}: {reply:?}");
        expected.push(match reply.body.is_empty() {
            true => json!({"status": reply.status.as_u16()}),
            false => json!({"status": reply.status.as_u16(), "body": reply.json()}),
        });
        let (route, _) = contract::route_of(document, path).unwrap();
        untried.retain(|(other, pattern, _)| (other.as_str(), *pattern) != (method, route));
    }
    assert_eq!(untried, []);

    let keyed = [ann[0], ("idempotency-key", "k")];
    let first = txn(&together, &keyed, json!({ "then": steps })).await.expect(200);
    assert_eq!(first.json()["results"], json!(expected));
    let again = txn(&together, &keyed, json!({ "then": steps })).await.expect(200);
    assert_eq!(again.header("idempotency-replayed"), "true");
    assert_eq!(again.header("x-quorate-position"), first.header("x-quorate-position"));
    let statuses = |reply: &Reply| -> Vec<Value> {
        reply.json()["results"]
            .as_array()
            .unwrap()
            .iter()
            .map(|result| result["status"].clone())
            .collect()
    };
    assert_eq!(
        (statuses(&again), &again.json()["rev"]),
        (statuses(&first), &first.json()["rev"])
    );
}

#[tokio::test]
async fn a_refused_operation_is_named_and_undoes_the_others() {
    let node = Node::with_fixtures().await;
    make_a_service(&node, "bob").await;
    let before = node.replica.state();
    let nowhere = op("POST", "/v1/rooms/nowhere/messages", json!({"text": "x"}));
    let refused = txn(&node, &[], json!({"then": [stock(1), say("a"), nowhere]})).await;
    assert_detail_starts_with(&refused.problem(404, "not_found"), "then[2]: ");
    let den = op("POST", "/v1/rooms/den/messages", json!({"text": "x"}));
    let otherwise = json!({"if": [{"path": "/v1/users/ann", "absent": true}], "then": [], "else": [say("a"), den]});
    let refused = txn(&node, &[("x-quorate-user", "bob")], otherwise).await;
    assert_detail_starts_with(&refused.problem(403, "not_a_member"), "else[1]: ");
    // A malformed operation is refused even in the branch that would not run.
    let bad = txn(
        &node,
        &[],
        json!({"then": [say("a")], "else": [op("POST", HALL, json!({"txet": "x"}))]}),
    )
    .await;
    assert_detail_starts_with(&bad.problem(400, "bad_request"), "else[0]: ");
    let bad = txn(&node, &[], json!({"if": [{"path": "/v1/users", "rev": 1}], "then": []})).await;
    assert_detail_starts_with(&bad.problem(400, "bad_request"), "if[0]: ");
    assert!(node.replica.state() == before);
}

#[tokio::test]
async fn a_lock_is_granted_at_once_or_refused_and_is_never_abandoned() {
    let node = Node::new();
    let take = |owner: &str| op("PUT", "/v1/locks/l", json!({"owner": owner, "ttl_ms": 1000}));
    txn(&node, &[], json!({"then": [take("ann")], "else": [take("bob")]}))
        .await
        .expect(200);
    let refused = txn(&node, &[], json!({"then": [stock(1), take("eve")]})).await;
    let refused = refused.problem(409, "lock_held");
    assert_detail_starts_with(&refused, "then[1]: ");
    assert_eq!(refused["holders"][0]["owner"], "ann");
    tokio::task::yield_now().await;
    assert_eq!(node.replica.writes.lock().unwrap().len(), 2);
}

#[tokio::test]
async fn streams_deliver_each_operation_as_a_separate_change() {
    let (node, ann) = (Node::with_fixtures().await, [("x-quorate-user", "ann")]);
    let of_room = Stream::open(&node, "/v1/rooms/den/stream", &ann).await;
    let of_all = Stream::open(&node, "/v1/stream", &ann).await;
    let send = |text| op("POST", "/v1/rooms/den/messages", json!({ "text": text }));
    let edit = op("PATCH", "/v1/rooms/den/messages/1", json!({"text": "uno"}));
    let done = txn(&node, &[], json!({"then": [send("one"), stock(1), send("two"), edit]})).await;
    let done = done.expect(200).json();
    for mut stream in [of_room, of_all] {
        let events = stream.take(3).await;
        let received: Vec<_> = events
            .iter()
            .map(|it| (it.event.as_str(), it.data["seq"].as_u64().unwrap()))
            .collect();
        assert_eq!(received, [("message", 1), ("message", 2), ("edit", 1)]);
        assert_eq!(events[1].data["rev"], done["results"][2]["body"]["rev"]);
        assert_eq!(events[2].data["rev"], done["rev"]);
    }
}

#[tokio::test]
async fn the_key_covers_every_part() {
    let node = Node::with_fixtures().await;
    let key = [("idempotency-key", "k")];
    let whole = json!({"then": [stock(1), say("once")]});
    let first = txn(&node, &key, whole.clone()).await.expect(200);
    assert_eq!(txn(&node, &key, whole).await.json(), first.json());
    let other = json!({"then": [stock(1), say("once")], "else": [say("never")]});
    txn(&node, &key, other).await.problem(422, "idempotency_mismatch");
    assert_eq!(texts(&node).await, ["once"]);
}

#[tokio::test]
async fn each_operation_counts_against_the_rate() {
    let config = limits(|limits| (limits.user_requests_per_s, limits.user_requests_burst) = (1, 100));
    let (node, ann) = (Node::with_fixtures_and(config).await, [("x-quorate-user", "ann")]);
    make_a_service(&node, "ann").await;
    let many = json!({"then": vec![say("x"); 90]});
    let first = txn(&node, &ann, many.clone()).await.expect(200);
    let left = first.header("ratelimit").split(['=', ';']).nth(2).unwrap();
    assert!((10..50).contains(&left.parse::<u32>().unwrap()), "{left}");
    txn(&node, &ann, many).await.problem(429, "rate_limited");
    assert_eq!(node.get("/v1/rooms/hall").await.json()["last_seq"], 90);
}

#[tokio::test]
async fn nothing_is_applied_if_the_response_exceeds_the_budget() {
    let node = Node::with_fixtures_and(limits(|limits| limits.answers_bytes_max = 100 << 10)).await;
    txn(&node, &[], json!({"then": vec![say("x"); 128]}))
        .await
        .problem(429, "overloaded");
    for _ in 0..2 {
        txn(&node, &[], json!({"then": vec![say("x"); 64]})).await.expect(200);
    }
    assert_eq!(node.get("/v1/rooms/hall").await.json()["last_seq"], 128);
}
