//! Scenarios for distant nodes: how long requests take, the moments at which a read could be stale, and preferred
//! leaders. Random faults seldom reach these moments.

use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use quorate_state_machine::VERSION_MAX;

use super::{Settings, Violation, World, pairs, run_with};
use crate::clients::probes::Probe;
use crate::faults::CutKind;
use crate::node::{AdminRequest, host, lock};
use crate::outcome::Outcome;

const ROUND_TRIP_MS: u64 = 70;
const REQUEST_TIME_MAX: Duration = Duration::from_millis(ROUND_TRIP_MS + 10);
/// The round trip in the scenarios with faults. It suits the timers of every seed.
const SHORT_ROUND_TRIP_MS: u64 = 30;
/// The id of a node that joins three others.
const NEW_NODE: u64 = 4;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Regions {
    /// Under steady load, each write at the leader and each read at any voter takes one round trip.
    Steady,
    /// The leader is cut off before the others learn of its last commit. It returns after they have replaced it.
    LeaderCutOff,
    /// The leader votes for its successor, of whom the third node hears nothing.
    UnseenTransfer,
    /// The leader and one follower are cut off from three other voters.
    TwoOfFive,
    /// The leader and a read replica are cut off.
    WithReplica,
    /// The leader and a new voter are cut off. Only they have the joint membership, and are a majority of its new half.
    WithNewVoter,
    /// Leadership goes to the preferred node once its disk has room. After a transfer, it returns only when that node
    /// has restarted. Then it goes to the replacement of that node.
    Preferred,
}

impl Regions {
    pub const ALL: [Self; 7] = [
        Self::Steady,
        Self::LeaderCutOff,
        Self::UnseenTransfer,
        Self::TwoOfFive,
        Self::WithReplica,
        Self::WithNewVoter,
        Self::Preferred,
    ];

    pub fn run(self, seed: u64) -> Outcome {
        let nodes = Some(if self == Self::TwoOfFive { 5 } else { 3 });
        // Every fifth seed has the timers for distant nodes.
        let seed = if self == Self::Steady { seed * 5 } else { seed };
        run_with(seed, Settings { seconds: 0, nodes }, |world| {
            world.simulate_regions(self)
        })
    }
}

impl World {
    fn simulate_regions(&mut self, case: Regions) -> Result<(), Violation> {
        self.stage.stop();
        self.until("the cluster has the newest version", |world| {
            let mut cores = world.nodes.values().map(|node| node.core());
            cores.all(|core| core.is_some_and(|core| core.applied.borrow().version == VERSION_MAX))
        })?;
        let all: Vec<u64> = self.nodes.keys().copied().collect();
        self.set_round_trip(
            &all,
            if case == Regions::Steady {
                ROUND_TRIP_MS
            } else {
                SHORT_ROUND_TRIP_MS
            },
        );
        self.pass(1000)?;
        let leader = self.leader().expect("a leader has raised the version");
        let mut others: Vec<u64> = all.into_iter().filter(|id| *id != leader).collect();
        let (near, far) = (others[0], others[1]);
        match case {
            Regions::Steady => return self.time_requests(leader),
            Regions::Preferred => return self.prefer(near, leader),
            Regions::LeaderCutOff => {
                self.load(leader, 10)?;
                self.cut(CutKind::Hold, &[leader], &others);
            }
            Regions::UnseenTransfer => {
                self.set_round_trip(&[leader, near], 2);
                self.pass(SHORT_ROUND_TRIP_MS)?;
                self.cut(CutKind::Hold, &[near], &[far]);
                self.nodes[&leader].request(AdminRequest::TransferTo { id: far });
            }
            Regions::TwoOfFive => self.cut(CutKind::Hold, &[leader, near], &others[1..]),
            Regions::WithReplica => {
                self.add_node(|id| AdminRequest::AddReplica { id });
                self.until("the replica has entries", |world| world.applied_at(NEW_NODE).is_some())?;
                self.pass(1000)?;
                self.cut(CutKind::Hold, &[leader, NEW_NODE], &others);
            }
            Regions::WithNewVoter => {
                let replaces = Some(near);
                self.add_node(|id| AdminRequest::Add { id, replaces });
                self.until("the membership is joint", |world| world.is_joint_at(leader))?;
                self.cut(CutKind::Hold, &[leader, NEW_NODE], &others);
            }
        }
        self.pending_change = None;
        self.until("another node leads", |world| {
            world.leader().is_some_and(|id| id != leader)
        })?;
        lock(&self.stage.probes).clear();
        for _ in 0..120 {
            self.read_everywhere();
            self.pass(4)?;
        }
        if case == Regions::LeaderCutOff {
            // The follower comes first, because a message from the new leader ends the old one's rounds of reads.
            others.sort_by_key(|id| self.leader() == Some(*id));
            for id in others {
                self.repair(CutKind::Hold, &[leader], &[id]);
                self.pass(300)?;
            }
        }
        self.until("a read is answered", |world| !lock(&world.stage.probes).is_empty())
    }

