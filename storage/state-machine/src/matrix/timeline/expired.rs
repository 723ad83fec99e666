//! Removes the state of a room that nobody needs once its retention has passed it: the events that others have replaced,
//! and the last traces of deleted users.

use serde_json::Value;

use super::words::is_marked_as_ended;
use super::{STATE_OVERHEAD_BYTES, Timeline};
use crate::access::bans;
use crate::access::event_ids::Point;
use crate::access::event_kinds::{CALL_MEMBER, MEMBER, POWER_LEVELS, SPACE_CHILD};
use crate::access::history::Membership;
use crate::access::level_text;
use crate::access::room_state::{self, StoredContent, TimelineRow, state_name};
use crate::accounts::retained::is_retained;
use crate::deletion::gone::is_user_gone;
use crate::engine::prelude::*;
use crate::matrix::users;

/// The types of state that clients remove by emptying it. Other empty state may be a marker of a program.
const REMOVED_IF_EMPTY: [&str; 6] = [
    SPACE_CHILD,
    "m.space.parent",
    "m.call.member",
    "m.rtc.member",
    CALL_MEMBER,
    "im.vector.modular.widgets",
];
/// The pass goes from old to new events, so an event usually has one before it. Of a longer chain, this many go at once.
const CHAIN_MAX: usize = 16;

/// What stays of a removed state, so that a sync with an old token learns of its end.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct EndedStateRow {
    sender: UserId,
    at_ms: u64,
    kind: String,
    state_key: String,
}

impl EndedStateRow {
    pub(crate) fn name(&self) -> String {
        state_name(&self.kind, &self.state_key)
    }

    pub(crate) fn into_event(self) -> TimelineRow {
        let content = if self.kind == MEMBER {
            r#"{"membership":"leave"}"#
        } else {
            "{}"
        };
        TimelineRow {
            sender: self.sender,
            at_ms: self.at_ms,
            kind: self.kind,
            content: StoredContent::Inline(content.to_owned()),
            state_key: Some(self.state_key),
            previous: None,
            redacts: None,
            redacted_by: None,
            transaction: None,
        }
    }
}

/// What can go, given that an event has expired.
pub(crate) enum Unused {
    /// Its state has ended, so it goes with all events before it.
    All,
    /// The events before it go. The first has this size.
    Earlier { bytes: usize },
}

fn membership(event: &TimelineRow) -> Option<Membership> {
    let content = (event.kind == MEMBER).then(|| room_state::parse(event.inline_content()))?;
    Membership::parse(content["membership"].as_str()?)
}

pub(crate) fn unused<V: View + ?Sized>(
    read: &Reader<'_, V>,
    at::Timeline { room, point }: at::Timeline,
    event: &TimelineRow,
) -> Result<Option<Unused>, Fatal> {
    let has_ended = match event.subject().filter(|_| event.kind == MEMBER) {
        // Undoing a deletion repeats an earlier event.
        Some(user) if is_retained(read, user)? || read.row(at::RetainedMember { room, user })?.is_some() => {
            return Ok(None);
        }
        Some(user) => membership(event) == Some(Membership::Leave) && is_user_gone(read, user)?,
        None => event.inline_content() == "{}" && REMOVED_IF_EMPTY.contains(&event.kind.as_str()),
    };
    if point >= read.require(at::MatrixRoom { room })?.trimmed_to {
        return Ok(None);
    }
    if (has_ended && room_state::is_current(read, room, point, event)?) || is_marked_as_ended(read, room, point, event)?
    {
        return Ok(Some(Unused::All));
    }
    let Some(point) = event.previous else { return Ok(None) };
    let previous = read.unrestricted().require(at::Timeline { room, point })?;
    // Who may see a leave or a ban depends on the event before it.
    let is_needed = match membership(event) {
        Some(Membership::Leave) => matches!(membership(&previous), Some(Membership::Invite | Membership::Ban)),
        Some(Membership::Ban) => true,
        _ => false,
    };
    let bytes = previous.inline_content().len();
    Ok((!is_needed).then_some(Unused::Earlier { bytes }))
}

