//! Which parts of a room's history a user may read (docs/adr/0039-the-gate-for-reading.md).
//!
//! A room that hides its history shows a member their stays. A stay begins where the room's rule lets a new member
//! begin, and ends with the membership. [`crate::access::content`] applies the stays to the rows.

use std::borrow::Cow;
use std::ops::Range;

use crate::access::event_ids::Point;
use crate::access::history::Stay;
use crate::engine::prelude::*;

/// The maximum number of stays of one user in one room. Beyond it, the oldest is forgotten.
const STAYS_MAX: usize = 100;
/// The number of members whose stays a query that must be quick may read.
pub(crate) const QUICK_MEMBERS_MAX: usize = 64;

/// The start or the end of a stay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(crate) struct Bound {
    pub(crate) point: Point,
    /// The first message that is not before the point.
    pub(crate) seq: Seq,
}

impl Bound {
    const START: Self = Self {
        point: Point::START,
        seq: Seq(0),
    };
    /// The end of a stay that goes on.
    pub(crate) const END: Self = Self {
        point: Point::END,
        seq: Seq(u64::MAX),
    };

    pub(crate) fn new(point: Point, seq: Seq) -> Self {
        if point == Point::START {
            Self::START
        } else {
            Self { point, seq }
        }
    }

    /// Returns the bound at a point that follows all of the room's messages.
    pub(crate) fn after_messages(point: Point, tail: &RoomTailRow) -> Self {
        Self::new(point, tail.seqs().end)
    }
}

/// A user's stays. In a Matrix room, the row exists unless they are one that goes on. In a native group, it exists for former
/// members, and for those who have joined while the history was hidden.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct StaysRow(Vec<Range<Bound>>);

/// The parts of one room's history that one user may read, oldest first. It does not say whether the user may enter the
/// room: see [`Reader::readable_room`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct History(Cow<'static, [Range<Bound>]>);

impl History {
    /// The whole history. Admins and the system itself read it.
    pub(crate) const UNRESTRICTED: Self = Self(Cow::Borrowed(&[Bound::START..Bound::END]));
    pub(crate) const NONE: Self = Self(Cow::Borrowed(&[]));

    /// Returns the caller's history. That costs no read for admins, and in a room that cannot hide anything.
    pub(crate) fn of<V: View + ?Sized>(
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        room: &RoomNameRow,
    ) -> Result<Self, Fatal> {
        match (room.is_matrix.0 || room.hides_history.0) && !who.is_admin() {
            _ if !who.reaches(room.room) => Ok(Self::NONE),
            true => Self::of_member(read, who.id, room.room),
            false => Ok(Self::UNRESTRICTED),
        }
    }

    /// Like [`Self::of`], where only the room's id is known.
    pub(crate) fn of_caller<V: View + ?Sized>(
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        room: RoomId,
    ) -> Result<Self, Fatal> {
        match who.is_admin() {
            _ if !who.reaches(room) => Ok(Self::NONE),
            true => Ok(Self::UNRESTRICTED),
            false => Self::of_member(read, who.id, room),
        }
    }

