//! The newest items of the journal, in memory. When a node dies, thousands of readers resume from a few seconds ago,
//! and few of the changes since then concern any one of them.

use std::collections::VecDeque;

use quorate_state_machine::feeds::journal::Touched;
use quorate_state_machine::feeds::user_feed::may_concern;
use quorate_state_machine::{Revision, RoomId, UserId};

/// The number of items that are kept, at 40 bytes each. A reader who is further behind reads the journal.
const ITEMS_MAX: usize = 1 << 16;
/// A reader with more revisions of its own than this reads the journal, which is then about as cheap.
const SELECTED_MAX: usize = 256;

pub(super) struct RecentChanges {
    /// `items` is complete for the revisions after this one.
    after: Revision,
    items: VecDeque<(Revision, Touched)>,
}

impl RecentChanges {
    pub(super) fn after(after: Revision) -> Self {
        let items = VecDeque::new();
        Self { after, items }
    }

    pub(super) fn push(&mut self, rev: Revision, touched: Touched) {
        if self.items.len() == ITEMS_MAX
            && let Some((oldest, _)) = self.items.pop_front()
        {
            self.after = oldest;
        }
        self.items.push_back((rev, touched));
    }

    /// Returns the revisions after `since` and up to `through` that may concern a user. Revisions after the newest
    /// item are always included. Returns `None` if they are too many, or too old.
    pub(super) fn select(
        &self,
        (user, rooms): (UserId, &[RoomId]),
        since: Revision,
        through: Revision,
    ) -> Option<Vec<Revision>> {
        if since < self.after {
            return None;
        }
        let known = self.items.range(self.items.partition_point(|(rev, _)| *rev <= since)..);
        let known = known.filter(|(_, touched)| may_concern(*touched, user, rooms));
        let newest = self.items.back().map_or(self.after, |(rev, _)| *rev).max(since);
        let all = known
            .map(|(rev, _)| *rev)
            .chain((newest.0 + 1..=through.0).map(Revision));
        let mut selected: Vec<_> = all.take(SELECTED_MAX + 1).collect();
        let is_whole = selected.len() <= SELECTED_MAX;
        selected.dedup();
        is_whole.then_some(selected)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_selects_a_users_revisions_only_where_it_knows_all() {
        let mut recent = RecentChanges::after(Revision(10));
        for (rev, room) in [(11, 1), (12, 2), (13, 1), (13, 1), (14, 2)] {
            recent.push(Revision(rev), Touched::InRoom { room: RoomId(room) });
        }
        let select = |recent: &RecentChanges, since, through| {
            let selected = recent.select((UserId(1), &[RoomId(1)]), Revision(since), Revision(through))?;
            Some(selected.iter().map(|rev| rev.0).collect::<Vec<_>>())
        };
        assert_eq!(select(&recent, 10, 14), Some(vec![11, 13]));
        assert_eq!(select(&recent, 11, 16), Some(vec![13, 15, 16]));
        assert_eq!(select(&recent, 15, 16), Some(vec![16]));
        assert_eq!((select(&recent, 9, 14), select(&recent, 10, 1000)), (None, None));
        // This drops the first of the two items of revision 13.
        for _ in 0..ITEMS_MAX - 2 {
            recent.push(Revision(15), Touched::Audit);
        }
        assert_eq!((select(&recent, 12, 15), select(&recent, 13, 15)), (None, Some(vec![])));
    }
}