    fn time_requests(&mut self, leader: u64) -> Result<(), Violation> {
        // Let the proposer's window adapt to the round trip.
        for _ in 0..50 {
            self.nodes[&leader].request(AdminRequest::Probe(Probe::Write));
            self.pass(10)?;
        }
        self.pass(3 * ROUND_TRIP_MS)?;
        lock(&self.stage.probes).clear();
        let requests = self.load(leader, 20)?;
        self.until("all requests are answered", |world| {
            lock(&world.stage.probes).len() == requests
        })?;
        let probes = lock(&self.stage.probes);
        match probes.iter().find(|(_, _, took)| *took > REQUEST_TIME_MAX) {
            Some((probe, node, took)) => Err((
                "round trips".to_owned(),
                format!("{probe:?} took {took:?} at node {node}"),
            )),
            None => Ok(()),
        }
    }

    fn prefer(&mut self, id: u64, other: u64) -> Result<(), Violation> {
        self.nodes[&id].is_full.store(true, Ordering::Relaxed);
        self.nodes[&other].request(AdminRequest::Probe(Probe::Prefer { id }));
        (0..2).try_for_each(|_| self.check_idle())?;
        self.nodes[&id].is_full.store(false, Ordering::Relaxed);
        self.until("the preferred node leads", |world| world.leader() == Some(id))?;
        self.check_idle()?;
        self.nodes[&id].request(AdminRequest::TransferTo { id: other });
        self.until("the chosen node leads", |world| world.leader() == Some(other))?;
        // Together, these are longer than the wait for a second return.
        (0..3).try_for_each(|_| self.check_idle())?;
        self.crash(id, Some(Duration::from_millis(100)));
        self.check_idle()?;
        self.until("the preferred node leads again", |world| world.leader() == Some(id))?;
        self.check_idle()?;
        let replaces = Some(id);
        self.add_node(|id| AdminRequest::Add { id, replaces });
        self.until("its replacement leads", |world| world.leader() == Some(NEW_NODE))
    }

    /// Writes every 10 ms, and reads at all nodes every millisecond. Returns the number of requests.
    fn load(&mut self, leader: u64, writes: usize) -> Result<usize, Violation> {
        for _ in 0..writes {
            self.nodes[&leader].request(AdminRequest::Probe(Probe::Write));
            for _ in 0..10 {
                self.read_everywhere();
                self.step()?;
            }
        }
        Ok(writes * (1 + 10 * self.nodes.len()))
    }

    fn read_everywhere(&self) {
        let applied = self
            .nodes
            .keys()
            .filter_map(|id| self.applied_at(*id))
            .max()
            .unwrap_or(0);
        for node in self.nodes.values() {
            node.request(AdminRequest::Probe(Probe::Read { applied }));
        }
    }

    fn applied_at(&self, id: u64) -> Option<u64> {
        let core = self.nodes[&id].core()?;
        core.applied.borrow().log_id.map(|entry| entry.index)
    }

    fn is_joint_at(&self, id: u64) -> bool {
        self.nodes[&id].core().is_some_and(|core| {
            let membership = core.server.borrow_watched().membership_config.clone();
            membership.membership().get_joint_config().len() > 1
        })
    }

    fn set_round_trip(&self, nodes: &[u64], ms: u64) {
        for (a, b) in pairs(nodes, nodes).filter(|(a, b)| a < b) {
            self.sim
                .set_link_latency(host(a), host(b), Duration::from_millis(ms / 2));
        }
    }

    fn pass(&mut self, ms: u64) -> Result<(), Violation> {
        (0..ms).try_for_each(|_| self.step())
    }
}
