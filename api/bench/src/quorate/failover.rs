//! `failover`: measures how long writes stall when the leader is lost, and checks that no acknowledged write is lost.
//!
//! Sends are due at a constant rate, go to each node in turn, and do not wait for each other. A gap is the time between
//! two consecutive acknowledgements of any requests, so a request that hangs at a dead node does not widen it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use quorate_client::{Level, PageFrom};
use serde::Serialize;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::fixture::Fixture;
use super::http::Http;
use super::sends::{Senders, SentMessage, Transport};
use crate::live::Live;
use crate::plan::RATE_MAX;
use crate::tally::ErrorCounts;
use crate::target::{Call, Fault};

/// The maximum number of rounds. Each takes seconds, and all acknowledgements stay in memory until the end.
pub const ROUNDS_MAX: usize = 1000;
/// The maximum number of stored acknowledgements, at 24 bytes each. A run that reaches it fails after that round.
const ACKNOWLEDGED_MAX: usize = 50_000_000;
/// The maximum number of requests in flight. Further requests are counted but not sent, because the nodes are not
/// responding and they would only hang too.
const IN_FLIGHT_MAX: usize = 4096;
/// The pause between polls while waiting for a leader or for the nodes to be ready.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The time-out of one poll. A paused node accepts the request but never responds, so another node must be tried.
const POLL_TIMEOUT: Duration = Duration::from_secs(1);
/// The page size for reading back, which is the largest that the API allows.
const PAGE: u32 = 500;
const DETAILS_MAX: usize = 10;

/// Takes the leader out of service and restores it.
pub trait Disturber: Send + Sync {
    /// Starts to take the leader out of service. It need not wait for the effect, because the interruption of writes is
    /// measured separately.
    fn disturb(&self, leader: u64) -> impl Future<Output = Result<()>> + Send;

    /// Restores the node that was taken out of service.
    fn mend(&self, leader: u64) -> impl Future<Output = Result<()>> + Send;
}

/// The settings of a failover run.
#[derive(Debug)]
pub struct Failover {
    pub http: Arc<Http>,
    pub stage: Arc<Fixture>,
    pub rounds: usize,
    /// Sends per second. A higher rate measures the interruptions of writes more precisely.
    pub per_second: f64,
    /// The length of the calm periods, in which all nodes run normally. There is one before the leader is taken out of
    /// service and one after each recovery.
    pub calm: Duration,
    /// The time limit for writes to be acknowledged again, and for all nodes to be ready again.
    pub recover_within: Duration,
    /// The time-out of one request.
    pub answer_within: Duration,
}

#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Round {
    pub leader_before: u64,
    pub leader_after: u64,
    /// The longest time without an acknowledged write, from taking the leader out of service to the end of the
    /// undisturbed period that follows.
    pub gap_ms: f64,
    /// The longest time without an acknowledged write while the old leader was being restored.
    pub mend_gap_ms: f64,
    /// The number of Raft terms that began in this round. 1 means a single election.
    pub terms: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FailoverReport {
    pub rounds: Vec<Round>,
    pub median_gap_ms: f64,
    pub max_gap_ms: f64,
    /// The longest time without an acknowledged write while all nodes ran normally. It is the baseline for the times
    /// measured during failovers.
    pub calm_gap_ms: f64,
    pub acknowledged: u64,
    pub errors: BTreeMap<String, u64>,
    /// The number of sends that were skipped because too many were in flight.
    pub not_started: u64,
    /// The number of acknowledged messages that were missing or wrong at the end.
    pub lost: u64,
    /// The number of messages that were stored but never acknowledged. Their outcome was unknown to the sender.
    pub unacknowledged: u64,
    pub told: Vec<String>,
}

/// The state shared by all sending tasks.
#[derive(Debug)]
struct SharedState {
    senders: Senders,
    answer_within: Duration,
    live: Arc<Live>,
    /// Locked only briefly, never across an await.
    stats: Mutex<SendStats>,
}

#[derive(Debug)]
struct SendStats {
    acknowledged: Vec<SentMessage>,
    last: Instant,
    /// The longest time between two acknowledgements since the last call of `take_gap`.
    gap: Duration,
    errors: ErrorCounts,
    not_started: u64,
}

impl SharedState {
    fn stats(&self) -> MutexGuard<'_, SendStats> {
        self.stats.lock().expect("no holder of this lock panics")
    }

    async fn send(&self, call: Call) {
        let sent = self.senders.send_as(call, call.number);
        let answer = timeout(self.answer_within, sent).await;
        let mut seen = self.stats();
        match answer.unwrap_or_else(|_| Err(Fault::code("no_answer"))) {
            Ok(placed) => {
                seen.acknowledged(Instant::now());
                seen.acknowledged.push(placed);
                self.live.done(1);
            }
            Err(fault) => {
                seen.errors.add(&fault);
                self.live.failed(&fault);
            }
        }
    }

    /// Returns the longest time without an acknowledgement since the previous call, and resets it.
    fn take_gap(&self) -> Duration {
        let mut seen = self.stats();
        // Also consider the time from the last acknowledgement until now.
        let open = Instant::now() - seen.last;
        std::mem::take(&mut seen.gap).max(open)
    }

    /// Waits for an acknowledgement that arrives after `moment`.
    async fn acknowledged_after(&self, moment: Instant) {
        while self.stats().last <= moment {
            sleep(Duration::from_millis(1)).await;
        }
    }
}

