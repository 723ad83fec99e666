//! A node's on-disk storage: the Raft log ([`log`]), the applied state ([`state`]), users' [`files`], the directory
//! that holds them ([`node_dir`]), and the transfer of a copy of the state ([`transfer`]).
//!
//! This is the only crate that uses RocksDB. It knows nothing about openraft, the network or the meaning of the state.
//! Entries and memberships are opaque bytes, and keys and values come from the state machine. Each store also has an
//! in-memory implementation with the same behaviour, and tests compare the two.
//!
//! Start reading at [`log::LogStore`] and [`state::StateStore`], then `log/writer.rs` (when an entry is durable) and
//! `log/mark.rs` (how data loss on a disk is detected).

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod blocking;
mod consistency;
mod error;
pub mod files;
mod framing;
#[doc(hidden)]
pub mod hold_points;
mod jitter;
pub mod log;
pub mod node_dir;
mod priority;
mod released;
mod resources;
mod small_file;
pub mod state;
#[cfg(test)]
mod tests;
pub mod transfer;

pub use blocking::{block_in_place, block_in_place_if};
pub use consistency::check_consistency;
pub use error::{FatalHook, OpenError};
#[doc(hidden)]
pub use priority::{lower_thread_priority, with_low_priority};
#[doc(hidden)]
pub use released::*;
#[doc(hidden)]
pub use resources::{Resources, exact_cores};

/// Fails the build if planted bugs (deliberate bugs for testing the tests) are compiled into a dependency while this
/// crate's `testing` feature is off. This works because `is_planted` is a `const fn` only when they are compiled out.
#[cfg(not(feature = "testing"))]
const _: () = assert!(!quorate_state_machine::planted::is_planted(
    quorate_state_machine::planted::Bug::AckBeforeFsync
));
