//! Lists the relations that have no native form, such as a reaction to a topic or a message that refers to a poll.
//! The lists hold only points. Readers get each event through the gate, and check that it still has its relation.

use std::ops::Range;

use serde_json::Value;

use crate::access::event_ids::{EventId, Point};
use crate::access::event_kinds::REACTION;
use crate::access::room_state::parse;
use crate::engine::prelude::*;
use crate::engine::version::STAYS;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::rows::ReferrerRow;

/// The number of entries that one step of retention removes. The others wait for the next step.
const TRIMMED_MAX: usize = 4096;
/// The number of an event's newest reactions among which a repeated one is noticed.
const REACTIONS_CHECKED_MAX: usize = 64;

/// The numbers are part of keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum List {
    /// All entries of a room in the order of their events, for retention. Its target is [`Point::START`].
    ByAge = 0,
    Edits = 1,
    Annotations = 2,
    Replies = 3,
    Others = 4,
}

impl List {
    pub(crate) fn of(rel_type: &str) -> Self {
        match rel_type {
            "m.replace" => Self::Edits,
            "m.annotation" => Self::Annotations,
            "m.thread" => Self::Replies,
            _ => Self::Others,
        }
    }

    pub(crate) fn key(self, room: RoomId, target: Point, point: Point) -> at::Referrer {
        let list = self as u32;
        at::Referrer {
            room,
            list,
            target,
            point,
        }
    }

    pub(crate) fn keys(self, room: RoomId, target: Point, points: Range<Point>) -> Range<at::Referrer> {
        self.key(room, target, points.start)..self.key(room, target, points.end)
    }
}

/// Returns the list and the target of a content's relation.
pub(crate) fn relation(room: RoomId, content: &Value) -> Option<(List, Point)> {
    let relation = &content["m.relates_to"];
    let target = EventId::parse_in(room, relation["event_id"].as_str()?)?;
    Some((List::of(relation["rel_type"].as_str()?), target))
}

/// Lists a stored event, unless its message or its native thread does that. A message does not tell replies from
/// other relations, so those are listed here too.
pub(crate) fn add<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    point: Point,
    relation: Option<(List, Point)>,
) -> Result<(), Fatal> {
    let Some((list, target)) = relation.filter(|(_, target)| context.version >= STAYS && *target < point) else {
        return Ok(());
    };
    let is_listed = if point.seq().is_some() {
        list == List::Replies && target.seq().is_some()
    } else {
        let event = context.read().unrestricted().row(at::Timeline { room, point })?;
        event.is_none_or(|event| event.message().is_some() && list != List::Replies)
    };
    if !is_listed {
        let row = ReferrerRow {
            list: list as u32,
            target,
        };
        context.put_invisible(list.key(room, target, point), &row);
        context.put_invisible(List::ByAge.key(room, Point::START, point), &row);
    }
    Ok(())
}

/// Refuses a reply whose thread would begin at another reply, an edit or a reaction. Clients could not show it.
/// `message` is the root, if that has been read already.
pub(crate) fn check_thread<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    content: &Value,
    message: Option<&MessageRow>,
) -> Result<(), Stop> {
    let Some((List::Replies, point)) = relation(room, content).filter(|_| context.version >= STAYS) else {
        return Ok(());
    };
    let (read, is_reply) = (context.read(), |row: &MessageRow| {
        row.text.is_some() && row.thread.0.is_some()
    });
    let is_nested = match (message, point.seq()) {
        (Some(row), _) => is_reply(row),
        (None, Some(seq)) => read
            .unrestricted()
            .row(at::Message { room, seq })?
            .as_ref()
            .is_some_and(is_reply),
        (None, None) => read
            .unrestricted()
            .row(at::Timeline { room, point })?
            .is_some_and(|root| root.message().is_some() || relation(room, &parse(root.inline_content())).is_some()),
    };
    MatrixRefusal::NestedThread.unless(!is_nested)
}

/// Refuses a reaction that the caller has already given to an event that is no message.
pub(crate) fn check_reaction<V: View>(context: &Context<'_, V>, room: RoomId, content: &Value) -> Result<(), Stop> {
    let Some((list, target)) = relation(room, content) else {
        return Ok(());
    };
    let (read, keys) = (context.read(), list.keys(room, target, Point::START..Point::END));
    for (at::Referrer { point, .. }, _) in read.rows(keys, true, REACTIONS_CHECKED_MAX)? {
        let is_same = read
            .unrestricted()
            .row(at::Timeline { room, point })?
            .is_some_and(|event| {
                event.sender == context.caller.id
                    && event.kind == REACTION
                    && parse(event.inline_content())["m.relates_to"] == content["m.relates_to"]
            });
        MatrixRefusal::DuplicateReaction.unless(!is_same)?;
    }
    Ok(())
}

/// Removes the entries of the events before the point.
pub(crate) fn trim<V: View>(context: &mut Context<'_, V>, room: RoomId, before: Point) -> Result<(), Fatal> {
    let keys = List::ByAge.keys(room, Point::START, Point::START..before);
    let entries = context.read().rows(keys, false, TRIMMED_MAX)?;
    for (key, ReferrerRow { list, target }) in entries {
        context.delete_invisible(key);
        context.delete_invisible(at::Referrer { list, target, ..key });
    }
    Ok(())
}