impl SendStats {
    fn acknowledged(&mut self, now: Instant) {
        self.gap = self.gap.max(now - self.last);
        self.last = now;
    }
}

impl Failover {
    /// # Errors
    ///
    /// Fails if the leader cannot be taken out of service or restored, or if a new leader is not elected or the nodes
    /// are not ready in time.
    pub async fn run<D: Disturber>(
        self,
        disturber: &D,
        live: Arc<Live>,
        mut say: impl FnMut(&Round, usize),
    ) -> Result<FailoverReport> {
        ensure!(
            (1..=ROUNDS_MAX).contains(&self.rounds),
            "the number of rounds must be from 1 to {ROUNDS_MAX}"
        );
        ensure!(
            self.per_second >= 10.0 && self.per_second <= RATE_MAX,
            "the rate must be from 10 to {RATE_MAX} per second"
        );
        let board = Arc::new(SharedState {
            // Nothing is retried, so idempotency keys are not needed.
            senders: Senders::new(Transport::Http(self.http.clone()), self.stage.clone(), false, false),
            answer_within: self.answer_within,
            live,
            stats: Mutex::new(SendStats {
                acknowledged: Vec::new(),
                last: Instant::now(),
                gap: Duration::ZERO,
                errors: ErrorCounts::default(),
                not_started: 0,
            }),
        });
        let (stop, stopped) = watch::channel(false);
        let sending = tokio::spawn(send_all(board.clone(), self.per_second, stopped));
        let rounds = self.all_rounds(&board, disturber, &mut say).await;
        stop.send_replace(true);
        sending
            .await
            .context("the task that sends the benchmark's messages ended unexpectedly")?;
        let (rounds, calm_gap) = rounds?;
        self.report(&board, rounds, calm_gap).await
    }

    async fn all_rounds<D: Disturber>(
        &self,
        board: &SharedState,
        disturber: &D,
        say: &mut impl FnMut(&Round, usize),
    ) -> Result<(Vec<Round>, Duration)> {
        let (mut rounds, mut calm_gap) = (Vec::new(), Duration::ZERO);
        timeout(self.recover_within, board.acknowledged_after(Instant::now()))
            .await
            .context("no send was acknowledged at all")?;
        // Do not measure the time in which the connections are opened.
        sleep(self.calm).await;
        board.take_gap();
        for _ in 0..self.rounds {
            sleep(self.calm).await;
            calm_gap = calm_gap.max(board.take_gap());
            let round = self.round(board, disturber).await?;
            say(&round, rounds.len() + 1);
            rounds.push(round);
            ensure!(
                board.stats().acknowledged.len() < ACKNOWLEDGED_MAX,
                "more than {ACKNOWLEDGED_MAX} messages were acknowledged: use fewer rounds or a lower rate"
            );
        }
        Ok((rounds, calm_gap))
    }

    async fn round<D: Disturber>(&self, board: &SharedState, disturber: &D) -> Result<Round> {
        let until = Instant::now() + self.recover_within;
        let (leader_before, term_before) = self.leader(until, None).await?;
        board.take_gap();
        let began = Instant::now();
        disturber.disturb(leader_before).await?;
        let (leader_after, _) = self.leader(began + self.recover_within, Some(leader_before)).await?;
        let again = timeout_at(began + self.recover_within, board.acknowledged_after(Instant::now()));
        again
            .await
            .context("no write was acknowledged in time after the leader was stopped or replaced")?;
        sleep(self.calm).await;
        let gap = board.take_gap();
        disturber.mend(leader_before).await?;
        self.all_ready().await?;
        sleep(self.calm).await;
        let mend_gap = board.take_gap();
        let (_, term_after) = self.leader(Instant::now() + self.recover_within, None).await?;
        Ok(Round {
            leader_before,
            leader_after,
            gap_ms: gap.as_secs_f64() * 1e3,
            mend_gap_ms: mend_gap.as_secs_f64() * 1e3,
            terms: term_after.saturating_sub(term_before),
        })
    }

