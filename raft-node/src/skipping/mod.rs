//! What happens when the rules panic or fail on a committed command (docs/adr/0034-skipping.md).
//!
//! The node stops applying before that entry, and Raft goes on. If the command fails everywhere, the leader appends the
//! decision to skip it. Nodes look ahead in their log for such decisions.
//!
//! | file | purpose |
//! |---|---|
//! | `attempt` | applying one entry, and catching its failure |
//! | `decisions` | the decisions that a node knows of |
//! | `stall` | where a node has stopped, and what it reports |
//! | `next_step` | what follows from the reports of the voters |
//! | `resolving` | the task that asks for the reports and acts on them |

pub(crate) mod attempt;
pub(crate) mod decisions;
mod next_step;
pub(crate) mod resolving;
pub(crate) mod stall;
