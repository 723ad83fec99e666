//! Logs why peers are refused. Repeated messages are suppressed, because peers retry many times a second.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use tokio::time::Instant;

const REPEAT_INTERVAL: Duration = Duration::from_secs(10);
/// The maximum number of remembered messages. Beyond it, all are forgotten and will be logged again.
const REMEMBERED_MAX: usize = 64;

#[derive(Debug, Default)]
pub struct RefusalLog {
    /// When each pair of peer and reason was last logged. The lock is held only for a look-up, never across an await.
    last_logged: Mutex<BTreeMap<(String, String), Instant>>,
}

impl RefusalLog {
    /// Logs a warning, unless the same peer and reason were logged recently. `peer` is an address, and `what` is the
    /// log message.
    pub fn say(&self, peer: &str, reason: &str, what: &'static str) {
        if self.is_new(peer, reason) {
            tracing::warn!(peer, reason, "{what}");
        }
    }

    fn is_new(&self, peer: &str, reason: &str) -> bool {
        let mut said = self.last_logged.lock().expect("no panic while the lock is held");
        let key = (peer.to_owned(), reason.to_owned());
        if said.get(&key).is_some_and(|at| at.elapsed() < REPEAT_INTERVAL) {
            return false;
        }
        if said.len() >= REMEMBERED_MAX {
            said.clear();
        }
        said.insert(key, Instant::now());
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_message_is_repeated_only_after_the_interval() {
        let refusals = RefusalLog::default();
        assert!(refusals.is_new("a", "expired"));
        assert!(!refusals.is_new("a", "expired"));
        assert!(refusals.is_new("b", "expired") && refusals.is_new("a", "unknown"));
        tokio::time::advance(REPEAT_INTERVAL).await;
        assert!(refusals.is_new("a", "expired"));
        for number in 0..1000 {
            refusals.is_new("c", &number.to_string());
        }
        assert!(refusals.last_logged.lock().unwrap().len() <= REMEMBERED_MAX);
    }
}