    /// Waits for a leader other than `not`, and returns its id and term.
    async fn leader(&self, until: Instant, not: Option<u64>) -> Result<(u64, u64)> {
        let client = self.stage.client().with_times(POLL_TIMEOUT, POLL_TIMEOUT / 2);
        loop {
            if let Ok(Ok(cluster)) = timeout_at(until, client.cluster()).await
                && let Some(leader) = cluster.leader
                && Some(leader) != not
            {
                return Ok((leader, cluster.term));
            }
            if Instant::now() >= until {
                match not {
                    Some(old) => bail!("no node took over from node {old} within {:?}", self.recover_within),
                    None => bail!("no leader was elected within {:?}", self.recover_within),
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn all_ready(&self) -> Result<()> {
        let until = Instant::now() + self.recover_within;
        loop {
            let nodes = self.stage.client().readyz().await;
            let Some(unready) = nodes.into_iter().find(|node| node.ready.is_err()) else {
                return Ok(());
            };
            if Instant::now() >= until {
                let why = unready.ready.err().unwrap_or_default();
                bail!(
                    "{} is not ready within {:?}: {why}",
                    unready.endpoint,
                    self.recover_within
                );
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn report(&self, board: &SharedState, rounds: Vec<Round>, calm_gap: Duration) -> Result<FailoverReport> {
        let mut gaps: Vec<f64> = rounds.iter().map(|round| round.gap_ms).collect();
        gaps.sort_by(f64::total_cmp);
        let found = self.compare(board).await?;
        let seen = board.stats();
        Ok(FailoverReport {
            median_gap_ms: median(&gaps),
            max_gap_ms: gaps.last().copied().unwrap_or_default(),
            calm_gap_ms: calm_gap.as_secs_f64() * 1e3,
            rounds,
            acknowledged: seen.acknowledged.len() as u64,
            errors: seen.errors.by_code().clone(),
            not_started: seen.not_started,
            lost: found.lost,
            unacknowledged: found.unacknowledged,
            told: found.details,
        })
    }

    /// Reads the whole history of every room and compares it with the acknowledged messages.
    async fn compare(&self, board: &SharedState) -> Result<Comparison> {
        let mut by_room: BTreeMap<usize, BTreeMap<u64, u64>> = BTreeMap::new();
        let mut found = Comparison::default();
        for placed in &board.stats().acknowledged {
            let room = by_room.entry(placed.room()).or_default();
            if room.insert(placed.seq(), placed.number()).is_some() {
                found.lost(format!("seq {} was acknowledged twice", placed.seq()));
            }
        }
        for room in 0..self.stage.rooms() {
            let mut expected = by_room.remove(&room).unwrap_or_default();
            let name = self.stage.room(room);
            let mut after = 0;
            loop {
                let (client, from) = (self.stage.client(), PageFrom::After(after));
                let page = client.history(&name, &from, PAGE, Level::Linearizable).await;
                let page = page.with_context(|| format!("failed to read {name} back"))?;
                for message in &page.messages {
                    let text = message.text.as_deref().unwrap_or_default();
                    match expected.remove(&message.seq) {
                        Some(number) if board.senders.texts.is(text, number) => {}
                        Some(_) => found.lost(format!("message {} of {name} has the wrong text", message.seq)),
                        None => found.unacknowledged += 1,
                    }
                    after = message.seq;
                }
                if page.messages.is_empty() || !page.more_after {
                    break;
                }
            }
            for seq in expected.keys() {
                found.lost(format!("message {seq} of {name} was acknowledged but is missing"));
            }
        }
        Ok(found)
    }
}

#[derive(Debug, Default)]
struct Comparison {
    lost: u64,
    unacknowledged: u64,
    details: Vec<String>,
}

impl Comparison {
    fn lost(&mut self, what: String) {
        self.lost += 1;
        if self.details.len() < DETAILS_MAX {
            self.details.push(what);
        }
    }
}

/// Sends at the given rate until stopped, then waits for the requests in flight.
async fn send_all(board: Arc<SharedState>, per_second: f64, stopped: watch::Receiver<bool>) {
    let begun = Instant::now();
    let mut in_flight = JoinSet::new();
    for number in 0_u64.. {
        sleep_until(begun + Duration::from_secs_f64(number as f64 / per_second)).await;
        if *stopped.borrow() {
            break;
        }
        while in_flight.try_join_next().is_some() {}
        if in_flight.len() >= IN_FLIGHT_MAX {
            board.stats().not_started += 1;
            continue;
        }
        let board = board.clone();
        let client = number as usize;
        in_flight.spawn(async move { board.send(Call { client, number }).await });
    }
    in_flight.join_all().await;
}

/// Returns the median of sorted numbers, or 0 if there are none.
fn median(sorted: &[f64]) -> f64 {
    match sorted.len() {
        0 => 0.0,
        n if n % 2 == 1 => sorted[n / 2],
        n => f64::midpoint(sorted[n / 2 - 1], sorted[n / 2]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_lies_in_the_middle() {
        assert_eq!(median(&[]), 0.0);
        assert_eq!(median(&[3.0]), 3.0);
        assert_eq!(median(&[1.0, 2.0, 30.0]), 2.0);
        assert_eq!(median(&[1.0, 2.0, 4.0, 50.0]), 3.0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_gap_is_between_acknowledgements_that_follow_each_other() {
        let mut seen = SendStats {
            acknowledged: Vec::new(),
            last: Instant::now(),
            gap: Duration::ZERO,
            errors: ErrorCounts::default(),
            not_started: 0,
        };
        for ms in [10, 250, 20] {
            sleep(Duration::from_millis(ms)).await;
            seen.acknowledged(Instant::now());
        }
        assert_eq!(seen.gap, Duration::from_millis(250));
    }
}
