//! Tests consumer groups from their members' point of view.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use quorate_service::replica::ReplicaError;
use quorate_state_machine::{Command, Revision, TrimJournal};
use serde_json::{Value, json};

use crate::bus::changes::{ANN, pluck, put, until_waiting};
use crate::harness::{Node, Reply, until, with_timeout};
use crate::streams::room_stream::limits;

const GROUP: &str = "/v1/consumers/mailer";

async fn start() -> Node {
    let node = Node::with_fixtures().await;
    let settings = json!({"events": ["message"], "visibility_ms": 1000, "attempts_max": 2});
    put(&node, GROUP, settings).await;
    node
}

async fn post(node: &Node, verb: &str, body: Value) -> Reply {
    node.post(&format!("{GROUP}/{verb}"), body).await
}

async fn next(node: &Node, body: Value) -> Value {
    post(node, "next", body).await.expect(200).json()["deliveries"].take()
}

async fn ack(node: &Node, deliveries: &Value) {
    post(node, "ack", json!({"ids": pluck(deliveries, "/id")}))
        .await
        .expect(204);
}

fn texts(changes: &Value) -> Vec<Value> {
    pluck(changes, "/data/text")
}

fn proposed(node: &Node, is_it: fn(&Command) -> bool) -> usize {
    let writes = node.replica.writes.lock().unwrap();
    writes.iter().filter(|(envelope, _)| is_it(&envelope.command)).count()
}

#[tokio::test]
async fn a_room_has_one_member_at_a_time_and_unacknowledged_changes_are_redelivered() {
    let node = start().await;
    node.send_messages("hall", &["h1", "h2"]).await;
    node.send_messages("den", &["d1"]).await;
    let (one, other) = (next(&node, json!({"max": 1})).await, next(&node, json!({})).await);
    assert_eq!([texts(&one), texts(&other)], [["h1"], ["d1"]]);
    ack(&node, &other).await;
    node.replica.advance(1000);
    let again = next(&node, json!({})).await;
    assert_eq!(texts(&again), ["h1"]);
    assert_eq!(pluck(&again, "/attempt"), [2]);
    ack(&node, &one).await;
    assert_eq!(next(&node, json!({})).await, json!([]), "the old id is ignored");
    ack(&node, &again).await;
    assert_eq!(texts(&next(&node, json!({})).await), ["h2"]);
    let group = node.get(GROUP).await.json();
    let counted = ["pending", "delivered", "redelivered", "acked"].map(|name| group[name].clone());
    assert_eq!(counted, [1, 4, 1, 2]);
    assert_eq!(node.get("/v1/consumers").await.json(), json!({ "consumers": [group] }));
}

#[tokio::test]
async fn an_extension_delays_the_redelivery_and_a_late_ack_says_so() {
    let node = start().await;
    node.send_messages("hall", &["h1"]).await;
    let ids = pluck(&next(&node, json!({})).await, "/id");
    let extend = async || {
        let body = json!({"ids": ids, "visibility_ms": 600_000});
        post(&node, "extend", body).await.expect(200).json()
    };
    assert_eq!(extend().await, json!({"late": []}));
    node.replica.advance(1000);
    assert_eq!(next(&node, json!({})).await, json!([]));
    node.replica.advance(600_000);
    let again = pluck(&next(&node, json!({})).await, "/id");
    assert_eq!(extend().await, json!({ "late": ids }));
    for (ids, late) in [(&ids, Some("1")), (&again, None)] {
        let reply = post(&node, "ack", json!({ "ids": ids })).await.expect(204);
        assert_eq!(reply.headers.get("x-quorate-late").map(|it| it.to_str().unwrap()), late);
    }
}

#[tokio::test]
async fn deliveries_that_exceed_the_response_budget_do_not_count_as_an_attempt() {
    let node = Node::with_fixtures_and(limits(|limits| limits.answers_bytes_max = 100 << 10)).await;
    put(&node, GROUP, json!({"events": ["message"]})).await;
    let long = "x".repeat(60 << 10);
    node.send_messages("hall", &[&long, &long]).await;
    post(&node, "next", json!({})).await.expect(429);
    assert_eq!(pluck(&next(&node, json!({"max": 1})).await, "/attempt"), [1]);
}

#[tokio::test]
async fn a_key_gets_the_same_deliveries_again_but_only_for_its_caller() {
    let node = start().await;
    let role = r#"{"role":"service"}"#;
    node.send("PATCH", "/v1/users/ann", &[], role).await.expect(200);
    node.send_messages("hall", &["one"]).await;
    let (path, key) = (format!("{GROUP}/next"), ("idempotency-key", "k"));
    let first = node.send("POST", &path, &[key], "").await.json();
    assert_eq!(texts(&first["deliveries"]), ["one"]);
    assert_eq!(node.send("POST", &path, &[key], "").await.json(), first);
    let of_another = node.send("POST", &path, &[key, ANN], "").await.json();
    assert_eq!(of_another, json!({"deliveries": []}));
}

