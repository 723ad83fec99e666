//! Tracks a request that is queued for a lock (a "wait"), on the node that received the request.
//!
//! The lock's queue is replicated, and the leader decides when each request gets the lock or times out. This module
//! watches for that outcome. If the client disconnects, this module removes the request from the queue.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_service::Service;
use quorate_service::auth::revocation::session_ended;
use quorate_service::error::Error;
use quorate_service::replica::{Level, ReadOptions, ReplicaError, WriteOptions, deadline_with_slack, position_of};
use quorate_state_machine::{
    AbandonLock, Caller, Conditions, Envelope, GetPosition, GetWait, LockId, LockWait, Position, Revision, SpaceId,
    Topic, WaiterId,
};

use crate::http::request::Call;
use crate::streams::feed;

/// The delay before retrying a failed read or write for a queued lock request.
const RETRY_AFTER: Duration = Duration::from_millis(100);
/// How long the node keeps trying to remove an abandoned request from a lock's queue. A new leader is normally elected
/// much sooner. If all attempts fail, the request stays queued until its deadline, and a lock granted in the meantime
/// expires after its ttl.
const ABANDON_TIMEOUT: Duration = Duration::from_secs(10);
/// The time-out of a single attempt to remove an abandoned request from a lock's queue.
const ABANDON_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a request with an idempotency key stays in the lock's queue after its outcome was reported as unknown. A
/// retry with that key within this time takes over its place in the queue.
const KEY_GRACE: Duration = Duration::from_secs(2);

/// How long after its deadline a forwarded request may still reach the log, for example because it was delayed in a
/// buffer. A leader that stalls for longer than this loses its leadership.
const IN_TRANSIT_MAX: Duration = Duration::from_secs(2);

/// A request for a lock on this node. If the connection closes before the client has a response, dropping this value
/// removes the request from the lock's queue. This never affects a retry: a request that was repeated with the same
/// idempotency key is not removed.
pub(crate) struct Waiter {
    service: Arc<Service>,
    lock: String,
    id: WaiterId,
    request_id: String,
    has_key: bool,
    /// The revision at which the request joined the lock's queue, once it is known.
    since: Option<Revision>,
    /// The time until which the lock request may still reach the Raft log.
    in_transit_until: Instant,
    /// Whether the client has no response yet.
    is_waiting: bool,
}

impl Waiter {
    pub(crate) fn new(call: &Call, lock: &str, has_key: bool, deadline: Instant) -> Self {
        Self {
            service: Arc::clone(&call.app.service),
            lock: lock.to_owned(),
            id: WaiterId(rand::random()),
            request_id: call.request_id.clone(),
            has_key,
            since: None,
            in_transit_until: deadline + IN_TRANSIT_MAX,
            is_waiting: true,
        }
    }

    pub(crate) fn id(&self) -> WaiterId {
        self.id
    }

    /// Records the revision at which the request joined the lock's queue.
    pub(crate) fn set_since(&mut self, since: Revision) {
        self.since = Some(since);
    }

    /// Records that the client gets a definite response, so dropping this value does not cancel the lock request.
    pub(crate) fn answered(mut self) {
        self.is_waiting = false;
    }

    /// Records that the client is told that the outcome is unknown. Removes the request from the lock's queue, after a
    /// grace period if it has an idempotency key.
    pub(crate) fn outcome_unknown(mut self) {
        self.is_waiting = false;
        self.abandon_after(if self.has_key { KEY_GRACE } else { Duration::ZERO });
    }

    /// Records that the client is told that the node is shutting down.
    ///
    /// A request with an idempotency key stays in the lock's queue, so that the client can continue on another node and
    /// keep its place. The leader eventually drops the remaining waiters of a node that is gone.
    pub(crate) fn node_shutting_down(mut self) {
        self.is_waiting = false;
        if !self.has_key {
            self.abandon_after(Duration::ZERO);
        }
    }

    /// Removes the request from the lock's queue after `grace`, in a separate task. Each request spawns at most one
    /// such task, which ends within seconds.
    fn abandon_after(&self, grace: Duration) {
        // If there is no runtime, the process is exiting.
        let Ok(runtime) = tokio::runtime::Handle::try_current() else {
            return;
        };
        let envelope = Envelope {
            space: SpaceId::MAIN,
            caller: Caller::Root,
            request_id: self.request_id.clone(),
            idempotency: None,
            conditions: Conditions::default(),
            command: AbandonLock {
                lock: self.lock.clone(),
                waiter: self.id,
                since: self.since,
            }
            .into(),
        };
        // A request that is not known to be in the log may still arrive there later, over another connection. In that
        // case, send the abandon command a second time, once the request can no longer be in transit.
        let again_at = self.since.is_none().then_some(self.in_transit_until);
        let service = Arc::clone(&self.service);
        runtime.spawn(async move {
            if !grace.is_zero() {
                tokio::time::sleep(grace).await;
            }
            abandon(&service, envelope.clone()).await;
            if let Some(until) = again_at {
                tokio::time::sleep_until(until.into()).await;
                abandon(&service, envelope).await;
            }
        });
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        if self.is_waiting {
            self.abandon_after(Duration::ZERO);
        }
    }
}

