//! Quorate's HTTP API: routes, limits, errors and streams, as specified in docs/API.md.
//!
//! This crate depends on neither openraft nor RocksDB and contains no chat rules. `quorate-state-machine` checks
//! permissions when it applies an entry, and is reached only through [`replica::Replica`]. This crate decides whether a
//! request is well-formed, whether the node has capacity for it, and how the response is encoded.
//!
//! Read the modules in this order:
//!
//! - `routes` maps paths to handlers.
//! - `operation` declares each route's contract, from which `openapi` generates `/openapi.json` and `/docs`.
//! - `front` is the middleware around every request: request id, limits, body, headers and log line.
//! - `request` parses the headers, path and query.
//! - [`server`] handles the sockets.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod accounts;
pub mod address;
mod administer;
mod answer;
mod app;
mod asking;
mod audit;
mod body;
mod budget;
mod bus;
mod caller_turns;
mod checks;
mod client_address;
pub mod config;
mod connection;
mod cors;
mod cursor;
mod fair_queue;
mod feed;
pub mod file_store;
mod files;
mod fingerprint;
mod front;
mod header_names;
mod headers;
mod inbox;
mod issuers;
mod json;
mod kept;
mod known;
mod long_work;
mod message;
mod metered;
mod metrics;
pub mod new_name;
mod openapi;
mod operation;
mod outgoing;
mod params;
mod password;
mod percent;
mod places;
mod presence;
mod problem;
mod push;
mod rate_key;
mod rate_limit;
pub mod replica;
mod reply;
mod request;
mod revocation;
mod routes;
mod sending;
pub mod server;
mod shown;
mod sign_in;
mod socket;
mod sse;
mod stall;
mod step;
mod time;
pub mod tls;
mod token;
pub mod unseen;
mod waiting;
mod watching;

pub use accounts::{Accounts, SESSION_TTL_MS};
pub use config::{ApiConfig, Limits};
pub use cors::origin_of;
pub use issuers::{Issuer, JwtAlgorithm, KeySource, check_keys_url};
pub use problem::code_name;
pub use replica::{Replica, SharedReplica};
pub use routes::router;
pub use server::{serve, serve_tls};
pub use token::{ROOT_TOKEN_CHARS_MIN, RootToken};

/// Without this crate's `testing` feature, no dependency may have planted bugs. `is_planted` is `const` only in that
/// case, so this would otherwise fail to compile.
#[cfg(not(feature = "testing"))]
const _: () = assert!(!quorate_state_machine::planted::is_planted(
    quorate_state_machine::planted::Bug::AckBeforeFsync
));
