//! Tests replication and failover while nodes are killed, paused, cut off or slow.

mod appends_in_flight;
mod clocks;
mod cut_off_leader;
mod exactly_once;
mod failover;
mod full_queues;
mod full_restart;
mod graceful_stop;
mod long_round_trips;
mod lost_quorum;
mod paused_leader;
pub(crate) mod snapshots;
