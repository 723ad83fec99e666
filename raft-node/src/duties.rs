//! Starts a node's background tasks. The node cannot work without them, so a panic in one of them ends the process.

use std::sync::Arc;
use std::time::Duration;

use quorate_storage::log::LogStore;
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::StateStore;
use tokio::sync::watch;

use crate::backups::give_up_backups;
use crate::changes::keep_membership;
use crate::compaction::{LogBounds, keep_log_bounded};
use crate::config::{Config, InitialMember};
use crate::disk::{FreeBytes, OldestUnsynced, watch_hangs, watch_space};
use crate::expiry::sweep_expired;
use crate::failover::{keep_ready, watch_leader};
use crate::following::{follow_membership, follow_removals, watch_core};
use crate::forgetting::forget_what_is_to_go;
use crate::journal::{JournalBounds, keep_journal_bounded};
use crate::metrics::VerifyMetrics;
use crate::moves::say_who_is_missing;
use crate::node::NodeCore;
use crate::peer_notes;
use crate::refusal::end_when_refused;
use crate::reports::collect_reports_regularly;
use crate::snapshots::Snapshots;
use crate::start::OnClusterId;
use crate::state_machine::Removed;
use crate::survey::survey_members;
use crate::tasks::spawn_vital;
use crate::verify::verify_now_and_then;
use crate::waits::give_up_earlier_runs;
use crate::whispers::tell_the_others;

/// What the background tasks need in addition to the node itself.
pub(crate) struct Duties<L, S> {
    pub(crate) own: InitialMember,
    pub(crate) log: L,
    pub(crate) snapshots: Snapshots<S>,
    pub(crate) removed: watch::Receiver<Removed>,
    pub(crate) free_bytes: FreeBytes,
    pub(crate) oldest_unsynced: OldestUnsynced,
    pub(crate) on_cluster_id: OnClusterId,
    pub(crate) compared: VerifyMetrics,
    /// `None` if the stores are in memory.
    pub(crate) dir: Option<Arc<NodeDir>>,
}

impl<L: LogStore, S: StateStore> Duties<L, S> {
    pub(crate) fn begin(self, config: &Config, core: &Arc<NodeCore<S>>) {
        let node = || core.clone();
        let log_bounds = LogBounds {
            bytes_max: config.log_bytes_max,
            age_max: Duration::from_secs(config.log_age_max_s),
        };
        let journal_bounds = JournalBounds {
            age_max: Duration::from_secs(config.journal_age_max_s),
            changes_max: config.journal_changes_max,
        };
        let election_max = Duration::from_millis(config.election_timeout_max_ms);

        begin(
            core,
            "following the membership",
            follow_membership(node(), self.on_cluster_id),
        );
        begin(core, "following removals", follow_removals(node(), self.removed));
        begin(core, "collecting reports", collect_reports_regularly(node()));
        begin(
            core,
            "watching for a refusal",
            end_when_refused(node(), self.dir.clone()),
        );
        if let Some(dir) = self.dir {
            begin(core, "storing notes on peers", peer_notes::keep_stored(node(), dir));
        }
        begin(core, "keeping the membership", keep_membership(node(), self.own));
        begin(core, "looking for a leader", say_who_is_missing(node()));
        begin(core, "watching the leader", watch_leader(node()));
        if core.pool.transport.is_slow_to_open() {
            begin(core, "keeping connections ready", keep_ready(node()));
        }
        begin(
            core,
            "keeping the log bounded",
            keep_log_bounded(node(), self.log, self.snapshots, log_bounds),
        );
        begin(
            core,
            "watching the disk's space",
            watch_space(node(), self.free_bytes, config.disk_free_min),
        );
        begin(core, "polling the members", survey_members(node()));
        begin(core, "cleaning up expired items", sweep_expired(node()));
        begin(
            core,
            "keeping the journal bounded",
            keep_journal_bounded(node(), journal_bounds),
        );
        begin(core, "sending gossip", tell_the_others(node()));
        begin(core, "releasing old backups", give_up_backups(node()));
        begin(core, "enforcing retention", forget_what_is_to_go(node()));
        begin(
            core,
            "watching for a disk that hangs",
            watch_hangs(node(), self.oldest_unsynced, election_max),
        );
        if config.verify_interval_s > 0 {
            let every = Duration::from_secs(config.verify_interval_s);
            begin(
                core,
                "comparing the states",
                verify_now_and_then(node(), every, self.compared),
            );
        }
        tokio::spawn(give_up_earlier_runs(node()));
        tokio::spawn(watch_core(node()));
    }
}

fn begin<S: StateStore>(core: &NodeCore<S>, name: &'static str, duty: impl Future<Output = ()> + Send + 'static) {
    spawn_vital(name, core.on_fatal.clone(), duty);
}
