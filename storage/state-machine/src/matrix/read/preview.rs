//! What the caller may learn of rooms and of users without being in a room with them.

use serde_json::Value;

use super::{Event, PublicRoom, Snapshot};
use crate::access::event_kinds::{CREATE, SPACE_CHILD};
use crate::access::room_state::{RoomStateRow, state_content};
use crate::access::rooms::may_preview;
use crate::accounts::blocks;
use crate::engine::prelude::*;
use crate::matrix::create;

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

    #[doc(hidden)]
    pub fn room_version(&self, PublicRoom { room, .. }: &PublicRoom) -> Result<Value, Fatal> {
        Ok(state_content(&self.read, *room, CREATE)?["room_version"].take())
    }

    /// Returns the versions that a new room may have.
    #[doc(hidden)]
    pub fn room_versions(&self) -> Result<&'static [&'static str], Fatal> {
        Ok(create::room_versions(self.read.version()?))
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
