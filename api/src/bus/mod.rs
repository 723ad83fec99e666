//! The node's part of the change feed, consumer groups and webhooks (docs/BUS.md). The queues themselves are in the
//! replicated state.
//!
//! For consumer groups, `poll` waits for changes and `acks` batches acknowledgements. For outgoing webhooks, start at
//! `runner`, which runs a `driver` task for each webhook on the leader. A driver fetches deliveries and records their
//! outcomes, and `delivery` posts them. `hints` wakes polls and drivers when there may be new changes.

pub(crate) mod acks;
mod backoff;
mod delivery;
mod driver;
pub(crate) mod encode;
mod hints;
pub(crate) mod poll;
mod runner;
pub(crate) mod slack;

use std::time::Duration;

use prometheus::{IntCounter, IntCounterVec, IntGauge, Opts, Registry};
use quorate_state_machine::Caller;
use tokio::sync::Semaphore;
use tokio_util::task::TaskTracker;

use self::acks::Acks;
use self::poll::GroupLocks;
pub(crate) use self::runner::run;

/// The maximum number of concurrent requests of all hooks, besides one that each hook may always make. Further requests
/// wait.
const REQUESTS_MAX: usize = 512;
/// The time that a stopping node has to record the outcomes of its webhook deliveries. A delivery whose outcome is not
/// recorded is sent again.
const FINISH_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct Bus {
    acks: Acks,
    group_locks: GroupLocks,
    requests: Semaphore,
    drivers: TaskTracker,
    hook_outcomes: IntCounterVec,
    hooks_running: IntGauge,
    pub(crate) deliveries: IntCounter,
    pub(crate) redeliveries: IntCounter,
}

impl Bus {
    pub(crate) fn new(registry: &Registry) -> Self {
        let counters = |name: &str, help: &str, label: &str| {
            let counters = IntCounterVec::new(Opts::new(name, help), &[label]).expect("the names are valid");
            let registered = registry.register(Box::new(counters.clone()));
            registered.expect("each router has its own registry");
            counters
        };
        let deliveries = counters(
            "quorate_consumer_deliveries_total",
            "Deliveries from this node to members of consumer groups.",
            "attempt",
        );
        let hook_outcomes = counters(
            "quorate_hook_requests_total",
            "Requests of outgoing hooks, by outcome.",
            "outcome",
        );
        let hooks_running = IntGauge::new("quorate_hooks_running", "Outgoing hooks that this node runs.")
            .expect("the name and help are valid");
        let registered = registry.register(Box::new(hooks_running.clone()));
        registered.expect("each router has its own registry");
        Self {
            acks: Acks::default(),
            group_locks: GroupLocks::default(),
            requests: Semaphore::new(REQUESTS_MAX),
            drivers: TaskTracker::new(),
            hook_outcomes,
            hooks_running,
            deliveries: deliveries.with_label_values(&["first"]),
            redeliveries: deliveries.with_label_values(&["repeated"]),
        }
    }

    /// Waits for the webhooks' driver tasks to exit. They must already have been told to stop.
    pub(crate) async fn finish(&self) {
        self.drivers.close();
        if tokio::time::timeout(FINISH_TIMEOUT, self.drivers.wait()).await.is_err() {
            tracing::debug!("the next leader may repeat the most recent hook requests");
        }
    }
}

/// Returns a string that uniquely identifies the caller.
pub(crate) fn scope_of(caller: &Caller) -> String {
    match caller {
        Caller::Root => "root".to_owned(),
        Caller::User(user) => format!("user {user}"),
        Caller::Session(hash) => format!("session {:x?}", hash.0),
    }
}
