//! Starts three `quorate` nodes, and drives them with the same code as `quorate bench`.

use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use quorate_bench::quorate::{
    Batches, Fixture, FixtureSpec, Http, HttpOptions, Locks, PageStart, Pages, Protocol, Reads, Sends, Sockets, Texts,
    Transport, scatter,
};
use quorate_bench::{Call, Done, Fault, Target, VerifyError};
use quorate_client::wire::NewMessage;
use quorate_client::{Client, Level, Options};
use quorate_torture::cluster::{Serve, initial_member, unused_addresses};
use quorate_torture::wait::Deadline;

use super::measure::{CATCH_UP_WITHIN, measure};
use super::quorate_feeds::Feeds;
use super::silent_leader::pause_leader;
use super::{Program, RunSettings, System};
use crate::figures::{Outages, Sample};
use crate::servers::{READY_WITHIN, Servers, secret};
use crate::workload::{BATCH, CHAT_USERS, PAGE, SOCKETS, VALUE_BYTES, Workload};

/// The number of users, except in the chat workloads. They are members of every room, and send the messages.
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

/// How the nodes are set up. They index messages for search, unless the environment has `QUORATE_SEARCH=off`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Setup {
    /// Requests need a token, and each of [`CHAT_USERS`] users has a session. This is for the chat workloads.
    Accounts,
    /// Requests only name their user.
    Open,
    OpenWithoutSearch,
}

pub(crate) struct Quorate {
    servers: Servers,
    urls: [String; 3],
    /// An index into `urls`.
    leader: usize,
    stage: Arc<Fixture>,
}

impl Quorate {
    pub(crate) async fn start(program: &Program, rooms: usize, feed_rooms: usize, setup: Setup) -> Result<Self> {
        let mut servers = program.servers("quorate")?;
        let nodes = unused_addresses::<3>()?;
        let members: Vec<_> = (1..)
            .zip(nodes)
            .map(|(id, node)| initial_member(id, node.peer, &node.url()))
            .collect();
        let token_file = servers.path("root-token");
        let token = (setup == Setup::Accounts)
            .then(|| write_token(&token_file))
            .transpose()?;
        for (id, node) in (1..).zip(nodes) {
            let name = format!("node-{id}");
            let serve = Serve::new(id, &servers.path(&name), node).initial_cluster(&members);
            let serve = match setup {
                Setup::Accounts => serve
                    .flag("--auth", "on")
                    .flag("--root-token-file", token_file.display()),
                Setup::Open => serve,
                Setup::OpenWithoutSearch => serve.flag("--search", "off"),
            };
            servers.start(&name, program.binary(), serve.into_args())?;
        }
        let urls = nodes.map(|node| node.url());
        let leader = wait_ready(&servers, &urls).await?;
        let (root, mut wanted) = (client(&urls, token)?, stage_spec(rooms));
        let stage = if setup == Setup::Accounts {
            wanted.members = CHAT_USERS;
            Fixture::build(&root, wanted, |_| ()).await?.with_sessions().await?
        } else {
            Fixture::build(&root, wanted, |_| ()).await?
        };
        Feeds::create_reader(&stage, feed_rooms).await?;
        // The first workload must not pay for indexing the messages that were just stored.
        settle(&stage, &urls).await?;
        Ok(Self {
            servers,
            urls,
            leader,
            stage: Arc::new(stage),
        })
    }

    /// Returns the client URL of the node that was the leader when all nodes became ready.
    pub(crate) fn leader(&self) -> &str {
        &self.urls[self.leader]
    }

    pub(crate) fn stage(&self) -> &Fixture {
        &self.stage
    }

    /// Runs a chat workload, like `quorate bench send --sessions --keyed --subscribers N`.
    async fn chat(&self, work: Workload, how: &RunSettings, http: Arc<Http>) -> Result<Sample> {
        let sends = Sends::new(Transport::Http(http.clone()), self.stage.clone(), true);
        let readers = sends.readers(http, how.readers).await?;
        let mut errors_of_readers = None;
        let catch_up = async {
            errors_of_readers = Some(readers.finish().await);
            settle(&self.stage, &self.urls).await
        };
        let mut sample = measure(sends, work, how, &self.servers, catch_up).await?;
        sample
            .errors
            .extend(errors_of_readers.expect("the nodes have caught up"));
        Ok(sample)
    }
}

#[async_trait(?Send)]
impl System for Quorate {
    async fn run_workload(&mut self, work: Workload, how: &RunSettings) -> Result<Sample> {
        let http = http(work.nodes(&self.urls, self.leader), work.clients())?;
        if work.is_chat() {
            return self.chat(work, how, http).await;
        }
        let stage = self.stage.clone();
        let sockets = |count| Transport::Sockets(Arc::new(Sockets::new(&http, &stage, count)));
        let servers = &self.servers;
        let catch_up = Feeds::open(&self.stage, &self.urls).await?.catch_up();
        match work {
            Workload::Write1024 => {
                let sends = Sends::new(sockets(SOCKETS), stage.clone(), false);
                measure(sends, work, how, servers, catch_up).await
            }
            Workload::Batch8 | Workload::Batch16 => {
                let batches = Batches::new(Transport::Http(http), stage.clone(), false, BATCH);
                measure(batches, work, how, servers, catch_up).await
            }
            Workload::Lock200 => {
                let locks = Locks::new(http, &stage, 1, work.clients(), Duration::ZERO, LOCK_WAIT)?;
                measure(locks, work, how, servers, catch_up).await
            }
            Workload::BatchWs16 => {
                let batches = Batches::new(sockets(BATCH_SOCKETS), stage.clone(), false, BATCH);
                measure(batches, work, how, servers, catch_up).await
            }
            _ => over_http(work, how, http, stage, servers, catch_up).await,
        }
    }

