//! The paths and names of earlier releases, so that programs which use them still compile. Do not use them in new code.

#[doc(hidden)]
pub mod admin {}
#[doc(hidden)]
pub mod backups {
    pub use crate::backup::checkpoints::{release_expired_backups as give_up_backups, *};
}
#[doc(hidden)]
pub mod bootstrap {
    pub use crate::lifecycle::bootstrap::*;
}
#[doc(hidden)]
pub mod changes {
    pub use crate::cluster::reconfiguration::{drive_membership_changes as keep_membership, *};
}
#[doc(hidden)]
pub mod compaction {
    pub use crate::raft::compaction::{CompactionTrigger as Compaction, *};
}
#[doc(hidden)]
pub mod descriptors {
    pub use crate::lifecycle::descriptors::{raise_for_connections as make_room, *};
}
#[doc(hidden)]
pub mod expiry {
    pub use crate::leader::expiry::*;
}
#[doc(hidden)]
pub mod failover {
    pub use crate::cluster::failover::{InboundGuard as Linked, keep_connections_open as keep_ready, *};
}
#[doc(hidden)]
pub mod founding {
    pub use crate::lifecycle::bootstrap_from_state::{
        SeedNode as Founder, begin_new_epoch as begin_new_life, bootstrap_from_state as found, *,
    };
}
#[doc(hidden)]
pub mod gathering {
    pub use crate::raft::batching::{Batching as Gathering, *};
}
#[doc(hidden)]
pub mod join {
    pub use crate::cluster::join::*;
}
#[doc(hidden)]
pub mod journal {
    pub use crate::leader::journal::*;
}
#[doc(hidden)]
pub mod leadership {
    pub use crate::cluster::leadership::*;
}
#[doc(hidden)]
pub mod log_store {
    pub use crate::raft::log_store::*;
}
#[doc(hidden)]
pub mod membership {
    pub use crate::raft::membership::*;
}
#[doc(hidden)]
pub mod moves {
    pub use crate::cluster::address_change::{log_unreachable_peers as say_who_is_missing, *};
}
#[doc(hidden)]
pub mod newest_backups {
    pub use crate::backup::newest::{BackupGauges as Shown, NewestBackup as Newest, *};
}
#[doc(hidden)]
pub mod proposer {
    pub use crate::raft::proposer::*;
}
#[doc(hidden)]
pub mod quorum {
    pub use crate::raft::quorum::*;
}
#[doc(hidden)]
pub mod raft_config {
    pub use crate::raft::config::*;
}
#[doc(hidden)]
pub mod raising {}
#[doc(hidden)]
pub mod read_index {
    pub use crate::raft::read_index::*;
}
#[doc(hidden)]
pub mod recovery {
    pub use crate::lifecycle::recovery::*;
}
#[doc(hidden)]
pub mod round_trips {
    pub use crate::cluster::round_trips::*;
}
#[doc(hidden)]
pub mod runtime {
    pub use crate::raft::runtime::*;
}
#[doc(hidden)]
pub mod serve {
    pub use crate::lifecycle::serve::*;
}
#[doc(hidden)]
pub mod snapshots {
    pub use crate::raft::snapshots::*;
}
#[doc(hidden)]
pub mod start {
    pub use crate::lifecycle::start::*;
}
#[doc(hidden)]
pub mod state_hashes {
    pub use crate::cluster::state_hashes::*;
}
#[doc(hidden)]
pub mod state_machine {
    pub use crate::raft::state_machine::*;
}
#[doc(hidden)]
pub mod status {}
#[doc(hidden)]
pub mod supervisor {
    pub use crate::lifecycle::supervisor::*;
}
#[doc(hidden)]
pub mod survey {
    pub use crate::leader::member_poll::{poll_members_while_leading as survey_members, *};
}
#[doc(hidden)]
pub mod trust {
    pub use crate::cluster::trust::*;
}
#[doc(hidden)]
pub mod types {
    pub use crate::raft::types::*;
}
#[doc(hidden)]
pub mod verify {
    pub use crate::cluster::verify::{verify_periodically as verify_now_and_then, *};
}
#[doc(hidden)]
pub mod versions {
    pub use crate::cluster::versions::*;
}
#[doc(hidden)]
pub mod waits {
    pub use crate::leader::orphaned_waiters::{drop_orphaned_waiters_at_start as give_up_earlier_runs, *};
}
#[doc(hidden)]
pub mod watchers {
    pub use crate::raft::watchers::*;
}
#[doc(hidden)]
pub mod whispers {
    pub use crate::peers::gossip::{Gossip as Whispers, *};
}

