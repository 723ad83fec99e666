use std::collections::BTreeMap;

use super::{Invariant, NodeView};

/// A leader never overwrites or deletes entries in its log; it only appends new entries.
#[derive(Default)]
pub(super) struct LeaderAppendOnly {
    led: BTreeMap<u64, u64>,
}

impl Invariant for LeaderAppendOnly {
    fn name(&self) -> &'static str {
        "leader append-only (§5.3)"
    }

    fn check(&mut self, nodes: &[NodeView]) -> Result<(), String> {
        for node in nodes {
            let before = match node.leader_term {
                Some(term) => self.led.insert(node.id, term),
                None => self.led.remove(&node.id),
            };
            // Skip a node that has restarted, because a crash loses unsynced entries.
            let led_on = !node.has_restarted && node.leader_term.is_some() && before == node.leader_term;
            // The metrics still show a deposed leader while it waits for its disk. It must have stored its successor's
            // vote before it drops an entry.
            let vote = node.durable.vote.map(|vote| (vote.term, vote.leader));
            let is_deposed = vote > node.leader_term.map(|term| (term, node.id));
            if let Some(gone) = node.truncated.last().filter(|_| led_on && !is_deposed) {
                return Err(format!(
                    "node {} leads term {:?} and dropped entry {gone}",
                    node.id, node.leader_term
                ));
            }
        }
        Ok(())
    }
}
