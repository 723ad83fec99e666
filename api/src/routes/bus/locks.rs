//! Routes to acquire, wait for, renew, release, break, read and watch locks.

use std::time::{Duration, Instant};

use axum::response::Response;
use http::{HeaderValue, StatusCode};
use quorate_client::wire;
use quorate_client::wire::schema::{LABEL_PATTERN, NUMBER_MAX};
use quorate_service::dispatch::Committed;
use quorate_service::error::Kind;
use quorate_service::replica::{Level, ReadOptions, deadline_with_slack};
use quorate_state_machine::bus::locks::REASON_BYTES_MAX;
use quorate_state_machine::engine::apply::{Acquired, LockHeld, LockWaiting, Renewed};
use quorate_state_machine::{
    AcquireLock, BreakLock, Caller, Code, FencingToken, GetFullLock, ListFullLocks, ListPage, Position, Rejection,
    ReleaseLock, RenewLock, ShareLock, Topic, WaiterId, fields,
};
use serde_json::json;

use crate::http::checks;
use crate::http::cursor::{self, List};
use crate::http::header_names::{IDEMPOTENCY_REPLAYED, X_POSITION, position_header};
use crate::http::json::{Object, bodies};
use crate::http::operation::{Operation, Parameter};
use crate::http::params::{Params, number};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::{Call, WriteIntent};
use crate::render::views;
use crate::routes::{Table, page_params, with_next_link};
use crate::streams::lock_wait::{self, WaitEnd, WaitOutcome, Waiter};
use crate::streams::sse;
use crate::streams::watching::{self, Subject};

const TOKEN: Parameter = Parameter::optional(
    "token",
    || json!({"type": "integer", "minimum": 0, "maximum": NUMBER_MAX}),
    "The fencing token that you got when you acquired the lock. Give either this or `force=true`.",
);
const FORCE: Parameter = Parameter::optional(
    "force",
    || json!({"type": "string", "enum": ["true", "false"], "default": "false"}),
    "If `true`, take the lock away from all holders. For admins and services. Requires `reason`.",
);
const REASON: Parameter = Parameter::optional(
    "reason",
    || {
        json!({"type": "string", "minLength": 1, "maxLength": REASON_BYTES_MAX, "pattern": LABEL_PATTERN,
               "format": "quorate-lock-reason", "description": "The limit is in bytes."})
    },
    "Why the lock is taken away. The reason is reported to the holders. Only with `force=true`.",
);
const LIST: List = List('l');

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Locks")
        .add(Operation::new(wire::LIST_LOCKS, "List the locks").list(), list)
        .add(
            Operation::new(wire::ACQUIRE_LOCK, "Acquire a lock, or wait for it")
                .description(
                    "Waiters get the lock in order of arrival. `wait_ms` is added to the request's time-out. To \
                     find out until when you hold the lock, add `expires_in_ms` to the time at which you sent the \
                     request. A write with `If-Lock: NAME;token=N` is applied only while the lock is held with \
                     that token.",
                )
                .errors(&[Code::LockHeld, Code::Conflict])
                .also_in_transactions(),
            acquire,
        )
        .add(
            Operation::new(wire::GET_LOCK, "Show who holds a lock, and who waits for it").volatile_entity(),
            get,
        )
        .add(
            Operation::new(wire::RELEASE_LOCK, "Release a lock, or take it away from its holders")
                .query(&[TOKEN, FORCE, REASON])
                .errors(&[Code::Forbidden, Code::Conflict])
                .also_in_transactions(),
            release,
        )
        .add(
            Operation::new(wire::RENEW_LOCK, "Renew a lock")
                .errors(&[Code::Forbidden])
                .also_in_transactions(),
            renew,
        )
        .add(
            Operation::new(wire::STREAM_LOCK, "Follow a lock")
                .description(watching::DESCRIPTION)
                .events(),
            stream,
        )
}

