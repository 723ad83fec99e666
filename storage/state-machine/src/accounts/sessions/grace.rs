//! The refresh tokens that newer ones have replaced, and that an honest client may still show.
//!
//! A client can have several processes or tabs, and each may refresh. So a replaced token is served for a short time.
//! Refusing it would not do, because a client signs out after a refusal.
//!
//! Tokens that were given out together are twins until they are exchanged. A tab that slept may show its twin much later.
//! That is refused, but it is no sign of theft, because nobody has shown that token before.

use crate::engine::prelude::*;

/// How long a replaced token is served, on the replicated clock. Tokens that are given out within this time are twins.
/// A browser runs the timers of a hidden tab only once a minute.
pub(super) const GRACE_MS: u64 = 2 * 60 * 1000;
/// The maximum number of a session's replaced tokens. A further one pushes out the oldest, which then counts as old.
const REPLACED_MAX: usize = 8;

/// Oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(super) struct ReplacedTokens(Vec<Replaced>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
struct Replaced {
    token: TokenHash,
    served_until_ms: u64,
    is_twin: bool,
}

impl Replaced {
    fn is_harmless(&self, now_ms: u64) -> bool {
        self.is_twin || now_ms < self.served_until_ms
    }
}

impl ReplacedTokens {
    pub(super) fn add(&mut self, token: TokenHash, is_twin: bool, now_ms: u64) {
        self.0.retain(|it| it.is_harmless(now_ms));
        if self.0.len() == REPLACED_MAX {
            self.0.remove(0);
        }
        self.0.push(Replaced {
            token,
            served_until_ms: now_ms.saturating_add(GRACE_MS),
            is_twin,
        });
    }

    /// Returns whether the token is still served, and records that it is exchanged. That does not prolong its time.
    pub(super) fn exchange(&mut self, token: TokenHash, now_ms: u64) -> bool {
        let mut served = self.0.iter_mut().filter(|it| now_ms < it.served_until_ms);
        let found = served.find(|it| it.token == token);
        found.map(|it| it.is_twin = false).is_some()
    }

    pub(super) fn contains(&self, token: TokenHash) -> bool {
        self.0.iter().any(|it| it.token == token)
    }

    pub(super) fn excuses(&self, token: TokenHash, now_ms: u64) -> bool {
        self.0.iter().any(|it| it.token == token && it.is_harmless(now_ms))
    }
}
