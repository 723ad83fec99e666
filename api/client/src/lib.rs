//! A Quorate client that follows the leader, fails over between nodes, and never applies a write twice.
//!
//! All attempts of a write share one idempotency key, so the client can safely retry after a time-out or a broken
//! connection. If the result is still unknown at the deadline, the call fails with [`Error::OutcomeUnknown`]. A
//! [`RoomStream`] resumes on any node after the last event that it returned. A [`Socket`] sends many messages
//! concurrently over one WebSocket, also without duplicates.
//!
//! With [`Client::with_jwt_source`], a client signs in with your application's tokens and renews its session.
//!
//! For backend services (docs/BUS.md), the crate has [`Consumer`], [`Discovery`], [`Breaker`], [`HookSecret`], and the
//! self-renewing guards [`RenewingLock`], [`Candidacy`] and [`Registration`].
//!
//! Start with [`Client`]. The crate depends only on the HTTP API (docs/API.md), not on Raft or storage. In the source,
//! the calls are in `calls.rs`, the retry loop in `attempt.rs`, and the choice of node in `route.rs`.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod attempt;
mod breaker;
mod calls;
mod client;
mod consumer;
#[doc(hidden)]
pub mod destination;
mod discovery;
mod download;
#[doc(hidden)]
pub mod endpoint;
mod error;
mod heartbeat;
mod lock;
mod node_at;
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
#[doc(hidden)]
pub use route::listed::normalize_localhost;
pub use signature::{BadSignature, HookSecret};
pub use socket::Socket;
pub use stream::{Event, EventBody, RoomStream, StreamFrom};
pub use tls::Trust;
pub use upload::Upload;
pub use watch::Watch;
