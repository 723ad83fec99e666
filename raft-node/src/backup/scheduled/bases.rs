//! Decides when a base, a proof and a removal are due. They run in one task, so they never overlap.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use quorate_cli::terminal::exit::Failure;
use tokio::time::{Instant, sleep};

use super::idle::every;
use super::worker::Worker;
use super::{proof, removal};
use crate::backup::repository::base::Base;
use crate::backup::repository::is_damage;
use crate::backup::repository::timeline::AHEAD_MS_MAX;
use crate::backup::requests::Answer;
use crate::confirmed_time::{has_seen_jump, lasting_time_ms};
use crate::peers::backups::Step;

const INTERVAL: Duration = Duration::from_millis(500);
const LIST_EVERY: Duration = Duration::from_secs(60);
/// The bounds of the pause before a failed step is repeated. It doubles each time.
const BACKOFF_MIN: Duration = Duration::from_secs(2);
const BACKOFF_MAX: Duration = Duration::from_mins(10);
const JUMPED: &str = "the clock has jumped, so a base could get a wrong date: see `quorate doctor`";

/// When a step may run again.
struct Backoff {
    until: Instant,
    pause: Duration,
}

impl Backoff {
    fn new() -> Self {
        let (until, pause) = (Instant::now(), BACKOFF_MIN);
        Self { until, pause }
    }

    fn is_over(&self) -> bool {
        Instant::now() >= self.until
    }

    fn after(&mut self, has_succeeded: bool) -> bool {
        match has_succeeded {
            true => *self = Self::new(),
            false => (self.until, self.pause) = (Instant::now() + self.pause, BACKOFF_MAX.min(self.pause * 2)),
        }
        has_succeeded
    }
}

