//! The commands of `quorate` that need only a client of the HTTP API. Most are thin layers over `quorate-client`.
//!
//! This crate links neither the server nor the storage. `commands.rs` lists most of its commands, for the parser in
//! `raft-node/src/cli`.
//! The items here are public only for `raft-node`, and may change in any release.
//!
//! Start reading at [`global`], then [`terminal::exit`] (errors and exit codes) and [`terminal::output`] (printing).

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod accounts;
pub mod bench;
pub mod bus;
pub mod chat;
pub mod cluster;
#[doc(hidden)]
pub mod commands;
mod follow;
pub mod global;
pub mod import;
mod links;
mod pagination;
pub mod terminal;
#[doc(hidden)]
pub mod testing;
#[doc(hidden)]
pub mod undo;

/// Whether this build is unoptimised.
pub const QUICK_BUILD: bool = cfg!(quick_build);
