//! What the callers and the batcher share, and in which of the two queues a command waits.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use tokio::time::Instant;

use super::apply_times::ApplyTimes;
use super::heavy::{Heavy, Job, QUIET, REST_FACTOR, Shares};
use super::measured::Measured;
use super::queue::{AGE_MAX, Queue, User, Waiting};
use super::weight::LIGHT_ROWS_MAX;
use super::window::Window;
use super::{QueuedCommand, StorePause};

/// If no entry was committed for this long, the queue counts as stalled rather than overloaded. A command then waits
/// for a majority until its deadline.
const STALL_TIMEOUT: Duration = Duration::from_secs(2);
/// The rows of larger commands that may wait among the light ones, so that an occasional one needs no entry of its own.
pub(super) const MIXED_ROWS_MAX: u32 = 1200;
/// A user's second command of this many rows within [`QUIET`] is not an occasional one.
const REPEATED_ROWS_MIN: u32 = 400;
/// Beyond this many such commands, the oldest is forgotten.
const RECENT_MAX: usize = 32;
/// The longest rest after a step of the leader's own work, so that a busy cluster finishes that too.
const STEP_REST_MAX: Duration = Duration::from_millis(50);

pub(super) struct Flow<T> {
    pub(super) light: Queue<T>,
    pub(super) heavy: Heavy<T>,
    pub(super) window: Window,
    pub(super) apply_times: ApplyTimes,
    pub(super) measured: Measured,
    pub(super) store_pause: Option<Weak<StorePause>>,
    /// The longest pause that the store of another voter asks for.
    pub(super) follower_pause: Duration,
    pub(super) last_commit: Option<Instant>,
    /// It is off in a simulation, which must not depend on its machine.
    pub(super) measures_cpu: bool,
    /// The rows of the larger commands that `light` has taken since it was last empty.
    mixed_rows: u32,
    /// Who has sent the last commands of at least [`REPEATED_ROWS_MIN`] rows, and when.
    recent: VecDeque<(User, Instant)>,
    /// Until when users count as writing. Urgent commands do not count, and the leader's own are among those.
    busy_until: Instant,
}

impl<T> Flow<T> {
    pub(super) fn is_busy(&self, now: Instant) -> bool {
        now < self.busy_until
    }

    /// Returns the rest after a step of the leader's own work, during which the state was occupied for `took`.
    pub(super) fn step_rest(&self, took: Duration, now: Instant) -> Duration {
        let rest = if self.is_busy(now) {
            took * REST_FACTOR
        } else {
            took / 2
        };
        rest.min(STEP_REST_MAX)
    }

    /// Notes a larger command, and returns whether its user has just sent another.
    fn note_larger(&mut self, user: User, now: Instant) -> bool {
        let is_repeated = self.recent.iter().any(|&(by, at)| by == user && now < at + QUIET);
        self.recent.push_front((user, now));
        self.recent.truncate(RECENT_MAX);
        is_repeated
    }

    /// Returns whether the oldest light command is too old, although entries are being committed.
    pub(super) fn is_overloaded(&self, now: Instant) -> bool {
        self.is_committing(now) && self.light.oldest().is_some_and(|since| since + AGE_MAX < now)
    }

    fn is_committing(&self, now: Instant) -> bool {
        self.last_commit.is_some_and(|at| now <= at + STALL_TIMEOUT)
    }

    fn push_light(&mut self, user: User, new: Waiting<T>) -> Vec<T> {
        let is_slow = self.is_overloaded(new.since);
        let rest = self.light.push_if_short(new);
        rest.map_or_else(Vec::new, |new| self.light.push(user, new, is_slow))
    }
}

/// The lock is never held across an await, or while the state is read.
pub(super) struct SharedFlow<T = QueuedCommand>(Mutex<Flow<T>>);

