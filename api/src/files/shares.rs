//! Transfers may last for hours, so one user gets only a part of the places that a node has for them.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use quorate_state_machine::UserId;

use crate::problem::{Kind, Problem};

/// It takes so many users to fill all places.
const USERS_MIN: usize = 4;

/// No more entries than there are places. Held for one look-up, never across an await.
type Counts = Arc<Mutex<HashMap<UserId, (usize, Line)>>>;
type Line = Arc<tokio::sync::Mutex<()>>;

pub(crate) struct Shares {
    counts: Counts,
    each_max: usize,
    what: &'static str,
}

/// Held until it is dropped.
pub(crate) struct Share {
    counts: Counts,
    user: UserId,
    /// Taken before a turn that all users wait for, so that each has one request in that queue.
    pub(super) line: Line,
}

impl Shares {
    pub(super) fn of(places: usize, what: &'static str) -> Self {
        Self {
            counts: Counts::default(),
            each_max: (places / USERS_MIN).max(1),
            what,
        }
    }

    pub(crate) fn take(&self, user: UserId) -> Result<Share, Problem> {
        let mut counts = self.counts.lock().expect("nothing panics while it holds the lock");
        let (count, line) = counts.entry(user).or_default();
        if *count >= self.each_max && user != UserId::ROOT {
            let detail = format!("a user has at most {} {} at once on a node", self.each_max, self.what);
            return Err(Problem::new(Kind::Overloaded, detail));
        }
        *count += 1;
        Ok(Share {
            counts: Arc::clone(&self.counts),
            user,
            line: Arc::clone(line),
        })
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let mut counts = self.counts.lock().expect("nothing panics while it holds the lock");
        if let Some((count @ 2.., line)) = counts.remove(&self.user) {
            counts.insert(self.user, (count - 1, line));
        }
    }
}
