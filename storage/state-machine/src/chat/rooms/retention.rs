//! The retention limits of a room. [`crate::moderation::retention`] removes the messages beyond them.

use crate::accounts::users::patch;
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::entity::Retention;

pub(crate) const HOUR_MS: u64 = 3_600_000;

/// The largest age limit that a room may have: a hundred years.
#[doc(hidden)]
pub const AGE_MS_MAX: u64 = 100 * 366 * 24 * HOUR_MS;

/// A change to a room's retention settings.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct RetentionPatch {
    pub age_ms: Patch<u64>,
    pub messages: Patch<u64>,
}

impl RetentionPatch {
    /// Applies the patch to `before`. Returns `None` if no limit remains.
    pub(crate) fn apply_to(self, before: Option<Retention>) -> Option<Retention> {
        let mut retention = before.unwrap_or_default();
        patch(&mut retention.age_ms, self.age_ms);
        patch(&mut retention.messages, self.messages);
        Some(retention).filter(|retention| *retention != Retention::default())
    }
}

pub fn check(retention: &RetentionPatch) -> Result<(), Rejection> {
    let bad = |detail: String| Err(Rejection::new(Code::BadRequest, detail));
    match (&retention.age_ms, &retention.messages) {
        (Patch::Keep, Patch::Keep) => {
            bad("`retention` must set `age_ms`, `messages` or both; set it to null to remove the limit".to_owned())
        }
        (Patch::Set(age), _) if !(HOUR_MS..=AGE_MS_MAX).contains(age) => bad(format!(
            "retention: age_ms must be between {HOUR_MS} (an hour) and {AGE_MS_MAX}"
        )),
        (_, Patch::Set(0)) => bad("retention: messages must be at least 1".to_owned()),
        _ => Ok(()),
    }
}

/// Marks a room that has a retention limit, so that the leader need not check all rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct RetentionIndexRow {}

/// Adds the room to the index of rooms with a retention limit, or removes it.
pub(crate) fn update_index<V: View>(context: &mut Context<'_, V>, room: RoomId, retention: Option<Retention>) {
    match retention {
        Some(_) => context.put(at::Forgetful { room }, &RetentionIndexRow {}),
        None => context.delete(at::Forgetful { room }),
    }
}
