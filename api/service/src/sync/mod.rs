//! Live updates for connected users. `hub` finds the events of each user's feed, and `presence` tracks who is typing
//! and who is online.

pub mod hub;
pub mod presence;
pub mod signals;
pub mod streaming;
