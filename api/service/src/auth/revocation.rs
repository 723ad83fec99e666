//! Tells open streams when their session ends.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use quorate_state_machine::{Caller, Code, GetPosition, Topic};

use crate::replica::{Level, ReadOptions, SharedReplica};
use crate::service::Service;

/// Returns a future that completes as soon as this node applies the end of the caller's session. It never completes for
/// a caller without a session.
pub fn session_ended(service: &Service, caller: &Caller) -> BoxFuture<'static, ()> {
    let Caller::Session(token) = *caller else {
        return Box::pin(std::future::pending());
    };
    let (replica, timeout) = (Arc::clone(&service.replica), service.limits.request_timeout);
    Box::pin(async move {
        let mut hints = replica.watch(Topic::Session(token));
        loop {
            // Clear the change notification before the query. The query sees earlier changes, and later changes wake
            // this loop, so none is missed.
            hints.mark_unchanged();
            if has_session_ended(&replica, timeout, Caller::Session(token)).await || hints.changed().await.is_err() {
                return;
            }
        }
    })
}

/// Returns whether the session has ended. Returns false if the node cannot read its own state, because streams detect
/// that failure themselves.
async fn has_session_ended(replica: &SharedReplica, timeout: Duration, caller: Caller) -> bool {
    let options = ReadOptions {
        deadline: std::time::Instant::now() + timeout,
        level: Level::Local,
        min_position: None,
    };
    let answered = replica.ask(caller, GetPosition, options).await;
    answered.is_ok_and(|answered| {
        answered
            .answer
            .is_err_and(|rejection| rejection.code == Code::Unauthenticated)
    })
}
