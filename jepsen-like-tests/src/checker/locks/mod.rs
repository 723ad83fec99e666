//! The lock checker. It verifies that each lock has one holder at a time, for the promised duration, in token order.
//!
//! Every grant has a token, and every operation under that grant names the token. So only one order has to be checked:
//! the grant of a token, the operations and reads under it, its release, reads of the free lock, then the next token.
//! As for registers, each operation must be able to take effect in that order at some moment between its start and its
//! end. In addition, no operation that follows a hold may finish before that hold can have ended.
//!
//! **The earliest end of a hold** is computed from the clients' clock alone. A grant happens no earlier than its
//! request, and no earlier than any change that precedes it in the order. Reads do not count here, because the ttl
//! starts when the grant is proposed, but reads see the grant only once it is committed. The hold then lasts at least
//! its ttl, or the ttl of a renewal from the time of that request, unless the holder requests a release sooner. There
//! is no upper limit, because the store's clock stops while there is no leader.
//!
//! **Waiters** are identified by their owner name, which is unique to one attempt. An owner that was refused, was seen
//! to have left, or released the lock must never wait for or hold it again. Waiters are served in order of arrival.
//!
//! | `f` | `key` | beginning | end |
//! |---|---|---|---|
//! | `lock.acquire` | lock | `value`: [`Acquire`] | `ok`: `value`: [`Granted`]; `fail`: the attempt is over; `info`: unknown, or cancelled by closing the connection |
//! | `lock.renew`, `lock.release` | lock | `value`: [`TokenRequest`] | `ok`; `fail` with `value` `"lost"`: the lock is lost; `fail` without `value`: not applied |
//! | `counter.add` | counter | see [`super::updates`] | `ok` also has the write's `rev`, if known; `fail` with `value` `"lost"` |
//! | `lock.look` | lock | | `ok`: `value`: [`LockState`], linearizable |
//! | `lock.drain` | lock | | `ok`: the lock could be acquired at the end of the run; `fail`: it could not |
//! | `fence.write` | lock | `value`: [`TokenRequest`] | `ok`: an external resource accepted the token, and `seq` numbers the accepted writes; `fail`: it had seen a greater token |

mod fences;
mod operations;
mod order;
mod owners;

#[cfg(test)]
mod tests;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::{Checker, Findings};
use crate::history::Event;

pub const ACQUIRE: &str = "lock.acquire";
pub const RENEW: &str = "lock.renew";
pub const RELEASE: &str = "lock.release";
pub const READ: &str = "lock.look";
pub const DRAIN: &str = "lock.drain";
pub const FENCE: &str = "fence.write";
/// The `value` of a failed operation whose token does not hold the lock.
pub const LOST: &str = "lost";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acquire {
    /// A name that is unique to this attempt.
    pub owner: String,
    pub ttl_ms: u64,
    pub wait_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Granted {
    pub token: u64,
    /// The remaining time of the hold. If 0, the lock may already be lost.
    pub expires_in_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenRequest {
    pub token: u64,
    /// The ttl that a renewal asks for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_ms: Option<u64>,
}

/// The result of reading a lock.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockState {
    pub holder: Option<Holder>,
    /// Owners in the order in which they will be served.
    pub queue: Vec<String>,
    pub last_token: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder {
    pub owner: String,
    pub token: u64,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct LockChecker;

impl Checker for LockChecker {
    fn name(&self) -> &'static str {
        "locks"
    }

    fn description(&self) -> &'static str {
        "a lock has one holder at a time for the whole ttl, tokens only grow, and waiters are served once and in order"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["grants"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut judgement = Findings::default();
        let locks = operations::locks(events)?;
        for (name, lock) in &locks {
            let ends = order::check(name, lock, &mut judgement);
            fences::check(name, lock, &ends, &mut judgement);
            owners::check(name, lock, &mut judgement);
        }
        order::check_tokens(&locks, &mut judgement);
        operations::count(&locks, &mut judgement);
        Ok(judgement)
    }
}
