//! The workloads of the comparison.

use clap::ValueEnum;
use quorate_bench::Load;
use serde::{Serialize, Serializer};

/// The size of each message or value.
pub(crate) const VALUE_BYTES: usize = 256;
/// Messages per batch.
pub(crate) const BATCH: u64 = 100;
/// Messages or values per page.
pub(crate) const PAGE: u32 = 50;
/// The number of WebSockets that carry the 1,024 sends in flight. It is also the maximum number of connections for the
/// other systems, which send many requests over one connection.
pub(crate) const SOCKETS: usize = 64;
/// The rate of [`Workload::WriteSteady`].
pub(crate) const STEADY_PER_SECOND: f64 = 1000.0;
/// The number of users in the chat workloads. Each of the 64 clients is another user.
pub(crate) const CHAT_USERS: usize = 64;

/// A workload. The variants are in running order. Batches leave the most background work, so only the sustained
/// workloads follow them. Those begin with the chat workloads, and each gets a new cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Workload {
    /// One client writes, one message or value at a time
    #[value(name = "write-1")]
    Write1,
    /// 1,000 writes are due each second, whether or not earlier ones have been answered
    #[value(name = "write-steady")]
    WriteSteady,
    /// 64 clients write, each one message or value at a time
    #[value(name = "write-64")]
    Write64,
    /// 256 clients write, each one message or value at a time
    #[value(name = "write-256")]
    Write256,
    /// 1,024 writes are in flight, over at most 64 connections
    #[value(name = "write-1024")]
    Write1024,
    /// 64 clients read one message or value, linearizably
    #[value(name = "read-one")]
    ReadOne,
    /// 64 clients read a page of 50, linearizably
    #[value(name = "read-page")]
    ReadPage,
    /// 200 owners compete for one lock, and each releases it at once
    #[value(name = "lock-200")]
    Lock200,
    /// The leader's process is paused while 200 writes a second are due
    #[value(name = "silent-leader")]
    SilentLeader,
    /// 8 clients write batches of 100 messages
    #[value(name = "batch-8")]
    Batch8,
    /// 16 clients write batches of 100 messages
    #[value(name = "batch-16")]
    Batch16,
    /// 16 batches of 100 messages are in flight over 8 WebSockets
    #[value(name = "batch-ws-16")]
    BatchWs16,
    /// The headline: 64 users write for a minute, with sessions and idempotency keys, at all nodes, beside readers
    #[value(name = "chat-64")]
    Chat64,
    /// Like chat-64, for ten minutes at a constant 70 % of its rate
    #[value(name = "chat-long")]
    ChatLong,
    /// 64 clients write for a minute
    #[value(name = "sustained-64")]
    Sustained64,
    /// 256 clients write for a minute
    #[value(name = "sustained-256")]
    Sustained256,
    /// The highest constant rate whose p99 stays below 50 ms for a minute: 90, 70, 50, 30 or 10 % of the top rate
    #[value(name = "sustained-rate")]
    SustainedRate,
    /// Five minutes at 70 % of the top rate, which is the higher of sustained-64 and sustained-256
    #[value(name = "sustained-long")]
    SustainedLong,
}

impl Workload {
    pub(crate) const ALL: [Workload; 18] = [
        Workload::Write1,
        Workload::WriteSteady,
        Workload::Write64,
        Workload::Write256,
        Workload::Write1024,
        Workload::ReadOne,
        Workload::ReadPage,
        Workload::Lock200,
        Workload::SilentLeader,
        Workload::Batch8,
        Workload::Batch16,
        Workload::BatchWs16,
        Workload::Chat64,
        Workload::ChatLong,
        Workload::Sustained64,
        Workload::Sustained256,
        Workload::SustainedRate,
        Workload::SustainedLong,
    ];

    /// Returns the name that the command line uses.
    pub(crate) fn name(self) -> String {
        let value = self.to_possible_value().expect("no work is hidden");
        value.get_name().to_owned()
    }

