//! Sends the delayed events that are due through the checks of messages, while this node leads.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_service::error::{Cause, Error, Kind};
use quorate_service::push::{PushError, propose, query_at_least};
use quorate_service::replica::{Level, RaftState};
use quorate_state_machine::matrix::{DelayedEntry, GetDueEvent, SendDelayed, SendEvent};

use crate::app::App;

/// The wait before a check that gave no answer is asked again.
const CHECK_RETRY_S: u64 = 30;
/// The pause after the cluster has not accepted a write, for example because its disks are full.
const RETRY_PAUSE: Duration = Duration::from_secs(3);

/// Sends one user's events in their order. Those that remain are due again when the task has ended.
pub(super) async fn send_all(app: Arc<App>, entries: Vec<DelayedEntry>) {
    for entry in entries {
        if let Err(error) = Box::pin(carry_out(&app, entry)).await {
            tracing::debug!(error = error.detail, "failed to send a delayed event, retrying");
            return tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}

/// Fails if the cluster has decided nothing.
async fn carry_out(app: &App, entry: DelayedEntry) -> Result<(), Error> {
    let Err(error) = send(app, entry).await else {
        return Ok(());
    };
    let wait_s = match (error.kind, error.cause) {
        (Kind::NotReady, Some(Cause::Check)) => Some(CHECK_RETRY_S),
        (_, Some(Cause::Quota | Cause::SlowMode)) => error.retry_after_s,
        (Kind::Refused(_) | Kind::Internal, _) => None,
        _ => return Err(error),
    };
    let postpone = |wait_s| {
        let wait = Duration::from_secs(wait_s);
        app.delays.timers().postpone(Instant::now(), entry, wait)
    };
    if wait_s.is_some_and(postpone) {
        return Ok(());
    }
    tracing::info!(user = entry.user.0, error = error.detail, "dropped a delayed event");
    let checked = None;
    let dropped = propose(&app.service.replica, SendDelayed { entry, checked }.into()).await;
    dropped.map_err(into_error)
}

async fn send(app: &App, entry: DelayedEntry) -> Result<(), Error> {
    let replica = &app.service.replica;
    let due = query_at_least(replica, GetDueEvent(entry), Level::Linearizable, None).await;
    let checked: Result<Option<SendEvent>, Error> = match due.map_err(into_error)? {
        Some((caller, event)) => app.service.check_event(caller, event).await.map(Some),
        None => Ok(None),
    };
    // The client may have restarted the delay meanwhile, and another node may lead.
    let (status, now) = (replica.status(), Instant::now());
    if status.state != RaftState::Leader || !app.delays.timers().begin_sending(now, status.term, entry) {
        return Ok(());
    }
    let checked = checked?.map(Box::new);
    let sent = propose(replica, SendDelayed { entry, checked }.into()).await;
    sent.map_err(into_error)
}

fn into_error(error: PushError) -> Error {
    match error {
        PushError::Refused(rejection) => Error::refused(rejection),
        other => Error::new(Kind::NotReady, other.to_string()),
    }
}
