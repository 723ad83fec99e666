//! What a committed change tells the watchers of a room. Content lives once, in the message row:
//! events carry references.

use bincode::{Decode, Encode};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::changes::ChangeKind;
use crate::consumers::Queue;
use crate::ids::{LockId, Revision, RoomId, Seq, SpaceId, TokenHash};
use crate::journal::Touched;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Event {
    pub space: SpaceId,
    pub room: RoomId,
    pub rev: Revision,
    pub body: EventBody,
}

/// Tags are never reused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum EventBody {
    /// Messages first..=last were sent.
    Messages { first: Seq, last: Seq },
    /// A member came, went (`role` none) or changed his role.
    Member {
        user: String,
        role: Option<crate::entity::Role>,
    },
    /// The room was created or its title or attributes changed.
    Room,
    /// The room is gone; its stream ends.
    RoomDeleted,
    /// The message has another text.
    Edited { seq: Seq },
    /// The message's content is gone.
    Redacted { seq: Seq },
    /// The message is among those that the room shows to everybody first, or no longer.
    Pin { seq: Seq, pinned: bool },
    /// The user has put a reaction to the message, or taken it away; so many have it now.
    Reaction {
        seq: Seq,
        key: String,
        user: String,
        count: u64,
        there: bool,
    },
    /// A member has another name.
    Renamed {
        user: String,
        from: String,
        role: crate::entity::Role,
    },
    /// The user may not come into the room any more, and is no member; or he may again.
    Banned { user: String, banned: bool },
}

/// A field of an event as it is told.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fact<'a> {
    Text(&'a str),
    Number(u64),
    Flag(bool),
}

impl EventBody {
    /// The message that it is about, if it is about one that was there before.
    pub(crate) fn seq(&self) -> Option<Seq> {
        match self {
            Self::Edited { seq } | Self::Redacted { seq } | Self::Pin { seq, .. } | Self::Reaction { seq, .. } => {
                Some(*seq)
            }
            Self::Messages { .. }
            | Self::Member { .. }
            | Self::Room
            | Self::RoomDeleted
            | Self::Renamed { .. }
            | Self::Banned { .. } => None,
        }
    }
}

impl Event {
    /// What the journal says of it.
    pub(crate) fn touched(&self) -> Touched {
        let room = self.room;
        match self.body {
            EventBody::Messages { first, last } => Touched::Messages { room, first, last },
            EventBody::Edited { seq } => Touched::Edited { room, seq },
            EventBody::Redacted { seq } => Touched::Redacted { room, seq },
            EventBody::Member { .. }
            | EventBody::Renamed { .. }
            | EventBody::Banned { .. }
            | EventBody::Pin { .. }
            | EventBody::Reaction { .. } => Touched::InRoom { room },
            EventBody::Room => Touched::Room { room },
            EventBody::RoomDeleted => Touched::RoomDeleted { room },
        }
    }
}

impl EventBody {
    /// The event of a room's stream, by its name and what it says beside room and revision. None for messages and what
    /// becomes of them: those are told with the message.
    pub fn told(&self) -> Option<(&'static str, Vec<(&'static str, Fact<'_>)>)> {
        match self {
            EventBody::Messages { .. } | EventBody::Edited { .. } | EventBody::Redacted { .. } => None,
            EventBody::Member { user, role } => {
                let mut facts = vec![("user", Fact::Text(user))];
                facts.extend(role.map(|role| ("role", Fact::Text(role.word()))));
                Some(("member", facts))
            }
            EventBody::Renamed { user, from, role } => Some((
                "member",
                vec![
                    ("user", Fact::Text(user)),
                    ("role", Fact::Text(role.word())),
                    ("was", Fact::Text(from)),
                ],
            )),
            EventBody::Banned { user, banned } => Some((
                "member",
                vec![("user", Fact::Text(user)), ("banned", Fact::Flag(*banned))],
            )),
            EventBody::Room => Some(("room", Vec::new())),
            EventBody::RoomDeleted => Some(("room", vec![("deleted", Fact::Flag(true))])),
            EventBody::Pin { seq, pinned } => Some((
                "pin",
                vec![("seq", Fact::Number(seq.0)), ("pinned", Fact::Flag(*pinned))],
            )),
            EventBody::Reaction {
                seq,
                key,
                user,
                count,
                there,
            } => {
                let mut facts = vec![
                    ("seq", Fact::Number(seq.0)),
                    ("key", Fact::Text(key)),
                    ("user", Fact::Text(user)),
                    ("count", Fact::Number(*count)),
                ];
                facts.extend((!there).then_some(("removed", Fact::Flag(true))));
                Some(("reaction", facts))
            }
        }
    }

    /// Whether a message is shown otherwise since.
    pub(crate) fn rewrites(&self) -> bool {
        matches!(self, EventBody::Edited { .. } | EventBody::Redacted { .. })
    }
}

/// What somebody on a node can wait for. Named by a command's outcome on every node, never stored or sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Topic {
    /// Something in the room may have changed.
    Room(RoomId),
    /// The lock has another holder, or none, or somebody no longer waits for it.
    Lock(LockId),
    /// The session has ended.
    Session(TokenHash),
    /// Anything at all, for those who follow the journal.
    Journal,
    /// What has a name and need not exist yet, by a hash of it. Two names of one hash only wake each other's watchers.
    Named(u64),
    /// A hook was made, changed, paused or deleted.
    Hooks,
    /// The change feed has a change of this kind: in the room, or with none anywhere. See [`crate::changes::Follower`].
    Changes(Option<RoomId>, ChangeKind),
    /// A revision with this remainder was made. It wakes a follower of the feed once in so many changes.
    Remainder(u64),
}

impl Topic {
    /// Anything that the lock of this name shows.
    pub fn lock(name: &str) -> Self {
        Self::named("lock", name)
    }

    pub fn election(name: &str) -> Self {
        Self::named("election", name)
    }

    pub fn service(name: &str) -> Self {
        Self::named("service", name)
    }

    /// The settings or the deliveries of a group or a hook.
    pub(crate) fn queue(queue: &Queue) -> Self {
        Self::named(queue.kind.word(), &queue.name)
    }

    fn named(kind: &str, name: &str) -> Self {
        Self::Named(xxh3_64_with_seed(name.as_bytes(), xxh3_64(kind.as_bytes())))
    }
}
