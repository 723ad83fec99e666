//! Sums up and lists threads. Redacted replies and those of blocked users do not count.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{Event, EventPage, RoomView};
use crate::access::event_ids::Point;
use crate::accounts::blocks;
use crate::chat::history::visibility;
use crate::chat::threads::{self, readable_replies};
use crate::engine::prelude::*;
use crate::matrix::messages;
use crate::matrix::timeline::referrers::List;

/// The number of replies that one view checks. After that, it checks only the newest few of each thread.
const CHECKED_MAX: usize = 10_000;
const CHECKED_MIN: usize = 32;

/// The number of replies, the last of them, and whether the caller takes part.
type Summary = (u64, Event, bool);

impl RoomView<'_> {
    /// Returns the number of replies in an event's thread, the last of them, and whether the caller follows the thread.
    pub fn thread_of(&self, message: &Event) -> Result<Option<(u64, Event, bool)>, Fatal> {
        let point = message.id.point;
        match point.seq() {
            Some(seq) if seq < self.tail.last_seq && point.is_first_part() => self.native_thread(seq),
            None if message.may_have_bundles() => self.other_thread(message),
            _ => Ok(None),
        }
    }

    fn checks_left(&self) -> usize {
        CHECKED_MAX.saturating_sub(self.checked_replies.get()).max(CHECKED_MIN)
    }

    fn native_thread(&self, thread: Seq) -> Result<Option<Summary>, Fatal> {
        let (read, content, room, user) = (&self.snapshot.read, self.content(), self.id, self.snapshot.who.id);
        let Some(row) = read.row(at::Thread { room, seq: thread })? else {
            return Ok(None);
        };
        let has_blocks = read.first(&KeyGroup::of::<at::Blocked>(user))?.is_some();
        let limit = if has_blocks || row.may_have_redactions() {
            self.checks_left()
        } else {
            1
        };
        let mut replies = Vec::new();
        for part in self.history.seqs(self.tail.seqs()).into_iter().rev() {
            let [from, to] = [part.start, part.end].map(|seq| at::Answer { room, thread, seq });
            replies.extend(read.rows(from..to, true, limit - replies.len())?);
        }
        self.checked_replies.set(self.checked_replies.get() + replies.len());
        let (mut count, mut last) = (readable_replies(&content, (room, thread), &row)?.0, None);
        for (at::Answer { seq, .. }, _) in replies {
            let reply = content.require(at::Message { room, seq })?;
            if reply.text.is_none() || (has_blocks && blocks::is_blocked(read, reply.sender, user)?) {
                count = count.saturating_sub(1);
            } else if last.is_none() {
                last = self.event(Point::of_message(reply.head.created_rev, seq, 0))?;
            }
        }
        let is_followed = read.row(at::Follow { room, user, thread })?.is_some();
        Ok(last.map(|last| (count, last, is_followed)))
    }

    /// Sums up the thread of an event that is no message.
    fn other_thread(&self, root: &Event) -> Result<Option<Summary>, Fatal> {
        let (read, user) = (&self.snapshot.read, self.snapshot.who.id);
        let points = self.referrers(
            List::Replies,
            root.id.point,
            self.visible.clone(),
            true,
            self.checks_left(),
        )?;
        self.checked_replies.set(self.checked_replies.get() + points.len());
        let (mut count, mut last, mut takes_part) = (0, None, root.sender_number == user);
        for point in points {
            if let Some(reply) = self.event(point)?.filter(|reply| reply.redacted_by.is_none())
                && !blocks::is_blocked(read, reply.sender_number, user)?
            {
                count += 1;
                takes_part |= reply.sender_number == user;
                last.get_or_insert(reply);
            }
        }
        Ok(last.map(|last| (count, last, takes_part)))
    }

    /// Returns the roots of the threads whose last readable reply is before the point, the newest reply first.
    pub fn threads(&self, before: Point, limit: usize) -> Result<EventPage, Fatal> {
        let (read, room) = (&self.snapshot.read, self.id);
        let [from, to] = [Point::START, Point::END].map(|point| List::Replies.key(room, point, point));
        let mut last_replies = BTreeMap::new();
        for (key, _) in read.rows(from..to, true, CHECKED_MAX)? {
            if key.target.seq().is_none() && self.history.has_point(key.point) {
                last_replies.entry(key.target).or_insert(key.point);
            }
        }
        let others = last_replies.into_iter().filter(|(_, last)| *last < before);
        let mut all: Vec<_> = others.map(|(root, last)| (Some(last), Some(root))).collect();
        let before = visibility::first_seq_from(read, room, &self.tail, before)?;
        for (last, root) in threads::latest(&self.content(), room, before, limit + 1)? {
            all.push((
                messages::point_of(read, room, last)?,
                messages::point_of(read, room, root)?,
            ));
        }
        all.sort_by_key(|thread| Reverse(*thread));
        let mut page = EventPage::default();
        for &(last, root) in all.iter().take(limit) {
            if let Some(root) = root {
                page.events.extend(self.event(root)?);
            }
            page.next = last.filter(|_| all.len() > limit);
        }
        Ok(page)
    }
}
