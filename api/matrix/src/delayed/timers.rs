//! Decides when delayed events are due. It has one timer for each entry of the stored queue whose time has come, so the
//! bound on each user's events is its bound too.

use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, Instant};

use quorate_state_machine::UserId;
use quorate_state_machine::matrix::{DelayTimer, DelayedEntry, GRACE_MS};

/// A node that has not looked at its timers for longer was stopped, and may have missed restarts.
const STEP_MAX: Duration = Duration::from_secs(2);
/// How often an event is tried again after a refusal that ends by itself, and the longest wait. It is then dropped.
const POSTPONEMENTS_MAX: u32 = 20;
const POSTPONEMENT_MAX: Duration = Duration::from_secs(300);

pub(super) type Key = (UserId, u64);

struct Timer {
    entry: DelayedEntry,
    since_ms: u64,
    length: Duration,
    ends: Instant,
    restarted_at: Option<Instant>,
    /// Whether the client has had time to reach a new leader since its last restart. It gets that time only once, so
    /// that repeated failovers do not keep a dead client.
    has_had_grace: bool,
    is_being_sent: bool,
    postponements: u32,
}

#[derive(Default)]
pub(super) struct Timers {
    all: HashMap<Key, Timer>,
    /// The time of the last step, and the term of the leader that this node knew then.
    last: Option<(Instant, Option<u64>)>,
}

impl Timers {
    /// Lets time pass. `term` is `None` if the node knows no leader. The timers stop then, because no restart succeeds.
    pub(super) fn advance(&mut self, now: Instant, term: Option<u64>) {
        let Some((before, earlier_term)) = self.last.replace((now, term)) else {
            return;
        };
        if term.is_some() && term == earlier_term && now - before <= STEP_MAX {
            return;
        }
        for timer in self.all.values_mut() {
            timer.ends = (timer.ends + (now - before)).min(timer.ends.max(now + timer.length));
            if term.is_some() && !std::mem::replace(&mut timer.has_had_grace, true) {
                timer.ends = timer.ends.max(now + timer.length.min(Duration::from_millis(GRACE_MS)));
            }
        }
    }

    /// Keeps a timer for exactly these entries. A new timer has its whole length, because its client may just have
    /// restarted it at another node.
    pub(super) fn follow(&mut self, now: Instant, entries: Vec<DelayTimer>) {
        let mut known = std::mem::take(&mut self.all);
        for DelayTimer {
            entry,
            length_ms,
            since_ms,
        } in entries
        {
            let (key, length) = ((entry.user, entry.id), Duration::from_millis(length_ms));
            let timer = known.remove(&key).filter(|timer| timer.entry == entry);
            let timer = timer.unwrap_or(Timer {
                entry,
                since_ms,
                length,
                ends: now + length,
                restarted_at: None,
                has_had_grace: false,
                is_being_sent: false,
                postponements: 0,
            });
            self.all.insert(key, timer);
        }
    }

    /// Returns false if it is too late, because this node is sending the event.
    pub(super) fn restart(&mut self, now: Instant, key: Key) -> bool {
        let Some(timer) = self.all.get_mut(&key) else {
            return true;
        };
        (timer.ends, timer.restarted_at, timer.has_had_grace) = (now + timer.length, Some(now), false);
        !timer.is_being_sent
    }

    pub(super) fn restarted_at(&self, key: Key) -> Option<Instant> {
        self.all.get(&key)?.restarted_at
    }

    /// Returns the entries of each user whose timers have run out, the earliest first.
    pub(super) fn due(&self, now: Instant) -> BTreeMap<UserId, Vec<DelayedEntry>> {
        let due = self.all.values().filter(|timer| timer.ends <= now);
        let mut due: Vec<_> = due.map(|timer| (timer.ends, timer.since_ms, timer.entry)).collect();
        due.sort_unstable();
        let mut by_user: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (.., entry) in due {
            by_user.entry(entry.user).or_default().push(entry);
        }
        by_user
    }

    /// Returns whether the event is still due in this term. If so, this node accepts no restart of it any more.
    pub(super) fn begin_sending(&mut self, now: Instant, term: u64, entry: DelayedEntry) -> bool {
        let is_current = self
            .last
            .is_some_and(|(at, known)| known == Some(term) && now - at <= STEP_MAX);
        let timer = self.of(entry).filter(|timer| is_current && timer.ends <= now);
        timer.map(|timer| timer.is_being_sent = true).is_some()
    }

