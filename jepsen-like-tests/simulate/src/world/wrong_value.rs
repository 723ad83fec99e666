//! Gives one node a row that no log entry wrote, while clients use the cluster. The node must notice that, and the
//! invariants fail if the row reaches another node.
//!
//! Stores in memory have no quarantine and no refill. So the run ends soon after the node has noticed.

use std::time::Duration;

use quorate_service::replica::Replica;
use quorate_state_machine::Change;
use quorate_storage::log::LogStore;
use quorate_storage::state::StateStore;

use super::{Settings, Violation, World, run_with};
use crate::node::AdminRequest;
use crate::outcome::Outcome;

/// A key in a space that does not exist. No rule reads it, so only a comparison of whole states finds it.
const KEY: [u8; 5] = [0, 0, 0, 9, 1];
const WRITES_BEFORE: u64 = 20;
/// The time in which the node must notice.
const NOTICED_WITHIN: Duration = Duration::from_secs(5);
/// How long the node is watched after it has noticed. By then it must not lead.
const WATCH_TIME: Duration = Duration::from_secs(3);

/// Which node has the wrong value, and what happens next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WrongValue {
    /// The leader has it, and an operator asks for a comparison.
    BeforeComparison,
    /// The leader has it, and a new node needs a snapshot.
    BeforeSnapshot,
    /// A new node has it, and waits to become a voter.
    AtLearner,
}

impl WrongValue {
    pub const ALL: [Self; 3] = [Self::BeforeComparison, Self::BeforeSnapshot, Self::AtLearner];

    pub fn run(self, seed: u64) -> Outcome {
        let settings = Settings {
            seconds: 0,
            nodes: None,
        };
        run_with(seed, settings, |world| world.simulate_wrong_value(self))
    }
}

impl World {
    fn simulate_wrong_value(&mut self, case: WrongValue) -> Result<(), Violation> {
        self.until("writes are answered", |world| {
            world.leader().is_some() && world.stage.writes() > WRITES_BEFORE
        })?;
        let leader = self.leader().expect("a leader was waited for");
        let wrong = match case {
            WrongValue::AtLearner => self.nodes.len() as u64 + 1,
            _ => leader,
        };
        self.invariants.allow_wrong_state(wrong);
        if case == WrongValue::BeforeSnapshot {
            self.add_wrong_row(leader);
            let purged = |world: &Self| world.nodes[&leader].disk().log.state().purged;
            let before = purged(self);
            self.until("the leader has taken a snapshot", |world| purged(world) > before)?;
        }
        match case {
            WrongValue::BeforeComparison => self.nodes[&leader].request(AdminRequest::Verify),
            _ => self.add_node(|id| AdminRequest::Add { id, replaces: None }),
        }

        let violation = |what: &str| Err(("a wrong value".to_owned(), format!("node {wrong} {what}")));
        let (mut end, mut has_noticed) = (self.sim.elapsed() + NOTICED_WITHIN, false);
        while self.sim.elapsed() < end {
            self.add_wrong_row(wrong);
            self.step()?;
            let Some(core) = self.nodes[&wrong].core() else {
                continue;
            };
            if case == WrongValue::AtLearner && core.raft.voter_ids().any(|id| id == wrong) {
                return violation("has become a voter");
            }
            if !has_noticed && core.node_data(wrong) == Some("differs") {
                (end, has_noticed) = (self.sim.elapsed() + WATCH_TIME, true);
            }
        }
        match has_noticed {
            false => violation("has noticed nothing"),
            true if self.leader() == Some(wrong) => violation("still leads"),
            true => Ok(()),
        }
    }

    /// Adds the row unless it is there. A snapshot that the node installs removes it.
    fn add_wrong_row(&self, id: u64) {
        let state = self.nodes[&id].disk().state;
        if let (Ok(None), Ok(applied)) = (state.read(|view| view.get(&KEY)), state.applied()) {
            let (key, value) = (KEY.to_vec(), Vec::new());
            state
                .write(vec![Change::Put { key, value }], &applied)
                .expect("the key is not reserved");
        }
    }
}
