//! Tests the limits on request rates, concurrency and memory.

mod large_bodies;
mod limits;
mod user_shares;
