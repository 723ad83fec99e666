//! Drives a simulated cluster: starts it, injects faults, heals it and checks the result.

pub(crate) mod panics;
pub(crate) mod regions;
mod rollback;
pub(crate) mod wrong_value;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use quorate_service::replica::Replica;
use quorate_storage::log::LogStore;
use quorate_storage::state::{MemoryState, StateStore};
use quorate_torture::checker::{self, streams};
use quorate_torture::history::{DRAIN, Entry, Event, History};
use raft_node::peers::transport::USER_TIMEOUT;
use raft_node::raft::runtime::seed_this_thread;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use tempfile::TempDir;
use turmoil::Sim;

use crate::clients::{ClientState, ROOMS, STREAM_ROOM, all_messages};
use crate::disk::{Disk, SYNC_MS_MAX};
use crate::faults::{ClusterState, CutKind, Fault, LATENCY_MS_MAX, NextFault, link, next_fault};
use crate::invariants::{InvariantChecker, NodeView};
use crate::node::{AdminRequest, Core, Node, host, member, round_trip_ms};
use crate::outcome::{Counts, Outcome};
use crate::transport::Connections;

const TICK: Duration = Duration::from_millis(1);
/// The time before the first fault.
const BEGIN: Duration = Duration::from_secs(2);
/// The time limit for each stage of recovery after the last fault, including elections and snapshots.
const CONVERGE_WITHIN: Duration = Duration::from_secs(60);
/// How long an idle cluster is watched for needless elections.
const IDLE_TIME: Duration = Duration::from_secs(4);
/// The number of writes that must commit after all faults are healed.
const WRITES_AFTER: u64 = 20;
/// The interval at which the simulated operator repeats a membership change that has not taken effect.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// Long enough for any simulation.
const DURATION_MAX: Duration = Duration::from_secs(1 << 20);

#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// For how many simulated seconds faults are injected.
    pub seconds: u64,
    /// The number of nodes: three or five. If `None`, it is chosen at random from the seed.
    pub nodes: Option<u64>,
}

/// Runs the simulation for one seed.
pub fn run(seed: u64, settings: Settings) -> Outcome {
    run_with(seed, settings, World::simulate)
}

fn run_with(seed: u64, settings: Settings, simulate: impl FnOnce(&mut World) -> Result<(), Violation>) -> Outcome {
    seed_this_thread(seed);
    align_task_ids();
    let mut world = World::new(seed, settings);
    let ended = catch_unwind(AssertUnwindSafe(|| simulate(&mut world)));
    let violation = match ended {
        Ok(Ok(())) => None,
        Ok(Err(violation)) => Some(violation),
        Err(panic) => Some(("panic".to_owned(), text_of(&*panic))),
    };
    if violation.is_some() {
        world.count();
        world.describe_nodes();
        world.trace_history();
    }
    let World { trace, counts, .. } = world;
    Outcome {
        seed,
        counts,
        violation,
        trace,
    }
}

/// Spawns empty tasks until tokio's next task id is at a fixed alignment.
///
/// Task ids are global to the process. A runtime drops its tasks in an order that depends on the low bits of their ids,
/// and that order determines which connections close first. With aligned ids, a seed gives the same run no matter what
/// ran earlier in the process.
fn align_task_ids() {
    const ALIGNED_TO: u64 = 1 << 10;
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    let runtime = runtime.expect("a runtime without drivers needs nothing of the system");
    let next = || {
        let id = runtime.spawn(async {}).id().to_string();
        id.parse::<u64>().expect("tokio shows the number of a task")
    };
    while !next().is_multiple_of(ALIGNED_TO) {}
}

fn text_of(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or(panic.downcast_ref::<&str>().copied())
        .unwrap_or("a panic")
        .to_owned()
}

/// The name of the checker that found a violation, and a description.
type Violation = (String, String);

