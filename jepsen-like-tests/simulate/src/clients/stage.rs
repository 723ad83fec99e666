//! The state that all clients of a simulation share.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use quorate_torture::history::{Entry, History, Kind, Process};

use super::probes::Probe;
use super::rooms::{AcknowledgedSend, PendingSend};
use crate::node::lock;

pub(crate) struct ClientState {
    pub(crate) history: History,
    stopping: AtomicBool,
    /// A counter that makes every message text and lock owner unique.
    names: AtomicU64,
    writes: AtomicU64,
    reads: AtomicU64,
    /// This mutex and those below are held only briefly, never across an await.
    pub(super) unfinished: Mutex<VecDeque<PendingSend>>,
    pub(super) acknowledged: Mutex<VecDeque<AcknowledgedSend>>,
    /// The seqs of the acknowledged sends to the streamed room.
    pub(super) streamed_seqs: Mutex<Vec<u64>>,
    /// For each lock, the largest token that its guarded resource has seen, and the number of writes it has accepted.
    pub(super) fences: Mutex<BTreeMap<&'static str, (u64, u64)>>,
    /// The probes that have succeeded, each with its node and duration.
    pub(crate) probes: Mutex<Vec<(Probe, u64, Duration)>>,
    violations: Mutex<Vec<String>>,
}

impl ClientState {
    pub(crate) fn new(history: History) -> Arc<Self> {
        Arc::new(Self {
            history,
            stopping: AtomicBool::new(false),
            names: AtomicU64::new(0),
            writes: AtomicU64::new(0),
            reads: AtomicU64::new(0),
            unfinished: Mutex::default(),
            acknowledged: Mutex::default(),
            streamed_seqs: Mutex::default(),
            fences: Mutex::default(),
            probes: Mutex::default(),
            violations: Mutex::default(),
        })
    }

    pub(crate) fn stop(&self) {
        self.stopping.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Relaxed)
    }

    /// Returns the number of committed writes, including refused ones.
    pub(crate) fn writes(&self) -> u64 {
        self.writes.load(Ordering::Relaxed)
    }

    /// Returns the number of writes and reads that got a response.
    pub(crate) fn completed_operations(&self) -> u64 {
        self.writes() + self.reads.load(Ordering::Relaxed)
    }

    pub(super) fn count_write(&self) {
        self.writes.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_read(&self) {
        self.reads.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn new_name(&self) -> String {
        format!("m{}", self.names.fetch_add(1, Ordering::Relaxed))
    }

    /// Returns the wrong responses that the clients noticed themselves. The history checkers cannot detect these.
    pub(crate) fn violations(&self) -> Vec<String> {
        lock(&self.violations).clone()
    }

    pub(super) fn report_violation(&self, what: String) {
        lock(&self.violations).push(what);
    }

    /// Records the start of an operation under a new client id.
    pub(crate) fn begin(&self, f: &'static str, entry: Entry) -> Operation<'_> {
        let process = self.history.new_client();
        let (key, node) = (entry.key.clone(), entry.node);
        self.history.record(process, Kind::Invoke, f, entry);
        Operation {
            stage: self,
            process,
            f,
            key,
            node,
        }
    }
}

/// An operation in progress. If it is dropped without `ok` or `fail`, its outcome is unknown in the history.
pub(crate) struct Operation<'a> {
    stage: &'a ClientState,
    pub(super) process: Process,
    f: &'static str,
    key: Option<String>,
    node: Option<u64>,
}

impl Operation<'_> {
    pub(crate) fn ok(self, entry: Entry) {
        self.end(Kind::Ok, entry);
    }

    /// Records that the operation certainly had no effect.
    pub(super) fn fail(self, entry: Entry) {
        self.end(Kind::Fail, entry);
    }

    fn end(self, kind: Kind, entry: Entry) {
        let Self { key, node, .. } = &self;
        let entry = Entry {
            key: key.clone(),
            node: *node,
            ..entry
        };
        self.stage.history.record(self.process, kind, self.f, entry);
    }
}
