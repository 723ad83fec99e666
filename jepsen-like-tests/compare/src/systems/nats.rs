//! Starts three nats-server nodes, and drives a file-based JetStream stream with three replicas.

use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use async_nats::HeaderMap;
use async_nats::header::NATS_MESSAGE_ID;
use async_nats::jetstream::context::{PublishError, PublishErrorKind};
use async_nats::jetstream::stream::{Config, Info, StorageType};
use async_nats::jetstream::{self, Context};
use async_trait::async_trait;
use bytes::Bytes;
use futures::future::try_join_all;
use quorate_bench::quorate::{Texts, scatter};
use quorate_bench::{Call, Done, Fault, Target, VerifyError};
use quorate_torture::cluster::{NodeAddresses, unused_addresses};
use quorate_torture::wait::Deadline;

use super::measure::{CATCH_UP_WITHIN, measure};
use super::silent_leader::{REQUEST_TIMEOUT, pause_leader};
use super::{Program, RunSettings, System};
use crate::figures::{Outages, Sample};
use crate::servers::{READY_WITHIN, Servers};
use crate::workload::{VALUE_BYTES, Workload};

const STREAM: &str = "compare";
const REPLICAS: usize = 3;
/// The time-out of one attempt to create the stream. Attempts fail until the servers have found each other.
const MAKE_WITHIN: Duration = Duration::from_secs(2);
/// How often a new cluster is started, and how long each has to create the stream. About one new cluster of
/// nats-server 2.10 in twenty keeps answering "no suitable peers for placement", although all its servers are connected.
const START_ATTEMPTS: u32 = 3;
const START_WITHIN: Duration = Duration::from_secs(20);

/// When a server syncs its writes.
#[derive(Debug, Clone, Copy)]
pub(crate) enum SyncMode {
    /// Periodically.
    Default,
    /// Before it acknowledges a write.
    Always,
}

impl SyncMode {
    /// The first version in which `sync_interval: always` also covers the Raft log, from which followers acknowledge.
    /// The setting itself exists since 2.10.0.
    pub(crate) const ALWAYS_SINCE: &str = "2.10.23";

    /// Returns whether a server of this version can sync before every acknowledgement.
    pub(crate) fn supports_always(version: &str) -> bool {
        let numbers = |version: &str| {
            let mut numbers = version.split('.').map(|number| number.parse::<u32>().unwrap_or(0));
            [(); 3].map(|()| numbers.next().unwrap_or(0))
        };
        numbers(version) >= numbers(Self::ALWAYS_SINCE)
    }
}

pub(crate) struct Nats {
    servers: Servers,
    addresses: Vec<String>,
    /// The index of the server that leads the stream.
    leader: usize,
}

impl Nats {
    pub(crate) async fn start(program: &Program, sync: SyncMode) -> Result<Self> {
        for _ in 1..START_ATTEMPTS {
            match Self::start_once(program, sync).await {
                Ok(this) => return Ok(this),
                Err(error) => eprintln!("starting a new NATS cluster, because this one failed: {error:#}"),
            }
        }
        Self::start_once(program, sync).await
    }

    async fn start_once(program: &Program, sync: SyncMode) -> Result<Self> {
        let mut servers = program.servers("nats")?;
        let nodes = unused_addresses::<3>()?;
        let routes = nodes.map(|node| format!("nats://{}", node.peer));
        for (id, node) in nodes.into_iter().enumerate() {
            let name = format!("nats-{id}");
            let file = servers.path(&format!("{name}.conf"));
            let store = servers.path(&name);
            std::fs::write(&file, config(&name, node, &routes, &store, sync)?)?;
            let args = vec!["--config".to_owned(), file.display().to_string()];
            servers.start(&name, program.binary(), args)?;
        }
        let addresses: Vec<String> = nodes.iter().map(|node| node.client.to_string()).collect();
        let leader = make_stream(&servers, &addresses).await?;
        Ok(Self {
            servers,
            addresses,
            leader,
        })
    }
}

