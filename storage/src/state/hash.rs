//! The state hash that is used to compare replicas, and its deferred computation over an earlier snapshot.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{Builder, JoinHandle};

use quorate_state_machine::Fatal;
use xxhash_rust::xxh3::Xxh3;

/// Computes the hash of the state as it was when this value was created. Calling or dropping it releases the snapshot.
pub type DeferredHash = Box<dyn FnOnce() -> Result<u128, Fatal> + Send>;

/// The hasher for [`super::StateStore::state_hash`]. Rows must be added in ascending key order.
pub(super) struct StateHash(Xxh3);

impl StateHash {
    pub(super) fn new() -> Self {
        Self(Xxh3::new())
    }

    /// Adds a row. The lengths are hashed first, so that different states never produce the same input bytes.
    pub(super) fn add(&mut self, key: &[u8], value: &[u8]) {
        self.0.update(&(key.len() as u64).to_be_bytes());
        self.0.update(&(value.len() as u64).to_be_bytes());
        self.0.update(key);
        self.0.update(value);
    }

    pub(super) fn finish(&self) -> u128 {
        self.0.digest128()
    }
}

/// The result of the thread of [`on_thread`]. `None` if the hash was not requested.
pub(super) type HashResult = Option<Result<u128, Fatal>>;

/// Runs `work` on a new thread until it calls [`HashRequest::wait`], and lets it continue when the hash is requested. A
/// RocksDB snapshot borrows its database, so it cannot be returned or stored next to the database without unsafe code.
/// On a thread's stack it can live as long as needed.
pub(super) fn on_thread(work: impl FnOnce(&HashRequest) -> HashResult + Send + 'static) -> DeferredHash {
    let (taken_by, taken) = channel();
    let (want, wanted) = channel();
    let moment = HashRequest {
        taken: taken_by,
        wanted,
    };
    let thread = match Builder::new()
        .name("state-hash".to_owned())
        .spawn(move || work(&moment))
    {
        Ok(thread) => thread,
        Err(error) => {
            return Box::new(move || {
                Err(Fatal::Io(format!(
                    "failed to start a thread for the state's hash: {error}"
                )))
            });
        }
    };
    // This fails if the thread has panicked. Joining the thread reports that later.
    let _ = taken.recv();
    let waiting = HashThread {
        want: Some(want),
        thread: Some(thread),
    };
    Box::new(move || waiting.hash())
}

/// The hashing thread's side of the two channels.
pub(super) struct HashRequest {
    taken: Sender<()>,
    wanted: Receiver<()>,
}

impl HashRequest {
    /// Reports that the snapshot is taken, then waits for the request. Returns `false` if the hash is not needed.
    pub(super) fn wait(&self) -> bool {
        self.taken.send(()).is_ok() && self.wanted.recv().is_ok()
    }
}

/// Stops the hashing thread when dropped, so that the thread releases the database.
struct HashThread {
    want: Option<Sender<()>>,
    thread: Option<JoinHandle<HashResult>>,
}

impl HashThread {
    fn hash(mut self) -> Result<u128, Fatal> {
        if let Some(want) = &self.want {
            // This fails if the thread has panicked, which the join below reports.
            let _ = want.send(());
        }
        match self.thread.take().map(JoinHandle::join) {
            Some(Ok(Some(hashed))) => hashed,
            _ => Err(Fatal::Io("the thread that hashes the state has panicked".to_owned())),
        }
    }
}

impl Drop for HashThread {
    fn drop(&mut self) {
        drop(self.want.take());
        if let Some(thread) = self.thread.take() {
            // The hash was not requested, so the result does not matter.
            let _ = thread.join();
        }
    }
}
