//! Lets work accumulate into batches. This is used where a hundred items cost hardly more than one: for the commands in
//! a log entry, for the reads that one round of heartbeats confirms, and for the forwarded writes in a network packet.

/// The maximum number of times that a task yields to let its batch grow.
const YIELDS_MAX: u32 = 4;

/// Decides how often a batching task yields before it starts a batch.
///
/// The runtime runs the most recently woken task first. So the batching task would run right after the first of many
/// ready requests, and start a batch with only that one. To avoid this it calls `yield_now`, which lets the other ready
/// tasks add their work. No timer is involved: on an idle node this takes microseconds.
#[derive(Debug, Default)]
pub struct Batching {
    yields: u32,
    seen: usize,
}

impl Batching {
    /// Returns whether to yield again. Call it after each yield, with the number of `waiting` items and the batch's
    /// capacity `enough`.
    pub fn goes_on(&mut self, waiting: usize, enough: usize) -> bool {
        let grew = waiting > self.seen;
        self.yields += 1;
        self.seen = waiting;
        grew && self.yields < YIELDS_MAX && waiting < enough
    }

    /// Yields as long as the number of `waiting` items grows.
    pub(crate) async fn let_grow(waiting: impl Fn() -> usize, enough: usize) {
        let mut batching = Self::default();
        tokio::task::yield_now().await;
        while batching.goes_on(waiting(), enough) {
            tokio::task::yield_now().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yields_while_the_batch_grows_up_to_a_limit() {
        assert!(!Batching::default().goes_on(0, 10), "no other task has work");
        let mut batching = Batching::default();
        assert!(batching.goes_on(3, 10));
        assert!(!batching.goes_on(3, 10), "the batch did not grow");
        assert!(!Batching::default().goes_on(10, 10), "the batch is full");
        let mut batching = Batching::default();
        let yields = (1..).take_while(|more| batching.goes_on(*more, usize::MAX)).count();
        assert_eq!(yields, 3, "yields are bounded even if work keeps arriving");
    }
}
