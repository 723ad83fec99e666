//! Removes what a user wrote from an event, and keeps what the room needs to work.

use serde_json::{Value, json};

use super::{STATE_OVERHEAD_BYTES, Timeline, redacted_content, store_event};
use crate::access::event_ids::Point;
use crate::access::event_kinds::*;
use crate::access::room_state::{self, Relation, StoredContent, TimelineRow, state_name};
use crate::chat::reactions;
use crate::engine::prelude::*;
use crate::engine::version::{MATRIX_ROOMS, PRUNING};
use crate::matrix::content;
use crate::matrix::mirror::matrix_name;
use crate::policy::enforce::has_strict_deletion;

/// The type of an event whose own type or state key has been erased.
const ERASED: &str = "quorate.erased";
/// The state key of such an event if it was current. No other event refers to it, so it can be pruned.
const ENDED: &str = "ended";

/// Returns the fields that must stay, if the event is a redaction or sets a rule, a member or a link of the room.
fn needed_fields(event: &TimelineRow) -> Option<&'static [&'static str]> {
    Some(match (event.kind.as_str(), event.state_key.as_deref()) {
        (REDACTION, None) => &[],
        (MEMBER, Some(_)) => &["membership", "displayname", "avatar_url", "is_direct"],
        (CREATE, Some("")) => &["creator", "room_version", "type", "predecessor", "m.federate"],
        (POWER_LEVELS, Some("")) => &[
            "ban",
            "events",
            "events_default",
            "invite",
            "kick",
            "notifications",
            "redact",
            "state_default",
            "users",
            "users_default",
        ],
        (JOIN_RULES, Some("")) => &["join_rule", "allow"],
        (HISTORY_VISIBILITY, Some("")) => &["history_visibility"],
        (GUEST_ACCESS, Some("")) => &["guest_access"],
        (ENCRYPTION, Some("")) => &["algorithm", "rotation_period_ms", "rotation_period_msgs"],
        (CANONICAL_ALIAS, Some("")) => &["alias", "alt_aliases"],
        (PINNED_EVENTS, Some("")) => &["pinned"],
        (RETENTION, Some("")) => &["max_lifetime", "min_lifetime"],
        (TOMBSTONE, Some("")) => &["replacement_room"],
        (SPACE_CHILD | "m.space.parent", Some(key)) if key.starts_with('!') => {
            &["via", "order", "suggested", "canonical"]
        }
        _ => return None,
    })
}

fn needed_content(event: &TimelineRow) -> Option<Value> {
    let (fields, content) = (needed_fields(event)?, room_state::parse(event.inline_content()));
    Some(
        fields
            .iter()
            .filter_map(|field| Some((*field, content.get(field)?.clone())))
            .collect(),
    )
}

/// Returns what a redaction leaves of an event, by the algorithm of the room's version.
pub(crate) fn kept_by_redaction<V: View>(
    read: &Reader<'_, V>,
    room: RoomId,
    event: &TimelineRow,
) -> Result<Value, Fatal> {
    let is_rule = [HISTORY_VISIBILITY, JOIN_RULES, POWER_LEVELS].contains(&event.kind.as_str())
        && read.version()? >= MATRIX_ROOMS;
    let Some(mut kept) = needed_content(event).filter(|_| is_rule) else {
        return Ok(redacted_content(event));
    };
    content::remove(&mut kept, &["notifications"]);
    if !room_state::has_version_11(read, room)? {
        content::remove(&mut kept, &["invite"]);
    }
    Ok(kept)
}

/// Returns whether the event's type and state key are from the specification, so that they hold no text of the sender.
fn has_standard_name(event: &TimelineRow) -> bool {
    let kind = event.kind.as_str();
    needed_fields(event).is_some()
        || match event.state_key.as_deref() {
            Some(key) => key.is_empty() && [NAME, TOPIC, AVATAR].contains(&kind),
            None => kind == REACTION || MESSAGES.contains(&kind),
        }
}

/// Returns whether the event has the mark [`ENDED`], or is a call's leave that was dropped. A client can send the same type
/// and key, but that state is listed.
pub(super) fn is_marked_as_ended<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    point: Point,
    event: &TimelineRow,
) -> Result<bool, Fatal> {
    let is_marked = event.kind == ERASED && event.state_key.as_deref() == Some(ENDED);
    let is_marked = is_marked || (event.kind == CALL_MEMBER && event.state_key.is_some());
    Ok(is_marked && read.row(at::StateLog { room, point })?.is_none())
}

impl<V: View> Timeline<'_, '_, V> {
    /// Removes all that the sender chose freely, also a custom type and state key. Returns the event as it is then.
    pub(crate) fn erase_words(&mut self, point: Point, event: TimelineRow) -> Result<TimelineRow, Fatal> {
        let room = self.room;
        let is_name = event.kind == NAME && self.current_key(point, &event)? == Some("");
        self.remove_words(point, event)?;
        if is_name && self.row.is_native {
            let name = json!({ "name": matrix_name(&self.context.read().room(room)?, true) });
            self.put_state(NAME, "", &name)?;
        }
        let mut event = self
            .context
            .read()
            .unrestricted()
            .require(at::Timeline { room, point })?;
        if !has_standard_name(&event) {
            self.erase_name(point, &mut event)?;
        }
        Ok(event)
    }

