//! A client of Quorate that follows the leader, fails over between nodes, and never does a write
//! twice.
//!
//! Each write carries an idempotency key that all its attempts share, so that a broken connection
//! or a 504 is retried without harm. What could not be settled within the deadline is
//! [`Error::OutcomeUnknown`], never a guess. [`RoomStream`] resumes on any node from the position
//! of the last event that it gave. A [`Socket`] sends many messages at once over one WebSocket, under the same promise.
//!
//! For the bus (docs/BUS.md) there are [`Consumer`], the guards [`RenewingLock`], [`Candidacy`] and [`Registration`],
//! [`Discovery`], [`Breaker`] and [`HookSecret`].
//!
//! This crate knows HTTP and the contract (docs/API.md), and nothing of Raft or of disks.
//! Start reading at [`Client`] (`client.rs`, with its calls in `calls.rs`), then `attempt.rs` (the
//! one loop that performs a request) and `route.rs` (which node is asked next, as plain functions).

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod attempt;
mod breaker;
mod calls;
mod client;
mod consumer;
mod discovery;
mod download;
mod error;
mod heartbeat;
mod lock;
mod node_at;
mod path;
mod reading;
mod route;
pub mod secret;
mod signature;
mod socket;
mod sse;
mod stream;
#[cfg(test)]
mod testing;
pub mod tls;
mod upload;
mod watch;
pub mod wire;

pub use breaker::{Breaker, BreakerOpen};
pub use calls::Readiness;
pub use client::{Client, Options};
pub use consumer::{Consumer, ConsumerNotice};
pub use discovery::Discovery;
pub use download::Download;
pub use error::Error;
pub use heartbeat::{Candidacy, Registration, RenewingLock};
pub use lock::LockGuard;
pub use node_at::{node_at, node_at_trusting};
pub use reading::{Level, PageFrom};
pub use signature::{BadSignature, HookSecret};
pub use socket::Socket;
pub use stream::{Event, EventBody, RoomStream, StreamFrom};
pub use tls::Trust;
pub use upload::Upload;
pub use watch::Watch;
