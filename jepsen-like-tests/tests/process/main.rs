//! Tests with real processes, sockets and disks. They check the cluster's guarantees while its nodes are killed,
//! paused, cut off, wiped or sent invalid input. Each file covers one concept.
//!
//! Build the binary first (`cargo build -p quorate`) or set QUORATE_BIN. `make test` builds it.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod bus;
mod chat;
mod cluster;
mod commands;
mod faults;
mod http;
mod moderation;
mod operations;
mod released;
mod replication;
mod sample_logs;
mod storage;

use std::time::Duration;

use quorate_torture::CLUSTER_VERSION;

/// The time limit for anything that normally takes well under a second.
const WAIT_LIMIT: Duration = Duration::from_secs(20);
