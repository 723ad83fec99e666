//! The systems that are compared: which workloads each supports, and what it guarantees for an acknowledged write.

use clap::ValueEnum;
use serde::Serialize;

use crate::workload::Workload;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum SystemKind {
    /// Three nodes of `quorate`
    Quorate,
    /// Like `quorate`, but with `--search off`. Runs only the batches and sustained-64
    QuorateNoSearch,
    /// A single axum process that syncs batches of writes to one file, and serves reads from memory
    Bare,
    /// Three nodes of etcd
    Etcd,
    /// Three nodes of nats-server, with a file-based stream that has three replicas
    Nats,
    /// Like `nats`, but syncs before acknowledging. Needs nats-server 2.10.23 or later
    NatsSync,
    /// A PostgreSQL primary and two synchronous standbys
    Postgres,
}

impl SystemKind {
    pub(crate) const ALL: [SystemKind; 7] = [
        SystemKind::Quorate,
        SystemKind::QuorateNoSearch,
        SystemKind::Bare,
        SystemKind::Etcd,
        SystemKind::Nats,
        SystemKind::NatsSync,
        SystemKind::Postgres,
    ];

    /// Returns the name to show in tables.
    pub(crate) fn title(self) -> &'static str {
        match self {
            SystemKind::Quorate => "Quorate",
            SystemKind::QuorateNoSearch => "Quorate without search",
            SystemKind::Bare => "bare handler",
            SystemKind::Etcd => "etcd",
            SystemKind::Nats => "JetStream",
            SystemKind::NatsSync => "synced JetStream",
            SystemKind::Postgres => "PostgreSQL",
        }
    }

    pub(crate) fn supports(self, work: Workload) -> bool {
        match self {
            SystemKind::Quorate => true,
            _ if matches!(work, Workload::ChatLong | Workload::SustainedLong) => false,
            SystemKind::Bare if work.is_chat() => false,
            SystemKind::QuorateNoSearch => work.is_batch() || work == Workload::Sustained64,
            SystemKind::Bare => (work.is_single_write() && work != Workload::Write1024) || work.is_read(),
            SystemKind::Etcd => !work.is_batch(),
            SystemKind::Postgres => work.is_single_write() || work.is_read(),
            SystemKind::Nats | SystemKind::NatsSync => work.is_single_write() || work == Workload::SilentLeader,
        }
    }

    /// Describes the client that writes while the leader is silent, or says why the system cannot replace a leader.
    pub(crate) fn failover(self) -> &'static str {
        match self {
            SystemKind::Quorate | SystemKind::QuorateNoSearch => {
                "quorate-client with default options, which finds the new leader and retries by itself"
            }
            SystemKind::Etcd | SystemKind::Nats | SystemKind::NatsSync => {
                "requests go to each node in turn, with a time-out of 500 ms"
            }
            SystemKind::Bare => "not measured: it has no replica",
            SystemKind::Postgres => "not measured: it has no failover of its own",
        }
    }

    /// Describes what the system guarantees when it acknowledges a write.
    pub(crate) fn guarantee(self) -> &'static str {
        match self {
            SystemKind::Quorate | SystemKind::QuorateNoSearch => {
                "synced (fdatasync) by 2 of 3 nodes; ordered in its room; reads are linearizable"
            }
            SystemKind::Bare => "synced (fdatasync) to one file of one process: no copy, no order, no rules",
            SystemKind::Etcd => "synced (fdatasync) by 2 of 3 nodes; reads are linearizable",
            SystemKind::Nats => "in the page cache of 2 of 3 nodes: synced every minute or two, not before the answer",
            SystemKind::NatsSync => "synced (fsync) by 2 of 3 nodes",
            SystemKind::Postgres => {
                "synced (fdatasync) by the primary and one of two standbys; reads trust that the primary still is it; nobody \
                 elects another"
            }
        }
    }

    /// Describes how the chat workloads differ from [`SystemKind::settings`], or returns `None` if the system runs none.
    pub(crate) fn chat(self) -> Option<&'static str> {
        Some(match self {
            SystemKind::Quorate => {
                "--auth on; 64 users, each with a session and a member of all rooms; a random idempotency key with each send; \
                 connections spread over all nodes; readers follow the rooms' streams at all nodes, in place of the feeds; every \
                 node indexes the texts"
            }
            SystemKind::Etcd => {
                "connections spread over all members; a put under a key that the client chose is safe to repeat; no accounts, \
                 readers or index"
            }
            SystemKind::Nats | SystemKind::NatsSync => {
                "connections spread over all servers; a Nats-Msg-Id with each message, by which the stream drops repeats; no \
                 accounts, readers or index"
            }
            SystemKind::Postgres => {
                "all connections to the primary, because standbys take no writes; each signs in with the same password; 64 senders; \
                 the primary key, which the client chose, refuses repeats; no readers or index of the texts"
            }
            SystemKind::QuorateNoSearch | SystemKind::Bare => return None,
        })
    }

    /// Describes how the system is configured and how the generator uses it.
    pub(crate) fn settings(self) -> &'static str {
        match self {
            SystemKind::Quorate => {
                "default settings; rooms with 8 members, who are the senders; all requests at the leader. Over HTTP/1.1 each \
                 client has a connection; 1,024 in flight are 16 on each of 64 WebSockets. Reads are of rooms whose first 100 \
                 messages were sent before. One more user has a feed open at each node"
            }
            SystemKind::QuorateNoSearch => "as Quorate, with --search off",
            SystemKind::Bare => {
                "axum on Tokio's multi-thread runtime with default threads, and the allocator of `quorate`; parses the same JSON, \
                 answers as many bytes with the same headers; reads return the bytes of Quorate's answers from memory"
            }
            SystemKind::Etcd => {
                "default settings; put of distinct keys, linearizable range of 1 and of 50 keys; all requests at the leader, by gRPC \
                 (tonic), each client with a connection, and at most 64 connections; locks by its lock service, each owner with a \
                 lease that was granted before"
            }
            SystemKind::Nats => {
                "default settings; one stream, 3 replicas, file storage; publish, and wait for its acknowledgement; all connections to \
                 the server that leads the stream, each client with one, and at most 64 (async-nats)"
            }
            SystemKind::NatsSync => "as JetStream, with sync_interval: always",
            SystemKind::Postgres => {
                "default settings, and synchronous_standby_names = 'ANY 1 (…)'; an INSERT of room, seq, sender and text for each \
                 message, a SELECT of 1 and of 50 by primary key, all prepared; all requests to the primary, each client with a \
                 connection, and at most 64 (tokio-postgres)"
            }
        }
    }
}