pub(super) async fn acquire(call: Call) -> Result<Response, Problem> {
    let bodies::AcquireLock {
        owner,
        ttl_ms,
        wait_ms,
        mode,
        data,
    } = call.json()?;
    let wait_ms = wait_ms.unwrap_or(0);
    let data = data.map(checks::lock_data).transpose()?;
    fields::lock_owner(&owner)
        .and_then(|()| fields::lock_ttl_ms(ttl_ms))
        .and_then(|()| fields::lock_wait_ms(wait_ms))
        .map_err(Problem::refused)?;
    let mode = mode.unwrap_or_default();
    let intent = call.write_intent()?;
    let lock = call.name("lock")?;
    let mut command = AcquireLock {
        lock: lock.clone(),
        owner: owner.clone(),
        ttl_ms,
        wait_ms,
        data,
        waiter: WaiterId(rand::random()),
        home: call.app.replica.status().home,
    };
    if call.step.is_some() {
        return acquire_as_step(&call, intent, mode, command).await;
    }
    let intent = intent.authenticated(&call).await?;
    if wait_ms > 0 {
        call.begin_long_poll().await?;
    }

    let deadline = intent.deadline() + Duration::from_millis(wait_ms);
    let caller = intent.caller()?;
    let mut waiter = Waiter::new(&call, &lock, intent.has_key(), intent.deadline());
    command.waiter = waiter.id();
    let committed = match propose_acquire(&call, intent, mode, command).await {
        Ok(committed) => committed,
        Err(problem) if problem.is_outcome_unknown() => {
            waiter.outcome_unknown();
            return Err(problem);
        }
        Err(problem) => {
            waiter.answered();
            return Err(with_held_by(&call, &lock, problem, deadline).await);
        }
    };
    let Committed {
        result: done,
        position,
        replayed,
    } = committed;
    let LockWaiting { lock: id, since } = match done {
        Acquired::Waiting(waiting) => waiting,
        Acquired::Held(done) => {
            waiter.answered();
            return held_response(
                &lock,
                mode,
                &Committed {
                    result: done,
                    position,
                    replayed,
                },
            );
        }
    };
    waiter.set_since(since);
    match lock_wait::wait_for_outcome(&call.app.service, &caller, id, since, position, deadline).await {
        WaitEnd::Decided { wait, position } => {
            waiter.answered();
            match wait {
                WaitOutcome::Granted { token, expires_ms } => {
                    // If this node's clock lags, `expires_in_ms` is too large. That is safe, because the client counts
                    // it from before it sent the request, which is earlier than the lock was granted.
                    let expires_in_ms = expires_ms.saturating_sub(call.app.replica.status().elapsed_ms);
                    let done = LockHeld {
                        owner,
                        token: FencingToken(token),
                        expires_in_ms,
                    };
                    held_response(
                        &lock,
                        mode,
                        &Committed {
                            result: done,
                            position,
                            replayed,
                        },
                    )
                }
                WaitOutcome::NotGranted => Err(wait_ended_problem(&call, &lock, position, replayed, deadline).await),
            }
        }
        WaitEnd::TimedOut => {
            waiter.outcome_unknown();
            Err(Problem::new(
                Kind::CommitUnknown,
                "timed out before the outcome of the wait for the lock was known",
            ))
        }
        // Returning drops `waiter`, which removes this request from the lock's queue.
        WaitEnd::Revoked(error) => Err((*error).into()),
        WaitEnd::ShuttingDown => {
            waiter.node_shutting_down();
            // The request was already proposed, so a retry with the same idempotency key may still get the lock.
            Err(Problem::new(Kind::ShuttingDown, "this node is shutting down").with_outcome_unknown())
        }
    }
}

/// Acquires a lock inside a transaction. A transaction never queues for a lock, so no `Waiter` is needed to cancel the
/// request if the client disconnects. The lock stays acquired, like the transaction's other changes.
async fn acquire_as_step(
    call: &Call,
    intent: WriteIntent,
    mode: wire::LockMode,
    command: AcquireLock,
) -> Result<Response, Problem> {
    if command.wait_ms > 0 {
        call.refuse_in_transaction("a wait for a lock")?;
    }
    let (lock, deadline) = (command.lock.clone(), intent.deadline());
    match propose_acquire(call, intent, mode, command).await {
        Ok(committed) => match committed.result.clone() {
            Acquired::Held(done) => held_response(&lock, mode, &committed.with(done)),
            Acquired::Waiting(_) => Err(Problem::internal(
                "a transaction was queued for a lock, although transactions never wait: this is a bug",
                true,
            )),
        },
        Err(problem) => Err(with_held_by(call, &lock, problem, deadline).await),
    }
}

async fn propose_acquire(
    call: &Call,
    intent: WriteIntent,
    mode: wire::LockMode,
    asked: AcquireLock,
) -> Result<Committed<Acquired>, Problem> {
    match mode {
        wire::LockMode::Exclusive => call.write(intent, asked).await,
        wire::LockMode::Shared => call.write(intent, ShareLock { asked }).await,
    }
}

/// Returns the error for a wait that ended without the lock being granted.
async fn wait_ended_problem(call: &Call, lock: &str, position: Position, replayed: bool, deadline: Instant) -> Problem {
    let detail = format!("the lock \"{lock}\" is still held, and the wait for it has ended");
    let problem =
        Problem::refused(Rejection::new(Code::LockHeld, detail)).with_header(X_POSITION, position_header(position));
    let problem = if replayed {
        problem.with_header(IDEMPOTENCY_REPLAYED, HeaderValue::from_static("true"))
    } else {
        problem
    };
    with_held_by(call, lock, problem, deadline).await
}

