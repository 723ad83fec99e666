//! The main loop: each round runs every system once, one at a time.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use quorate_bench::ReadBack;
use quorate_bench::report::describe_errors;

use crate::bare::RecordedResponses;
use crate::figures::{Figures, Outages, Sample};
use crate::flags::Run;
use crate::machine::{self, Machine};
use crate::report::{Report, Settings};
use crate::servers::{find, version};
use crate::sustained;
use crate::system_kind::SystemKind;
use crate::systems::{
    Bare, Etcd, Nats, Postgres, Program, Quorate, RunSettings, Setup, SyncMode, System, beside_this_program,
};
use crate::workload::{STEADY_PER_SECOND, VALUE_BYTES, Workload};

/// The rough time to start a system, create its rooms and stop it. Used to estimate the length of the run.
const START_AND_STOP: Duration = Duration::from_secs(4);
/// The rough time to catch up and to read writes back after each workload. Used for the same estimate.
const AFTER_WORKLOAD: Duration = Duration::from_millis(600);
/// The rough time for one pause of a leader, averaged over the systems. Used for the same estimate.
const PAUSE: Duration = Duration::from_secs(6);

/// Runs all rounds. Returns the failures that [`Figures::failures`] finds.
pub(crate) async fn run(flags: &Run) -> Result<Vec<String>> {
    let subjects: Vec<SystemKind> = flags.subjects();
    let order = subjects.iter().map(|subject| (*subject, flags.workloads(*subject)));
    let mut order: Vec<(SystemKind, Vec<Workload>)> = order.filter(|(_, works)| !works.is_empty()).collect();
    ensure!(
        !order.is_empty(),
        "none of the selected systems supports any of the selected workloads"
    );
    let machine = Machine::inspect(&flags.dir)?;
    let participants = Participants::find(flags, &order).await?;
    order.retain(|(subject, _)| participants.programs.contains_key(subject));
    ensure!(!order.is_empty(), "{}", participants.left_out.join("; "));
    participants.left_out.iter().for_each(|line| print_progress(line));
    if let Some(out) = &flags.out {
        std::fs::create_dir_all(out).with_context(|| format!("failed to create {}", out.display()))?;
    }
    print_progress(&format!("this takes about {} min", minutes(flags, &order)));
    let answers = match participants.programs.get(&SystemKind::Bare) {
        Some(_) => Some(participants.answers(flags).await?),
        None => None,
    };
    let how = RunSettings {
        warm_up: flags.warm_up,
        duration: flags.duration,
        per_second: STEADY_PER_SECOND,
        sample: flags.sample as usize,
        rooms: flags.rooms as usize,
        readers: flags.readers as usize,
        pauses: flags.pauses,
    };
    let mut figures = Figures::default();
    let mut done = 0;
    loop {
        for (subject, works) in rotated(&order, done) {
            let start = async |work| participants.start(*subject, work, flags, answers.as_ref()).await;
            let context = |work: Workload| format!("{}: {}", subject.title(), work.title());
            let print = |work: Workload, result: String| {
                let (round, rounds, subject, work) = (done + 1, flags.rounds, subject.title(), work.title());
                print_progress(&format!("round {round}/{rounds}  {subject:<22}  {work:<44}  {result}"));
            };
            let (short, long) = works.split_at(works.partition_point(|work| !work.is_sustained()));
            if let Some(&first) = short.first() {
                let mut system = start(first).await?;
                for &work in short {
                    if work == Workload::SilentLeader {
                        let outages = system.pause_leader(&how).await.context(context(work))?;
                        print(work, describe_outages(&outages));
                        figures.add_outages(*subject, &outages);
                    } else {
                        let sample = system.run_workload(work, &how).await.context(context(work))?;
                        print(work, describe_sample(&sample));
                        figures.add(*subject, work, sample);
                    }
                }
            }
            for &work in long.iter().filter(|work| flags.rounds_of(**work).contains(&done)) {
                let measure = async |how: &RunSettings| {
                    let sample = start(work).await?.run_workload(work, how).await?;
                    print(work, describe_sample(&sample));
                    Ok(sample)
                };
                let how = RunSettings {
                    duration: flags.sustain,
                    ..how
                };
                let top = work
                    .top_rate_from()
                    .iter()
                    .filter_map(|work| Some(figures.medians(*subject, *work)?.per_second))
                    .reduce(f64::max);
                if let Some(sample) = sustained::run(work, how, top, measure).await.context(context(work))? {
                    figures.add(*subject, work, sample);
                }
            }
        }
        done += 1;
        let report = Report::new(
            &machine,
            machine::load()?,
            flags.commit.clone(),
            &participants.versions,
            &participants.left_out,
            settings(flags, done),
            &figures,
        );
        if let Some(out) = &flags.out {
            report.write(out)?;
        }
        if done == flags.rounds {
            println!("{}", report.text());
            return Ok(figures.failures());
        }
    }
}

