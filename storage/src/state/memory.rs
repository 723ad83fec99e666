//! The in-memory state, which replaces [`super::RocksState`] in fast tests and in the simulation.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::path::Path;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;

use quorate_state_machine::engine::view::Visitor;
use quorate_state_machine::{Change, Fatal, View};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

use super::hash::StateHash;
use super::{Applied, DeferredHash, StateStore, USER_KEYS_FROM, applied, refuse_reserved};
use crate::log::LogId;
use crate::small_file;

/// The number of unsynced writes after which the state syncs itself, as RocksDB does when a memtable is full. This
/// bounds `Inner::unsynced`.
const UNSYNCED_WRITES_MAX: usize = 4096;

/// The name of a checkpoint's only file.
const FILE: &str = "state";

#[derive(Debug, Clone, Default)]
struct Image {
    /// Shared with clones until the next change (copy on write).
    rows: Arc<BTreeMap<Vec<u8>, Vec<u8>>>,
    /// The XOR of the hashes of all rows.
    fingerprint: u128,
    applied: Applied,
    installed: Option<LogId>,
}

impl Image {
    fn apply(&mut self, changes: Vec<Change>, applied: Applied) {
        for change in changes {
            match change {
                Change::Put { key, value } => self.put(key, value),
                Change::Delete { key } => self.delete(&key),
                Change::DeleteRange { from, to } if from < to => {
                    let doomed: Vec<_> = self.rows.range(from..to).map(|(key, _)| key.clone()).collect();
                    doomed.iter().for_each(|key| self.delete(key));
                }
                Change::DeleteRange { .. } => {}
            }
        }
        self.applied = applied;
    }

    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        let seed = xxh3_64(&key);
        self.fingerprint ^= xxh3_128_with_seed(&value, seed);
        if let Some(old) = Arc::make_mut(&mut self.rows).insert(key, value) {
            self.fingerprint ^= xxh3_128_with_seed(&old, seed);
        }
    }

    fn delete(&mut self, key: &[u8]) {
        if let Some(old) = Arc::make_mut(&mut self.rows).remove(key) {
            self.fingerprint ^= xxh3_128_with_seed(&old, xxh3_64(key));
        }
    }
}

#[derive(Default)]
struct Inner {
    readable: Image,
    durable: Image,
    /// The writes that are in `readable` but not yet in `durable`.
    unsynced: Vec<(Vec<Change>, Applied)>,
    write_pause: Duration,
}

impl Inner {
    fn sync(&mut self) {
        for (changes, applied) in self.unsynced.drain(..) {
            self.durable.apply(changes, applied);
        }
    }
}

/// A handle to the state.
#[derive(Clone, Default)]
pub struct MemoryState {
    /// Read-locked for the duration of each read, and never held across an await. A panic cannot leave the state half
    /// written, because only allocation can fail in [`Image::apply`].
    inner: Arc<RwLock<Inner>>,
}

impl MemoryState {
    pub fn new() -> Self {
        Self::default()
    }

    /// Simulates a crash that loses all unsynced writes, and returns the state that a restarted process would find.
    pub fn crash(&self) -> MemoryState {
        self.crash_keeping(0)
    }

    /// Returns a hash of all rows in constant time. It is not comparable with [`StateStore::state_hash`].
    #[doc(hidden)]
    pub fn fingerprint(&self) -> u128 {
        self.read_lock().readable.fingerprint
    }

    /// Simulates compactions that are behind. See [`StateStore::write_pause`].
    #[doc(hidden)]
    pub fn set_write_pause(&self, pause: Duration) {
        self.write_lock().write_pause = pause;
    }

    /// Returns the number of unsynced writes, which a crash may lose.
    pub fn unsynced(&self) -> usize {
        self.read_lock().unsynced.len()
    }

    /// Like `crash`, but the first `writes` unsynced writes survive.
    pub fn crash_keeping(&self, writes: usize) -> MemoryState {
        let mut durable = self.read_lock().durable.clone();
        for (changes, applied) in self.read_lock().unsynced.iter().take(writes) {
            durable.apply(changes.clone(), applied.clone());
        }
        let inner = Inner {
            readable: durable.clone(),
            durable,
            ..Inner::default()
        };
        MemoryState {
            inner: Arc::new(RwLock::new(inner)),
        }
    }

