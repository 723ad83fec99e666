//! Quorate's HTTP API: routes, errors and streams, as specified in docs/API.md.
//!
//! This crate depends on neither openraft nor RocksDB and contains no chat rules. `quorate-state-machine` checks
//! permissions when it applies an entry. `quorate-service` holds what all protocols share: accounts, limits, the audit,
//! files and the way to the cluster. This crate decides whether a request is well-formed and how the response is
//! encoded.
//!
//! Read the modules in this order:
//!
//! - `routes` maps paths to handlers.
//! - `http::operation` declares each route's contract, from which `openapi` generates `/openapi.json` and `/docs`.
//! - `http::middleware` is the middleware around every request: request id, limits, body, headers and log line.
//! - `http::request` parses the headers, path and query.
//! - `mcp` offers some of the routes to assistants, as tools.
//! - [`server`] handles the sockets.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod app;
mod bus;
mod http;
mod mcp;
mod openapi;
mod released;
mod render;
mod routes;
pub mod server;
mod streams;

pub use crate::http::problem::code_name;
pub use crate::released::*;
#[doc(hidden)]
pub use crate::render::buttons::of_message as render_buttons;
#[doc(hidden)]
pub use crate::routes::cluster::status::render_cluster;
pub use crate::routes::router;
#[doc(hidden)]
pub use crate::routes::router_of;
pub use crate::server::{serve, serve_tls, serve_with};
pub use quorate_service::auth::accounts::{Accounts, SESSION_TTL_MS};
pub use quorate_service::auth::issuers::{Issuer, JwtAlgorithm, KeySource, check_keys_url};
pub use quorate_service::auth::origins::origin_of;
pub use quorate_service::auth::token::{ROOT_TOKEN_CHARS_MIN, RootToken};
pub use quorate_service::config::{ApiConfig, Limits};
pub use quorate_service::replica::{Replica, SharedReplica};

/// Checks at compile time that the deliberate bugs that tests can switch on are absent unless this crate's `testing`
/// feature is enabled. If a dependency enables them, `is_planted` is not `const`, and this assertion fails to compile.
#[cfg(not(feature = "testing"))]
const _: () = assert!(!quorate_state_machine::planted::is_planted(
    quorate_state_machine::planted::Bug::AckBeforeFsync
));