// The names that earlier releases used in modules that still have the same path. Each of those modules re-exports its
// own old names from here.

pub(crate) mod peers_names {
    #[doc(hidden)]
    pub use crate::peers::MemberList as PeerBook;
    #[doc(hidden)]
    pub mod book {
        pub use crate::peers::member_list::{IdentityError as Stranger, MemberList as PeerBook, *};
    }
    #[doc(hidden)]
    pub mod followed {
        pub use crate::peers::follower_acks::{FollowerAcks as Followed, *};
    }
    #[doc(hidden)]
    pub mod refusals {
        pub use crate::peers::refusal_log::{RefusalLog as Refusals, *};
    }
}
pub(crate) mod clock_names {
    #[doc(hidden)]
    pub use crate::clock::WallClock as Wall;
}
pub(crate) mod archive_names {
    #[doc(hidden)]
    pub use crate::files::archive::{HEADER_BYTES as HEAD_BYTES, parse_header as parse_head};
}
pub(crate) mod metrics_names {
    #[doc(hidden)]
    pub use crate::metrics::AliasedGauge as Renamed;
}
pub(crate) mod append_stream_names {
    #[doc(hidden)]
    pub use crate::peers::append_stream::{AppendStream as Exchange, StreamError as Broken};
}
pub(crate) mod frame_names {
    #[doc(hidden)]
    pub use crate::peers::frame::{
        LostLeaderReply as LostAnswer, StatusReply as StatusAnswer, WireVoteRequest as VoteAsk,
        WireVoteResponse as VoteAnswer,
    };
}
pub(crate) mod handshake_names {
    #[doc(hidden)]
    pub use crate::peers::handshake::{
        HelloReply as Welcome, PeerInfo as Greeted, handshake_incoming as welcome, handshake_outgoing as greet,
    };
}
pub(crate) mod transport_names {
    #[doc(hidden)]
    pub use crate::peers::transport::SecuredLink as Opened;
}
pub(crate) mod tasks_names {
    #[doc(hidden)]
    pub use crate::tasks::{
        print_last_line as tell_last, run_blocking_io as run_blocking, spawn_critical as spawn_vital,
    };
}

// The methods of earlier releases, which have a fixed time-out. They are kept so that programs which use them still
// compile.

impl read_index::ReadIndex {
    #[doc(hidden)]
    pub fn start(round: read_index::Round, on_fatal: quorate_storage::FatalHook) -> Self {
        Self::spawn(round, read_index::ROUND_TIMEOUT, on_fatal)
    }
}

impl crate::peers::follower_acks::FollowerAcks {
    #[doc(hidden)]
    pub async fn by_majority(
        &self,
        since: crate::peers::follower_acks::Sent,
        this: u64,
        configs: impl Fn() -> Vec<std::collections::BTreeSet<u64>>,
    ) -> bool {
        self.wait_for_majority(since, this, read_index::ROUND_TIMEOUT, configs)
            .await
    }
}

// The old names of methods.

impl crate::peers::gossip::Gossip {
    #[doc(hidden)]
    pub fn tell(&self, message: bytes::Bytes) {
        self.send(message);
    }

    #[doc(hidden)]
    pub fn hear(&self, messages: Vec<crate::peers::frame::Blob>) {
        self.receive(messages);
    }
}

impl crate::peers::member_list::MemberList {
    #[doc(hidden)]
    pub fn news(&self) -> tokio::sync::watch::Receiver<u64> {
        self.subscribe_to_removals()
    }
}
