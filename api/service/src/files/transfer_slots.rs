//! Limits each user to a fraction of a node's transfer slots, because a transfer may last for hours.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use quorate_state_machine::UserId;

use crate::error::{Error, Kind};

/// A user may have a quarter of the slots.
const USER_DIVISOR: usize = 4;
/// Once half of the slots are taken, a user may have 1/32, so that a few users cannot take all.
const SCARCE_DIVISOR: usize = 32;

/// The active transfers per user, with at most one entry per slot. The mutex is held only briefly, never across an
/// await.
type Counts = Arc<Mutex<HashMap<UserId, (usize, UserLock)>>>;
type UserLock = Arc<tokio::sync::Mutex<()>>;

pub(crate) struct TransferSlots {
    counts: Counts,
    capacity: usize,
    what: &'static str,
}

/// One transfer slot of a user, released on drop.
pub(crate) struct TransferSlot {
    counts: Counts,
    user: UserId,
    /// A per-user lock that is taken before waiting for a permit that all users share. So each user has only one
    /// request waiting for such a permit.
    pub(super) user_lock: UserLock,
}

impl TransferSlots {
    pub(super) fn of(capacity: usize, what: &'static str) -> Self {
        Self {
            counts: Counts::default(),
            capacity,
            what,
        }
    }

    pub(crate) fn take(&self, user: UserId) -> Result<TransferSlot, Error> {
        let mut counts = self.counts.lock().expect("nothing panics while it holds the lock");
        let is_scarce = counts.values().map(|(count, _)| count).sum::<usize>() >= self.capacity / 2;
        let each_max = (self.capacity / if is_scarce { SCARCE_DIVISOR } else { USER_DIVISOR }).max(1);
        let (count, line) = counts.entry(user).or_default();
        if *count >= each_max && user != UserId::ROOT {
            let detail = format!("a user may have at most {each_max} {} at once on a node", self.what);
            return Err(Error::new(Kind::Overloaded, detail));
        }
        *count += 1;
        Ok(TransferSlot {
            counts: Arc::clone(&self.counts),
            user,
            user_lock: Arc::clone(line),
        })
    }
}

impl Drop for TransferSlot {
    fn drop(&mut self) {
        let mut counts = self.counts.lock().expect("nothing panics while it holds the lock");
        if let Some((count @ 2.., line)) = counts.remove(&self.user) {
            counts.insert(self.user, (count - 1, line));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seventeen_users_leave_slots_to_others() {
        let slots = &TransferSlots::of(128, "uploads");
        let take_all = |user| std::iter::from_fn(move || slots.take(UserId(user)).ok());
        let held: Vec<_> = (1..=17).flat_map(take_all).collect();
        assert_eq!(held.len(), 124);
    }
}
