//! A load generator, with workloads for Quorate.
//!
//! [`run`] drives any [`Target`] in one of two ways. In the closed loop, each of N clients has one request in flight
//! and sends the next when it gets the response. Users of a connection pool behave like this, and it shows the maximum
//! throughput. In the open loop, requests are due at a constant rate regardless of earlier ones, and latency counts
//! from the moment at which a request was due. The percentiles then include every request that would have arrived
//! during a stall. Leaving those out is the mistake known as coordinated omission.
//!
//! A sample of the acknowledged operations is read back afterwards. If one is missing or wrong, the run fails, however
//! fast it was.
//!
//! This crate uses HTTP and the wire types of `quorate-client`, and no server code. Start reading at [`target`], then
//! `run.rs`; [`quorate`] has the workloads of `quorate bench`.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod live;
pub mod plan;
pub mod quorate;
mod read_back;
mod released;
pub mod report;
mod run;
mod sample;
mod tally;
pub mod target;
#[cfg(test)]
mod testing;
mod times;

pub use live::Live;
pub use plan::{Load, Plan};
pub use read_back::ReadBack;
#[doc(hidden)]
pub use released::*;
pub use report::Report;
pub use run::run;
pub use target::{Call, Done, Fault, Target, VerifyError};
pub use times::{Percentiles, Times};
