//! Long polls for changes. Every write is a hint for them, so they look at a bounded pace.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use quorate_state_machine::{Caller, Topic};
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::problem::Problem;
use crate::replica::Level;
use crate::request::{Call, ReadIntent};
use crate::watching::{Watch, Woken};

/// The least time between two looks of one poll.
const PACE: Duration = Duration::from_millis(50);
/// Groups share so many turns, by the hash of their names, so that no table grows with them.
const TURNS: usize = 256;

/// Members of a group that were woken together look one after the other. Otherwise each would propose a take for the one
/// change that there is.
pub(super) struct Turns {
    hasher: RandomState,
    turns: Vec<Mutex<()>>,
}

impl Default for Turns {
    fn default() -> Self {
        Self {
            hasher: RandomState::new(),
            turns: (0..TURNS).map(|_| Mutex::new(())).collect(),
        }
    }
}

pub(crate) struct Poll<'a> {
    call: &'a Call,
    watch: Watch,
    until: Instant,
    looked: Instant,
    has_place: bool,
}

impl<'a> Poll<'a> {
    /// It must be made before the first look, so that no change falls between the two.
    pub(crate) fn new(call: &'a Call, caller: &Caller, wait_ms: u64) -> Self {
        let now = Instant::now();
        Self {
            call,
            watch: Watch::new(&call.app, caller, Topic::Journal),
            until: now + Duration::from_millis(wait_ms),
            looked: now,
            has_place: false,
        }
    }

    /// Waits for a write, or for `due`. False: the poll is over.
    pub(crate) async fn again(&mut self, due: Option<Duration>) -> Result<bool, Problem> {
        let now = Instant::now();
        if now >= self.until {
            return Ok(false);
        }
        if !std::mem::replace(&mut self.has_place, true) {
            self.call.waiting()?;
        }
        let wake_at = now + due.unwrap_or(Duration::MAX).min(self.until - now);
        match self.watch.wait(wake_at).await {
            Woken::End => return Ok(false),
            Woken::Time if wake_at == self.until => return Ok(false),
            Woken::Time | Woken::Hint => {}
        }
        if self.looked.elapsed() < PACE {
            sleep_until(self.until.min(self.looked + PACE)).await;
        }
        self.looked = Instant::now();
        Ok(true)
    }

    /// None: the poll's time ended first.
    pub(crate) async fn turn(&mut self, group: &str) -> Option<MutexGuard<'a, ()>> {
        let call = self.call;
        let Turns { hasher, turns } = &call.app.bus.turns;
        let turn = &turns[hasher.hash_one(group) as usize % TURNS];
        timeout_at(self.until, turn.lock()).await.ok()
    }
}

/// For a further read of a request, from this node's state and with a deadline of its own.
pub(crate) fn locally(call: &Call) -> Result<ReadIntent, Problem> {
    let mut intent = call.read_intent(&call.params()?)?;
    intent.options.level = Level::Local;
    Ok(intent)
}
