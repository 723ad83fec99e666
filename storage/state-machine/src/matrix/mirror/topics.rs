//! Gives each room from before [`ONE_TOPIC`] the same topic in both APIs. The pass begins when the cluster gets that
//! version, and the leader's cleanup takes its steps.
//!
//! [`ONE_TOPIC`]: crate::engine::version::ONE_TOPIC

use serde_json::json;

use crate::access::event_kinds::TOPIC;
use crate::access::room_state;
use crate::accounts::erased::is_erased;
use crate::chat::rooms::{authors, retained, topic};
use crate::engine::prelude::*;
use crate::matrix::timeline::Timeline;
use crate::matrix::users;

/// The number of rooms in one step. A room that changes takes about 30 rows.
const STEP_ROOMS_MAX: usize = 25;

/// The first room that has not been read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct TopicBackfillRow(RoomId);

pub(crate) fn begin<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    if context.read().first(&KeyGroup::all::<at::MatrixRoom>())?.is_some() {
        context.put_invisible(at::TopicBackfill {}, &TopicBackfillRow(RoomId(0)));
    }
    Ok(())
}

/// Does one step, if the pass is running.
pub(crate) fn continue_backfill<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let Some(TopicBackfillRow(first)) = context.read().row(at::TopicBackfill {})? else {
        return Ok(());
    };
    let [from, to] = [first, RoomId(u64::MAX)].map(|room| at::MatrixRoom { room });
    let mut rooms = context.read().rows(from..to, false, STEP_ROOMS_MAX + 1)?.into_iter();
    for (at::MatrixRoom { room }, _) in rooms.by_ref().take(STEP_ROOMS_MAX) {
        context.next_revision();
        retained::open(context, room, |context| unify(context, room))?;
    }
    match rooms.next() {
        Some((next, _)) => context.put_invisible(at::TopicBackfill {}, &TopicBackfillRow(next.room)),
        None => context.delete_invisible(at::TopicBackfill {}),
    }
    Ok(())
}

/// If the topics differ, the attribute wins, because the timeline keeps the other one. The copy has the same author, so
/// that an erasure finds it. A running erasure may have passed the room, so the topic of an erased user is not copied.
fn unify<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    let read = context.read();
    let Some(row) = read.row(at::Room { room })? else {
        return Ok(());
    };
    let (text, event) = (topic::of(&row), room_state::state_event(&read, room, TOPIC, "")?);
    let in_matrix = event.as_ref().map(|(_, it)| topic::in_event(it)).unwrap_or_default();
    if text == in_matrix {
        return Ok(());
    }
    if let Some((_, event)) = event.filter(|_| text.is_empty()) {
        if !topic::is_of_app(&row) && !is_erased(&read, event.sender)? {
            topic::set(context, room, &in_matrix)?;
            // A topic may be too long for the attributes.
            if topic::of(&context.read().room(room)?) == in_matrix {
                authors::replace_of_topic(context, room, event.sender)?;
            }
        }
        return Ok(());
    }
    let sender = match authors::of_topic(&read, room)? {
        Some(author) if is_erased(&read, author)? => return Ok(()),
        Some(author) => author,
        None if is_erased(&read, row.created_by)? => UserId::ROOT,
        None => row.created_by,
    };
    users::assign(context, sender)?;
    if let Some(mut timeline) = Timeline::open(context, room)? {
        timeline.sender = sender;
        timeline.put_state(TOPIC, "", &json!({ "topic": text }))?;
    }
    Ok(())
}
