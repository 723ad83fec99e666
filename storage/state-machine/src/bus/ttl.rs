//! The time to live of a record, a service instance or an election candidate.

use bincode::{Decode, Encode};

/// A running time to live: its length and its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Ttl {
    pub ttl_ms: u64,
    /// The expiry time, on the replicated clock.
    pub expires_ms: u64,
}

impl Ttl {
    pub(crate) fn from_now(now_ms: u64, ttl_ms: u64) -> Self {
        Self {
            ttl_ms,
            expires_ms: now_ms.saturating_add(ttl_ms),
        }
    }

    pub(crate) fn is_expired(self, now_ms: u64) -> bool {
        self.expires_ms <= now_ms
    }

    /// Returns the time left at `now_ms` on the replicated clock. It never exceeds the ttl, even on a node whose clock
    /// is behind.
    pub fn left_ms(self, now_ms: u64) -> u64 {
        self.expires_ms.saturating_sub(now_ms).min(self.ttl_ms)
    }
}
