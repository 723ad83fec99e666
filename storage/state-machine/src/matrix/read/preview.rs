//! What the caller may learn of rooms and of users without being in a room with them.

use super::{Event, PublicRoom, Snapshot};
use crate::access::bans;
use crate::access::event_kinds::SPACE_CHILD;
use crate::access::history::Membership;
use crate::access::room_state::RoomStateRow;
use crate::access::rooms::may_join_restricted;
use crate::accounts::blocks;
use crate::engine::prelude::*;
use crate::policy::enforce;

impl Snapshot<'_> {
    /// Returns a room that the caller is in, is invited to, may join or may read.
    pub fn preview(&self, room: RoomId) -> Result<Option<PublicRoom>, Fatal> {
        let (read, who) = (&self.read, &self.who);
        let Some(name) = read.row(at::Room { room })?.map(|row| row.name) else {
            return Ok(None);
        };
        let (found, preview) = (read.require(at::RoomName { name: &name })?, self.public_room(room)?);
        let own = self.membership(room)?.map(|own| own.membership);
        let is_public = who.rights.public_rooms && (found.is_open() || preview.is_world_readable);
        let may_join = may_join_restricted(read, who, &found)? && enforce::may_find_room(read, who, room, false)?;
        let is_shown = matches!(own, Some(Membership::Join | Membership::Invite))
            || ((is_public || may_join) && split_fatal(bans::check(read, who, &name, &found))?.is_ok());
        Ok(is_shown.then_some(preview))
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
