//! A single-node replica for tests. It runs the real state machine in memory, without a Raft log.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use quorate_client::wire::Finding;
use quorate_search::{Options, Search};
use quorate_service::files::store::SharedFileStore;
use quorate_service::replica::{
    AdminError, Backup, BackupFile, ChangeKind, ChangeStep, ClusterNode, ClusterStatus, Level, MembershipChange,
    NewNode, NodeStatus, RaftState, ReadOptions, Replica, ReplicaError, Verification, WriteOptions, WriteResult,
};
use quorate_service::settings::node::{Comparison, NodeSettings, Prepared};
use quorate_state_machine::accounts::mail::server::has_mail;
use quorate_state_machine::backups::{Plan, ScheduleBackups};
use quorate_state_machine::bus::hooks;
use quorate_state_machine::chat::messages::due;
use quorate_state_machine::chat::push;
use quorate_state_machine::engine::query::progress;
use quorate_state_machine::engine::rejection::Fatal;
use quorate_state_machine::engine::view::{View, Visitor};
use quorate_state_machine::feeds::{audit, journal};
use quorate_state_machine::moderation::checks;
use quorate_state_machine::settings::{Changes, Values};
use quorate_state_machine::{
    AnyQuery, Caller, Command, Conditions, EntryMeta, Envelope, Epoch, GetLock, GetPosition, Lock, Memory, MemoryView,
    NewEpoch, Outcome, Overlay, Position, Query, QueryResult, RaiseVersion, Revision, RunId, SpaceId, Tick, Topic,
    TypedQuery, VERSION_MAX, WaiterNode, apply, query,
};
use tokio::sync::{broadcast, watch};
use tokio_util::sync::CancellationToken;

use crate::files::store::MemoryFiles;
use crate::test_index::TestIndex;

pub(crate) struct MemoryReplica {
    state: Arc<Mutex<Memory>>,
    index: OnceLock<TestIndex>,
    pub(crate) files: Arc<MemoryFiles>,
    topics: Mutex<BTreeMap<Topic, watch::Sender<u64>>>,
    /// The replicated clock. It advances only when a test advances it.
    elapsed_ms: AtomicU64,
    /// The wall clock of the node and of its entries. While it is 0, the node has the real time, and entries a fixed one.
    pub(crate) wall_ms: AtomicU64,
    status: Mutex<NodeStatus>,
    /// Injected errors. Each read or write fails with the next one, if there is any.
    faults: Mutex<VecDeque<ReplicaError>>,
    /// Injected errors for writes only.
    write_faults: Mutex<VecDeque<ReplicaError>>,
    /// While `true`, requests wait before they execute.
    held: watch::Sender<bool>,
    /// While `true`, reads wait after they have read the state.
    reads_held: watch::Sender<bool>,
    /// While `true`, writes wait after they have been applied.
    outcomes_held: watch::Sender<bool>,
    /// The number of reads that `reads_held` is holding back.
    pub(crate) reads_waiting: AtomicUsize,
    /// The number of rows that all reads have asked for.
    pub(crate) rows_read: AtomicUsize,
    gossip: broadcast::Sender<Bytes>,
    /// Whether notifications and hooks are sent. Off by default, because the tasks that send them would consume the
    /// injected errors that are meant for requests.
    pub(crate) notifies: AtomicBool,
    /// Whether checks are asked. Off by default, so that a check in a fixture causes no request and no further read.
    pub(crate) asks_checks: AtomicBool,
    /// Every write with its options, as the replica received it. `reads` has the options of every read.
    pub(crate) writes: Mutex<Vec<(Envelope, WriteOptions)>>,
    pub(crate) reads: Mutex<Vec<ReadOptions>>,
    pub(crate) admin: Mutex<Admin>,
    pub(crate) shutting_down: CancellationToken,
}

/// A view that counts the rows that are read.
struct Counting<'a>(&'a Memory, &'a AtomicUsize);

impl View for Counting<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fatal> {
        self.1.fetch_add(1, Ordering::Relaxed);
        self.0.get(key)
    }

    fn look(&self, key: &[u8], look: &mut dyn FnMut(&[u8]) -> Result<(), Fatal>) -> Result<bool, Fatal> {
        self.1.fetch_add(1, Ordering::Relaxed);
        self.0.look(key, look)
    }

    fn visit(&self, from: &[u8], to: &[u8], reverse: bool, limit: usize, visit: &mut Visitor<'_>) -> Result<(), Fatal> {
        self.0.visit(from, to, reverse, limit, &mut |key, value| {
            self.1.fetch_add(1, Ordering::Relaxed);
            visit(key, value)
        })
    }
}