    fn read_lock(&self) -> RwLockReadGuard<'_, Inner> {
        self.inner.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write_lock(&self) -> RwLockWriteGuard<'_, Inner> {
        self.inner.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl StateStore for MemoryState {
    fn read<R>(&self, f: impl FnOnce(&dyn View) -> R) -> R {
        f(&self.read_lock().readable)
    }

    fn applied(&self) -> Result<Applied, Fatal> {
        Ok(self.read_lock().readable.applied.clone())
    }

    fn write_pause(&self) -> Duration {
        self.read_lock().write_pause
    }

    fn installed(&self) -> Option<LogId> {
        self.read_lock().readable.installed
    }

    fn write(&self, changes: Vec<Change>, applied: &Applied) -> Result<(), Fatal> {
        refuse_reserved(&changes)?;
        let mut inner = self.write_lock();
        inner.readable.apply(changes.clone(), applied.clone());
        inner.unsynced.push((changes, applied.clone()));
        if inner.unsynced.len() > UNSYNCED_WRITES_MAX {
            inner.sync();
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), Fatal> {
        self.write_lock().sync();
        Ok(())
    }

    fn durable(&self) -> Option<LogId> {
        self.read_lock().durable.applied.last
    }

    fn checkpoint(&self, dir: &Path) -> Result<Applied, Fatal> {
        self.write_lock().sync();
        let image = self.read_lock().readable.clone();
        save(dir, &image)
            .map_err(|error| Fatal::Io(format!("failed to write a checkpoint to {}: {error}", dir.display())))?;
        Ok(image.applied)
    }

    fn install(&self, dir: &Path) -> Result<Applied, Fatal> {
        let mut image = load(dir)
            .map_err(|error| Fatal::Io(format!("failed to install the snapshot in {}: {error}", dir.display())))?;
        image.installed = image.applied.last;
        small_file::remove_tree(dir).map_err(|error| Fatal::Io(error.to_string()))?;
        let applied = image.applied.clone();
        *self.write_lock() = Inner {
            readable: image.clone(),
            durable: image,
            ..Inner::default()
        };
        Ok(applied)
    }

    fn hash_later(&self) -> DeferredHash {
        let rows = self.read_lock().readable.rows.clone();
        Box::new(move || {
            let mut hash = StateHash::new();
            rows.iter().for_each(|(key, value)| hash.add(key, value));
            Ok(hash.finish())
        })
    }

    /// Does nothing, because deleted rows are freed immediately.
    fn reclaim(&self) -> Result<(), Fatal> {
        Ok(())
    }
}

impl View for Image {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fatal> {
        Ok(self.rows.get(key).cloned())
    }

    fn visit(&self, from: &[u8], to: &[u8], reverse: bool, limit: usize, visit: &mut Visitor<'_>) -> Result<(), Fatal> {
        let from = from.max(USER_KEYS_FROM);
        if from >= to {
            return Ok(());
        }
        let range = self
            .rows
            .range::<[u8], _>((std::ops::Bound::Included(from), std::ops::Bound::Excluded(to)));
        let mut visit = |(key, value): (&Vec<u8>, &Vec<u8>)| visit(key, value);
        match reverse {
            false => range.take(limit).try_for_each(&mut visit),
            true => range.rev().take(limit).try_for_each(&mut visit),
        }
    }
}

/// Writes a checkpoint as length-prefixed byte strings: `Applied`, then alternating keys and values. A checksum follows
/// at the end.
fn save(dir: &Path, image: &Image) -> std::io::Result<()> {
    std::fs::create_dir(dir)?;
    let mut bytes = Vec::new();
    let mut push = |part: &[u8]| {
        bytes.extend_from_slice(&(part.len() as u64).to_be_bytes());
        bytes.extend_from_slice(part);
    };
    push(&applied::encode(&image.applied));
    for (key, value) in image.rows.iter() {
        push(key);
        push(value);
    }
    let sum = crc32fast::hash(&bytes);
    bytes.extend_from_slice(&sum.to_be_bytes());
    let mut file = std::fs::File::create_new(dir.join(FILE))?;
    file.write_all(&bytes)?;
    file.sync_all()
}

fn load(dir: &Path) -> std::io::Result<Image> {
    let damaged = |reason: String| std::io::Error::new(std::io::ErrorKind::InvalidData, reason);
    let mut bytes = Vec::new();
    std::fs::File::open(dir.join(FILE))?.read_to_end(&mut bytes)?;
    let whole = bytes
        .split_last_chunk::<4>()
        .filter(|(body, sum)| crc32fast::hash(body).to_be_bytes() == **sum);
    let Some((mut rest, _)) = whole else {
        return Err(damaged("the file's checksum is wrong".to_owned()));
    };
    let mut parts = Vec::new();
    while let Some((length, after)) = rest.split_first_chunk::<8>() {
        let length = u64::from_be_bytes(*length) as usize;
        let Some((part, after)) = after.split_at_checked(length) else {
            return Err(damaged("it is truncated".to_owned()));
        };
        parts.push(part.to_vec());
        rest = after;
    }
    let mut parts = parts.into_iter();
    let first = parts.next().ok_or_else(|| damaged("it is empty".to_owned()))?;
    let applied = applied::decode(&first).map_err(|error| damaged(error.to_string()))?;
    let mut image = Image {
        applied,
        ..Image::default()
    };
    while let (Some(key), Some(value)) = (parts.next(), parts.next()) {
        image.put(key, value);
    }
    Ok(image)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fingerprint_depends_on_the_rows_and_not_on_their_history() {
        let put = |key: u8, value: u8| Change::Put {
            key: vec![key],
            value: vec![value],
        };
        let after = |changes: Vec<Change>| {
            let mut image = Image::default();
            image.apply(changes, Applied::default());
            image.fingerprint
        };
        let expected = after(vec![put(1, 1), put(2, 2)]);
        let mut detour = vec![put(4, 4), put(3, 3), put(2, 9), put(2, 2), put(1, 1)];
        detour.push(Change::Delete { key: vec![3] });
        detour.push(Change::DeleteRange {
            from: vec![4],
            to: vec![5],
        });
        assert_eq!(after(detour), expected);
        assert_ne!(after(vec![put(1, 2), put(2, 1)]), expected);
        assert_ne!(after(vec![put(1, 1)]), expected);
    }
}
