//! Decides which voter works on the schedule.
//!
//! The state names the worker. It stays the same for as long as it can, because another node has other tables and would
//! copy the whole state. A voter claims the work if the worker is silent, or fails at something that this voter can do.

use std::convert::Infallible;
use std::time::Duration;

use futures::FutureExt;
use prometheus::Registry;
use quorate_cli::terminal::exit::Failure;
use quorate_state_machine::backups::{BackupsRow, ClaimBackups, Schedule};
use tokio::time::{Instant, sleep};

use super::idle::every;
use super::metrics::ScheduleGauges;
use super::retries::Retries;
use super::worker::{Node, Worker};
use crate::backup::repository::Repository;
use crate::backup::restore::{forbidden, resume};
use crate::consensus::compaction::LogHold;
use crate::peers::backups::{Status, Step};

/// How often the state is read, and the worker is asked.
const TICK: Duration = Duration::from_millis(500);
/// How long a worker may be silent, or fail to copy the log, before a follower takes over. The leader waits longer.
const TAKE_OVER_AFTER: Duration = Duration::from_secs(2);
/// How long a worker may fail to make a base, as on a low disk, before another node takes over.
const BASES_FAIL_MAX: Duration = Duration::from_mins(5);
/// How long a worker that lacks entries waits for a node that has them, before it leaves a gap.
const GAP_AFTER: Duration = Duration::from_secs(8);
/// How often a voter checks the place while another works.
const CHECK_EVERY: Duration = Duration::from_secs(15);
/// A node takes the work from the same node again only after this time, unless that one has worked in between.
const CLAIM_AGAIN_AFTER: Duration = Duration::from_secs(60);
const CLAIM_TIMEOUT: Duration = Duration::from_secs(2);

impl Node {
    pub(crate) fn start(self, registry: &Registry) -> prometheus::Result<()> {
        let (consensus, gauges) = (self.consensus.clone(), ScheduleGauges::new(registry)?);
        forbidden::spawn(&consensus, self.in_force.clone(), registry)?;
        consensus.spawn_until_stopping("backing up", self.run(gauges));
        Ok(())
    }

    async fn run(self, mut gauges: ScheduleGauges) {
        let (consensus, scheduled) = (&self.consensus, &self.scheduled);
        let mut claimed = None;
        // Another task stops the node if the state cannot be read.
        let read = || {
            let row = scheduled.backups_row().unwrap_or_default();
            let is_forced = row.active().is_some_and(|it| scheduled.may_take_over(it));
            (row, is_forced)
        };
        loop {
            let seen = read();
            let (row, _) = &seen;
            let (since, is_working) = (
                row.schedule.as_ref().map(|it| it.since),
                row.worker == Some(consensus.book.id),
            );
            *scheduled.refusal.lock().await = None;
            let known = scheduled.status().clone();
            *scheduled.status() = Status {
                since: since.unwrap_or_default(),
                is_working,
                progress: Some(known.progress)
                    .filter(|_| Some(known.since) == since)
                    .unwrap_or_default(),
                problems: Default::default(),
            };
            let changed = async {
                while read() == seen {
                    gauges.set(row.schedule.as_ref(), &scheduled.status());
                    scheduled.follow_copied_files();
                    sleep(TICK).await;
                }
            };
            let serve = async {
                match row.active() {
                    Some(schedule) if is_working => self.work(row, schedule).await,
                    Some(schedule) => self.watch(row, schedule, &mut claimed).await,
                    None => {
                        self.resume(row).await;
                        std::future::pending().await
                    }
                }
            };
            tokio::select! {
                () = changed => {}
                never = serve.boxed() => match never {},
            }
        }
    }

    /// Sets a paused schedule again, if the restore has asked for that.
    async fn resume(&self, row: &BackupsRow) {
        let (consensus, scheduled) = (&self.consensus, &self.scheduled);
        let Some(paused) = row.schedule.as_ref().filter(|it| resume::is_wanted(consensus, it)) else {
            return;
        };
        let set = || async {
            let prepared = Box::pin(scheduled.prepare_schedule(paused.plan.clone())).await;
            let command = prepared.map_err(Failure::conflict)?;
            // An operator's change wins.
            consensus.catch_up().await.map_err(Failure::local)?;
            if scheduled.backups_row()? == *row {
                let written = consensus.write_own(command.into(), CLAIM_TIMEOUT).await;
                written.map_err(Failure::local)?;
            }
            Ok(())
        };
        let mut retries = Retries::new(paused);
        loop {
            if consensus.leads() && scheduled.report(Step::Place, set().await) {
                return;
            }
            let pause = retries.pause(&scheduled.status(), Instant::now());
            sleep(pause.unwrap_or(TAKE_OVER_AFTER)).await;
        }
    }

