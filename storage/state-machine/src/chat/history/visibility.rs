//! Relates the points of history visibility to messages.

use crate::access::bans;
use crate::access::event_ids::Point;
use crate::access::history::{Membership, Stay};
use crate::access::stays::{Bound, History};
use crate::chat::history::search;
use crate::engine::prelude::*;

/// Returns the first message that does not end before the point, or the seq after the last message.
pub(crate) fn first_seq_from<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
    point: Point,
) -> Result<Seq, Fatal> {
    if point == Point::START {
        return Ok(tail.first_seq);
    }
    if point.rev > tail.rev {
        return Ok(Seq(tail.last_seq.0 + 1));
    }
    let first = || search(read, room, tail, |head| head.created_rev >= point.rev);
    let end = || search(read, room, tail, |head| head.created_rev > point.rev);
    match point.seq() {
        Some(Seq(0)) => first(),
        Some(seq) => Ok(seq.clamp(first()?, end()?)),
        None => end(),
    }
}

pub(crate) fn bound_at<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
    point: Point,
) -> Result<Bound, Fatal> {
    Ok(Bound::new(point, first_seq_from(read, room, tail, point)?))
}

/// Returns whether the message may be hidden from some member. It reads no member.
pub(crate) fn may_hide<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, seq: Seq) -> Result<bool, Fatal> {
    if read.row(at::Room { room })?.is_none_or(|row| row.hides_history.0) {
        return Ok(true);
    }
    let row = read.row(at::MatrixRoom { room })?.filter(|row| !row.is_native);
    Ok(match row.map(|row| row.shared_from) {
        None => false,
        Some(None) => true,
        Some(Some(point)) => seq < first_seq_from(read, room, &read.tail(room)?, point)?,
    })
}

/// Returns what somebody who is no member reads of a room through Matrix: their earlier stays, and what all users read.
pub(crate) fn of_outsider<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    name: &str,
    found: &RoomNameRow,
) -> Result<Option<History>, Fatal> {
    let (room, user) = (found.room, who.id);
    let bound = |point| bound_at(read, room, &read.tail(room)?, point);
    let member = read.row(at::MatrixMember { user, room })?.filter(|_| found.is_matrix.0);
    let is_gone =
        member.is_some_and(|own| !own.is_forgotten && matches!(own.membership, Membership::Leave | Membership::Ban));
    let own = match member.and_then(|own| own.stay) {
        Some(stay @ Stay { left: Some(left), .. }) => match History::stored(read, user, room)? {
            Some(stays) if stays.has_ended() => Some(stays),
            stays => Some(stays.unwrap_or_else(|| History::since(stay)).until(bound(left.next())?)),
        },
        // The user was only invited.
        None if is_gone => History::stored(read, user, room)?.filter(History::has_ended),
        _ => None,
    };
    let is_welcome = who.rights.public_rooms && split_fatal(bans::check(read, who, name, found))?.is_ok();
    let row = read.row(at::MatrixRoom { room })?.filter(|_| is_welcome);
    Ok(match row.and_then(|row| row.world_readable_from) {
        Some(_) if !found.is_matrix.0 => Some(History::UNRESTRICTED),
        Some(from) => {
            let history = own.unwrap_or(History::NONE).with(bound(from)?..Bound::END);
            let earlier = read.row(at::Periods { room })?.unwrap_or_default().world_readable;
            Some(earlier.into_iter().fold(history, History::with))
        }
        None => own,
    })
}
