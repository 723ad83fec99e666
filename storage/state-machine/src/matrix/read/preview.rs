//! What the caller may learn of rooms and of users without being in a room with them.

use serde_json::{Map, Value};

use super::{Event, PublicRoom, Snapshot};
use crate::access::event_kinds::{CREATE, SPACE_CHILD};
use crate::access::room_state::{RoomStateRow, state_content};
use crate::access::rooms::{allowing_rooms, may_preview};
use crate::accounts::blocks;
use crate::engine::prelude::*;
use crate::matrix::create;
use crate::matrix::users::{self, profile_fields};
use crate::moderation::reports::subjects::reportable_room;
use crate::policy::enforce;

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

    /// Returns the rooms whose members may join this one.
    #[doc(hidden)]
    pub fn allowing_rooms(&self, PublicRoom { room, .. }: &PublicRoom) -> Result<Vec<RoomId>, Fatal> {
        allowing_rooms(&self.read, *room)
    }

    /// Returns the native name of a room that the caller may report.
    #[doc(hidden)]
    pub fn reportable_room(&self, room: RoomId) -> Result<Option<String>, Fatal> {
        let Some(row) = self.read.row(at::Room { room })? else {
            return Ok(None);
        };
        Ok(reportable_room(&self.read, &self.who, &row.name)?.map(|_| row.name))
    }

    /// Returns the fields that [`Self::profile`] leaves out. A user whom the policy hides, or who is being deleted, has none.
    #[doc(hidden)]
    pub fn profile_fields(&self, id: &str) -> Result<Map<String, Value>, Fatal> {
        let read = &self.read;
        match users::find(read, id)? {
            Some(user)
                if read.row(at::User { user })?.is_some_and(|row| !row.is_deleting.0)
                    && enforce::may_find(read, &self.who, user)? =>
            {
                profile_fields::fields_of(read, user)
            }
            _ => Ok(Map::new()),
        }
    }

    /// Returns whether the policy lets the caller change their profile.
    #[doc(hidden)]
    pub fn may_change_profile(&self) -> bool {
        self.who.rights.profile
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
            Some(user) if !blocks::is_blocked_openly(&self.read, self.who.id, user)? => Ok(Some(user)),
            _ => Ok(None),
        }
    }
}
