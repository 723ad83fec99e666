//! Quorate's HTTP API: routes, limits, errors and streams, as specified in docs/API.md.
//!
//! This crate depends on neither openraft nor RocksDB and contains no chat rules. `quorate-state-machine` checks
//! permissions when it applies an entry, and is reached only through [`replica::Replica`]. This crate decides whether a
//! request is well-formed, whether the node has capacity for it, and how the response is encoded.
//!
//! Read the modules in this order:
//!
//! - `routes` maps paths to handlers.
//! - `http::operation` declares each route's contract, from which `openapi` generates `/openapi.json` and `/docs`.
//! - `http::middleware` is the middleware around every request: request id, limits, body, headers and log line.
//! - `http::request` parses the headers, path and query.
//! - [`server`] handles the sockets.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod address;
mod admission;
mod app;
mod audit;
mod auth;
mod bus;
pub mod config;
pub mod files;
mod http;
mod metrics;
pub mod names;
mod openapi;
mod outgoing;
mod push;
mod released;
mod render;
pub mod replica;
mod routes;
pub mod server;
mod streams;
mod sync;

pub use auth::accounts::{Accounts, SESSION_TTL_MS};
pub use auth::issuers::{Issuer, JwtAlgorithm, KeySource, check_keys_url};
pub use auth::token::{ROOT_TOKEN_CHARS_MIN, RootToken};
pub use config::{ApiConfig, Limits};
pub use http::problem::code_name;
pub use released::*;
pub use replica::{Replica, SharedReplica};
pub use routes::router;
pub use server::cors::origin_of;
pub use server::{serve, serve_tls};

/// Without this crate's `testing` feature, no dependency may have planted bugs. `is_planted` is `const` only in that
/// case, so this would otherwise fail to compile.
#[cfg(not(feature = "testing"))]
const _: () = assert!(!quorate_state_machine::planted::is_planted(
    quorate_state_machine::planted::Bug::AckBeforeFsync
));
