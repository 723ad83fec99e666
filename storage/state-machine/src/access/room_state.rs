//! The state events of rooms, and the Matrix ids by which they name users. Power levels and join rules are among them.

use serde_json::Value;

use crate::access::event_ids::Point;
use crate::access::event_kinds::{CREATE, MEMBER, ROOM_VERSION_11};
use crate::engine::prelude::*;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MatrixRow {
    pub(crate) server_name: String,
    /// The day of the newest `SentTransaction` row, on the replicated clock.
    pub(crate) transaction_day: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct MatrixUserRow {
    pub(crate) localpart: String,
    /// The size of the user's account data.
    pub(crate) data_bytes: u64,
    /// The revisions in which the user's keys last changed, and in which the user last signed another user's key.
    pub(crate) keys_rev: Revision,
    pub(crate) signed_rev: Revision,
    /// The revision in which the user's name, display name or avatar last changed.
    pub(crate) profile_rev: Since<6, Revision>,
    /// The rooms at which the user has knocked. Some of the knocks may have ended.
    pub(crate) knocks: Since<6, Vec<RoomId>>,
}

/// An event that is not a message.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct TimelineRow {
    pub(crate) sender: UserId,
    pub(crate) at_ms: u64,
    pub(crate) kind: String,
    pub(crate) content: StoredContent,
    /// For a member event, the user's number, so that erasing the user changes no key.
    pub(crate) state_key: Option<String>,
    /// The state event that this one replaced.
    pub(crate) previous: Option<Point>,
    pub(crate) redacts: Option<Point>,
    pub(crate) redacted_by: Option<Point>,
    pub(crate) transaction: Option<Transaction>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) enum StoredContent {
    /// A JSON object as text.
    Inline(String),
    /// The content is in a `Related` row, so that it is deleted with the message.
    Related(Seq, Relation),
}

/// How an event refers to a message. The numbers are part of keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Relation {
    Edit = 0,
    Annotation = 1,
    Other = 2,
}

/// The device that sent an event, and the id that it chose for the request.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Transaction {
    pub(crate) device: String,
    pub(crate) id: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomStateRow {
    pub(crate) event: Point,
}

/// Parses a content that `matrix/content.rs` has accepted. The result is always an object.
pub(crate) fn parse(text: &str) -> Value {
    Value::Object(serde_json::from_str(text).unwrap_or_default())
}

/// Returns the content of the current state event with an empty key, or an empty object.
pub(crate) fn state_content<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, kind: &str) -> Result<Value, Fatal> {
    let event = state_event(read, room, kind, "")?;
    Ok(parse(event.as_ref().map_or("{}", |(_, event)| event.inline_content())))
}

pub(crate) fn has_version_11<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<bool, Fatal> {
    Ok(state_content(read, room, CREATE)?["room_version"] == ROOM_VERSION_11)
}

/// Returns a current state event.
pub(crate) fn state_event<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    kind: &str,
    key: &str,
) -> Result<Option<(Point, TimelineRow)>, Fatal> {
    let name = &state_name(kind, key);
    let Some(RoomStateRow { event: point }) = read.row(at::RoomState { room, name })? else {
        return Ok(None);
    };
    Ok(Some((
        point,
        read.unrestricted().require(at::Timeline { room, point })?,
    )))
}

/// Returns whether the event at this point is part of the room's current state.
pub(crate) fn is_current<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    point: Point,
    event: &TimelineRow,
) -> Result<bool, Fatal> {
    let Some(key) = &event.state_key else { return Ok(false) };
    let name = &state_name(&event.kind, key);
    Ok(read
        .row(at::RoomState { room, name })?
        .is_some_and(|row| row.event == point))
}

/// Joins a type and a state key. Neither contains NUL.
pub(crate) fn state_name(kind: &str, key: &str) -> String {
    format!("{kind}\0{key}")
}

impl TimelineRow {
    /// Returns the user whom the state key names: by number for a member event, and by `@` and number for others.
    pub(crate) fn subject(&self) -> Option<UserId> {
        let key = self.state_key.as_deref()?;
        let number = if self.kind == MEMBER {
            key
        } else {
            key.strip_prefix('@')?
        };
        number.parse().ok().map(UserId)
    }

    /// Returns the message with which the event's content is deleted.
    pub(crate) fn message(&self) -> Option<Seq> {
        match self.content {
            StoredContent::Related(seq, _) => Some(seq),
            StoredContent::Inline(_) => None,
        }
    }

    /// Returns the content, unless it is in a `Related` row.
    pub(crate) fn inline_content(&self) -> &str {
        match &self.content {
            StoredContent::Inline(text) => text,
            StoredContent::Related(..) => "{}",
        }
    }
}

pub(crate) fn server_name<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<String, Fatal> {
    Ok(read.require(at::Matrix {})?.server_name)
}

/// Begins the local part of a user who was erased, or was deleted before Matrix was enabled. No name has a slash.
pub(crate) const DELETED: &str = "deleted/";

pub(crate) fn id_of<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<String, Fatal> {
    match read.row(at::MatrixUser { user })? {
        Some(row) => Ok(format!("@{}:{}", row.localpart, server_name(read)?)),
        None => anonymous_id(read, user),
    }
}

/// Returns the id that the user has after an erasure.
pub(crate) fn anonymous_id<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<String, Fatal> {
    Ok(format!("@{DELETED}{user}:{}", server_name(read)?))
}
