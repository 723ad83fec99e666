//! A node is started on an older copy of its disk while the other members know better. It must end before it takes part.
//!
//! The invariants go on seeing the node as crashed, with the disk that it had. So a vote or an acknowledgement from the
//! copy breaks them.

use std::fmt::Write;
use std::time::Duration;

use quorate_storage::log::LogStore;
use quorate_storage::state::StateStore;

use super::{Due, Violation, World};
use crate::disk::Disk;
use crate::node::host;

/// The node runs on for this time after the copy was made, so that it has confirmed more.
const COPY_AGE: Duration = Duration::from_secs(2);
/// Many round trips of the slowest network.
const REFUSED_WITHIN: Duration = Duration::from_secs(10);

impl World {
    /// Stops the node for a moment, and copies its disk.
    pub(super) fn copy_disk(&mut self, node: u64) {
        self.crash(node, Some(Duration::ZERO));
        let copy = self.nodes[&node].disk().copy();
        self.later(COPY_AGE, Due::PutBack { node, copy });
    }

    /// Starts the node on the copy, if all other members run, can be reached, and know that it had more.
    pub(super) fn put_back(&mut self, node: u64, copy: Disk) {
        let members = self.members();
        let applied = copy.state.applied().expect("memory can be read").last;
        let (log, in_copy) = (copy.log.state(), copy.log.state().last.max(applied));
        let knows = |other: &u64| {
            let confirmed = self.nodes[other].core().and_then(|core| core.book.confirmed_by(node));
            confirmed.is_some_and(|confirmed| {
                let vote = Some((confirmed.term, confirmed.leader));
                confirmed.entry > in_copy && vote >= log.vote.map(|vote| (vote.term, vote.leader))
            })
        };
        let is_calm = self.wanted.is_none() && self.broken.is_empty() && self.on_copy.is_none();
        let all_run = members.contains(&node) && members.is_subset(&self.running);
        if !(is_calm && all_run && members.iter().filter(|other| **other != node).all(knows)) {
            return;
        }
        let _ = writeln!(self.trace, "{:?} node {node} starts on its copy", self.sim.elapsed());
        self.crash(node, None);
        self.gone.insert(node);
        self.nodes[&node].start_next_on(copy);
        self.sim.bounce(host(node));
        self.on_copy = Some((node, self.sim.elapsed() + REFUSED_WITHIN));
    }

    /// Replaces the node that runs on its copy, once it has ended.
    pub(super) fn await_refusal(&mut self) -> Result<(), Violation> {
        let Some((node, deadline)) = self.on_copy else {
            return Ok(());
        };
        let violation = |what: String| Err(("a node on an older copy".to_owned(), format!("node {node}: {what}")));
        match self.nodes[&node].take_ended() {
            None if self.sim.elapsed() < deadline => return Ok(()),
            None => return violation("it is not refused".to_owned()),
            Some(reason) if reason.contains("gone back in time") => {
                *self.counts.faults.entry("older copy refused").or_default() += 1;
                self.add_node(Some(node));
            }
            Some(reason) if reason.contains("was removed from the cluster") => {}
            Some(reason) => return violation(reason),
        }
        self.sim.crash(host(node));
        self.on_copy = None;
        Ok(())
    }
}
