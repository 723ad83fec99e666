//! The driver task of one outgoing webhook. It works in rounds. A round records the outcomes of finished deliveries,
//! fetches new deliveries, and spawns one task per room to post them. A round costs at most two commands, regardless of
//! the number of changes. A slow room's task may span many rounds.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use quorate_service::metrics::GaugeGuard;
use quorate_service::push::{PushError, propose, propose_if, query_at_least};
use quorate_service::replica::{Level, ReplicaError};
use quorate_state_machine::Conditions;
use quorate_state_machine::bus::consumers::{
    DELIVERIES_MAX, Delivery, Peek, Peeked, Queue, Runner, SettleDeliveries, TakeDeliveries, Taken,
};
use quorate_state_machine::bus::hooks::{PauseHook, RunningHook};
use quorate_state_machine::feeds::changes::GetFollowerTopics;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::delivery::HookSender;
use super::hints::Hints;
use crate::app::App;

/// The minimum time between two rounds of recording outcomes and fetching new deliveries.
const ROUND: Duration = Duration::from_millis(50);
/// The delay before retrying after a store error.
const RETRY_AFTER: Duration = Duration::from_millis(250);
/// The hook takes no more deliveries while this many rooms are in progress.
const ROOMS_MAX: usize = 256;

/// Runs the webhook until `stop` is cancelled. HTTP requests in flight are then abandoned, and the next driver task for
/// this webhook sends them again.
pub(super) async fn run(app: Arc<App>, hook: RunningHook, term: u64, stop: CancellationToken) {
    let _running = GaugeGuard::new(&app.bus.hooks_running);
    let mut driver = Driver {
        runner: Runner {
            term,
            run: rand::random(),
        },
        unsettled: SettleDeliveries {
            queue: Queue::hook(&hook.hook),
            acks: Vec::new(),
            nacks: Vec::new(),
            unsent: Vec::new(),
        },
        sender: Arc::new(HookSender::new(Arc::clone(&app), hook)),
        rooms: JoinSet::new(),
        is_gone: false,
        app,
    };
    stop.run_until_cancelled(driver.drive()).await;
    driver.rooms.shutdown().await;
    if let Err(error) = driver.settle().await {
        tracing::debug!(%error, "failed to record the last deliveries of a hook");
    }
}

struct Driver {
    app: Arc<App>,
    sender: Arc<HookSender>,
    runner: Runner,
    rooms: JoinSet<()>,
    /// Delivery outcomes that the store has not confirmed yet. No new deliveries are fetched meanwhile, so the queue's
    /// limit on pending deliveries bounds their number.
    unsettled: SettleDeliveries,
    /// Whether the receiver responded with 410 Gone.
    is_gone: bool,
}

impl Driver {
    async fn drive(&mut self) {
        self.app.outgoing.prepare().await;
        let mut hints = Hints::new(&self.app, GetFollowerTopics::Queue(self.unsettled.queue.clone()));
        loop {
            hints.reset();
            let due = match self.round().await {
                Ok(due) => due,
                Err(error) => {
                    tracing::debug!(hook = self.sender.hook.hook, %error, "failed to run a hook, retrying");
                    sleep(RETRY_AFTER).await;
                    continue;
                }
            };
            let due_at = Instant::now() + due.unwrap_or_default();
            sleep_until(hints.checked_at + ROUND).await;
            tokio::select! {
                biased;
                () = self.sender.reported.notified() => {}
                () = sleep_until(due_at), if due.is_some() => {}
                () = hints.next(&self.app) => {}
            }
        }
    }

    /// Runs one round of recording outcomes and fetching new deliveries. Returns the delay after which the next round
    /// must run, even if no write or finished delivery wakes the driver.
    async fn round(&mut self) -> Result<Option<Duration>, PushError> {
        while let Some(ended) = self.rooms.try_join_next() {
            if ended.is_err() {
                // A room's task panicked, so it will never report the outcomes of its deliveries. Restart the driver,
                // which releases those deliveries so that they are fetched again.
                self.restart().await;
            }
        }
        self.settle().await?;
        if self.is_gone {
            return self.pause().await.map(|()| None);
        }
        if self.rooms.len() >= ROOMS_MAX {
            return Ok(Some(ROUND));
        }
        let (queue, taker, runner) = (self.unsettled.queue.clone(), rand::random(), Some(self.runner));
        let peek = Peek {
            queue: queue.clone(),
            taker,
            runner,
            now_ms: self.app.replica.status().elapsed_ms,
        };
        if let Peeked::Wait { due_in_ms } = query_at_least(&self.app.replica, peek, Level::Local, None).await? {
            return Ok(due_in_ms.map(Duration::from_millis));
        }
        let take = TakeDeliveries {
            queue,
            max: DELIVERIES_MAX,
            taker,
            runner,
        };
        self.take(take).await.map(|()| Some(Duration::ZERO))
    }

    async fn take(&mut self, take: TakeDeliveries) -> Result<(), PushError> {
        // Require the hook to be unchanged. Its name may belong to a different hook by now, whose changes must not be
        // sent to this URL.
        let unchanged = Conditions {
            if_match: Some(self.sender.hook.rev),
            ..Conditions::default()
        };
        let answer = propose_if(&self.app.replica, take.into(), unchanged).await;
        if matches!(answer, Err(PushError::Replica(ReplicaError::CommitUnknown(_)))) {
            self.restart().await;
        }
        let (done, position) = answer?;
        let Taken { deliveries, lost } = Taken::try_from(done).expect("TakeDeliveries always returns Taken");
        if let Some(lost) = lost {
            let hook = &self.sender.hook.hook;
            tracing::warn!(hook, from = %lost.from, to = %lost.to, "a hook missed changes that had already expired");
        }
        let mut runs: BTreeMap<_, Vec<Delivery>> = BTreeMap::new();
        for delivery in deliveries {
            runs.entry(delivery.item.room()).or_default().push(delivery);
        }
        for run in runs.into_values() {
            self.rooms.spawn(Arc::clone(&self.sender).deliver(run, position));
        }
        Ok(())
    }

    /// Restarts under a new runner id, to release deliveries that are leased to this driver but that no task is
    /// handling. Such leases never time out, but they all end when a different runner id fetches deliveries.
    async fn restart(&mut self) {
        self.rooms.shutdown().await;
        self.runner.run = rand::random();
    }

    async fn settle(&mut self) -> Result<(), PushError> {
        let (report, all) = (self.sender.take_report(), &mut self.unsettled);
        self.is_gone |= report.is_gone;
        all.acks.extend(report.acks);
        all.nacks.extend(report.nacks);
        all.unsent.extend(report.unsent);
        if all.acks.is_empty() && all.nacks.is_empty() && all.unsent.is_empty() {
            return Ok(());
        }
        propose(&self.app.replica, all.clone().into()).await?;
        (all.acks, all.nacks, all.unsent) = Default::default();
        Ok(())
    }

    async fn pause(&mut self) -> Result<(), PushError> {
        self.rooms.shutdown().await;
        self.settle().await?;
        let (hook, rev) = (self.sender.hook.hook.clone(), self.sender.hook.rev);
        tracing::info!(hook, "pausing a hook whose receiver answered 410");
        propose(&self.app.replica, PauseHook { hook, rev }.into()).await
    }
}
