//! Keeps a log and a state in a data directory, opens them again, and copies the state as a snapshot.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use quorate_state_machine::{Change, Fatal, View};
use quorate_storage::log::{DiskLog, Done, LogId, LogOptions, LogState, LogStore, Record, RocksLog, Vote};
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::{Applied, HashLater, MemoryState, RocksState, StateOptions, StateStore};
use quorate_storage::transfer::{SnapshotDir, SnapshotReader, SnapshotWriter};
use quorate_storage::{FatalHook, OpenError, check_agreement};
use tokio::sync::{oneshot, watch};

use super::rules::{apply_one, history};

pub(super) async fn run(folder: &Path) -> Result<()> {
    let dir = NodeDir::open(&folder.join("node"), 1)?;
    assert!(matches!(NodeDir::open(dir.path(), 1), Err(OpenError::Locked { .. })));
    let in_memory = Own(MemoryState::new());
    {
        let (log, state) = open(&dir)?;
        let own_log = Own(log.clone());
        synced(|done| own_log.save_vote(Vote { term: 1, leader: 1, committed: true }, done)).await?;
        for (index, envelope) in (0..).zip(history()) {
            let id = LogId { term: 1, leader: 1, index };
            synced(|done| own_log.append(vec![Record { id, payload: envelope.encode().into() }], done)).await?;
            let (_, changes) = state.read(|view| apply_one(view, envelope))?;
            let applied = Applied { last: Some(id), membership: Vec::new() };
            in_memory.write(changes.clone(), &applied)?;
            state.write(changes, &applied)?;
        }
        state.sync()?;
        log.close();
    }

    let (log, state) = open(&dir)?;
    check_agreement(&dir, &log.state(), state.applied()?.last, state.installed())?;
    assert_eq!(log.read(0, 4, usize::MAX)?[3].payload, history()[3].encode());
    assert_eq!(state.state_hash()?, in_memory.state_hash()?);
    log.close();

    state.checkpoint(&folder.join("sent"))?;
    let mut reader = SnapshotReader::open(Arc::new(SnapshotDir::adopt(folder.join("sent"))))?;
    let mut writer = SnapshotWriter::begin(&folder.join("received"), reader.manifest().clone())?;
    while let Some(chunk) = reader.next_chunk()? {
        writer.write(&chunk)?;
    }
    let copy = RocksState::open(&folder.join("copy"), StateOptions::default(), on_fatal())?;
    copy.install(writer.finish()?.path())?;
    assert_eq!(copy.state_hash()?, state.state_hash()?);
    Ok(())
}

fn open(dir: &NodeDir) -> Result<(RocksLog, RocksState), OpenError> {
    let log = LogOptions {
        group: 0,
        cache_bytes_max: 1 << 20,
        queue_bytes_max: 1 << 20,
        batch_bytes_max: 1 << 20,
        segment_bytes: 1 << 20,
        format_1: false,
        write_buffer_bytes: 1 << 20,
        on_sync: Some(Arc::new(|_took: Duration, _entries: usize| {})),
    };
    let state = StateOptions { block_cache_bytes: 8 << 20, write_buffer_bytes: 4 << 20, background_jobs: 2 };
    Ok((DiskLog::open(&dir.log_dir(), log, on_fatal())?, RocksState::open(&dir.state_dir(), state, on_fatal())?))
}

fn on_fatal() -> FatalHook {
    Arc::new(|why: String| panic!("{why}"))
}

async fn synced(change: impl FnOnce(Done)) -> Result<()> {
    let (done, is_done) = oneshot::channel();
    change(Box::new(move |result| drop(done.send(result))));
    Ok(is_done.await??)
}

/// A store of the program's own. It has only the required methods, and passes them on.
#[derive(Clone)]
struct Own<S>(S);

impl<S: LogStore> LogStore for Own<S> {
    fn state(&self) -> LogState { self.0.state() }
    fn append(&self, records: Vec<Record>, done: Done) { self.0.append(records, done) }
    fn save_vote(&self, vote: Vote, done: Done) { self.0.save_vote(vote, done) }
    fn save_committed(&self, committed: Option<LogId>) { self.0.save_committed(committed) }
    fn truncate_after(&self, last: Option<u64>, done: Done) { self.0.truncate_after(last, done) }
    fn purge(&self, upto: LogId, done: Done) { self.0.purge(upto, done) }
    fn read(&self, from: u64, to: u64, bytes_max: usize) -> io::Result<Vec<Record>> { self.0.read(from, to, bytes_max) }
    fn index_to_keep_bytes(&self, bytes: u64) -> Option<u64> { self.0.index_to_keep_bytes(bytes) }
    fn index_older_than(&self, age: Duration) -> Option<u64> { self.0.index_older_than(age) }
    fn flushed(&self) -> watch::Receiver<Option<LogId>> { self.0.flushed() }
}

impl<S: StateStore> StateStore for Own<S> {
    fn read<R>(&self, look: impl FnOnce(&dyn View) -> R) -> R { self.0.read(look) }
    fn applied(&self) -> Result<Applied, Fatal> { self.0.applied() }
    fn installed(&self) -> Option<LogId> { self.0.installed() }
    fn write(&self, changes: Vec<Change>, applied: &Applied) -> Result<(), Fatal> { self.0.write(changes, applied) }
    fn sync(&self) -> Result<(), Fatal> { self.0.sync() }
    fn durable(&self) -> Option<LogId> { self.0.durable() }
    fn checkpoint(&self, dir: &Path) -> Result<Applied, Fatal> { self.0.checkpoint(dir) }
    fn install(&self, dir: &Path) -> Result<Applied, Fatal> { self.0.install(dir) }
    fn hash_later(&self) -> HashLater { self.0.hash_later() }
    fn reclaim(&self) -> Result<(), Fatal> { self.0.reclaim() }
}
