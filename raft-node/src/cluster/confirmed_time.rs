//! The time by which a node removes old data, and how the leader confirms it (docs/adr/0048-confirmed-time.md).

use std::time::Duration;

use quorate_state_machine::SpaceId;
use quorate_state_machine::engine::wall_clock::{ConfirmTime, confirmed_ms};
use quorate_storage::state::StateStore;

use super::clock_jumps::{JUMP_MS_MIN, Steadiness};
use super::time::OFFSET_MAX_MS;
use crate::node::NodeCore;

/// After a start, a smaller difference from the confirmed time is taken for an outage, and is not reported.
const REPORTED_AT_START_MS_MIN: u64 = 12 * 3_600_000;

impl<S: StateStore> NodeCore<S> {
    /// Returns the cluster's time, and whether it has run without a jump.
    pub(crate) fn observe_time(&self) -> (u64, Steadiness) {
        let wall_ms = self.time.now_ms();
        (wall_ms, self.time.jumps.observe(wall_ms))
    }

    fn confirmed_ms(&self, elapsed_ms: u64) -> Option<u64> {
        self.read_or_stop(|view| confirmed_ms(view, SpaceId::MAIN, elapsed_ms))?
    }

    /// Returns the time by which data may be removed for its age. It leaves out a forward jump that has not lasted.
    pub(crate) fn lasting_time_ms(&self) -> u64 {
        let (wall_ms, steadiness) = self.observe_time();
        let elapsed_ms = self.applied.borrow().estimated_ms();
        match steadiness {
            Steadiness::Steady => wall_ms,
            _ => self.confirmed_ms(elapsed_ms).map_or(wall_ms, |ms| ms.min(wall_ms)),
        }
    }

    /// Returns the size of a jump that does not count yet, and the time until it will. A jump to the confirmed time is a
    /// correction, and is left out.
    pub(crate) fn unconfirmed_jump(&self) -> Option<(i64, Duration)> {
        let (wall_ms, steadiness) = self.observe_time();
        let elapsed_ms = self.applied.borrow().estimated_ms();
        let ahead_ms = wall_ms.checked_signed_diff(self.confirmed_ms(elapsed_ms)?)?;
        match steadiness {
            Steadiness::Jumped { by_ms, wait } if ahead_ms.unsigned_abs() >= JUMP_MS_MIN => Some((by_ms, wait)),
            // A follower that has restarted may not know how long the leader has been idle.
            Steadiness::Unknown { wait } if self.leads() && ahead_ms.unsigned_abs() >= REPORTED_AT_START_MS_MIN => {
                Some((ahead_ms, wait))
            }
            _ => None,
        }
    }

    /// Returns whether an unconfirmed jump has happened while this process ran. An outage cannot explain that.
    pub(crate) fn has_seen_jump(&self) -> bool {
        matches!(self.observe_time().1, Steadiness::Jumped { .. }) && self.unconfirmed_jump().is_some()
    }

    /// Writes the time into the log, if it is steady and differs from the confirmed time. This node must be the leader.
    pub(crate) async fn confirm_time(&self) {
        let (wall_ms, steadiness) = self.observe_time();
        let applied_ms = self.applied.borrow().elapsed_ms;
        let confirmed_ms = self.confirmed_ms(self.clock.elapsed_ms(self.term(), applied_ms));
        if steadiness == Steadiness::Steady && confirmed_ms.is_some_and(|ms| ms.abs_diff(wall_ms) > OFFSET_MAX_MS) {
            // After a failure, the next check tries again.
            drop(self.propose_own(ConfirmTime { wall_ms }.into()).await);
        }
    }
}
