//! Decides whether to refuse writes for lack of disk space.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use quorate_state_machine::Envelope;

use crate::peers::frame::MemberPoll;

/// Tracks whether this node, or too many voters, are low on disk space.
#[derive(Debug, Default)]
pub struct DiskGuard {
    pub(super) own_low: AtomicBool,
    /// How many bytes could be written, at the last check, before free space falls below the configured minimum.
    pub(super) spare: AtomicU64,
    /// Set on the leader when the voters with enough disk space are not a majority.
    majority_low: AtomicBool,
}

impl DiskGuard {
    pub fn is_low(&self) -> bool {
        self.own_low.load(Ordering::Relaxed)
    }

    /// Returns whether `bytes` can be written without free space falling below the configured minimum.
    pub fn has_room_for(&self, bytes: u64) -> bool {
        bytes <= self.spare.load(Ordering::Relaxed)
    }

    fn refuses_growth(&self) -> bool {
        self.is_low() || self.majority_low.load(Ordering::Relaxed)
    }

    /// Returns whether the leader must refuse this encoded command for lack of disk space, instead of proposing it.
    /// Commands that free space are always allowed.
    pub fn refuses(&self, command: &[u8]) -> bool {
        // Do not refuse a command that cannot be decoded. The state machine refuses it later, with a more precise
        // error.
        self.refuses_growth() && Envelope::decode(command).is_ok_and(|envelope| !envelope.command.traits().frees_space)
    }

    /// Records whether a majority of `voters` has enough disk space, according to the members' status replies in
    /// `member_poll`. Called on the leader.
    pub(crate) fn update_from_poll(&self, voters: &BTreeSet<u64>, member_poll: &MemberPoll) {
        // A voter that did not answer does not count as low on space. If a majority is unreachable, writes stop anyway.
        let is_low = |id: &&u64| matches!(member_poll.get(id), Some(Some(answer)) if answer.disk_low);
        let low = voters.iter().filter(is_low).count();
        self.set_majority(voters.len() - low <= voters.len() / 2);
    }

    /// Forgets what the other members reported about their disk space. Called on a node that is not the leader.
    pub(crate) fn clear_poll(&self) {
        self.set_majority(false);
    }

    fn set_majority(&self, low: bool) {
        if self.majority_low.swap(low, Ordering::Relaxed) != low {
            tracing::warn!(
                low,
                "the disk space status of the cluster has changed: writes are refused while low=true, which \
                 means that at least half of the voters have nearly full disks"
            );
        }
    }
}
