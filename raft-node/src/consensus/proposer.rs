//! Batches commands into log entries, for throughput. Commands that arrive while earlier entries are in flight are
//! proposed together as one entry, so they share one round trip and one fsync per node.

pub(crate) mod apply_times;
mod batcher;
mod cpu_shortage;
mod flow;
mod heavy;
mod large_commands;
mod measured;
mod pacing;
pub(crate) mod queue;
pub(crate) mod weight;
mod window;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use bytes::Bytes;
use quorate_state_machine::engine::codec::{self, Kind};
use quorate_state_machine::engine::command::is_delayable;
use quorate_state_machine::{Caller, Outcome, Query, SpaceId, WhoAmI, query};
use quorate_storage::FatalHook;
use quorate_storage::state::StateStore;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc, oneshot, watch};
use tokio::time::Instant;

use self::apply_times::ApplyTimes;
use self::batcher::Batcher;
use self::flow::{MIXED_ROWS_MAX, SharedFlow};
use self::heavy::Job;
use self::queue::{User, Waiting};
use self::weight::{LIGHT_ROWS_MAX, Weight};
use crate::clock::Clock;
use crate::consensus::internal_command::SkippedInternal;
use crate::consensus::proposer::large_commands::{LargeCommands, LargePermit};
use crate::consensus::state_machine::{AppliedState, Raft};
use crate::metrics::ProposalMetrics;
use crate::tasks::spawn_critical;

/// A command of more bytes needs a [`LargePermit`]. It may have a little over 4 MiB.
const LARGE_BYTES: usize = 1 << 20;
/// While others write, a heavy command is refused no sooner than this. A caller who ignores `Retry-After` would
/// otherwise keep the nodes busy with parsing.
const HEAVY_REFUSAL_DELAY: Duration = Duration::from_secs(1);
/// How long a read receipt may be delayed to share a log entry with other commands, so that many users marking messages
/// as read cause few log entries.
const DELAY_MAX: Duration = Duration::from_millis(900);
/// The maximum bytes of delayable commands that are queued or in flight. Beyond it, new ones are refused with 429.
const DELAYABLE_BYTES_MAX: usize = 64 << 20;
/// Keeps the caller of a skipped command from retrying in a tight loop.
const SKIPPED_DELAY: Duration = Duration::from_millis(20);

/// Why a command has no outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProposeError {
    /// Certainly not proposed: this node does not lead, or its lease has run out.
    NotLeader,
    /// Certainly not proposed: the queue is full, its oldest command has waited too long, or the deadline passed while
    /// the command waited behind others.
    Overloaded,
    /// Certainly not proposed: the deadline passed in the queue, and nothing was committed meanwhile for lack of a
    /// majority.
    Expired,
    /// Certainly not proposed: this node is shutting down.
    Stopped,
    /// The command may still be committed: it is in this node's log, and perhaps in others.
    Unknown(String),
}

/// A queued command. The proposer and the caller race to move `stage` away from `QUEUED`. If the proposer wins, the
/// command is proposed. If the caller wins, after its deadline has passed, the command is never proposed.
struct QueuedCommand {
    command: Bytes,
    weight: Weight,
    since: Instant,
    /// The latest time at which to propose the command. Until then, a delayable command waits to share an entry with
    /// others.
    due: Instant,
    stage: Arc<AtomicU8>,
    answer: Answer,
    /// Reserves a delayable command's size out of `DELAYABLE_BYTES_MAX`.
    permit: Option<OwnedSemaphorePermit>,
    large: Option<LargePermit>,
}

type Answer = oneshot::Sender<Result<Outcome, ProposeError>>;
/// Returns the user who has sent an encoded envelope.
type FindUser = Arc<dyn Fn(&[u8]) -> User + Send + Sync>;
/// Calls [`StateStore::write_pause`].
type StorePause = dyn Fn() -> Duration + Send + Sync;

const QUEUED: u8 = 0;
const PROPOSED: u8 = 1;
const CANCELLED: u8 = 2;

#[derive(Clone)]
pub struct Proposer {
    find_user: FindUser,
    /// The batcher has only a weak reference, so that it does not keep the store of a stopped node open.
    store_pause: Arc<StorePause>,
    /// Commands that may be delayed to share an entry with others.
    delayable: mpsc::Sender<QueuedCommand>,
    arrived: Arc<Notify>,
    long_applied: Arc<Notify>,
    bytes: Arc<Semaphore>,
    large: LargeCommands,
    skipped: SkippedInternal,
    flow: Arc<SharedFlow>,
    applied: watch::Receiver<AppliedState>,
    metrics: ProposalMetrics,
}

