//! Notices a device that polls for its tokens too often. Each node counts by itself.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use quorate_state_machine::TokenHash;

/// The time between two polls. It is short, because the user waits for one poll after entering the code.
pub(super) const INTERVAL: Duration = Duration::from_secs(2);
/// The number of device codes whose last poll a node remembers. A code takes the place of another, which is then
/// not told to slow down.
const POLLS_MAX: usize = 1024;

/// The last poll of some device codes. The lock is held only to replace one.
pub(crate) struct Polls(Mutex<Vec<Option<(TokenHash, Instant)>>>);

impl Default for Polls {
    fn default() -> Self {
        Self(Mutex::new(vec![None; POLLS_MAX]))
    }
}

impl Polls {
    /// Records a poll. Half of the interval is enough, because the previous request may have been delayed.
    pub(super) fn is_too_early(&self, code: TokenHash, now: Instant) -> bool {
        let index = usize::from(u16::from_le_bytes([code.0[0], code.0[1]])) % POLLS_MAX;
        let last = self.0.lock().expect("nothing panics while it holds the lock")[index].replace((code, now));
        last.is_some_and(|(other, at)| other == code && now < at + INTERVAL / 2)
    }
}

#[cfg(test)]
mod tests {
    use quorate_service::auth::token;

    use super::*;

    #[test]
    fn only_its_own_polls_slow_a_device_down() {
        let (polls, now, own) = (Polls::default(), Instant::now(), token::hash("own"));
        assert!(!polls.is_too_early(own, now));
        assert!(polls.is_too_early(own, now + INTERVAL / 4));
        assert!(!polls.is_too_early(own, now + INTERVAL));
        assert!((0..4 * POLLS_MAX).all(|other| !polls.is_too_early(token::hash(&other.to_string()), now)));
    }
}