/// A mock of cluster administration. It records the calls and returns scripted results.
#[derive(Default)]
pub(crate) struct Admin {
    /// The calls so far, each with its deadline if it has one.
    pub(crate) calls: Vec<(AdminCall, Option<Instant>)>,
    /// Injected errors. Each call fails with the next one, if there is any.
    pub(crate) faults: VecDeque<AdminError>,
    /// The result of the next `verify` call.
    pub(crate) verification: Option<Verification>,
    pub(crate) changes: Vec<MembershipChange>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AdminCall {
    Add(NewNode),
    Remove(u64),
    Transfer(Option<u64>),
    Prefer(Vec<u64>),
    Snapshot,
    Verify,
    Doctor,
    Backup,
    Piece(u64),
}

impl MemoryReplica {
    pub(crate) fn new() -> Arc<Self> {
        let replica = Self::with(Memory::new(), 1, Arc::default());
        replica.apply_as_root([Command::RaiseVersion(RaiseVersion { to: VERSION_MAX })]);
        replica
    }

    /// Returns an independent replica that starts with a copy of this one's state and clock. They share the file store.
    pub(crate) fn fork(&self) -> Arc<Self> {
        Self::with(
            self.state().restore(),
            self.elapsed_ms.load(Ordering::Relaxed),
            self.files.clone(),
        )
    }

    fn with(state: Memory, elapsed_ms: u64, files: Arc<MemoryFiles>) -> Arc<Self> {
        let status = NodeStatus {
            node: 1,
            leader: Some(1),
            term: 7,
            state: RaftState::Leader,
            // A placeholder: `status` reads the real position from the state.
            position: Position::after(Epoch::FIRST, SpaceId::MAIN, Revision(0)),
            elapsed_ms: 0,
            home: WaiterNode { node: 1, run: RunId(1) },
        };
        Arc::new(Self {
            state: Arc::new(Mutex::new(state)),
            index: OnceLock::new(),
            files,
            topics: Mutex::default(),
            elapsed_ms: AtomicU64::new(elapsed_ms),
            wall_ms: AtomicU64::new(0),
            status: Mutex::new(status),
            faults: Mutex::default(),
            write_faults: Mutex::default(),
            held: watch::channel(false).0,
            outcomes_held: watch::channel(false).0,
            reads_held: watch::channel(false).0,
            reads_waiting: AtomicUsize::new(0),
            rows_read: AtomicUsize::new(0),
            gossip: broadcast::channel(1).0,
            notifies: AtomicBool::new(false),
            asks_checks: AtomicBool::new(false),
            writes: Mutex::default(),
            reads: Mutex::default(),
            admin: Mutex::default(),
            shutting_down: CancellationToken::new(),
        })
    }

    /// Returns a snapshot of the current state.
    pub(crate) fn state(&self) -> MemoryView {
        self.state.lock().unwrap().snapshot()
    }

    /// Returns the search index, and starts it on the first call. It reports a full disk after it has indexed `steps`
    /// batches of messages.
    pub(crate) fn index(&self, steps: u64, change: impl FnOnce(&mut Options)) -> &TestIndex {
        self.index
            .get_or_init(|| TestIndex::new(self.state.clone(), steps, change))
    }

    pub(crate) fn set_state(&self, state: &MemoryView) {
        *self.state.lock().unwrap() = state.restore();
    }

    /// Begins a new epoch, as if the state had been restored from a backup.
    pub(crate) fn begin_epoch(&self, mut new_epoch: NewEpoch) {
        let mut state = self.state.lock().unwrap();
        while let Some(changes) = new_epoch.next(&*state).unwrap() {
            state.write(changes);
        }
    }

    /// Advances the replicated clock and applies the periodic tick command, which removes expired items.
    pub(crate) fn advance(&self, ms: u64) {
        self.elapsed_ms.fetch_add(ms, Ordering::Relaxed);
        self.apply_as_root([Command::Tick(Tick)]);
    }

