//! Tests openraft on our storage and network code. Runs openraft's storage suite, and whole clusters in one process
//! with real sockets and in-memory stores.

#![allow(clippy::unwrap_used)]

mod cleanup;
mod cluster;
mod disks;
mod failover;
mod format_1;
mod frames;
mod journal;
mod lock_run;
mod locks;
mod membership;
mod network;
mod skipping;
mod suite;
mod versions;
mod writes;
