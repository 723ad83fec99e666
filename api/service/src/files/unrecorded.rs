//! Limits the bytes of unrecorded uploads. These arrived completely but were never recorded as a file in the state, for
//! instance because the sender disconnected. Their bytes stay on disk for a while and count against no quota, so they
//! need their own limit.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use quorate_state_machine::UserId;
use tokio::time::Instant;

use crate::error::{Error, Kind};

/// The interval at which the per-user counts of bytes that were uploaded but never recorded as a file are reset. By
/// then the file store has removed the oldest of those bytes.
const PERIOD: Duration = Duration::from_mins(90);
/// The maximum number of users that are tracked. Further users are not counted.
const USERS_MAX: usize = 50_000;
/// The limit on the bytes that a user has uploaded without their being recorded as a file, as a multiple of the file
/// quota. An upload that fills the quota can fail twice and still be retried.
const QUOTAS_MAX: u64 = 2;

/// The bytes per user that were uploaded but never became a file. The mutex is held only briefly, never across an
/// await.
pub(crate) struct Unrecorded(Mutex<Period>);

struct Period {
    began: Instant,
    bytes: HashMap<UserId, u64>,
}

impl Unrecorded {
    pub(super) fn new() -> Self {
        Self(Mutex::new(Period {
            began: Instant::now(),
            bytes: HashMap::new(),
        }))
    }

    pub(crate) fn check(&self, user: UserId, quota_bytes: u64) -> Result<(), Error> {
        let bytes = self.period().bytes.get(&user).copied().unwrap_or(0);
        if user != UserId::ROOT && bytes > quota_bytes.saturating_mul(QUOTAS_MAX) {
            return Err(Error::new(
                Kind::Overloaded,
                "too many of your recent uploads were abandoned or failed: try again later",
            ));
        }
        Ok(())
    }

    pub(crate) fn arrived(&self, user: UserId, bytes: u64) {
        let mut period = self.period();
        if period.bytes.len() < USERS_MAX || period.bytes.contains_key(&user) {
            *period.bytes.entry(user).or_default() += bytes;
        }
    }

    pub(crate) fn recorded(&self, user: UserId, bytes: u64) {
        let mut period = self.period();
        if let Some(before) = period.bytes.remove(&user).filter(|before| *before > bytes) {
            period.bytes.insert(user, before - bytes);
        }
    }

    fn period(&self) -> MutexGuard<'_, Period> {
        let mut period = self.0.lock().expect("nothing panics while it holds the lock");
        if period.began.elapsed() >= PERIOD {
            (period.began, period.bytes) = (Instant::now(), HashMap::new());
        }
        period
    }
}