    pub(crate) fn fail_next(&self, error: ReplicaError) {
        self.faults.lock().unwrap().push_back(error);
    }

    pub(crate) fn fail_next_write(&self, error: ReplicaError) {
        self.write_faults.lock().unwrap().push_back(error);
    }

    /// Returns the number of injected errors that no request has consumed.
    pub(crate) fn faults_left(&self) -> usize {
        let admin = self.admin.lock().unwrap().faults.len();
        self.faults.lock().unwrap().len() + self.write_faults.lock().unwrap().len() + admin
    }

    /// Advances the node's clock without applying an entry.
    pub(crate) fn set_clock_ahead(&self, ms: u64) {
        self.elapsed_ms.fetch_add(ms, Ordering::Relaxed);
    }

    /// Returns the lock, or `None` if it was never used.
    fn lock(&self, lock: &str) -> Option<Lock> {
        self.ask(GetLock { lock: lock.to_owned() }).answer.ok()
    }

    /// Returns the number of waiters for the lock.
    pub(crate) fn waiters(&self, lock: &str) -> u32 {
        self.lock(lock).map_or(0, |lock| lock.waiters)
    }

    pub(crate) fn first_waiter(&self, lock: &str) -> Option<String> {
        Some(self.lock(lock)?.queue.first()?.owner.clone())
    }

    pub(crate) fn holder(&self, lock: &str) -> Option<String> {
        Some(self.lock(lock)?.holder?.owner)
    }

    pub(crate) fn set_status(&self, change: impl FnOnce(&mut NodeStatus)) {
        change(&mut self.status.lock().unwrap());
    }

    /// Makes every request wait, until called with false.
    pub(crate) fn hold(&self, held: bool) {
        self.held.send_replace(held);
    }

    /// Makes writes wait after they are applied, until called with false.
    pub(crate) fn hold_outcomes(&self, held: bool) {
        self.outcomes_held.send_replace(held);
    }

    /// Makes reads wait after they have read the state, until called with false.
    pub(crate) fn hold_reads(&self, held: bool) {
        self.reads_held.send_replace(held);
    }

    fn fault(&self) -> Result<(), ReplicaError> {
        self.faults.lock().unwrap().pop_front().map_or(Ok(()), Err)
    }

    /// Records the call, and fails with the next injected error if there is one.
    async fn administer(&self, asked: AdminCall, deadline: Option<Instant>) -> Result<(), AdminError> {
        let fault = {
            let mut admin = self.admin.lock().unwrap();
            admin.calls.push((asked, deadline));
            admin.faults.pop_front()
        };
        Self::released(&self.held).await;
        fault.map_or(Ok(()), Err)
    }

    async fn released(held: &watch::Sender<bool>) {
        held.subscribe().wait_for(|held| !held).await.unwrap();
    }

    /// Applies the commands as one log entry, and notifies the watchers of everything that changed.
    fn apply(&self, envelopes: Vec<Envelope>) -> Vec<Outcome> {
        let mut state = self.state.lock().unwrap();
        let mut overlay = Overlay::new(state.clone());
        let meta = EntryMeta {
            elapsed_ms: self.elapsed_ms.load(Ordering::Relaxed),
            wall_ms: self.wall_ms.load(Ordering::Relaxed).max(1_767_225_600_123),
        };
        let applied = envelopes
            .into_iter()
            .map(|envelope| apply(&mut overlay, meta, envelope).unwrap());
        let outcomes: Vec<Outcome> = applied.collect();
        journal::record(&mut overlay, SpaceId::MAIN, &outcomes).unwrap();
        state.write(overlay.into_changes());
        for outcome in &outcomes {
            for topic in outcome.topics().chain([Topic::Journal]) {
                if let Some(hint) = self.topics.lock().unwrap().get(&topic) {
                    hint.send_replace(outcome.revision.0);
                }
            }
        }
        outcomes
    }

    /// Tells the present watchers of no further change. They keep waiting while the result lives.
    pub(crate) fn mute_watchers(&self) -> BTreeMap<Topic, watch::Sender<u64>> {
        std::mem::take(&mut self.topics.lock().unwrap())
    }

    /// Applies the commands as root, in one entry.
    pub(crate) fn apply_as_root(&self, commands: impl IntoIterator<Item = Command>) {
        self.apply_as(&Caller::Root, commands);
    }

