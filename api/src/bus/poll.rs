//! Long polls for changes. A poll checks for changes at a limited rate, however often writes wake it.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use futures::future::BoxFuture;
use quorate_service::replica::Level;
use quorate_state_machine::Caller;
use quorate_state_machine::bus::consumers::Queue;
use quorate_state_machine::feeds::changes::{ChangeKind, ChangeSelector, GetFollowerTopics};
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::hints::Hints;
use crate::http::problem::Problem;
use crate::http::request::{Call, ReadIntent};
use crate::streams::feed;

/// The minimum time between two checks of one poll.
const CHECK_INTERVAL_MIN: Duration = Duration::from_millis(50);
/// The number of mutexes for consumer groups. A group's name is hashed to pick one, so that memory does not grow with
/// the number of groups.
const GROUP_LOCKS: usize = 256;

/// Mutexes that make the members of a consumer group check for changes one at a time. Otherwise all members that were
/// woken together would each propose a command to fetch the same change.
pub(super) struct GroupLocks {
    hasher: RandomState,
    locks: Vec<Mutex<()>>,
}

impl Default for GroupLocks {
    fn default() -> Self {
        Self {
            hasher: RandomState::new(),
            locks: (0..GROUP_LOCKS).map(|_| Mutex::new(())).collect(),
        }
    }
}

pub(crate) struct Poll<'a> {
    call: &'a Call,
    hints: Hints,
    /// Completes when the node stops or the caller's session ends.
    end: BoxFuture<'static, ()>,
    until: Instant,
    has_permit: bool,
}

impl<'a> Poll<'a> {
    /// Starts a poll. Call it before the first check, so that no change is missed in between.
    pub(crate) fn new(call: &'a Call, caller: &Caller, wait_ms: u64) -> Self {
        Self {
            call,
            hints: Hints::new(
                &call.app,
                follower(call).unwrap_or(GetFollowerTopics::Feed(ChangeSelector::default())),
            ),
            end: feed::shutdown_or_revoked(&call.app.service, caller),
            until: Instant::now() + Duration::from_millis(wait_ms),
            has_permit: false,
        }
    }

    /// Waits until there may be new changes, or until `due` has elapsed. Returns `false` if the poll is over.
    pub(crate) async fn wait(&mut self, due: Option<Duration>) -> Result<bool, Problem> {
        let now = Instant::now();
        if now >= self.until {
            return Ok(false);
        }
        if !std::mem::replace(&mut self.has_permit, true) {
            self.call.begin_long_poll().await?;
        }
        let wake_at = now + due.unwrap_or(Duration::MAX).min(self.until - now);
        let is_over = tokio::select! {
            biased;
            () = &mut self.end => return Ok(false),
            () = sleep_until(wake_at) => wake_at == self.until,
            () = self.hints.next(&self.call.app) => false,
        };
        // If there were writes, even irrelevant ones, check one last time, so that the response has the current
        // position.
        if is_over && !self.hints.has_any_write() {
            return Ok(false);
        }
        if self.hints.checked_at.elapsed() < CHECK_INTERVAL_MIN {
            sleep_until(self.until.min(self.hints.checked_at + CHECK_INTERVAL_MIN)).await;
        }
        self.hints.reset();
        Ok(true)
    }

    /// Waits for the group's mutex. Returns `None` if the poll times out first.
    pub(crate) async fn lock_group(&mut self, group: &str) -> Option<MutexGuard<'a, ()>> {
        let call = self.call;
        let GroupLocks { hasher, locks } = &call.app.bus.group_locks;
        let lock = &locks[hasher.hash_one(group) as usize % GROUP_LOCKS];
        timeout_at(self.until, lock.lock()).await.ok()
    }
}

/// Returns the request's target: the group in its path, or the changes that its query selects. The route has validated
/// both.
fn follower(call: &Call) -> Result<GetFollowerTopics, Problem> {
    if call.operation.path.contains("{group}") {
        return Ok(GetFollowerTopics::Queue(Queue::group(call.name("group")?)));
    }
    let params = call.params()?;
    let kinds = |list: &str| list.split(',').filter_map(ChangeKind::named).collect();
    Ok(GetFollowerTopics::Feed(ChangeSelector {
        room: params.get("room").map(str::to_owned),
        events: params.get("events").map(kinds),
    }))
}

/// Returns the options for a follow-up read of the same request: from this node's state, with a new deadline.
pub(crate) fn local_read_intent(call: &Call) -> Result<ReadIntent, Problem> {
    let mut intent = call.read_intent(&call.params()?)?;
    intent.options.level = Level::Local;
    Ok(intent)
}
