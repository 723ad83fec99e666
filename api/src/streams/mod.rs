//! Responses that stay open: the stream of a room (`feed`), the feed of all of a user's events, WebSockets, streams
//! that watch one object, and requests that wait for a lock.

pub(crate) mod feed;
pub(crate) mod lock_wait;
pub(crate) mod socket;
pub(crate) mod sse;
pub(crate) mod user_feed;
pub(crate) mod watching;
