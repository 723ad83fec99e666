//! The tokens of `/sync` and of pages. They hold all that a node needs, so any node can take them. Only a restore or a
//! recovery ends them.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::str::FromStr;

use quorate_state_machine::matrix::{Event, Point};
use quorate_state_machine::{Epoch, Position, Revision, RoomId, SpaceId};

/// The maximum number of rooms in which a sync shows typing. It keeps the token short.
pub(crate) const TYPING_ROOMS_MAX: usize = 16;
/// The maximum number of member events that a token lists. Those that were sent earlier are sent again when needed.
const MEMBERS_MAX: usize = 8;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SyncToken {
    pub(crate) epoch: Epoch,
    pub(crate) revision: Revision,
    /// The revision up to which the device has its to-device messages, if further ones did not fit into the response.
    pub(crate) received: Option<Revision>,
    pub(crate) presence: PresenceMark,
    /// The rooms in which the client shows typing, each with a hash of the typists. Nodes share no counter for that.
    pub(crate) typing: BTreeMap<RoomId, u32>,
    /// The marks of the member events that were last loaded lazily, the newest first.
    pub(crate) members: Vec<u32>,
}

/// When a sync last looked at the presence, and a hash of what it found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct PresenceMark {
    pub(crate) at_s: u64,
    pub(crate) hash: u32,
}

/// Returns the hash by which a token lists a member event. A build with another hash only sends the event again.
pub(crate) fn member_mark(event: &Event) -> u32 {
    let mut hasher = DefaultHasher::new();
    (event.id.room.0, event.id.point, &event.content).hash(&mut hasher);
    hasher.finish() as u32
}

impl SyncToken {
    pub(crate) fn new(Position { epoch, revision, .. }: Position) -> Self {
        Self {
            epoch,
            revision,
            received: None,
            presence: PresenceMark::default(),
            typing: BTreeMap::new(),
            members: Vec::new(),
        }
    }

    pub(crate) fn with_members<'a>(self, marks: impl Iterator<Item = &'a u32>) -> Self {
        let members = marks.copied().take(MEMBERS_MAX).collect();
        Self { members, ..self }
    }

    pub(crate) fn received(&self) -> Revision {
        self.received.map_or(self.revision, |rev| rev.min(self.revision))
    }
}

impl fmt::Display for SyncToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "s{}_{}", self.epoch, self.revision)?;
        self.members.iter().try_for_each(|mark| write!(f, "_m{mark}"))?;
        self.received.iter().try_for_each(|rev| write!(f, "_d{rev}"))?;
        if self.presence != PresenceMark::default() {
            write!(f, "_p{}-{}", self.presence.at_s, self.presence.hash)?;
        }
        self.typing
            .iter()
            .try_for_each(|(room, hash)| write!(f, "_{room}-{hash}"))
    }
}

impl FromStr for SyncToken {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let pair = |part: &str| {
            let (number, hash) = part.split_once('-')?;
            Some((number.parse().ok()?, hash.parse().ok()?))
        };
        let parse = || {
            let mut parts = text.strip_prefix('s')?.split('_');
            let (epoch, revision) = (
                Epoch(parts.next()?.parse().ok()?),
                Revision(parts.next()?.parse().ok()?),
            );
            let mut token = Self::new(Position::after(epoch, SpaceId::MAIN, revision));
            for part in parts {
                match part.split_at_checked(1)? {
                    ("m", mark) if token.members.len() < MEMBERS_MAX => token.members.push(mark.parse().ok()?),
                    ("d", rev) => token.received = Some(Revision(rev.parse().ok()?)),
                    ("p", mark) => (token.presence.at_s, token.presence.hash) = pair(mark)?,
                    _ => token
                        .typing
                        .extend([pair(part).map(|(room, hash)| (RoomId(room), hash))?]),
                }
            }
            (token.typing.len() <= TYPING_ROOMS_MAX).then_some(token)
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
    fn a_sync_token_keeps_its_parts_and_is_a_page_token() {
        let token: SyncToken = "s1_40_d38_p60-4_7-123_9-5".parse().unwrap();
        assert_eq!(token.typing, BTreeMap::from([(RoomId(7), 123), (RoomId(9), 5)]));
        assert_eq!(token.received(), Revision(38));
        assert_eq!(token.to_string(), "s1_40_d38_p60-4_7-123_9-5");
        assert_eq!("s1_40_7-123".parse(), Ok(PageToken(Point::before(Revision(41)))));
        let too_many = (0..=TYPING_ROOMS_MAX).fold("s1_40".to_owned(), |token, room| format!("{token}_{room}-1"));
        for malformed in ["", "s1", "s1_x", "s1_40_7", "t40-m1", &too_many] {
            assert_eq!(malformed.parse::<SyncToken>(), Err(()), "{malformed}");
        }
    }
}
