use std::collections::BTreeMap;

use quorate_storage::log::LogId;

use super::{Invariant, NodeView};

/// The number of steps between two checks.
const EVERY_STEPS: u64 = 50;
/// The maximum number of hashes kept for comparison with nodes that lag behind.
const REMEMBERED_MAX: usize = 10_000;

/// Two replicas that have applied the same entries have byte-identical states.
#[derive(Default)]
pub(super) struct SameStates {
    steps: u64,
    wrong_node: Option<u64>,
    hashes: BTreeMap<LogId, (u64, u128)>,
}

impl Invariant for SameStates {
    fn name(&self) -> &'static str {
        "the same log makes the same state (§2)"
    }

    fn allow_wrong_state(&mut self, node: u64) {
        self.wrong_node = Some(node);
    }

    fn check(&mut self, nodes: &[NodeView]) -> Result<(), String> {
        self.steps += 1;
        if !self.steps.is_multiple_of(EVERY_STEPS) {
            return Ok(());
        }
        for node in nodes.iter().filter(|node| Some(node.id) != self.wrong_node) {
            let Some(applied) = node.applied else { continue };
            let hash = node.state().fingerprint();
            let (first, expected) = *self.hashes.entry(applied).or_insert((node.id, hash));
            if expected != hash {
                return Err(format!("nodes {first} and {} differ after {applied}", node.id));
            }
        }
        while self.hashes.len() > REMEMBERED_MAX {
            self.hashes.pop_first();
        }
        Ok(())
    }
}
