//! Starts three etcd nodes with default settings, and drives their key-value store over gRPC.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use bytes::Bytes;
use futures::future::try_join_all;
use quorate_bench::quorate::{Texts, scatter};
use quorate_bench::{Call, Done, Fault, Target, VerifyError};
use quorate_torture::cluster::unused_addresses;
use quorate_torture::wait::Deadline;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

use super::etcd_locks::Locks;
use super::etcd_wire::{Put, Range, member_status, put, range};
use super::measure::{CATCH_UP_WITHIN, measure};
use super::silent_leader::{REQUEST_TIMEOUT, pause_leader};
use super::{Program, RunSettings, System};
use crate::figures::{Outages, Sample};
use crate::servers::{READY_WITHIN, Servers};
use crate::workload::{PAGE, VALUE_BYTES, Workload};

/// The number of values stored under each prefix for the read workloads. It matches Quorate's messages per room.
const VALUES: u64 = super::quorate::MESSAGES;
/// One in this many responses is compared with the stored values, as for the other systems.
const CHECKED: u64 = 16;

pub(crate) struct Etcd {
    servers: Servers,
    /// One connection to each member.
    members: Vec<Channel>,
    endpoints: Vec<Endpoint>,
    /// An index into `endpoints`.
    leader: usize,
    /// The number of workloads started so far. It gives each workload its own keys.
    works: u64,
}

impl Etcd {
    pub(crate) async fn start(program: &Program, rooms: usize) -> Result<Self> {
        let mut servers = program.servers("etcd")?;
        let addresses = unused_addresses::<3>()?;
        let ids = [0_usize, 1, 2];
        let client = |id: usize| addresses[id].url();
        let peer = |id: usize| format!("http://{}", addresses[id].peer);
        let cluster = ids.map(|id| format!("etcd-{id}={}", peer(id)));
        for id in ids {
            let name = format!("etcd-{id}");
            let data = servers.path(&name).display().to_string();
            let args = [
                ("name", name.clone()),
                ("data-dir", data),
                ("listen-client-urls", client(id)),
                ("advertise-client-urls", client(id)),
                ("listen-peer-urls", peer(id)),
                ("initial-advertise-peer-urls", peer(id)),
                ("initial-cluster", cluster.join(",")),
                ("initial-cluster-state", "new".to_owned()),
            ];
            let args = args.map(|(flag, value)| format!("--{flag}={value}"));
            servers.start(&name, program.binary(), args.into())?;
        }
        let mut endpoints = Vec::new();
        for id in ids {
            endpoints.push(Endpoint::from_shared(client(id))?.connect_timeout(Duration::from_secs(1)));
        }
        let members: Vec<Channel> = endpoints.iter().map(Endpoint::connect_lazy).collect();
        let leader = wait_leader(&servers, &members).await?;
        let this = Self {
            servers,
            members,
            endpoints,
            leader,
            works: 0,
        };
        this.fill(rooms).await?;
        this.catch_up().await?;
        Ok(this)
    }

    async fn connect(&self, work: Workload) -> Result<Vec<Channel>> {
        // Open all connections at once. Handshakes are short, and the workload uses this many connections anyway.
        let connections = work.connections(&self.endpoints, self.leader).map(Endpoint::connect);
        try_join_all(connections).await.context("failed to connect to etcd")
    }

    /// Waits until every member has applied all writes. A member does that before it answers a linearizable read.
    async fn catch_up(&self) -> Result<()> {
        let request = Range {
            key: read_key(0, 0),
            end: Bytes::new(),
            limit: 1,
        };
        let deadline = Deadline::new("all members of etcd have caught up", CATCH_UP_WITHIN);
        while let Err(status) = try_join_all(self.members.iter().map(|member| range(member, &request))).await {
            deadline.wait_or_fail(status).await?;
        }
        Ok(())
    }

    fn puts(&self, channels: Vec<Channel>, how: &RunSettings) -> Puts {
        Puts {
            channels,
            texts: Texts::new(VALUE_BYTES),
            rooms: how.rooms as u64,
            work: self.works,
        }
    }

    async fn fill(&self, rooms: usize) -> Result<()> {
        let channels = self.connect(Workload::Write64).await?;
        let texts = Texts::new(VALUE_BYTES);
        for room in 0..rooms {
            let (channels, texts) = (&channels, &texts);
            let puts = (0..VALUES).map(|index| async move {
                let request = Put {
                    key: read_key(room, index),
                    value: texts.text(index).into(),
                };
                put(&channels[index as usize % channels.len()], &request).await
            });
            try_join_all(puts).await?;
        }
        Ok(())
    }
}

#[async_trait(?Send)]
impl System for Etcd {
    async fn run_workload(&mut self, work: Workload, how: &RunSettings) -> Result<Sample> {
        let channels = self.connect(work).await?;
        self.works += 1;
        let (servers, catch_up) = (&self.servers, self.catch_up());
        match work {
            _ if work.is_single_write() => measure(self.puts(channels, how), work, how, servers, catch_up).await,
            Workload::ReadOne | Workload::ReadPage => {
                let gets = Gets {
                    channels,
                    texts: Texts::new(VALUE_BYTES),
                    rooms: how.rooms as u64,
                    count: if work == Workload::ReadOne { 1 } else { u64::from(PAGE) },
                };
                measure(gets, work, how, servers, catch_up).await
            }
            Workload::Lock200 => {
                let locks = Locks::new(channels, work.clients()).await?;
                measure(locks, work, how, servers, catch_up).await
            }
            _ => bail!("etcd does not support {}", work.title()),
        }
    }

