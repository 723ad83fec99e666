//! The record of commands that the cluster has skipped, because their rules failed (docs/adr/0034-skipping.md).

use bincode::{Decode, Encode};

use crate::engine::apply::Outcome;
use crate::engine::read::Reader;
use crate::engine::rejection::{Code, Fatal, Rejection};
use crate::engine::rows::Row;
use crate::engine::view::{Overlay, View};
use crate::ids::SpaceId;
use crate::lists::keys::{RowKey, at};

/// Older records are dropped. A node that would have needed one gets a refill.
pub const KEPT_MAX: usize = 256;

/// A command's place in the Raft log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct CommandId {
    pub entry: u64,
    /// The number of commands before it in the entry.
    pub offset: usize,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Skipped {
    pub command: CommandId,
    /// The index of the log entry that holds the decision.
    pub decided_in: u64,
    pub kind: String,
    /// When the command was proposed, by the leader's wall clock.
    pub wall_ms: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SkippedRow {
    oldest_first: Vec<Skipped>,
}

/// Returns the latest skipped commands, oldest first.
pub fn list(view: &dyn View) -> Result<Vec<Skipped>, Fatal> {
    let space = SpaceId::MAIN;
    let row = Reader { view, space }.row(at::Skipped {})?;
    Ok(row.unwrap_or_default().oldest_first)
}

/// Records the skipped commands of the entry at index `entry`.
pub fn record<V: View>(state: &mut Overlay<V>, entry: u64, skipped: Vec<Skipped>) -> Result<(), Fatal> {
    let mut oldest_first = list(state)?;
    oldest_first.extend(skipped);
    // A node that reaches a decision checks that it has the record.
    let surplus = &oldest_first[..oldest_first.len().saturating_sub(KEPT_MAX)];
    oldest_first.drain(..surplus.iter().take_while(|old| old.decided_in < entry).count());
    state.put(
        at::Skipped {}.encode(SpaceId::MAIN),
        SkippedRow { oldest_first }.to_bytes(),
    );
    Ok(())
}

/// Returns what the caller of a skipped command gets.
pub fn outcome(view: &dyn View) -> Result<Outcome, Fatal> {
    let space = SpaceId::MAIN;
    let system = Reader { view, space }.system()?;
    let detail = "a bug in the server made this request fail, and nothing was changed";
    Ok(Outcome {
        response: Err(Rejection::new(Code::Internal, detail)),
        replayed: false,
        epoch: system.epoch,
        revision: system.revision,
        events: Vec::new(),
        touched: Vec::new(),
        topics: Vec::new(),
    })
}