    async fn work(&self, row: &BackupsRow, schedule: &Schedule) -> Infallible {
        let (scheduled, mut lacks_since) = (&self.scheduled, None);
        tracing::info!(place = schedule.plan.place, "this node makes the scheduled backups");
        loop {
            let work = async {
                self.check_healthy()?;
                let repository = scheduled.open_repository(row, schedule).await?;
                let may_skip = || lacks_since.get_or_insert_with(Instant::now).elapsed() >= GAP_AFTER;
                let worker = Worker::begin(self, schedule, repository, may_skip).await?;
                lacks_since = None;
                Box::pin(worker.run()).await
            };
            let Err(failure): Result<Infallible, Failure> = work.await;
            scheduled.report(Step::Log, Err(failure));
            sleep(2 * TICK).await;
        }
    }

    /// `claimed` is the node from which this one last took the work, and when.
    async fn watch(&self, row: &BackupsRow, schedule: &Schedule, claimed: &mut Option<(u64, Instant)>) -> Infallible {
        let (consensus, scheduled) = (&self.consensus, &self.scheduled);
        let is_voter = || consensus.voters().contains(&consensus.book.id);
        let check_place = async {
            let (mut repository, mut checked_at) = (None::<Repository>, None::<Instant>);
            let (mut requested_at, mut retries) = (Instant::now(), Retries::new(schedule));
            loop {
                let retry_after = retries.pause(&scheduled.status(), Instant::now());
                let (is_failing, pause) = (retry_after.is_some(), retry_after.unwrap_or(CHECK_EVERY));
                if is_voter() && checked_at.is_none_or(|at| at.elapsed() >= pause) {
                    let is_due = scheduled.is_due(schedule, requested_at, Duration::ZERO, every::CHECK_BY_OTHER_VOTERS);
                    let checked = async {
                        if let Some(opened) = repository.as_ref().filter(|_| !is_due && !is_failing) {
                            return scheduled.check_key(opened, schedule);
                        }
                        requested_at = Instant::now();
                        let opened = match repository.take() {
                            Some(opened) => scheduled.check_repository(&opened, schedule).await.map(|()| opened)?,
                            None => scheduled.open_repository(row, schedule).await?,
                        };
                        scheduled.check_shared(repository.insert(opened)).await
                    };
                    scheduled.report(Step::Place, checked.await);
                    checked_at = Some(Instant::now());
                }
                sleep(TICK).await;
            }
        };
        let follow = async {
            let (mut well_at, mut made_bases_at) = (Instant::now(), Instant::now());
            loop {
                let status = match row.worker {
                    Some(id) => scheduled.backup_status_of(id, schedule.since).await,
                    None => None,
                };
                let status = status.filter(|it| it.is_working);
                if let Some(status) = &status {
                    if status.progress.next_index.is_some() {
                        scheduled.status().progress = status.progress;
                    }
                    if !status.problems.contains_key(&Step::Base) || consensus.disk.is_low() {
                        made_bases_at = Instant::now();
                    }
                    let lacks_bases = made_bases_at.elapsed() >= BASES_FAIL_MAX;
                    if !lacks_bases
                        && !status.problems.contains_key(&Step::Log)
                        && consensus.voters().contains(&row.worker.unwrap_or(0))
                    {
                        well_at = Instant::now();
                        claimed.take_if(|(id, _)| Some(*id) == row.worker && status.progress.next_index.is_some());
                    }
                }
                let delay =
                    row.worker.map_or(Duration::ZERO, |_| TAKE_OVER_AFTER) + TICK * u32::from(consensus.leads());
                let is_repeated =
                    claimed.is_some_and(|(id, at)| Some(id) == row.worker && at.elapsed() < CLAIM_AGAIN_AFTER);
                let has_entries = |next| self.has_entries_from(next);
                if well_at.elapsed() >= delay
                    && !is_repeated
                    && is_voter()
                    && (status.is_none()
                        || scheduled.first_needed_entry().is_none_or(has_entries)
                        || scheduled.first_needed_entry() == Some(0))
                    && claim(self, row, schedule).await.is_ok()
                {
                    *claimed = row.worker.map(|id| (id, Instant::now()));
                }
                sleep(TICK).await;
            }
        };
        tokio::select! {
            never = Box::pin(check_place) => never,
            never = Box::pin(follow) => never,
        }
    }
}

/// Proposes this node as the worker, if it could do the work.
async fn claim(node: &Node, row: &BackupsRow, schedule: &Schedule) -> Result<(), Failure> {
    let (consensus, scheduled) = (&node.consensus, &node.scheduled);
    if let Some(why) = scheduled.status().problems.get(&Step::Place) {
        return Err(Failure::conflict(why.detail().to_owned()));
    }
    node.check_healthy()?;
    node.readiness.check().map_err(Failure::unavailable)?;
    if let Err(failure) = scheduled.open_repository(row, schedule).await {
        let why = Failure::conflict(failure.text());
        scheduled.report(Step::Place, Err(failure));
        return Err(why);
    }
    let command = ClaimBackups {
        node: consensus.book.id,
        from: row.worker,
    };
    let written = consensus.write_own(command.into(), CLAIM_TIMEOUT).await;
    written.map(drop).map_err(Failure::local)
}
