use std::collections::BTreeMap;

use quorate_storage::log::LogId;

use super::{Invariant, NodeView};

/// If a server has applied a log entry at a given index to its state machine, no other server will ever apply a
/// different log entry for the same index.
#[derive(Default)]
pub(super) struct StateMachineSafety {
    applied: BTreeMap<u64, LogId>,
    upto: BTreeMap<u64, LogId>,
}

impl Invariant for StateMachineSafety {
    fn name(&self) -> &'static str {
        "state machine safety (§5.4.3)"
    }

    fn check(&mut self, nodes: &[NodeView]) -> Result<(), String> {
        for node in nodes {
            let Some(last) = node.applied else { continue };
            let before = self.upto.insert(node.id, last);
            if before == Some(last) && !node.has_restarted {
                continue;
            }
            // A restarted node reapplies the entries that its state lost in the crash.
            let from = match node.has_restarted {
                true => 0,
                false => before.map_or(0, |before| before.index + 1),
            };
            let newly = node.ids.range(from..=last.index.max(from)).map(|(_, id)| *id);
            for id in newly.filter(|id| id.index <= last.index).chain([last]) {
                let first = *self.applied.entry(id.index).or_insert(id);
                if first != id {
                    return Err(format!(
                        "node {} has applied {id} where {first} was applied before",
                        node.id
                    ));
                }
            }
        }
        Ok(())
    }
}
