//! Where this node has stopped applying the log, and what it tells others about that.

use bincode::{Decode, Encode};
use quorate_state_machine::engine::skipped::{CommandId, Skipped};
use quorate_storage::log::LogId;
use tokio::sync::watch;
use tokio::time::Instant;

#[derive(Debug, Default)]
pub(crate) struct Stall {
    /// Set by the state machine while it waits.
    pub(crate) cause: watch::Sender<Option<Cause>>,
    /// The cause and the cure in words, once the stall has lasted too long for requests to wait.
    pub(crate) problem: watch::Sender<Option<String>>,
    /// The entry whose failing commands an operator wants skipped, and when that request ends.
    pub(crate) approved: watch::Sender<Option<(u64, Instant)>>,
}

impl Stall {
    /// Fails if a request should not wait for this node to apply further entries.
    pub(crate) fn check(&self) -> Result<(), String> {
        self.problem.borrow().clone().map_or(Ok(()), Err)
    }

    pub(crate) fn is_approved(&self, entry: u64) -> bool {
        (self.approved.borrow()).is_some_and(|(approved, until)| approved == entry && Instant::now() < until)
    }

    pub(crate) fn failure(&self) -> Option<Failure> {
        match &*self.cause.borrow() {
            Some(Cause::Failed(failure)) => Some(failure.clone()),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum Cause {
    #[error(transparent)]
    Failed(Failure),
    #[error("the decision on log entry {0} is not known to be committed")]
    Undecided(u64),
    #[error("it has applied a command in log entry {0} that the cluster has skipped")]
    NotSkipped(u64),
}

/// A command that a node cannot apply.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, thiserror::Error)]
#[error("it cannot apply a command {kind} in log entry {}", entry.index)]
pub struct Failure {
    pub(crate) entry: LogId,
    pub(crate) offset: usize,
    pub(crate) kind: String,
    /// The hash of the rows that the entry read until it failed. It shows whether states agree where that matters.
    pub(crate) reads: u64,
}

impl Failure {
    pub(crate) fn command(&self) -> CommandId {
        let (entry, offset) = (self.entry.index, self.offset);
        CommandId { entry, offset }
    }
}

/// What has become of one entry at one node.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum EntryReport {
    NotReached,
    /// The node has applied the log up to index `upto`, and has skipped these commands of the entry.
    Applied {
        skipped: Vec<Skipped>,
        upto: u64,
    },
    /// The node has applied the entry, but its state may be wrong.
    Disputed,
    Failed {
        failure: Failure,
        /// The node's own id, or that of the node from which it has an unconfirmed snapshot.
        origin: u64,
        /// False if the node had the entry before its last start. It may then have applied it, and told a client.
        is_first_attempt: bool,
    },
    Quarantined,
}
