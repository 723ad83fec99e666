//! The search index of the in-memory replica. It is a real index, in a temporary folder.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use quorate_search::{Options, Search, SearchIndexer, Source};
use quorate_state_machine::{Memory, View};
use tempfile::TempDir;

pub(crate) struct TestIndex {
    running: SearchIndexer,
    source: TestSource,
    folder: TempDir,
}

#[derive(Clone)]
struct TestSource {
    state: Arc<Mutex<Memory>>,
    steps: Arc<AtomicU64>,
    reads: Arc<AtomicU64>,
    panics: Arc<AtomicBool>,
}

impl TestIndex {
    pub(crate) fn new(state: Arc<Mutex<Memory>>, steps: u64, change: impl FnOnce(&mut Options)) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut options = Options::new(folder.path().join("search"), "store".to_owned());
        change(&mut options);
        let source = TestSource {
            state,
            steps: Arc::new(steps.into()),
            panics: Arc::default(),
            reads: Arc::default(),
        };
        let running = SearchIndexer::start(options, source.clone()).unwrap();
        Self {
            running,
            source,
            folder,
        }
    }

    pub(crate) fn search(&self) -> Search {
        self.running.search()
    }

    pub(crate) fn dir(&self) -> PathBuf {
        self.folder.path().join("search")
    }

    /// Simulates a disk that is full after the index has written this many more batches of messages or merges.
    pub(crate) fn allow_steps(&self, steps: u64) {
        self.source.steps.store(steps, Ordering::Relaxed);
    }

    pub(crate) fn reads(&self) -> u64 {
        self.source.reads.load(Ordering::Relaxed)
    }

    pub(crate) fn panic_once(&self) {
        self.source.panics.store(true, Ordering::Relaxed);
    }
}

impl Source for TestSource {
    fn read(&self, visit: &mut dyn FnMut(&dyn View)) {
        assert!(!self.panics.swap(false, Ordering::Relaxed), "on purpose");
        visit(&*self.state.lock().unwrap());
        self.reads.fetch_add(1, Ordering::Relaxed);
    }

    fn has_room_for(&self, _bytes: u64) -> bool {
        let take = |steps: u64| steps.checked_sub(1);
        self.steps
            .try_update(Ordering::Relaxed, Ordering::Relaxed, take)
            .is_ok()
    }
}
