//! How long a record, an instance of a service or a candidate lives.

use bincode::{Decode, Encode};

/// A time to live that has begun.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Ttl {
    pub ttl_ms: u64,
    /// On the replicated clock.
    pub expires_ms: u64,
}

impl Ttl {
    pub(crate) fn from_now(now_ms: u64, ttl_ms: u64) -> Self {
        Self {
            ttl_ms,
            expires_ms: now_ms.saturating_add(ttl_ms),
        }
    }

    pub(crate) fn is_over(self, now_ms: u64) -> bool {
        self.expires_ms <= now_ms
    }

    /// What is left at a time of the replicated clock. Never more than the ttl, also on a node whose clock is behind.
    pub fn left_ms(self, now_ms: u64) -> u64 {
        self.expires_ms.saturating_sub(now_ms).min(self.ttl_ms)
    }
}
