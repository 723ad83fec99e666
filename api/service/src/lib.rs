//! What every protocol on a node shares: accounts, limits, the audit, files, push notifications, presence and the hub
//! of user feeds.
//!
//! This crate has no routes and knows neither the paths nor the response bodies of a protocol. `quorate-api` builds the
//! `/v1` API on it. It depends on neither openraft nor RocksDB, and reaches the cluster only through
//! [`replica::Replica`].
//!
//! Start at [`Service`], which owns the parts. A protocol describes a request as a [`context::Context`], runs it
//! through [`dispatch`], and renders an [`error::Error`] in its own format.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod address;
pub mod admission;
pub mod audit;
pub mod auth;
mod checks;
pub mod config;
pub mod context;
mod cut_off;
pub mod dispatch;
pub mod error;
pub mod files;
#[doc(hidden)]
pub mod livekit;
#[doc(hidden)]
pub mod mail;
#[doc(hidden)]
pub mod markdown;
pub mod metrics;
pub mod name_search;
pub mod outgoing;
#[doc(hidden)]
pub mod previews;
pub mod push;
pub mod replica;
mod scheduled;
mod service;
#[doc(hidden)]
pub mod settings;
mod show;
mod steps;
pub mod sync;
#[doc(hidden)]
pub mod trial;
pub mod turn;

pub use quorate_names as names;
pub use service::Service;

/// Checks at compile time that the deliberate bugs that tests can switch on are absent unless this crate's `testing`
/// feature is enabled. If a dependency enables them, `is_planted` is not `const`, and this assertion fails to compile.
#[cfg(not(feature = "testing"))]
const _: () = assert!(!quorate_state_machine::planted::is_planted(
    quorate_state_machine::planted::Bug::AckBeforeFsync
));
