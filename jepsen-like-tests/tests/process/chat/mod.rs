//! Tests sessions, messages, streams, search and notifications on a real cluster.

pub(crate) mod edits;
mod feeds;
mod message_cache;
mod names;
pub(crate) mod notifications;
mod search;
mod sessions;
mod streaming;
mod streams;
mod websockets;
