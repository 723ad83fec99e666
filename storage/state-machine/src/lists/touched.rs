//! The kinds of change that the journal records.

use bincode::{Decode, Encode};

use crate::ids::{LockId, Revision, RoomId, Seq, UserId};

/// What a change touched. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Touched {
    /// Messages `first..=last` were sent.
    Messages {
        room: RoomId,
        first: Seq,
        last: Seq,
    },
    Edited {
        room: RoomId,
        seq: Seq,
    },
    Redacted {
        room: RoomId,
        seq: Seq,
    },
    /// Another event in the room, such as a join, leave, reaction or pin. The details are in the room's feed.
    InRoom {
        room: RoomId,
    },
    /// The room was created, or its title or attributes changed.
    Room {
        room: RoomId,
    },
    RoomDeleted {
        room: RoomId,
    },
    /// The user was created, changed or deleted.
    User {
        user: UserId,
    },
    /// A session of the user began or ended.
    Session {
        user: UserId,
    },
    Lock {
        lock: LockId,
    },
    /// The user's private data changed.
    Data {
        user: UserId,
    },
    /// The user became a member of the room.
    Joined {
        room: RoomId,
        user: UserId,
    },
    /// The user is no longer a member, or the room was deleted.
    Left {
        room: RoomId,
        user: UserId,
    },
    /// The member's read position or unread mentions changed.
    Receipt {
        room: RoomId,
        user: UserId,
    },
    /// The unread counts changed for all members who have not yet read the message `seq`.
    Unread {
        room: RoomId,
        seq: Seq,
    },
    /// A message was reported, or the report was closed.
    Report {
        rev: Revision,
    },
    /// An invitation for the user was added or removed.
    Invitation {
        user: UserId,
    },
    /// The audit recorded an action that did not change the state.
    Audit,
    /// A file was uploaded, or some were released or removed.
    Files,
    /// A record, a service or an election changed. [`crate::feeds::changes`] stores its name.
    Named {
        index: u32,
    },
    /// A group or a hook was created, changed or deleted.
    Queues,
    /// The policy or a check changed.
    Policy,
    /// An erasure of the disks was requested or prepared.
    DiskErasure,
    /// The unread counts changed for the followers of a thread.
    Thread {
        room: RoomId,
        thread: Seq,
    },
    /// Something changed that the room's members see only through the Matrix API.
    Timeline {
        room: RoomId,
    },
    /// The user's Matrix membership changed.
    MatrixMember {
        room: RoomId,
        user: UserId,
        is_joined: bool,
    },
    /// Something changed that only this user sees through the Matrix API.
    AccountData {
        user: UserId,
        room: RoomId,
    },
    /// The retained rows of a room changed, which only the search index follows. `seq` is a changed message, or 0.
    #[doc(hidden)]
    Retained {
        room: RoomId,
        seq: Seq,
    },
    /// A button of the author's message was pressed.
    #[doc(hidden)]
    Press {
        room: RoomId,
        seq: Seq,
        author: UserId,
    },
}