#[tokio::test]
async fn only_one_waiting_member_proposes_to_take_a_delivery() {
    let node = start().await;
    let members = join_all((0..5).map(|_| next(&node, json!({"wait_ms": 60_000}))));
    let (got, ()) = tokio::join!(with_timeout(members), async {
        until_waiting(&node, 5).await;
        node.replica.reads.lock().unwrap().clear();
        // Pause the reads after they have seen the state. If the group's members checked for work concurrently, they
        // would then all find the new message.
        node.replica.hold_reads(true);
        node.send_messages("hall", &["one"]).await;
        until(async || node.replica.reads_waiting.load(Ordering::Relaxed) > 0).await;
        node.replica.hold_reads(false);
        // Wait for six reads: each of the five members checks for work again, and one of them reads the message.
        until(async || node.replica.reads.lock().unwrap().len() >= 6).await;
        node.replica.shutting_down.cancel();
    });
    assert_eq!(got.iter().flat_map(texts).collect::<Vec<_>>(), ["one"]);
    assert_eq!(proposed(&node, |it| matches!(it, Command::TakeDeliveries(_))), 1);
}

#[tokio::test]
async fn a_poll_wakes_when_a_delay_is_over_although_nothing_is_written() {
    let node = start().await;
    node.send_messages("hall", &["one"]).await;
    let ids = pluck(&next(&node, json!({})).await, "/id");
    post(&node, "nack", json!({"ids": ids, "delay_ms": 50}))
        .await
        .expect(204);
    let (again, ()) = tokio::join!(with_timeout(next(&node, json!({"wait_ms": 60_000}))), async {
        until_waiting(&node, 1).await;
        node.replica.set_clock_ahead(50);
    });
    assert_eq!(texts(&again), ["one"]);
}

#[tokio::test]
async fn acknowledgements_share_a_command_and_its_outcome() {
    let node = start().await;
    node.send_messages("hall", &["x"; 10]).await;
    let ids = pluck(&next(&node, json!({})).await, "/id");
    let all = async || join_all(ids.iter().map(|id| post(&node, "ack", json!({ "ids": [id] })))).await;
    node.replica.fail_next_write(ReplicaError::NoLeader);
    for answer in all().await {
        answer.problem(503, "no_leader");
    }
    let by_ann = json!({ "ids": ids }).to_string();
    let path = format!("{GROUP}/ack");
    let (refused, answers) = tokio::join!(node.send("POST", &path, &[ANN], by_ann), all());
    refused.problem(403, "forbidden");
    assert!(answers.iter().all(|answer| answer.status == 204));
    assert_eq!(node.get(GROUP).await.json()["acked"], 10);
    assert_eq!(proposed(&node, |it| matches!(it, Command::AckDeliveries(_))), 3);
}

