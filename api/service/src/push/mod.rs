//! Push notifications for users who have no event feed open (docs/adr/0021-notifications.md).
//!
//! Start at `sender`, which runs on the leader and reads the store's journal of changes. It claims each notification
//! that is due with a replicated write, so that no other node sends it. `delivery` sends one notification to one
//! device, within the limits of `queues`. For devices that want it, `outbox` keeps a notification until it is sent.

mod answer;
mod delivery;
mod failures;
pub mod feeds;
pub mod gateway;
pub(crate) mod outbox;
mod payload;
#[doc(hidden)]
pub mod phones;
mod queues;
pub mod quiet;
pub(crate) mod sender;
pub mod web_push;

use std::sync::Arc;
use std::time::{Duration, Instant};

use arc_swap::ArcSwapOption;
use prometheus::{IntCounterVec, IntGauge, Opts, Registry};
use quorate_state_machine::engine::apply::Response;
use quorate_state_machine::feeds::audit::INTERNAL_REQUEST_ID;
use quorate_state_machine::{Caller, Command, Conditions, Envelope, Position, Rejection, SpaceId, TypedQuery};
use tokio::sync::{OnceCell, Semaphore};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::failures::FailureLog;
use self::feeds::Feeds;
use self::outbox::Leases;
use self::queues::DeliveryQueues;
use self::web_push::Vapid;
use crate::outgoing::Outgoing;
use crate::replica::{Level, RaftState, ReadOptions, ReplicaError, SharedReplica, WriteOptions};

/// The log target that docs/operations/notifications.md documents.
const LOG_TARGET: &str = "quorate_api::push";

/// The polling interval of the background tasks. They poll so that writes do not have to wake them.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The time-out for reads and writes that the node makes on its own behalf.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a node that is shutting down keeps sending the push notifications that it has already reserved. No other
/// node will send them, unless they are in the outbox.
const FINISH_TIMEOUT: Duration = Duration::from_secs(2);
/// How long it then tries to remove the sent ones from the outbox. After that, the next leader repeats them.
const LAST_SETTLE_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of ringing devices that the node will tell to stop. Further ones are not told.
const RINGING_MAX: usize = 1024;

pub struct Push {
    replica: SharedReplica,
    outgoing: Arc<Outgoing>,
    /// The operator's contact for push services.
    contact: Arc<ArcSwapOption<String>>,
    closing: CancellationToken,
    pub feeds: Feeds,
    lanes: DeliveryQueues,
    leases: Leases,
    ringing: Semaphore,
    failures: FailureLog,
    vapid: OnceCell<Vapid>,
    apps: phones::Apps,
    /// The running tasks that reserve (claim) push notifications for this node or deliver them.
    tasks: TaskTracker,
    outcomes: IntCounterVec,
    pending: IntGauge,
    failing_apps: IntGauge,
}

impl Push {
    pub(crate) fn new(
        replica: SharedReplica,
        outgoing: Arc<Outgoing>,
        contact: Option<String>,
        closing: CancellationToken,
        registry: &Registry,
    ) -> Self {
        let outcomes = Opts::new("quorate_notifications_total", "Notifications, by outcome.");
        let outcomes = IntCounterVec::new(outcomes, &["outcome"]).expect("the names are valid");
        let pending = IntGauge::new(
            "quorate_notifications_pending",
            "Notifications that this node has claimed and is still sending.",
        )
        .expect("the name and help are valid");
        let failing_apps = IntGauge::new(
            "quorate_push_apps_failing",
            "Apps for phones whose latest notifications all failed.",
        )
        .expect("the name and help are valid");
        registry
            .register(Box::new(outcomes.clone()))
            .and_then(|()| registry.register(Box::new(pending.clone())))
            .and_then(|()| registry.register(Box::new(failing_apps.clone())))
            .expect("each router has its own registry");
        Self {
            replica,
            outgoing,
            contact: Arc::new(ArcSwapOption::from_pointee(contact)),
            closing,
            feeds: Feeds::default(),
            lanes: DeliveryQueues::default(),
            leases: Leases::default(),
            ringing: Semaphore::new(RINGING_MAX),
            failures: FailureLog::default(),
            vapid: OnceCell::new(),
            apps: phones::Apps::default(),
            tasks: TaskTracker::new(),
            outcomes,
            pending,
            failing_apps,
        }
    }

    pub(crate) fn change_contact(&self, contact: Option<String>) {
        self.contact.store(contact.map(Arc::new));
    }

    /// At shutdown, waits briefly until the notifications that this node has claimed are sent.
    pub(crate) async fn finish(&self) {
        self.tasks.close();
        if tokio::time::timeout(FINISH_TIMEOUT, self.tasks.wait()).await.is_err() {
            tracing::warn!(target: LOG_TARGET, pending = self.pending.get(), "dropping unsent notifications");
        }
        let _ = tokio::time::timeout(LAST_SETTLE_TIMEOUT, outbox::settle(self)).await;
    }

    fn is_leader(&self) -> bool {
        self.replica.status().state == RaftState::Leader && !self.closing.is_cancelled()
    }

    fn count(&self, outcome: &str) {
        self.outcomes.with_label_values(&[outcome]).inc();
    }
}

/// An error of an operation that the node performs on its own behalf.
#[derive(Debug, thiserror::Error)]
pub enum PushError {
    #[error("{}", .0.detail)]
    Refused(Rejection),
    #[error(transparent)]
    Replica(#[from] ReplicaError),
    #[error("the server's stored Web Push (VAPID) key is not usable")]
    Key,
}

async fn query<Q: TypedQuery>(push: &Push, question: Q, level: Level) -> Result<Q::Answer, PushError> {
    query_at_least(&push.replica, question, level, None).await
}

/// Runs a query as root, on the node's own behalf.
pub async fn query_at_least<Q: TypedQuery>(
    replica: &SharedReplica,
    question: Q,
    level: Level,
    min_position: Option<Position>,
) -> Result<Q::Answer, PushError> {
    Ok(query_with_position(replica, question, level, min_position).await?.0)
}

/// Like [`query_at_least`], and also returns the position of the state that has answered.
pub(crate) async fn query_with_position<Q: TypedQuery>(
    replica: &SharedReplica,
    question: Q,
    level: Level,
    min_position: Option<Position>,
) -> Result<(Q::Answer, Position), PushError> {
    let options = ReadOptions {
        deadline: Instant::now() + STORE_TIMEOUT,
        level,
        min_position,
    };
    let answered = replica.ask(Caller::Root, question, options).await?;
    let position = crate::replica::position_of(&answered);
    Ok((answered.answer.map_err(PushError::Refused)?, position))
}

pub async fn propose(replica: &SharedReplica, command: Command) -> Result<(), PushError> {
    propose_if(replica, command, Conditions::default()).await.map(drop)
}

/// Proposes a command as root, on the node's own behalf.
pub async fn propose_if(
    replica: &SharedReplica,
    command: Command,
    conditions: Conditions,
) -> Result<(Response, Position), PushError> {
    let envelope = Envelope {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        request_id: INTERNAL_REQUEST_ID.to_owned(),
        idempotency: None,
        conditions,
        command,
    };
    let options = WriteOptions {
        deadline: Instant::now() + STORE_TIMEOUT,
        redirect: false,
    };
    let written = replica.write(envelope, options).await?;
    Ok((written.outcome.response.map_err(PushError::Refused)?, written.position))
}