/// Proposes the command that removes a request from a lock's queue, until it succeeds or times out. Retrying is safe,
/// because removing a request twice, or one that was never queued, changes nothing.
async fn abandon(service: &Service, envelope: Envelope) {
    let until = Instant::now() + ABANDON_TIMEOUT;
    loop {
        let options = WriteOptions {
            deadline: until.min(Instant::now() + ABANDON_ATTEMPT_TIMEOUT),
            redirect: false,
        };
        let proposed = service.replica.write(envelope.clone(), options);
        let error = match tokio::time::timeout_at(deadline_with_slack(options.deadline), proposed).await {
            Ok(Ok(_)) => return,
            // Stop retrying. Once this node is gone, the leader removes its requests from the lock queues.
            Ok(Err(ReplicaError::ShuttingDown)) => return,
            Ok(Err(error)) => error.to_string(),
            Err(_) => "timed out".to_owned(),
        };
        if Instant::now() + RETRY_AFTER >= until {
            let request_id = &envelope.request_id;
            tracing::warn!(%error, request_id, "failed to abandon a wait for a lock");
            return;
        }
        tokio::time::sleep(RETRY_AFTER).await;
    }
}

/// How waiting for a lock ended.
pub(crate) enum WaitEnd {
    Decided {
        wait: WaitOutcome,
        /// The position of the state in which the outcome was read.
        position: Position,
    },
    /// The outcome was not known by the deadline.
    TimedOut,
    ShuttingDown,
    /// The session that made the request has ended.
    Revoked(Box<Error>),
}

pub(crate) enum WaitOutcome {
    Granted {
        token: u64,
        /// The expiry time on the replicated clock.
        expires_ms: u64,
    },
    NotGranted,
}

/// Waits until a queued lock request has an outcome. The request must be in the lock's queue at `position`.
pub(crate) async fn wait_for_outcome(
    service: &Arc<Service>,
    caller: &Caller,
    lock: LockId,
    since: Revision,
    position: Position,
    deadline: Instant,
) -> WaitEnd {
    let mut shutdown = feed::shutdown(service);
    let mut revoked = session_ended(service, caller);
    let mut hints = service.replica.watch(Topic::lock_wait(since));
    loop {
        // Clear the change notification before the query. The query sees earlier changes, and later changes wake this
        // task, so none is missed.
        hints.mark_unchanged();
        let options = ReadOptions {
            deadline: deadline.min(Instant::now() + service.limits.request_timeout),
            // A single Raft log entry decides whether a queued request gets the lock or is dropped. So a local read is
            // enough, once this node's state contains the request.
            level: Level::Local,
            min_position: Some(position),
        };
        let answered = tokio::select! {
            answered = service.replica.ask(Caller::Root, GetWait { lock, since }, options) => answered,
            () = &mut shutdown => return WaitEnd::ShuttingDown,
            error = &mut revoked => return WaitEnd::Revoked(Box::new(error)),
            () = tokio::time::sleep_until(deadline.into()) => return WaitEnd::TimedOut,
        };
        let again = match answered {
            Ok(answered) => {
                let position = position_of(&answered);
                let wait = match answered.answer {
                    Ok(LockWait::Waiting) => None,
                    Ok(LockWait::Granted { token, expires_ms }) => Some(WaitOutcome::Granted {
                        token: token.0,
                        expires_ms,
                    }),
                    Ok(LockWait::Over) => {
                        // A suspension ends the wait in the same change, and is the better answer.
                        let deadline = Instant::now() + service.limits.request_timeout;
                        let caller = service.query("", caller, GetPosition, Level::Present, deadline).await;
                        if let Ok(Err(rejection)) = caller {
                            return WaitEnd::Revoked(Box::new(Error::refused(rejection)));
                        }
                        Some(WaitOutcome::NotGranted)
                    }
                    // Not expected, because this query is never refused for root.
                    Err(_) => return WaitEnd::TimedOut,
                };
                if let Some(wait) = wait {
                    return WaitEnd::Decided { wait, position };
                }
                deadline
            }
            Err(ReplicaError::ShuttingDown) => return WaitEnd::ShuttingDown,
            Err(ReplicaError::PositionExpired) => return WaitEnd::TimedOut,
            Err(_) => deadline.min(Instant::now() + RETRY_AFTER),
        };
        tokio::select! {
            hint = hints.changed() => if hint.is_err() { return WaitEnd::ShuttingDown },
            () = tokio::time::sleep_until(again.into()) => if again >= deadline { return WaitEnd::TimedOut },
            () = &mut shutdown => return WaitEnd::ShuttingDown,
            error = &mut revoked => return WaitEnd::Revoked(Box::new(error)),
        }
    }
}