/// Rotates the order by one each round, so that the system that ran first in the previous round runs last.
fn rotated<T>(order: &[T], round: u64) -> impl Iterator<Item = &T> {
    let first = (round % order.len() as u64) as usize;
    order[first..].iter().chain(&order[..first])
}

fn minutes(flags: &Run, order: &[(SystemKind, Vec<Workload>)]) -> u64 {
    let rounds = flags.rounds as u32;
    let once = |work: Workload| match work {
        Workload::SilentLeader => PAUSE * flags.pauses as u32,
        // Most systems need two or three tries.
        Workload::SustainedRate => (flags.sustain + START_AND_STOP) * 5 / 2,
        _ if work.is_sustained() => flags.sustain * work.times_as_long() + START_AND_STOP,
        _ => flags.warm_up + flags.duration + AFTER_WORKLOAD,
    };
    let time = |work: &Workload| once(*work) * flags.rounds_of(*work).count() as u32;
    let works: Duration = order.iter().flat_map(|(_, works)| works).map(time).sum();
    (works + START_AND_STOP * order.len() as u32 * rounds)
        .as_secs()
        .div_ceil(60)
}

fn settings(flags: &Run, rounds_done: u64) -> Settings {
    Settings {
        rounds: rounds_done,
        duration_s: flags.duration.as_secs_f64(),
        sustained_rounds: rounds_done.min(flags.rounds_of(Workload::Sustained64).end),
        sustain_s: flags.sustain.as_secs_f64(),
        warm_up_s: flags.warm_up.as_secs_f64(),
        rooms: flags.rooms,
        feed_rooms: flags.feed_rooms.min(flags.rooms),
        readers: flags.readers,
        threads: flags.threads,
        sample: flags.sample,
        value_bytes: VALUE_BYTES,
    }
}

fn describe_sample(sample: &Sample) -> String {
    let errors = match sample.errors.is_empty() {
        true => String::new(),
        false => format!(", errors: {}", describe_errors(&sample.errors)),
    };
    format!(
        "{:>8.0}/s  p50 {:.2} ms  p99 {:.2} ms  CPU {:.0} µs{errors}{}",
        sample.per_second,
        sample.p50_ms,
        sample.p99_ms,
        sample.servers_us,
        describe_losses(&sample.read_back)
    )
}

fn describe_outages(outages: &Outages) -> String {
    let losses = describe_losses(&outages.read_back);
    format!("no writes for {:.0?} ms{losses}", outages.gaps_ms)
}

fn describe_losses(back: &ReadBack) -> String {
    match back.is_good() {
        true => String::new(),
        false => format!(
            ", {} NOT as acknowledged, {} unread: {:?}",
            back.lies, back.unread, back.told
        ),
    }
}

/// Prints progress to standard error. The results are printed at the end.
fn print_progress(what: &str) {
    eprintln!("{what}");
}

/// The programs and versions of the systems that take part.
struct Participants {
    programs: BTreeMap<SystemKind, Program>,
    versions: BTreeMap<SystemKind, String>,
    /// One line for each selected system that cannot take part, with the reason.
    left_out: Vec<String>,
    quorate: PathBuf,
}