    /// Removes an event's type and state key, and takes it out of the current state. The calling code must store it.
    fn erase_name(&mut self, point: Point, event: &mut TimelineRow) -> Result<(), Fatal> {
        let room = self.room;
        let mut has_ended = is_marked_as_ended(&self.context.read(), room, point, event)?;
        if self.current_key(point, event)?.is_some() {
            has_ended = true;
            self.drop_state(point, event);
        }
        // It stays a state event, because a later one may refer to it.
        if let Some(key) = &mut event.state_key {
            let is_marked = has_ended && self.context.version >= PRUNING;
            *key = if is_marked { ENDED.to_owned() } else { String::new() };
            self.context.delete_invisible(at::StateLog { room, point });
        }
        ERASED.clone_into(&mut event.kind);
        Ok(())
    }

    /// Takes a current event out of the state. It stays in the timeline.
    pub(crate) fn drop_state(&mut self, point: Point, event: &TimelineRow) {
        let (room, key) = (self.room, event.state_key.as_deref().unwrap_or_default());
        let name = &state_name(&event.kind, key);
        self.context.delete_invisible(at::RoomState { room, name });
        self.context.delete_invisible(at::StateLog { room, point });
        let bytes = STATE_OVERHEAD_BYTES + event.kind.len() + key.len() + event.inline_content().len();
        self.row.state_bytes = self.row.state_bytes.saturating_sub(bytes as u64);
        self.store(Touched::Timeline { room });
    }

    /// Redacts an event unless it has a native form, which the native rules of a bulk redaction decide about.
    pub(crate) fn redact_in_bulk(&mut self, point: Point, event: TimelineRow) -> Result<(), Fatal> {
        let (read, room, user) = (self.context.read(), self.room, event.sender);
        let is_left = match event.content {
            StoredContent::Related(_, Relation::Edit) => true,
            StoredContent::Related(seq, Relation::Annotation) if event.kind == REACTION => {
                !reactions::keys_of(&read, at::Reacted { room, seq, user })?.is_empty()
            }
            _ => event.kind == NAME && self.current_key(point, &event)? == Some(""),
        };
        if is_left {
            Ok(())
        } else {
            self.remove_words(point, event)
        }
    }

    /// Removes the state that has ended with an expired event: the event has replaced it, redacted it, or is empty itself.
    /// Returns the size of the replaced content.
    pub(crate) fn expire_state(&mut self, point: Point, event: &TimelineRow) -> Result<usize, Fatal> {
        let (room, bytes) = (self.room, self.empty_replaced(event)?);
        let has_ended = event.state_key.is_some()
            && match event.redacted_by {
                Some(redaction) => redaction < self.row.trimmed_to,
                // A released program may use empty state as a marker.
                None => has_strict_deletion(&self.context.read())?,
            };
        let own = has_ended.then_some(point);
        for point in [event.previous, event.redacts, own].into_iter().flatten() {
            let key = at::Timeline { room, point };
            if let Some(mut ended) = self.context.read().unrestricted().row(key)?
                && ended.state_key.is_some()
                && ended.inline_content() == "{}"
                && !has_standard_name(&ended)
            {
                self.erase_name(point, &mut ended)?;
                store_event(self.context, key, &ended)?;
            }
        }
        Ok(bytes)
    }

    /// Removes the text of the state event that this one has replaced. Returns the size that it had.
    fn empty_replaced(&mut self, event: &TimelineRow) -> Result<usize, Fatal> {
        let (room, Some(point)) = (self.room, event.previous) else {
            return Ok(0);
        };
        let replaced = self
            .context
            .read()
            .unrestricted()
            .require(at::Timeline { room, point })?;
        let bytes = replaced.inline_content().len();
        self.empty_state(point, replaced)?;
        Ok(bytes)
    }

    /// Leaves only the fields of a state event that the room needs.
    pub(crate) fn empty_state(&mut self, point: Point, mut event: TimelineRow) -> Result<(), Fatal> {
        let needed = needed_content(&event).filter(|_| event.kind != MEMBER);
        let content = needed.unwrap_or_else(|| redacted_content(&event));
        self.replace_content(point, &mut event, &content)
    }

    fn remove_words(&mut self, point: Point, mut event: TimelineRow) -> Result<(), Fatal> {
        match needed_content(&event) {
            // A redaction would make clients drop fields that the server keeps.
            Some(content) => self.replace_content(point, &mut event, &content),
            None if event.redacted_by.is_some() => Ok(()),
            None => self.redact(point, event, &json!({})).map(drop),
        }
    }

    /// Changes an event without telling clients.
    pub(crate) fn replace_content(
        &mut self,
        point: Point,
        event: &mut TimelineRow,
        content: &Value,
    ) -> Result<(), Fatal> {
        let (room, text) = (self.room, content.to_string());
        if room_state::parse(event.inline_content()) == *content {
            return Ok(());
        }
        if let Some(key) = self.current_key(point, event)? {
            self.count_state(&event.kind, key, Some(event.inline_content()), &text);
        }
        if content.get("avatar_url").is_none() {
            self.release_files(point, event)?;
        }
        event.content = StoredContent::Inline(text);
        store_event(self.context, at::Timeline { room, point }, event)?;
        self.store(Touched::Timeline { room });
        Ok(())
    }
}
