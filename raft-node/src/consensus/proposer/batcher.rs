//! The task that packs the waiting commands into entries, and proposes those.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};
use quorate_state_machine::{EntryMeta, PackedEntry};
use quorate_storage::state::StateStore;
use tokio::sync::{Notify, OwnedSemaphorePermit, mpsc, watch};
use tokio::time::Instant;

use super::cpu_shortage::CpuShortage;
use super::flow::{MIXED_ROWS_MAX, SharedFlow};
use super::heavy::{QUIET, Shares};
use super::weight::{ENTRY_ROWS_MAX, Weight};
use super::{Answer, PROPOSED, ProposeError, QUEUED, QueuedCommand, refuse};
use crate::clock::Clock;
use crate::consensus::proposer::large_commands::LargePermit;
use crate::consensus::proposer::pacing::Pacing;
use crate::consensus::state_machine::{AppliedState, Raft};
use crate::metrics::ProposalMetrics;
use crate::raft::batching::Batching;
use crate::raft::types::Payload;

/// So many commands about fill an entry, and wait for no further ones.
const ENOUGH_COMMANDS: usize = 256;
/// So many delayed commands are proposed before they are due.
const DELAYED_MAX: usize = 1024;

pub(super) struct Batcher<S: StateStore> {
    pub(super) raft: Raft<S>,
    pub(super) flow: Arc<SharedFlow>,
    /// Announces each new command.
    pub(super) arrived: Arc<Notify>,
    pub(super) applied: watch::Receiver<AppliedState>,
    pub(super) metrics: ProposalMetrics,
    pub(super) delayable: mpsc::Receiver<QueuedCommand>,
    /// The commands taken from `delayable`, at most `DELAYED_MAX`.
    pub(super) delayed: VecDeque<QueuedCommand>,
    /// The earliest `due` time in `delayed`.
    pub(super) due: Option<Instant>,
    /// Until when more light commands are expected, which a whole entry of delayed ones would hold up.
    pub(super) busy_until: Instant,
    pub(super) clock: Clock,
}

/// An entry in flight.
struct Flight {
    /// The commands that were not delayed. The callers of the others are not expected to send again soon.
    prompt: usize,
    rows: u32,
    /// For each command that was taken from a queue, its weight, unless it was cancelled.
    weights: Vec<Option<Weight>>,
    heavy: Option<Shares>,
}

impl<S: StateStore> Batcher<S> {
    pub(super) async fn run(mut self) {
        let (mut in_flight, mut cpu_shortage) = (FuturesUnordered::new(), CpuShortage::new());
        let (mut batching, mut pacing, mut was_heavy) = (Batching::default(), Pacing::default(), false);
        loop {
            let now = Instant::now();
            let (queued, heavy_at) = self.queued(now);
            let is_due = self.delayed.len() >= DELAYED_MAX || self.due.is_some_and(|due| due <= now);
            let opens_at = self.flow.lock().window.opens_at(now);
            let has_room = opens_at.is_some_and(|at| at <= now);
            let paced = pacing
                .wait_until(queued, now)
                .filter(|_| has_room && (1..ENOUGH_COMMANDS).contains(&queued));
            let may_pack = (queued > 0 || is_due) && has_room && paced.is_none();
            let timers = [paced, self.due, heavy_at, opens_at];
            let wake_at = timers.into_iter().flatten().filter(|at| now < *at).min();
            tokio::select! {
                biased;
                Some((flight, index)) = in_flight.next() => self.on_result(flight, index, &mut pacing),
                () = self.arrived.notified(), if queued == 0 || paced.is_some() => {}
                patient = self.delayable.recv(), if self.delayed.len() < DELAYED_MAX => {
                    // The channel closes when the last `Proposer` is dropped.
                    let Some(patient) = patient else { break };
                    self.due = Some(self.due.map_or(patient.due, |due| due.min(patient.due)));
                    self.delayed.push_back(patient);
                }
                () = tokio::task::yield_now(), if may_pack => {
                    let now = Instant::now();
                    if batching.goes_on(self.queued(now).0.saturating_sub(1), ENOUGH_COMMANDS) {
                        continue;
                    }
                    batching = Batching::default();
                    let (taken, heavy) = self.take(was_heavy, is_due, now);
                    was_heavy = heavy.is_some();
                    let rows: u32 = taken.iter().map(|it| it.weight.rows).sum();
                    let prompt = taken.iter().filter(|it| it.permit.is_none()).count();
                    let (payload, answers, weights) = self.pack(taken, now);
                    let flight = Flight { prompt, rows, weights, heavy };
                    self.flow.lock().window.on_proposal(rows, now);
                    if self.flow.lock().measures_cpu {
                        cpu_shortage.measure(now);
                    }
                    pacing.on_proposal(prompt, cpu_shortage.value(), now);
                    if let Some(payload) = payload {
                        self.metrics.packed.observe(answers.len() as f64);
                        in_flight.push(propose(self.raft.clone(), payload, answers).map(move |index| (flight, index)));
                    } else {
                        self.on_result(flight, None, &mut pacing);
                    }
                }
                () = tokio::time::sleep_until(wake_at.unwrap_or(now)), if wake_at.is_some() => {}
            }
        }
    }

