//! The key by which per-caller limits group requests.

use std::net::IpAddr;

use quorate_state_machine::UserId;

/// The bucket in which a request is counted.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum RateKey {
    User(UserId),
    /// All unauthenticated callers. They are refused later, and must not get a new bucket for each invalid name or
    /// token that they send.
    Anonymous,
    /// The unauthenticated callers at one address. Used to limit slow and large request bodies.
    Address(IpAddr),
}