/// A scheduled action, usually the end of a fault.
enum ScheduledAction {
    Restart(u64),
    Repair {
        cut: CutKind,
        one: Vec<u64>,
        other: Vec<u64>,
    },
    RequestPendingChange,
    RestoreCopy {
        node: u64,
        copy: Disk,
    },
    /// Restores the disk's speed, unless a fault later than number `fault` has slowed it again.
    HealDisk {
        node: u64,
        fault: u64,
    },
    HealNetwork {
        fault: u64,
    },
    /// Times out connections that may have lost data.
    TimeOut {
        connections: Vec<u64>,
    },
}

struct World {
    seed: u64,
    settings: Settings,
    rng: ChaCha8Rng,
    sim: Sim<'static>,
    /// The start time of the current simulation step. It is the timestamp of all client operations that are recorded
    /// during the step.
    time_ns: Arc<AtomicU64>,
    dir: TempDir,
    stage: Arc<ClientState>,
    connections: Connections,
    nodes: BTreeMap<u64, Arc<Node>>,
    running: BTreeSet<u64>,
    /// Nodes that are lost permanently or were removed from the cluster.
    retired: BTreeSet<u64>,
    /// The request for a membership change, until it has taken effect.
    pending_change: Option<AdminRequest>,
    /// The node that runs on an older copy of its disk, and its deadline for exiting. No new fault starts meanwhile.
    on_copy: Option<(u64, Duration)>,
    broken: BTreeMap<(u64, u64), CutKind>,
    scheduled: BTreeMap<(Duration, u64), ScheduledAction>,
    /// The number of the latest slow-disk fault on each node, and of the latest slow-network fault. They keep the end
    /// of an earlier fault from ending a later one.
    slow_disks: BTreeMap<u64, u64>,
    slow_network: u64,
    invariants: InvariantChecker,
    /// All leaders so far, as (term, node id).
    leaders: BTreeSet<(u64, u64)>,
    /// The entries of `leaders` that were still leading after the last step.
    leading: BTreeSet<(u64, u64)>,
    installed: BTreeMap<u64, Option<quorate_storage::log::LogId>>,
    /// Whether commands are sent that panic at all nodes.
    has_panics: bool,
    counts: Counts,
    /// A counter that numbers scheduled actions and faults.
    number: u64,
    trace: String,
}

