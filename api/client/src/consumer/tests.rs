//! Tests of `Consumer` against a fake node.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json as value};
use tokio::sync::Notify;

use super::*;
use crate::Options;
use crate::testing::{FakeNode, Received, Reply, json, problem};
use crate::wire::Nack;

const SECOND: Duration = Duration::from_secs(1);

/// Builds a delivery whose room is the first letter of its id.
fn delivery(id: &str, attempt: u32) -> Value {
    value!({"id": id, "attempt": attempt, "position": "1.1.1", "event": "message", "room": id[..1], "data": {}})
}

fn deliveries(ids: &[&str], attempt: u32) -> Vec<Delivery> {
    let read = |id: &&str| serde_json::from_value(delivery(id, attempt)).unwrap();
    ids.iter().map(read).collect()
}

fn batch(ids: &[&str]) -> Reply {
    let deliveries: Vec<Value> = ids.iter().map(|id| delivery(id, 1)).collect();
    json(200, value!({ "deliveries": deliveries }))
}

fn group(visibility_ms: u64) -> Reply {
    json(
        200,
        value!({"group": "g", "visibility_ms": visibility_ms, "attempts_max": 3, "rev": 1, "position": "1.1.1",
                "behind": 0, "pending": 0, "dead": 0, "dropped": 0, "delivered": 0, "redelivered": 0, "acked": 0}),
    )
}

/// Starts a fake node on which `next(n)` answers the nth request for deliveries.
async fn node(next: impl Fn(usize) -> Reply + Send + Sync + 'static) -> FakeNode {
    node_with(next, |_| Reply::Whole(204, Vec::new(), String::new())).await
}

/// Like `node`, but `respond(n)` answers the nth `ack` or `nack`.
async fn node_with(
    next: impl Fn(usize) -> Reply + Send + Sync + 'static,
    respond: impl Fn(usize) -> Reply + Send + Sync + 'static,
) -> FakeNode {
    let (polls, receipts) = (AtomicUsize::new(0), AtomicUsize::new(0));
    FakeNode::start(move |request, _| match request.path.as_str() {
        "/v1/consumers/g" => group(600_000),
        "/v1/consumers/g/next" => next(polls.fetch_add(1, Ordering::SeqCst)),
        path if path.ends_with("ack") => respond(receipts.fetch_add(1, Ordering::SeqCst)),
        _ => Reply::Whole(204, Vec::new(), String::new()),
    })
    .await
}

fn consumer(node: &FakeNode) -> Consumer {
    Consumer::new(&Client::new(&[&node.url], Options::default()).unwrap(), "g")
}

fn asked(node: &FakeNode, verb: &str) -> Vec<Received> {
    let all = node.received().into_iter();
    all.filter(|request| request.path.ends_with(verb)).collect()
}

fn acked(node: &FakeNode) -> Vec<String> {
    let ids = |request: Received| {
        serde_json::from_str::<crate::wire::Acknowledge>(&request.body)
            .unwrap()
            .ids
    };
    asked(node, "/ack").into_iter().flat_map(ids).collect()
}

