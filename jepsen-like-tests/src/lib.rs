//! Black-box tests of Quorate: real `quorate` processes, real sockets, real disks, real faults.
//!
//! This crate deliberately depends on no other crate of the project. It uses the documented API (docs/API.md) through
//! its own protocol code, and checks responses against its own models. So a mistake in a shared type cannot cancel
//! itself out.
//!
//! Start reading at [`cluster::Cluster`], which starts, breaks and repairs a cluster. [`chat`] and [`load`] write
//! and read meanwhile, and record a [`history`]. [`checker`] decides whether that history is valid. The tests
//! themselves are in `tests/process`.
//!
//! To extend torture, add one of these:
//!
//! - a `Fault` to `nemesis::all()`;
//! - a `Workload` to `workloads::all()`, or to `workloads::controls()` if it must fail;
//! - a `Checker` to `checker::all()` and to its workload's `checkers()`. It must skip the operations of other checkers.

pub mod chat;
pub mod checker;
pub mod cli;
pub mod cluster;
pub mod data_files;
pub mod export;
pub mod history;
pub mod hostile;
pub mod http;
pub mod irc;
pub mod load;
pub mod measure;
pub mod nemesis;
pub mod raw;
pub mod receiver;
pub mod run;
pub mod stream;
pub mod streaming;
pub mod uploads;
pub mod wait;
pub mod workloads;

/// Returns whether the tests run under `make test-long`, which has time for larger inputs.
pub fn is_long_run() -> bool {
    std::env::var_os("QUORATE_TEST_LONG").is_some()
}

/// The cluster version that is reached when all nodes run this build.
pub const CLUSTER_VERSION: u64 = 7;
