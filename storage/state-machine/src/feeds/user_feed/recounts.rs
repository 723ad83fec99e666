//! Skips repeated events with unread counts. Such an event carries the present counts, so a reader needs only the last
//! one after a bulk redaction or a run of replies. Counting can take a thousand reads for each user.

use std::collections::{BTreeMap, BTreeSet};

use super::Audience;
use crate::chat::receipts::QUICK_COUNTS_MAX;
use crate::chat::threads;
use crate::engine::journal::Change;
use crate::engine::prelude::*;

/// A journal item, named by its revision and its index in that revision.
pub(super) type Item = (Revision, usize);

/// Returns whether building the events of these items may take long.
pub(super) fn may_take_long<'a>(items: impl Iterator<Item = &'a Touched>, audience: &dyn Audience) -> bool {
    let mut counts = 0;
    for touched in items {
        counts += match *touched {
            Touched::Receipt { user, .. } | Touched::Joined { user, .. } => usize::from(audience.has_user(user)),
            Touched::Unread { room, .. } | Touched::Thread { room, .. } => audience.in_room(room).len(),
            // A profile goes to the members of all the user's rooms.
            Touched::User { .. } => return true,
            _ => 0,
        };
        if counts > QUICK_COUNTS_MAX {
            return true;
        }
    }
    false
}

#[derive(Default)]
pub(super) struct Recounts {
    /// The redactions whose recipients all get their counts from a later redaction.
    superseded: BTreeSet<Item>,
    /// For replies and receipts: the users for whom this is the last such item in its room.
    last_for: BTreeMap<Item, Vec<UserId>>,
}

impl Recounts {
    /// Decides which of the changes up to `through` carry the counts.
    pub(super) fn plan<V: View + ?Sized>(
        read: &Reader<'_, V>,
        changes: &[Change],
        through: Revision,
        audience: &dyn Audience,
    ) -> Result<Self, Fatal> {
        let (mut plan, mut highest_seqs, mut seen_threads) = (Self::default(), BTreeMap::new(), BTreeSet::new());
        // The pairs of a room and a user that have a later item, and the users of each room who have no later reply.
        let (mut counted, mut candidates) = (BTreeSet::new(), BTreeMap::new());
        for change in changes.iter().rev().filter(|change| change.rev <= through) {
            let is_redaction = matches!(change.touched[..], [Touched::Redacted { .. }, ..]);
            for (index, touched) in change.touched.iter().enumerate().rev() {
                let item = (change.rev, index);
                let (room, mut users) = match *touched {
                    Touched::Unread { room, seq } if is_redaction => {
                        if highest_seqs.get(&room).is_some_and(|later| *later >= seq) {
                            plan.superseded.insert(item);
                        } else {
                            highest_seqs.insert(room, seq);
                        }
                        continue;
                    }
                    Touched::Receipt { room, user } if audience.has_user(user) => (room, vec![user]),
                    Touched::Thread { room, thread } if seen_threads.insert((room, thread)) => {
                        let all = || BTreeSet::from_iter(audience.in_room(room));
                        let users = candidates.entry(room).or_insert_with(all);
                        let followers = threads::followers_among(read, (room, thread), users)?;
                        for user in &followers {
                            users.remove(user);
                        }
                        (room, followers)
                    }
                    _ => continue,
                };
                users.retain(|user| counted.insert((room, *user)));
                plan.last_for.insert(item, users);
            }
        }
        Ok(plan)
    }

    pub(super) fn is_superseded(&self, item: Item) -> bool {
        self.superseded.contains(&item)
    }

    /// Returns the users who get their counts from this reply or receipt.
    pub(super) fn recipients(&self, item: Item) -> &[UserId] {
        self.last_for.get(&item).map_or(&[], Vec::as_slice)
    }
}
