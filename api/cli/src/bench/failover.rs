//! `quorate bench failover`: measures how long writes are interrupted when the leader changes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result as Anyhow, ensure};
use quorate_bench::Live;
use quorate_bench::quorate::{self, Disturber, FailoverReport, ROUNDS_MAX, Round};
use quorate_bench::report::describe_errors;
use quorate_client::Client;
use serde::Serialize;
use tokio::process::Command;

use super::flags::{GeneratorArgs, Rooms, count, parse_rate, seconds};
use super::progress::{Progress, print_line};
use super::setup::{RunOutput, Setup, client_failure};
use crate::global::{Global, parse_time};
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

/// The environment variable that gives the kill and restart commands the id of the leader at the start of the round.
const LEADER_VARIABLE: &str = "QUORATE_BENCH_LEADER";
/// The time-out for the kill and restart commands.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum number of requests in flight, used to limit the number of connections.
const IN_FLIGHT_MAX: usize = 4096;

const EXAMPLES: &str = r#"Examples:
  quorate bench failover --transfer --rounds 20
  quorate bench failover --rounds 20 \
      --kill-command    'cluster-scripts/cluster kill    $QUORATE_BENCH_LEADER -9 --dir /tmp/tour' \
      --restart-command 'cluster-scripts/cluster restart $QUORATE_BENCH_LEADER    --dir /tmp/tour'

Messages are sent at --rate, to each node in turn. Each round removes the leader, either by a
leadership transfer (--transfer) or with --kill-command, and then waits until all nodes are ready
again. Your commands are run by sh, with the leader's id in QUORATE_BENCH_LEADER.

For each round, the command reports the gap: the longest time during which no message was
acknowledged. At the end, all rooms are read back. The command exits with 1 if an acknowledged
message is missing."#;

#[derive(Debug, clap::Args, Serialize)]
#[command(after_help = EXAMPLES)]
#[command(group = clap::ArgGroup::new("how").required(true))]
pub struct Failover {
    /// In each round, ask the leader to transfer leadership to another node (POST /v1/cluster/transfer)
    #[arg(long, group = "how")]
    transfer: bool,
    /// A shell command that kills, stops or pauses the leader, whose id is in $QUORATE_BENCH_LEADER
    #[arg(long, value_name = "COMMAND", group = "how")]
    kill_command: Option<String>,
    /// A shell command that restarts the node after --kill-command. Without it, the node must come back by itself
    #[arg(long, value_name = "COMMAND", requires = "kill_command", conflicts_with = "transfer")]
    restart_command: Option<String>,
    /// The number of failovers to measure
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = count(ROUNDS_MAX))]
    rounds: u64,
    /// Messages to send per second, at least 10. A higher rate measures the interruption of writes more precisely
    #[arg(long, value_name = "PER-SECOND", default_value_t = 500.0, value_parser = parse_rate)]
    rate: f64,
    /// How long to leave the cluster undisturbed. The benchmark waits this long before each round, after the new leader
    /// takes over, and after the old leader is back
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_time)]
    #[serde(serialize_with = "seconds")]
    calm: Duration,
    /// How long to wait for a new leader, and for all nodes to be ready again, before the run fails
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_time)]
    #[serde(serialize_with = "seconds")]
    recover_within: Duration,
    /// Count the rounds whose gap is longer than this
    #[arg(long, value_name = "TIME", default_value = "60ms", value_parser = parse_time)]
    #[serde(serialize_with = "seconds")]
    slow_after: Duration,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) rooms: Rooms,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) aim: GeneratorArgs,
}

