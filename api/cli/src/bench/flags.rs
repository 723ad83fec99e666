//! The flags that workloads share: target nodes, test data, load and duration.

use std::time::Duration;

use clap::ValueEnum;
use quorate_bench::plan::{CLIENTS_MAX, RATE_MAX, SAMPLE_MAX};
use quorate_bench::quorate::{MEMBERS_MAX, Protocol, ROOMS_MAX};
use quorate_bench::{Load as Loop, Plan};
use quorate_names::duration::{self, DAY};
use serde::Serialize;

use crate::global::parse_time;
use crate::terminal::exit::Failure;

/// The longest message text that the API allows.
const MESSAGE_BYTES_MAX: u64 = 64 << 10;
/// The number of digits at the start of a message's text that hold its number.
const NUMBER_BYTES: u64 = 16;
/// The number of users to create, unless `--members` is given.
const MEMBERS: usize = 8;
const THREADS_MAX: u64 = 256;
/// The maximum number of requests in flight with `--rate`, unless `--clients` is given.
const OPEN_LOOP_IN_FLIGHT_MAX: usize = 1024;
/// The request time-out, unless `--timeout` is given. It is longer than a node's own time-out.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The flags of all workloads that put load on rooms.
#[derive(Debug, Clone, clap::Args, Serialize)]
pub(crate) struct Common {
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) load: Load,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) rooms: Rooms,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) aim: GeneratorArgs,
}

#[derive(Debug, Clone, clap::Args, Serialize)]
#[command(next_help_heading = "Load generator")]
pub(crate) struct GeneratorArgs {
    /// Which nodes get the requests: all nodes in --endpoints in turn, only the leader, or only the followers
    #[arg(long, value_enum, default_value_t = Nodes::All)]
    pub(super) nodes: Nodes,
    /// The maximum number of connections; a request waits if all are busy. With --http 2, the number of connections per
    /// node, each carrying many requests [default: one per client; with --http 2, one per node]
    #[arg(long, value_name = "N", value_parser = count(CLIENTS_MAX))]
    pub(super) connections: Option<u64>,
    /// The HTTP version: 1 for HTTP/1.1, 2 for HTTP/2
    #[arg(long, value_enum, default_value_t = Http::One)]
    pub(super) http: Http,
    /// The number of threads that generate load. They compete for CPU with everything else on this machine
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=THREADS_MAX))]
    pub(super) threads: u64,
    /// The prefix for the names of the rooms, users and locks that the benchmark creates
    #[arg(long, value_name = "NAME", default_value = "bench")]
    pub(super) prefix: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Nodes {
    All,
    Leader,
    Followers,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
pub(crate) enum Http {
    #[value(name = "1")]
    #[serde(rename = "1")]
    One,
    #[value(name = "2")]
    #[serde(rename = "2")]
    Two,
}

impl From<Http> for Protocol {
    fn from(http: Http) -> Self {
        match http {
            Http::One => Protocol::Http1,
            Http::Two => Protocol::Http2,
        }
    }
}

#[derive(Debug, Clone, clap::Args, Serialize)]
#[command(next_help_heading = "Test data")]
pub(crate) struct Rooms {
    /// The number of rooms to create. The load is spread evenly over them
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = count(ROOMS_MAX))]
    pub(super) rooms: u64,
    /// The number of users to create. Each user joins every room, and the benchmark's clients are spread over these
    /// users. With 0, all requests are made as root (the administrator). With --token or --as, no users are created,
    /// and all requests are made as that user, unless you add --sessions [default: 8]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(0..=MEMBERS_MAX as u64))]
    pub(super) members: Option<u64>,
    /// Open a session for each created user, and send that user's token with each request. With `--auth on`, --token
    /// must be an admin's
    #[arg(long)]
    pub(super) sessions: bool,
    /// The size of each message's text. The first 16 bytes identify the message when it is read back
    #[arg(long, value_name = "BYTES", default_value_t = 256,
          value_parser = clap::value_parser!(u64).range(0..=MESSAGE_BYTES_MAX))]
    pub(super) message_bytes: u64,
    /// Delete the rooms and users that the benchmark created when it finishes
    #[arg(long)]
    pub(super) cleanup: bool,
}

