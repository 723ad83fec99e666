//! Widens a search to the listed public rooms that the caller has not joined.

use super::{GetReadableSeqs, ReadableSeqs, Scope};
use crate::access::stays::History;
use crate::chat::direct::GENERATED_NAMES;
use crate::engine::prelude::*;
use crate::entity::RoomKind;

/// The number of rooms, without direct ones, among which public rooms are looked for. Beyond it, a search is incomplete.
const ROOMS_MAX: usize = 50_000;

/// Like [`GetReadableSeqs`], and also returns whether the scope has all the rooms that were asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetWideScope {
    pub own: GetReadableSeqs,
    /// Whether to add the public rooms that the caller may read. It has no effect on the search of one room.
    pub with_public: bool,
}

impl TypedQuery for GetWideScope {
    type Answer = (Scope, ReadableSeqs, bool);

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.own.may_take_long()
    }

    fn check(&self) -> Result<(), Rejection> {
        self.own.check()
    }

    fn answer(&mut self, state @ QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (mut scope, mut readable) = self.own.answer(state)?;
        let is_wanted = self.with_public && self.own.0.room.is_none() && who.rights.public_rooms;
        let mut left = ROOMS_MAX;
        if is_wanted && let Some(rooms) = &mut scope.rooms {
            let all = KeyGroup::all::<at::RoomName>().range(read.space);
            let key = |name| at::RoomName { name }.encode(read.space);
            for keys in [all.start..key(GENERATED_NAMES.start), key(GENERATED_NAMES.end)..all.end] {
                let rows = read.map_rows(keys, false, left, |_, row: RoomNameRow| Ok(row))?;
                left -= rows.len();
                for found in rows
                    .iter()
                    .filter(|found| found.kind == RoomKind::Public && !found.is_unlisted.0)
                {
                    // Only the text of a refusal would need the room's name.
                    if split_fatal(read.check_room_access(who, "", found))?.is_ok() && rooms.insert(found.room) {
                        let history = History::of(read, who, found)?;
                        if !history.is_whole() {
                            readable.insert(found.room, history.seqs(Seq(1)..Seq(u64::MAX)));
                        }
                    }
                }
            }
        }
        Ok((scope, readable, left > 0))
    }
}
