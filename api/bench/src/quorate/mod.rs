//! The workloads of `quorate bench`, which use a running cluster through its HTTP API.
//!
//! [`Http`] sends prepared requests and reports error codes, and [`Sockets`] does the same over WebSockets. [`Fixture`]
//! creates and deletes the rooms and members that a workload needs. Each workload has its own file.

mod failover;
mod fixture;
mod http;
mod locks;
mod mixed;
mod readers;
mod reads;
mod sends;
mod socket;
mod streams;
mod subscriber;
mod text;

#[doc(hidden)]
pub use crate::released::quorate_names::*;
pub use failover::{Disturber, Failover, FailoverReport, ROUNDS_MAX, Round};
pub use fixture::{Fixture, FixtureSpec, MEMBERS_MAX, ROOMS_MAX};
pub use http::{Http, HttpOptions, Protocol};
pub use locks::{Locks, OWNERS_MAX};
pub use mixed::Mixed;
#[doc(hidden)]
pub use readers::Readers;
pub use reads::{PageStart, Pages, Reads};
pub use sends::{Batches, Sends, Transport};
pub use socket::Sockets;
pub use streams::{Deliveries, StreamReport, Streams};
pub use text::Texts;

/// Hashes a number with SplitMix64's output function, to choose a room or a message pseudo-randomly. The same number
/// gives the same choice in every run.
pub fn scatter(number: u64) -> u64 {
    let mut z = number.wrapping_add(0x9E37_79B9_7F4A_7C15);
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ (z >> 31)
}
