//! Finds the stays that ended before cluster version 6 in the member events. The pass begins when the cluster gets that
//! version, and the leader's cleanup continues it. Until it has reached a member, that member reads only the last stay.

use std::ops::Range;

use super::visibility;
use crate::access::event_ids::Point;
use crate::access::event_kinds::{HISTORY_VISIBILITY, MEMBER};
use crate::access::history::{MatrixMemberRow, MatrixRoomRow, Membership};
use crate::access::room_state::{self, state_event};
use crate::access::stays::History;
use crate::chat::history::visibility::bound_at;
use crate::engine::prelude::*;

/// A step ends with the member at whom it has read about this many rows.
const STEP_READS_MAX: usize = 2000;
/// The maximum number of one member's events that are read, and of a room's changes of visibility. Stays before them
/// remain hidden.
const EVENTS_MAX: usize = 500;
/// About the number of rows that it takes to find the messages of one stay.
const STAY_READS: usize = 40;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct StaysBackfillRow {
    /// The first `MatrixMember` key that has not been read.
    from: Vec<u8>,
}

pub(crate) fn begin<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    step(context, KeyGroup::all::<at::MatrixMember>().range(context.space).start)
}

/// Does one step, if the pass is running.
pub(crate) fn continue_backfill<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let Some(task) = context.read().row(at::StaysBackfill {})? else {
        return Ok(());
    };
    context.delete_invisible(at::StaysBackfill {});
    step(context, task.from)
}

fn step<V: View>(context: &mut Context<'_, V>, from: Vec<u8>) -> Result<(), Fatal> {
    let (end, mut reads) = (KeyGroup::all::<at::MatrixMember>().range(context.space).end, 0);
    for (key, value) in context.state.scan(&from, &end, false, STEP_READS_MAX + 1)? {
        if reads >= STEP_READS_MAX {
            context.put_invisible(at::StaysBackfill {}, &StaysBackfillRow { from: key });
            break;
        }
        reads += 1;
        add_stays(context, RowKey::decode(&key)?, Row::from_bytes(&value)?, &mut reads)?;
    }
    Ok(())
}

fn add_stays<V: View>(
    context: &mut Context<'_, V>,
    at::MatrixMember { user, room }: at::MatrixMember,
    member: MatrixMemberRow,
    reads: &mut usize,
) -> Result<(), Fatal> {
    let read = context.read();
    if member.departed.is_none() || read.require(at::MatrixRoom { room })?.is_native {
        return Ok(());
    }
    let retained = read.row(at::RetainedRoom { room })?.map(|row| row.tail);
    let Some(tail) = read.row(at::RoomTail { room })?.or(retained) else {
        return Ok(());
    };
    let memberships = changes(&read, room, (MEMBER, &user.to_string()), "membership")?;
    let visibilities = changes(&read, room, (HISTORY_VISIBILITY, ""), "history_visibility")?;
    let mut ended = ended_stays(&memberships, &visibilities);
    ended.extend(member.stay.and_then(|stay| Some(stay.first..stay.left?.next())));
    *reads += memberships.len() + visibilities.len() + STAY_READS * ended.len();
    if ended.is_empty() {
        return Ok(());
    }
    let present = member.stay.filter(|stay| stay.left.is_none()).map(History::since);
    let mut history = History::stored(&read, user, room)?.or(present).unwrap_or(History::NONE);
    for stay in ended {
        history = history.with(bound_at(&read, room, &tail, stay.start)?..bound_at(&read, room, &tail, stay.end)?);
    }
    history.store(context, user, room);
    Ok(())
}

/// Returns the values that one field of a state has had, oldest first.
fn changes<V: View>(
    read: &Reader<'_, V>,
    room: RoomId,
    (kind, key): (&str, &str),
    field: &str,
) -> Result<Vec<(Point, String)>, Fatal> {
    let (mut next, mut values) = (state_event(read, room, kind, key)?.map(|(point, _)| point), Vec::new());
    while let Some(point) = next.filter(|_| values.len() < EVENTS_MAX) {
        let event = read.unrestricted().require(at::Timeline { room, point })?;
        let content = room_state::parse(event.inline_content());
        values.push((point, content[field].as_str().unwrap_or_default().to_owned()));
        next = event.previous;
    }
    // An unknown value stands for the events that were not read. It gives no access.
    values.extend(next.map(|_| (Point::START, String::new())));
    values.reverse();
    Ok(values)
}

/// Plays the events again, and returns what each membership that has ended let the user read.
fn ended_stays(memberships: &[(Point, String)], visibilities: &[(Point, String)]) -> Vec<Range<Point>> {
    let (mut room, mut visibilities) = (MatrixRoomRow::new(), visibilities.iter().peekable());
    let (mut ended, mut start, mut invitation) = (Vec::new(), None, None);
    for &(point, ref word) in memberships {
        while let Some((changed, value)) = visibilities.next_if(|(changed, _)| *changed < point) {
            visibility::change(&mut room, *changed, Some(value));
        }
        let membership = Membership::parse(word);
        match membership {
            Some(Membership::Join) => start = start.or(Some(room.start_of_stay(invitation, point))),
            _ => ended.extend(start.take().map(|start| start..point.next())),
        }
        invitation = (membership == Some(Membership::Invite)).then_some(point);
    }
    ended
}