impl<T> SharedFlow<T> {
    pub(super) fn new(now: Instant) -> Arc<Self> {
        Arc::new(Self(Mutex::new(Flow {
            light: Queue::default(),
            heavy: Heavy::new(now),
            window: Window::default(),
            apply_times: ApplyTimes::default(),
            measured: Measured::default(),
            store_pause: None,
            follower_pause: Duration::ZERO,
            last_commit: None,
            measures_cpu: false,
            mixed_rows: 0,
            recent: VecDeque::new(),
            busy_until: now,
        })))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Flow<T>> {
        self.0.lock().expect("nothing panics while it holds the lock")
    }

    /// Returns the pause after a full heavy entry that the voters' stores ask for.
    pub(super) fn write_pause(&self) -> Duration {
        let ask = self.lock().store_pause.as_ref().and_then(Weak::upgrade);
        let own = ask.map_or(Duration::ZERO, |ask| ask());
        own.max(self.lock().follower_pause)
    }

    /// Starts the pause after the heavy entry that starts now.
    pub(super) fn pause_after(&self, shares: &Shares, now: Instant) {
        let pause = self.write_pause();
        self.lock().heavy.pause(shares, pause, now);
    }

    /// Queues the command, and returns the commands that are refused. Looks the user up only if that matters.
    pub(super) fn push(&self, mut job: Job<T>, is_urgent: bool, find_user: impl FnOnce() -> User) -> Vec<T> {
        let (now, is_light) = (job.waiting.since, job.rows <= LIGHT_ROWS_MAX);
        let mut flow = self.lock();
        if flow.light.len() == 0 {
            flow.mixed_rows = 0;
        }
        if !is_urgent {
            flow.busy_until = now + QUIET;
        }
        let has_heavy_users = flow.heavy.sweep(now);
        if is_urgent || (is_light && !has_heavy_users) {
            let Some(waiting) = flow.light.push_if_short(job.waiting) else {
                return Vec::new();
            };
            job.waiting = waiting;
        }
        drop(flow);
        let user = find_user();
        let mut flow = self.lock();
        if !is_urgent {
            let mixed_rows = flow.mixed_rows + if is_light { 0 } else { job.rows };
            let is_repeated = job.rows >= REPEATED_ROWS_MIN && flow.note_larger(user, now);
            if job.is_small {
                flow.heavy.note_small(user, now);
            }
            if flow.heavy.claims(user, job.rows, job.room) || is_repeated || mixed_rows > MIXED_ROWS_MAX {
                let is_committing = flow.is_committing(now);
                return flow.heavy.push(user, job, is_committing);
            }
            flow.mixed_rows = mixed_rows;
        }
        flow.push_light(user, job.waiting)
    }
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::UserId;

    use super::*;

    fn job(rows: u32, since: Instant) -> Job<u32> {
        let waiting = Waiting {
            command: rows,
            bytes: 1,
            since,
        };
        Job {
            waiting,
            rows,
            is_small: rows <= LIGHT_ROWS_MAX,
            room: Some(1),
            latest: since,
        }
    }

    #[test]
    fn other_users_and_urgent_commands_pass_a_flood() {
        let now = Instant::now();
        let flow = SharedFlow::<u32>::new(now);
        flow.push(job(30, now), false, || panic!("a plain send needs no user"));
        for (user, rows, is_urgent) in [
            (1, 700, false),
            (1, 701, false),
            (1, 31, false),
            (2, 32, false),
            (1, 33, true),
        ] {
            flow.push(job(rows, now), is_urgent, || Some(UserId(user)));
        }
        let mut flow = flow.lock();
        assert!(std::iter::from_fn(|| flow.light.pop()).eq([30, 700, 32, 33]));
        assert_eq!(flow.heavy.pop(None, now, &mut Vec::new()).unwrap().0, [701, 31]);
    }

    #[test]
    fn a_light_command_follows_only_its_users_sends_to_the_same_room() {
        let now = Instant::now();
        let flow = SharedFlow::<u32>::new(now);
        for (rows, room) in [(2000, None), (2001, Some(1)), (30, Some(1)), (31, Some(2)), (32, None)] {
            flow.push(Job { room, ..job(rows, now) }, false, || Some(UserId(1)));
        }
        let mut flow = flow.lock();
        assert!(std::iter::from_fn(|| flow.light.pop()).eq([31, 32]));
        assert_eq!(flow.heavy.pop(None, now, &mut Vec::new()).unwrap().0, [2000, 2001, 30]);
    }

    #[test]
    fn larger_commands_in_quick_succession_are_heavy() {
        let now = Instant::now();
        let flow = SharedFlow::<u32>::new(now);
        let later = now + QUIET;
        for (user, at, is_mixed) in [(1, now, true), (1, later, true), (2, later, true), (1, later, false)] {
            flow.push(job(1000, at), false, || Some(UserId(user)));
            assert_eq!(flow.lock().light.pop().is_some(), is_mixed);
        }
    }

    #[test]
    fn the_leader_rests_longer_while_users_write() {
        let now = Instant::now();
        let flow = SharedFlow::<u32>::new(now);
        let rest = |ms: u64, at: Instant| flow.lock().step_rest(Duration::from_millis(ms), at).as_millis();
        flow.push(job(1000, now), true, || None);
        assert_eq!(rest(4, now), 2);
        flow.push(job(30, now), false, || None);
        assert_eq!([rest(4, now), rest(900, now), rest(4, now + QUIET)], [12, 50, 2]);
    }

    #[test]
    fn a_queue_is_overloaded_only_while_entries_commit() {
        let came = Instant::now();
        let after = |ms| came + Duration::from_millis(ms);
        let flow = SharedFlow::<u32>::new(came);
        flow.push(job(30, came), false, || None);
        let mut flow = flow.lock();
        assert!(!flow.is_overloaded(after(1500)), "nothing was ever committed");
        flow.last_commit = Some(came);
        assert_eq!(
            [1000, 1001, 2001].map(|ms| flow.is_overloaded(after(ms))),
            [false, true, false]
        );
        flow.light.pop();
        assert!(!flow.is_overloaded(after(1500)), "the queue is empty");
    }
}
