//! Injects the faults of a plan, heals each one when its time is up, and leaves fault-free periods between rounds.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::periods::{self, QUIET};
use super::plan::Plan;
use super::status::SharedStatus;
use crate::history::History;
use crate::nemesis::{ActiveFault, Fault};
use crate::wait::eventually;
use crate::workloads::RunContext;

/// The time-out for injecting or healing a fault. Exceeding it is reported as an error.
const FAULT_TIMEOUT: Duration = Duration::from_secs(60);
/// The minimum length of the fault-free period before the first fault and after each round.
const QUIET_TIME: Duration = Duration::from_secs(2);
/// The number of writes that must be acknowledged within `QUIET_WITHIN` in each fault-free period. That time-out easily
/// covers an election and a node restart on a busy machine.
const QUIET_WRITES: u64 = 20;
const QUIET_WITHIN: Duration = Duration::from_secs(60);
/// The delay before trying again when no fault can be injected, usually because an earlier one is still healing.
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// The input of `inject_faults`: which faults to inject, and until when.
pub struct Order {
    pub stage: Arc<RunContext>,
    /// The faults that this machine permits.
    pub faults: Vec<Arc<dyn Fault>>,
    pub plan: Plan,
    pub until: Instant,
    /// If set, the injection ends after this many faults, or after the first error.
    pub count: Option<u64>,
    /// Becomes true when the run is to end early.
    pub stop: watch::Receiver<bool>,
    pub board: Arc<SharedStatus>,
}

/// The results of `inject_faults` that the history does not record.
#[derive(Debug, Default)]
pub struct InjectorReport {
    /// The errors from injecting or healing faults.
    pub errors: Vec<String>,
    /// The fault-free periods in which the cluster made too little progress.
    pub stalls: Vec<String>,
    /// How often each kind of fault could not be injected at the chosen moment.
    pub declined: BTreeMap<&'static str, u64>,
}

