//! Tells open streams when their session ends or their user is suspended.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, select_all};
use quorate_state_machine::accounts::sessions::topics::GetGrantTopics;
use quorate_state_machine::{Caller, Rejection, Topic};

use crate::error::Error;
use crate::replica::{Level, ReadOptions, ReplicaError, SharedReplica};
use crate::service::Service;

/// The pause after the node has failed to read its state.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Returns a future that completes as soon as this node applies the end of the caller's session, or a suspension.
/// Its value is the refusal that the caller now gets. It never completes for a caller without a session.
pub fn session_ended(service: &Service, caller: &Caller) -> BoxFuture<'static, Error> {
    let Caller::Session(token) = *caller else {
        return Box::pin(std::future::pending());
    };
    let (replica, timeout) = (Arc::clone(&service.replica), service.limits.request_timeout);
    Box::pin(async move {
        let mut topics = Vec::new();
        loop {
            // Watch before the query. The query sees earlier changes, and later changes wake this loop, so none is
            // missed.
            let watched = topics.iter().copied().chain([Topic::Session(token)]);
            let mut hints: Vec<_> = watched.map(|topic| replica.watch(topic)).collect();
            for hint in &mut hints {
                hint.mark_unchanged();
            }
            let pause_max = match topics_of(&replica, timeout, Caller::Session(token)).await {
                Some(Err(rejection)) => return Error::refused(rejection),
                Some(Ok(current)) if current != topics => {
                    topics = current;
                    continue;
                }
                Some(Ok(_)) => Duration::MAX,
                // The topics may be missing or outdated, so waiting only for them could miss the end.
                None => RETRY_PAUSE,
            };
            let changes = select_all(hints.iter_mut().map(|hint| Box::pin(hint.changed())));
            if let Ok((Err(_), ..)) = tokio::time::timeout(pause_max, changes).await {
                return Error::from_replica(ReplicaError::ShuttingDown, true, "");
            }
        }
    })
}

/// Returns the topics of the session's grant, or why the caller is refused. Returns `None` if the node cannot read its
/// own state, because streams detect that failure themselves.
async fn topics_of(
    replica: &SharedReplica,
    timeout: Duration,
    caller: Caller,
) -> Option<Result<Vec<Topic>, Rejection>> {
    let options = ReadOptions {
        deadline: std::time::Instant::now() + timeout,
        level: Level::Local,
        min_position: None,
    };
    Some(replica.ask(caller, GetGrantTopics, options).await.ok()?.answer)
}
