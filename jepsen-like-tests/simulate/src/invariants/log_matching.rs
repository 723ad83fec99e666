use std::collections::BTreeMap;

use quorate_storage::log::LogId;

use super::{Invariant, NodeView};

/// If two logs contain an entry with the same index and term, then the logs are identical in all entries up
/// through the given index.
///
/// It is enough to check that each entry has the same predecessor in every log.
#[derive(Default)]
pub(super) struct LogMatching {
    predecessors: BTreeMap<LogId, LogId>,
    /// The last checked entry of each node's log.
    checked: BTreeMap<u64, LogId>,
}

impl Invariant for LogMatching {
    fn name(&self) -> &'static str {
        "log matching (§5.3)"
    }

    fn check(&mut self, nodes: &[NodeView]) -> Result<(), String> {
        for node in nodes {
            let checked = self.checked.get(&node.id).copied();
            if checked == node.ids.last_key_value().map(|(_, last)| *last) {
                continue;
            }
            let unchanged = checked.filter(|checked| node.ids.get(&checked.index) == Some(checked));
            let from = unchanged.map_or(0, |checked| checked.index);
            let mut before = None;
            for id in node.ids.range(from..).map(|(_, id)| *id) {
                if let Some(before) = before {
                    let first = *self.predecessors.entry(id).or_insert(before);
                    if first != before {
                        return Err(format!(
                            "entry {id} follows {first}, and on node {} it follows {before}",
                            node.id
                        ));
                    }
                }
                before = Some(id);
            }
            if let Some((_, last)) = node.ids.last_key_value() {
                self.checked.insert(node.id, *last);
            }
        }
        Ok(())
    }
}
