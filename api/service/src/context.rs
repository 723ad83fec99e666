//! What the service needs to know about a request, whichever protocol carried it.

use std::net::IpAddr;
use std::time::Instant;

use quorate_state_machine::Caller;

use crate::admission::offload::Offload;

/// One request, as a client protocol such as HTTP presents it to the service. The service calls these methods only when
/// it needs a value, so most requests avoid the cost of determining the address or the room.
pub trait Request: Sync {
    /// Returns the request id, which appears in the log and the audit.
    fn id(&self) -> &str;

    /// Returns the client's address, or `None` if the request did not arrive on a connection.
    fn address(&self) -> Option<IpAddr>;

    /// Returns the path and query to which a redirect to the leader points.
    fn path_and_query(&self) -> &str;

    /// Returns the room that the request names, for the audit of an admin's read.
    fn room(&self) -> Option<String>;

    /// Returns the switch that moves the request's handler to a blocking thread for a large read.
    fn offload(&self) -> &Offload;
}

/// The caller and the deadline of a write or a read.
pub struct Context<'a> {
    pub caller: Caller,
    /// Whether the node acts as root on behalf of a client that has not signed in yet.
    pub is_anonymous: bool,
    pub deadline: Instant,
    pub request: &'a dyn Request,
}
