//! Limits each user to a fraction of a node's transfer slots, because a transfer may last for hours.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use quorate_state_machine::UserId;

use crate::error::{Error, Kind};

/// The minimum number of users needed to fill all slots.
const USERS_MIN: usize = 4;

/// The active transfers per user, with at most one entry per slot. The mutex is held only briefly, never across an
/// await.
type Counts = Arc<Mutex<HashMap<UserId, (usize, UserLock)>>>;
type UserLock = Arc<tokio::sync::Mutex<()>>;

pub(crate) struct TransferSlots {
    counts: Counts,
    each_max: usize,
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
            each_max: (capacity / USERS_MIN).max(1),
            what,
        }
    }

    pub(crate) fn take(&self, user: UserId) -> Result<TransferSlot, Error> {
        let mut counts = self.counts.lock().expect("nothing panics while it holds the lock");
        let (count, line) = counts.entry(user).or_default();
        if *count >= self.each_max && user != UserId::ROOT {
            let detail = format!(
                "a user may have at most {} {} at once on a node",
                self.each_max, self.what
            );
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
