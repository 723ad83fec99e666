use std::collections::BTreeSet;

use quorate_storage::log::LogId;

use super::{Invariant, NodeView, has_majority};

/// A committed entry is on the disks of a majority of the servers, so it survives even if all servers crash at once.
#[derive(Default)]
pub(super) struct DurableMajority {
    checked: Option<LogId>,
}

impl Invariant for DurableMajority {
    fn name(&self) -> &'static str {
        "committed on a majority of disks (§5.3, §8)"
    }

    fn check(&mut self, nodes: &[NodeView]) -> Result<(), String> {
        let furthest = nodes.iter().max_by_key(|node| node.applied);
        let Some((node, applied)) = furthest.and_then(|node| Some((node, node.applied?))) else {
            return Ok(());
        };
        if self.checked >= Some(applied) {
            return Ok(());
        }
        self.checked = Some(applied);
        let keepers: BTreeSet<u64> = nodes
            .iter()
            .filter(|node| node.is_durable(applied))
            .map(|node| node.id)
            .collect();
        // The membership may have changed since the entry was committed, so accept a majority of either the latest or
        // the committed configuration.
        let holds = node.configs.iter().any(|config| has_majority(config, &keepers));
        match holds || node.configs.is_empty() {
            true => Ok(()),
            false => Err(format!(
                "node {} has applied {applied}, which only {keepers:?} of {:?} have on disk",
                node.id, node.configs
            )),
        }
    }
}
