//! Erases the keys of removed reactions from the events of rooms. A key can be any short text, and a room's events are
//! kept for as long as the room.
//!
//! Nothing leads from a message to its events. So the leader reads all events before each
//! [erasure of the disks](crate::disk_erasure), which rewrites them all anyway.

use crate::access::content::decode_unrestricted;
use crate::accounts::erased::ERASED_NAME;
use crate::chat::reactions::is_in_use;
use crate::engine::prelude::*;
use crate::engine::rows::FeedRow;
use crate::engine::version::DISK_ERASURE;

/// The number of events that the leader reads for one step, and the number that one step changes.
const EVENTS_PER_STEP_MAX: usize = 256;
const CHANGES_PER_STEP_MAX: usize = 16;

/// Erases the key in each of these events, unless somebody reacts with it again. Root only: the leader proposes it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct EraseReactionKeys(Vec<(RoomId, Revision, u32)>);

impl Rules for EraseReactionKeys {
    const PROPERTIES: Properties = Properties::new(DISK_ERASURE, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_sweep()?;
        let mut is_changed = false;
        for (room, rev, index) in self.0 {
            let key = at::Feed { room, rev, index };
            if let Some(mut row) = context.read().unrestricted().row(key)?
                && erase_key(&context.read(), room, &mut row.body)?
            {
                context.put(key, &row);
                is_changed = true;
            }
        }
        if is_changed {
            context.touch(Touched::DiskErasure);
        }
        Ok(Applied::new(Changed))
    }
}

/// The leader's position in the events of all rooms. It is not stored, so a new leader starts again.
#[derive(Debug, Clone, Default)]
pub struct Scan {
    next: Vec<u8>,
    is_finished: bool,
}

impl Scan {
    pub fn is_finished(&self) -> bool {
        self.is_finished
    }

    /// Reads the next events, and returns the command for those that need a change.
    pub fn step<V: View + ?Sized>(&mut self, view: &V, space: SpaceId) -> Result<Option<EraseReactionKeys>, Fatal> {
        let (read, range) = (Reader { view, space }, KeyGroup::all::<at::Feed>().range(space));
        let rows = view.scan((&self.next).max(&range.start), &range.end, false, EVENTS_PER_STEP_MAX)?;
        self.is_finished = rows.is_empty();
        let mut events = Vec::new();
        for (key, value) in &rows {
            let at::Feed { room, rev, index } = RowKey::decode(key)?;
            if erase_key(&read, room, &mut decode_unrestricted::<FeedRow>(value)?.body)? {
                events.push((room, rev, index));
            }
            self.next = successor(key);
            if events.len() == CHANGES_PER_STEP_MAX {
                break;
            }
        }
        Ok((!events.is_empty()).then_some(EraseReactionKeys(events)))
    }
}

/// Replaces the key of a reaction that nobody uses any more, if it may be personal. Returns whether it did.
pub(crate) fn erase_key<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    event: &mut EventBody,
) -> Result<bool, Fatal> {
    match event {
        EventBody::Reaction { seq, key, .. } if may_be_personal(key) && !is_in_use(read, room, *seq, key)? => {
            ERASED_NAME.clone_into(key);
            Ok(true)
        }
        _ => Ok(false),
    }
}

/// Returns whether the key of a reaction can say something about a person. Emojis and single characters cannot, and
/// clients that were away need them to remove the reaction.
pub(crate) fn may_be_personal(key: &str) -> bool {
    // The blocks of symbols and pictures, and the characters that join and modify them. Fixed ranges give the same
    // result on all nodes, whichever version of Unicode they know.
    let is_emoji =
        |c: &char| matches!(c, '\u{200d}' | '\u{20e3}'..='\u{2bff}' | '\u{fe0f}' | '\u{1f000}'..='\u{1faff}');
    key != ERASED_NAME && key.chars().filter(|c| !is_emoji(c)).count() > 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_words_may_be_personal() {
        for key in [
            "x",
            "👍🏽",
            "🇩🇪",
            "❤\u{fe0f}\u{200d}🔥",
            "🤷\u{200d}♂\u{fe0f}",
            "1\u{fe0f}\u{20e3}",
        ] {
            assert!(!may_be_personal(key), "{key}");
        }
        assert!(["ok", "张三", "a🔥b"].into_iter().all(may_be_personal));
    }
}
