//! Who waits for whom. A device gets its notifications one by one, and neither a user nor a server takes more than a share
//! of the places, so a slow endpoint holds up only itself.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use quorate_state_machine::UserId;
use tokio::sync::{Semaphore, SemaphorePermit, oneshot};

/// Requests at once, in all, to one origin and for one user. More wait.
const REQUESTS_MAX: usize = 512;
const ORIGIN_REQUESTS_MAX: usize = 64;
const USER_REQUESTS_MAX: usize = 4;
/// Notifications that wait or are under way, of some 4 KiB each. One more is dropped.
const PENDING_MAX: usize = 16_384;
const ORIGIN_PENDING_MAX: usize = 4096;
const USER_PENDING_MAX: usize = 1024;
const DEVICE_PENDING_MAX: usize = 256;
/// The second half of an origin's places, and of all, is for users who have fewer than so many pending.
const MODEST: usize = 20;
/// An origin that has accepted something so recently is at work, not stuck.
const AT_WORK_FOR: Duration = Duration::from_secs(1);
/// Late notifications for which the nodes are asked about feeds at once. More wait, so that whispers are not crowded out.
const SECOND_LOOKS_MAX: usize = 32;

#[derive(Clone, PartialEq, Eq, Hash)]
enum Key {
    All,
    Origin(String),
    User(UserId),
    /// By its URL.
    Device(UserId, String),
}

impl Key {
    fn pending_max(&self, is_modest: bool) -> usize {
        match self {
            Key::All | Key::Origin(_) if !is_modest => self.pending_max(true) / 2,
            Key::All => PENDING_MAX,
            Key::Origin(_) => ORIGIN_PENDING_MAX,
            Key::User(_) => USER_PENDING_MAX,
            Key::Device(..) => DEVICE_PENDING_MAX,
        }
    }
}

/// Exists while something is pending in it.
#[derive(Default)]
struct Lane {
    pending: usize,
    /// Of an origin.
    accepted_at: Option<Instant>,
    /// Of all, of an origin and of a user.
    requests: Option<Arc<Semaphore>>,
    /// Of a device: closes when its newest ticket is dropped.
    last: Option<oneshot::Receiver<()>>,
}

#[derive(Clone)]
pub(super) struct Lanes {
    /// Held for look-ups, never across an await.
    lanes: Arc<Mutex<HashMap<Key, Lane>>>,
    pub(super) second_looks: Arc<Semaphore>,
}

impl Default for Lanes {
    fn default() -> Self {
        Self {
            lanes: Arc::default(),
            second_looks: Arc::new(Semaphore::new(SECOND_LOOKS_MAX)),
        }
    }
}

impl Lanes {
    /// None: a bound is reached.
    pub(super) fn enter(&self, user: UserId, origin: &str, url: &str) -> Option<Ticket> {
        let (origin, device) = (Key::Origin(origin.to_owned()), Key::Device(user, url.to_owned()));
        let keys = [Key::All, origin.clone(), Key::User(user), device.clone()];
        let mut lanes = self.lock();
        let is_modest = lanes.get(&Key::User(user)).is_none_or(|lane| lane.pending < MODEST);
        let is_full = |key: &Key| {
            lanes
                .get(key)
                .is_some_and(|lane| lane.pending >= key.pending_max(is_modest))
        };
        if keys.iter().any(is_full) {
            return None;
        }
        for key in &keys {
            lanes.entry(key.clone()).or_default().pending += 1;
        }
        let bounds = [
            (Key::User(user), USER_REQUESTS_MAX),
            (origin, ORIGIN_REQUESTS_MAX),
            (Key::All, REQUESTS_MAX),
        ];
        let requests = bounds.map(|(key, max)| {
            let requests = &mut lanes.entry(key).or_default().requests;
            Arc::clone(requests.get_or_insert_with(|| Arc::new(Semaphore::new(max))))
        });
        let (done, last) = oneshot::channel();
        Some(Ticket {
            lanes: self.clone(),
            keys,
            requests,
            before: lanes.entry(device).or_default().last.replace(last),
            _done: done,
        })
    }

