//! Communication between nodes.
//!
//! Each node opens one connection per [`Purpose`] to each other node, so that a large batch of entries never delays a
//! heartbeat or a vote. A connection begins with a handshake that checks the identity of the other end ([`handshake`]).
//! After that, frames ([`frame`]) carry requests and replies.
//!
//! | file | what |
//! |---|---|
//! | [`member_list`] | the member list: addresses, store ids, cluster id |
//! | [`handshake`] | the first frame of each side, and its checks |
//! | [`confirmed`] | what each node has confirmed as synced, and the checks that this node still has it |
//! | `resolver` | the last good addresses of peers' names |
//! | [`frame`] | requests and replies, their encoding |
//! | [`framing`] | splits the byte stream into checksummed frames |
//! | [`connection`] | an outgoing connection with many calls in flight |
//! | [`pool`] | one connection per peer and purpose, redialled with back-off |
//! | [`append_stream`] | the sending side of a stream of appends |
//! | [`follower_acks`] | which peers have recently acknowledged this leader, to confirm reads |
//! | [`server`] | the accepting side, which passes each connection to a handler |
//! | [`admin`], [`files`], `integrity`, `backups`, `https` | the requests and replies of each subject |
//! | [`transport`] | opens connections: TCP, or a simulated link |
//! | [`tls`] | TCP with TLS on top, and certificates that identify nodes |
//! | [`refusal_log`] | logs why peers are refused |
//! | `transfers` | how far the transfers of snapshots are |
//! | `client_urls` | calls other nodes as a client does |
//! | [`gossip`] | typing, presence and other short-lived information |

pub mod admin;
pub mod append_stream;
pub(crate) mod backups;
#[doc(hidden)]
pub mod client_urls;
pub mod confirmed;
pub mod connection;
pub mod files;
mod first_address;
pub mod follower_acks;
pub mod frame;
pub mod framing;
pub mod gossip;
pub mod handshake;
pub(crate) mod https;
#[doc(hidden)]
pub mod integrity;
pub(crate) mod leader_changes;
pub mod member_list;
pub mod pool;
pub mod refusal_log;
pub(crate) mod resolver;
pub mod server;
pub mod tls;
pub(crate) mod transfers;
pub mod transport;

pub use frame::Purpose;
pub use member_list::MemberList;
pub use pool::Pool;

pub use crate::released::peers_names::*;
