//! `quorate bench streams` and `mixed`: the workloads that send requests while subscribers have streams open.

use quorate_bench::quorate::{self, Deliveries, StreamReport};
use quorate_bench::report::describe_errors;
use serde::Serialize;

use super::flags::Common;
use super::reads::ReadArgs;
use super::setup::client_failure;
use super::workload::{RunContext, Workload};
use crate::terminal::exit::Failure;

/// The sends per second if neither `--rate` nor `--clients` is given. It is low because each message is delivered to
/// many subscribers.
const STREAMS_RATE: f64 = 100.0;
/// The reason that the error gives when `--message-bytes` is too small.
const MIN_BYTES_REASON: &str = "so that each message can carry its send time";

const STREAMS_EXAMPLES: &str = "Examples:
  quorate bench streams --subscribers 2000 --rooms 20 --rate 50
  quorate bench streams --subscribers 100 --rooms 1 --clients 16      # send as fast as possible

Each subscriber reads one room. A delivery is timed from sending the message until the subscriber
receives it. The run fails if an acknowledged message does not reach every subscriber of its room.
Without --clients, --rate defaults to 100.";

#[derive(Debug, clap::Args, Serialize)]
#[command(after_help = STREAMS_EXAMPLES)]
pub struct Streams {
    /// The number of subscribers. Each keeps a stream of one room's new messages open; they are spread over rooms and
    /// nodes
    #[arg(long, value_name = "N", default_value_t = 500, value_parser = subscribers())]
    subscribers: u64,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) common: Common,
}

impl Workload for Streams {
    const NAME: &'static str = "streams";
    const UNITS: &'static str = "messages";
    type Outcome = StreamReport;

    fn common(&self) -> &Common {
        &self.common
    }

    fn check(&self) -> Result<(), Failure> {
        self.common.rooms.check_bytes(MIN_BYTES_REASON)
    }

    fn rate(&self) -> Option<f64> {
        Some(STREAMS_RATE)
    }

    async fn work(&self, scene: RunContext) -> Result<StreamReport, Failure> {
        let streams = quorate::Streams {
            http: scene.http,
            stage: scene.stage,
            subscribers: self.subscribers as usize,
        };
        streams.run(scene.plan, scene.live).await.map_err(client_failure)
    }
}

const MIXED_EXAMPLES: &str = "Examples:
  quorate bench mixed --clients 64
  quorate bench mixed --rate 5000 --subscribers 1000 --duration 1m

The mix follows the request statistics that Zulip publishes. Of every 888 requests, 440 poll a room
for changes (Zulip's GET /events), 413 read a room's details (in place of Zulip's presence, upload
and page-load requests), 30 read the newest page, and 5 send a message. Subscribers keep streams
open during the run.
https://zulip.readthedocs.io/en/stable/subsystems/performance.html";

#[derive(Debug, clap::Args, Serialize)]
#[command(after_help = MIXED_EXAMPLES)]
pub struct Mixed {
    /// The number of subscribers during the run. Each keeps a stream of one room's new messages open; they are spread
    /// over rooms and nodes
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = subscribers())]
    subscribers: u64,
    #[command(flatten)]
    #[serde(flatten)]
    held: ReadArgs,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) common: Common,
}

impl Workload for Mixed {
    const NAME: &'static str = "mixed";
    const UNITS: &'static str = "requests";
    type Outcome = StreamReport;

    fn common(&self) -> &Common {
        &self.common
    }

    fn check(&self) -> Result<(), Failure> {
        self.common.rooms.check_bytes(MIN_BYTES_REASON)
    }

    fn messages(&self) -> u64 {
        self.held.messages
    }

    async fn work(&self, scene: RunContext) -> Result<StreamReport, Failure> {
        let mixed = quorate::Mixed {
            http: scene.http,
            stage: scene.stage,
            subscribers: self.subscribers as usize,
            level: self.held.level.into(),
        };
        mixed.run(scene.plan, scene.live).await.map_err(client_failure)
    }
}

pub(super) fn subscribers() -> clap::builder::RangedU64ValueParser {
    clap::value_parser!(u64).range(0..=quorate_bench::plan::CLIENTS_MAX as u64)
}

/// Formats the delivery statistics as lines of text.
pub(super) fn delivery_lines(deliveries: &Deliveries) -> Vec<String> {
    let times = &deliveries.times;
    let mut lines = vec![
        format!(
            "deliveries to {} streams: {} ({:.0}/s), {} missing",
            deliveries.subscribers, deliveries.delivered, deliveries.delivered_per_second, deliveries.missing
        ),
        format!(
            "  ms from send: mean {:.2}, p50 {:.2}, p90 {:.2}, p99 {:.2}, p99.9 {:.2}, max {:.2}",
            times.mean_ms, times.p50_ms, times.p90_ms, times.p99_ms, times.p99_9_ms, times.max_ms
        ),
    ];
    if !deliveries.interruptions.is_empty() {
        let codes = describe_errors(&deliveries.interruptions);
        lines.push(format!("  streams that ended and were resumed: {codes}"));
    }
    lines
}
