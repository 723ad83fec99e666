//! Tests the HTTP API from a caller's point of view, against a single in-memory node. Most tests call the router as a
//! function. Tests that need sockets bind port 0.

#![allow(clippy::unwrap_used)]

mod accounts;
mod admin;
mod admission;
mod bus;
mod chat;
mod contract;
mod conventions;
mod files;
mod harness;
mod mcp;
mod memory;
mod moderation;
#[cfg(target_os = "linux")]
mod peak_memory;
mod server;
mod streams;
mod table;
mod test_index;
