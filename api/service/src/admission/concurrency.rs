//! Limits the number of concurrent requests in each class. Every class has its own permits, so reads that wait for a
//! majority cannot block writes, and neither can block administrative requests. Requests do not wait for a permit. If
//! none is free, the request is refused and the client retries on any node.
//!
//! While less than half of a class's permits are in use, no per-caller limit applies, so the caller usually need not be
//! looked up. Of the remaining half, a single caller can take at most a quarter. The last quarter is only for callers
//! who hold few.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use prometheus::{IntCounter, IntGauge};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::admission::budget::Share;
use crate::admission::rate_key::RateKey;
use crate::config::Limits;
use crate::error::{Error, Kind};
use crate::metrics::{GaugeGuard, Metrics};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Class {
    Read,
    Write,
    /// Cluster and backup routes. They are separate so that an operator can still act during an overload.
    Admin,
    /// Long polls, which wait for a lock or for new events.
    Wait,
    /// Open event streams.
    Stream,
    /// Open WebSockets. The requests sent over them use write permits.
    Socket,
    /// Request bodies that did not arrive with their headers. They are separate from writes, so that slow bodies block
    /// only other slow bodies.
    Body,
    /// File transfers, which may take hours.
    Upload,
    Download,
}

impl Class {
    /// Returns the class's label in metrics.
    pub fn label(self) -> &'static str {
        match self {
            Self::Read => "reads",
            Self::Write => "writes",
            Self::Admin => "administration",
            Self::Wait => "waits",
            Self::Stream => "streams",
            Self::Socket => "sockets",
            Self::Body => "bodies",
            Self::Upload => "uploads",
            Self::Download => "downloads",
        }
    }

    /// Returns the words that complete "too many … on this node".
    fn plural(self) -> &'static str {
        match self {
            Self::Read => "reads in progress",
            Self::Write => "writes in progress",
            Self::Admin => "administrative requests in progress",
            Self::Wait => "waiting requests",
            Self::Stream => "open streams",
            Self::Socket => "open sockets",
            Self::Body => "request bodies being received",
            Self::Upload => "uploads in progress",
            Self::Download => "downloads in progress",
        }
    }

    const ALL: [Self; 9] = [
        Self::Read,
        Self::Write,
        Self::Admin,
        Self::Wait,
        Self::Stream,
        Self::Socket,
        Self::Body,
        Self::Upload,
        Self::Download,
    ];
}

/// A node's permits for all classes.
pub struct ConcurrencyLimiter {
    /// One pool for each class, in the order of `Class::ALL`.
    classes: [Pool; Class::ALL.len()],
}

struct Pool {
    free: Arc<Semaphore>,
    taken: IntGauge,
    refused: IntCounter,
    /// The number of permits to which per-caller limits apply. The limits take effect once at most this many permits
    /// are free.
    shared: usize,
    /// The number of these permits that one caller may hold.
    caller_max: usize,
    counts: Counts,
}

/// The number of permits that each caller holds under the per-caller limit. There are never more entries than permits.
/// The lock is held for one lookup, never across an await.
type Counts = Arc<Mutex<HashMap<RateKey, usize>>>;

/// One caller may hold at most `1 / CALLERS_MIN` of the permits to which per-caller limits apply.
const CALLERS_MIN: usize = 4;
/// It takes this many further callers to use up the last of those parts.
const LAST_CALLERS_MIN: usize = 64;

/// A permit for one request, released when it is dropped.
pub struct Permit {
    _permit: OwnedSemaphorePermit,
    _counted: GaugeGuard,
    caller: Option<(Counts, RateKey)>,
    /// The memory that a request has reserved for its body, kept while the request waits.
    pub memory: Option<Waiting>,
}

/// The memory that is reserved for a request with a small body while the request waits.
pub struct Waiting {
    pub of_caller: Share,
    /// The memory counted against the client's IP address. It is set only if the request has no valid token.
    pub of_address: Option<Share>,
}

impl Pool {
    fn counts_callers(&self) -> bool {
        (1..=self.shared).contains(&self.free.available_permits())
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let Some((counts, caller)) = self.caller.take() else {
            return;
        };
        let mut counts = counts.lock().expect("nothing panics while it holds the lock");
        if let Some(count @ 2..) = counts.remove(&caller) {
            counts.insert(caller, count - 1);
        }
    }
}

impl ConcurrencyLimiter {
    pub(crate) fn new(limits: &Limits, metrics: &Metrics) -> Self {
        let classes = Class::ALL.map(|class| {
            let pool = match class {
                Class::Read => limits.reads_max,
                Class::Write => limits.writes_max,
                Class::Admin => limits.admin_max,
                Class::Wait => limits.waits_max,
                Class::Stream => limits.streams_max,
                Class::Socket => limits.sockets_max,
                Class::Body => limits.bodies_max,
                Class::Upload => limits.uploads_max,
                Class::Download => limits.downloads_max,
            };
            // Over HTTP/1.1 each stream needs a connection, so the connections may run out before these permits.
            let usable = match class {
                Class::Stream => pool.min(limits.connections_max),
                _ => pool,
            };
            Pool {
                free: Arc::new(Semaphore::new(pool)),
                taken: match class {
                    // Streams have their own gauge, which existing dashboards use.
                    Class::Stream => metrics.streams.clone(),
                    _ => metrics.in_flight.with_label_values(&[class.label()]),
                },
                refused: metrics.refused.with_label_values(&[class.label()]),
                shared: match class {
                    // File transfers have no per-caller limit here, because `files::transfer_slots` applies one.
                    Class::Upload | Class::Download => 0,
                    _ => pool - usable.div_ceil(2),
                },
                caller_max: (usable / 2).div_ceil(CALLERS_MIN).max(1),
                counts: Counts::default(),
            }
        });
        Self { classes }
    }