impl Failover {
    pub(super) async fn run(self, global: &Global, output: &Output) -> Result<(), Failure> {
        if self.rate < 10.0 {
            return Err(Failure::Usage("--rate: must be at least 10 per second".into()));
        }
        self.rooms
            .check_bytes("so that each message can carry a unique number")?;
        let setting = Setup::new(&self.aim, IN_FLIGHT_MAX, global).await?;
        let stage = setting.create_test_data(&self.rooms, 0).await?;
        let disturber = self.disturber(&setting.client);
        let live = Arc::new(Live::default());
        let failover = quorate::Failover {
            http: setting.http.clone(),
            stage: stage.clone(),
            rounds: self.rounds as usize,
            per_second: self.rate,
            calm: self.calm,
            recover_within: self.recover_within,
            answer_within: global.request_timeout(),
        };
        let report = {
            let _progress = Progress::new(live.clone(), "messages", None);
            let rounds = self.rounds;
            let print_round = |round: &Round, number: usize| {
                print_line(&format!(
                    "round {number} of {rounds}: node {} led, then node {}; gap {:.1} ms",
                    round.leader_before, round.leader_after, round.gap_ms
                ));
            };
            failover
                .run(&disturber, live, print_round)
                .await
                .map_err(client_failure)?
        };
        let slow_rounds = count_slow(&report.rounds, self.slow_after);
        let printed = RunOutput {
            workload: "failover",
            settings: setting.settings(&self),
            report: &Outcome {
                report: &report,
                slow_rounds,
            },
            left: setting.finish_test_data(&stage, self.rooms.cleanup).await?,
        };
        let header = ["round", "led", "leads", "gap ms", "gap of return ms", "terms"];
        let mut remarks = remarks(&report);
        let slow = format!("gaps over {:?}: {slow_rounds} of {}", self.slow_after, self.rounds);
        remarks.insert(1, slow);
        printed.print(&header, rows(&report), &remarks, output)?;
        match report.lost {
            0 => Ok(()),
            lost => Err(Failure::Detected(
                500,
                "not_as_acknowledged",
                format!("{lost} acknowledged messages are lost: see above"),
            )),
        }
    }

    fn disturber(&self, client: &Client) -> FailoverMethod {
        match &self.kill_command {
            Some(kill) => FailoverMethod::Commands {
                kill: kill.clone(),
                restart: self.restart_command.clone(),
            },
            None => FailoverMethod::Transfer(client.clone()),
        }
    }
}

#[derive(Serialize)]
struct Outcome<'a> {
    #[serde(flatten)]
    report: &'a FailoverReport,
    /// The number of rounds whose gap was longer than `--slow-after`.
    slow_rounds: usize,
}

pub(super) fn count_slow(rounds: &[Round], after: Duration) -> usize {
    let after_ms = after.as_secs_f64() * 1e3;
    rounds.iter().filter(|round| round.gap_ms > after_ms).count()
}

/// The way in which each round removes the leader.
enum FailoverMethod {
    Transfer(Client),
    Commands { kill: String, restart: Option<String> },
}

impl Disturber for FailoverMethod {
    async fn disturb(&self, leader: u64) -> Anyhow<()> {
        match self {
            FailoverMethod::Transfer(client) => {
                let now = client.transfer(None).await.context("the leadership transfer failed")?;
                ensure!(now != leader, "node {leader} is still the leader");
                Ok(())
            }
            FailoverMethod::Commands { kill, .. } => shell(kill, leader).await,
        }
    }

    async fn mend(&self, leader: u64) -> Anyhow<()> {
        match self {
            FailoverMethod::Commands {
                restart: Some(restart), ..
            } => shell(restart, leader).await,
            _ => Ok(()),
        }
    }
}

/// Runs the user's shell command. Its output is redirected to standard error, because standard output is reserved for
/// the results.
async fn shell(command: &str, leader: u64) -> Anyhow<()> {
    let began = Instant::now();
    let mut child = Command::new("sh")
        .args(["-c", command])
        .env(LEADER_VARIABLE, leader.to_string())
        .stdin(std::process::Stdio::null())
        .stdout(std::io::stderr())
        .kill_on_drop(true)
        .spawn()
        .context("failed to start sh")?;
    let status = tokio::time::timeout(COMMAND_TIMEOUT, child.wait()).await;
    let status = status.with_context(|| format!("`{command}` timed out after {:?}", began.elapsed()))??;
    ensure!(status.success(), "`{command}` failed with {status}");
    Ok(())
}

fn rows(report: &FailoverReport) -> Vec<Vec<String>> {
    let row = |(number, round): (usize, &Round)| {
        vec![
            (number + 1).to_string(),
            round.leader_before.to_string(),
            round.leader_after.to_string(),
            format!("{:.1}", round.gap_ms),
            format!("{:.1}", round.mend_gap_ms),
            round.terms.to_string(),
        ]
    };
    report.rounds.iter().enumerate().map(row).collect()
}

fn remarks(report: &FailoverReport) -> Vec<String> {
    let errors = describe_errors(&report.errors);
    let mut lines = vec![
        format!(
            "gap: median {:.1} ms, max {:.1} ms; {:.1} ms at most while nothing was disturbed",
            report.median_gap_ms, report.max_gap_ms, report.calm_gap_ms
        ),
        format!(
            "acknowledged: {}, of which {} are lost; {} are there without an answer",
            report.acknowledged, report.lost, report.unacknowledged
        ),
        format!("errors: {errors}; not started: {}", report.not_started),
    ];
    lines.extend(report.told.iter().map(|what| format!("  {what}")));
    lines
}