    /// Returns the name to show in tables.
    pub(crate) fn title(self) -> &'static str {
        match self {
            Workload::Write1 => "writes, 1 client",
            Workload::WriteSteady => "writes, 1,000 a second",
            Workload::Write64 => "writes, 64 clients",
            Workload::Write256 => "writes, 256 clients",
            Workload::Write1024 => "writes, 1,024 in flight",
            Workload::ReadOne => "reads of one, 64 clients",
            Workload::ReadPage => "reads of 50, 64 clients",
            Workload::Lock200 => "hand-overs of a lock, 200 owners",
            Workload::SilentLeader => "a silent leader",
            Workload::Batch8 => "batches of 100, 8 clients",
            Workload::Batch16 => "batches of 100, 16 clients",
            Workload::BatchWs16 => "batches of 100, 16 in flight on WebSockets",
            Workload::Chat64 => "chat, 64 users",
            Workload::ChatLong => "chat ten times as long, at 70 %",
            Workload::Sustained64 => "sustained, 64 clients",
            Workload::Sustained256 => "sustained, 256 clients",
            Workload::SustainedRate => "sustained, highest rate with p99 below 50 ms",
            Workload::SustainedLong => "sustained five times as long, at 70 %",
        }
    }

    /// Returns the maximum number of operations in flight.
    pub(crate) fn clients(self) -> usize {
        match self {
            Workload::Write1 => 1,
            Workload::SilentLeader => unreachable!("writes to a silent leader have no fixed number of clients"),
            Workload::WriteSteady
            | Workload::Write64
            | Workload::ReadOne
            | Workload::ReadPage
            | Workload::Chat64
            | Workload::Sustained64 => 64,
            Workload::Write256
            | Workload::ChatLong
            | Workload::Sustained256
            | Workload::SustainedRate
            | Workload::SustainedLong => 256,
            Workload::Write1024 => 1024,
            Workload::Lock200 => 200,
            Workload::Batch8 => 8,
            Workload::Batch16 | Workload::BatchWs16 => 16,
        }
    }

    /// `per_second` is for the workloads with a constant rate.
    pub(crate) fn load(self, per_second: f64) -> Load {
        match self {
            Workload::WriteSteady | Workload::ChatLong | Workload::SustainedRate | Workload::SustainedLong => {
                Load::Open {
                    per_second,
                    in_flight: self.clients(),
                }
            }
            _ => Load::Closed {
                clients: self.clients(),
            },
        }
    }

    /// Returns the nodes that get the requests: all in a chat workload, and otherwise the leader.
    pub(crate) fn nodes<T>(self, all: &[T], leader: usize) -> &[T] {
        if self.is_chat() { all } else { &all[leader..=leader] }
    }

    /// Returns the node of each connection, for a system that sends many requests over one connection.
    pub(crate) fn connections<T>(self, all: &[T], leader: usize) -> impl Iterator<Item = &T> {
        self.nodes(all, leader).iter().cycle().take(self.clients().min(SOCKETS))
    }

    /// Returns whether each request writes one message or value.
    pub(crate) fn is_single_write(self) -> bool {
        matches!(
            self,
            Workload::Write1 | Workload::WriteSteady | Workload::Write64 | Workload::Write256 | Workload::Write1024
        ) || self.is_sustained()
    }

    pub(crate) fn is_sustained(self) -> bool {
        self >= Workload::Chat64
    }

    /// Returns whether the workload uses a system as a chat in production does.
    pub(crate) fn is_chat(self) -> bool {
        matches!(self, Workload::Chat64 | Workload::ChatLong)
    }

    /// Returns whether the workload runs without being named by `--work`.
    pub(crate) fn is_default(self) -> bool {
        self.is_chat() || !self.is_sustained()
    }

    /// If the workload's rate is a share of a top rate, returns the workloads whose highest rate that is. The first one
    /// must run before it.
    pub(crate) fn top_rate_from(self) -> &'static [Workload] {
        match self {
            Workload::ChatLong => &[Workload::Chat64],
            Workload::SustainedRate | Workload::SustainedLong => &[Workload::Sustained256, Workload::Sustained64],
            _ => &[],
        }
    }

    /// Returns how many times longer than `--sustain` a sustained workload runs.
    pub(crate) fn times_as_long(self) -> u32 {
        match self {
            Workload::ChatLong => 10,
            Workload::SustainedLong => 5,
            _ => 1,
        }
    }

    pub(crate) fn is_read(self) -> bool {
        matches!(self, Workload::ReadOne | Workload::ReadPage)
    }

    pub(crate) fn is_batch(self) -> bool {
        matches!(self, Workload::Batch8 | Workload::Batch16 | Workload::BatchWs16)
    }
}

impl Serialize for Workload {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_chat_workloads_are_spread_over_all_nodes() {
        let at =
            |work: Workload| [0, 1, 2].map(|node| work.connections(&[0, 1, 2], 1).filter(|at| **at == node).count());
        assert_eq!(at(Workload::Chat64), [22, 21, 21]);
        assert_eq!(at(Workload::Sustained256), [0, 64, 0]);
        assert_eq!(at(Workload::Write1), [0, 1, 0]);
    }
}
