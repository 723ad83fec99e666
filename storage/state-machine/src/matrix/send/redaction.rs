//! Redactions. Redacting an edit or a reaction also undoes its native form.

use serde_json::{Value, json};

use super::{html, state};
use crate::access::event_ids::Point;
use crate::access::event_kinds::{
    CREATE, ENCRYPTION, HISTORY_VISIBILITY, JOIN_RULES, NAME, POWER_LEVELS, RETENTION, TOMBSTONE,
};
use crate::access::level_rows::Levels;
use crate::access::levels::{self, Power};
use crate::access::roles::RoomAccess;
use crate::access::room_state::{self, Relation, StoredContent, TimelineRow, Transaction, parse, state_event};
use crate::access::stays::History;
use crate::chat::edits::{self, RedactMessage};
use crate::chat::messages::forwards;
use crate::chat::messages::{earlier_texts, formatting};
use crate::chat::reactions;
use crate::chat::rooms::{listing, topic};
use crate::engine::prelude::*;
use crate::engine::version::{FORMATTING, MATRIX_ROOMS, UNCOPIED_TEXTS};
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::create::upgrade;
use crate::matrix::timeline::{Timeline, kept_by_redaction, related_key};
use crate::matrix::{NativeRoom, messages, run_native};
use crate::policy::quota;

/// The maximum size of a redaction's content. A redaction is never refused for a quota, so it must be small.
const CONTENT_BYTES_MAX: usize = 2 << 10;

pub(super) fn send<V: View>(
    context: &mut Context<'_, V>,
    room: &NativeRoom,
    target: Point,
    content: &Value,
    transaction: Option<Transaction>,
) -> Result<Point, Stop> {
    let (read, who, id) = (context.read(), &context.caller, room.found.room);
    MatrixRefusal::InvalidValue.unless(content.to_string().len() <= CONTENT_BYTES_MAX)?;
    MatrixRefusal::NoEvent.unless(History::of(&read, who, &room.found)?.has_revision(target.rev))?;
    let access = RoomAccess::of(&read, who, &room.name, &room.found)?;
    if let Some((seq, row)) = messages::at_point(&read.unrestricted(), id, target)? {
        access.check_redact(row.sender == who.id)?;
        let parts = messages::part_count(&row, read.unrestricted().row(at::Original { room: id, seq })?.as_ref())?;
        match row.text {
            Some(_) => drop(run_native(
                context,
                RedactMessage {
                    room: room.name.clone(),
                    seq,
                },
            )?),
            None => quota::charge_messages(context, 1, 0)?,
        }
        let mut timeline = Timeline::require(context, id)?.with_transaction(transaction);
        let redaction = timeline.add_redaction(target, content)?;
        for part in (0..parts)
            .map(|part| Point::of_message(target.rev, seq, part))
            .filter(|part| *part != target)
        {
            timeline.add_redaction(part, &json!({}))?;
        }
        return Ok(redaction);
    }

    let event = read
        .unrestricted()
        .row(at::Timeline {
            room: id,
            point: target,
        })?
        .ok_or(MatrixRefusal::NoEvent)?;
    access.check_redact(event.sender == who.id)?;
    if event.state_key.is_some() {
        redact_rule(context, room, target, &event)?;
    }
    let read = context.read();
    match event.content {
        // Without this, redactions of redactions would be an unlimited way to write.
        _ if event.redacts.is_some() || event.redacted_by.is_some() => quota::charge_messages(context, 1, 0)?,
        StoredContent::Related(seq, Relation::Edit) => undo_edit(context, id, seq, target)?,
        StoredContent::Related(seq, Relation::Annotation) => {
            let user = event.sender;
            let own = read.row(at::Annotations { room: id, seq, user })?.unwrap_or_default();
            if let Some((key, _)) = own.0.into_iter().find(|(_, point)| *point == target) {
                reactions::set(context, at::Reacted { room: id, seq, user }, key, false)?;
            }
        }
        _ if state_event(&read, id, NAME, "")?.is_some_and(|(current, _)| current == target) => {
            state::set_title(context, room, None)?;
        }
        _ => {}
    }
    let is_levels = room.found.is_matrix.0 && event.kind == POWER_LEVELS;
    let rights = |read: Reader<'_, _>| {
        is_levels
            .then(|| Levels::of(&read, id).map(|it| it.members_may()))
            .transpose()
    };
    let (rights_before, redacted_topic) = (rights(context.read())?, topic::in_event(&event));
    let mut timeline = Timeline::require(context, id)?.with_transaction(transaction);
    let redaction = timeline.redact(target, event, content)?;
    topic::follow_redaction(context, id, &redacted_topic)?;
    if rights(context.read())? != rights_before {
        listing::report_matrix_change(context, id)?;
    }
    Ok(redaction)
}