    /// Returns how many commands wait only for an entry, and from when the heavy ones count among them.
    fn queued(&self, now: Instant) -> (usize, Option<Instant>) {
        let flow = self.flow.lock();
        let heavy_at = flow.heavy.ready_at(flow.window.size(), now);
        let heavy = heavy_at.filter(|at| *at <= now).map_or(0, |_| flow.heavy.len());
        (flow.light.len() + heavy, heavy_at)
    }

    /// Ends an entry. It has an index if it was committed.
    fn on_result(&self, flight: Flight, index: Option<u64>, pacing: &mut Pacing) {
        let now = Instant::now();
        pacing.on_result(flight.prompt, self.queued(now).0);
        let mut flow = self.flow.lock();
        flow.window.on_result(flight.rows);
        if index.is_some() {
            flow.last_commit = Some(now);
        }
        let entry = index.and_then(|index| flow.apply_times.of(index)).unwrap_or_default();
        for (weight, took) in flight.weights.iter().flatten().zip(&entry.commands) {
            flow.measured.record(weight.source, weight.estimate, *took, now);
        }
        if let Some(shares) = flight.heavy {
            let mut parts = entry.parts();
            let mut part_of = |weight: &Option<Weight>| weight.and_then(|_| parts.next()).unwrap_or_default();
            let applied_in: Vec<Duration> = flight.weights.iter().map(&mut part_of).collect();
            flow.heavy.on_result(shares, &applied_in, now);
        }
    }

    /// Takes the commands of the next entry. Light and heavy entries alternate while both kinds wait.
    fn take(&mut self, was_heavy: bool, is_due: bool, now: Instant) -> (Vec<QueuedCommand>, Option<Shares>) {
        let mut flow = self.flow.lock();
        let light_since = flow.light.oldest();
        let is_turn_of_light = was_heavy && (is_due || light_since.is_some());
        if !is_turn_of_light && flow.heavy.ready_at(flow.window.size(), now).is_some_and(|at| at <= now) {
            let mut refused = Vec::new();
            let popped = flow.heavy.pop(light_since, now, &mut refused);
            refuse(refused);
            if let Some((taken, shares)) = popped {
                drop(flow);
                self.flow.pause_after(&shares, now);
                return (taken, Some(shares));
            }
        }
        let mut taken = Vec::with_capacity(flow.light.len().min(ENOUGH_COMMANDS));
        fill(&mut taken, ENTRY_ROWS_MAX, || flow.light.pop());
        flow.light.on_packed(now);
        drop(flow);
        if !taken.is_empty() {
            self.busy_until = now + QUIET;
        }
        // Delayed commands have their own room, so that neither kind crowds the other out. They are placed next to each
        // other, because adjacent ones share a revision.
        let rows_max = if self.busy_until <= now {
            ENTRY_ROWS_MAX
        } else {
            MIXED_ROWS_MAX.max(taken.iter().map(|it| it.weight.rows).sum::<u32>())
        };
        fill(&mut taken, rows_max, || self.delayed.pop_front());
        self.due = self.delayed.iter().map(|waiting| waiting.due).min();
        (taken, None)
    }

