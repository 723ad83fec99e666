//! A replica without Raft: one state in memory, with files on disk and a search index.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::Result;
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt, future, stream};
use quorate_api::Replica;
use quorate_api::file_store::{FileStore, Pieces, PutError, SharedFileStore};
use quorate_api::replica::{
    AdminError, Backup, Change, ChangeKind, ChangeStep, ClusterNode, ClusterStatus, Level, NewNode, NodeHash,
    NodeStatus, RaftState, ReadOptions, ReplicaError, Verification, WriteOptions, Written,
};
use quorate_search::{Options, Running, Search, Source};
use quorate_state_machine::contents::Content;
use quorate_state_machine::query::standing;
use quorate_state_machine::{Envelope, Home, Memory, Position, Question, RunId, SpaceId, Topic, View, state_hash};
use quorate_storage::files::FileDir;
use tokio::sync::watch;

use super::rules::apply_one;

pub(super) struct Single {
    state: State,
    /// One hint for all topics.
    revision: watch::Sender<u64>,
    files: Arc<Files>,
    index: Running,
}

impl Single {
    pub(super) fn new(folder: &Path) -> Result<Self> {
        let state = State::default();
        let options = Options {
            dir: folder.join("search"),
            owner: "single".into(),
            space: SpaceId::MAIN,
            behind_max: Duration::from_secs(1),
            behind_changes_max: 1000,
            step_messages: 1000,
            scrub_every: Duration::from_secs(3600),
        };
        Ok(Self {
            files: Arc::new(Files(FileDir::open(&folder.join("files"))?)),
            index: Running::start(options, state.clone())?,
            revision: watch::Sender::new(0),
            state,
        })
    }

    fn position(&self) -> Position {
        let now = standing(&*self.state.0.lock().unwrap(), SpaceId::MAIN).unwrap();
        Position::after(now.epoch, SpaceId::MAIN, now.revision)
    }
}

fn refused<T: Send + 'static>() -> BoxFuture<'static, Result<T, AdminError>> {
    future::ready(Err(AdminError::Conflict("there is only one node".into()))).boxed()
}

impl Replica for Single {
    fn write(&self, envelope: Envelope, _: WriteOptions) -> BoxFuture<'_, Result<Written, ReplicaError>> {
        let mut state = self.state.0.lock().unwrap();
        let (outcome, changes) = apply_one(&*state, envelope).unwrap();
        state.write(changes);
        self.revision.send_replace(outcome.revision.0);
        let position = Position::after(outcome.epoch, SpaceId::MAIN, outcome.revision);
        future::ready(Ok(Written { outcome, position })).boxed()
    }

    fn read<'a>(&'a self, question: &'a mut dyn Question, options: ReadOptions) -> BoxFuture<'a, Result<(), ReplicaError>> {
        let answered = match options.level {
            Level::Linearizable | Level::Local | Level::Present => question.put_to(&*self.state.0.lock().unwrap()),
        };
        future::ready(answered.map_err(|fatal| ReplicaError::NotReady(fatal.to_string()))).boxed()
    }

    fn watch(&self, _: Topic) -> watch::Receiver<u64> {
        self.revision.subscribe()
    }

    fn status(&self) -> NodeStatus {
        NodeStatus {
            node: 1,
            leader: Some(1),
            term: 1,
            state: RaftState::Leader,
            position: self.position(),
            elapsed_ms: 1,
            home: Home { node: 1, run: RunId(1) },
        }
    }

    fn readiness(&self) -> Result<(), String> {
        Ok(())
    }

    fn cluster(&self, _: Instant) -> BoxFuture<'_, ClusterStatus> {
        let node = ClusterNode {
            id: 1,
            client_url: "http://127.0.0.1:7101".into(),
            peer_addr: "127.0.0.1:7201".into(),
            voter: true,
            state: RaftState::Leader,
            last_log: 0,
            applied: 0,
            lag: 0,
        };
        let change = Change { kind: ChangeKind::Add, node: 1, replaces: None, step: ChangeStep::Done, detail: String::new() };
        let status = ClusterStatus {
            cluster_id: "single".into(),
            version: 4,
            nodes: vec![node],
            leader: Some(1),
            term: 1,
            failures_tolerated: 0,
            changes: vec![change],
        };
        future::ready(status).boxed()
    }

    fn verify(&self, _: Instant) -> BoxFuture<'_, Result<Verification, AdminError>> {
        let hash = state_hash(&*self.state.0.lock().unwrap()).map_err(|fatal| fatal.to_string());
        let nodes = vec![NodeHash { id: 1, hash, differs: false }];
        future::ready(Ok(Verification { index: 0, revision: self.position().revision.0, nodes })).boxed()
    }

    fn add_node(&self, _: NewNode, _: Instant) -> BoxFuture<'_, Result<Change, AdminError>> { refused() }
    fn remove_node(&self, _: u64, _: Instant) -> BoxFuture<'_, Result<(), AdminError>> { refused() }
    fn transfer(&self, _: Option<u64>, _: Instant) -> BoxFuture<'_, Result<u64, AdminError>> { refused() }
    fn take_snapshot(&self) -> BoxFuture<'_, Result<(), AdminError>> { refused() }
    fn begin_backup(&self, _: Level, _: Instant) -> BoxFuture<'_, Result<Backup, AdminError>> { refused() }
    fn read_backup<'a>(&'a self, _: &'a str, _: u64) -> BoxFuture<'a, Result<Bytes, AdminError>> { refused() }

    fn search(&self) -> Option<Search> {
        Some(self.index.search())
    }

    fn files(&self) -> Option<SharedFileStore> {
        Some(self.files.clone())
    }

    fn shutting_down(&self) -> BoxFuture<'static, ()> {
        future::pending().boxed()
    }

    // These have defaults. A program that overrides them depends on their names.
    fn is_audited(&self) -> bool { false }
    fn has_devices(&self) -> bool { false }
    fn has_hooks(&self) -> bool { false }
    fn client_urls(&self) -> Vec<String> { Vec::new() }
    fn whisper(&self, _: Bytes) {}
}

#[derive(Clone, Default)]
struct State(Arc<Mutex<Memory>>);

impl Source for State {
    fn read(&self, look: &mut dyn FnMut(&dyn View)) {
        let snapshot = self.0.lock().unwrap().snapshot();
        look(&snapshot);
    }

    fn has_room_for(&self, _: u64) -> bool {
        true
    }
}

/// For files of one block.
struct Files(FileDir);

impl FileStore for Files {
    fn put<'a>(&'a self, mut bytes: Pieces<'a>) -> BoxFuture<'a, Result<Content, PutError>> {
        let failed = |error: io::Error| PutError::Replica(ReplicaError::NotReady(error.to_string()));
        Box::pin(async move {
            let mut writer = self.0.begin().map_err(failed)?;
            while let Some(piece) = bytes.next().await {
                writer.write(&piece.map_err(PutError::Source)?).map_err(failed)?;
            }
            writer.finish().map_err(failed)
        })
    }

    fn get(&self, content: Content, range: Range<u64>) -> BoxFuture<'_, Result<Pieces<'static>, ReplicaError>> {
        let block = Bytes::from(self.0.read(content, 0).unwrap().unwrap());
        let piece = block.slice(range.start as usize..range.end as usize);
        future::ready(Ok(stream::iter([Ok(piece)]).boxed())).boxed()
    }
}
