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
    pub use super::cluster::reconfiguration::{drive_membership_changes as keep_membership, *};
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
    pub use super::cluster::failover::{InboundGuard as Linked, keep_connections_open as keep_ready, *};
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
    pub use super::cluster::join::*;
}
#[doc(hidden)]
pub mod journal {
    pub use crate::leader::journal::*;
}
#[doc(hidden)]
pub mod leadership {
    pub use super::cluster::leadership::*;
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
    pub use super::cluster::address_change::{log_unreachable_peers as say_who_is_missing, *};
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
    pub use super::cluster::round_trips::*;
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
    pub use super::cluster::state_hashes::*;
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
    pub use super::cluster::trust::*;
}
#[doc(hidden)]
pub mod types {
    pub use crate::raft::types::*;
}
#[doc(hidden)]
pub mod verify {
    pub use super::cluster::verify::{verify_periodically as verify_now_and_then, *};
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

pub mod cluster {
    #[doc(inline)]
    pub use crate::consensus::round_trips;
    #[doc(inline)]
    pub use crate::consensus::state_machine::state_hashes;

    pub mod address_change {
        pub use super::super::with_core::log_unreachable_peers;
    }
    pub mod admin {}
    pub mod failover {
        pub use super::super::with_core::{keep_connections_open, watch_leader};
        pub use crate::consensus::failover::{Cause, Failover, Inbound, InboundGuard};
    }
    pub mod join {
        pub use crate::lifecycle::join::join;
    }
    pub mod leadership {
        pub use crate::consensus::leadership::LeaderContact;
    }
    pub mod reconfiguration {
        pub use super::super::with_core::drive_membership_changes;
        pub use crate::consensus::reconfiguration::{CANCELLED, Changes};
    }
    pub mod reports {}
    pub mod status {}
    pub mod trust {
        pub use crate::peers::client_urls::trust;
    }
    pub mod verify {
        pub use super::super::with_core::verify_periodically;
    }
    pub mod versions {
        pub use crate::versions::{Supported, Unsupported};
    }
}
pub mod disk {
    pub use super::with_core::{watch_hangs, watch_space};
    pub use crate::consensus::disk::{DiskGuard, FreeBytes, OldestUnsynced};
}

/// The tasks that earlier releases let a program start for a whole node. The node starts its own.
pub(crate) mod with_core {
    use std::sync::Arc;
    use std::time::Duration;

    use quorate_storage::log::LogStore;
    use quorate_storage::state::StateStore;
    use tokio_util::sync::CancellationToken;

    use crate::audit::{Audit, Output};
    use crate::config::InitialMember;
    use crate::consensus::compaction::LogBounds;
    use crate::consensus::disk::{self, FreeBytes, OldestUnsynced};
    use crate::consensus::failover;
    use crate::consensus::reconfiguration::address_change;
    use crate::consensus::snapshots::Snapshots;
    use crate::leader::comparisons::Comparisons;
    use crate::leader::expiry::Expiry;
    use crate::leader::journal::JournalBounds;
    use crate::leader::member_poll::PollMembers;
    use crate::leader::orphaned_waiters::drop_earlier_waiters;
    use crate::leader::run;
    use crate::metrics::VerifyMetrics;
    use crate::node::NodeCore;
    use crate::peers::handshake::Wiped;
    use crate::peers::transport::BoxListener;

    pub async fn release_expired_backups<S: StateStore>(core: Arc<NodeCore<S>>) {
        core.subjects.checkpoints.clone().release_expired().await;
    }

    pub async fn log_unreachable_peers<S: StateStore>(core: Arc<NodeCore<S>>) {
        address_change::log_unreachable_peers(core.subjects.consensus.clone()).await;
    }

    pub async fn keep_connections_open<S: StateStore>(core: Arc<NodeCore<S>>) {
        failover::keep_connections_open(core.pool.clone()).await;
    }

    pub async fn watch_leader<S: StateStore>(core: Arc<NodeCore<S>>) {
        failover::watch_leader(core.subjects.consensus.clone()).await;
    }

