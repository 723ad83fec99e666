//! Divides the permits for expensive work fairly among callers. One caller gets at most half of the permits. That
//! caller's further requests wait in a queue of their own, so other callers wait behind only a few of them.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, Weak};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::admission::rate_key::RateKey;

#[doc(hidden)]
pub struct CallerPermits {
    all: Arc<Semaphore>,
    of_one_caller: usize,
    /// The queue of each caller; `None` is root. Idle callers are removed before the map grows. The mutex is held only
    /// briefly, never across an await.
    callers: Mutex<HashMap<Option<RateKey>, Weak<Semaphore>>>,
}

/// A request at the head of its caller's queue.
pub(crate) struct Head {
    all: Arc<Semaphore>,
    own: OwnedSemaphorePermit,
}

/// A permit for expensive work, released on drop.
pub struct WorkPermit {
    _permits: [OwnedSemaphorePermit; 2],
}

impl CallerPermits {
    pub fn new(at_once: usize) -> Self {
        Self {
            all: Arc::new(Semaphore::new(at_once)),
            of_one_caller: at_once.div_ceil(2),
            callers: Mutex::default(),
        }
    }

    /// Waits behind the caller's earlier requests, and then for a permit.
    pub async fn acquire(&self, caller: &Option<RateKey>) -> WorkPermit {
        self.head(caller).await.acquire().await
    }

    /// Returns how many of the caller's requests hold a permit or wait for one.
    pub(crate) fn queued(&self, caller: &Option<RateKey>) -> usize {
        Arc::strong_count(&self.queue_of(caller)) - 1
    }

    /// Waits behind the caller's earlier requests.
    pub(crate) async fn head(&self, caller: &Option<RateKey>) -> Head {
        let own = self.queue_of(caller).acquire_owned().await;
        Head {
            all: Arc::clone(&self.all),
            own: own.expect("the semaphore is never closed"),
        }
    }

    fn queue_of(&self, caller: &Option<RateKey>) -> Arc<Semaphore> {
        let mut callers = self.callers.lock().expect("nothing panics while it holds the lock");
        if let Some(queue) = callers.get(caller).and_then(Weak::upgrade) {
            return queue;
        }
        if callers.len() == callers.capacity() {
            callers.retain(|_, queue| queue.strong_count() > 0);
            let left = callers.len();
            callers.reserve(left);
        }
        let queue = Arc::new(Semaphore::new(self.of_one_caller));
        callers.insert(caller.clone(), Arc::downgrade(&queue));
        queue
    }
}

impl Head {
    /// Waits for a permit. Only requests at the head of their callers' queues can be ahead of this one.
    pub(crate) async fn acquire(self) -> WorkPermit {
        let any = self.all.acquire_owned().await.expect("the semaphore is never closed");
        WorkPermit {
            _permits: [self.own, any],
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use quorate_state_machine::UserId;

    use super::*;

    #[test]
    fn one_caller_gets_half_of_the_permits_and_is_removed_afterwards() {
        let permits = CallerPermits::new(2);
        let of = |user| Some(RateKey::User(UserId(user)));
        let take = |user| async { permits.acquire(&of(user)).await }.now_or_never();
        let first = take(1);
        assert!(first.is_some() && take(1).is_none());
        let second = take(2);
        assert!(second.is_some() && take(3).is_none());
        assert_eq!([1, 3].map(|user| permits.queued(&of(user))), [1, 0]);
        drop(first);
        assert!((3..1000).all(|user| take(user).is_some()));
        assert!(permits.callers.lock().unwrap().len() < 20);
    }
}