impl Proposer {
    pub fn start<S: StateStore>(
        raft: Raft<S>,
        applied: watch::Receiver<AppliedState>,
        clock: Clock,
        metrics: ProposalMetrics,
        on_fatal: FatalHook,
    ) -> Self {
        let (patient, may_wait) = mpsc::channel(queue::COMMANDS_MAX);
        let flow = SharedFlow::<QueuedCommand>::new(Instant::now());
        let arrived = Arc::new(Notify::new());
        let pump = Batcher {
            raft,
            flow: flow.clone(),
            arrived: arrived.clone(),
            applied: applied.clone(),
            metrics: metrics.clone(),
            delayable: may_wait,
            delayed: VecDeque::new(),
            due: None,
            busy_until: Instant::now(),
            clock,
        };
        spawn_critical("the proposer", on_fatal, pump.run());
        let bytes = Arc::new(Semaphore::new(DELAYABLE_BYTES_MAX));
        Self {
            find_user: Arc::new(|_| None),
            store_pause: Arc::new(|| Duration::ZERO),
            delayable: patient,
            arrived,
            long_applied: Arc::default(),
            bytes,
            large: LargeCommands::new(),
            skipped: SkippedInternal::default(),
            flow,
            applied,
            metrics,
        }
    }

    /// Shares the queue among the users of this state. All sessions of a user have one share.
    pub(crate) fn with_users_of(self, state: impl StateStore) -> Self {
        let find_user: FindUser = Arc::new(move |envelope| {
            let (space, caller) = caller_of(envelope)?;
            let mut who = Query {
                space,
                caller,
                question: WhoAmI,
            };
            // An unreadable state stops the node when the command is applied.
            Some(state.read(|view| query(view, &mut who)).ok()?.answer.ok()?.id)
        });
        Self { find_user, ..self }
    }

    /// Slows down heavy commands while the compactions of this state are behind.
    pub(crate) fn with_pauses_of(mut self, state: impl StateStore) -> Self {
        self.store_pause = Arc::new(move || state.write_pause());
        self.flow.lock().store_pause = Some(Arc::downgrade(&self.store_pause));
        self
    }

    pub(crate) fn set_follower_pause(&self, pause: Duration) {
        self.flow.lock().follower_pause = pause;
    }

    /// Returns how long heavy commands pause after each full entry.
    #[doc(hidden)]
    pub fn write_pause(&self) -> Duration {
        self.flow.write_pause()
    }

    pub(crate) fn with_apply_times(self, times: ApplyTimes) -> Self {
        self.flow.lock().apply_times = times;
        self
    }

    /// Lets the spacing of entries follow the load of this machine.
    pub(crate) fn follow_cpu_load(&self) {
        self.flow.lock().measures_cpu = true;
    }

    /// Sets the round trip to a majority, which the window of entries in flight follows.
    pub(crate) fn set_round_trip(&self, round_trip: Duration) {
        self.flow.lock().window.set_round_trip(round_trip);
    }

    /// Returns whether users have just written.
    pub(crate) fn is_busy(&self) -> bool {
        self.flow.lock().is_busy(Instant::now())
    }

    /// Waits until a user's command has been applied that may have left work for the leader.
    pub(crate) async fn after_long_command(&self) {
        self.long_applied.notified().await;
    }

    /// Runs a step of the leader's own work. Also returns how long to rest before the next one. That depends on the time
    /// to apply, because a wait for distant voters holds nobody up.
    pub(crate) async fn time_step<F: Future>(&self, step: F) -> (F::Output, Duration) {
        let times = self.flow.lock().apply_times.clone();
        let before = times.newest();
        let output = step.await;
        let took = times.sum_after(before);
        (output, self.flow.lock().step_rest(took, Instant::now()))
    }

    /// Proposes an encoded envelope on this node and waits until it is applied here.
    pub async fn propose(&self, command: Bytes, deadline: Instant) -> Result<Outcome, ProposeError> {
        self.propose_weighed(command, None, deadline).await
    }

    /// Like [`Self::propose`]. A known `weight` saves decoding the command.
    pub(crate) async fn propose_weighed(
        &self,
        command: Bytes,
        weight: Option<Weight>,
        deadline: Instant,
    ) -> Result<Outcome, ProposeError> {
        if self.skipped.contains(&command) {
            tokio::time::sleep(SKIPPED_DELAY).await;
            return Err(ProposeError::Expired);
        }
        let (weight, arrival) = (weight.unwrap_or_else(|| Weight::of(&command)), Instant::now());
        let weight = weight.at_least(self.flow.lock().measured.rows(weight.source, arrival));
        let result = self.submit(command, weight, deadline).await;
        let is_refused = weight.rows > LIGHT_ROWS_MAX && matches!(result, Err(ProposeError::Overloaded));
        if is_refused && self.flow.lock().heavy.is_contended(Instant::now()) {
            let delay = HEAVY_REFUSAL_DELAY.min(deadline.saturating_duration_since(arrival) / 2);
            tokio::time::sleep_until(arrival + delay).await;
        }
        result
    }