    pub async fn drive_membership_changes<S: StateStore>(core: Arc<NodeCore<S>>, own: InitialMember) {
        core.subjects.reconfiguration.clone().drive(own).await;
    }

    pub async fn verify_periodically<S: StateStore>(core: Arc<NodeCore<S>>, every: Duration, metrics: VerifyMetrics) {
        let verifier = core.subjects.verifier.clone();
        let task = Comparisons {
            verifier,
            every,
            metrics,
        };
        run(core.subjects.consensus.clone(), task).await;
    }

    pub async fn watch_space<S: StateStore>(core: Arc<NodeCore<S>>, free_bytes: FreeBytes, min: u64) {
        disk::watch_space(core.disk.clone(), core.compaction.clone(), free_bytes, min).await;
    }

    pub async fn watch_hangs<S: StateStore>(core: Arc<NodeCore<S>>, oldest: OldestUnsynced, election_max: Duration) {
        disk::watch_hangs(core.subjects.consensus.clone(), oldest, election_max).await;
    }

    pub async fn sweep_expired<S: StateStore>(core: Arc<NodeCore<S>>) {
        run(core.subjects.consensus.clone(), Expiry::default()).await;
    }

    pub async fn keep_journal_bounded<S: StateStore>(core: Arc<NodeCore<S>>, bounds: JournalBounds) {
        run(core.subjects.consensus.clone(), bounds).await;
    }

    pub async fn poll_members_while_leading<S: StateStore>(core: Arc<NodeCore<S>>) {
        let task = PollMembers::new(core.subjects.reconfiguration.clone());
        run(core.subjects.consensus.clone(), task).await;
    }

    pub async fn drop_orphaned_waiters_at_start<S: StateStore>(core: Arc<NodeCore<S>>) {
        drop_earlier_waiters(core.subjects.consensus.clone()).await;
    }

    pub async fn keep_log_bounded<S: StateStore, L: LogStore>(
        core: Arc<NodeCore<S>>,
        log: L,
        snapshots: Snapshots<S>,
        bounds: LogBounds,
    ) {
        let compactor = core.subjects.compactor.clone();
        compactor.keep_log_bounded(log, snapshots, bounds).await;
    }

    pub async fn serve<S: StateStore>(
        listener: BoxListener,
        core: Arc<NodeCore<S>>,
        shutdown: CancellationToken,
        wiped: impl Fn(Wiped) + Send + Sync + Clone + 'static,
    ) {
        crate::peers::server::accept(listener, core, shutdown, wiped).await;
    }

    impl Audit {
        pub fn start<S: StateStore>(core: Arc<NodeCore<S>>, output: Option<Output>) -> Self {
            Self::spawn(core.subjects.consensus.clone(), output)
        }
    }
}

// The names that earlier releases used in modules that still have the same path. Each of those modules re-exports its
// own old names from here.

pub(crate) mod raft_names {
    #[doc(inline)]
    pub use crate::consensus::adapters::{config, log_store};
    #[doc(inline)]
    pub use crate::consensus::proposer;
    #[doc(inline)]
    pub use crate::consensus::reads::read_index;
    #[doc(inline)]
    pub use crate::consensus::state_machine::watchers;
    pub mod compaction {
        pub use super::super::with_core::keep_log_bounded;
        pub use crate::consensus::compaction::{CompactionTrigger, LogBounds};
    }
    pub mod snapshots {
        pub use crate::consensus::snapshots::{Snapshot, SnapshotFiles, SnapshotMeta, Snapshots};
    }
    pub mod state_machine {
        pub use crate::consensus::state_machine::{AppliedState, Machine, Raft, Removed};
    }
}
pub(crate) mod peers_names {
    #[doc(inline)]
    pub use crate::consensus::adapters::network;
    pub mod snapshot {
        pub use crate::consensus::snapshots::receiver::Receiver;
        pub use crate::consensus::snapshots::sender::{SendError, send};
        pub use crate::peers::transfers::Transfers;
    }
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
