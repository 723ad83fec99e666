//! Follows the journal on the leader, and tells a pusher when the number on the app's icon has fallen.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use quorate_service::push::PushError;
use quorate_service::replica::Level;
use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::matrix::{Pusher, Snapshot};
use quorate_state_machine::{Revision, UserId};
use tokio::time::sleep;

use super::counts::Counter;
use super::gateway::Notification;
use crate::leader::Leader;

/// All that a user reads in this time makes one push.
const INTERVAL: Duration = Duration::from_millis(500);
/// A new leader begins this many revisions back, because the old one may not have got to them.
const REPEATED_REVISIONS: u64 = 2000;
/// With more pushers than this, all numbers are forgotten. Each pusher may then get its number once more.
const PUSHERS_MAX: usize = 100_000;

pub(crate) struct Badges {
    /// The number that each pusher got last. The lock is held only to read or write one.
    shown: Mutex<HashMap<(UserId, Revision), u64>>,
    /// When this node began to lead. An older pusher may have got any number from another leader.
    began: Revision,
}

impl Badges {
    pub(crate) fn new(began: Revision) -> Self {
        let shown = Mutex::default();
        Self { shown, began }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<(UserId, Revision), u64>> {
        self.shown.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, user: UserId, pusher: &Pusher) -> Option<u64> {
        self.lock().get(&(user, pusher.created_rev)).copied()
    }

    pub(super) fn put(&self, user: UserId, pusher: &Pusher, badge: u64) {
        let mut all = self.lock();
        if all.len() >= PUSHERS_MAX {
            all.clear();
        }
        all.insert((user, pusher.created_rev), badge);
    }
}

/// Runs until it is aborted.
pub(crate) async fn run(leader: Arc<Leader>, now: Revision) {
    let mut after = Revision(now.0.saturating_sub(REPEATED_REVISIONS));
    loop {
        sleep(INTERVAL).await;
        match send_after(&leader, after).await {
            Ok(end) => after = end,
            Err(error) => tracing::debug!(%error, "the counts for Matrix pushers are delayed by an error"),
        }
    }
}

/// Returns the revision up to which the pushers have been told.
async fn send_after(leader: &Arc<Leader>, mut after: Revision) -> Result<Revision, PushError> {
    let now = leader.service.replica.status().position.revision;
    let mut users = BTreeMap::<UserId, Revision>::new();
    while after < now {
        let (found, end) = leader
            .read(Level::Local, move |state| state.readers_after(after))
            .await?;
        for (user, read_rev) in found {
            let last = users.entry(user).or_default();
            *last = read_rev.max(*last);
        }
        if end == after {
            break;
        }
        after = end;
    }
    for (user, read_rev) in users {
        let pushers = leader
            .read(Level::Local, |state| outdated(leader, state, user, read_rev))
            .await?;
        for pusher in pushers {
            drop(Notification::new(leader, user, None, &pusher).deliver());
        }
    }
    Ok(after)
}

/// Returns the pushers whose number may be too high. A new one that has got none gets it when the user has read something.
fn outdated(leader: &Leader, state: &Snapshot<'_>, user: UserId, read_rev: Revision) -> Result<Vec<Pusher>, Stop> {
    let Some(own) = state.as_user(user)? else {
        return Ok(Vec::new());
    };
    let is_above = |pusher: &Pusher, badge: u64| {
        let shown = leader.badges.get(user, pusher);
        shown.map_or(pusher.created_rev < read_rev.max(leader.badges.began), |shown| {
            shown > badge
        })
    };
    let mut pushers = own.pushers(true)?;
    if !pushers.iter().any(|pusher| is_above(pusher, 0)) {
        return Ok(Vec::new());
    }
    let badge = Counter::new(&own, &leader.counts, true)?.badge(&leader.server_name)?;
    pushers.retain(|pusher| is_above(pusher, badge));
    for pusher in &pushers {
        leader.badges.put(user, pusher, badge);
    }
    Ok(pushers)
}
