//! Uploads that arrived whole and became no file, for instance because the sender hung up. Their bytes stay on the disks
//! for a while and count against no quota, so they have a bound of their own.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use quorate_state_machine::UserId;
use tokio::time::Instant;

use crate::problem::{Kind, Problem};

/// All counts begin again after this time, by which the store has removed the first of those bytes.
const PERIOD: Duration = Duration::from_mins(90);
/// More users are not counted.
const USERS_MAX: usize = 50_000;
/// As a multiple of the quota: an upload that fills it may fail twice, and be repeated.
const QUOTAS_MAX: u64 = 2;

/// Held for one look-up, never across an await.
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

    pub(crate) fn check(&self, user: UserId, quota_bytes: u64) -> Result<(), Problem> {
        let bytes = self.period().bytes.get(&user).copied().unwrap_or(0);
        if user != UserId::ROOT && bytes > quota_bytes.saturating_mul(QUOTAS_MAX) {
            return Err(Problem::new(
                Kind::Overloaded,
                "too many of your uploads have lately become no file",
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
