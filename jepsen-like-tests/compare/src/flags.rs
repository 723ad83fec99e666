//! The command line.

use std::net::SocketAddr;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use quorate_names::duration::{self, HOUR, MILLISECOND};

use crate::system_kind::SystemKind;
use crate::workload::Workload;

const ROUNDS_MAX: u64 = 1000;
/// The maximum number of times that a leader is paused in one round.
const PAUSES_MAX: u64 = 100;
/// The maximum number of load generator threads.
const THREADS_MAX: u64 = 64;
/// The maximum number of rooms, key prefixes or subjects that writes are spread over.
const ROOMS_MAX: u64 = 1000;
const READERS_MAX: u64 = 1000;
/// The number of rounds that the headline's medians need.
pub(crate) const HEADLINE_ROUNDS: u64 = 3;

const EXAMPLES: &str = "Examples:
  compare                                              all but the workloads sustained-…: about an hour
  compare --work chat-64                               only the headline
  compare --rounds 1 --duration 2s --sustain 5s        a quick first run
  compare --only quorate,bare --work write-64,write-256
  compare --work silent-leader --rounds 1 --pauses 5   only the time to replace a leader
  compare --out figures                                compare.json, compare.md and compare.svg in figures/

CPU time counts until every node has caught up. A Quorate node has then applied and indexed all writes, and has
delivered them to its readers.

etcd, nats-server and PostgreSQL must be installed (cluster-scripts/compare provides them), unless --only
leaves them out. Nothing else should run on the machine meanwhile. Ctrl-C stops all servers; the results of the
finished rounds stay in --out.

Exit codes: 0 done, whether targets were reached or not; 1 an acknowledged write was wrong or could not be read
back, or a request was refused or failed; 2 the comparison could not run.";

#[derive(Debug, Parser)]
#[command(
    name = "compare",
    version,
    about = "Benchmarks Quorate, etcd, NATS JetStream, PostgreSQL and a bare HTTP handler with the same workloads",
    after_help = EXAMPLES,
    args_conflicts_with_subcommands = true
)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
    #[command(flatten)]
    pub(crate) run: Run,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Runs the bare HTTP handler, which syncs batches of messages to one file. `compare` starts it itself
    Bare(Bare),
}

#[derive(Debug, Args)]
pub(crate) struct Run {
    /// Number of rounds. Each system runs once per round, and the report shows the medians
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=ROUNDS_MAX))]
    pub(crate) rounds: u64,
    /// How long to measure each short workload, such as 500ms, 2.5s or 1m. A number without a unit means seconds
    #[arg(long, value_name = "TIME", default_value = "4s", value_parser = parse_time)]
    pub(crate) duration: Duration,
    /// How long to measure each sustained workload: chat-… and sustained-…
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = parse_time)]
    pub(crate) sustain: Duration,
    /// How many of the rounds include the sustained workloads [default: 3 for chat-64, 1 for the others]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(0..=ROUNDS_MAX))]
    sustained_rounds: Option<u64>,
    /// How long to run each workload before measuring it
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_time)]
    pub(crate) warm_up: Duration,
    /// How often the workload silent-leader pauses a system's leader in each round
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=PAUSES_MAX))]
    pub(crate) pauses: u64,
    /// Run only these systems
    #[arg(long, value_name = "SYSTEM,…", value_enum, value_delimiter = ',')]
    pub(crate) only: Vec<SystemKind>,
    /// Run only these workloads [default: all but sustained-…]
    #[arg(long, value_name = "WORK,…", value_enum, value_delimiter = ',')]
    pub(crate) work: Vec<Workload>,
    /// Number of rooms to spread writes and reads over (etcd: key prefixes; JetStream: subjects of one stream;
    /// PostgreSQL: values of the key's first column)
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=ROOMS_MAX))]
    pub(crate) rooms: u64,
    /// Number of those rooms whose messages the open feed at each Quorate node delivers. A larger number than --rooms
    /// means all rooms. The chat workloads have --readers instead
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=ROOMS_MAX))]
    pub(crate) feed_rooms: u64,
    /// Number of readers in Quorate's chat workloads. Each follows one room; they are spread over the rooms and nodes
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u64).range(0..=READERS_MAX))]
    pub(crate) readers: u64,
    /// Number of acknowledged writes to read back after each workload in each round
    #[arg(long, value_name = "N", default_value_t = 300, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    pub(crate) sample: u64,
    /// Number of threads for the load generator, which shares the machine with the servers
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = threads)]
    pub(crate) threads: usize,
    /// Write compare.json, compare.md and the chart compare.svg to this directory, and update them after each round
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// Directory in which to create the data directories of all servers
    #[arg(long, value_name = "DIR", default_value = "/var/tmp")]
    pub(crate) dir: PathBuf,
    /// Path of `quorate` [default: next to this program]
    #[arg(long, value_name = "FILE", env = "QUORATE_BIN")]
    pub(crate) quorate: Option<PathBuf>,
    /// Path of `etcd` [default: from the PATH]
    #[arg(long, value_name = "FILE", env = "COMPARE_ETCD")]
    pub(crate) etcd: Option<PathBuf>,
    /// Path of `nats-server` [default: from the PATH]
    #[arg(long, value_name = "FILE", env = "COMPARE_NATS")]
    pub(crate) nats: Option<PathBuf>,
    /// Path of `postgres`, with `initdb` next to it [default: from the PATH, or else Debian's newest]
    #[arg(long, value_name = "FILE", env = "COMPARE_POSTGRES")]
    pub(crate) postgres: Option<PathBuf>,
    /// Git commit from which `quorate` was built. It is only shown in the report
    #[arg(long, value_name = "TEXT", env = "COMPARE_COMMIT")]
    pub(crate) commit: Option<String>,
}

