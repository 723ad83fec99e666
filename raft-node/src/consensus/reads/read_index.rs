//! Linearizable reads: finds the entry that this node must have applied before it may answer a read.
//!
//! The leader confirms that it still leads in a round that begins after the read arrived (Raft dissertation, section
//! 6.4). One round serves all reads that arrived before it began. A read that arrives later waits for the next round.
//! Slow rounds overlap, so that this wait is short between distant nodes too.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use quorate_state_machine::planted::Check;
use quorate_storage::FatalHook;
use quorate_storage::log::LogId;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};

use crate::consensus::NOT_CONFIRMED;
use crate::raft::batching::Batching;
use crate::tasks::spawn_critical;

/// The maximum number of reads that wait for the next round. Beyond it, reads are refused with 429. It exceeds the
/// default limits of reads, streams and WebSockets together, so that starting streams leave space for other reads.
const QUEUE_READS_MAX: usize = 1 << 16;
/// The next round begins when no other is in flight, or this long after the last one began. So rounds on a fast network
/// do not overlap. No round begins while those in flight serve `QUEUE_READS_MAX` reads.
const OVERLAP_AFTER: Duration = Duration::from_millis(2);

/// The shortest time-out for one round that confirms the leader. When a round fails, the reads that
/// waited for it retry until their own deadlines.
pub const ROUND_TIMEOUT: Duration = Duration::from_millis(1000);
/// The network round trips that a round may need: a follower asks the leader, the leader asks a majority, and each may
/// have to dial first.
pub const ROUND_ROUND_TRIPS: u32 = 6;

/// Returns the time after which an unanswered round fails, for nodes that are up to `round_trip` apart.
pub(crate) fn round_timeout(round_trip: Duration) -> Duration {
    ROUND_TIMEOUT.max(round_trip * ROUND_ROUND_TRIPS)
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReadIndexError {
    /// The queue is full.
    Overloaded,
    /// There is no leader, or it could not confirm that it leads. The read can be retried.
    NotConfirmed(String),
}

type Answer = Result<LogId, ReadIndexError>;
type Readers = Vec<oneshot::Sender<Answer>>;

/// Runs one round that confirms the leader, and returns the log id that reads must wait for. It uses the
/// local Raft core if this node leads, and otherwise calls the leader.
pub type Round = Arc<dyn Fn() -> BoxFuture<'static, Result<LogId, String>> + Send + Sync>;

#[derive(Clone)]
pub struct ReadIndex {
    queue: mpsc::Sender<oneshot::Sender<Answer>>,
}

impl ReadIndex {
    /// Starts the task that runs the rounds. A round fails after `timeout`.
    pub fn spawn(round: Round, timeout: Duration, on_fatal: FatalHook) -> Self {
        let (queue, waiting) = mpsc::channel(QUEUE_READS_MAX);
        spawn_critical("the read index task", on_fatal, run_rounds(waiting, round, timeout));
        Self { queue }
    }

    /// Returns the entry that must be applied before a read that begins now may be answered.
    pub async fn get(&self) -> Answer {
        let (tx, rx) = oneshot::channel();
        self.queue.try_send(tx).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => ReadIndexError::Overloaded,
            mpsc::error::TrySendError::Closed(_) => {
                ReadIndexError::NotConfirmed("the task that confirms the leader for reads has stopped".to_owned())
            }
        })?;
        rx.await
            .unwrap_or_else(|_| Err(ReadIndexError::NotConfirmed("this node is shutting down".to_owned())))
    }
}

