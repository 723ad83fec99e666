//! Finds the membership that the caller had at an event. Clients do not expect keys for events from before a join.

use super::{RoomView, Snapshot};
use crate::access::event_ids::Point;
use crate::access::history::Membership;
use crate::access::room_state::parse;
use crate::accounts::blocks;
use crate::engine::prelude::*;
use crate::engine::version::STAYS;

/// The maximum number of the caller's member events that a view reads. The membership before them is not known.
const EVENTS_MAX: usize = 500;
/// After this many member events from ignored users, a removal is shown only if the caller has ever been a member.
const IGNORED_EVENTS_MAX: usize = 32;

pub(super) struct MembershipSince {
    since: Point,
    previous: Option<Point>,
    word: String,
}

impl Snapshot<'_> {
    /// Returns whether all nodes accept a sync token that lists member events.
    #[doc(hidden)]
    pub fn tokens_may_list_members(&self) -> Result<bool, Fatal> {
        Ok(self.read.version()? >= STAYS)
    }

    /// Returns whether the caller's removal from the room is no news to a client that has the events before `start`.
    /// That is so if it knows of no membership, and all later member events are from users whom the caller ignores.
    #[doc(hidden)]
    pub fn is_removal_ignored(&self, room: RoomId, start: Point) -> Result<bool, Fatal> {
        let (read, me) = (&self.read, self.who.id);
        if !blocks::has_any(read, me)? {
            return Ok(false);
        }
        let Some(own) = self.member_row(room)? else {
            return Ok(false);
        };
        // The client has seen this invitation as that of another member.
        if own.shown.0.is_some() && (own.membership == Membership::Invite || own.departed >= Some(start)) {
            return Ok(false);
        }
        let mut next = Some(own.event);
        for _ in 0..IGNORED_EVENTS_MAX {
            let Some(point) = next else { return Ok(true) };
            let Some(row) = read.unrestricted().row(at::Timeline { room, point })? else {
                return Ok(false);
            };
            let content = parse(row.inline_content());
            match content["membership"].as_str() {
                Some("leave" | "ban") if point < start => return Ok(true),
                Some("leave" | "ban" | "invite") => {}
                _ => return Ok(false),
            }
            // The client may show an invitation from before the ignoring.
            if blocks::hides_rooms_since(read, row.sender, me)?.is_none_or(|since| point < Point::after(since)) {
                return Ok(false);
            }
            next = row.previous;
        }
        Ok(own.stay.is_none())
    }

    /// Returns whether the caller ignores the named user, and has not openly blocked them.
    #[doc(hidden)]
    pub fn ignores_secretly(&self, name: &str) -> Result<bool, Fatal> {
        if !blocks::has_any(&self.read, self.who.id)? {
            return Ok(false);
        }
        let user = self.read.active_user(name)?;
        user.map_or(Ok(false), |it| {
            blocks::is_blocked_secretly(&self.read, it.id, self.who.id)
        })
    }
}

impl RoomView<'_> {
    /// Returns the caller's membership right after the event. Root has none.
    #[doc(hidden)]
    pub fn membership_at(&self, event: Point) -> Result<Option<String>, Fatal> {
        let (Snapshot { read, who, .. }, room) = (self.snapshot, self.id);
        let own = self.snapshot.member_row(room)?;
        // The events after the present join only change the profile.
        let stay = own.and_then(|own| own.stay).filter(|stay| stay.left.is_none());
        if stay.is_some_and(|stay| stay.joined <= event) {
            return Ok(Some(Membership::Join.word().to_owned()));
        }
        let mut known = self.memberships.borrow_mut();
        while known.last().is_none_or(|last| last.since > event) {
            if who.is_root() || known.len() == EVENTS_MAX {
                return Ok(None);
            }
            let next = match known.last() {
                Some(last) => last.previous,
                None => own.map(|own| stay.map_or(own.event, |stay| stay.joined)),
            };
            let point = next.unwrap_or(Point::START);
            let row = read.unrestricted().row(at::Timeline { room, point })?;
            let content = parse(row.as_ref().map_or("{}", |row| row.inline_content()));
            // Pruning may have removed the join, after a change of the profile.
            let missing = if next.is_some() && known.is_empty() {
                "join"
            } else {
                "leave"
            };
            known.push(MembershipSince {
                since: point,
                previous: row.and_then(|row| row.previous),
                word: content["membership"].as_str().unwrap_or(missing).to_owned(),
            });
        }
        let index = known.partition_point(|it| it.since > event);
        Ok(Some(known[index].word.clone()))
    }
}