impl World {
    fn new(seed: u64, settings: Settings) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let size = settings
            .nodes
            .unwrap_or_else(|| if rng.random_bool(0.5) { 3 } else { 5 });
        let mut builder = turmoil::Builder::new();
        builder
            .rng_seed(rng.random())
            .enable_random_order()
            .simulation_duration(DURATION_MAX)
            .tick_duration(TICK)
            .min_message_latency(latency(seed).0)
            .max_message_latency(latency(seed).1)
            .tcp_capacity(1 << 16);
        // Within a step, nodes run one after another, each for the whole step. Their events have no meaningful order,
        // so they all get the same timestamp.
        let time_ns = Arc::new(AtomicU64::new(0));
        let clock = {
            let time_ns = time_ns.clone();
            move || time_ns.load(Ordering::Relaxed)
        };
        let mut world = Self {
            seed,
            settings,
            rng,
            sim: builder.build(),
            time_ns,
            dir: tempfile::Builder::new()
                .prefix("quorate-simulate-")
                .tempdir()
                .expect("a temporary folder can be made"),
            stage: ClientState::new(History::with_clock(Box::new(clock))),
            connections: Connections::default(),
            nodes: BTreeMap::new(),
            running: BTreeSet::new(),
            retired: BTreeSet::new(),
            pending_change: None,
            on_copy: None,
            broken: BTreeMap::new(),
            scheduled: BTreeMap::new(),
            slow_disks: BTreeMap::new(),
            slow_network: 0,
            invariants: InvariantChecker::new(),
            leaders: BTreeSet::new(),
            leading: BTreeSet::new(),
            installed: BTreeMap::new(),
            has_panics: false,
            counts: Counts::default(),
            number: 0,
            trace: String::new(),
        };
        let members: Vec<u64> = (1..=size).collect();
        for id in 1..=size {
            world.add_host(id, &members);
        }
        world
    }

    fn add_host(&mut self, id: u64, listed: &[u64]) {
        let members = listed.iter().map(|id| member(*id)).collect();
        let dir = self.dir.path().join(host(id));
        let node = Node::new(
            id,
            self.seed,
            dir,
            members,
            self.stage.clone(),
            self.connections.clone(),
        );
        self.nodes.insert(id, node.clone());
        self.running.insert(id);
        self.sim.host(host(id), move || node.clone().run());
    }

    fn simulate(&mut self) -> Result<(), Violation> {
        let end = BEGIN + Duration::from_secs(self.settings.seconds);
        let mut next_fault = BEGIN;
        while self.sim.elapsed() < end {
            self.step()?;
            if self.sim.elapsed() >= next_fault && self.on_copy.is_none() {
                next_fault = self.sim.elapsed() + self.inject_random_fault();
            }
        }
        self.heal();
        self.converge()?;
        self.count();
        self.check_history()
    }

    fn count(&mut self) {
        self.counts.simulated = self.sim.elapsed();
        self.counts.operations = self.stage.completed_operations();
    }

    /// Appends each node's state to the trace, to help with debugging.
    fn describe_nodes(&mut self) {
        for node in self.nodes.values() {
            let log = node.disk().log.state();
            let state = match node.core() {
                Some(core) => format!(
                    "{:?}, applied {:?}, members {:?}",
                    core.raft_state(),
                    core.applied.borrow().log_id.map(|id| id.index),
                    core.book.members().into_keys().collect::<Vec<_>>()
                ),
                None => format!("down, gone: {}", self.retired.contains(&node.id)),
            };
            let _ = writeln!(self.trace, "{}: {log:?}; {state}", node.host());
        }
    }

    fn step(&mut self) -> Result<(), Violation> {
        let now_ns = u64::try_from(self.sim.elapsed().as_nanos()).expect("no simulation takes 584 years");
        self.time_ns.store(now_ns, Ordering::Relaxed);
        if let Err(error) = self.sim.step() {
            return Err(("a node that does not start".to_owned(), error.to_string()));
        }
        while let Some((&(time, number), _)) = self.scheduled.first_key_value()
            && time <= self.sim.elapsed()
        {
            let due = self.scheduled.remove(&(time, number)).expect("it was just there");
            self.run_scheduled(due);
        }
        self.inject_panics();
        self.check_exit_on_copy()?;
        self.handle_exits()?;
        let of_cluster = self.nodes.values().map(|node| &**node);
        let seen = match self.invariants.check(of_cluster) {
            Ok(seen) => seen,
            Err(what) => return Err(split(what)),
        };
        let leads = |node: &NodeView| Some((node.leader_term?, node.id));
        self.leading = seen.iter().filter_map(leads).collect();
        for node in seen {
            if let Some(term) = node.leader_term
                && self.leaders.insert((term, node.id))
            {
                self.counts.elections += 1;
                let core = self.nodes.get(&node.id).and_then(|node| node.core());
                if core.is_some_and(|core| core.failover.is_failover(term)) {
                    self.counts.failovers += 1;
                }
                let _ = writeln!(
                    self.trace,
                    "{:?} node {} leads term {term}",
                    self.sim.elapsed(),
                    node.id
                );
            }
            let installed = node.state().installed();
            if self.installed.insert(node.id, installed) != Some(installed) && installed.is_some() {
                self.counts.snapshots_installed += 1;
                let _ = writeln!(
                    self.trace,
                    "{:?} node {} installed {installed:?}",
                    self.sim.elapsed(),
                    node.id
                );
            }
        }
        match self.stage.violations().first() {
            Some(what) => Err(("answers".to_owned(), what.clone())),
            None => Ok(()),
        }
    }

    /// Cleans up nodes that exited because they were removed. An exit for any other reason is a violation.
    fn handle_exits(&mut self) -> Result<(), Violation> {
        for node in self.nodes.values() {
            let Some(reason) = node.take_exit_reason() else {
                continue;
            };
            if !self.running.contains(&node.id) {
                continue;
            }
            if !reason.contains("was removed from the cluster") {
                return Err(("a node that ends".to_owned(), format!("node {}: {reason}", node.id)));
            }
            let _ = writeln!(self.trace, "{:?} node {} was removed", self.sim.elapsed(), node.id);
            self.retired.insert(node.id);
            self.running.remove(&node.id);
            self.sim.crash(node.host());
            node.clear_process();
        }
        Ok(())
    }

    /// Returns the node that claims to be leader. If several do, returns the one with the highest term.
    fn leader(&self) -> Option<u64> {
        let leads = |(term, id): &&(u64, u64)| self.leading.contains(&(*term, *id));
        self.leaders.iter().rev().find(leads).map(|(_, id)| *id)
    }

    /// Injects a random fault, if the chosen one is possible. Returns the pause until the next fault.
    fn inject_random_fault(&mut self) -> Duration {
        let members = self.members();
        let situation = ClusterState {
            running: self.running.intersection(&members).copied().collect(),
            // An operator makes one membership change at a time, and none while a node is down.
            may_change: self.pending_change.is_none() && members.is_subset(&self.running),
            replicas: members
                .difference(&self.retired)
                .copied()
                .filter(|id| self.is_replica(*id))
                .collect(),
            members: members.difference(&self.retired).copied().collect(),
            broken: self.broken.clone(),
            leader: self.leader(),
        };
        let NextFault {
            fault,
            duration: lasts,
            pause,
        } = next_fault(&mut self.rng, &situation);
        if let Some(fault) = fault {
            let _ = writeln!(self.trace, "{:?} {fault} for {lasts:?}", self.sim.elapsed());
            *self.counts.faults.entry(fault.kind()).or_default() += 1;
            self.inject(fault, lasts);
        }
        pause
    }

    /// Returns the members according to the leader, or according to any running node if there is no leader.
    fn members(&self) -> BTreeSet<u64> {
        let of = |node: &Arc<Node>| {
            let core = node.core()?;
            Some(core.book.members().into_keys().collect::<BTreeSet<u64>>())
        };
        let leader = self.leader().and_then(|id| of(&self.nodes[&id]));
        leader.or_else(|| self.nodes.values().find_map(of)).unwrap_or_default()
    }

    /// Returns whether any running node knows this one as a read replica.
    fn is_replica(&self, id: u64) -> bool {
        let mut cores = self.nodes.values().filter_map(|node| node.core());
        cores.any(|core| core.is_read_replica(id))
    }

    fn inject(&mut self, fault: Fault, lasts: Duration) {
        match fault {
            Fault::Crash { nodes } => nodes.iter().for_each(|id| self.crash(*id, Some(lasts))),
            Fault::PowerLoss { nodes } => {
                for id in nodes {
                    // Cut the links during the crash, so that peers do not see the connections close.
                    let others: Vec<u64> = self
                        .nodes
                        .keys()
                        .copied()
                        .filter(|other| self.link_works(id, *other))
                        .collect();
                    self.cut(CutKind::Drop, &[id], &others);
                    self.crash(id, Some(lasts));
                    self.repair(CutKind::Drop, &[id], &others);
                }
            }
            Fault::Partition { cut, one, other } => {
                self.cut(cut, &one, &other);
                for (a, b) in pairs(&one, &other) {
                    self.broken.insert(link(a, b), cut);
                }
                self.schedule(lasts, ScheduledAction::Repair { cut, one, other });
            }
            Fault::SlowDisk { node, sync_ms_max } => {
                self.nodes[&node].speed.set(sync_ms_max);
                let fault = self.number + 1;
                self.slow_disks.insert(node, fault);
                self.schedule(lasts, ScheduledAction::HealDisk { node, fault });
            }
            Fault::SlowNetwork { latency_ms_max } => {
                let slow = Duration::from_millis(latency_ms_max).max(latency(self.seed).1);
                self.sim.set_max_message_latency(slow);
                let fault = self.number + 1;
                self.slow_network = fault;
                self.schedule(lasts, ScheduledAction::HealNetwork { fault });
            }
            Fault::ClockJump { node, by_ms } => self.nodes[&node].wall_clock.jump(by_ms),
            Fault::CopyDisk { node } => self.copy_disk(node),
            Fault::Snapshot { node } => self.nodes[&node].request(AdminRequest::Snapshot),
            Fault::Transfer => {
                if let Some(leader) = self.leader() {
                    self.nodes[&leader].request(AdminRequest::Transfer);
                }
            }
            Fault::AddNode => self.add_node(|id| AdminRequest::Add { id, replaces: None }),
            Fault::AddReplica => self.add_node(|id| AdminRequest::AddReplica { id }),
            Fault::Promote { node, replaces } => {
                if let Some(old) = replaces {
                    self.crash(old, None);
                    self.retired.insert(old);
                }
                self.pending_change = Some(AdminRequest::Promote { id: node, replaces });
                self.request_pending_change();
            }
            Fault::RemoveNode { node } => {
                if let Some(leader) = self.leader() {
                    self.nodes[&leader].request(AdminRequest::Remove { id: node });
                }
            }
            Fault::ReplaceNode { node } => {
                self.crash(node, None);
                self.retired.insert(node);
                let replaces = Some(node);
                self.add_node(|id| AdminRequest::Add { id, replaces });
            }
        }
    }

    /// Starts a new node and asks the leader to add it.
    fn add_node(&mut self, request: impl FnOnce(u64) -> AdminRequest) {
        let id = self.nodes.last_key_value().map_or(1, |(id, _)| id + 1);
        let mut listed: Vec<u64> = self.members().into_iter().collect();
        listed.push(id);
        self.add_host(id, &listed);
        self.pending_change = Some(request(id));
        self.request_pending_change();
    }

    /// Asks the leader for the pending membership change, and schedules retries until it has taken effect.
    fn request_pending_change(&mut self) {
        let Some(request) = self.pending_change else { return };
        if let Some(leader) = self.leader() {
            let members = self.members();
            let is_done = match request {
                AdminRequest::AddReplica { id } => members.contains(&id),
                // An earlier request may have removed the replica meanwhile.
                AdminRequest::Promote { id, replaces } if self.retired.contains(&id) => {
                    return self.add_node(|id| AdminRequest::Add { id, replaces });
                }
                AdminRequest::Add { id, replaces } | AdminRequest::Promote { id, replaces } => {
                    members.contains(&id) && !self.is_replica(id) && replaces.is_none_or(|old| !members.contains(&old))
                }
                AdminRequest::Remove { id } => !members.contains(&id),
                AdminRequest::Snapshot
                | AdminRequest::Transfer
                | AdminRequest::Verify
                | AdminRequest::TransferTo { .. }
                | AdminRequest::Probe(_)
                | AdminRequest::Panic { .. }
                | AdminRequest::Skip { .. } => true,
            };
            if is_done {
                self.pending_change = None;
                return;
            }
            self.nodes[&leader].request(request);
        }
        self.schedule(RETRY_INTERVAL, ScheduledAction::RequestPendingChange);
    }

    fn crash(&mut self, id: u64, restart_after: Option<Duration>) {
        if !self.running.remove(&id) {
            return;
        }
        self.sim.crash(host(id));
        self.nodes[&id].clear_process();
        if let Some(after) = restart_after {
            self.schedule(after, ScheduledAction::Restart(id));
        }
    }

    fn schedule(&mut self, after: Duration, due: ScheduledAction) {
        self.number += 1;
        self.scheduled.insert((self.sim.elapsed() + after, self.number), due);
    }

    fn run_scheduled(&mut self, due: ScheduledAction) {
        match due {
            ScheduledAction::Restart(id) => {
                if !self.retired.contains(&id) && self.running.insert(id) {
                    self.sim.bounce(host(id));
                }
            }
            ScheduledAction::Repair { cut, one, other } => {
                self.repair(cut, &one, &other);
                for (a, b) in pairs(&one, &other) {
                    self.broken.remove(&link(a, b));
                }
            }
            ScheduledAction::RestoreCopy { node, copy } => self.restore_copy(node, copy),
            ScheduledAction::RequestPendingChange => self.request_pending_change(),
            ScheduledAction::HealDisk { node, fault } => {
                if self.slow_disks.get(&node) == Some(&fault) {
                    self.nodes[&node].speed.set(SYNC_MS_MAX);
                }
            }
            ScheduledAction::HealNetwork { fault } => {
                if self.slow_network == fault {
                    self.sim.set_max_message_latency(latency(self.seed).1);
                }
            }
            ScheduledAction::TimeOut { connections } => {
                for number in connections {
                    self.connections.time_out(number);
                }
            }
        }
    }

    fn cut(&mut self, cut: CutKind, one: &[u64], other: &[u64]) {
        if cut != CutKind::Hold {
            let address = |id: u64| self.sim.lookup(host(id));
            let between = |(a, b)| self.connections.between(address(a), address(b));
            let connections = pairs(one, other).flat_map(between).collect();
            self.schedule(USER_TIMEOUT, ScheduledAction::TimeOut { connections });
        }
        for (a, b) in pairs(one, other).map(|(a, b)| (host(a), host(b))) {
            match cut {
                CutKind::Hold => self.sim.hold(a, b),
                CutKind::Drop => self.sim.partition(a, b),
                CutKind::OneWay => self.sim.partition_oneway(a, b),
            }
        }
    }

    fn repair(&self, cut: CutKind, one: &[u64], other: &[u64]) {
        for (a, b) in pairs(one, other).map(|(a, b)| (host(a), host(b))) {
            match cut {
                CutKind::Hold => self.sim.release(a, b),
                CutKind::Drop => self.sim.repair(a, b),
                CutKind::OneWay => self.sim.repair_oneway(a, b),
            }
        }
    }

    /// Returns whether `a` and `b` are different nodes with a working link.
    fn link_works(&self, a: u64, b: u64) -> bool {
        a != b && !self.broken.contains_key(&link(a, b))
    }

    fn heal(&mut self) {
        let _ = writeln!(self.trace, "{:?} healing", self.sim.elapsed());
        for due in std::mem::take(&mut self.scheduled).into_values() {
            self.run_scheduled(due);
        }
    }

    /// Runs until the cluster commits writes again. Then stops the clients and runs until all voters have caught up.
    fn converge(&mut self) -> Result<(), Violation> {
        self.until("no node runs on an older copy", |world| world.on_copy.is_none())?;
        self.until("a leader is elected", |world| world.leader().is_some())?;
        let before = self.stage.writes();
        self.until("writes are answered", |world| {
            world.stage.writes() >= before + WRITES_AFTER
        })?;
        self.stage.stop();
        self.until("the pending membership change is complete", |world| {
            world.pending_change.is_none()
        })?;
        self.until("all voters have applied the same entries", Self::all_caught_up)?;
        if round_trip_ms(self.seed) > 0 {
            self.check_idle()?;
            // The leader has appended periodic clock (tick) commands during the idle check, so wait for the voters to
            // apply them.
            self.until("all voters have caught up again", Self::all_caught_up)?;
        }
        Ok(())
    }

    /// Checks that an idle cluster does not elect a new leader.
    fn check_idle(&mut self) -> Result<(), Violation> {
        let (leaders, end) = (self.leaders.clone(), self.sim.elapsed() + IDLE_TIME);
        while self.sim.elapsed() < end {
            self.step()?;
        }
        match self.leaders == leaders {
            true => Ok(()),
            false => Err(("a quiet cluster".to_owned(), "another leader was elected".to_owned())),
        }
    }

    fn until(&mut self, what: &str, reached: impl Fn(&Self) -> bool) -> Result<(), Violation> {
        let end = self.sim.elapsed() + CONVERGE_WITHIN;
        while !reached(self) {
            if self.sim.elapsed() >= end {
                return Err(("convergence".to_owned(), format!("timed out waiting until {what}")));
            }
            self.step()?;
        }
        Ok(())
    }

    fn all_caught_up(&self) -> bool {
        let Some(leader) = self.leader() else { return false };
        let Some(core) = self.nodes[&leader].core() else {
            return false;
        };
        let log_end = self.nodes[&leader].disk().log.durable_state().last;
        serving_nodes(&core).iter().all(|id| {
            let applied = self.nodes[id].core().and_then(|core| core.applied.borrow().log_id);
            applied.is_some() && applied == log_end
        })
    }

    fn check_history(&mut self) -> Result<(), Violation> {
        let leader = self.leader().expect("a leader was waited for");
        let core = self.nodes[&leader].core().expect("it runs");
        let nodes = serving_nodes(&core);
        drop(core);
        let mut hashes = BTreeMap::new();
        for id in &nodes {
            let state = self.nodes[id].disk().state;
            hashes.insert(*id, state.state_hash().map_err(|error| split(error.to_string()))?);
            self.check_skipped(&state)?;
            self.drain(*id, &state);
        }
        let events = self.trace_history();
        let _ = writeln!(self.trace, "{hashes:x?}\n{}", self.counts);
        if hashes.values().any(|hash| Some(hash) != hashes.values().next()) {
            return Err(("state hashes".to_owned(), format!("{hashes:x?}")));
        }
        for checker in checker::all() {
            let judged = checker.check(&events);
            let judgement = judged.map_err(|error| (checker.name().to_owned(), format!("cannot judge: {error:#}")))?;
            let _ = writeln!(self.trace, "{}: {:?}", checker.name(), judgement.counts);
            if let Some(first) = judgement.violations.first() {
                return Err((
                    checker.name().to_owned(),
                    format!("{first} ({} in all)", judgement.violations_total),
                ));
            }
        }
        Ok(())
    }

    fn trace_history(&mut self) -> Vec<Event> {
        let events = self.stage.history.events();
        for event in &events {
            let line = serde_json::to_string(event).expect("an event has string keys only");
            let _ = writeln!(self.trace, "{line}");
        }
        events
    }

    /// Records the final contents of all rooms on this node in the history.
    fn drain(&self, node: u64, state: &MemoryState) {
        let rooms = ROOMS.map(|room| (DRAIN, room));
        for (f, room) in rooms.into_iter().chain([(streams::DRAIN, STREAM_ROOM)]) {
            let begun = Entry {
                key: Some(room.to_owned()),
                node: Some(node),
                ..Entry::default()
            };
            self.stage.begin(f, begun).ok(Entry {
                value: Some(json!(all_messages(state, room))),
                ..Entry::default()
            });
        }
    }
}

/// Returns the voters and the read replicas.
fn serving_nodes(core: &Core) -> BTreeSet<u64> {
    let replicas = core.book.members().into_keys().filter(|id| core.is_read_replica(*id));
    core.raft.voter_ids().chain(replicas).collect()
}

/// Splits a message of the form `name: description` into a violation.
fn split(what: String) -> Violation {
    match what.split_once(": ") {
        Some((name, what)) => (name.to_owned(), what.to_owned()),
        None => ("the simulation".to_owned(), what),
    }
}

/// Returns the minimum and maximum one-way latency of a healthy network.
fn latency(seed: u64) -> (Duration, Duration) {
    match round_trip_ms(seed) {
        0 => (TICK, Duration::from_millis(LATENCY_MS_MAX)),
        far => (Duration::from_millis(far / 2), Duration::from_millis(far / 2)),
    }
}

fn pairs<'a>(one: &'a [u64], other: &'a [u64]) -> impl Iterator<Item = (u64, u64)> + 'a {
    one.iter().flat_map(move |a| other.iter().map(move |b| (*a, *b)))
}