#[tokio::test]
async fn a_slow_room_keeps_its_order_and_holds_no_other_back() {
    let node = node(|poll| match poll {
        0 => batch(&["a1", "a2"]),
        _ => batch(&["b1"]),
    })
    .await;
    let (handled, b_is_done) = (&Mutex::new(Vec::new()), &Notify::new());
    let handle = |delivery: Delivery| async move {
        match delivery.id.as_str() {
            "a1" => b_is_done.notified().await,
            "b1" => b_is_done.notify_one(),
            _ => {}
        }
        handled.lock().unwrap().push(delivery.id);
        Ok::<_, String>(())
    };
    let consumer = consumer(&node).count(3);
    consumer.run(handle, drop, std::future::pending()).await.unwrap();
    assert_eq!(*handled.lock().unwrap(), ["b1", "a1", "a2"]);
    assert_eq!(acked(&node), ["b1", "a1", "a2"]);
    let polls: Vec<String> = asked(&node, "/next").into_iter().map(|poll| poll.body).collect();
    assert_eq!(polls, [r#"{"max":3,"wait_ms":20000}"#, r#"{"max":1,"wait_ms":20000}"#]);
}

#[tokio::test]
async fn an_error_nacks_the_rest_of_the_room_and_a_stop_drains_the_others() {
    let node = node(|poll| match poll {
        0 => batch(&["a1", "a2", "a3", "b1", "b2"]),
        _ => Reply::Silence,
    })
    .await;
    let (handled, stop) = (&Mutex::new(Vec::new()), &Notify::new());
    let handle = |delivery: Delivery| async move {
        stop.notify_one();
        handled.lock().unwrap().push(delivery.id.clone());
        if delivery.id == "a2" { Err("no\nmail") } else { Ok(()) }
    };
    consumer(&node).run(handle, drop, stop.notified()).await.unwrap();
    assert!(!handled.lock().unwrap().contains(&"a3".to_owned()));
    let mut acked = acked(&node);
    acked.sort();
    assert_eq!(acked, ["a1", "b1", "b2"]);
    let nacks: Vec<String> = asked(&node, "/nack").into_iter().map(|nack| nack.body).collect();
    assert_eq!(nacks, [r#"{"ids":["a2"],"delay_ms":1000,"reason":"no mail"}"#]);
}

#[tokio::test]
async fn a_poll_keeps_its_key_through_an_outage_and_a_refusal_ends_the_member() {
    let node = node(|poll| match poll {
        0 => Reply::Close,
        // This refusal does not show whether the first attempt was applied, so the call's outcome is unknown.
        1 => json(400, problem(400, "bad_request", "not_applied")),
        2 => json(
            200,
            value!({"deliveries": [], "lost": {"from": "1.1.1", "to": "1.1.9"}}),
        ),
        _ => json(404, problem(404, "not_found", "not_applied")),
    })
    .await;
    let mut notices = Vec::new();
    let handle = |_| async { Ok::<_, String>(()) };
    let consumer = consumer(&node);
    let ended = consumer.run(handle, |notice| notices.push(notice), std::future::pending());
    assert_eq!(ended.await.unwrap_err().code(), Some("not_found"));
    assert!(
        matches!(&notices[..], [ConsumerNotice::Unavailable(_), ConsumerNotice::Lost(lost)] if lost.to == "1.1.9"),
        "{notices:?}"
    );
    let polls = asked(&node, "/next");
    let keys: Vec<&String> = polls.iter().map(|poll| &poll.headers["idempotency-key"]).collect();
    assert!(
        keys[0] == keys[1] && keys[1] == keys[2] && keys[2] != keys[3],
        "{keys:?}"
    );
}

#[tokio::test]
async fn a_running_job_is_extended_until_the_store_says_that_it_is_late() {
    let (polls, extensions) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let node = FakeNode::start(move |request, _| match request.path.rsplit('/').next() {
        Some("g") => group(1000),
        Some("next") if polls.fetch_add(1, Ordering::SeqCst) == 0 => batch(&["a1"]),
        Some("next") => Reply::Silence,
        Some("extend") if extensions.fetch_add(1, Ordering::SeqCst) == 0 => json(200, value!({"late": []})),
        Some("extend") => json(200, value!({"late": ["a1"]})),
        _ => Reply::Whole(204, Vec::new(), String::new()),
    })
    .await;
    let is_late = &Notify::new();
    let handle = |_| async {
        is_late.notified().await;
        Ok::<_, String>(())
    };
    let notice = |notice| {
        assert!(matches!(notice, ConsumerNotice::Late(1)), "{notice}");
        is_late.notify_one();
    };
    let consumer = consumer(&node).count(1);
    consumer.run(handle, notice, std::future::pending()).await.unwrap();
    let extensions: Vec<String> = asked(&node, "/extend").into_iter().map(|it| it.body).collect();
    assert_eq!(extensions, [r#"{"ids":["a1"],"visibility_ms":1000}"#; 2]);
}

#[test]
fn an_extension_holds_for_the_rest_of_the_room_and_has_a_bound() {
    let (mut work, now) = (Work::new(SECOND, SECOND * 60), Instant::now());
    work.add(deliveries(&["a1", "a2", "b1"], 1), now + SECOND);
    let (slow, _) = work.begin().unwrap();
    assert_eq!(work.extended(&["a1".to_owned()], &[], now + SECOND * 5), 0);
    assert_eq!(work.drop_overdue(now + SECOND), 1, "b1");
    assert_eq!([5, 4].map(|longest| work.extendable(SECOND * longest).count()), [1, 0]);
    work.finish(slow, Ok(()));
    assert_eq!(work.begin().unwrap().1.id, "a2");
}

#[test]
fn a_redelivery_waits_for_the_running_handler_of_its_room() {
    let (mut work, now) = (Work::new(SECOND, SECOND * 60), Instant::now());
    work.add(deliveries(&["a1", "a2", "b1"], 1), now + SECOND);
    let (slow, _) = work.begin().unwrap();
    work.add(deliveries(&["a3"], 2), now + SECOND * 2);
    assert_eq!(work.drop_overdue(now + SECOND), 1, "b1; a2 was replaced");
    assert!(work.begin().is_none());
    work.finish(slow, Err("late".into()));
    assert_eq!(work.begin().unwrap().1.id, "a3");
}

#[test]
fn delays_double_up_to_their_bound_and_reasons_fit_the_contract() {
    let nack = |attempt, error: &str| -> Nack {
        let mut work = Work::new(SECOND, SECOND * 60);
        work.add(deliveries(&["a1"], attempt), Instant::now());
        let (ticket, _) = work.begin().unwrap();
        work.finish(ticket, Err(error.into()));
        work.take_receipts(1).unwrap().nacks.remove(0)
    };
    let delays = [1, 2, 6, 7, 1000].map(|attempt| nack(attempt, "x").delay_ms.unwrap());
    assert_eq!(delays, [1000, 2000, 32_000, 60_000, 60_000]);
    assert_eq!(nack(1, " \n").reason, None);
    assert_eq!(nack(1, &"张".repeat(400)).reason, Some("张".repeat(341)));
}

#[test]
fn a_deleted_room_does_not_affect_changes_outside_rooms() {
    let unnamed = |ids: &[&str], attempt, gone| {
        let mut all = deliveries(ids, attempt);
        for delivery in &mut all {
            (delivery.change.room, delivery.change.gone) = (None, gone);
        }
        all
    };
    let (mut work, until) = (Work::new(SECOND, SECOND), Instant::now() + SECOND);
    work.add([unnamed(&["g1"], 1, true), unnamed(&["r1"], 1, false)].concat(), until);
    let (failing, _) = work.begin().unwrap();
    work.finish(failing, Err("no".into()));
    work.add(unnamed(&["g2"], 2, true), until);
    assert_eq!(work.begin().unwrap().1.id, "r1");
}

#[tokio::test]
async fn an_acknowledgement_that_failed_is_repeated_before_later_ones() {
    let node = node_with(
        |poll| {
            if poll == 0 {
                batch(&["a1", "a2"])
            } else {
                Reply::Silence
            }
        },
        |receipt| match receipt {
            0 => Reply::Close,
            1 => json(400, problem(400, "bad_request", "not_applied")),
            _ => Reply::Whole(204, Vec::new(), String::new()),
        },
    )
    .await;
    let (failed, stop) = (&Notify::new(), &Notify::new());
    let handle = |delivery: Delivery| async move {
        if delivery.id == "a2" {
            failed.notified().await;
            stop.notify_one();
        }
        Ok::<_, String>(())
    };
    let consumer = consumer(&node);
    consumer
        .run(handle, |_| failed.notify_one(), stop.notified())
        .await
        .unwrap();
    assert_eq!(acked(&node), ["a1", "a1", "a1", "a2"]);
}
