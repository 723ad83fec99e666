//! The replicated node: the only crate that knows openraft.
//!
//! It combines openraft, `quorate-storage` and the rules of `quorate-state-machine` into the
//! [`Replica`](quorate_service::replica::Replica) that the HTTP API calls. It contains neither HTTP routes nor the rules of
//! the chat.
//!
//! Start reading at [`lifecycle::serve`] (the process), then `node/subjects.rs` (the parts of a node) and `consensus/`
//! (the path of a write and of a read). docs/ARCHITECTURE.md lists the floors.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod audit;
pub mod backup;
pub mod clock;
mod cluster_status;
pub mod config;
mod confirmed_time;
#[doc(hidden)]
pub mod consensus;
mod disk_erasure;
#[doc(hidden)]
pub mod enrolment;
pub mod files;
mod heap;
mod integrity;
#[doc(hidden)]
pub mod keys;
pub mod leader;
pub mod lifecycle;
pub mod metrics;
pub mod node;
pub mod peers;
pub mod raft;
mod readiness;
mod released;
#[doc(hidden)]
pub mod repair;
#[doc(hidden)]
pub mod s3;
mod search;
#[doc(hidden)]
pub mod settings;
mod skipping;

pub mod tasks;
#[doc(hidden)]
pub mod this_build;
#[doc(hidden)]
pub mod versions;

pub use released::*;

/// Fails the build if planted bugs (deliberate bugs for testing the tests) are compiled into a dependency while this
/// crate's `testing` feature is off. This works because `is_planted` is a `const fn` only when they are compiled out.
#[cfg(not(feature = "testing"))]
const _: () = assert!(!quorate_state_machine::planted::is_planted(
    quorate_state_machine::planted::Bug::AckBeforeFsync
));
