//! The tokens of `/sync` and of pages. They hold all that a node needs, so any node can take them, and they never expire.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use quorate_state_machine::matrix::Point;
use quorate_state_machine::{Epoch, Revision, RoomId};

/// The maximum number of rooms in which a sync shows typing. It keeps the token short.
pub(crate) const TYPING_ROOMS_MAX: usize = 16;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SyncToken {
    pub(crate) epoch: Epoch,
    pub(crate) revision: Revision,
    /// The rooms in which the client shows typing, each with a hash of the typists. Nodes share no counter for that.
    pub(crate) typing: BTreeMap<RoomId, u32>,
}

impl fmt::Display for SyncToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "s{}_{}", self.epoch, self.revision)?;
        self.typing
            .iter()
            .try_for_each(|(room, hash)| write!(f, "_{room}-{hash}"))
    }
}

impl FromStr for SyncToken {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let typing = |part: &str| {
            let (room, hash) = part.split_once('-')?;
            Some((RoomId(room.parse().ok()?), hash.parse().ok()?))
        };
        let parse = || {
            let mut parts = text.strip_prefix('s')?.splitn(2 + TYPING_ROOMS_MAX, '_');
            Some(Self {
                epoch: Epoch(parts.next()?.parse().ok()?),
                revision: Revision(parts.next()?.parse().ok()?),
                typing: parts.map(typing).collect::<Option<_>>()?,
            })
        };
        parse().ok_or(())
    }
}

/// A bound between two events of a room. A sync token is such a bound too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PageToken(pub(crate) Point);

impl fmt::Display for PageToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "t{}", self.0)
    }
}

impl serde::Serialize for PageToken {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl FromStr for PageToken {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        match text.strip_prefix('t') {
            Some(point) => Point::parse(point).map(Self).ok_or(()),
            None => text.parse().map(|token: SyncToken| Self(Point::after(token.revision))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sync_token_keeps_its_typing_and_is_a_page_token() {
        let token: SyncToken = "s1_40_7-123_9-5".parse().unwrap();
        assert_eq!(token.typing, BTreeMap::from([(RoomId(7), 123), (RoomId(9), 5)]));
        assert_eq!(token.to_string(), "s1_40_7-123_9-5");
        assert_eq!("s1_40_7-123".parse(), Ok(PageToken(Point::before(Revision(41)))));
        let too_many = format!("s1_40{}", "_7-1".repeat(TYPING_ROOMS_MAX + 1));
        for malformed in ["", "s1", "s1_x", "s1_40_7", "t40-m1", &too_many] {
            assert_eq!(malformed.parse::<SyncToken>(), Err(()), "{malformed}");
        }
    }
}
