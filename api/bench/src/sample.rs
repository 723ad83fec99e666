//! A uniform random sample of the acknowledged operations (reservoir sampling, Vitter's algorithm R).

/// A random sample of at most `size` receipts. A receipt is the data needed to read back and verify one acknowledged
/// operation.
#[derive(Debug)]
pub(crate) struct Sample<R> {
    kept: Vec<R>,
    size: usize,
    offered: u64,
}

impl<R> Sample<R> {
    pub(crate) fn new(size: usize) -> Self {
        Self {
            kept: Vec::new(),
            size,
            offered: 0,
        }
    }

    pub(crate) fn offer(&mut self, receipt: R) {
        self.offered += 1;
        if self.kept.len() < self.size {
            self.kept.push(receipt);
            return;
        }
        let index = rand::random_range(0..self.offered);
        if let Some(kept) = usize::try_from(index).ok().and_then(|index| self.kept.get_mut(index)) {
            *kept = receipt;
        }
    }

    pub(crate) fn into_kept(self) -> Vec<R> {
        self.kept
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_bounded_and_has_early_and_late_ones() {
        let mut sample = Sample::new(100);
        for number in 0..100_000 {
            sample.offer(number);
        }
        let kept = sample.into_kept();
        assert_eq!(kept.len(), 100);
        // The sample should contain numbers from both halves of the range. The chance that it misses one half entirely
        // is 2^-99.
        assert!(kept.iter().any(|number| *number < 50_000) && kept.iter().any(|number| *number >= 50_000));
    }

    #[test]
    fn a_small_input_is_kept_whole_and_size_zero_keeps_nothing() {
        let mut sample = Sample::new(3);
        (0..2).for_each(|number| sample.offer(number));
        assert_eq!(sample.into_kept(), [0, 1]);
        let mut sample = Sample::new(0);
        sample.offer(1);
        assert_eq!(sample.into_kept(), [] as [i32; 0]);
    }
}