/// A redaction that changes a rule of the room needs the right to change that rule.
fn redact_rule<V: View>(
    context: &mut Context<'_, V>,
    room: &NativeRoom,
    point: Point,
    event: &TimelineRow,
) -> Result<(), Stop> {
    let (read, who, id, kind) = (context.read(), &context.caller, room.found.room, event.kind.as_str());
    // Some clients would stop encrypting.
    MatrixRefusal::FixedState.unless(![CREATE, ENCRYPTION].contains(&kind))?;
    if context.version < MATRIX_ROOMS {
        return MatrixRefusal::FixedState.unless(![HISTORY_VISIBILITY, JOIN_RULES, POWER_LEVELS].contains(&kind));
    }
    if state_event(&read, id, kind, "")?.is_none_or(|(current, _)| current != point) {
        return Ok(());
    }
    let (before, after) = (parse(event.inline_content()), kept_by_redaction(&read, id, event)?);
    let age_ms = read.room(id)?.retention.0.and_then(|retention| retention.age_ms);
    match kind {
        POWER_LEVELS if levels::redactable(&before) != levels::redactable(&after) => {
            MatrixRefusal::FixedInNativeRoom.unless(room.found.is_matrix.0)?;
            let (power, own_id) = (Power::of(&read, who, &room.found)?, room_state::id_of(&read, who.id)?);
            MatrixRefusal::LevelTooLow
                .unless(power.may_set_state(&read, kind)? && power.may_replace_levels(&own_id, &before, &after))
        }
        TOMBSTONE if room.found.is_matrix.0 => {
            MatrixRefusal::LevelTooLow.unless(Power::of(&read, who, &room.found)?.may_set_state(&read, kind)?)?;
            upgrade::follow_tombstone(context, &room.found, &after)
        }
        RETENTION if age_ms.is_some_and(|age_ms| before["max_lifetime"] == age_ms) => {
            state::set_retention(context, room, &after)
        }
        _ => Ok(()),
    }
}

/// Removes from a restored event what it has lost in a `later` state. Native reactions must have been compared before.
pub(crate) fn repeat<V: View>(
    context: &mut Context<'_, V>,
    key: at::Timeline,
    later: Option<TimelineRow>,
) -> Result<(), Fatal> {
    let (at::Timeline { room, point }, read) = (key, context.read());
    let mut event = read.unrestricted().require(key)?;
    // State is missing later only if it was pruned. It had lost its words by then, but was not redacted.
    if later.is_none() && event.state_key.is_some() {
        return Timeline::require(context, room)?.empty_state(point, event);
    }
    // A redaction that retention has removed still explains why its target is empty.
    let is_redacted = later
        .as_ref()
        .map_or(event.redacts.is_none(), |later| later.redacted_by.is_some());
    if !is_redacted || event.redacted_by.is_some() {
        // Bulk redactions and retention remove single fields, such as a reason.
        let kept = parse(later.as_ref().map_or("{}", TimelineRow::inline_content));
        let mut content = parse(event.inline_content());
        if let Value::Object(fields) = &mut content {
            fields.retain(|name, _| kept.get(name).is_some());
        }
        return Timeline::require(context, room)?.replace_content(point, &mut event, &content);
    }
    match event.content {
        StoredContent::Related(seq, Relation::Edit) => undo_edit(context, room, seq, point)?,
        StoredContent::Related(seq, Relation::Annotation) => {
            let user = event.sender;
            let own = read.row(at::Annotations { room, seq, user })?.unwrap_or_default();
            let kept = reactions::keys_of(&read, at::Reacted { room, seq, user })?;
            let is_kept = |key: &str| kept.iter().any(|other| reactions::is_same(other, key));
            // The user has added the same reaction again.
            if own.0.iter().any(|(key, other)| *other == point && is_kept(key)) {
                return Ok(());
            }
        }
        _ if state_event(&read, room, NAME, "")?.is_some_and(|(current, _)| current == point) => {
            let mut row = read.room(room)?;
            row.title = None;
            context.put_invisible(at::Room { room }, &row);
        }
        _ => {}
    }
    let redacted_topic = topic::in_event(&event);
    Timeline::require(context, room)?.redact(point, event, &json!({}))?;
    topic::follow_redaction(context, room, &redacted_topic)
}

/// Removes the text of an edit from the message's earlier texts. If it is the newest edit, restores the text before it.
fn undo_edit<V: View>(context: &mut Context<'_, V>, room: RoomId, seq: Seq, edit: Point) -> Result<(), Fatal> {
    let read = context.read();
    let [from, to] = [edit, Point::END].map(|point| related_key(room, seq, Relation::Edit, point));
    let edits = read.unrestricted().rows(from..to, false, 2)?;
    // The message may have been redacted or removed.
    if edits.first().is_none_or(|(key, _)| key.point != edit) {
        return Ok(());
    }
    let next = edits.get(1).map(|(key, _)| key.point.rev);
    let text_key = |rev| at::MessageRevision { room, seq, rev };
    let texts = read.unrestricted().rows(
        text_key(edit.rev)..text_key(next.unwrap_or(Revision(u64::MAX))),
        false,
        usize::MAX,
    )?;
    let earlier = read
        .unrestricted()
        .rows(text_key(Revision(0))..text_key(edit.rev), true, 1)?
        .pop();
    let mut message = read.unrestricted().require(at::Message { room, seq })?;
    // A streaming message and a call have no earlier texts.
    let Some((key, earlier)) = earlier else { return Ok(()) };
    // The rows that are deleted below may hold its text.
    let earlier = earlier_texts::EarlierTexts::default().with_text(&read, key, earlier)?;
    if context.version >= UNCOPIED_TEXTS {
        context.put_invisible(key, &earlier);
    }
    for (key, _) in texts {
        context.delete_invisible(key);
    }
    // A forward may show the text that has just gone, and must not show another one in its place.
    forwards::ending::end(context, room, seq)?;
    // An edit may have left the native message as it was.
    if next.is_none() && message.rev >= edit.rev {
        message.text = Some(earlier.text);
        if context.version >= FORMATTING {
            let html = html::before_edit(&context.read(), room, seq, edit)?;
            formatting::set_html(&mut message, html.as_deref(), context.version)?;
        }
        edits::store_amended(context, room, seq, message)?;
    }
    Ok(())
}
