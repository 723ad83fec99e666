//! Catching up after a short absence: reads only those revisions of the journal that may concern the user.

use super::{FeedPage, GetFeed};
use crate::chat::receipts::QUICK_COUNTS_MAX;
use crate::engine::prelude::*;

/// Returns whether a journal item can give an event to a user who is in these rooms, sorted by id.
pub fn may_concern(touched: Touched, user: UserId, rooms: &[RoomId]) -> bool {
    match touched {
        Touched::Receipt { user: reader, .. } if reader == user => true,
        Touched::Messages { room, .. }
        | Touched::Edited { room, .. }
        | Touched::Redacted { room, .. }
        | Touched::InRoom { room }
        | Touched::Room { room }
        | Touched::Receipt { room, .. }
        | Touched::Unread { room, .. }
        | Touched::Thread { room, .. } => rooms.binary_search(&room).is_ok(),
        Touched::Joined { user: whom, .. }
        | Touched::Left { user: whom, .. }
        | Touched::Data { user: whom }
        | Touched::Press { author: whom, .. }
        | Touched::Session { user: whom }
        | Touched::Invitation { user: whom } => whom == user,
        // Only the state knows whether the two share a room, or whether the user was in a deleted one.
        Touched::User { .. } | Touched::RoomDeleted { .. } => true,
        Touched::Lock { .. }
        | Touched::Report { .. }
        | Touched::Audit
        | Touched::Files
        | Touched::Named { .. }
        | Touched::Queues
        | Touched::Policy
        | Touched::Timeline { .. }
        | Touched::MatrixMember { .. }
        | Touched::AccountData { .. }
        | Touched::Retained { .. }
        | Touched::DiskErasure => false,
    }
}

/// Gives the result of a [`GetFeed`], but reads only some revisions.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct GetFeedAt<'a> {
    feed: GetFeed<'a>,
    revisions: &'a [Revision],
}

impl<'a> GetFeedAt<'a> {
    /// `revisions` must have, in order, all revisions in the feed's range with an item that [`may_concern`] the user.
    pub fn new(feed: GetFeed<'a>, revisions: &'a [Revision]) -> Self {
        Self { feed, revisions }
    }
}

impl TypedQuery for GetFeedAt<'_> {
    type Answer = FeedPage;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.revisions.len() > QUICK_COUNTS_MAX
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, context: &QueryContext<'_>) -> Result<FeedPage, Stop> {
        self.feed.read(context, Some(self.revisions))
    }
}
