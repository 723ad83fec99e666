//! The replicated node: the only crate that knows openraft.
//!
//! It combines openraft, `quorate-storage` and the rules of `quorate-state-machine` into the
//! [`Replica`](quorate_api::replica::Replica) that the HTTP API calls. It contains neither HTTP routes nor the rules of
//! the chat.
//!
//! Start reading at [`serve`] (start and shutdown), then [`node`] (the path of a write and of a read), [`proposer`]
//! (the batching that provides throughput) and [`peers`].

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod admin;
pub mod audit;
mod awaiting_peers;
pub mod backups;
pub mod bootstrap;
pub mod changes;
pub mod clock;
mod cluster_time;
pub mod compaction;
pub mod config;
pub mod descriptors;
pub mod disk;
mod duties;
pub mod expiry;
pub mod failover;
pub mod files;
mod following;
mod forgetting;
pub mod founding;
pub mod gathering;
mod heap;
pub mod join;
pub mod journal;
mod large_commands;
pub mod leadership;
pub mod log_store;
pub mod membership;
pub mod metrics;
pub mod moves;
pub mod newest_backups;
pub mod node;
mod own_command;
mod peer_gauges;
mod peer_notes;
pub mod peers;
pub mod proposer;
pub mod quorum;
pub mod raft_config;
pub mod raising;
pub mod read_index;
pub mod recovery;
mod refusal;
pub mod reports;
pub mod root_token_metrics;
pub mod round_trips;
pub mod runtime;
mod search;
pub mod self_replacement;
pub mod serve;
mod settings_metrics;
pub mod snapshots;
pub mod start;
pub mod state_hashes;
pub mod state_machine;
pub mod status;
mod stores;
pub mod supervisor;
pub mod survey;
pub mod tasks;
pub mod trust;
pub mod types;
pub mod verify;
pub mod versions;
pub mod waits;
pub mod watchers;
pub mod whispers;

/// Checks that no dependency has planted bugs unless this crate's `testing` feature is on. `is_planted` is a `const fn`
/// only when planted bugs are compiled out.
#[cfg(not(feature = "testing"))]
const _: () = assert!(!quorate_state_machine::planted::is_planted(
    quorate_state_machine::planted::Bug::AckBeforeFsync
));
