//! Hashes all rows of the on-disk state, in steps that do not delay requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use quorate_state_machine::Fatal;
use rocksdb::Snapshot;

use super::RocksState;
use crate::state::hash::{self, StateHash};
use crate::state::rocks_options::read_options;
use crate::state::{DeferredHash, USER_KEYS_FROM};

/// The rows of one step, which takes a few tenths of a millisecond.
const STEP_BYTES: usize = 64 << 10;
/// An iterator is replaced after this many steps, because it keeps the tables that compactions have rewritten.
const STEPS_PER_ITERATOR: usize = 256;
/// The ratio of sleep to work while the state is in use.
const SLEEP_RATIO: u32 = 5;
/// A step that was stalled must not cause a longer sleep.
const SLEEP_MAX: Duration = Duration::from_millis(5);

impl RocksState {
    /// Without `is_cancelled`, the hashing runs at full speed.
    pub(super) fn hash_on_thread(&self, is_cancelled: Option<Arc<AtomicBool>>) -> DeferredHash {
        let (state, current) = (self.clone(), self.current());
        hash::on_thread(move |moment| {
            let snapshot = current.db.snapshot();
            moment.wait().then(|| state.hash_of(&snapshot, is_cancelled.as_deref()))
        })
    }

    fn hash_of(&self, snapshot: &Snapshot<'_>, is_cancelled: Option<&AtomicBool>) -> Result<u128, Fatal> {
        if is_cancelled.is_some() {
            crate::lower_thread_priority();
        }
        let mut hash = StateHash::new();
        let mut next = Some(USER_KEYS_FROM.to_vec());
        while let Some(from) = next {
            let mut options = read_options();
            // A full scan should not evict the blocks that are in use.
            options.fill_cache(false);
            let mut rows = snapshot.raw_iterator_opt(options);
            rows.seek(from);
            for _ in 0..STEPS_PER_ITERATOR {
                let (began, mut bytes) = (Instant::now(), 0);
                while let Some((key, value)) = rows.item().filter(|_| bytes < STEP_BYTES) {
                    hash.add(key, value);
                    bytes += key.len() + value.len();
                    rows.next();
                }
                match is_cancelled {
                    _ if !rows.valid() => break,
                    Some(is_cancelled) => self.pause(began.elapsed(), is_cancelled)?,
                    None => {}
                }
            }
            rows.status().map_err(|error| self.shared.alarm.read_failed(&error))?;
            next = rows.key().map(<[u8]>::to_vec);
        }
        Ok(hash.finish())
    }

    pub(super) fn pause(&self, worked: Duration, is_cancelled: &AtomicBool) -> Result<(), Fatal> {
        if is_cancelled.load(Ordering::Relaxed) {
            return Err(Fatal::Io("the hashing of the state was cancelled".to_owned()));
        }
        if !self.shared.load.is_idle(Instant::now()) {
            std::thread::sleep(SLEEP_MAX.min(worked * SLEEP_RATIO));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::Change;

    use super::*;
    use crate::state::{Applied, MemoryState, StateOptions, StateStore};

    #[test]
    fn a_hash_over_several_iterators_misses_no_row_and_can_be_cancelled() {
        let tmp = tempfile::tempdir().unwrap();
        let on_disk = RocksState::open(tmp.path(), StateOptions::default(), Arc::new(drop)).unwrap();
        let in_memory = MemoryState::new();
        let put = |number: usize| Change::Put {
            key: [USER_KEYS_FROM, &number.to_be_bytes()].concat(),
            value: vec![7; STEP_BYTES],
        };
        let rows = || (0..STEPS_PER_ITERATOR + 2).map(put).collect();
        on_disk.write(rows(), &Applied::default()).unwrap();
        in_memory.write(rows(), &Applied::default()).unwrap();
        let hash = |is_cancelled| on_disk.hash_in_background(Arc::new(AtomicBool::new(is_cancelled)))();
        assert_eq!(hash(false).unwrap(), in_memory.state_hash().unwrap());
        hash(true).unwrap_err();
    }
}
