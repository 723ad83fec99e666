//! Reads receipts and unread counts.

use super::RoomView;
use crate::access::event_ids::{EventId, Point};
use crate::chat::receipts::{self, RECEIPT_BROADCAST_MEMBERS_MAX};
use crate::chat::threads;
use crate::engine::prelude::*;
use crate::matrix::receipts::{MAIN, last_seq_through};
use crate::matrix::rows::{MatrixReceiptsRow, Receipt};

/// The caller's unread messages in a room or in one of its threads.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnreadCount {
    /// The root of the thread. `None` for the messages that are in no thread.
    pub thread: Option<EventId>,
    /// In a muted room, only mentions count.
    pub messages: u64,
    pub mentions: u64,
}

impl RoomView<'_> {
    /// Returns the receipts after `since`, each with its user's id. In a large room they are only the caller's.
    pub fn receipts(&self, since: Revision) -> Result<Vec<(String, Receipt)>, Fatal> {
        let receipts = self.receipts_of_users(since)?.into_iter();
        receipts
            .map(|(user, receipt)| Ok((self.snapshot.user_id(user)?, receipt)))
            .collect()
    }

    pub(super) fn receipts_of_users(&self, since: Revision) -> Result<Vec<(UserId, Receipt)>, Fatal> {
        let (read, room, me) = (&self.snapshot.read, self.id, self.snapshot.who.id);
        let group = match self.tail.members <= RECEIPT_BROADCAST_MEMBERS_MAX {
            _ if self.row.receipt_rev <= since => return Ok(Vec::new()),
            true => KeyGroup::of::<at::MatrixReceipts>(room),
            false => KeyGroup::of::<at::MatrixReceipts>((room, me)),
        };
        let with_user = |key: &[u8], row: MatrixReceiptsRow| Ok((at::MatrixReceipts::decode(key)?.user, row.0));
        let mut found = Vec::new();
        for (user, receipts) in read.map_group(&group, usize::MAX, with_user)? {
            for receipt in receipts
                .into_iter()
                .filter(|it| it.rev > since && (!it.is_private || user == me))
            {
                found.push((user, receipt));
            }
        }
        Ok(found)
    }

    /// Returns whether the caller has a receipt at or after the event, in any thread.
    pub fn is_read(&self, point: Point) -> Result<bool, Fatal> {
        let (room, user) = (self.id, self.snapshot.who.id);
        let own = self
            .snapshot
            .read
            .row(at::MatrixReceipts { room, user })?
            .unwrap_or_default();
        Ok(own.0.iter().any(|receipt| receipt.event >= point))
    }

    /// Returns the caller's counts: first that of the room, then `with_threads` those of the unread threads.
    pub fn unread(&self, with_threads: bool) -> Result<Vec<UnreadCount>, Fatal> {
        let (read, room, who) = (&self.snapshot.read, self.id, &self.snapshot.who);
        let Some(mut member) = read.member(room, who.id, &who.name)? else {
            return Ok(Vec::new());
        };
        // A private receipt has not moved the native position, but the user has read that far.
        let own = read
            .row(at::MatrixReceipts { room, user: who.id })?
            .unwrap_or_default()
            .0;
        let private = own
            .iter()
            .filter(|it| it.is_private && it.thread.as_ref().is_none_or(|thread| thread == MAIN));
        if let Some(point) = private.map(|receipt| receipt.event).max()
            && let seq = last_seq_through(read, room, point)?
            && seq > member.read.0
            && let Some(message) = read.unrestricted().row(at::Message { room, seq })?
        {
            (member.read, member.read_count) = (Since(seq), message.count);
        }
        let count = |thread, messages: u64, mentions| UnreadCount {
            thread,
            messages: if member.muted.0 {
                mentions
            } else {
                messages.max(mentions)
            },
            mentions,
        };
        let without_threads = crate::engine::rows::RoomTailRow {
            has_threads: Since(false),
            ..self.tail
        };
        let unread = receipts::unread(read, room, &without_threads, &member)?;
        let mut counts = vec![count(None, unread.unread, unread.mentions)];
        if with_threads && self.tail.has_threads.0 {
            let mentions = threads::unread_mentions(read, room, &member)?;
            for (thread, replies) in threads::unread_replies(read, room, &member)? {
                if let Some(root) = self.point_of(thread)? {
                    counts.push(count(
                        Some(EventId::new(room, root)),
                        replies,
                        mentions.get(&thread).copied().unwrap_or(0),
                    ));
                }
            }
        }
        // The native count of a room includes the mentions in its threads.
        let in_threads: u64 = counts.iter().map(|count| count.mentions).skip(1).sum();
        counts[0] = count(None, unread.unread, unread.mentions.saturating_sub(in_threads));
        Ok(counts)
    }
}
