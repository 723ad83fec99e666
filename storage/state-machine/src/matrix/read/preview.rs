//! What the caller may learn of rooms and of users without being in a room with them.

use super::{Event, PublicRoom, Snapshot};
use crate::access::event_kinds::SPACE_CHILD;
use crate::access::room_state::RoomStateRow;
use crate::access::rooms::may_preview;
use crate::accounts::blocks;
use crate::engine::prelude::*;

impl Snapshot<'_> {
    /// Returns a room that the caller is in, is invited to, may join or may read.
    pub fn preview(&self, room: RoomId) -> Result<Option<PublicRoom>, Fatal> {
        let (read, who) = (&self.read, &self.who);
        let Some(name) = read.row(at::Room { room })?.map(|row| row.name) else {
            return Ok(None);
        };
        let (found, preview) = (read.require(at::RoomName { name: &name })?, self.public_room(room)?);
        Ok(may_preview(read, who, &name, &found, preview.is_world_readable)?.then_some(preview))
    }

    /// Returns the events that name the rooms in a space.
    pub fn children_of(&self, PublicRoom { room, .. }: &PublicRoom) -> Result<Vec<Event>, Fatal> {
        let (read, room) = (&self.read, *room);
        let [from, to] = ["\0", "\u{1}"].map(|end| {
            let name = &format!("{SPACE_CHILD}{end}");
            at::RoomState { room, name }.encode(read.space)
        });
        let points = read.map_rows(from..to, false, usize::MAX, |_, row: RoomStateRow| Ok(row.event))?;
        let event = |point| self.inline_event(room, point, read.unrestricted().require(at::Timeline { room, point })?);
        points.into_iter().map(event).collect()
    }

    /// Returns the user who has this id, if the caller may see their presence.
    pub fn find_watchable(&self, id: &str) -> Result<Option<UserId>, Fatal> {
        match self.find_user(id)? {
            Some(user) if !blocks::is_blocked(&self.read, self.who.id, user)? => Ok(Some(user)),
            _ => Ok(None),
        }
    }
}
