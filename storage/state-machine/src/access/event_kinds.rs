//! The types of events that the rules know.

pub const AVATAR: &str = "m.room.avatar";
/// The membership of a device in the call of a room, as Element Call sends it.
#[doc(hidden)]
pub const CALL_MEMBER: &str = "org.matrix.msc3401.call.member";
pub const CANONICAL_ALIAS: &str = "m.room.canonical_alias";
pub const CREATE: &str = "m.room.create";
pub const ENCRYPTED: &str = "m.room.encrypted";
pub const ENCRYPTION: &str = "m.room.encryption";
pub const FULLY_READ: &str = "m.fully_read";
pub const GUEST_ACCESS: &str = "m.room.guest_access";
pub const HISTORY_VISIBILITY: &str = "m.room.history_visibility";
pub const JOIN_RULES: &str = "m.room.join_rules";
pub const MEMBER: &str = "m.room.member";
pub const MESSAGE: &str = "m.room.message";
pub const NAME: &str = "m.room.name";
pub const PINNED_EVENTS: &str = "m.room.pinned_events";
pub const POWER_LEVELS: &str = "m.room.power_levels";
pub const PUSH_RULES: &str = "m.push_rules";
pub const REACTION: &str = "m.reaction";
pub const REDACTION: &str = "m.room.redaction";
pub(crate) const RETENTION: &str = "m.room.retention";
pub const SERVER_ACL: &str = "m.room.server_acl";
pub const SPACE_CHILD: &str = "m.space.child";
pub const TAG: &str = "m.tag";
pub const TOMBSTONE: &str = "m.room.tombstone";
pub const TOPIC: &str = "m.room.topic";

/// The default version of rooms. Some clients cannot read the create event of version 11, and roles cannot express the
/// unlimited power that version 12 gives to creators.
pub const ROOM_VERSION: &str = "10";
pub(crate) const ROOM_VERSION_11: &str = "11";

/// The types of events that become messages, with a seq and an unread count.
pub(crate) const MESSAGES: [&str; 6] = [
    MESSAGE,
    ENCRYPTED,
    "m.sticker",
    "m.poll.start",
    "org.matrix.msc3381.poll.start",
    "m.call.invite",
];
