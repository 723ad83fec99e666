//! The events that a committed change sends to a room's watchers. Events carry only references. The content is stored
//! once, in the message row.

use bincode::{Decode, Encode};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::bus::consumers::Queue;
use crate::feeds::changes::ChangeKind;
use crate::ids::{LockId, Revision, RoomId, Seq, SpaceId, TokenHash, UserId};
use crate::lists::touched::Touched;
#[doc(hidden)]
pub use crate::released::event_names::*;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Event {
    pub space: SpaceId,
    pub room: RoomId,
    pub rev: Revision,
    pub body: EventBody,
}

/// What happened in a room. Tags are never reused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum EventBody {
    /// Messages first..=last were sent.
    Messages { first: Seq, last: Seq },
    /// A member joined, left (`role` is `None`) or got a new role.
    Member {
        user: String,
        role: Option<crate::entity::Role>,
    },
    /// The room was created or its title or attributes changed.
    Room,
    /// The room was deleted, which ends its stream.
    RoomDeleted,
    /// The message was edited.
    Edited { seq: Seq },
    /// The message was redacted.
    Redacted { seq: Seq },
    /// The message was pinned or unpinned.
    Pin { seq: Seq, pinned: bool },
    /// The user added (`there` is true) or removed a reaction. `count` is the new number of users with this reaction.
    Reaction {
        seq: Seq,
        key: String,
        user: String,
        count: u64,
        there: bool,
    },
    /// A member was renamed.
    Renamed {
        user: String,
        from: String,
        role: crate::entity::Role,
    },
    /// The user was banned and is no longer a member, or the ban was lifted.
    Banned { user: String, banned: bool },
}

/// The value of one field of a rendered event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldValue<'a> {
    Text(&'a str),
    Number(u64),
    Flag(bool),
}

impl EventBody {
    /// Returns the seq of the existing message that the event refers to, if any.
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
    /// Returns the event's representation in the journal.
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
    /// Returns the event's name and fields in a room's stream, without the room and revision. Returns `None` for sends,
    /// edits and redactions, which are rendered from the message itself.
    pub fn stream_fields(&self) -> Option<(&'static str, Vec<(&'static str, FieldValue<'_>)>)> {
        match self {
            EventBody::Messages { .. } | EventBody::Edited { .. } | EventBody::Redacted { .. } => None,
            EventBody::Member { user, role } => {
                let mut facts = vec![("user", FieldValue::Text(user))];
                facts.extend(role.map(|role| ("role", FieldValue::Text(role.word()))));
                Some(("member", facts))
            }
            EventBody::Renamed { user, from, role } => Some((
                "member",
                vec![
                    ("user", FieldValue::Text(user)),
                    ("role", FieldValue::Text(role.word())),
                    ("was", FieldValue::Text(from)),
                ],
            )),
            EventBody::Banned { user, banned } => Some((
                "member",
                vec![("user", FieldValue::Text(user)), ("banned", FieldValue::Flag(*banned))],
            )),
            EventBody::Room => Some(("room", Vec::new())),
            EventBody::RoomDeleted => Some(("room", vec![("deleted", FieldValue::Flag(true))])),
            EventBody::Pin { seq, pinned } => Some((
                "pin",
                vec![
                    ("seq", FieldValue::Number(seq.0)),
                    ("pinned", FieldValue::Flag(*pinned)),
                ],
            )),
            EventBody::Reaction {
                seq,
                key,
                user,
                count,
                there,
            } => {
                let mut facts = vec![
                    ("seq", FieldValue::Number(seq.0)),
                    ("key", FieldValue::Text(key)),
                    ("user", FieldValue::Text(user)),
                    ("count", FieldValue::Number(*count)),
                ];
                facts.extend((!there).then_some(("removed", FieldValue::Flag(true))));
                Some(("reaction", facts))
            }
        }
    }

    /// Returns whether the event changes how a message is rendered.
    pub(crate) fn modifies_message(&self) -> bool {
        matches!(self, EventBody::Edited { .. } | EventBody::Redacted { .. })
    }
}

/// Something that a watcher on a node can wait for. Every node derives topics from a command's outcome. They are never
/// stored or sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Topic {
    /// Something in the room may have changed.
    Room(RoomId),
    /// The lock's holders changed, or a waiter left its queue.
    Lock(LockId),
    /// The session has ended.
    Session(TokenHash),
    /// Any change at all, for readers of the journal of changes.
    Journal,
    /// A named object that need not exist yet, by the hash of its name. A hash collision only causes extra wake-ups.
    Named(u64),
    /// A hook was created, changed, paused or deleted.
    Hooks,
    /// The change feed has a change of this kind in the given room, or anywhere if the room is `None`. See
    /// [`crate::feeds::changes::GetFollowerTopics`].
    Changes(Option<RoomId>, ChangeKind),
    /// A revision was created whose number has this remainder modulo `WAKE_INTERVAL_REVISIONS`. This wakes followers of
    /// the feed periodically.
    Remainder(u64),
}

impl Topic {
    /// Returns the topic for switching the policy's `strict_grants` on.
    pub(crate) fn strict_grants() -> Self {
        Self::named("grants", "")
    }

    /// Returns the topic for a change of a user's account that may end some of their sessions, or let them rest.
    pub(crate) fn account(user: UserId) -> Self {
        Self::named("account", &user.0.to_string())
    }

    /// Returns the topic for the end of what one key has made.
    pub(crate) fn made_by_key(key: Revision) -> Self {
        Self::named("made by key", &key.to_string())
    }

    /// Returns the topic for the end of what all older revoked keys of a user have made.
    pub(crate) fn made_by_old_keys(user: UserId) -> Self {
        Self::named("made by old keys", &user.0.to_string())
    }

    /// Returns the topic for any visible change of the named lock.
    pub fn lock(name: &str) -> Self {
        Self::named("lock", name)
    }

    /// Returns the topic for the end of one wait for a lock. `since` is the revision at which the wait began.
    pub fn lock_wait(since: Revision) -> Self {
        Self::Named(xxh3_64_with_seed(&since.0.to_le_bytes(), xxh3_64(b"wait")))
    }

    pub fn election(name: &str) -> Self {
        Self::named("election", name)
    }

    pub fn service(name: &str) -> Self {
        Self::named("service", name)
    }

    /// Returns the topic for any change of the checks.
    pub fn checks() -> Self {
        Self::named("checks", "")
    }

    /// Returns the topic for any change of the queue of delayed events.
    #[doc(hidden)]
    pub fn delayed_events() -> Self {
        Self::named("delayed events", "")
    }

    /// Returns the topic for the settings and deliveries of a group or a hook.
    pub(crate) fn queue(queue: &Queue) -> Self {
        Self::named(queue.kind.as_str(), &queue.name)
    }

    fn named(kind: &str, name: &str) -> Self {
        Self::Named(xxh3_64_with_seed(name.as_bytes(), xxh3_64(kind.as_bytes())))
    }
}