    async fn submit(&self, command: Bytes, weight: Weight, deadline: Instant) -> Result<Outcome, ProposeError> {
        let mut large = None;
        if command.len() > LARGE_BYTES {
            large = Box::pin(self.large_permit((self.find_user)(&command), deadline)).await;
            if large.is_none() {
                return self.failed(ProposeError::Overloaded);
            }
        }
        let (answer, outcome) = oneshot::channel();
        let stage = Arc::new(AtomicU8::new(QUEUED));
        let applied_before = self.applied.borrow().index();
        let now = Instant::now();
        let waiting = QueuedCommand {
            command: command.clone(),
            weight,
            since: now,
            due: now,
            stage: stage.clone(),
            answer,
            permit: None,
            large,
        };
        if self.delayable.is_closed() {
            return self.failed(ProposeError::Stopped);
        }
        if !is_delayable(&command) || weight.rows > MIXED_ROWS_MAX {
            let job = Job {
                waiting: Waiting {
                    command: waiting,
                    bytes: command.len(),
                    since: now,
                },
                rows: weight.rows,
                is_small: weight.estimate <= LIGHT_ROWS_MAX,
                room: weight.room,
                latest: deadline - deadline.saturating_duration_since(now) / 4,
            };
            refuse(self.flow.push(job, weight.is_urgent, || (self.find_user)(&command)));
        } else if self.delay(waiting, deadline).is_none() {
            return self.failed(ProposeError::Overloaded);
        }
        self.arrived.notify_one();
        self.metrics.pending.inc();
        let result = tokio::time::timeout_at(deadline, outcome).await;
        self.metrics.pending.dec();
        let error = match result {
            Ok(Ok(Ok(outcome))) => {
                self.metrics.committed.inc();
                if weight.is_long && !weight.is_urgent {
                    self.long_applied.notify_one();
                }
                self.skipped.add_if_skipped(command, &outcome);
                return Ok(outcome);
            }
            Ok(Ok(Err(error))) => error,
            Ok(Err(_)) => cancel_unless_proposed(&stage, ProposeError::Stopped, "the node stopped"),
            Err(_) => {
                // Find out why the command timed out. If entries were applied while it waited, the queue was too long.
                // Otherwise there is no majority.
                let moved = self.applied.borrow().index() > applied_before;
                let given_up = match moved {
                    true => ProposeError::Overloaded,
                    false => ProposeError::Expired,
                };
                cancel_unless_proposed(&stage, given_up, "no majority confirmed the write in time")
            }
        };
        self.failed(error)
    }

    /// Waits for the permit of a large command. A user who rests leaves it to others meanwhile.
    async fn large_permit(&self, user: User, deadline: Instant) -> Option<LargePermit> {
        let latest = deadline - deadline.saturating_duration_since(Instant::now()) / 2;
        loop {
            let permit = self.large.acquire(user, deadline).await?;
            let rest = self.flow.lock().heavy.rest_of(user, Instant::now());
            let Some(until) = rest else { return Some(permit) };
            drop(permit);
            if latest < until {
                return None;
            }
            tokio::time::sleep_until(until).await;
        }
    }

    /// Queues a command that may wait to share a log entry with others. It waits for at most half of the time until its
    /// deadline, to leave time for replication. Returns `None` if too many wait, or if the queue is overloaded.
    fn delay(&self, mut command: QueuedCommand, deadline: Instant) -> Option<()> {
        if self.flow.lock().is_overloaded(command.since) {
            return None;
        }
        let bytes = u32::try_from(command.command.len()).ok()?;
        command.permit = Some(self.bytes.clone().try_acquire_many_owned(bytes).ok()?);
        command.due += DELAY_MAX.min(deadline.saturating_duration_since(command.since) / 2);
        self.delayable.try_send(command).ok()
    }

    fn failed(&self, error: ProposeError) -> Result<Outcome, ProposeError> {
        let reason = match &error {
            ProposeError::NotLeader => "not_leader",
            ProposeError::Overloaded => "overloaded",
            ProposeError::Expired => "expired",
            ProposeError::Stopped => "stopped",
            ProposeError::Unknown(_) => "unknown",
        };
        self.metrics.failed.with_label_values(&[reason]).inc();
        Err(error)
    }
}

fn refuse(commands: Vec<QueuedCommand>) {
    for command in commands {
        // Sending fails if the caller has stopped waiting.
        let _ = command.answer.send(Err(ProposeError::Overloaded));
    }
}

/// Decodes only the first two fields of an envelope.
fn caller_of(envelope: &[u8]) -> Option<(SpaceId, Caller)> {
    let kind = if is_delayable(envelope) {
        Kind::PATIENT_ENVELOPE
    } else {
        Kind::ENVELOPE
    };
    let (fields, _) = codec::decode_prefix(kind, codec::form(envelope)?, envelope).ok()?;
    Some(fields)
}

/// Cancels the command and returns `given_up` if it is still queued. Otherwise returns `Unknown`.
fn cancel_unless_proposed(stage: &AtomicU8, given_up: ProposeError, unknown: &str) -> ProposeError {
    match stage.compare_exchange(QUEUED, CANCELLED, Ordering::AcqRel, Ordering::Acquire) {
        Ok(_) => given_up,
        Err(_) => ProposeError::Unknown(unknown.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_caller_is_read_from_an_encoded_envelope() {
        let command = quorate_state_machine::Command::Tick(quorate_state_machine::Tick);
        let mut envelope = crate::consensus::internal_command::internal_command(command, "test");
        envelope.caller = Caller::User("ann".to_owned());
        assert_eq!(caller_of(&envelope.encode()), Some((envelope.space, envelope.caller)));
    }
}
