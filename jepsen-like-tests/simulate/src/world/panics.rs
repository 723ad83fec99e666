//! Commands whose rules panic. They need the feature `testing`, and a call of `plant_panics`.

use quorate_service::replica::Replica;
use quorate_state_machine::VERSION_MAX;
use quorate_state_machine::engine::skipped;
use quorate_storage::state::{MemoryState, StateStore};
use rand::RngExt;

use super::{Settings, Violation, WRITES_AFTER, World, run_with, split};
use crate::node::{AdminRequest, Core};
use crate::outcome::Outcome;

const INTERVAL_MS: u128 = 100;
/// Each node sends a command that panics in one of this many intervals.
const ONE_IN: u32 = 25;

/// Like [`super::run`], while commands panic at all nodes. An operator skips those for which the cluster asks.
pub fn run_with_panics(seed: u64, settings: Settings) -> Outcome {
    run_with(seed, settings, |world| {
        world.until_panics_are_caught()?;
        world.has_panics = true;
        world.simulate()
    })
}

/// A command panics only at the leader. Stores in memory have no refill, so it must end, and the others must go on.
pub fn run_with_panic_at_leader(seed: u64, settings: Settings) -> Outcome {
    run_with(seed, settings, |world| {
        let leader = world.until_panics_are_caught()?;
        world.nodes[&leader].request(AdminRequest::Panic { at: Some(leader) });
        match world.until("the leader ends", |_| false) {
            Err((_, what)) if what.starts_with(&format!("node {leader}: ")) && what.contains("has applied") => {}
            other => return other,
        }
        world.crash(leader, None);
        let before = world.stage.writes();
        world.until("writes are answered", |world| {
            world.stage.writes() >= before + WRITES_AFTER
        })?;
        world
            .nodes
            .values()
            .try_for_each(|node| world.check_skipped(&node.disk().state))
    })
}

impl World {
    /// Returns the leader.
    fn until_panics_are_caught(&mut self) -> Result<u64, Violation> {
        let is_upgraded = |core: Core| core.applied.borrow().version == VERSION_MAX;
        self.until("the cluster has its version", |world| {
            world
                .leader()
                .and_then(|id| world.nodes[&id].core())
                .is_some_and(is_upgraded)
        })?;
        Ok(self.leader().expect("a leader was waited for"))
    }

    pub(super) fn inject_panics(&mut self) {
        if !self.has_panics || !self.sim.elapsed().as_millis().is_multiple_of(INTERVAL_MS) {
            return;
        }
        for node in self.nodes.values() {
            let Some(core) = node.core() else { continue };
            if core
                .node_problem(node.id)
                .is_some_and(|problem| problem.contains("quorate node skip"))
            {
                let entry = core.applied.borrow().index() + 1;
                node.request(AdminRequest::Skip { entry });
            } else if !self.stage.is_stopping() && self.rng.random_ratio(1, ONE_IN) {
                node.request(AdminRequest::Panic { at: None });
            }
        }
    }

    /// The nodes catch panics, so only their list shows one that was not planted.
    pub(super) fn check_skipped(&self, state: &MemoryState) -> Result<(), Violation> {
        let skipped = state.read(skipped::list).map_err(|error| split(error.to_string()))?;
        match skipped.is_empty() != self.has_panics && skipped.iter().all(|command| command.kind == "CreateRoom") {
            true => Ok(()),
            false => Err(("skipped commands".to_owned(), format!("{skipped:?}"))),
        }
    }
}
