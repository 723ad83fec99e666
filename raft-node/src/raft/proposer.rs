//! Batches commands into log entries, for throughput. Commands that arrive while earlier entries are in flight are
//! proposed together as one entry, so they share one round trip and one fsync per node.

pub(crate) mod queue;

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};
use quorate_state_machine::engine::codec::{self, Kind};
use quorate_state_machine::engine::command::is_delayable;
use quorate_state_machine::{Caller, EntryMeta, Outcome, PackedEntry, Query, SpaceId, WhoAmI, query};
use quorate_storage::FatalHook;
use quorate_storage::state::StateStore;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc, oneshot, watch};
use tokio::time::Instant;

use self::queue::{Queue, User, Waiting};
use crate::clock::Clock;
use crate::metrics::ProposalMetrics;
use crate::raft::batching::Batching;
use crate::raft::internal_command::SkippedInternal;
use crate::raft::large_commands::{LargeCommands, LargePermit};
use crate::raft::pacing::Pacing;
use crate::raft::state_machine::{AppliedState, Raft};
use crate::raft::types::Payload;
use crate::tasks::spawn_critical;

/// The maximum number of entries in flight. With two, the disk can write one while the other is on the network. More
/// would only make the batches smaller.
const ENTRIES_IN_FLIGHT_MAX: usize = 2;
/// The maximum number of commands in one entry. It bounds the time that applying the entry takes.
const BATCH_COMMANDS_MAX: usize = 1024;
/// An entry takes no more commands once it has this many bytes. Its last command may have a little over 4 MiB.
const BATCH_BYTES_MAX: usize = 1 << 20;
/// The maximum age of the oldest queued command while entries are being committed. Beyond it, the users with the most
/// in the queue get 429 at once: they would wait even longer, and callers prefer a quick retry to a time-out. A
/// healthy queue empties every few milliseconds, and a disk's temporary stalls are shorter than this limit.
const QUEUE_AGE_MAX: Duration = Duration::from_secs(1);
/// If no entry was committed for this long, the queue counts as stalled rather than overloaded. A command then waits
/// for a majority until its deadline.
const STALL_TIMEOUT: Duration = Duration::from_secs(2);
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

const QUEUED: u8 = 0;
const PROPOSED: u8 = 1;
const CANCELLED: u8 = 2;

