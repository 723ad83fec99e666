//! Responses that stay open: the stream of a room (`feed`), the user feed, WebSockets, watches and waits for a lock.

pub(crate) mod feed;
pub(crate) mod lock_wait;
pub(crate) mod socket;
pub(crate) mod sse;
pub(crate) mod user_feed;
pub(crate) mod watching;
