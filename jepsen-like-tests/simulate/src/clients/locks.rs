//! The lock client. It acquires, renews and releases locks or lets them expire, and writes to an external resource that
//! the locks guard.

use std::time::Duration;

use quorate_service::replica::{Level, Replica};
use quorate_state_machine::engine::apply::{LockHeld, LockWaiting, Response};
use quorate_state_machine::engine::rejection::Code;
use quorate_state_machine::{
    AcquireLock, Command, FencingToken, GetWait, LockId, LockWait, ReleaseLock, RenewLock, Revision, WaiterId,
};
use quorate_torture::checker::locks::{ACQUIRE, Acquire, FENCE, Granted, LOST, RELEASE, RENEW, TokenRequest};
use quorate_torture::history::Entry;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use tokio::time::Instant;

use super::stage::ClientState;
use crate::node::{Core, lock};

const LOCKS: [&str; 2] = ["deploy", "leader"];
const TTL_MS: std::ops::Range<u64> = 200..2000;
const WAIT_MS_MAX: u64 = 1500;
/// How often a client polls while it waits for a lock.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The extra time that a client allows for the outcome after its time to wait for the lock has run out. A leader may
/// have to be elected, that leader must decide the outcome, and this node must apply the decision.
const DECISION_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn step(stage: &ClientState, core: &Core, rng: &mut ChaCha8Rng) {
    let name = LOCKS[rng.random_range(0..LOCKS.len())];
    let ttl_ms = rng.random_range(TTL_MS);
    let wait_ms = if rng.random_bool(0.5) {
        0
    } else {
        rng.random_range(1..WAIT_MS_MAX)
    };
    let waiter = WaiterId(rng.random());
    let Some(token) = acquire(stage, core, name, ttl_ms, wait_ms, waiter).await else {
        return;
    };
    // Some clients keep using the lock after it has expired, without noticing.
    for _ in 0..rng.random_range(0..4) {
        tokio::time::sleep(Duration::from_millis(rng.random_range(1..ttl_ms))).await;
        write_to_resource(stage, core, name, token);
        if rng.random_bool(0.5) {
            renew(stage, core, name, token, ttl_ms).await;
        }
    }
    if rng.random_bool(0.7) {
        release(stage, core, name, token).await;
    }
}

fn entry(core: &Core, name: &str, value: serde_json::Value) -> Entry {
    Entry {
        key: Some(name.to_owned()),
        value: Some(value),
        node: Some(core.book.id),
        ..Entry::default()
    }
}

fn value(value: serde_json::Value) -> Entry {
    Entry {
        value: Some(value),
        ..Entry::default()
    }
}

async fn acquire(
    stage: &ClientState,
    core: &Core,
    name: &str,
    ttl_ms: u64,
    wait_ms: u64,
    waiter: WaiterId,
) -> Option<u64> {
    let owner = stage.new_name();
    let asked = json!(Acquire {
        owner: owner.clone(),
        ttl_ms,
        wait_ms,
    });
    let operation = stage.begin(ACQUIRE, entry(core, name, asked));
    let command = Command::AcquireLock(AcquireLock {
        lock: name.to_owned(),
        owner,
        ttl_ms,
        wait_ms,
        data: None,
        waiter,
        home: core.status().home,
    });
    let granted = match super::write(stage, core, command, None).await.ok()?.response {
        Ok(Response::LockHeld(LockHeld {
            token, expires_in_ms, ..
        })) => Some(Granted {
            token: token.0,
            expires_in_ms,
        }),
        Ok(Response::LockWaiting(LockWaiting { lock, since })) => match wait(stage, core, lock, since, wait_ms).await {
            // The outcome is unknown, so the operation stays open in the history.
            Err(Undecided) => return None,
            Ok(granted) => granted,
        },
        Ok(other) => {
            stage.report_violation(format!("unexpected response to a lock request: {other:?}"));
            None
        }
        Err(refused) if refused.code == Code::LockHeld => None,
        Err(refused) => {
            stage.report_violation(format!("a lock was refused: {refused}"));
            None
        }
    };
    match granted {
        Some(granted) => {
            operation.ok(value(json!(granted)));
            Some(granted.token)
        }
        None => {
            operation.fail(Entry::default());
            None
        }
    }
}

/// The node did not report in time whether a queued lock request was granted.
struct Undecided;

/// Polls this node until the queued lock request has an outcome. Returns `None` if the request left the queue without
/// getting the lock.
async fn wait(
    stage: &ClientState,
    core: &Core,
    lock: LockId,
    since: Revision,
    wait_ms: u64,
) -> Result<Option<Granted>, Undecided> {
    let timeout = Duration::from_millis(wait_ms) + DECISION_TIMEOUT;
    let end = Instant::now() + timeout;
    while Instant::now() < end {
        // Wait until the node has applied the lock request, as the HTTP handler does. Otherwise the node would not find
        // the request in the queue, and would report it as finished.
        if core.applied.borrow().revision < since {
            tokio::time::sleep(POLL_INTERVAL).await;
            continue;
        }
        let wait = GetWait { lock, since };
        match super::read(stage, core, wait, Level::Local).await {
            Ok(Ok(LockWait::Granted { token, expires_ms })) => {
                return Ok(Some(Granted {
                    token: token.0,
                    expires_in_ms: expires_ms.saturating_sub(core.status().elapsed_ms),
                }));
            }
            Ok(Ok(LockWait::Over)) => return Ok(None),
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
    Err(Undecided)
}

async fn renew(stage: &ClientState, core: &Core, name: &str, token: u64, ttl_ms: u64) {
    let asked = json!(TokenRequest {
        token,
        ttl_ms: Some(ttl_ms),
    });
    let operation = stage.begin(RENEW, entry(core, name, asked));
    let command = Command::RenewLock(RenewLock {
        lock: name.to_owned(),
        token: FencingToken(token),
        ttl_ms: Some(ttl_ms),
    });
    match super::write(stage, core, command, None)
        .await
        .map(|outcome| outcome.response)
    {
        Ok(Ok(_)) => operation.ok(Entry::default()),
        Ok(Err(refused)) if refused.code == Code::LockLost => operation.fail(value(json!(LOST))),
        Ok(Err(refused)) => stage.report_violation(format!("a renewal was refused: {refused}")),
        Err(_) => {}
    }
}

async fn release(stage: &ClientState, core: &Core, name: &str, token: u64) {
    let operation = stage.begin(RELEASE, entry(core, name, json!(TokenRequest { token, ttl_ms: None })));
    let command = Command::ReleaseLock(ReleaseLock {
        lock: name.to_owned(),
        token: FencingToken(token),
    });
    match super::write(stage, core, command, None)
        .await
        .map(|outcome| outcome.response)
    {
        Ok(Ok(_)) => operation.ok(Entry::default()),
        Ok(Err(refused)) if refused.code == Code::LockLost => operation.fail(value(json!(LOST))),
        Ok(Err(refused)) => stage.report_violation(format!("a release was refused: {refused}")),
        Err(_) => {}
    }
}

/// Writes to the resource that the lock guards. The resource rejects a token smaller than the largest it has seen.
fn write_to_resource(stage: &ClientState, core: &Core, name: &'static str, token: u64) {
    let operation = stage.begin(FENCE, entry(core, name, json!(TokenRequest { token, ttl_ms: None })));
    let mut fences = lock(&stage.fences);
    let (greatest, writes) = fences.entry(name).or_default();
    if token < *greatest {
        return operation.fail(Entry::default());
    }
    *greatest = token;
    *writes += 1;
    operation.ok(Entry {
        seq: Some(*writes),
        ..Entry::default()
    });
}
