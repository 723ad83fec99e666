//! The token `pos`, which holds all that a node must know of a connection.
//!
//! Lists are ordered by their rooms' last events, so one revision, the list's watermark, says which rooms the client has:
//! those whose last event was not older at the token's revision. They get only their changes, and other rooms are sent
//! whole. The watermark falls when the window grows, and rises when newer rooms push older ones out of it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use quorate_state_machine::{Revision, RoomId};
use serde::Serialize;

use crate::tokens::SyncToken;

/// One revision can change many rooms, which are then ordered by their ids. The id is 0 unless the window ends among them.
pub(super) type Watermark = (Revision, RoomId);

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) token: SyncToken,
    /// The hash of the device and of the extensions that add something to rooms.
    pub(super) connection: u32,
    /// The hash of the request. The same request needs no read until something changes.
    pub(super) request: u32,
    /// The watermark of each list, by the hash of the list's name and settings.
    pub(super) watermarks: BTreeMap<u32, Watermark>,
    /// The hash of each subscribed room with its settings.
    pub(super) subscriptions: BTreeSet<u32>,
}

/// Returns a hash that is the same on every node.
pub(super) fn hash(value: &impl Serialize) -> u32 {
    crc32fast::hash(&serde_json::to_vec(value).expect("the value has only strings as keys"))
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:x}.{:x}", self.token, self.connection, self.request)?;
        self.watermarks.iter().try_for_each(|(list, (rev, room))| match room {
            RoomId(0) => write!(f, ".{list:x}-{rev}"),
            _ => write!(f, ".{list:x}-{rev}-{room}"),
        })?;
        self.subscriptions.iter().try_for_each(|room| write!(f, ".{room:x}"))
    }
}

impl Position {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (mut parts, hash) = (text.split('.'), |text: &str| u32::from_str_radix(text, 16).ok());
        let mut position = Self {
            token: parts.next()?.parse().ok()?,
            connection: hash(parts.next()?)?,
            request: hash(parts.next()?)?,
            watermarks: BTreeMap::new(),
            subscriptions: BTreeSet::new(),
        };
        for part in parts {
            match part.split_once('-') {
                Some((list, mark)) => {
                    let (rev, room) = mark.split_once('-').unwrap_or((mark, "0"));
                    let watermark = (Revision(rev.parse().ok()?), RoomId(room.parse().ok()?));
                    position.watermarks.insert(hash(list)?, watermark);
                }
                None => drop(position.subscriptions.insert(hash(part)?)),
            }
        }
        Some(position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_is_read_as_it_was_written() {
        let text = "s1_40_7-123.a1.ff.b2-17.b3-18-5.c3.d4";
        let position = Position::parse(text).unwrap();
        assert_eq!(position.watermarks[&0xb3], (Revision(18), RoomId(5)));
        assert_eq!(position.to_string(), text);
        for malformed in ["", "s1_40", "s1_40.a1", "s1_40.a1.ff.x", "s1_40.a1.ff.b2-"] {
            assert_eq!(Position::parse(malformed), None, "{malformed}");
        }
    }
}