#[tokio::test]
async fn a_lost_lock_stops_a_member_even_when_there_is_nothing_to_take() {
    let node = start().await;
    for (verb, body) in [("next", "{}"), ("ack", r#"{"ids":["1-1"]}"#)] {
        let (path, guard) = (format!("{GROUP}/{verb}"), ("if-lock", "never;token=1"));
        node.send("POST", &path, &[guard], body).await.problem(412, "lock_lost");
    }
}

#[tokio::test]
async fn a_change_that_fails_too_often_is_a_dead_letter_until_it_is_requeued() {
    let node = start().await;
    node.send_messages("hall", &["bad", "worse"]).await;
    for _ in 0..4 {
        let ids = pluck(&next(&node, json!({"max": 1})).await, "/id");
        post(&node, "nack", json!({"ids": ids, "reason": "no \"tea\""}))
            .await
            .expect(204);
    }
    let first = node.get(&format!("{GROUP}/dead?limit=1")).await.json();
    assert_eq!(texts(&first["dead"]), ["bad"]);
    assert_eq!(
        (&first["dead"][0]["attempts"], &first["dead"][0]["reason"]),
        (&json!(2), &json!("no \"tea\""))
    );
    let cursor = first["next_cursor"].as_str().unwrap();
    let rest = node.get(&format!("{GROUP}/dead?cursor={cursor}")).await.json();
    let named = json!({"positions": pluck(&rest["dead"], "/position")});
    assert_eq!(
        post(&node, "dead/requeue", named).await.json(),
        json!({"requeued": 1, "left": 1})
    );
    assert_eq!(texts(&next(&node, json!({})).await), ["worse"]);
}

#[tokio::test]
async fn deliveries_that_do_not_fit_a_response_follow_as_a_first_attempt() {
    let node = start().await;
    node.send_messages("hall", &["x".repeat(64 << 10).as_str(); 70]).await;
    let first = next(&node, json!({})).await;
    assert_eq!(pluck(&first, "/data/seq"), (1..=64).collect::<Vec<_>>());
    ack(&node, &first).await;
    let rest = next(&node, json!({})).await;
    assert_eq!(pluck(&rest, "/data/seq"), (65..=70).collect::<Vec<_>>());
    assert_eq!(pluck(&rest, "/attempt"), [1; 6]);
}

#[tokio::test]
async fn lost_changes_are_reported_to_a_group_once() {
    let node = start().await;
    node.send_messages("hall", &["forgotten"]).await;
    let sent = node
        .post("/v1/rooms/hall/messages", json!({"text": "too"}))
        .await
        .json();
    let through = Revision(sent["rev"].as_u64().unwrap());
    node.send_messages("hall", &["kept"]).await;
    node.replica.apply_as_root([TrimJournal { through }.into()]);
    let reported = post(&node, "next", json!({})).await.json();
    assert_eq!(reported["lost"]["to"], format!("1.1.{through}"));
    let then = post(&node, "next", json!({})).await.json();
    assert_eq!(then.get("lost"), None);
    assert_eq!(
        [texts(&reported["deliveries"]), texts(&then["deliveries"])].concat(),
        ["kept"]
    );
}

#[tokio::test]
async fn bad_values_cost_no_command() {
    let node = start().await;
    node.replica.writes.lock().unwrap().clear();
    for (verb, body) in [
        ("next", json!({"max": 0})),
        ("next", json!({"max": 1001})),
        ("next", json!({"wait_ms": 60_001})),
        ("ack", json!({"ids": ["7"]})),
        ("ack", json!({"ids": vec!["1-1"; 1001]})),
        ("nack", json!({"ids": [], "delay_ms": 3_600_001})),
        ("nack", json!({"ids": [], "reason": "a\nb"})),
        ("nack", json!({"ids": [], "reason": "x".repeat(1025)})),
        ("dead/requeue", json!({"positions": ["start"]})),
    ] {
        post(&node, verb, body).await.problem(400, "bad_request");
    }
    for body in [
        r#"{"events":[]}"#,
        r#"{"visibility_ms":99}"#,
        r#"{"attempts_max":0}"#,
        r#"{"position":""}"#,
    ] {
        node.send("PUT", GROUP, &[], body).await.problem(400, "bad_request");
    }
    assert_eq!(proposed(&node, |_| true), 0);
}

/// Sends ten messages to `room` and returns the number of state reads meanwhile. Pauses after each message, so that
/// waiting polls have time to check again.
pub(crate) async fn reads_during_sends(node: &Node, room: &str) -> usize {
    let rest = || tokio::time::sleep(Duration::from_millis(300));
    rest().await;
    node.replica.reads.lock().unwrap().clear();
    for _ in 0..10 {
        node.send_messages(room, &["elsewhere"]).await;
        rest().await;
    }
    node.replica.reads.lock().unwrap().len()
}

#[tokio::test(start_paused = true)]
async fn unwanted_writes_cost_waiting_polls_nothing() {
    let node = Node::with_fixtures().await;
    let filters = [
        json!({"room": "den"}),
        json!({"events": ["record"]}),
        json!({"room": "hall", "events": ["pin"]}),
    ];
    for (n, filter) in filters.into_iter().enumerate() {
        put(&node, &format!("/v1/consumers/g{n}"), filter).await;
    }
    let member = async |n| {
        let path = format!("/v1/consumers/g{n}/next");
        node.post(&path, json!({"wait_ms": 60_000})).await.json()["deliveries"].take()
    };
    let reader = async |query| node.get(&format!("/v1/changes?wait_ms=60000&{query}")).await.json()["changes"].take();
    let polls = async {
        let readers = join_all(["room=den", "events=record,pin"].map(reader));
        let (members, readers) = tokio::join!(join_all((0..3).map(member)), readers);
        members.into_iter().chain(readers).map(|got| got[0]["event"].clone())
    };
    let (events, ()) = tokio::join!(with_timeout(polls), async {
        until_waiting(&node, 5).await;
        assert_eq!(reads_during_sends(&node, "hall").await, 0);
        node.send_messages("den", &["wanted"]).await;
        put(&node, "/v1/records/stock/tea", json!({"value": 1})).await;
        node.send_empty("PUT", "/v1/rooms/hall/messages/1/pin", &[])
            .await
            .expect(204);
    });
    assert_eq!(
        events.collect::<Vec<_>>(),
        ["message", "record", "pin", "message", "record"]
    );
}

#[tokio::test(start_paused = true)]
async fn a_waiting_member_follows_new_settings() {
    let node = Node::with_fixtures().await;
    put(&node, GROUP, json!({"room": "den"})).await;
    let (got, ()) = tokio::join!(with_timeout(next(&node, json!({"wait_ms": 60_000}))), async {
        until_waiting(&node, 1).await;
        put(&node, GROUP, json!({"room": "hall"})).await;
        assert_eq!(reads_during_sends(&node, "den").await, 0);
        node.send_messages("hall", &["wanted now"]).await;
    });
    assert_eq!(texts(&got), ["wanted now"]);
}

#[tokio::test(start_paused = true)]
async fn a_poll_that_ends_empty_has_moved_past_unwanted_changes() {
    let node = Node::with_fixtures().await;
    let (page, ()) = tokio::join!(node.get("/v1/changes?wait_ms=10000&room=den"), async {
        until_waiting(&node, 1).await;
        reads_during_sends(&node, "hall").await;
    });
    assert_eq!(
        page.json()["position"],
        node.get("/v1/changes").await.json()["position"]
    );
}