    /// Makes the event due again after `wait`. Returns false if it has been postponed too often.
    pub(super) fn postpone(&mut self, now: Instant, entry: DelayedEntry, wait: Duration) -> bool {
        self.of(entry).is_some_and(|timer| {
            timer.postponements += 1;
            (timer.ends, timer.is_being_sent) = (timer.ends.max(now + wait.min(POSTPONEMENT_MAX)), false);
            timer.postponements <= POSTPONEMENTS_MAX
        })
    }

    fn of(&mut self, entry: DelayedEntry) -> Option<&mut Timer> {
        let timer = self.all.get_mut(&(entry.user, entry.id));
        timer.filter(|timer| timer.entry == entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRY: DelayedEntry = DelayedEntry {
        at_ms: 0,
        user: UserId(1),
        id: 7,
        restarts: 0,
    };
    const KEY: Key = (ENTRY.user, ENTRY.id);

    fn timer(entry: DelayedEntry, length_s: u64, since_ms: u64) -> DelayTimer {
        DelayTimer {
            entry,
            length_ms: length_s * 1000,
            since_ms,
        }
    }

    /// Plays 100 seconds, and returns the first in which a timer of this length is due.
    fn due_s(length_s: u64, restarts: impl Fn(u64) -> bool, term: impl Fn(u64) -> Option<u64>) -> Option<u64> {
        let (mut timers, start) = (Timers::default(), Instant::now());
        (0..100).find(|&second| {
            let now = start + Duration::from_secs(second);
            timers.advance(now, term(second));
            timers.follow(now, vec![timer(ENTRY, length_s, 0)]);
            if restarts(second) {
                assert!(timers.restart(now, KEY));
            }
            !timers.due(now).is_empty()
        })
    }

    #[test]
    fn an_event_is_due_one_delay_after_its_last_restart() {
        assert_eq!(due_s(8, |_| false, |_| Some(1)), Some(8));
        assert_eq!(due_s(8, |s| s % 5 == 0 && s <= 20, |_| Some(1)), Some(28));
    }

    #[test]
    fn a_new_leader_continues_the_timer() {
        assert_eq!(due_s(30, |_| false, |s| Some(1 + u64::from(s >= 10))), Some(31));
    }

    #[test]
    fn a_client_whose_restart_was_lost_in_a_failover_has_time_for_the_next() {
        let restarts = |s| s % 5 == 0 && s != 10;
        assert_eq!(due_s(8, restarts, |s| Some(1 + u64::from(s >= 11))), None);
    }

    #[test]
    fn time_without_a_leader_does_not_count() {
        let term = |s| (!(12..60).contains(&s)).then_some(1 + u64::from(s >= 60));
        assert_eq!(due_s(8, |s| s % 5 == 0 && term(s).is_some() && s != 60, term), None);
    }

    #[test]
    fn repeated_failovers_do_not_keep_a_dead_client() {
        assert_eq!(due_s(8, |_| false, |s| Some(s / 5)), Some(12));
    }

    #[test]
    fn a_long_delay_that_was_never_restarted_ends_at_once_under_a_new_leader() {
        assert_eq!(due_s(0, |_| false, Some), Some(0));
    }

    #[test]
    fn events_with_the_same_delay_keep_their_order() {
        let (mut timers, now, later) = (Timers::default(), Instant::now(), DelayedEntry { id: 1, ..ENTRY });
        timers.follow(now, vec![timer(later, 0, 20), timer(ENTRY, 0, 10)]);
        assert_eq!(timers.due(now)[&ENTRY.user], [ENTRY, later]);
    }

    #[test]
    fn either_the_restart_or_the_send_wins() {
        let (mut timers, start) = (Timers::default(), Instant::now());
        let [first, second] = [1, 2].map(|s| start + Duration::from_secs(s));
        timers.advance(start, Some(1));
        timers.follow(start, vec![timer(ENTRY, 1, 0)]);
        assert!(timers.restart(first, KEY) && !timers.begin_sending(first, 1, ENTRY));
        assert!(!timers.begin_sending(second, 2, ENTRY), "a new term has had no grace");
        assert!(timers.begin_sending(second, 1, ENTRY) && !timers.restart(second, KEY));
    }
}
