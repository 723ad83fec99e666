//! The setup and final steps of every workload: choosing nodes, creating and deleting rooms, and printing the results.

use std::sync::Arc;
use std::time::Duration;

use quorate_bench::Report;
use quorate_bench::quorate::{Fixture, FixtureSpec, Http, HttpOptions, Protocol};
use quorate_bench::report::HEADER;
use quorate_client::Client;
use serde::Serialize;
use serde_json::{Value, json};

use super::flags::{GeneratorArgs, Nodes, Rooms};
use super::progress;
use crate::global::Global;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

/// The time-out for setup requests before the load, and for reading back after it.
const SETUP_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Setup {
    pub(super) client: Client,
    pub(super) http: Arc<Http>,
    prefix: String,
    one_user: bool,
    nodes: Vec<String>,
}

impl Setup {
    /// Connects to the cluster and selects the target nodes. `at_once` is the maximum number of requests in flight.
    pub(super) async fn new(aim: &GeneratorArgs, at_once: usize, global: &Global) -> Result<Self, Failure> {
        let stage_time = Global {
            timeout: None,
            ..global.clone()
        };
        let client = stage_time.client(SETUP_TIMEOUT)?;
        let given = client.endpoints();
        let cluster = client.cluster().await?;
        let url_of = |leads: bool| {
            let nodes = cluster
                .nodes
                .iter()
                .filter(move |node| (Some(node.id) == cluster.leader) == leads);
            nodes.map(|node| node.client_url.clone()).collect::<Vec<_>>()
        };
        let nodes = match aim.nodes {
            Nodes::All => given,
            Nodes::Leader => url_of(true),
            Nodes::Followers => url_of(false),
        };
        if nodes.is_empty() {
            return Err(Failure::no_leader(
                "no node has the role (leader or follower) that --nodes selects: check `quorate status`".into(),
            ));
        }
        let protocol = aim.http.into();
        let connections = aim.connections.map(|connections| connections as usize);
        let wiring = HttpOptions {
            nodes: nodes.clone(),
            token: global.token.clone(),
            user: global.acting.clone(),
            protocol,
            connections: connections.unwrap_or(match protocol {
                Protocol::Http1 => at_once,
                Protocol::Http2 => 1,
            }),
        };
        let http = Http::trusting(&wiring, global.trust()?.as_ref()).map_err(Failure::Local)?;
        warn_of_quick_builds(&http).await;
        Ok(Self {
            http: Arc::new(http),
            client,
            prefix: aim.prefix.clone(),
            one_user: global.has_fixed_user(),
            nodes,
        })
    }

    /// Creates the users and the rooms, and writes `messages` messages to each room.
    pub(super) async fn create_test_data(&self, rooms: &Rooms, messages: u64) -> Result<Arc<Fixture>, Failure> {
        let wanted = FixtureSpec {
            prefix: self.prefix.clone(),
            rooms: rooms.rooms as usize,
            members: rooms.users(self.one_user)?,
            messages,
            text_bytes: rooms.message_bytes as usize,
        };
        let stage = Fixture::build(&self.client, wanted, progress::print_line).await;
        let mut stage = stage.map_err(client_failure)?;
        if rooms.sessions {
            stage = stage.with_sessions().await.map_err(client_failure)?;
        }
        Ok(Arc::new(stage))
    }

    /// Returns a fixture without test data, for a workload that needs no rooms.
    pub(super) fn no_test_data(&self) -> Fixture {
        Fixture::empty(&self.client, &self.prefix)
    }

    /// Deletes the test data if `cleanup` is set. Otherwise returns a description of the data that remains.
    pub(super) async fn finish_test_data(&self, stage: &Fixture, cleanup: bool) -> Result<Option<String>, Failure> {
        if !cleanup {
            return Ok(Some(stage.left()));
        }
        progress::print_line("deleting rooms and users");
        stage.clean_up().await.map_err(client_failure)?;
        Ok(None)
    }

    /// Returns the flags as JSON, together with the target nodes and this program's version.
    pub(super) fn settings(&self, flags: &impl Serialize) -> Value {
        let mut settings = serde_json::to_value(flags).expect("the flags have only string keys");
        settings["asked"] = json!(self.nodes);
        settings["quorate"] = json!(env!("CARGO_PKG_VERSION"));
        settings
    }
}

async fn warn_of_quick_builds(http: &Http) {
    let this = crate::QUICK_BUILD.then(|| "this command".to_owned());
    let nodes = http.nodes_with_quick_build().await;
    let nodes = nodes.iter().map(|node| node.origin().ascii_serialization());
    let quick: Vec<String> = this.into_iter().chain(nodes).collect();
    if !quick.is_empty() {
        progress::print_line(&format!(
            "warning: a quick build is several times slower than the optimised one of `make install`; quick builds here: {}",
            quick.join(", ")
        ));
    }
}

/// Converts an error to a `Failure`. A client error keeps its own message and exit code.
pub(super) fn client_failure(error: anyhow::Error) -> Failure {
    match error.downcast_ref::<quorate_client::Error>() {
        Some(client) => Failure::Client(client.clone()),
        None => Failure::Local(error),
    }
}

/// The output of a run: the workload's name, its settings and its results.
#[derive(Serialize)]
pub(super) struct RunOutput<'a, R> {
    pub(super) workload: &'a str,
    pub(super) settings: Value,
    #[serde(flatten)]
    pub(super) report: &'a R,
    /// A description of the test data that remains in the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) left: Option<String>,
}

impl<R: Serialize> RunOutput<'_, R> {
    /// Prints a table with remarks below it, or JSON.
    pub(super) fn print(
        &self,
        header: &[&str],
        rows: Vec<Vec<String>>,
        remarks: &[String],
        output: &Output,
    ) -> Result<(), Failure> {
        output.table(self, header, || rows)?;
        if output.format() == crate::terminal::output::Format::Table {
            let left = self
                .left
                .iter()
                .map(|left| format!("left: {left} (--cleanup deletes them)"));
            for line in remarks.iter().cloned().chain(left) {
                output.raw(format!("{line}\n").as_bytes())?;
            }
        }
        Ok(())
    }
}

/// Prints the results of a run. Fails if a response was wrong, no operation succeeded, or the read-back was incomplete.
pub(super) fn print_and_check<R: Serialize>(
    printed: &RunOutput<'_, R>,
    report: &Report,
    units: &str,
    more: Vec<String>,
    output: &Output,
) -> Result<(), Failure> {
    let mut remarks = report.remarks(units);
    remarks.extend(more);
    printed.print(&HEADER, report.rows(), &remarks, output)?;
    if report.read_back.lies > 0 {
        return Err(Failure::Detected(
            500,
            "not_as_acknowledged",
            format!("{} responses failed verification: see above", report.read_back.lies),
        ));
    }
    if report.times.iter().all(|times| times.percentiles.count == 0) && report.operations == 0 {
        return Err(Failure::unavailable("no operation succeeded".into()));
    }
    if report.read_back.unread > 0 {
        return Err(Failure::unavailable(format!(
            "{} acknowledged operations could not be read back",
            report.read_back.unread
        )));
    }
    Ok(())
}