#[async_trait(?Send)]
impl System for Nats {
    async fn run_workload(&mut self, work: Workload, how: &RunSettings) -> Result<Sample> {
        if !work.is_single_write() {
            bail!("JetStream does not support {}", work.title());
        }
        let addresses = work.connections(&self.addresses, self.leader);
        let mut publishes = Publishes::connect(addresses, how.rooms).await?;
        publishes.keyed = work.is_chat();
        let stream = publishes.streams[0].clone();
        let catch_up = async { wait_leader(&self.servers, &stream, CATCH_UP_WITHIN).await.map(drop) };
        measure(publishes, work, how, &self.servers, catch_up).await
    }

    async fn pause_leader(&mut self, how: &RunSettings) -> Result<Outages> {
        // A client with a single connection would wait at a paused server until its pings fail, which takes minutes.
        let publishes = Publishes::connect(self.addresses.iter(), how.rooms).await?;
        let stream = publishes.streams[0].clone();
        let leader = async || wait_leader(&self.servers, &stream, READY_WITHIN).await;
        pause_leader(publishes, REQUEST_TIMEOUT, how, &self.servers, leader).await
    }
}

/// A workload that publishes messages, and waits for each acknowledgement.
struct Publishes {
    /// One context per connection.
    streams: Vec<Context>,
    subjects: Vec<String>,
    texts: Texts,
    /// Whether each message has an id, by which the stream drops repeats. Ids are unique only within one workload.
    keyed: bool,
}

impl Publishes {
    /// Opens one connection for each item of `addresses`.
    async fn connect(addresses: impl Iterator<Item = &String>, rooms: usize) -> Result<Self> {
        let clients = try_join_all(addresses.map(async_nats::connect)).await;
        let clients = clients.context("failed to connect to NATS")?;
        Ok(Self {
            streams: clients.into_iter().map(jetstream::new).collect(),
            subjects: (0..rooms).map(|room| format!("{STREAM}.r{room}")).collect(),
            texts: Texts::new(VALUE_BYTES),
            keyed: false,
        })
    }
}

impl Target for Publishes {
    /// The number that identifies the published text, and the sequence number that the stream gave it.
    type Receipt = (u64, u64);

    fn kinds(&self) -> &'static [&'static str] {
        &["publish"]
    }

    async fn perform(&self, call: Call) -> Result<Done<(u64, u64)>, Fault> {
        let stream = &self.streams[call.client % self.streams.len()];
        let subject = &self.subjects[(scatter(call.number) % self.subjects.len() as u64) as usize];
        let payload = Bytes::from(self.texts.text(call.number));
        let sent = if self.keyed {
            let mut headers = HeaderMap::new();
            headers.insert(
                NATS_MESSAGE_ID,
                format!("{:016x}{:016x}", scatter(call.number), call.number),
            );
            stream.publish_with_headers(subject.clone(), headers, payload).await
        } else {
            stream.publish(subject.clone(), payload).await
        };
        let acknowledged = sent
            .map_err(|error| fault(&error))?
            .await
            .map_err(|error| fault(&error))?;
        Ok(Done::one(Some((call.number, acknowledged.sequence))))
    }

    async fn read_back(&self, (number, sequence): &(u64, u64)) -> Result<(), VerifyError> {
        let unread = |error: &dyn std::fmt::Display| VerifyError::Unread(error.to_string());
        let stream = self.streams[0]
            .get_stream(STREAM)
            .await
            .map_err(|error| unread(&error))?;
        let found = stream
            .get_raw_message(*sequence)
            .await
            .map_err(|error| unread(&error))?;
        let text = String::from_utf8_lossy(&found.payload);
        match self.texts.is(&text, *number) {
            true => Ok(()),
            false => Err(VerifyError::Lie(format!(
                "message {sequence} was acknowledged as number {number:x}, and reads {:?}",
                text.chars().take(40).collect::<String>()
            ))),
        }
    }
}

fn fault(error: &PublishError) -> Fault {
    Fault::code(match error.kind() {
        PublishErrorKind::TimedOut => "timed_out",
        PublishErrorKind::BrokenPipe => "connection_lost",
        PublishErrorKind::MaxAckPending => "overloaded",
        _ => "refused",
    })
}