    /// Returns a member's history without an admin's rights.
    pub(crate) fn of_member<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, room: RoomId) -> Result<Self, Fatal> {
        if let Some(history) = Self::stored(read, user, room)? {
            return Ok(history);
        }
        let stay = read.row(at::MatrixMember { user, room })?.and_then(|row| row.stay);
        Ok(stay.map_or(Self::UNRESTRICTED, Self::since))
    }

    /// Returns the history from the start of a stay on.
    pub(crate) fn since(stay: Stay) -> Self {
        Self::NONE.with(stay.start()..Bound::END)
    }

    pub(crate) fn stored<V: View + ?Sized>(
        read: &Reader<'_, V>,
        user: UserId,
        room: RoomId,
    ) -> Result<Option<Self>, Fatal> {
        Ok(read.row(at::Stays { room, user })?.map(|row| Self(row.0.into())))
    }

    pub(crate) fn store<V: View>(&self, context: &mut Context<'_, V>, user: UserId, room: RoomId) {
        let newest = &self.0[self.0.len().saturating_sub(STAYS_MAX)..];
        context.put_invisible(at::Stays { room, user }, &StaysRow(newest.to_vec()));
    }

    /// Adds a stay, and joins it with those that it overlaps.
    pub(crate) fn with(self, mut added: Range<Bound>) -> Self {
        let mut stays = self.0.into_owned();
        stays.retain(|stay| {
            let is_apart = stay.end.point < added.start.point || added.end.point < stay.start.point;
            if !is_apart {
                added = added.start.min(stay.start)..added.end.max(stay.end);
            }
            is_apart
        });
        stays.insert(stays.partition_point(|stay| stay.start < added.start), added);
        Self(stays.into())
    }

    /// Gives the last stay another end.
    pub(crate) fn until(mut self, end: Bound) -> Self {
        if let Some(last) = self.0.to_mut().last_mut() {
            last.end = end;
        }
        self
    }

    /// Closes the gaps in which an event may change a readable message. That leaves the gap after a room's first events.
    pub(crate) fn with_changes(&self) -> Self {
        match (self.0.iter().find(|stay| stay.end.seq > Seq(1)), self.0.last()) {
            (Some(first), Some(last)) if first != last => self.clone().with(first.start..last.end),
            _ => self.clone(),
        }
    }

    pub(crate) fn is_whole(&self) -> bool {
        *self == Self::UNRESTRICTED
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.0.last().is_none_or(|stay| stay.end != Bound::END)
    }

    /// Returns the start of the last stay. Nothing after it is hidden from a present member.
    pub(crate) fn last_start(&self) -> Bound {
        self.0.last().map_or(Bound::END, |stay| stay.start)
    }

    pub(crate) fn has_message(&self, seq: Seq) -> bool {
        self.0.iter().any(|stay| (stay.start.seq..stay.end.seq).contains(&seq))
    }

    pub(crate) fn has_point(&self, point: Point) -> bool {
        self.points(point..point.next()).next().is_some()
    }

    /// Returns whether the point is before the end of the last stay. A member who returns learns what has become of the
    /// messages of their earlier stays.
    pub(crate) fn reaches(&self, point: Point) -> bool {
        self.0.last().is_some_and(|stay| point < stay.end.point)
    }

    /// Returns whether a stay has any part of the revision.
    pub(crate) fn has_revision(&self, rev: Revision) -> bool {
        self.points(Point::before(rev)..Point::after(rev)).next().is_some()
    }

    /// Returns the readable parts of a range of points. None of them is empty.
    pub(crate) fn points(&self, range: Range<Point>) -> impl DoubleEndedIterator<Item = Range<Point>> {
        let part = move |stay: &Range<Bound>| stay.start.point.max(range.start)..stay.end.point.min(range.end);
        self.0.iter().map(part).filter(|part| !part.is_empty())
    }

    /// Returns the readable parts of a range of messages. None of them is empty, and hidden messages lie between them.
    pub(crate) fn seqs(&self, range: Range<Seq>) -> Vec<Range<Seq>> {
        let mut parts = Vec::<Range<Seq>>::new();
        for stay in self.0.iter() {
            let part = stay.start.seq.max(range.start)..stay.end.seq.min(range.end);
            match parts.last_mut() {
                _ if part.is_empty() => {}
                Some(last) if last.end == part.start => last.end = part.end,
                _ => parts.push(part),
            }
        }
        parts
    }

    /// Returns the room's counters as if retention had removed the messages before the first readable one.
    pub(crate) fn apply_to(&self, tail: RoomTailRow) -> RoomTailRow {
        let all = tail.seqs();
        let first_seq = self.seqs(all.clone()).first().map_or(all.end, |part| part.start);
        RoomTailRow { first_seq, ..tail }
    }
}