    async fn pause_leader(&mut self, how: &RunSettings) -> Result<Outages> {
        let sends = ClientSends {
            client: Client::new(&self.urls, Options::default())?,
            stage: self.stage.clone(),
            texts: Texts::new(VALUE_BYTES),
        };
        let timeout = sends.client.options().deadline;
        let leader = async || wait_ready(&self.servers, &self.urls).await;
        let outages = pause_leader(sends, timeout, how, &self.servers, leader).await?;
        self.leader = wait_ready(&self.servers, &self.urls).await?;
        // The next workload must not pay for these writes.
        settle(&self.stage, &self.urls).await?;
        Ok(outages)
    }
}

/// Writes a new root token to a file that only this user can read, and returns the token.
fn write_token(file: &Path) -> Result<String> {
    let token = secret()?;
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file)?;
    file.write_all(token.as_bytes())?;
    Ok(token)
}

/// Waits until every node has applied and indexed all writes.
async fn settle(stage: &Fixture, urls: &[String]) -> Result<()> {
    let catch_up = async { Feeds::open(stage, urls).await?.catch_up().await };
    let caught_up = tokio::time::timeout(CATCH_UP_WITHIN, Box::pin(catch_up)).await;
    caught_up.with_context(|| format!("the nodes did not catch up within {CATCH_UP_WITHIN:?}"))?
}

/// A workload that sends messages through the client library, which fails over to another node by itself.
struct ClientSends {
    client: Client,
    stage: Arc<Fixture>,
    texts: Texts,
}

impl ClientSends {
    fn room(&self, number: u64) -> String {
        self.stage.room((scatter(number) % self.stage.rooms() as u64) as usize)
    }
}

impl Target for ClientSends {
    /// The number that identifies the text and the room, and the message's seq.
    type Receipt = (u64, u64);

    fn kinds(&self) -> &'static [&'static str] {
        &["send"]
    }

    async fn perform(&self, call: Call) -> Result<Done<(u64, u64)>, Fault> {
        let message = NewMessage {
            text: self.texts.text(call.number),
            ..NewMessage::default()
        };
        let sent = self.client.send(&self.room(call.number), &message).await;
        let sent = sent.map_err(|error| Fault::code(error.code().unwrap_or("no_answer").to_owned()))?;
        Ok(Done::one(Some((call.number, sent.seq))))
    }

    async fn read_back(&self, &(number, seq): &(u64, u64)) -> Result<(), VerifyError> {
        let room = self.room(number);
        match self.client.message(&room, seq, Level::Linearizable).await {
            Ok(found) if found.text == Some(self.texts.text(number)) => Ok(()),
            Err(error) if error.code() != Some("not_found") => Err(VerifyError::Unread(error.to_string())),
            _ => Err(VerifyError::Lie(format!(
                "message {seq} of {room} was acknowledged, but it is missing or has another text"
            ))),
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
    catch_up: impl Future<Output = Result<()>>,
) -> Result<Sample> {
    match work {
        _ if work.is_single_write() => {
            measure(
                Sends::new(Transport::Http(http), stage, false),
                work,
                how,
                servers,
                catch_up,
            )
            .await
        }
        Workload::ReadOne => {
            measure(
                Reads::new(http, stage, Level::Linearizable),
                work,
                how,
                servers,
                catch_up,
            )
            .await
        }
        Workload::ReadPage => {
            let pages = Pages::new(http, stage, Level::Linearizable, PageStart::Any, PAGE);
            measure(pages, work, how, servers, catch_up).await
        }
        _ => {
            bail!("{} is not a plain HTTP workload", work.title())
        }
    }
}

/// Returns an HTTP/1.1 transport that spreads the clients over these nodes, with one connection per client.
pub(super) fn http(nodes: &[String], clients: usize) -> Result<Arc<Http>> {
    let wiring = HttpOptions {
        nodes: nodes.to_vec(),
        token: None,
        user: None,
        protocol: Protocol::Http1,
        connections: clients,
    };
    Ok(Arc::new(Http::new(&wiring)?))
}

/// Returns a client for preparing a workload and reading its writes back.
pub(super) fn client(urls: &[impl AsRef<str>], token: Option<String>) -> Result<Client> {
    let options = Options {
        token,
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

/// Waits until every node is ready and exactly one says that it leads, and returns that node's index.
async fn wait_ready(servers: &Servers, urls: &[String]) -> Result<usize> {
    let deadline = Deadline::new("all nodes of Quorate are ready", READY_WITHIN);
    let probe = reqwest::Client::builder()
        .no_proxy()
        .timeout(Duration::from_secs(1))
        .build()?;
    'again: loop {
        servers.check()?;
        let mut leaders = Vec::new();
        for (index, url) in urls.iter().enumerate() {
            for (path, must) in [("readyz", true), ("leader", false)] {
                let answer = probe.get(format!("{url}/{path}")).send().await;
                let good = answer.as_ref().is_ok_and(|answer| answer.status().is_success());
                match (must, good) {
                    (true, false) => {
                        deadline.wait_or_fail(format!("{url}/{path}: {answer:?}")).await?;
                        continue 'again;
                    }
                    (false, true) => leaders.push(index),
                    _ => {}
                }
            }
        }
        match leaders[..] {
            [leader] => return Ok(leader),
            _ => {
                deadline
                    .wait_or_fail(format!("there are {} leaders", leaders.len()))
                    .await?
            }
        }
    }
}

/// Returns the path of the `quorate` binary next to this program.
pub(crate) fn beside_this_program() -> Result<PathBuf> {
    let own = std::env::current_exe().context("failed to find this program's path")?;
    Ok(own.with_file_name("quorate"))
}
