//! Holds the memory of transfers while they wait for their clients, so that a full budget can break off a slow one.
//!
//! The budget owns that memory, because nothing polls the response of a client that has stopped reading.

use std::any::Any;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use tokio::time::Instant;

use super::{Budget, Share, Used};
use crate::admission::rate_key::RateKey;
use crate::error::Error;

/// A younger transfer is never broken off, so that a burst of fast ones wastes no work.
const SLOW_AFTER: Duration = Duration::from_secs(1);

/// When a transfer began, and a unique number.
type Key = (Instant, u64);
type Memory = (Share, Box<dyn Any + Send>);

/// The paused transfers of each caller. Each holds a part of the budget, which bounds their number.
#[derive(Default)]
pub(super) struct PausedTransfers {
    by_caller: HashMap<RateKey, BTreeMap<Key, Memory>>,
    last_number: u64,
}

impl PausedTransfers {
    /// Drop the result only after unlocking the budget, because dropping a share locks it.
    fn remove(&mut self, caller: &RateKey, key: Key) -> Option<Memory> {
        let transfers = self.by_caller.get_mut(caller)?;
        let memory = transfers.remove(&key);
        if transfers.is_empty() {
            self.by_caller.remove(caller);
        }
        memory
    }
}

impl Used {
    /// Removes the oldest slow transfer of the caller who holds the most, if that is more than `bytes`.
    pub(super) fn take_slow_transfer(&mut self, bytes: usize) -> Option<Memory> {
        let now = Instant::now();
        let slow = self.paused.by_caller.iter().filter_map(|(caller, transfers)| {
            let (held, key) = (*self.by_caller.get(caller)?, *transfers.keys().next()?);
            (held > bytes && key.0 + SLOW_AFTER <= now).then_some((held, caller, key))
        });
        let (_, caller, key) = slow.max_by_key(|(held, ..)| *held)?;
        let caller = caller.clone();
        self.paused.remove(&caller, key)
    }
}

impl Share {
    /// Keeps the transfer from being broken off. Use it for a response that the client cannot ask for again.
    #[doc(hidden)]
    #[must_use]
    pub fn protected(mut self) -> Self {
        self.is_protected = true;
        self
    }
}

/// The share and the data of a transfer that waits for its client.
pub(crate) enum Paused<T> {
    /// Small and protected transfers, and those of root, are never broken off.
    Kept(Share, T),
    InBudget(Handle),
}

pub(crate) struct Handle {
    budget: Budget,
    caller: RateKey,
    key: Key,
}

impl<T: Any + Send> Paused<T> {
    pub(crate) fn new(share: Share, data: T, began: Instant) -> Self {
        let Some((caller, budget)) = share
            .caller
            .clone()
            .zip(share.budget.clone())
            .filter(|_| !share.is_protected)
        else {
            return Self::Kept(share, data);
        };
        let mut used = budget.used();
        used.paused.last_number += 1;
        let key = (began, used.paused.last_number);
        let transfers = used.paused.by_caller.entry(caller.clone()).or_default();
        transfers.insert(key, (share, Box::new(data)));
        drop(used);
        Self::InBudget(Handle { budget, caller, key })
    }

    /// Fails with 429 if the transfer was broken off.
    pub(crate) fn resume(self) -> Result<(Share, T), Error> {
        match self {
            Self::Kept(share, data) => Ok((share, data)),
            Self::InBudget(handle) => {
                let (share, data) = handle.take().ok_or_else(|| handle.budget.refuse(" for this caller"))?;
                Ok((share, *data.downcast().expect("`new` has stored this type")))
            }
        }
    }
}

impl Handle {
    fn take(&self) -> Option<Memory> {
        self.budget.used().paused.remove(&self.caller, self.key)
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.take();
    }
}
