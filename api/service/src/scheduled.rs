//! Sends scheduled messages when they are due, while this node is the leader.

use std::sync::Weak;
use std::time::{Duration, Instant};

use futures::future::join_all;
use quorate_state_machine::chat::messages::due::{Attempt, ListDueMessages, Request, SendScheduled, Step};
use quorate_state_machine::chat::messages::scheduled::Failure;
use quorate_state_machine::feeds::audit::INTERNAL_REQUEST_ID;
use quorate_state_machine::{Code, Command, Conditions, Envelope, SpaceId};

use crate::checks;
use crate::error::{Cause, Error, Kind};
use crate::push::{PushError, propose, query_at_least};
use crate::replica::{Level, RaftState};
use crate::service::Service;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The wait before a check that gave no answer is asked again.
const CHECK_RETRY_S: u64 = 30;

/// Runs until the node shuts down.
pub(crate) async fn run(service: Weak<Service>) {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(service) = service.upgrade() else { return };
        if service.closing.is_cancelled() {
            return;
        }
        while service.replica.has_due_messages() && service.replica.status().state == RaftState::Leader {
            match service.closing.run_until_cancelled(Box::pin(send_some(&service))).await {
                Some(true) => {}
                _ => break,
            }
        }
    }
}

/// Returns whether any attempt was completed. The others stay in the queue.
async fn send_some(service: &Service) -> bool {
    let wall_ms = service.replica.now_ms();
    let due = query_at_least(&service.replica, ListDueMessages { wall_ms }, Level::Linearizable, None).await;
    let mut attempts = Vec::new();
    for (attempt, request) in due.unwrap_or_default() {
        attempts.push(carry_out(service, attempt, request));
    }
    join_all(attempts).await.contains(&true)
}

async fn carry_out(service: &Service, attempt: Attempt, request: Option<Request>) -> bool {
    let sent = match request {
        Some(request) => send(service, attempt, request).await,
        None => Err(Error::new(
            Code::NotFound.into(),
            "the message has no room or no writer",
        )),
    };
    let Err(error) = sent else { return true };
    let Some(step) = step_after(&error) else {
        tracing::debug!(error = error.detail, "failed to send a scheduled message, retrying");
        return false;
    };
    propose(&service.replica, SendScheduled { attempt, step }.into())
        .await
        .is_ok()
}

async fn send(service: &Service, attempt: Attempt, (caller, send): Request) -> Result<(), Error> {
    let mut envelope = Envelope {
        space: SpaceId::MAIN,
        caller,
        request_id: INTERNAL_REQUEST_ID.to_owned(),
        idempotency: None,
        conditions: Conditions::default(),
        command: send.into(),
    };
    let mut checked = None;
    if service.checks.may_apply(&service.replica, &envelope) {
        let deadline = Instant::now() + service.limits.request_timeout;
        Box::pin(checks::run(service, &mut envelope, deadline, "")).await?;
        if let Command::SendMessages(send) = &mut envelope.command {
            checked = send.messages.pop().map(|message| message.text);
        }
    }
    let step = Step::Send(checked);
    let proposed = propose(&service.replica, SendScheduled { attempt, step }.into()).await;
    proposed.map_err(|error| match error {
        PushError::Refused(rejection) => Error::refused(rejection),
        other => Error::new(Kind::NotReady, other.to_string()),
    })
}

/// Returns what to record of an error. `None` if the cluster has decided nothing.
fn step_after(error: &Error) -> Option<Step> {
    let (failure, wait_s) = match (error.kind, error.cause) {
        (Kind::NotReady, Some(Cause::Check)) => (Failure::Check, Some(CHECK_RETRY_S)),
        (_, Some(Cause::Check)) => (Failure::Check, None),
        (_, Some(Cause::Quota | Cause::SlowMode)) => (Failure::Limit, error.retry_after_s),
        (_, Some(Cause::ReadOnly)) => (Failure::ReadOnly, None),
        (Kind::Refused(Code::NotFound | Code::NotAMember | Code::Banned), _) => (Failure::NoAccess, None),
        (Kind::Refused(_) | Kind::Internal, _) => (Failure::Refused, None),
        _ => return None,
    };
    Some(Step::Fail { failure, wait_s })
}