    pub(crate) fn apply_as(&self, caller: &Caller, commands: impl IntoIterator<Item = Command>) {
        let envelope = |command| Envelope {
            space: SpaceId::MAIN,
            caller: caller.clone(),
            request_id: "at once".to_owned(),
            idempotency: None,
            conditions: Conditions::default(),
            command,
        };
        for outcome in self.apply(commands.into_iter().map(envelope).collect()) {
            outcome.response.unwrap();
        }
    }

    /// Queries the state as root.
    fn ask<Q: TypedQuery>(&self, question: Q) -> QueryResult<Q::Answer> {
        let mut asked = Query {
            space: SpaceId::MAIN,
            caller: Caller::Root,
            question,
        };
        query(&*self.state.lock().unwrap(), &mut asked).unwrap()
    }

    async fn answer(&self, question: &mut dyn AnyQuery, options: ReadOptions) -> Result<(), ReplicaError> {
        self.reads.lock().unwrap().push(options);
        self.fault()?;
        Self::released(&self.held).await;
        let now = {
            let state = self.state.lock().unwrap();
            question.put_to(&Counting(&state, &self.rows_read)).unwrap();
            progress(&*state, SpaceId::MAIN).unwrap()
        };
        self.reads_waiting.fetch_add(1, Ordering::Relaxed);
        Self::released(&self.reads_held).await;
        self.reads_waiting.fetch_sub(1, Ordering::Relaxed);
        match options.min_position {
            Some(position) if position.epoch != now.epoch => Err(ReplicaError::PositionExpired),
            Some(position) if position.revision > now.revision => {
                tokio::time::sleep_until(options.deadline.into()).await;
                Err(ReplicaError::NotReady("behind the asked position".to_owned()))
            }
            _ => Ok(()),
        }
    }
}

/// Accepts every setting. The parsers are part of the program, and have their tests there.
struct AnySettings;

impl NodeSettings for AnySettings {
    fn prepare(&self, _: &Values, asked: &Changes) -> Result<Prepared, String> {
        let (changes, new_keys) = (asked.clone(), Vec::new());
        Ok(Prepared { changes, new_keys })
    }

    fn list(&self, _: &Values, _: Revision, _: Instant) -> BoxFuture<'_, quorate_client::wire::ClusterSettings> {
        Box::pin(async { Default::default() })
    }

    fn compare(&self, _: Instant) -> BoxFuture<'_, Result<Comparison, String>> {
        Box::pin(async { Ok(Comparison::default()) })
    }
}

