//! Holds what a chat page takes along when it moves to this node's origin (ADR 63). A browser keeps its storage by
//! origin, and a session in the URL would stay in the browser's history.

use std::sync::{Mutex, MutexGuard, Weak};
use std::time::{Duration, Instant};

/// A page opens the new origin at once, so this only has to cover loading the page.
const LIFETIME: Duration = Duration::from_secs(60);
/// A user's further hand-over replaces that user's oldest.
const PER_USER_MAX: usize = 8;
/// When all hand-overs together are larger, the largest is dropped. So large ones cannot crowd out the usual ones.
const BYTES_MAX: usize = 32 << 20;
/// Each hand-over counts this much more than its data, which bounds their number.
const OVERHEAD_BYTES: usize = 2048;

pub struct HandOver {
    pub user: String,
    /// The origin of the page that left the data, if that is or was a node's.
    pub origin: Option<String>,
    pub data: String,
}

struct Held {
    ticket: String,
    until: Instant,
    hand_over: HandOver,
}

/// The oldest comes first. The lock is never held across an await.
#[derive(Default)]
pub struct HandOvers(Mutex<Vec<Held>>);

impl HandOvers {
    /// Returns the ticket that [`Self::take`] needs.
    pub fn put(&self, hand_over: HandOver, now: Instant) -> String {
        let mut all = self.unexpired(now);
        let own: Vec<usize> = (0..all.len())
            .filter(|index| all[*index].hand_over.user == hand_over.user)
            .collect();
        if own.len() >= PER_USER_MAX {
            all.remove(own[0]);
        }
        let ticket = hex::encode(rand::random::<[u8; 32]>());
        all.push(Held {
            ticket: ticket.clone(),
            until: now + LIFETIME,
            hand_over,
        });
        let bytes = |held: &Held| held.hand_over.data.len() + OVERHEAD_BYTES;
        let mut total: usize = all.iter().map(bytes).sum();
        while total > BYTES_MAX
            && let Some(largest) = (0..all.len()).max_by_key(|index| bytes(&all[*index]))
        {
            total -= bytes(&all.remove(largest));
        }
        ticket
    }

    /// A ticket works once.
    pub fn take(&self, ticket: &str, now: Instant) -> Option<HandOver> {
        let mut all = self.unexpired(now);
        let is_it = |held: &Held| {
            aws_lc_rs::constant_time::verify_slices_are_equal(held.ticket.as_bytes(), ticket.as_bytes()).is_ok()
        };
        let index = all.iter().position(is_it)?;
        Some(all.remove(index).hand_over)
    }

    fn unexpired(&self, now: Instant) -> MutexGuard<'_, Vec<Held>> {
        let mut all = self.0.lock().expect("no holder of the list panics");
        all.retain(|held| held.until > now);
        all
    }
}

/// Drops expired hand-overs, because they hold tokens.
pub(crate) async fn sweep(hand_overs: Weak<HandOvers>) {
    loop {
        tokio::time::sleep(LIFETIME).await;
        let Some(all) = hand_overs.upgrade() else { return };
        drop(all.unexpired(Instant::now()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(user: &str, bytes: usize) -> HandOver {
        HandOver {
            user: user.to_owned(),
            origin: None,
            data: "x".repeat(bytes),
        }
    }

    #[test]
    fn a_ticket_expires_and_nobody_crowds_out_a_small_hand_over() {
        let (all, now) = (HandOvers::default(), Instant::now());
        let (small, late) = (all.put(of("ann", 100), now), all.put(of("ann", 100), now));
        let first = all.put(of("bob", 1), now);
        for _ in 0..PER_USER_MAX {
            all.put(of("bob", BYTES_MAX / 4), now);
        }
        for _ in 0..PER_USER_MAX {
            all.put(of("bob", 1), now);
        }
        assert!(all.take(&first, now).is_none());
        assert!(all.take(&small, now).is_some());
        assert!(all.take(&late, now + LIFETIME).is_none());
    }
}