/// A healed fault's id and kind, and the result of healing it.
type Healed = (u64, &'static str, Result<(), String>);

struct Injector {
    order: Order,
    broken: InjectorReport,
    /// The id of the next fault or fault-free period.
    next: u64,
    open: JoinSet<Healed>,
    kinds: BTreeMap<u64, &'static str>,
    /// Signals all active faults to heal immediately.
    heal_now: watch::Sender<bool>,
}

/// Injects faults until the time is up or the run is stopped, and then heals the active ones.
pub async fn inject_faults(order: Order) -> InjectorReport {
    let mut breaker = Injector {
        order,
        broken: InjectorReport::default(),
        next: 0,
        open: JoinSet::new(),
        kinds: BTreeMap::new(),
        heal_now: watch::Sender::new(false),
    };
    breaker.quiet().await;
    while !breaker.is_over() {
        match breaker.order.faults.is_empty() {
            true => breaker.wait_until(breaker.order.until).await,
            false => breaker.step().await,
        }
    }
    breaker.heal_now.send_replace(true);
    breaker.all_healed().await;
    // Also check that the cluster makes progress after the last fault.
    if breaker.broken.stalls.is_empty() {
        breaker.quiet().await;
    }
    breaker.broken
}

impl Injector {
    fn is_over(&self) -> bool {
        let injected: u64 = self.order.plan.times().iter().sum();
        let is_done = |count| injected >= count || !self.broken.errors.is_empty();
        self.order.count.is_some_and(is_done)
            || Instant::now() >= self.order.until
            || *self.order.stop.borrow()
            || !self.broken.stalls.is_empty()
    }

    async fn step(&mut self) {
        if self.order.plan.round_is_over() {
            self.all_healed().await;
            if self.order.plan.is_uneven() {
                self.await_replacements().await;
            }
            self.order.plan.next_round();
            return self.quiet().await;
        }
        let pause = self.order.plan.pause();
        self.wait(pause).await;
        while self.open.len() >= self.order.plan.active_max() {
            let healed = self.open.join_next().await.expect("at least one is open");
            self.healed(healed);
        }
        if self.is_over() {
            return;
        }
        if !self.inject_one().await {
            self.wait(RETRY_DELAY).await;
        }
    }

    /// Some faults need a cluster without a damaged node. They never get their turn if replacements overlap.
    async fn await_replacements(&mut self) {
        let faults = self.order.stage.cluster.active_faults.clone();
        let until = Instant::now() + QUIET_WITHIN;
        while faults.try_lock_membership().is_none() && Instant::now() < until && !self.is_over() {
            self.wait(RETRY_DELAY).await;
        }
    }

    /// Waits for `time` or until the run is over, and records the faults that heal meanwhile.
    async fn wait(&mut self, time: Duration) {
        self.wait_until((Instant::now() + time).min(self.order.until)).await;
    }

    async fn wait_until(&mut self, end: Instant) {
        let mut stop = self.order.stop.clone();
        loop {
            tokio::select! {
                () = tokio::time::sleep_until(end.into()) => return,
                Ok(_) = stop.wait_for(|stop| *stop) => return,
                Some(healed) = self.open.join_next() => self.healed(healed),
            }
        }
    }

    /// Injects the least used kind of fault that is possible at the moment. Returns `false` if none is.
    async fn inject_one(&mut self) -> bool {
        for kind in self.order.plan.order() {
            let fault = self.order.faults[kind].clone();
            if self.kinds.values().any(|open| *open == fault.kind()) {
                continue;
            }
            let mut rng = self.order.plan.next_rng();
            let since_ns = self.history().now_ns();
            let begun = fault.begin(&self.order.stage.cluster, &mut rng);
            match tokio::time::timeout(FAULT_TIMEOUT, begun).await {
                Ok(Ok(Some(begun))) => {
                    self.order.plan.record_injected(kind);
                    self.begun(fault.kind(), begun, since_ns);
                    return true;
                }
                Ok(Ok(None)) => *self.broken.declined.entry(fault.kind()).or_default() += 1,
                Ok(Err(error)) => self.report_error(format!("{} could not be injected: {error:#}", fault.kind())),
                Err(_) => self.report_error(format!("{} was not injected within {FAULT_TIMEOUT:?}", fault.kind())),
            }
        }
        false
    }

    fn begun(&mut self, kind: &'static str, begun: ActiveFault, since_ns: u64) {
        let id = self.take_number();
        periods::begin(self.history(), kind, id, &begun.what, &begun.nodes, since_ns);
        self.order.board.fault_started(id, format!("{kind}: {}", begun.what));
        self.kinds.insert(id, kind);
        let mut heal_now = self.heal_now.subscribe();
        self.open.spawn(async move {
            tokio::select! {
                () = tokio::time::sleep(begun.duration) => {}
                // Ignore the error: the sender is dropped only when nothing waits for this task any more.
                _ = heal_now.wait_for(|now| *now) => {}
            }
            let healed = tokio::time::timeout(FAULT_TIMEOUT, begun.heal).await;
            let healed = match healed {
                Ok(healed) => healed.map_err(|error| format!("{error:#}")),
                Err(_) => Err(format!("not within {FAULT_TIMEOUT:?}")),
            };
            (id, kind, healed)
        });
    }

    fn healed(&mut self, healed: Result<Healed, tokio::task::JoinError>) {
        let (id, kind, result) = match healed {
            Ok(healed) => healed,
            Err(error) => return self.report_error(format!("a fault was not healed: {error}")),
        };
        periods::heal(self.history(), kind, id, result.as_ref().err().cloned());
        self.order.board.fault_healed(id);
        self.kinds.remove(&id);
        if let Err(error) = result {
            self.report_error(format!("{kind} could not be healed: {error}"));
        }
    }

    async fn all_healed(&mut self) {
        while let Some(healed) = self.open.join_next().await {
            self.healed(healed);
        }
    }

    /// Runs a fault-free period, in which the cluster must acknowledge writes.
    async fn quiet(&mut self) {
        let id = self.take_number();
        periods::begin(self.history(), QUIET, id, "", &[], self.history().now_ns());
        let history = self.order.stage.history.clone();
        let goal = history.ended().written + QUIET_WRITES;
        let progress = eventually(
            "writes are acknowledged while nothing is broken",
            QUIET_WITHIN,
            async || match history.ended().written {
                written if written >= goal => Ok(()),
                written => Err(format!("{} of {QUIET_WRITES}", written + QUIET_WRITES - goal)),
            },
        );
        let mut stop = self.order.stop.clone();
        let progress = tokio::select! {
            progress = progress => progress,
            Ok(_) = stop.wait_for(|stop| *stop) => Ok(()),
        };
        if let Err(error) = progress {
            self.broken.stalls.push(format!("{error:#}"));
        }
        self.wait_until(Instant::now() + QUIET_TIME).await;
        periods::heal(self.history(), QUIET, id, None);
    }

    fn history(&self) -> &History {
        &self.order.stage.history
    }

    fn take_number(&mut self) -> u64 {
        self.next += 1;
        self.next - 1
    }

    fn report_error(&mut self, what: String) {
        eprintln!("trouble: {what}");
        self.broken.errors.push(what);
    }
}