#[derive(Clone)]
pub struct Proposer {
    find_user: FindUser,
    /// Commands that may be delayed to share an entry with others.
    delayable: mpsc::Sender<QueuedCommand>,
    arrived: Arc<Notify>,
    bytes: Arc<Semaphore>,
    large: LargeCommands,
    skipped: SkippedInternal,
    flow: SharedFlow,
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
        let (flow, arrived) = (SharedFlow::default(), Arc::new(Notify::new()));
        let pump = Batcher {
            raft,
            flow: flow.clone(),
            arrived: arrived.clone(),
            applied: applied.clone(),
            metrics: metrics.clone(),
            delayable: may_wait,
            delayed: VecDeque::new(),
            due: None,
            clock,
        };
        spawn_critical("the proposer", on_fatal, pump.run());
        let bytes = Arc::new(Semaphore::new(DELAYABLE_BYTES_MAX));
        Self {
            find_user: Arc::new(|_| None),
            delayable: patient,
            arrived,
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

    /// Proposes an encoded envelope on this node and waits until it is applied here.
    pub async fn propose(&self, command: Bytes, deadline: Instant) -> Result<Outcome, ProposeError> {
        if self.skipped.contains(&command) {
            tokio::time::sleep(SKIPPED_DELAY).await;
            return Err(ProposeError::Expired);
        }
        let mut large = None;
        if command.len() > BATCH_BYTES_MAX {
            large = Box::pin(self.large.acquire((self.find_user)(&command), deadline)).await;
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
        if !is_delayable(&command) {
            self.enqueue(waiting);
        } else if self.delay(waiting, deadline).is_none() {
            return self.failed(ProposeError::Overloaded);
        }
        self.arrived.notify_one();
        self.metrics.pending.inc();
        let result = tokio::time::timeout_at(deadline, outcome).await;
        self.metrics.pending.dec();
        match result {
            Ok(Ok(Ok(outcome))) => {
                self.metrics.committed.inc();
                self.skipped.add_if_skipped(command, &outcome);
                Ok(outcome)
            }
            Ok(Ok(Err(error))) => self.failed(error),
            Ok(Err(_)) => self.failed(cancel_unless_proposed(
                &stage,
                ProposeError::Stopped,
                "the node stopped",
            )),
            Err(_) => {
                // Find out why the command timed out. If entries were applied while it waited, the queue was too long.
                // Otherwise there is no majority.
                let moved = self.applied.borrow().index() > applied_before;
                let given_up = if moved {
                    ProposeError::Overloaded
                } else {
                    ProposeError::Expired
                };
                self.failed(cancel_unless_proposed(
                    &stage,
                    given_up,
                    "no majority confirmed the write in time",
                ))
            }
        }
    }

    /// Queues the command, and answers the commands that the queue refuses.
    fn enqueue(&self, command: QueuedCommand) {
        let (bytes, since) = (command.command.len(), command.since);
        let Some(new) = self.flow.lock().queue.push_if_short(Waiting { command, bytes, since }) else {
            return;
        };
        let user = (self.find_user)(&new.command.command);
        let mut flow = self.flow.lock();
        let is_slow = flow.is_overloaded(since);
        let refused = flow.queue.push(user, new, is_slow);
        drop(flow);
        for command in refused {
            // Sending fails if the caller has stopped waiting.
            let _ = command.answer.send(Err(ProposeError::Overloaded));
        }
    }

    /// Queues a command that may wait to share a log entry with others. It waits for at most half of the time until its
    /// deadline, to leave time for replication. Returns `None` if too many wait, or if the queue is overloaded.
    fn delay(&self, mut command: QueuedCommand, deadline: Instant) -> Option<()> {
        // Delayed commands go first once they are due, so they could starve the queue.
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

/// Decodes only the first two fields of an envelope.
fn caller_of(envelope: &[u8]) -> Option<(SpaceId, Caller)> {
    let (fields, _) = codec::decode_prefix(Kind::ENVELOPE, codec::form(envelope)?, envelope).ok()?;
    Some(fields)
}

/// Cancels the command and returns `given_up` if it is still queued. Otherwise returns `Unknown`.
fn cancel_unless_proposed(stage: &AtomicU8, given_up: ProposeError, unknown: &str) -> ProposeError {
    match stage.compare_exchange(QUEUED, CANCELLED, Ordering::AcqRel, Ordering::Acquire) {
        Ok(_) => given_up,
        Err(_) => ProposeError::Unknown(unknown.to_owned()),
    }
}

/// The progress of the queue, used to detect overload.
struct QueueProgress {
    /// When the oldest queued command arrived.
    head: Option<Instant>,
    /// When an entry was last committed.
    last_commit: Option<Instant>,
}

impl QueueProgress {
    /// Returns whether the queue is overloaded: its oldest command is too old, although entries are being committed.
    fn is_overloaded(&self, now: Instant) -> bool {
        let within = |since: Option<Instant>, time| since.is_some_and(|since| now.duration_since(since) <= time);
        self.head.is_some() && !within(self.head, QUEUE_AGE_MAX) && within(self.last_commit, STALL_TIMEOUT)
    }
}

#[derive(Default)]
struct Flow {
    /// The waiting commands that may not be delayed.
    queue: Queue<QueuedCommand>,
    last_commit: Option<Instant>,
}

impl Flow {
    fn is_overloaded(&self, now: Instant) -> bool {
        let (head, last_commit) = (self.queue.oldest(), self.last_commit);
        QueueProgress { head, last_commit }.is_overloaded(now)
    }
}

/// The lock is held for one operation on the queue, never across an await.
#[derive(Clone, Default)]
struct SharedFlow(Arc<Mutex<Flow>>);

impl SharedFlow {
    fn lock(&self) -> MutexGuard<'_, Flow> {
        self.0.lock().expect("nothing panics while it holds the lock")
    }
}

struct Batcher<S: StateStore> {
    raft: Raft<S>,
    flow: SharedFlow,
    /// Announces each new command.
    arrived: Arc<Notify>,
    applied: watch::Receiver<AppliedState>,
    metrics: ProposalMetrics,
    delayable: mpsc::Receiver<QueuedCommand>,
    /// The commands taken from `delayable`, at most `BATCH_COMMANDS_MAX`.
    delayed: VecDeque<QueuedCommand>,
    /// The earliest `due` time in `delayed`.
    due: Option<Instant>,
    clock: Clock,
}

impl<S: StateStore> Batcher<S> {
    async fn run(mut self) {
        let mut in_flight = FuturesUnordered::new();
        let (mut batching, mut pacing) = (Batching::default(), Pacing::default());
        loop {
            let (now, queued) = (Instant::now(), self.queued());
            let is_due = self.delayed.len() >= BATCH_COMMANDS_MAX || self.due.is_some_and(|due| due <= now);
            let has_room = in_flight.len() < ENTRIES_IN_FLIGHT_MAX;
            let paced = pacing
                .wait_until(queued, now)
                .filter(|_| has_room && (1..BATCH_COMMANDS_MAX).contains(&queued));
            let may_pack = (queued > 0 || is_due) && has_room && paced.is_none();
            let wake_at = paced.or(self.due.filter(|_| !is_due));
            tokio::select! {
                biased;
                Some((commands, committed)) = in_flight.next() => {
                    pacing.on_result(commands, self.queued());
                    if committed {
                        self.flow.lock().last_commit = Some(Instant::now());
                    }
                }
                () = self.arrived.notified(), if queued == 0 || paced.is_some() => {}
                patient = self.delayable.recv(), if self.delayed.len() < BATCH_COMMANDS_MAX => {
                    // The channel closes when the last `Proposer` is dropped.
                    let Some(patient) = patient else { break };
                    self.due = Some(self.due.map_or(patient.due, |due| due.min(patient.due)));
                    self.delayed.push_back(patient);
                }
                () = tokio::task::yield_now(), if may_pack => {
                    if batching.goes_on(self.queued().saturating_sub(1), BATCH_COMMANDS_MAX) {
                        continue;
                    }
                    batching = Batching::default();
                    if let Some(pack) = self.next_pack() {
                        let commands = pack.answers.len();
                        self.metrics.packed.observe(commands as f64);
                        pacing.on_proposal(commands, Instant::now());
                        in_flight.push(propose(self.raft.clone(), pack).map(move |committed| (commands, committed)));
                    }
                }
                () = tokio::time::sleep_until(wake_at.unwrap_or(now)), if wake_at.is_some() => {}
            }
        }
    }

    /// Returns the number of waiting commands that may not be delayed.
    fn queued(&self) -> usize {
        self.flow.lock().queue.len()
    }

    /// Builds the next entry. Returns `None` if all waiting commands have been cancelled.
    fn next_pack(&mut self) -> Option<Batch> {
        let pack = self.pack();
        (!pack.answers.is_empty()).then_some(pack)
    }

    /// Builds one log entry from the commands that are queued now. Commands that may be
    /// delayed (such as read receipts) are placed next to each other, because adjacent ones share a revision.
    fn pack(&mut self) -> Batch {
        let mut commands = Vec::new();
        let mut answers = Vec::new();
        let mut bytes = 0;
        let mut next = self.flow.lock().queue.pop();
        // If delayed commands are due, add them right after the first queued command, so that other queued
        // commands cannot crowd them out.
        let is_due = self.due.is_some_and(|due| due <= Instant::now());
        loop {
            let gathered = match next.is_none() && is_due {
                true => self.delayed.pop_front(),
                false => None,
            };
            let waiting = next
                .take()
                .or(gathered)
                .or_else(|| self.flow.lock().queue.pop())
                .or_else(|| self.delayed.pop_front());
            let Some(waiting) = waiting else { break };
            let proposed = waiting
                .stage
                .compare_exchange(QUEUED, PROPOSED, Ordering::AcqRel, Ordering::Acquire);
            if waiting.due == waiting.since {
                self.metrics.queued.observe(waiting.since.elapsed().as_secs_f64());
            }
            if proposed.is_ok() {
                bytes += waiting.command.len();
                commands.push(waiting.command);
                answers.push(Proposed {
                    stage: waiting.stage,
                    answer: waiting.answer,
                    _permit: waiting.permit,
                    _large: waiting.large,
                });
            }
            if commands.len() >= BATCH_COMMANDS_MAX || bytes >= BATCH_BYTES_MAX {
                break;
            }
        }
        self.due = self.delayed.iter().map(|waiting| waiting.due).min();
        let entry = PackedEntry {
            meta: self.stamp(),
            commands: commands.iter().map(|command: &Bytes| command.as_ref()).collect(),
        };
        Batch {
            payload: Payload(entry.encode().into()),
            answers,
        }
    }

    fn stamp(&self) -> EntryMeta {
        let term = self.raft.server_metrics().borrow_watched().vote.leader_id.term;
        self.clock.stamp(term, self.applied.borrow().elapsed_ms)
    }
}

/// One entry, and the reply channel of each of its commands.
struct Batch {
    payload: Payload,
    answers: Vec<Proposed>,
}

struct Proposed {
    stage: Arc<AtomicU8>,
    answer: Answer,
    /// Released when the entry's proposal has succeeded or failed.
    _permit: Option<OwnedSemaphorePermit>,
    _large: Option<LargePermit>,
}

/// Proposes the entry and sends each caller its result. Returns whether the entry was committed.
async fn propose<S: StateStore>(raft: Raft<S>, pack: Batch) -> bool {
    let mut committed = false;
    let results = match raft.client_write(pack.payload).await {
        Ok(written) => {
            assert_eq!(
                written.data.len(),
                pack.answers.len(),
                "apply answers every command of an entry"
            );
            committed = true;
            written.data.into_iter().map(Ok).collect()
        }
        Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => {
            vec![Err(ProposeError::NotLeader); pack.answers.len()]
        }
        Err(error) => vec![Err(ProposeError::Unknown(error.to_string())); pack.answers.len()],
    };
    for (proposed, result) in pack.answers.into_iter().zip(results) {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_queue_is_overloaded_only_while_entries_commit() {
        let came = Instant::now();
        let flow = |head: Option<Instant>, moved_after_ms: Option<u64>| QueueProgress {
            head,
            last_commit: moved_after_ms.map(|ms| came + Duration::from_millis(ms)),
        };
        let after = |ms| came + Duration::from_millis(ms);
        let waits = Some(came);
        assert!(!flow(None, Some(1000)).is_overloaded(after(1500)), "the queue is empty");
        assert!(
            !flow(waits, Some(900)).is_overloaded(after(1000)),
            "the head is not too old"
        );
        assert!(flow(waits, Some(900)).is_overloaded(after(1001)));
        assert!(
            flow(waits, Some(0)).is_overloaded(after(1500)),
            "a commit 1.5 s ago is progress"
        );
        assert!(!flow(waits, Some(0)).is_overloaded(after(2001)), "commits have stopped");
        assert!(
            !flow(waits, None).is_overloaded(after(60_000)),
            "nothing was ever committed"
        );
    }

    #[test]
    fn the_caller_is_read_from_an_encoded_envelope() {
        let command = quorate_state_machine::Command::Tick(quorate_state_machine::Tick);
        let mut envelope = crate::raft::internal_command::internal_command(command, "test");
        envelope.caller = Caller::User("ann".to_owned());
        assert_eq!(caller_of(&envelope.encode()), Some((envelope.space, envelope.caller)));
    }
}
