//! Randomizes the size of memtables. All nodes of a cluster write the same data, so memtables of equal size would fill
//! up, and be flushed, on all nodes at the same moment.

use rand::{Rng, RngExt};

/// Returns `bytes` reduced at random by up to a quarter.
pub(crate) fn jittered(bytes: usize, rng: &mut impl Rng) -> usize {
    rng.random_range(bytes - bytes / 4..=bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memtables_are_uneven_and_never_larger_than_asked_for() {
        let mut rng = rand::rng();
        let drawn: Vec<usize> = (0..1000).map(|_| jittered(28 << 20, &mut rng)).collect();
        assert!(
            drawn.iter().all(|bytes| (21 << 20..=28 << 20).contains(bytes)),
            "{drawn:?}"
        );
        assert!(drawn.iter().any(|bytes| *bytes != drawn[0]));
        assert_eq!(jittered(0, &mut rng), 0);
    }
}
