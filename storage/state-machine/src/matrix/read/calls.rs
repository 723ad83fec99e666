//! Who may be in a call, for the tokens and for the leader.

use super::Snapshot;
use crate::engine::prelude::*;
use crate::matrix::calls::levels::CallLevelsRow;
use crate::matrix::calls::members::{Clocks, EndCallMembers};
use crate::matrix::calls::{CallHolder, MATRIX_CALLS, check_may_call};
use crate::matrix::is_ready;

/// One read checks the calls of this many rooms.
const ROOMS_MAX: usize = 16;

#[doc(hidden)]
impl Snapshot<'_> {
    /// Refuses a caller who may not take part in the room's call.
    pub fn call_holder(&self, room: RoomId) -> Result<CallHolder, Stop> {
        let (needed, version) = (MATRIX_CALLS, self.read.version()?);
        if version < needed {
            return Err(Refusal::VersionTooLow { needed, version }.into());
        }
        check_may_call(&self.read, &self.who, room)?;
        Ok(CallHolder::of(&self.who))
    }

    /// Returns whether somebody who has got a token may still be in the call. Only root learns that.
    pub fn may_stay_in_call(&self, room: RoomId, holder: CallHolder) -> Result<bool, Fatal> {
        Ok(self.who.is_root() && holder.may_stay(&self.read, room, self.who.now_ms)?)
    }

    /// Checks some calls from this room on. Returns what must end, and the room at which to go on. Only root gets any.
    pub fn call_ends(&self, from: RoomId, wall_ms: u64) -> Result<(Vec<EndCallMembers>, Option<RoomId>), Fatal> {
        let (mut ends, now_ms) = (Vec::new(), self.who.now_ms);
        if !self.who.is_root() {
            return Ok((ends, None));
        }
        let [from, to] = [from, RoomId(u64::MAX)].map(|room| at::CallMembers { room });
        let mut calls = self.read.rows(from..to, false, ROOMS_MAX + 1)?.into_iter();
        for (key, row) in calls.by_ref().take(ROOMS_MAX) {
            ends.extend(row.next_end(&self.read, key.room, Clocks { now_ms, wall_ms })?);
        }
        Ok((ends, calls.next().map(|(key, _)| key.room)))
    }

    /// Returns whether some rooms may lack the level for calls, and can get it now.
    pub fn lacks_call_levels(&self) -> Result<bool, Fatal> {
        Ok(self.read.version()? >= MATRIX_CALLS
            && self.read.row(at::CallLevels {})? != Some(CallLevelsRow(None))
            && is_ready(&self.read)?)
    }
}
