//! A fair queue for expensive work. Waiters with the same key form a line, and the lines are served round-robin. So a
//! lone waiter is served soon, however long the other lines are.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::oneshot;

type Waiter<K> = oneshot::Sender<FairPermit<K>>;

pub struct FairQueue<K> {
    waiting_max: usize,
    /// This mutex is held for one scan of the waiters, never across an await.
    state: Mutex<State<K>>,
}

struct State<K> {
    /// The number of unused permits. While it is above zero, there are no waiters.
    free: usize,
    /// The lines in the order in which they are served. No line is empty.
    lines: VecDeque<Line<K>>,
}

struct Line<K> {
    key: K,
    waiters: VecDeque<Waiter<K>>,
}

/// A permit, held for the duration of the work. Dropping it passes it to the next waiter.
pub struct FairPermit<K>(Arc<FairQueue<K>>);

impl<K: Eq> FairQueue<K> {
    /// Creates a queue with `at_once` permits and at most `waiting_max` waiters. When it is full, the last waiter of
    /// the longest line is refused in favour of a newcomer whose line is shorter. Otherwise the newcomer is refused.
    pub fn new(at_once: usize, waiting_max: usize) -> Arc<Self> {
        Arc::new(Self {
            waiting_max,
            state: Mutex::new(State {
                free: at_once,
                lines: VecDeque::new(),
            }),
        })
    }

    /// Waits for a permit. Returns `None` if the queue is full. Dropping the future leaves the queue.
    pub async fn acquire(self: &Arc<Self>, of: K) -> Option<FairPermit<K>> {
        let (waiter, receiver) = oneshot::channel();
        self.join(of, waiter);
        receiver.await.ok()
    }

    /// Grants a permit or enqueues the waiter. A refusal drops the waiter, which closes its channel.
    fn join(self: &Arc<Self>, of: K, waiter: Waiter<K>) {
        let mut state = self.state();
        if state.free > 0 {
            state.free -= 1;
            drop(state);
            drop(waiter.send(FairPermit(Arc::clone(self))));
            return;
        }
        state.remove_cancelled();
        if state.waiting() >= self.waiting_max && !state.evict_for(&of) {
            return;
        }
        match state.lines.iter_mut().find(|line| line.key == of) {
            Some(line) => line.waiters.push_back(waiter),
            None => state.lines.push_back(Line {
                key: of,
                waiters: VecDeque::from([waiter]),
            }),
        }
    }
}

impl<K> FairQueue<K> {
    fn state(&self) -> MutexGuard<'_, State<K>> {
        self.state.lock().expect("nothing panics while it holds the lock")
    }
}

impl<K> State<K> {
    fn waiting(&self) -> usize {
        self.lines.iter().map(|line| line.waiters.len()).sum()
    }

    fn remove_cancelled(&mut self) {
        self.lines.retain_mut(|line| {
            line.waiters.retain(|waiter| !waiter.is_closed());
            !line.waiters.is_empty()
        });
    }

    fn next(&mut self) -> Option<Waiter<K>> {
        let mut line = self.lines.pop_front()?;
        let waiter = line.waiters.pop_front();
        if !line.waiters.is_empty() {
            self.lines.push_back(line);
        }
        waiter
    }
}

impl<K: Eq> State<K> {
    fn evict_for(&mut self, newcomer: &K) -> bool {
        let own = self.lines.iter().find(|line| line.key == *newcomer);
        let own = own.map_or(0, |line| line.waiters.len());
        let longest = self.lines.iter_mut().max_by_key(|line| line.waiters.len());
        longest
            .filter(|line| line.waiters.len() > own + 1)
            .and_then(|line| line.waiters.pop_back())
            .is_some()
    }
}

impl<K> Drop for FairPermit<K> {
    fn drop(&mut self) {
        let next = {
            let mut state = self.0.state();
            let next = state.next();
            if next.is_none() {
                state.free += 1;
            }
            next
        };
        if let Some(waiter) = next {
            // If the waiter is gone, `send` returns the permit, and dropping it passes it to the next waiter.
            drop(waiter.send(FairPermit(Arc::clone(&self.0))));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Ticket = oneshot::Receiver<FairPermit<&'static str>>;

    fn join(queue: &Arc<FairQueue<&'static str>>, of: &'static str) -> Ticket {
        let (waiter, ticket) = oneshot::channel();
        queue.join(of, waiter);
        ticket
    }

    fn is_refused(ticket: &mut Ticket) -> bool {
        matches!(ticket.try_recv(), Err(oneshot::error::TryRecvError::Closed))
    }

    /// Releases one permit after another, and returns the waiters' names in the order served.
    fn order(first: Ticket, mut waiting: Vec<(&'static str, Ticket)>) -> String {
        let mut served = Vec::new();
        let mut first = first;
        let mut permit = first.try_recv().ok();
        while let Some(ended) = permit.take() {
            drop(ended);
            for (name, ticket) in &mut waiting {
                if let Ok(next) = ticket.try_recv() {
                    served.push(*name);
                    assert!(permit.replace(next).is_none(), "one at a time");
                }
            }
        }
        served.join(" ")
    }

    #[test]
    fn lines_take_turns_and_each_keeps_its_order() {
        let queue = FairQueue::new(1, 10);
        let first = join(&queue, "flood");
        let waiting = [
            ("f1", "flood"),
            ("f2", "flood"),
            ("f3", "flood"),
            ("ann", "home"),
            ("f4", "flood"),
        ];
        let waiting = waiting.map(|(name, of)| (name, join(&queue, of)));
        assert_eq!(order(first, waiting.into()), "f1 ann f2 f3 f4");
    }

    #[test]
    fn a_full_queue_refuses_the_last_of_the_longest_line() {
        let queue = FairQueue::new(1, 3);
        let _first = join(&queue, "flood");
        let mut flood = [0; 4].map(|_| join(&queue, "flood"));
        assert!(is_refused(&mut flood[3]), "no other line is longer");
        let mut ann = join(&queue, "home");
        assert!(!is_refused(&mut ann));
        assert_eq!(flood.each_mut().map(is_refused), [false, false, true, true]);
        assert!(
            is_refused(&mut join(&queue, "home")),
            "its line would become the longest"
        );
    }

    #[test]
    fn a_cancelled_waiter_takes_no_permit_and_no_slot() {
        let queue = FairQueue::new(1, 2);
        let first = join(&queue, "a");
        drop([join(&queue, "a"), join(&queue, "b")]);
        let waiting = vec![("a", join(&queue, "a")), ("b", join(&queue, "b"))];
        let (gone, waiting): (Vec<_>, Vec<_>) = waiting.into_iter().partition(|(name, _)| *name == "a");
        drop(gone);
        assert_eq!(order(first, waiting), "b");
        assert!(join(&queue, "a").try_recv().is_ok(), "the permit is free again");
    }
}