impl Rooms {
    /// Returns the number of users to create. `one_user` says whether a token or `--as` was given.
    pub(super) fn users(&self, one_user: bool) -> Result<usize, Failure> {
        let usage = |why: &str| Err(Failure::Usage(why.into()));
        match (self.sessions, one_user, self.members) {
            (true, _, Some(0)) => usage("--sessions needs users: set --members to at least 1"),
            (false, true, Some(1..)) => {
                usage("with a token or --as, all requests are made by one user: omit --members, or add --sessions")
            }
            (false, true, _) => Ok(0),
            (_, _, members) => Ok(members.map_or(MEMBERS, |members| members as usize)),
        }
    }

    /// Checks that messages are long enough for a workload that stores data in their first bytes. `what_for` gives the
    /// reason in the error.
    pub(super) fn check_bytes(&self, what_for: &str) -> Result<(), Failure> {
        match self.message_bytes < NUMBER_BYTES {
            true => Err(Failure::Usage(format!(
                "--message-bytes: must be at least {NUMBER_BYTES} for this workload, {what_for}"
            ))),
            false => Ok(()),
        }
    }
}

#[derive(Debug, Clone, clap::Args, Serialize)]
#[command(next_help_heading = "Load and duration")]
pub(crate) struct Load {
    /// The number of concurrent clients, each sending one request at a time. With --rate, the maximum number of
    /// requests in flight [default: 64; with --rate, 1024]
    #[arg(long, value_name = "N", value_parser = count(CLIENTS_MAX))]
    pub(super) clients: Option<u64>,
    /// Send this many requests per second, without waiting for responses (open loop). Latency is measured from each
    /// request's scheduled time
    #[arg(long, value_name = "PER-SECOND", value_parser = parse_rate)]
    pub(super) rate: Option<f64>,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) time: Time,
    /// The number of acknowledged operations to read back and verify after the run
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(0..=SAMPLE_MAX as u64))]
    pub(super) sample: u64,
    /// Exit with 1 if any request was refused or failed, or a subscriber was interrupted, also during the warm-up
    #[arg(long)]
    pub(super) strict: bool,
}

#[derive(Debug, Clone, clap::Args, Serialize)]
pub(crate) struct Time {
    /// How long to measure, such as 500ms, 30s or 1m. A plain number, such as 2.5, means seconds
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_time)]
    #[serde(serialize_with = "seconds")]
    pub(super) duration: Duration,
    /// How long to run the load before measuring starts
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = parse_time_or_zero)]
    #[serde(serialize_with = "seconds")]
    pub(super) warm_up: Duration,
}

impl Load {
    /// Builds the load plan. `rate` is the default for `--rate`.
    pub(super) fn plan(&self, rate: Option<f64>, answer_within: Duration) -> Result<Plan, Failure> {
        let clients = self.clients.map(|clients| clients as usize);
        let load = match self.rate.or(rate) {
            Some(per_second) => Loop::Open {
                per_second,
                in_flight: clients.unwrap_or(OPEN_LOOP_IN_FLIGHT_MAX),
            },
            None => Loop::Closed {
                clients: clients.unwrap_or(64),
            },
        };
        let plan = Plan {
            load,
            warm_up: self.time.warm_up,
            duration: self.time.duration,
            answer_within,
            sample: self.sample as usize,
        };
        plan.check().map_err(|error| Failure::Usage(error.to_string()))?;
        Ok(plan)
    }
}

/// Returns a parser for a number from 1 to `max`.
pub(super) fn count(max: usize) -> clap::builder::RangedU64ValueParser {
    clap::value_parser!(u64).range(1..=max as u64)
}

pub(super) fn parse_rate(text: &str) -> Result<f64, String> {
    match text.parse() {
        Ok(rate) if rate > 0.0 && rate <= RATE_MAX => Ok(rate),
        _ => Err(format!(
            "expected a number of requests per second, more than 0 and at most {RATE_MAX}"
        )),
    }
}

/// Parses a duration like `parse_time`, but also accepts zero.
pub(super) fn parse_time_or_zero(text: &str) -> Result<Duration, String> {
    duration::parse(text, Duration::ZERO..=DAY)
}

pub(super) fn seconds<S: serde::Serializer>(time: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_f64(time.as_secs_f64())
}
