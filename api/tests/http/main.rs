//! Tests the HTTP API from a caller's point of view, against a single in-memory node. Most tests call the router as a
//! function. Tests that need sockets bind port 0.

#![allow(clippy::unwrap_used)]

mod audit;
mod backlog;
mod changes;
mod cluster;
mod consumers;
mod contract;
mod cors;
mod edits;
mod elections;
mod entities;
mod errors;
mod files;
mod harness;
mod headers;
mod hooks;
mod http2;
mod identities;
mod incoming;
mod large;
mod limits;
mod lists;
mod locks;
mod memory;
mod message_cache;
mod messages;
mod names;
mod notifications;
mod openapi;
mod other_protocol;
mod outages;
#[cfg(target_os = "linux")]
mod peak_memory;
mod presence;
mod records;
mod search;
mod secrets;
mod services;
mod sessions;
mod shared_locks;
mod shares;
mod sockets;
mod stream;
mod strictness;
mod table;
mod tails;
mod test_index;
mod tls;
mod txn;
mod user_feed;
mod web_page;
mod websocket;
