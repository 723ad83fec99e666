//! Tests of the heartbeat guards against fake nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::{Value, json as value};

use super::*;
use crate::testing::{FakeNode, Reply, json, problem};
use crate::wire::{AcquireLock, InstanceHealth, LockMode, PutCandidate, PutInstance};
use crate::{Breaker, Options};

/// A ttl so long that no heartbeat is due during a test.
const HOUR_MS: u64 = 3_600_000;

fn client(node: &FakeNode) -> Client {
    Client::new(&[&node.url], Options::default()).unwrap()
}

fn shared(ttl_ms: u64) -> AcquireLock {
    AcquireLock {
        owner: "ann".into(),
        ttl_ms,
        mode: Some(LockMode::Shared),
        ..AcquireLock::default()
    }
}

fn held(ttl_ms: u64) -> Reply {
    let held = value!({"lock": "l", "owner": "ann", "token": 7, "mode": "shared", "expires_in_ms": ttl_ms});
    json(200, held)
}

fn refused(status: u16, code: &str) -> Reply {
    json(status, problem(status, code, "not_applied"))
}

fn election(rev: u64, leader: &str, ttl_ms: u64) -> Value {
    value!({"election": "e", "rev": rev, "leader": {"id": leader, "token": rev},
            "candidates": [{"id": "me", "expires_in_ms": ttl_ms}]})
}

fn terms(ttl_ms: u64) -> PutCandidate {
    PutCandidate { ttl_ms, data: None }
}

#[tokio::test]
async fn a_shared_lock_is_renewed_without_the_callers_key_and_breaker_until_it_is_broken() {
    let node = FakeNode::start(|_, number| {
        if number < 2 {
            held(1500)
        } else {
            refused(412, "lock_lost")
        }
    })
    .await;
    let breaker = Breaker::new(1, Duration::from_millis(HOUR_MS));
    let client = client(&node).with_key("k").unwrap().with_breaker(breaker.clone());
    let lock = RenewingLock::acquire(&client, "l", &shared(1500)).await.unwrap();
    breaker.failed();
    assert!(lock.is_held());
    assert_eq!(lock.lost().await.code(), Some("lock_lost"));
    assert!(!lock.is_held());
    let asked = node.received();
    assert_eq!(asked[0].body, r#"{"owner":"ann","ttl_ms":1500,"mode":"shared"}"#);
    assert_eq!((asked.len(), asked[2].body.as_str()), (3, r#"{"token":7}"#));
    assert!(!asked[1].headers.contains_key("idempotency-key"));
}

#[tokio::test]
async fn a_lock_is_lost_and_a_leader_deposed_when_no_node_answers() {
    let node = FakeNode::start(|request, number| match (number, request.path.as_str()) {
        (0, "/v1/locks/l") => held(600),
        (1, "/v1/elections/e/candidates/me") => json(200, election(5, "me", 600)),
        _ => Reply::Silence,
    })
    .await;
    let client = client(&node);
    let lock = RenewingLock::acquire(&client, "l", &shared(600)).await.unwrap();
    let candidacy = Candidacy::enter(&client, "e", "me", terms(600)).await.unwrap();
    assert_eq!(candidacy.elected().await.unwrap(), 5);
    let (lost, ()) = tokio::join!(lock.lost(), candidacy.deposed(5));
    assert!(lost.to_string().contains("could not be renewed in time"), "{lost}");
    assert_eq!((lock.is_held(), candidacy.token()), (false, None));
}

#[test]
fn a_holder_stops_before_its_time_is_over() {
    let now = Instant::now();
    for (ttl_ms, answered_ms, safe_ms) in [
        (100, 100, 90),
        (30_000, 30_000, 29_000),
        (1000, 50, 0),
        (1000, 5000, 900),
    ] {
        let safe = Timing::of(ttl_ms).safe_until(now, answered_ms) - now;
        assert_eq!(safe, Duration::from_millis(safe_ms), "{ttl_ms} {answered_ms}");
    }
}

#[tokio::test]
async fn a_candidate_confirms_leadership_from_the_stream_with_a_heartbeat() {
    let heartbeats = Arc::new(AtomicU64::new(0));
    let counted = heartbeats.clone();
    let node = FakeNode::start(move |request, _| match request.method.as_str() {
        "GET" => Reply::Open(vec![format!(
            "event: election\ndata: {}\n\n",
            election(6, "me", HOUR_MS)
        )]),
        "PUT" if counted.fetch_add(1, Ordering::SeqCst) == 0 => json(200, election(5, "other", HOUR_MS)),
        "PUT" => json(200, election(9, "me", HOUR_MS)),
        _ => refused(404, "not_found"),
    })
    .await;
    let candidacy = Candidacy::enter(&client(&node), "e", "me", terms(HOUR_MS))
        .await
        .unwrap();
    assert_eq!(candidacy.token(), None);
    assert_eq!(candidacy.elected().await.unwrap(), 9);
    candidacy.deposed(6).await;
    candidacy.resign().await.unwrap();
    assert_eq!(heartbeats.load(Ordering::SeqCst), 2);
    assert_eq!(node.received().last().unwrap().method, "DELETE");
}

#[tokio::test]
async fn a_health_change_is_sent_at_once_and_a_refusal_ends_the_heartbeats() {
    let node = FakeNode::start(|_, number| match number {
        0 => json(
            200,
            value!({"instance": "i", "address": "a:1", "health": "passing", "rev": 1}),
        ),
        _ => refused(403, "forbidden"),
    })
    .await;
    let said = PutInstance {
        address: "a:1".into(),
        ttl_ms: HOUR_MS,
        ..PutInstance::default()
    };
    let registration = Registration::start(&client(&node), "s", "i", said).await.unwrap();
    assert!(registration.failure().is_none());
    registration.set_health(InstanceHealth::Critical);
    assert_eq!(registration.refused().await.code(), Some("forbidden"));
    let asked = node.received();
    assert_eq!(
        asked[1].body,
        r#"{"address":"a:1","ttl_ms":3600000,"health":"critical"}"#
    );
    assert!(
        asked
            .iter()
            .all(|request| !request.headers.contains_key("idempotency-key"))
    );
}

#[tokio::test]
async fn a_leader_is_deposed_by_the_stream_even_if_no_heartbeat_is_answered() {
    let node = FakeNode::start(|request, number| match request.method.as_str() {
        _ if number == 0 => json(200, election(5, "me", HOUR_MS)),
        "GET" => Reply::Open(vec![format!(
            "event: election\ndata: {}\n\n",
            election(6, "other", HOUR_MS)
        )]),
        _ => Reply::Silence,
    })
    .await;
    let candidacy = Candidacy::enter(&client(&node), "e", "me", terms(HOUR_MS))
        .await
        .unwrap();
    assert_eq!(candidacy.token(), Some(5));
    tokio::time::timeout(Duration::from_secs(20), candidacy.deposed(5))
        .await
        .unwrap();
}