/// Adds the lock's holders and queue to a `lock_held` error, read at the position of the refusal or later. Returns the
/// error unchanged if this node does not reach that position in time.
async fn with_held_by(call: &Call, lock: &str, problem: Problem, deadline: Instant) -> Problem {
    if !problem.is_lock_held() {
        return problem;
    }
    let query = GetFullLock { lock: lock.to_owned() };
    let options = ReadOptions {
        deadline,
        level: Level::Local,
        min_position: problem.position(),
    };
    // Reading as root is safe, because any caller that may acquire a lock may also read it.
    let asked = call.app.replica.ask(Caller::Root, query, options);
    match tokio::time::timeout_at(deadline_with_slack(deadline), asked)
        .await
        .map(|read| read.map(|read| read.answer))
    {
        Ok(Ok(Ok(lock))) => problem.with_held_by(views::held_by(&lock, call.app.replica.status().elapsed_ms)),
        _ => problem,
    }
}

pub(super) async fn renew(call: Call) -> Result<Response, Problem> {
    let wire::RenewLock { token, ttl_ms } = call.json()?;
    ttl_ms.map_or(Ok(()), fields::lock_ttl_ms).map_err(Problem::refused)?;
    let intent = call.write_intent()?;
    let lock = call.name("lock")?;
    let command = RenewLock {
        lock: lock.clone(),
        token: FencingToken(token),
        ttl_ms,
    };
    let committed = call.write(intent, command).await?;
    match committed.result.clone() {
        Renewed::Exclusive(done) => held_response(&lock, wire::LockMode::Exclusive, &committed.with(done)),
        Renewed::Shared(shared) => held_response(&lock, wire::LockMode::Shared, &committed.with(shared.held)),
    }
}

/// Builds the response for a caller that has acquired or renewed the lock.
fn held_response(lock: &str, mode: wire::LockMode, committed: &Committed<LockHeld>) -> Result<Response, Problem> {
    let LockHeld {
        owner,
        token,
        expires_in_ms,
    } = &committed.result;
    let held = wire::HeldLock {
        lock: lock.to_owned(),
        owner: owner.clone(),
        token: token.0,
        mode,
        expires_in_ms: *expires_in_ms,
    };
    Ok(reply::json(StatusCode::OK, &held)?.with_commit(committed))
}

pub(super) async fn release(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let intent = call.write_intent_of(&params)?;
    let lock = call.name("lock")?;
    let committed = match (params.flag(FORCE.name)?, params.get(REASON.name)) {
        (false, None) => {
            let token = token_of(&params)?;
            call.write(intent, ReleaseLock { lock, token }).await?
        }
        (true, Some(reason)) if params.get(TOKEN.name).is_none() => {
            let reason = reason.to_owned();
            call.write_checked(intent, BreakLock { lock, reason }).await?
        }
        _ => {
            return Err(Problem::bad_request(
                "give either the query parameter `token`, or `force=true` with a `reason`",
            ));
        }
    };
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

fn token_of(params: &Params) -> Result<FencingToken, Problem> {
    // Accept any number. A token that was never issued gets 412, like any other wrong token.
    params.get("token").and_then(number).map(FencingToken).ok_or_else(|| {
        Problem::bad_request("the query parameter `token` (the lock's fencing token) is required and must be a number")
    })
}

/// Returns the state of a lock. Never responds with 304, because the remaining times change while the revision stays
/// the same.
pub(super) async fn get(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let intent = call.read_intent(&params)?;
    let lock = call.name("lock")?;
    let read = call.read(intent, GetFullLock { lock }).await?;
    let (rev, now_ms) = (read.answer.lock.rev.0, call.app.replica.status().elapsed_ms);
    Ok(reply::object(StatusCode::OK, views::lock(read.answer, now_ms))
        .with_etag(rev)
        .with_position(read.position))
}

pub(super) async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, LIST)?;
    let intent = call.read_intent(&params)?;
    let read = call.read(intent, ListFullLocks { after, limit }).await?;
    let ListPage { items, next } = read.answer;
    let now_ms = call.app.replica.status().elapsed_ms;
    let next_cursor = next.map(|last| cursor::encode(LIST, &last));
    let list = Object::default()
        .list("locks", items.into_iter().map(|lock| views::lock(lock, now_ms)))
        .optional("next_cursor", next_cursor.as_ref());
    let response = reply::object(StatusCode::OK, list).with_position(read.position);
    Ok(with_next_link(response, &call, &params, next_cursor.as_deref()))
}

async fn stream(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let lock = call.name("lock")?;
    let subject = Subject {
        topic: Topic::lock(&lock),
        absent: Some(sse::json(&views::unknown_lock(&lock))),
        query: GetFullLock { lock },
        event: "lock",
        render: |lock, now_ms| (lock.lock.rev.0, views::lock(lock, now_ms).finish()),
    };
    watching::stream(&call, intent, subject).await
}
