//! The cluster as a whole: its members, its leader and its health.
//!
//! [`admin`] takes an operator's requests, and [`reconfiguration`] changes the members. [`failover`] replaces a lost
//! leader. [`reports`] and [`verify`] compare the nodes while they run.

pub mod address_change;
pub mod admin;
pub(crate) mod builds;
pub(crate) mod clock_jumps;
mod confirmed_time;
mod doctor;
pub(crate) mod enforcement;
pub mod failover;
pub(crate) mod first_version;
pub mod join;
pub mod leadership;
pub(crate) mod own_auth;
pub mod reconfiguration;
pub mod reports;
mod root_data;
pub mod round_trips;
pub mod state_hashes;
pub mod status;
pub(crate) mod time;
pub mod trust;
pub mod verify;
pub mod versions;
