//! The ids of events, rooms and uploads. Each encodes its subject, so it needs no table and is the same on every node.

use std::fmt;

use bincode::{Decode, Encode};

use crate::engine::file_id::FileId;
use crate::ids::{Revision, RoomId, Seq};

/// The first index of the events that are not messages.
const OTHER_EVENTS: u64 = 1 << 63;
/// The number of indexes of one message. A native message has one event, called a part, for each of its files.
pub(crate) const PARTS: u64 = 16;

/// A point in a room's timeline: that of an event, or a bound of a range. Within a revision, messages come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Encode, Decode)]
pub struct Point {
    pub rev: Revision,
    pub(crate) index: u64,
}

impl Point {
    pub const START: Self = Self::before(Revision(0));
    pub const END: Self = Self::before(Revision(u64::MAX));

    /// Returns the point before all events of the revision.
    pub const fn before(rev: Revision) -> Self {
        Self { rev, index: 0 }
    }

    /// Returns the point after all events of the revision.
    pub fn after(rev: Revision) -> Self {
        Self::before(Revision(rev.0.saturating_add(1)))
    }

    /// Returns the point right after this event.
    pub fn next(self) -> Self {
        let index = self.index.saturating_add(1);
        Self { index, ..self }
    }

    pub(crate) fn of_message(rev: Revision, seq: Seq, part: usize) -> Self {
        let index = seq.0 * PARTS + part as u64;
        Self { rev, index }
    }

    /// Returns the first point of the revision's events that are not messages.
    pub(crate) fn first_event(rev: Revision) -> Self {
        let index = OTHER_EVENTS;
        Self { rev, index }
    }

    /// Returns the seq if this is the point of a message.
    pub fn seq(self) -> Option<Seq> {
        (self.index < OTHER_EVENTS).then_some(Seq(self.index / PARTS))
    }

    /// Returns whether this point of a message is that of its first event.
    pub(crate) fn is_first_part(self) -> bool {
        self.index.is_multiple_of(PARTS)
    }

    pub fn parse(text: &str) -> Option<Self> {
        let (rev, index) = text.split_once('-')?;
        let index = match index.split_at_checked(1)? {
            ("e", number) => OTHER_EVENTS.checked_add(number.parse().ok()?)?,
            (_, message) => {
                let (seq, part) = message.split_once('_').unwrap_or((message, "0"));
                let first = seq.parse::<u64>().ok()?.checked_mul(PARTS)?;
                first.checked_add(part.parse().ok()?)?
            }
        };
        let rev = Revision(rev.parse().ok()?);
        Some(Self { rev, index }).filter(|point| point.to_string() == text)
    }
}

/// Formats as `REV-mSEQ` for a message, `REV-mSEQ_PART` for its further parts, and `REV-eNUMBER` for other events.
impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.seq(), self.index % PARTS) {
            (Some(seq), 0) => write!(f, "{}-m{seq}", self.rev),
            (Some(seq), part) => write!(f, "{}-m{seq}_{part}", self.rev),
            (None, _) => write!(f, "{}-e{}", self.rev, self.index - OTHER_EVENTS),
        }
    }
}

/// An event's id. It has the revision, because a restored cluster uses seqs again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct EventId {
    pub room: RoomId,
    pub point: Point,
}

impl EventId {
    pub fn new(room: RoomId, point: Point) -> Self {
        Self { room, point }
    }

    pub fn parse(text: &str) -> Option<Self> {
        let (room, point) = text.strip_prefix('$')?.split_once('-')?;
        Some(Self::new(RoomId(number(room)?), Point::parse(point)?))
    }

    /// Returns the point of the event, if the text is the id of an event in this room.
    pub fn parse_in(room: RoomId, text: &str) -> Option<Point> {
        Self::parse(text).filter(|id| id.room == room).map(|id| id.point)
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "${}-{}", self.room, self.point)
    }
}

/// Parses a number that has only one spelling.
pub(crate) fn number(text: &str) -> Option<u64> {
    text.parse().ok().filter(|number: &u64| number.to_string() == text)
}

/// Returns the part of an id between its sigil and its server name, if the id belongs to this server.
pub fn local_part<'a>(sigil: char, id: &'a str, server_name: &str) -> Option<&'a str> {
    let (local, server) = id.strip_prefix(sigil)?.split_once(':')?;
    (server == server_name).then_some(local)
}

pub fn room_id(room: RoomId, server_name: &str) -> String {
    format!("!{room}:{server_name}")
}

pub fn parse_room_id(id: &str, server_name: &str) -> Option<RoomId> {
    number(local_part('!', id, server_name)?).map(RoomId)
}

pub fn media_uri(file: FileId, server_name: &str) -> String {
    format!("mxc://{server_name}/{file}")
}

pub fn parse_media_uri(uri: &str, server_name: &str) -> Option<FileId> {
    let (server, file) = uri.strip_prefix("mxc://")?.split_once('/')?;
    file.parse().ok().filter(|_| server == server_name)
}

/// Returns whether Matrix allows this byte in the local part of a user id. `/` is left out, because no name has it.
pub fn is_user_id_byte(byte: u8) -> bool {
    byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"._=-+".contains(&byte)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn an_event_id_is_read_as_it_was_written(room: u64, rev: u64, index in prop_oneof![0..99_u64, any::<u64>()]) {
            let id = EventId::new(RoomId(room), Point { rev: Revision(rev), index });
            prop_assert_eq!(EventId::parse(&id.to_string()), Some(id));
        }
    }

    #[test]
    fn an_event_id_has_one_spelling() {
        assert!(EventId::parse("$7-12-m5").is_some());
        for other in [
            "$07-12-m5",
            "$7-+12-m5",
            "$7-12-x5",
            "$7-12-m5_0",
            "$7-12-m4_16",
            "$7-12-é",
            "7-12-m5",
        ] {
            assert_eq!(EventId::parse(other), None, "{other}");
        }
    }
}