impl Replica for MemoryReplica {
    fn write(&self, envelope: Envelope, options: WriteOptions) -> BoxFuture<'_, Result<WriteResult, ReplicaError>> {
        async move {
            self.writes.lock().unwrap().push((envelope.clone(), options));
            self.fault()?;
            Self::released(&self.held).await;
            assert!(!envelope.request_id.ends_with("panic"), "a defect, on purpose");
            let write_fault = self.write_faults.lock().unwrap().pop_front();
            write_fault.map_or(Ok(()), Err)?;
            let outcome = self.apply(vec![envelope]).pop().unwrap();
            Self::released(&self.outcomes_held).await;
            let position = Position::after(outcome.epoch, SpaceId::MAIN, outcome.revision);
            Ok(WriteResult { outcome, position })
        }
        .boxed()
    }

    fn read<'a>(
        &'a self,
        question: &'a mut dyn AnyQuery,
        options: ReadOptions,
    ) -> BoxFuture<'a, Result<(), ReplicaError>> {
        self.answer(question, options).boxed()
    }

    fn is_audited(&self) -> bool {
        audit::is_enabled(&self.state(), SpaceId::MAIN).unwrap()
    }

    fn has_devices(&self) -> bool {
        self.notifies.load(Ordering::Relaxed) && push::has_devices(&self.state(), SpaceId::MAIN).unwrap()
    }

    fn settings(&self) -> Option<&dyn NodeSettings> {
        Some(&AnySettings)
    }

    fn now(&self) -> jiff::Timestamp {
        match self.wall_ms.load(Ordering::Relaxed) {
            0 => jiff::Timestamp::now(),
            ms => jiff::Timestamp::from_millisecond(ms as i64).unwrap(),
        }
    }

    fn has_mail(&self) -> bool {
        self.notifies.load(Ordering::Relaxed) && has_mail(&self.state(), SpaceId::MAIN).unwrap()
    }

    fn has_hooks(&self) -> bool {
        self.notifies.load(Ordering::Relaxed) && hooks::has_hooks(&self.state(), SpaceId::MAIN).unwrap()
    }

    fn has_due_messages(&self) -> bool {
        let now_ms = self.now_ms();
        self.notifies.load(Ordering::Relaxed) && due::is_any_due(&self.state(), SpaceId::MAIN, now_ms).unwrap()
    }

    fn has_checks(&self) -> bool {
        self.asks_checks.load(Ordering::Relaxed) && checks::has_checks(&self.state(), SpaceId::MAIN).unwrap()
    }

    fn watch(&self, topic: Topic) -> watch::Receiver<u64> {
        self.topics
            .lock()
            .unwrap()
            .entry(topic)
            .or_insert_with(|| watch::channel(0).0)
            .subscribe()
    }

    fn client_urls(&self) -> Vec<String> {
        [7101, 7102].map(|port| format!("http://127.0.0.1:{port}")).into()
    }

    fn node_list(&self) -> quorate_client::wire::NodeList {
        let mut list = quorate_client::wire::NodeList::default();
        let node = |(id, url)| quorate_client::wire::ListedNode::new(id, url, false);
        list.tag = self.node_list_tag().to_string();
        list.nodes = (1..).zip(self.client_urls()).map(node).collect();
        list
    }

    fn former_client_urls(&self) -> Vec<String> {
        vec!["http://127.0.0.1:7100".to_owned()]
    }

    fn search(&self) -> Option<Search> {
        Some(self.index(u64::MAX, |_| ()).search())
    }

    fn status(&self) -> NodeStatus {
        let answered = self.ask(GetPosition);
        NodeStatus {
            position: Position::after(answered.epoch, SpaceId::MAIN, answered.revision),
            elapsed_ms: self.elapsed_ms.load(Ordering::Relaxed),
            ..self.status.lock().unwrap().clone()
        }
    }

    fn readiness(&self) -> Result<(), String> {
        let leader = self.status.lock().unwrap().leader;
        leader.map(|_| ()).ok_or_else(|| "no leader is known".to_owned())
    }

    fn cluster(&self, _deadline: Instant) -> BoxFuture<'_, ClusterStatus> {
        let node = ClusterNode {
            id: 1,
            client_url: "http://127.0.0.1:7101".to_owned(),
            peer_addr: "127.0.0.1:7201".to_owned(),
            voter: true,
            state: RaftState::Leader,
            last_log: 3,
            applied: 3,
            lag: 0,
        };
        let second = ClusterNode {
            id: 2,
            client_url: "http://127.0.0.1:7102".to_owned(),
            peer_addr: "127.0.0.1:7202".to_owned(),
            voter: false,
            state: RaftState::Learner,
            ..node.clone()
        };
        let status = self.status();
        let changes = self.admin.lock().unwrap().changes.clone();
        async move {
            ClusterStatus {
                cluster_id: "c".to_owned(),
                version: 1,
                nodes: vec![node, second],
                leader: status.leader,
                term: status.term,
                failures_tolerated: 0,
                changes,
            }
        }
        .boxed()
    }

    fn add_node(&self, node: NewNode, deadline: Instant) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        async move {
            let change = MembershipChange {
                kind: if node.replaces.is_some() {
                    ChangeKind::Replace
                } else {
                    ChangeKind::Add
                },
                node: node.id,
                replaces: node.replaces,
                step: ChangeStep::CatchingUp,
                detail: "applied 3 of 9 entries".to_owned(),
            };
            self.administer(AdminCall::Add(node), Some(deadline)).await?;
            Ok(change)
        }
        .boxed()
    }

    fn add_read_replica(
        &self,
        node: NewNode,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        self.add_node(node, deadline)
    }

    fn promote(
        &self,
        id: u64,
        replaces: Option<u64>,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        let node = NewNode {
            id,
            client_url: String::new(),
            peer_addr: String::new(),
            replaces,
        };
        self.add_node(node, deadline)
    }

    fn skip(&self, _entry: u64, _deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async { self.admin.lock().unwrap().faults.pop_front().map_or(Ok(()), Err) })
    }

    fn refill(&self, id: u64, _from: Option<u64>, deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        self.remove_node(id, deadline)
    }

    fn prepare_backups(&self, plan: Plan) -> BoxFuture<'_, Result<ScheduleBackups, String>> {
        let (key_id, cluster_id) = ("k".to_owned(), "c".to_owned());
        let command = Some(ScheduleBackups {
            plan,
            key_id,
            cluster_id,
        })
        .filter(|it| it.plan.place != "/unshared");
        Box::pin(async { command.ok_or_else(|| "the nodes do not share the place".to_owned()) })
    }

    fn backup_check(&self, id: &str) -> Result<quorate_client::wire::BackupCheck, AdminError> {
        match (self.admin.lock().unwrap().faults.pop_front(), id) {
            (Some(fault), _) => Err(fault),
            (None, "0198") => Ok(quorate_client::wire::BackupCheck::RUNNING),
            (None, _) => Err(AdminError::NotFound("there is no such backup".to_owned())),
        }
    }

    fn remove_node(&self, id: u64, deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        self.administer(AdminCall::Remove(id), Some(deadline)).boxed()
    }

    fn transfer(&self, to: Option<u64>, deadline: Instant) -> BoxFuture<'_, Result<u64, AdminError>> {
        async move {
            self.administer(AdminCall::Transfer(to), Some(deadline)).await?;
            Ok(to.unwrap_or(3))
        }
        .boxed()
    }

    fn prefer_leaders(&self, nodes: Vec<u64>, deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        self.administer(AdminCall::Prefer(nodes), Some(deadline)).boxed()
    }

    fn take_snapshot(&self) -> BoxFuture<'_, Result<(), AdminError>> {
        self.administer(AdminCall::Snapshot, None).boxed()
    }

    fn verify(&self, deadline: Instant) -> BoxFuture<'_, Result<Verification, AdminError>> {
        async move {
            self.administer(AdminCall::Verify, Some(deadline)).await?;
            Ok(self.admin.lock().unwrap().verification.take().unwrap())
        }
        .boxed()
    }

    fn doctor(&self, deadline: Instant) -> BoxFuture<'_, Result<Vec<Finding>, AdminError>> {
        async move {
            self.administer(AdminCall::Doctor, Some(deadline)).await?;
            let [kind, problem, advice] = ["down", "it is down", "Start it."].map(str::to_owned);
            Ok(vec![Finding::new(kind, Some(2), problem, advice)])
        }
        .boxed()
    }

    /// Returns a backup with one file in two pieces.
    fn begin_backup(&self, _level: Level, deadline: Instant) -> BoxFuture<'_, Result<Backup, AdminError>> {
        async move {
            self.administer(AdminCall::Backup, Some(deadline)).await?;
            Ok(Backup {
                id: "0198".to_owned(),
                node: 1,
                taken_at_ms: 1_767_225_600_123,
                cluster_id: "c".to_owned(),
                version: VERSION_MAX,
                position: self.status().position,
                piece_bytes: 4,
                pieces: 2,
                files: vec![BackupFile {
                    name: "000001.sst".to_owned(),
                    bytes: 7,
                }],
            })
        }
        .boxed()
    }

    fn read_backup<'a>(&'a self, id: &'a str, piece: u64) -> BoxFuture<'a, Result<Bytes, AdminError>> {
        async move {
            self.administer(AdminCall::Piece(piece), None).await?;
            match (id, piece) {
                ("0198", 1) => Ok(Bytes::from_static(b"1234")),
                ("0198", 2) => Ok(Bytes::from_static(b"567")),
                _ => Err(AdminError::NotFound("there is no such piece".to_owned())),
            }
        }
        .boxed()
    }

    /// Returns the local store, because there are no other nodes to replicate to.
    fn files(&self) -> Option<SharedFileStore> {
        Some(self.files.clone())
    }

    fn whisper(&self, _news: Bytes) {}

    fn whispers(&self) -> broadcast::Receiver<Bytes> {
        self.gossip.subscribe()
    }

    fn shutting_down(&self) -> BoxFuture<'static, ()> {
        let token = self.shutting_down.clone();
        async move { token.cancelled().await }.boxed()
    }
}
