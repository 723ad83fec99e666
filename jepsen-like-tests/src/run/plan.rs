//! Decides which fault comes next, and when. Only the seed determines this, so the same seed gives the same faults in
//! the same order, as far as timing and the cluster's state allow.

use std::time::Duration;

use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// The number of faults in a round without overlap. The two types of round alternate, and a fault-free period follows
/// each round.
const SINGLE_ROUND_FAULTS: u64 = 3;
/// The number of faults in a round with overlap.
const OVERLAPPING_ROUND_FAULTS: u64 = 12;
/// The first ChaCha stream number that the fault plan uses for its random numbers. The clients use the same seed with
/// other stream numbers.
const PLAN_STREAM: u64 = 1 << 62;

#[derive(Debug)]
pub struct Plan {
    seed: u64,
    rng: ChaCha8Rng,
    /// How often each kind of fault has been injected.
    times: Vec<u64>,
    at_once: usize,
    every: Duration,
    round: u64,
    /// The number of faults injected in this round.
    made: u64,
    /// The number of attempts so far. Each attempt gets its own random number stream.
    attempts: u64,
}

impl Plan {
    /// Creates a plan for the fault kinds `0..kinds`.
    pub fn new(kinds: usize, seed: u64, at_once: usize, every: Duration) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(PLAN_STREAM);
        Self {
            seed,
            rng,
            times: vec![0; kinds],
            at_once: at_once.max(1),
            every,
            round: 0,
            made: 0,
            attempts: 0,
        }
    }

    /// Returns all kinds in the order in which to try them: the least used first, with ties broken at random.
    pub fn order(&mut self) -> Vec<usize> {
        let mut order: Vec<usize> = (0..self.times.len()).collect();
        order.shuffle(&mut self.rng);
        order.sort_by_key(|kind| self.times[*kind]);
        order
    }

    /// Returns a random number generator for one attempt, so that one fault's draws do not affect later faults.
    pub fn next_rng(&mut self) -> ChaCha8Rng {
        self.attempts += 1;
        let mut rng = ChaCha8Rng::seed_from_u64(self.seed);
        rng.set_stream(PLAN_STREAM + self.attempts);
        rng
    }

    /// Records that a fault of this kind was injected.
    pub fn record_injected(&mut self, kind: usize) {
        self.times[kind] += 1;
        self.made += 1;
    }

    /// Returns whether some kind of fault has fallen behind the others.
    pub(super) fn is_uneven(&self) -> bool {
        self.times.iter().min().map(|least| least + 1) < self.times.iter().max().copied()
    }

    pub fn times(&self) -> &[u64] {
        &self.times
    }

    /// Returns the maximum number of simultaneous faults in this round.
    pub fn active_max(&self) -> usize {
        if self.is_single_round() { 1 } else { self.at_once }
    }

    fn is_single_round(&self) -> bool {
        self.round.is_multiple_of(2) || self.at_once == 1
    }

    /// Returns whether the round is complete, so that a fault-free period is due.
    pub fn round_is_over(&self) -> bool {
        self.made
            >= if self.is_single_round() {
                SINGLE_ROUND_FAULTS
            } else {
                OVERLAPPING_ROUND_FAULTS
            }
    }

    pub fn next_round(&mut self) {
        self.round += 1;
        self.made = 0;
    }

    /// Returns a random delay until the next fault.
    pub fn pause(&mut self) -> Duration {
        self.every.mul_f64(self.rng.random_range(0.5..1.5))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVERY: Duration = Duration::from_millis(1000);

    /// Returns the kinds that the plan picks when all are possible except those for which `refuses` returns `true`.
    fn drawn(seed: u64, count: usize, refuses: impl Fn(usize) -> bool) -> Vec<usize> {
        let mut plan = Plan::new(12, seed, 2, EVERY);
        let mut drawn = Vec::new();
        while drawn.len() < count {
            let kind = plan.order().into_iter().find(|kind| !refuses(*kind));
            let kind = kind.expect("some kind is permitted");
            plan.record_injected(kind);
            drawn.push(kind);
            if plan.round_is_over() {
                plan.next_round();
            }
        }
        drawn
    }

    #[test]
    fn the_same_seed_draws_the_same_and_another_one_does_not() {
        assert_eq!(drawn(7, 40, |_| false), drawn(7, 40, |_| false));
        assert_ne!(drawn(7, 40, |_| false), drawn(8, 40, |_| false));
    }

    #[test]
    fn every_kind_occurs_before_any_repeats() {
        let drawn = drawn(1, 36, |_| false);
        for third in drawn.chunks(12) {
            let mut kinds = third.to_vec();
            kinds.sort_unstable();
            assert_eq!(kinds, (0..12).collect::<Vec<_>>());
        }
    }

    #[test]
    fn a_kind_that_is_never_permitted_does_not_hold_up_the_others() {
        let drawn = drawn(1, 110, |kind| kind == 3);
        for kind in (0..12).filter(|kind| *kind != 3) {
            assert_eq!(drawn.iter().filter(|other| **other == kind).count(), 10, "kind {kind}");
        }
    }

    #[test]
    fn single_and_overlapping_rounds_alternate() {
        let mut plan = Plan::new(2, 1, 3, EVERY);
        assert_eq!(plan.active_max(), 1);
        plan.next_round();
        assert_eq!(plan.active_max(), 3);
        plan.next_round();
        assert_eq!(plan.active_max(), 1);
    }

    #[test]
    fn pauses_are_close_to_the_configured_interval() {
        let mut plan = Plan::new(2, 1, 3, EVERY);
        let pauses: Vec<Duration> = (0..100).map(|_| plan.pause()).collect();
        assert!(pauses.iter().all(|pause| (EVERY / 2..EVERY * 3 / 2).contains(pause)));
    }
}
