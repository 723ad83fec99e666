//! Whether a room is encrypted. The fact is its `m.room.encryption` event, which only a Matrix room can have, and which
//! nobody can remove.

use crate::access::event_kinds::ENCRYPTION;
use crate::access::room_state::state_event;
use crate::engine::prelude::*;
use crate::engine::version::ONE_ROOM_MODEL;
use crate::policy;

/// Returns the revision of the room's encryption event. Below [`ONE_ROOM_MODEL`], no room of `/v1` counts as encrypted.
pub(crate) fn encrypted_at<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Option<Revision>, Fatal> {
    Ok(match state_event(read, room, ENCRYPTION, "")? {
        Some((point, _)) if read.version()? >= ONE_ROOM_MODEL => Some(point.rev),
        _ => None,
    })
}

pub(crate) fn is_encrypted<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<bool, Fatal> {
    Ok(encrypted_at(read, room)?.is_some())
}

/// Returns whether the room is encrypted, and the policy keeps all clear text out of such rooms.
pub(crate) fn refuses_clear_text<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<bool, Fatal> {
    Ok(policy::current(read)?.refuse_clear_text.0 && is_encrypted(read, room)?)
}

/// Returns whether the room refuses the texts of a hook or a scheduled message, whose maker may have known of the encryption.
pub(crate) fn shuts_out<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, was_known: bool) -> Result<bool, Fatal> {
    match was_known {
        true => refuses_clear_text(read, room),
        false => is_encrypted(read, room),
    }
}
