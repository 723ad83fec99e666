//! Starts three `quorate` nodes, and drives them with the same code as `quorate bench`.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use quorate_bench::quorate::{
    Batches, Fixture, FixtureSpec, Http, HttpOptions, Locks, PageStart, Pages, Protocol, Reads, Sends, Sockets,
    Transport,
};
use quorate_client::{Client, Level, Options};
use quorate_torture::wait::Deadline;

use super::{Program, RunSettings, System, measure};
use crate::figures::Sample;
use crate::servers::{READY_WITHIN, Servers, free_ports};
use crate::workload::{BATCH, PAGE, SOCKETS, VALUE_BYTES, Workload};

/// The number of users. They are members of every room, and send the messages.
pub(crate) const MEMBERS: usize = 8;
/// The number of messages stored in each room for the read workloads.
pub(crate) const MESSAGES: u64 = 100;
/// The number of WebSockets that carry batches.
const BATCH_SOCKETS: usize = 8;
/// The deadline for requests that prepare a workload or read its writes back.
const STAGE_DEADLINE: Duration = Duration::from_secs(60);
/// How long an owner waits for the lock. It is just below the generator's time-out for an operation.
const LOCK_WAIT: Duration = Duration::from_secs(9);
/// The prefix of the tag that distinguishes one run's rooms and users from another's.
const PREFIX: &str = "compare";

pub(crate) struct Quorate {
    servers: Servers,
    leader: String,
    stage: Arc<Fixture>,
}

impl Quorate {
    pub(crate) async fn start(program: &Program, rooms: usize) -> Result<Self> {
        let mut servers = program.servers("quorate")?;
        let ports = free_ports(6)?;
        let ids = [1_usize, 2, 3];
        let client_addr = |id: usize| format!("127.0.0.1:{}", ports[id - 1]);
        let peer_addr = |id: usize| format!("127.0.0.1:{}", ports[id + 2]);
        let cluster = ids.map(|id| format!("{id}={}=http://{}", peer_addr(id), client_addr(id)));
        for id in ids {
            let name = format!("node-{id}");
            let args = [
                ("--id", id.to_string()),
                ("--data-dir", servers.path(&name).display().to_string()),
                ("--client-addr", client_addr(id)),
                ("--peer-addr", peer_addr(id)),
                ("--initial-cluster", cluster.join(",")),
            ];
            let args = args.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]);
            let args = ["serve".to_owned()].into_iter().chain(args).collect();
            servers.start(&name, program.binary(), args)?;
        }
        let urls = ids.map(|id| format!("http://{}", client_addr(id)));
        let leader = wait_ready(&servers, &urls).await?;
        let stage = Fixture::build(&client(&urls)?, stage_spec(rooms), |_| ()).await?;
        Ok(Self {
            servers,
            leader,
            stage: Arc::new(stage),
        })
    }

    /// Returns the client URL of the node that was the leader when all nodes became ready.
    pub(crate) fn leader(&self) -> &str {
        &self.leader
    }

    pub(crate) fn stage(&self) -> &Fixture {
        &self.stage
    }
}

#[async_trait(?Send)]
impl System for Quorate {
    async fn run_workload(&mut self, work: Workload, how: &RunSettings) -> Result<Sample> {
        let http = http(&self.leader, work.clients())?;
        let stage = self.stage.clone();
        let sockets = |count| Transport::Sockets(Arc::new(Sockets::new(&http, &stage, count)));
        let servers = &self.servers;
        match work {
            Workload::Write1024 => {
                let sends = Sends::new(sockets(SOCKETS), stage.clone(), false);
                measure(sends, work, how, servers).await
            }
            Workload::Batch8 | Workload::Batch16 => {
                let batches = Batches::new(Transport::Http(http), stage.clone(), false, BATCH);
                measure(batches, work, how, servers).await
            }
            Workload::Lock200 => {
                let locks = Locks::new(http, &stage, 1, work.clients(), Duration::ZERO, LOCK_WAIT)?;
                measure(locks, work, how, servers).await
            }
            Workload::BatchWs16 => {
                let batches = Batches::new(sockets(BATCH_SOCKETS), stage.clone(), false, BATCH);
                measure(batches, work, how, servers).await
            }
            Workload::Write1 | Workload::Write64 | Workload::Write256 | Workload::ReadOne | Workload::ReadPage => {
                over_http(work, how, http, stage, servers).await
            }
        }
    }
}

/// Runs a workload that consists of plain HTTP requests. Quorate and the bare handler share this code.
pub(super) async fn over_http(
    work: Workload,
    how: &RunSettings,
    http: Arc<Http>,
    stage: Arc<Fixture>,
    servers: &Servers,
) -> Result<Sample> {
    match work {
        Workload::Write1 | Workload::Write64 | Workload::Write256 => {
            measure(Sends::new(Transport::Http(http), stage, false), work, how, servers).await
        }
        Workload::ReadOne => measure(Reads::new(http, stage, Level::Linearizable), work, how, servers).await,
        Workload::ReadPage => {
            let pages = Pages::new(http, stage, Level::Linearizable, PageStart::Any, PAGE);
            measure(pages, work, how, servers).await
        }
        Workload::Write1024 | Workload::Lock200 | Workload::Batch8 | Workload::Batch16 | Workload::BatchWs16 => {
            bail!("{} is not a plain HTTP workload", work.title())
        }
    }
}

/// Returns an HTTP/1.1 transport that sends all requests to this node, with one connection per client.
pub(super) fn http(node: &str, clients: usize) -> Result<Arc<Http>> {
    let wiring = HttpOptions {
        nodes: vec![node.to_owned()],
        token: None,
        user: None,
        protocol: Protocol::Http1,
        connections: clients,
    };
    Ok(Arc::new(Http::new(&wiring)?))
}

/// Returns a client for preparing a workload and reading its writes back.
pub(super) fn client(urls: &[impl AsRef<str>]) -> Result<Client> {
    let options = Options {
        deadline: STAGE_DEADLINE,
        ..Options::default()
    };
    Ok(Client::new(urls, options)?)
}

pub(super) fn stage_spec(rooms: usize) -> FixtureSpec {
    FixtureSpec {
        prefix: PREFIX.to_owned(),
        rooms,
        members: MEMBERS,
        messages: MESSAGES,
        text_bytes: VALUE_BYTES,
    }
}

/// Waits until every node is ready, and returns the leader's URL.
async fn wait_ready(servers: &Servers, urls: &[String]) -> Result<String> {
    let deadline = Deadline::new("all nodes of Quorate are ready", READY_WITHIN);
    let probe = reqwest::Client::builder()
        .no_proxy()
        .timeout(Duration::from_secs(1))
        .build()?;
    'again: loop {
        servers.check()?;
        let mut leader = None;
        for url in urls {
            for (path, must) in [("readyz", true), ("leader", false)] {
                let answer = probe.get(format!("{url}/{path}")).send().await;
                let good = answer.as_ref().is_ok_and(|answer| answer.status().is_success());
                match (must, good) {
                    (true, false) => {
                        deadline.wait_or_fail(format!("{url}/{path}: {answer:?}")).await?;
                        continue 'again;
                    }
                    (false, true) => leader = Some(url.clone()),
                    _ => {}
                }
            }
        }
        match leader {
            Some(leader) => return Ok(leader),
            None => deadline.wait_or_fail("there is no leader").await?,
        }
    }
}

/// Returns the path of the `quorate` binary next to this program.
pub(crate) fn beside_this_program() -> Result<PathBuf> {
    let own = std::env::current_exe().context("failed to find this program's path")?;
    Ok(own.with_file_name("quorate"))
}