impl Run {
    /// Returns the selected systems, in the order in which they run.
    pub(crate) fn subjects(&self) -> Vec<SystemKind> {
        let all = SystemKind::ALL.into_iter();
        all.filter(|subject| self.only.is_empty() || self.only.contains(subject))
            .collect()
    }

    /// Returns the selected workloads that this system supports, and those that they need, in order.
    pub(crate) fn workloads(&self, subject: SystemKind) -> Vec<Workload> {
        let all = Workload::ALL.into_iter().filter(|work| subject.supports(*work));
        if self.work.is_empty() {
            return all.filter(|work| work.is_default()).collect();
        }
        let named = || self.work.iter().filter(|named| subject.supports(**named));
        all.filter(|work| named().any(|named| named == work || named.top_rate_from().first() == Some(work)))
            .collect()
    }

    /// Returns the rounds in which a workload runs, counted from 0.
    pub(crate) fn rounds_of(&self, work: Workload) -> Range<u64> {
        let headline = self.rounds.min(HEADLINE_ROUNDS);
        match (work, self.sustained_rounds) {
            _ if !work.is_sustained() => 0..self.rounds,
            (_, Some(rounds)) => 0..self.rounds.min(rounds),
            (Workload::Chat64, None) => 0..headline,
            // Its rate is a share of the headline's median, so it waits for the headline's last round.
            (Workload::ChatLong, None) => headline - 1..headline,
            (_, None) => 0..1,
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct Bare {
    #[arg(long, value_name = "IP:PORT")]
    pub(crate) listen: SocketAddr,
    /// File to append sent messages to
    #[arg(long, value_name = "FILE")]
    pub(crate) journal: PathBuf,
    /// File with the responses to serve, which `compare` records from a real cluster
    #[arg(long, value_name = "FILE")]
    pub(crate) answers: PathBuf,
}

fn threads(text: &str) -> Result<usize, String> {
    match text.parse::<u64>() {
        Ok(threads) if (1..=THREADS_MAX).contains(&threads) => Ok(threads as usize),
        _ => Err(format!("expected a number from 1 to {THREADS_MAX}")),
    }
}

fn parse_time(text: &str) -> Result<Duration, String> {
    duration::parse(text, MILLISECOND..=HOUR)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(line: &str) -> Result<Run, String> {
        let words = ["compare"].into_iter().chain(line.split_whitespace());
        Cli::try_parse_from(words)
            .map(|cli| cli.run)
            .map_err(|error| error.to_string())
    }

    #[test]
    fn flags_select_systems_and_workloads() {
        let flags = run("").expect("no flag is needed");
        assert_eq!(flags.subjects(), SystemKind::ALL);
        let (defaults, named) = Workload::ALL.split_at(14);
        assert_eq!(flags.workloads(SystemKind::Quorate), defaults);
        assert!(named.iter().all(|work| work.name().starts_with("sustained-")));
        assert!(!flags.workloads(SystemKind::Nats).contains(&Workload::ReadOne));
        let flags = run("--only nats-sync,postgres").expect("a line");
        assert_eq!(flags.subjects(), [SystemKind::NatsSync, SystemKind::Postgres]);
        let flags = run("--only etcd,quorate --work read-one,write-64 --duration 500ms").expect("a line");
        assert_eq!(flags.subjects(), [SystemKind::Quorate, SystemKind::Etcd]);
        assert_eq!(
            flags.workloads(SystemKind::Etcd),
            [Workload::Write64, Workload::ReadOne]
        );
        assert_eq!(flags.duration, Duration::from_millis(500));
    }

    #[test]
    fn a_share_of_a_top_rate_needs_that_rate() {
        let flags = run("--work chat-long,sustained-long").expect("a line");
        let names: Vec<_> = flags
            .workloads(SystemKind::Quorate)
            .into_iter()
            .map(Workload::name)
            .collect();
        assert_eq!(names, ["chat-64", "chat-long", "sustained-256", "sustained-long"]);
        assert_eq!(flags.workloads(SystemKind::Etcd), []);
    }

    #[test]
    fn the_headline_has_three_rounds_and_the_long_run_follows_the_last() {
        let works = [
            Workload::Write1,
            Workload::Chat64,
            Workload::ChatLong,
            Workload::Sustained64,
        ];
        for (line, expected) in [
            ("", [0..5, 0..3, 2..3, 0..1]),
            ("--rounds 1", [0..1, 0..1, 0..1, 0..1]),
            ("--sustained-rounds 0", [0..5, 0..0, 0..0, 0..0]),
            ("--sustained-rounds 9", [0..5, 0..5, 0..5, 0..5]),
        ] {
            let flags = run(line).expect(line);
            assert_eq!(works.map(|work| flags.rounds_of(work)), expected, "{line}");
        }
    }

    #[test]
    fn invalid_arguments_are_refused() {
        for line in [
            "--rounds 0",
            "--duration 0",
            "--duration 2h",
            "--duration soon",
            "--only redis",
            "--work sing",
            "--threads 0",
            "--rooms 0",
            "--feed-rooms 0",
            "--pauses 0",
            "bare",
            "--rounds 2 bare --listen 127.0.0.1:1 --journal a --answers b",
        ] {
            assert!(run(line).is_err(), "{line}");
        }
    }
}
