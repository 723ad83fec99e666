//! Tests with real processes, sockets and disks. They check the cluster's guarantees while its nodes are killed,
//! paused, cut off, wiped or sent invalid input. Each file covers one concept.
//!
//! Build the binary first (`cargo build -p quorate`) or set QUORATE_BIN. `make test` builds it.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod address_changes;
mod appends_in_flight;
mod audit;
mod backup;
mod bad_input;
mod bench;
mod broken_connections;
mod bucket;
mod clocks;
mod command_line;
mod cut_off_leader;
mod damaged_files;
mod descriptors;
mod discovery;
mod disks;
mod doctor;
mod edits;
mod every_fault;
mod exactly_once;
mod export;
mod failover;
mod fault_effects;
mod feeds;
mod files;
mod full_queues;
mod full_restart;
mod graceful_stop;
mod hooks;
mod hostile_clients;
mod import;
mod killed_run;
mod lock_queue;
mod lock_run;
mod locks;
mod long_round_trips;
mod lost_quorum;
mod membership;
mod name_server;
mod names;
mod notifications;
mod pages;
mod paused_leader;
mod process_one;
mod quiet_ttl;
mod refused_changes;
mod released;
mod replaced_node;
mod response_headers;
mod rollback;
mod sample_logs;
mod search;
mod self_replacement;
mod sessions;
mod snapshots;
mod streams;
mod tls;
mod torture;
mod unread_log;
mod versions;
mod websockets;
mod wiped_node;
mod workloads;

use std::time::Duration;

/// The time limit for anything that normally takes well under a second.
const WAIT_LIMIT: Duration = Duration::from_secs(20);

/// The cluster version that is reached when all nodes run this build.
const CLUSTER_VERSION: u64 = 5;
