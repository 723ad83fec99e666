//! What connects openraft to this node: its log, its state machine and its snapshots.
//!
//! A write goes through [`proposer`], [`log_store`] and [`state_machine`]. A linearizable read first waits for
//! [`read_index`].

pub mod batching;
pub mod compaction;
pub mod config;
pub(crate) mod events;
pub(crate) mod forwarded;
pub(crate) mod heartbeats;
pub(crate) mod internal_command;
pub(crate) mod large_commands;
pub mod log_store;
pub mod membership;
pub(crate) mod pacing;
pub mod proposer;
pub mod quorum;
pub mod read_index;
pub(crate) mod replay;
pub mod runtime;
pub(crate) mod server_changes;
pub mod snapshots;
pub mod state_machine;
pub mod types;
pub mod watchers;