/// Returns a server's configuration file. All other settings keep their defaults.
fn config(name: &str, node: NodeAddresses, routes: &[String], store: &Path, sync: SyncMode) -> Result<String> {
    let mut text = String::new();
    writeln!(text, "server_name: {name}")?;
    writeln!(text, "listen: \"{}\"", node.client)?;
    let sync = match sync {
        SyncMode::Default => "",
        SyncMode::Always => ", sync_interval: always",
    };
    writeln!(
        text,
        "jetstream {{ store_dir: {:?}{sync} }}",
        store.display().to_string()
    )?;
    writeln!(text, "cluster {{")?;
    writeln!(text, "  name: {STREAM}")?;
    writeln!(text, "  listen: \"{}\"", node.peer)?;
    writeln!(text, "  routes: {routes:?}")?;
    writeln!(text, "}}")?;
    Ok(text)
}

/// Creates the stream, retrying until that succeeds. Returns the index of the server that leads it.
async fn make_stream(servers: &Servers, addresses: &[String]) -> Result<usize> {
    let deadline = Deadline::new("JetStream has a stream with three replicas", START_WITHIN);
    loop {
        servers.check()?;
        match tokio::time::timeout(MAKE_WITHIN, try_to_make_stream(addresses)).await {
            Ok(Ok(leader)) => return Ok(leader),
            Ok(Err(error)) => deadline.wait_or_fail(format!("{error:#}")).await?,
            Err(_) => deadline.wait_or_fail("no answer in time").await?,
        }
    }
}

async fn try_to_make_stream(addresses: &[String]) -> Result<usize> {
    let client = async_nats::connect(&addresses[0]).await?;
    let config = Config {
        name: STREAM.to_owned(),
        subjects: vec![format!("{STREAM}.>")],
        storage: StorageType::File,
        num_replicas: REPLICAS,
        ..Config::default()
    };
    let stream = jetstream::new(client).get_or_create_stream(config).await?;
    leader_if_current(&stream.get_info().await?)
}

/// Waits until all replicas have the leader's whole log, and returns the leader's index.
async fn wait_leader(servers: &Servers, context: &Context, within: Duration) -> Result<usize> {
    let deadline = Deadline::new("all replicas of the stream are up to date", within);
    loop {
        servers.check()?;
        let stream = context.get_stream(STREAM).await.map_err(anyhow::Error::from);
        match stream.and_then(|stream| leader_if_current(stream.cached_info())) {
            Ok(leader) => return Ok(leader),
            Err(error) => deadline.wait_or_fail(format!("{error:#}")).await?,
        }
    }
}

fn leader_if_current(info: &Info) -> Result<usize> {
    let cluster = info.cluster.as_ref().context("the stream is in no cluster")?;
    let replicas = cluster.replicas.iter();
    let current = replicas.filter(|replica| replica.current && replica.lag.unwrap_or(0) == 0);
    if current.count() + 1 != REPLICAS {
        bail!("not all replicas of the stream exist and are up to date yet");
    }
    let leader = cluster.leader.as_ref().context("the stream has no leader")?;
    let id = leader.strip_prefix("nats-").and_then(|id| id.parse().ok());
    id.filter(|id| *id < REPLICAS)
        .with_context(|| format!("the stream's leader has an unknown name: {leader}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_configuration_names_what_differs_and_nothing_else() {
        let routes = ["nats://127.0.0.1:3".to_owned(), "nats://127.0.0.1:4".to_owned()];
        let [client, peer] = [1, 3].map(|port| ([127, 0, 0, 1], port).into());
        let node = NodeAddresses { client, peer };
        let of = |sync| config("nats-0", node, &routes, Path::new("/var/tmp/a b"), sync).expect("writing succeeds");
        let expected = "server_name: nats-0\nlisten: \"127.0.0.1:1\"\njetstream { store_dir: \"/var/tmp/a b\" }\ncluster {\n  \
                        name: compare\n  listen: \"127.0.0.1:3\"\n  routes: [\"nats://127.0.0.1:3\", \"nats://127.0.0.1:4\"]\n}\n";
        assert_eq!(of(SyncMode::Default), expected);
        let expected = expected.replace("a b\"", "a b\", sync_interval: always");
        assert_eq!(of(SyncMode::Always), expected);
    }

    #[test]
    fn older_servers_cannot_sync_before_they_answer() {
        for (version, can) in [
            ("2.9.10", false),
            ("2.10.22", false),
            ("2.10.23", true),
            ("2.11.0-dev", true),
            ("3.0.0", true),
            ("1.12.0", false),
            ("dev", false),
        ] {
            assert_eq!(SyncMode::supports_always(version), can, "{version}");
        }
    }
}