    /// Builds an entry of the commands that are not cancelled, if there are any. Also returns [`Flight::weights`].
    fn pack(&self, taken: Vec<QueuedCommand>, now: Instant) -> (Option<Payload>, Vec<Proposed>, Vec<Option<Weight>>) {
        let mut weights = Vec::with_capacity(taken.len());
        let (mut commands, mut answers) = (Vec::with_capacity(taken.len()), Vec::with_capacity(taken.len()));
        for waiting in taken {
            let proposed = waiting
                .stage
                .compare_exchange(QUEUED, PROPOSED, Ordering::AcqRel, Ordering::Acquire);
            if waiting.due == waiting.since {
                let waited = now.saturating_duration_since(waiting.since);
                self.metrics.queued.observe(waited.as_secs_f64());
            }
            weights.push(proposed.is_ok().then_some(waiting.weight));
            if proposed.is_ok() {
                commands.push(waiting.command);
                answers.push(Proposed {
                    stage: waiting.stage,
                    answer: waiting.answer,
                    _permit: waiting.permit,
                    _large: waiting.large,
                });
            }
        }
        let entry = PackedEntry {
            meta: self.stamp(),
            commands: commands.iter().map(|command: &Bytes| command.as_ref()).collect(),
        };
        let payload = (!commands.is_empty()).then(|| Payload(entry.encode().into()));
        (payload, answers, weights)
    }

    fn stamp(&self) -> EntryMeta {
        let term = self.raft.server_metrics().borrow_watched().vote.leader_id.term;
        self.clock.stamp(term, self.applied.borrow().elapsed_ms)
    }
}

/// Adds commands until they have `rows_max` rows.
fn fill(taken: &mut Vec<QueuedCommand>, rows_max: u32, mut next: impl FnMut() -> Option<QueuedCommand>) {
    let mut rows = 0;
    while rows < rows_max {
        let Some(command) = next() else { break };
        rows += command.weight.rows;
        taken.push(command);
    }
}

struct Proposed {
    stage: Arc<AtomicU8>,
    answer: Answer,
    /// Released when the entry's proposal has succeeded or failed.
    _permit: Option<OwnedSemaphorePermit>,
    _large: Option<LargePermit>,
}

/// Proposes the entry and sends each caller its result. Returns its index if it was committed.
///
/// openraft calls `RaftLog::append` and `PeerClient::stream_append`, and then `Machine::apply`, which gives the results.
async fn propose<S: StateStore>(raft: Raft<S>, payload: Payload, answers: Vec<Proposed>) -> Option<u64> {
    let mut committed = None;
    let results = match raft.client_write(payload).await {
        Ok(written) => {
            assert_eq!(
                written.data.len(),
                answers.len(),
                "apply answers every command of an entry"
            );
            committed = Some(written.log_id.index);
            written.data.into_iter().map(Ok).collect()
        }
        Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => {
            vec![Err(ProposeError::NotLeader); answers.len()]
        }
        Err(error) => vec![Err(ProposeError::Unknown(error.to_string())); answers.len()],
    };
    for (proposed, result) in answers.into_iter().zip(results) {
        if result == Err(ProposeError::NotLeader) {
            // The command never reached the log, so mark it as queued again. Otherwise a caller that times out at this
            // very moment would report an unknown outcome.
            proposed.stage.store(QUEUED, Ordering::Release);
        }
        // Sending fails if the caller has stopped waiting.
        let _ = proposed.answer.send(result);
    }
    committed
}
