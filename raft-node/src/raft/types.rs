//! The types that openraft is configured with, and their conversions to and from the storage crate's types.

use std::fmt;

use bincode::{Decode, Encode};
use bytes::Bytes;
use openraft::impls::leader_id_adv::LeaderId;
use openraft::metrics::{RaftDataMetrics, RaftServerMetrics};
use openraft::type_config::alias::WatchReceiverOf;
use quorate_state_machine::Outcome;
use quorate_storage::log;

openraft::declare_raft_types!(
    /// Leader ids are openraft's advanced kind (term and node). They are stored on disk, so this cannot change.
    pub TypeConfig:
        D = Payload,
        R = Vec<Outcome>,
        NodeId = u64,
        Node = Member,
        AsyncRuntime = crate::raft::runtime::Runtime,
);

pub type LogId = openraft::LogId<LeaderId<u64, u64>>;
pub type Vote = openraft::Vote<LeaderId<u64, u64>>;
pub type Entry = openraft::Entry<LeaderId<u64, u64>, EntryPayload>;
pub type EntryPayload = openraft::EntryPayload<Payload, Membership>;
pub type Membership = openraft::Membership<u64, Member>;
pub type StoredMembership = openraft::StoredMembership<LeaderId<u64, u64>, Membership>;
/// A receiver of openraft's metrics about the leader, this node's vote and the membership.
pub type ServerMetrics = WatchReceiverOf<TypeConfig, RaftServerMetrics<TypeConfig>>;
/// A receiver of openraft's metrics about the progress of the log and of replication.
pub type DataMetrics = WatchReceiverOf<TypeConfig, RaftDataMetrics<TypeConfig>>;
pub type AppendRequest = openraft::raft::AppendEntriesRequest<TypeConfig>;

/// An encoded `PackedEntry`. It is encoded once, and the same bytes are written to the log, sent to peers and applied.
#[derive(Clone, PartialEq, Eq)]
pub struct Payload(pub Bytes);

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Payload({} bytes)", self.0.len())
    }
}

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// A node as recorded in the log's membership. Its node id and store id identify it. The addresses are only the last
/// ones reported for it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Member {
    pub peer_addr: String,
    pub client_url: String,
    /// The id of the node's data directory. A wiped or swapped disk has another store id and is refused.
    pub store_id: u128,
    /// For a learner, the voter that it replaces once it has caught up. Any later leader can then tell from the log how
    /// to finish the change.
    pub replaces: Option<u64>,
    /// Whether the node is a read replica, which stays a learner. Every other learner is meant to become a voter.
    pub is_replica: bool,
}

pub fn to_stored_log_id(id: LogId) -> log::LogId {
    log::LogId {
        term: id.leader_id.term,
        leader: id.leader_id.node_id,
        index: id.index,
    }
}

pub fn to_raft_log_id(id: log::LogId) -> LogId {
    LogId {
        leader_id: LeaderId {
            term: id.term,
            node_id: id.leader,
        },
        index: id.index,
    }
}

pub fn to_stored_vote(vote: Vote) -> log::Vote {
    log::Vote {
        term: vote.leader_id.term,
        leader: vote.leader_id.node_id,
        committed: vote.committed,
    }
}

pub fn to_raft_vote(vote: log::Vote) -> Vote {
    Vote {
        leader_id: LeaderId {
            term: vote.term,
            node_id: vote.leader,
        },
        committed: vote.committed,
    }
}