/// Removes the events that [`unused`] names, or the first of them.
pub(crate) fn remove<V: View>(
    context: &mut Context<'_, V>,
    key: at::Timeline,
    mut event: TimelineRow,
) -> Result<(), Fatal> {
    let (room, Some(unused)) = (key.room, unused(&context.read(), key, &event)?) else {
        return Ok(());
    };
    let mut timeline = Timeline::require(context, room)?;
    // Clients expire the members of a call by themselves.
    let mut must_be_told = event.kind == MEMBER || !event.kind.ends_with(".member");
    for index in 0..CHAIN_MAX {
        let Some(point) = event.previous else { break };
        let earlier = timeline
            .context
            .read()
            .unrestricted()
            .require(at::Timeline { room, point })?;
        // In a native room, not all members may learn who was invited or banned.
        if index == 0 && timeline.row.is_native {
            must_be_told &= !matches!(membership(&earlier), Some(Membership::Invite | Membership::Ban));
        } else if index == 0 && membership(&earlier) == Some(Membership::Ban) {
            must_be_told &= !bans::are_private(&timeline.context.read(), true)?;
        }
        timeline.delete_event(point, &earlier)?;
        event.previous = earlier.previous;
    }
    if event.previous.is_some() || !matches!(unused, Unused::All) {
        // The content stays as it is, and so do the rows of power levels.
        context.put_invisible(key, &event);
        return Ok(());
    }
    timeline.delete_event(key.point, &event)?;
    if let Some(state_key) = timeline.current_key(key.point, &event)? {
        if event.kind != MEMBER {
            let bytes = STATE_OVERHEAD_BYTES + event.kind.len() + state_key.len() + event.inline_content().len();
            timeline.row.state_bytes = timeline.row.state_bytes.saturating_sub(bytes as u64);
            timeline.context.put_invisible(at::MatrixRoom { room }, &timeline.row);
        }
        let name = &state_name(&event.kind, state_key);
        context.delete_invisible(at::RoomState { room, name });
        if must_be_told {
            let ended = EndedStateRow {
                sender: event.sender,
                at_ms: event.at_ms,
                kind: event.kind.clone(),
                state_key: state_key.to_owned(),
            };
            context.put_invisible(at::EndedState { room, point: key.point }, &ended);
        }
    }
    Ok(())
}

impl<V: View> Timeline<'_, '_, V> {
    fn delete_event(&mut self, point: Point, event: &TimelineRow) -> Result<(), Fatal> {
        let room = self.room;
        self.context.delete_invisible(at::Timeline { room, point });
        self.context.delete_invisible(at::StateLog { room, point });
        self.release_files(point, event)
    }
}

/// Returns the ids of deleted users in the power levels of a Matrix room that has a retention.
pub(crate) fn unused_levels<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Vec<String>, Fatal> {
    let mut ids = Vec::new();
    if read.row(at::Forgetful { room })?.is_none() || !read.has_room(room)? {
        return Ok(ids);
    }
    let levels = level_text::current(read, room)?;
    for id in levels["users"].as_object().into_iter().flat_map(|users| users.keys()) {
        if let Some(user) = users::find(read, id)?
            && is_user_gone(read, user)?
        {
            ids.push(id.clone());
        }
    }
    Ok(ids)
}

pub(crate) fn remove_unused_levels<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    let ids = unused_levels(&context.read(), room)?;
    if ids.is_empty() {
        return Ok(());
    }
    let mut levels = Value::clone(&*level_text::current(&context.read(), room)?);
    if let Some(users) = levels["users"].as_object_mut() {
        ids.iter().for_each(|id| drop(users.remove(id)));
    }
    Timeline::require(context, room)?
        .put_state(POWER_LEVELS, "", &levels)
        .map(drop)
}