impl Worker<'_> {
    pub(super) async fn keep_making_bases(&self) -> Infallible {
        let plan = &self.schedule.plan;
        let (mut making, mut proving, mut removing) = (Backoff::new(), Backoff::new(), Backoff::new());
        let (bases, mut listed_at) = (&mut Vec::new(), None::<Instant>);
        let (mut is_damaged, mut is_tidy, mut grace) = (false, false, removal::Grace::default());
        // A base has read back its contents since the findings in `read_back`.
        let (mut request, mut read_back, mut must_read_findings) = (None, BTreeSet::new(), false);
        loop {
            sleep(INTERVAL).await;
            if self.follow_request(&mut request).await {
                (making, proving, listed_at, must_read_findings) = (Backoff::new(), Backoff::new(), None, true);
            }
            let scheduled = &self.node.scheduled;
            if listed_at.is_none_or(|at| scheduled.is_due(self.schedule, at, LIST_EVERY, every::LIST_OF_BASES)) {
                let listed = async {
                    if must_read_findings {
                        self.read_findings().await?;
                    }
                    self.list_bases(bases).await
                };
                if let Err(failure) = listed.await {
                    self.report(Step::Base, Err(failure));
                    sleep(BACKOFF_MIN).await;
                    continue;
                }
                (listed_at, must_read_findings) = (Some(Instant::now()), false);
            }
            let findings = self.open_findings();
            let has_new_findings = !findings.is_subset(&read_back);
            is_damaged |= has_new_findings;
            self.publish(bases);
            let now_ms = self.now_ms();
            let is_recent =
                |base: &Base| base.taken_ms < now_ms + AHEAD_MS_MAX && now_ms < base.taken_ms + plan.every_ms;
            // A proof that keeps failing must not cause one base after the other.
            let replaces_damaged = is_damaged && proving.is_over();
            // Bases of the same entry are sorted by their times, so one from the future stays the last.
            let mut newest = bases
                .iter()
                .filter(|base| Some(base.index) == bases.last().map(|it| it.index));
            // A restore to a time would stop at the first entry from the future, so it needs a base after that entry.
            let is_log_ahead = self.copied.borrow().highest.0 >= now_ms + AHEAD_MS_MAX;
            // A base or a proof with a wrong date would count for too long, or not long enough.
            let has_jumped = has_seen_jump(self.consensus);
            let is_old = (is_log_ahead || !newest.any(is_recent)) && !has_jumped;
            let is_asked = request.as_ref().is_some_and(|it| it.lacks_base_in(bases)) && !has_jumped;
            let mut is_due = !self.copied.borrow().has_base || replaces_damaged || is_old || is_asked;
            if !is_due {
                self.report(Step::Base, Ok(()));
            } else if making.is_over() {
                let make = Box::pin(self.make_base(has_new_findings));
                let made = self.node.unless_disk_is_low(make).await;
                if making.after(self.report(Step::Base, made.map(|base| bases.push(base)))) {
                    (is_due, is_damaged, read_back) = (false, false, findings);
                    self.publish(bases);
                } else {
                    self.count_failure(&mut request, Step::Base);
                }
            }
            let can_prove = self.copied.borrow().has_base && !is_damaged && proving.is_over() && !has_jumped;
            let is_awaited = request.as_ref().is_some_and(|it| it.lacks_proof_in(bases))
                || !read_back.is_empty() && !bases.is_empty();
            if can_prove && (is_awaited || proof::is_due(bases, self.now_ms(), plan.keep_ms)) {
                let newest = bases.last_mut().expect("a proof is due only for a base");
                let proven = self.node.unless_disk_is_low(Box::pin(self.prove(newest))).await;
                is_damaged = proven.as_ref().is_err_and(is_damage);
                let proven = match proven {
                    Ok(()) => self.mend(&read_back).await.map(|()| read_back.clear()),
                    Err(failure) if is_damaged && self.open_findings().is_empty() => {
                        self.add_finding(self.now_ms(), failure.text()).await;
                        Err(failure)
                    }
                    failed => failed,
                };
                if !proving.after(self.report(Step::Proof, proven)) {
                    self.count_failure(&mut request, Step::Proof);
                }
                self.publish(bases);
            }
            if let Some(open) = &request {
                let is_done = open.is_proven_in(bases) && self.open_findings().is_empty();
                let jumped = has_jumped.then(|| Answer::Failed(JUMPED.to_owned()));
                if let Some(answer) = is_done.then_some(Answer::Proven).or(open.failure()).or(jumped) {
                    self.answer(open, answer).await;
                }
            }
            // The contents of an unfinished base stay for its next attempt, unless an old base has to go.
            let lasting_ms = lasting_time_ms(self.consensus);
            let expired = removal::count_expired(bases, lasting_ms, plan.keep_ms);
            if let Err(delayed) = grace.check(&bases[..expired], lasting_ms, plan) {
                self.report(Step::Removal, Err(delayed));
                is_tidy = false;
            } else if removing.is_over() && (expired > 0 || !is_tidy && !is_due) {
                let removed = Box::pin(self.remove_old(bases, expired)).await;
                is_tidy = removing.after(self.report(Step::Removal, removed));
            }
        }
    }

    /// Reads the bases again. Somebody may have deleted the newest, and the log is useless without it.
    async fn list_bases(&self, bases: &mut Vec<Base>) -> Result<(), Failure> {
        let found = self.repository.bases().await?;
        if found.last().map(|base| base.index) < bases.last().map(|base| base.index) {
            tracing::warn!("the newest base of the backups is gone, so a new one is made");
            self.copied.send_modify(|copied| copied.has_base = false);
            self.node.scheduled.end_idle_time();
            self.node.scheduled.status().progress.restorable_ms = None;
        }
        *bases = found;
        Ok(())
    }

    fn publish(&self, bases: &[Base]) {
        let ahead_ms = self.now_ms() + AHEAD_MS_MAX;
        let newest = bases.iter().rfind(|base| base.taken_ms < ahead_ms).or(bases.last());
        let progress = &mut self.node.scheduled.status().progress;
        progress.base_ms = newest.map(|base| base.taken_ms);
        let proofs = bases.iter().filter_map(|base| base.proven_ms);
        progress.proven_ms = proofs.filter(|ms| *ms < ahead_ms).max();
    }
}