async fn run_rounds(mut waiting: mpsc::Receiver<oneshot::Sender<Answer>>, round: Round, timeout: Duration) {
    let mut readers = Readers::new();
    let mut rounds = FuturesUnordered::<BoxFuture<'static, (Readers, Answer)>>::new();
    let (mut reads_in_flight, mut overlap_at) = (0_usize, Instant::now());
    loop {
        tokio::select! {
            biased;
            Some((mut served, answer)) = rounds.next() => {
                reads_in_flight -= served.len();
                if Check::RoundAfterRead.is_off() {
                    served.append(&mut readers);
                    served.extend(std::iter::from_fn(|| waiting.try_recv().ok()));
                }
                for reader in served {
                    // Sending fails if the reader has stopped waiting.
                    let _ = reader.send(answer.clone());
                }
            }
            first = waiting.recv(), if readers.is_empty() => match first {
                Some(first) => readers.push(first),
                None => return,
            },
            () = sleep_until(overlap_at), if !readers.is_empty() && reads_in_flight < QUEUE_READS_MAX => {}
        }
        let is_due = reads_in_flight == 0 || (reads_in_flight < QUEUE_READS_MAX && Instant::now() >= overlap_at);
        if readers.is_empty() || !is_due {
            continue;
        }
        Batching::let_grow(|| waiting.len(), QUEUE_READS_MAX).await;
        // Collect all waiting reads before the round begins. A round is valid only for reads that arrived before it.
        readers.extend(std::iter::from_fn(|| waiting.try_recv().ok()).take(QUEUE_READS_MAX));
        reads_in_flight += readers.len();
        let pause = if Check::RoundAfterRead.is_off() {
            timeout
        } else {
            OVERLAP_AFTER
        };
        overlap_at = Instant::now() + pause;
        let (served, confirmed) = (std::mem::take(&mut readers), round());
        rounds.push(Box::pin(async move {
            let answer = tokio::time::timeout(timeout, confirmed).await;
            let answer = answer.unwrap_or_else(|_| Err(NOT_CONFIRMED.to_owned()));
            (served, answer.map_err(ReadIndexError::NotConfirmed))
        }));
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use tokio::sync::Semaphore;

    use super::*;
    use crate::raft::fixtures::log_id;

    #[tokio::test(start_paused = true)]
    async fn a_round_may_take_six_round_trips_or_a_second_but_no_longer() {
        for (round_trip_ms, round_ms, confirmed, waited_ms) in [
            (400, 2000, true, 2000),
            (400, 60_000, false, 2400),
            (10, 900, true, 900),
            (10, 2000, false, 1000),
        ] {
            let round: Round = Arc::new(move || {
                Box::pin(async move {
                    tokio::time::sleep(Duration::from_millis(round_ms)).await;
                    Ok(log_id(1))
                })
            });
            let timeout = round_timeout(Duration::from_millis(round_trip_ms));
            let reads = ReadIndex::spawn(round, timeout, Arc::new(|reason| panic!("{reason}")));
            let began = tokio::time::Instant::now();
            assert_eq!(
                (reads.get().await.is_ok(), began.elapsed()),
                (confirmed, Duration::from_millis(waited_ms)),
                "a round of {round_ms} ms with a round trip of {round_trip_ms} ms"
            );
        }
    }

    /// A read that arrives while a round is in flight must not be answered by that round.
    #[tokio::test(start_paused = true)]
    async fn a_read_joins_only_a_round_that_was_not_sent() {
        let rounds = Arc::new(AtomicU64::new(0));
        let gate = Arc::new(Semaphore::new(0));
        let (started_tx, mut started) = mpsc::unbounded_channel();
        let round: Round = {
            let (rounds, gate) = (rounds.clone(), gate.clone());
            Arc::new(move || {
                let (rounds, gate, started_tx) = (rounds.clone(), gate.clone(), started_tx.clone());
                Box::pin(async move {
                    let n = rounds.fetch_add(1, Ordering::SeqCst) + 1;
                    started_tx.send(n).unwrap();
                    gate.acquire().await.unwrap().forget();
                    Ok(log_id(n))
                })
            })
        };
        let reads = ReadIndex::spawn(round, ROUND_TIMEOUT, Arc::new(|reason| panic!("{reason}")));
        let read = || {
            let reads = reads.clone();
            tokio::spawn(async move { reads.get().await })
        };
        let first = read();
        assert_eq!(started.recv().await, Some(1));
        // Round 1 is in flight, so these reads must share round 2.
        let late = [read(), read(), read()];
        let began = Instant::now();
        assert_eq!(started.recv().await, Some(2));
        assert_eq!(began.elapsed(), OVERLAP_AFTER, "only a slow round is overlapped");
        gate.add_permits(2);
        assert_eq!(first.await.unwrap(), Ok(log_id(1)));
        for read in late {
            assert_eq!(read.await.unwrap(), Ok(log_id(2)));
        }
        assert_eq!(rounds.load(Ordering::SeqCst), 2);
    }
}