    pub(super) fn note_accepted(&self, origin: &str, now: Instant) {
        if let Some(lane) = self.lock().get_mut(&Key::Origin(origin.to_owned())) {
            lane.accepted_at = Some(now);
        }
    }

    /// It works off more than any one user can have caused. What is due for it is then safer in the journal.
    pub(super) fn is_busy(&self, origin: &str, now: Instant) -> bool {
        self.lock().get(&Key::Origin(origin.to_owned())).is_some_and(|lane| {
            lane.pending > USER_PENDING_MAX && lane.accepted_at.is_some_and(|at| at + AT_WORK_FOR > now)
        })
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Key, Lane>> {
        self.lanes.lock().expect("nothing panics while it holds the lock")
    }
}

/// The place of one notification for one device, until it is dropped.
pub(super) struct Ticket {
    lanes: Lanes,
    keys: [Key; 4],
    requests: [Arc<Semaphore>; 3],
    before: Option<oneshot::Receiver<()>>,
    _done: oneshot::Sender<()>,
}

impl Ticket {
    /// Waits for the device's earlier notifications.
    pub(super) async fn turn(&mut self) {
        if let Some(before) = &mut self.before {
            // Nothing is ever sent: it is closed.
            let _ = before.await;
            self.before = None;
        }
    }

    /// Waits for the right to make a request.
    pub(super) async fn places(&self) -> [SemaphorePermit<'_>; 3] {
        let [user, origin, all] = &self.requests;
        [user.acquire().await, origin.acquire().await, all.acquire().await]
            .map(|place| place.expect("it is never closed"))
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut lanes = self.lanes.lock();
        for key in &self.keys {
            match lanes.get_mut(key) {
                Some(lane) if lane.pending > 1 => lane.pending -= 1,
                _ => drop(lanes.remove(key)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn each_bound_holds_and_nothing_stays_behind() {
        let lanes = Lanes::default();
        let fill = |of: fn(u64) -> [u64; 3]| {
            let enter =
                |[user, origin, url]: [u64; 3]| lanes.enter(UserId(user), &origin.to_string(), &url.to_string());
            let tickets: Vec<Ticket> = (0..20_000).map(of).map_while(enter).collect();
            (tickets.len(), enter([u64::MAX; 3]).is_some())
        };
        assert_eq!(fill(|_| [1, 1, 1]), (DEVICE_PENDING_MAX, true));
        assert_eq!(fill(|n| [1, n, n]), (USER_PENDING_MAX, true));
        assert_eq!(fill(|n| [n, 1, n]), (ORIGIN_PENDING_MAX, true));
        assert_eq!(fill(|n| [n, n, n]), (PENDING_MAX, false));
        assert_eq!(fill(|n| [n % 16, n, n]), (PENDING_MAX / 2, true));
        assert!(lanes.lock().is_empty());
    }

    #[test]
    fn a_slow_server_takes_only_its_share() {
        let lanes = Lanes::default();
        let enter = |user| lanes.enter(UserId(user), "slow", "url").unwrap();
        let slow: Vec<Ticket> = (0..2000).map(enter).collect();
        let at_work: Vec<_> = slow
            .iter()
            .filter_map(|ticket| ticket.places().now_or_never())
            .collect();
        assert_eq!(at_work.len(), ORIGIN_REQUESTS_MAX);
        let now = Instant::now();
        assert!(
            !lanes.is_busy("slow", now),
            "nobody waits for a server that accepts nothing"
        );
        lanes.note_accepted("slow", now);
        assert!(lanes.is_busy("slow", now) && !lanes.is_busy("slow", now + AT_WORK_FOR));
        let [mut first, mut second] = [(); 2].map(|()| lanes.enter(UserId(1), "fast", "other").unwrap());
        assert!(second.turn().now_or_never().is_none());
        assert!(first.turn().now_or_never().is_some() && first.places().now_or_never().is_some());
        drop(first);
        assert!(second.turn().now_or_never().is_some());
    }
}