    async fn pause_leader(&mut self, how: &RunSettings) -> Result<Outages> {
        self.works += 1;
        // etcd's own client also sends its requests to each member in turn.
        let puts = self.puts(self.members.clone(), how);
        let leader = async || wait_leader(&self.servers, &self.members).await;
        pause_leader(puts, REQUEST_TIMEOUT, how, &self.servers, leader).await
    }
}

/// A workload that puts values under new keys.
struct Puts {
    channels: Vec<Channel>,
    texts: Texts,
    rooms: u64,
    work: u64,
}

impl Puts {
    fn key(&self, number: u64) -> Bytes {
        format!("w{}/{}/{number:016x}", scatter(number) % self.rooms, self.work).into()
    }
}

impl Target for Puts {
    type Receipt = u64;

    fn kinds(&self) -> &'static [&'static str] {
        &["put"]
    }

    async fn perform(&self, call: Call) -> Result<Done<u64>, Fault> {
        let request = Put {
            key: self.key(call.number),
            value: self.texts.text(call.number).into(),
        };
        let channel = &self.channels[call.client % self.channels.len()];
        put(channel, &request).await.map_err(|status| fault(&status))?;
        Ok(Done::one(Some(call.number)))
    }

    async fn read_back(&self, number: &u64) -> Result<(), VerifyError> {
        let request = Range {
            key: self.key(*number),
            end: Bytes::new(),
            limit: 1,
        };
        let found = range(&self.channels[0], &request).await;
        let found = found.map_err(|status| VerifyError::Unread(status.to_string()))?;
        match &found[..] {
            [value] if holds(&self.texts, value, *number) => Ok(()),
            other => Err(VerifyError::Lie(format!(
                "key {number:x} was acknowledged, but a read returned {other:?}"
            ))),
        }
    }
}

/// A workload of linearizable reads of the stored values, either one value or a range.
struct Gets {
    channels: Vec<Channel>,
    texts: Texts,
    rooms: u64,
    count: u64,
}

impl Target for Gets {
    type Receipt = std::convert::Infallible;

    fn kinds(&self) -> &'static [&'static str] {
        &["get"]
    }

    async fn perform(&self, call: Call) -> Result<Done<Self::Receipt>, Fault> {
        let chance = scatter(call.number);
        let (room, first) = (chance % self.rooms, chance / self.rooms % (VALUES - self.count + 1));
        let room = usize::try_from(room).expect("there are few rooms");
        let request = Range {
            key: read_key(room, first),
            end: match self.count {
                1 => Bytes::new(),
                count => read_key(room, first + count),
            },
            limit: self.count,
        };
        let channel = &self.channels[call.client % self.channels.len()];
        let found = range(channel, &request).await.map_err(|status| fault(&status))?;
        if call.number.is_multiple_of(CHECKED) {
            let right = found.len() as u64 == self.count
                && (first..)
                    .zip(&found)
                    .all(|(index, value)| holds(&self.texts, value, index));
            if !right {
                let words = format!("{} values from {first} in {room}, expected {}", found.len(), self.count);
                return Err(Fault::Wrong(words));
            }
        }
        Ok(Done::one(None))
    }

    async fn read_back(&self, receipt: &Self::Receipt) -> Result<(), VerifyError> {
        match *receipt {}
    }
}

/// Returns the key of a stored value. Keys sort by `index`, so the key after the last can serve as a range's end.
fn read_key(room: usize, index: u64) -> Bytes {
    format!("r{room}/{index:016x}").into()
}

fn holds(texts: &Texts, value: &[u8], number: u64) -> bool {
    std::str::from_utf8(value).is_ok_and(|text| texts.is(text, number))
}

pub(super) fn fault(status: &Status) -> Fault {
    Fault::code(match status.code() {
        Code::ResourceExhausted => "resource_exhausted",
        Code::Unavailable => "unavailable",
        Code::DeadlineExceeded => "deadline_exceeded",
        _ => "refused",
    })
}

/// Waits until all members agree on a leader, and returns its index.
async fn wait_leader(servers: &Servers, members: &[Channel]) -> Result<usize> {
    let deadline = Deadline::new("etcd has a leader", READY_WITHIN);
    loop {
        servers.check()?;
        match leader(members).await {
            Ok(leader) => return Ok(leader),
            Err(error) => deadline.wait_or_fail(format!("{error:#}")).await?,
        }
    }
}

async fn leader(members: &[Channel]) -> Result<usize> {
    let mut known = Vec::new();
    let mut found = None;
    for (index, member) in members.iter().enumerate() {
        let answer = member_status(member).await?;
        if answer.leader == answer.member {
            found = Some(index);
        }
        known.push(answer.leader);
    }
    known.dedup();
    match (&known[..], found) {
        ([leader], Some(index)) if *leader != 0 => Ok(index),
        _ => bail!("the etcd members do not agree on one leader yet; they report these leaders: {known:?}"),
    }
}
