//! Where a request came from.

use std::fmt;
use std::net::IpAddr;

use bincode::{Decode, Encode};

/// The request id of commands that a node issues on its own. They are not audited. Clients cannot use this id, because
/// their request ids cannot contain spaces.
pub const INTERNAL_REQUEST_ID: &str = "the node";

/// The origin of a request. It is appended as text to the envelope's `request_id`. The envelope format therefore stays
/// the same, and nodes of every build can forward it. Nothing is appended while no node exports the audit.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Origin {
    pub request_id: String,
    /// The node that received the request. `None` if that node did not yet know that the audit is enabled.
    pub node: Option<u64>,
    /// The client's IP address.
    pub address: Option<IpAddr>,
    /// Whether the client was not signed in, so that the node proposed the command as root. The audit still attributes
    /// the action to the user.
    pub is_stranger: bool,
}

const UNAUTHENTICATED_MARKER: &str = "stranger";

impl Origin {
    /// Parses the output of [`fmt::Display`]. A text without spaces is a plain request id.
    pub fn read(text: &str) -> Self {
        let mut parts = text.split(' ');
        Self {
            request_id: parts.next().unwrap_or_default().to_owned(),
            node: parts.next().and_then(|node| node.parse().ok()),
            address: parts.next().and_then(|address| address.parse().ok()),
            is_stranger: parts.next() == Some(UNAUTHENTICATED_MARKER),
        }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.request_id)?;
        let Some(node) = self.node else { return Ok(()) };
        write!(f, " {node}")?;
        match self.address {
            Some(address) => write!(f, " {address}")?,
            None => f.write_str(" -")?,
        }
        match self.is_stranger {
            true => write!(f, " {UNAUTHENTICATED_MARKER}"),
            false => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_round_trips() {
        let origin = |node, address: Option<&str>, is_stranger| Origin {
            request_id: "r-1".to_owned(),
            node,
            address: address.map(|address| address.parse().unwrap()),
            is_stranger,
        };
        for (origin, text) in [
            (origin(None, None, false), "r-1"),
            (origin(Some(2), None, false), "r-1 2 -"),
            (origin(Some(2), Some("192.0.2.1"), false), "r-1 2 192.0.2.1"),
            (origin(Some(3), Some("2001:db8::1"), true), "r-1 3 2001:db8::1 stranger"),
        ] {
            assert_eq!(origin.to_string(), text);
            assert_eq!(Origin::read(text), origin);
        }
    }
}