    /// Returns whether the per-caller limits of this class apply at the moment.
    pub(crate) fn counts_callers(&self, class: Class) -> bool {
        self.pool(class).counts_callers()
    }

    fn pool(&self, class: Class) -> &Pool {
        &self.classes[class as usize]
    }

    /// Takes a permit, or fails with 429. `caller` is `None` for a caller that may use all permits.
    pub fn try_acquire(&self, class: Class, caller: Option<&RateKey>) -> Result<Permit, Error> {
        let seats = self.pool(class);
        let caller = caller.filter(|_| seats.counts_callers());
        let Ok(seat) = Arc::clone(&seats.free).try_acquire_owned() else {
            seats.refused.inc();
            return Err(full(class));
        };
        if let Some(caller) = caller {
            let mut counts = seats.counts.lock().expect("nothing panics while it holds the lock");
            let count = counts.entry(caller.clone()).or_default();
            let count_max = match seats.free.available_permits() < seats.caller_max {
                true => seats.caller_max.div_ceil(LAST_CALLERS_MIN),
                false => seats.caller_max,
            };
            if *count >= count_max {
                seats.refused.inc();
                let detail = format!("this caller has too many {} on this node", class.plural());
                // Close the connection. Otherwise this caller's refused requests could use up the node's connection
                // limit.
                return Err(Error {
                    closes_connection: true,
                    ..Error::new(Kind::Overloaded, detail)
                });
            }
            *count += 1;
        }
        Ok(Permit {
            _permit: seat,
            _counted: GaugeGuard::new(&seats.taken),
            caller: caller.map(|caller| (Arc::clone(&seats.counts), caller.clone())),
            memory: None,
        })
    }

    /// Fails with 429 if no permit is free, without taking one. This refuses a request before any work is done for it.
    pub fn check_capacity(&self, class: Class) -> Result<(), Error> {
        let seats = self.pool(class);
        if seats.free.available_permits() > 0 {
            return Ok(());
        }
        seats.refused.inc();
        Err(full(class))
    }
}

fn full(class: Class) -> Error {
    Error::new(Kind::Overloaded, format!("too many {} on this node", class.plural()))
}

/// Marks a request that occupies one of the last free connections. It may not become a stream, a WebSocket or a long
/// poll, so that other requests still get through.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct ReservedConnection;

impl ReservedConnection {
    /// Refuses a request that has this mark.
    pub fn refuse(request: &http::request::Parts) -> Result<(), Error> {
        if request.extensions.get::<Self>().is_none() {
            return Ok(());
        }
        let mut error = Error::new(Kind::Overloaded, "too many connections on this node");
        error.closes_connection = true;
        Err(error)
    }
}

#[cfg(test)]
mod tests {
    use prometheus::Registry;

    use super::*;

    #[test]
    fn one_full_class_leaves_all_others_open() {
        let limits = Limits {
            reads_max: 1,
            writes_max: 1,
            admin_max: 1,
            waits_max: 1,
            streams_max: 1,
            sockets_max: 1,
            bodies_max: 1,
            uploads_max: 1,
            downloads_max: 1,
            ..Limits::default()
        };
        for full in Class::ALL {
            let metrics = Metrics::new(Registry::new());
            let limiter = ConcurrencyLimiter::new(&limits, &metrics);
            let held = limiter.try_acquire(full, None).ok().unwrap();
            assert_eq!(limiter.check_capacity(full).unwrap_err().kind, Kind::Overloaded);
            for class in Class::ALL {
                assert_eq!(
                    limiter.try_acquire(class, None).is_ok(),
                    class != full,
                    "{class:?} beside {full:?}"
                );
                let refused = metrics.refused.with_label_values(&[class.label()]).get();
                assert_eq!(refused, if class == full { 2 } else { 0 });
            }
            drop(held);
            assert!(limiter.try_acquire(full, None).is_ok());
        }
    }

    #[test]
    fn a_caller_gets_a_quarter_of_the_second_half() {
        let limits = Limits {
            reads_max: 16,
            ..Limits::default()
        };
        let limiter = ConcurrencyLimiter::new(&limits, &Metrics::new(Registry::new()));
        let all = |caller: Option<RateKey>| -> Vec<Permit> {
            std::iter::from_fn(|| limiter.try_acquire(Class::Read, caller.as_ref()).ok()).collect()
        };
        let user = |id| Some(RateKey::User(quorate_state_machine::UserId(id)));
        let held = [user(1), user(2), Some(RateKey::Anonymous), user(1), None].map(all);
        assert_eq!(held.each_ref().map(Vec::len), [10, 2, 2, 0, 2]);
        drop(held);
        assert!(limiter.pool(Class::Read).counts.lock().unwrap().is_empty());
        assert_eq!(all(None).len(), 16);
    }

    #[test]
    fn sixty_users_cannot_take_all_permits() {
        let limiter = ConcurrencyLimiter::new(&Limits::default(), &Metrics::new(Registry::new()));
        let take = |id| {
            limiter
                .try_acquire(Class::Write, Some(&RateKey::User(quorate_state_machine::UserId(id))))
                .ok()
        };
        let _held: Vec<_> = (0..60).flat_map(|id| std::iter::from_fn(move || take(id))).collect();
        assert!(take(60).is_some());
    }
}
