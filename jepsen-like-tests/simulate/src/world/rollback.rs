//! Restarts a node on an older copy of its disk. The other members know that the node had confirmed log entries that
//! the copy lacks, so the node must exit before it takes part in Raft.
//!
//! The invariant checks still treat the node as crashed, with its original disk. So they report a violation if the node
//! votes or acknowledges an entry while it runs on the copy.

use std::fmt::Write;
use std::time::Duration;

use quorate_storage::log::LogStore;
use quorate_storage::state::StateStore;

use super::{ScheduledAction, Violation, World};
use crate::disk::Disk;
use crate::node::{AdminRequest, host};

/// How long the node keeps running after the copy is made, so that it confirms entries that the copy lacks.
const COPY_AGE: Duration = Duration::from_secs(2);
/// The time within which the node must exit. It allows many round trips on the slowest network.
const REFUSED_WITHIN: Duration = Duration::from_secs(10);

impl World {
    /// Crashes the node, copies its disk and restarts it immediately.
    pub(super) fn copy_disk(&mut self, node: u64) {
        self.crash(node, Some(Duration::ZERO));
        let copy = self.nodes[&node].disk().copy();
        self.schedule(COPY_AGE, ScheduledAction::RestoreCopy { node, copy });
    }

    /// Starts the node on the copy, if all other members are running, reachable, and know that the copy is outdated.
    pub(super) fn restore_copy(&mut self, node: u64, copy: Disk) {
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
        let is_calm = self.pending_change.is_none() && self.broken.is_empty() && self.on_copy.is_none();
        let all_run = members.contains(&node) && members.is_subset(&self.running);
        if !(is_calm && all_run && members.iter().filter(|other| **other != node).all(knows)) {
            return;
        }
        let _ = writeln!(self.trace, "{:?} node {node} starts on its copy", self.sim.elapsed());
        self.crash(node, None);
        self.retired.insert(node);
        self.nodes[&node].start_next_on(copy);
        self.sim.bounce(host(node));
        self.on_copy = Some((node, self.sim.elapsed() + REFUSED_WITHIN));
    }

    /// Checks that the node on the outdated copy exits in time, and then replaces it.
    pub(super) fn check_exit_on_copy(&mut self) -> Result<(), Violation> {
        let Some((node, deadline)) = self.on_copy else {
            return Ok(());
        };
        let violation = |what: String| Err(("a node on an older copy".to_owned(), format!("node {node}: {what}")));
        match self.nodes[&node].take_exit_reason() {
            None if self.sim.elapsed() < deadline => return Ok(()),
            None => return violation("it did not exit in time".to_owned()),
            Some(reason) if reason.contains("gone back in time") => {
                *self.counts.faults.entry("older copy refused").or_default() += 1;
                if self.is_replica(node) {
                    self.pending_change = Some(AdminRequest::Remove { id: node });
                    self.request_pending_change();
                } else {
                    let replaces = Some(node);
                    self.add_node(|id| AdminRequest::Add { id, replaces });
                }
            }
            Some(reason) if reason.contains("was removed from the cluster") => {}
            Some(reason) => return violation(reason),
        }
        self.sim.crash(host(node));
        self.on_copy = None;
        Ok(())
    }
}
