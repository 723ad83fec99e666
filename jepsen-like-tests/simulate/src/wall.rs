//! The wall clocks of simulated nodes. Each has a random offset and can jump.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// 2026-01-01, the time at which every simulation begins.
const BEGIN_MS: i64 = 1_767_225_600_000;
/// The range of a clock's initial offset, realistic for a machine without time synchronization.
const OFFSET_MS: std::ops::Range<i64> = -600_000..600_000;

#[derive(Debug, Clone)]
pub(crate) struct WallClock {
    offset_ms: Arc<AtomicI64>,
}

impl WallClock {
    /// Creates a node's clock. It uses its own random number generator, so that it does not shift other random choices.
    pub(crate) fn new(node: u64, seed: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed.rotate_left(32) ^ node);
        Self {
            offset_ms: Arc::new(AtomicI64::new(rng.random_range(OFFSET_MS))),
        }
    }

    pub(crate) fn jump(&self, by_ms: i64) {
        self.offset_ms.fetch_add(by_ms, Ordering::Relaxed);
    }

    pub(crate) fn now_ms(&self) -> u64 {
        let since_ms = turmoil::sim_elapsed().map_or(0, |elapsed| elapsed.as_millis());
        let since_ms = i64::try_from(since_ms).unwrap_or(i64::MAX);
        u64::try_from(BEGIN_MS + since_ms + self.offset_ms.load(Ordering::Relaxed)).unwrap_or(0)
    }
}