impl Participants {
    /// # Errors
    /// If a selected system is not installed.
    async fn find(flags: &Run, order: &[(SystemKind, Vec<Workload>)]) -> Result<Self> {
        let own = std::env::current_exe().context("failed to find this program's path")?;
        let beside = match &flags.quorate {
            Some(named) => named.clone(),
            None => beside_this_program()?,
        };
        let quorate =
            || find(Some(&beside), "quorate").context("build the whole workspace first, or name it with --quorate");
        let mut this = Self {
            programs: BTreeMap::new(),
            versions: BTreeMap::new(),
            left_out: Vec::new(),
            quorate: beside.clone(),
        };
        for (subject, _) in order {
            let (binary, version) = match subject {
                SystemKind::Quorate | SystemKind::QuorateNoSearch => {
                    let binary = quorate()?;
                    let mut version = version(&binary).await?;
                    // The nodes inherit this variable, so the report must show it.
                    if let (SystemKind::Quorate, Ok(search)) = (subject, std::env::var("QUORATE_SEARCH")) {
                        version += &format!(" with QUORATE_SEARCH={search}");
                    }
                    (binary, version)
                }
                SystemKind::Bare => {
                    // The bare handler needs Quorate, because it serves responses recorded from a real cluster.
                    quorate()?;
                    (own.clone(), "axum 0.8".to_owned())
                }
                SystemKind::Etcd => {
                    let binary = find(flags.etcd.as_deref(), "etcd")?;
                    let version = version(&binary).await?;
                    (binary, version)
                }
                SystemKind::Nats | SystemKind::NatsSync => {
                    let binary = find(flags.nats.as_deref(), "nats-server")?;
                    let version = version(&binary).await?;
                    if *subject == SystemKind::NatsSync && !SyncMode::supports_always(&version) {
                        this.left_out.push(format!(
                            "Left out: {}, which needs nats-server {} (this is {version})",
                            subject.title(),
                            SyncMode::ALWAYS_SINCE
                        ));
                        continue;
                    }
                    (binary, version)
                }
                SystemKind::Postgres => {
                    // Resolve symlinks, because PostgreSQL's other programs are next to the real file.
                    let binary = find(flags.postgres.as_deref(), "postgres")?.canonicalize()?;
                    let version = version(&binary).await?;
                    (binary, version)
                }
            };
            this.programs.insert(*subject, this.program(flags, binary));
            this.versions.insert(*subject, version);
        }
        Ok(this)
    }

    fn program(&self, flags: &Run, binary: PathBuf) -> Program {
        Program {
            binary,
            dir: flags.dir.clone(),
        }
    }

    /// Starts a temporary cluster, and records the responses that the bare handler will serve.
    async fn answers(&self, flags: &Run) -> Result<RecordedResponses> {
        print_progress("fetching the bare handler's responses from Quorate");
        let program = self.program(flags, self.quorate.clone());
        let quorate = Quorate::start(&program, flags.rooms as usize, 1, Setup::Open).await?;
        RecordedResponses::fetch(&quorate).await
    }

    /// Starts a system for `work`. A system that was started for one short workload can run all of them.
    async fn start(
        &self,
        subject: SystemKind,
        work: Workload,
        flags: &Run,
        answers: Option<&RecordedResponses>,
    ) -> Result<Box<dyn System>> {
        // Flush the previous system's dirty pages, so that they are not written while this one is measured.
        tokio::task::spawn_blocking(nix::unistd::sync).await?;
        let program = &self.programs[&subject];
        let (rooms, feed_rooms) = (flags.rooms as usize, flags.feed_rooms as usize);
        let started: Result<Box<dyn System>> = match subject {
            SystemKind::Quorate | SystemKind::QuorateNoSearch => {
                let setup = match subject {
                    SystemKind::QuorateNoSearch => Setup::OpenWithoutSearch,
                    _ if work.is_chat() => Setup::Accounts,
                    _ => Setup::Open,
                };
                let started = Quorate::start(program, rooms, feed_rooms, setup).await;
                started.map(|system| Box::new(system) as _)
            }
            SystemKind::Bare => {
                let answers = answers.expect("responses are fetched if the bare handler takes part");
                Bare::start(program, answers).await.map(|system| Box::new(system) as _)
            }
            SystemKind::Etcd => Etcd::start(program, rooms).await.map(|system| Box::new(system) as _),
            SystemKind::Nats => Nats::start(program, SyncMode::Default)
                .await
                .map(|system| Box::new(system) as _),
            SystemKind::NatsSync => Nats::start(program, SyncMode::Always)
                .await
                .map(|system| Box::new(system) as _),
            SystemKind::Postgres => Postgres::start(program, rooms)
                .await
                .map(|system| Box::new(system) as _),
        };
        started.with_context(|| format!("failed to start {}", subject.title()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_rotates_by_one_each_round() {
        let order = |round| rotated(&["a", "b", "c"], round).copied().collect::<String>();
        assert_eq!([order(0), order(1), order(2), order(3)], ["abc", "bca", "cab", "abc"]);
    }
}
