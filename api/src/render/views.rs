//! Renders rooms, users and locks as JSON for lists, overviews and events. The JSON matches the types in `wire`.

use quorate_client::wire;
use quorate_state_machine::entity::Senders;
use quorate_state_machine::{
    FullLock, Join, LockHolder, LockMode, LockWaiter, Retention, Room, RoomKind, Summary, User, UserRole,
};
use serde_json::value::RawValue;

use crate::http::json::{self, Object};
use crate::http::problem::HeldBy;
use crate::render::message;
use crate::render::time::format_ms;

pub(crate) fn room(room: Room) -> Object {
    let join = room.join.0.map(|join| match join {
        Join::Open => wire::Join::Open,
        Join::Invite => wire::Join::Invite,
    });
    let send = match room.posting.0.send {
        Senders::Members => Some(wire::Senders::Members),
        Senders::Moderators => Some(wire::Senders::Moderators),
        _ => None,
    };
    let (mut members_may, may) = (wire::MembersMay::default(), room.members_may.0);
    (members_may.add, members_may.pin) = (may.add, may.pin);
    (members_may.topic, members_may.mention_room) = (may.topic, may.mention_room);
    let retention = |Retention { age_ms, messages }| wire::Retention { age_ms, messages };
    let is_group_chat = room.is_group_chat();
    Object::default()
        .field("room", &room.room)
        .field("id", &room.id.0)
        .field("kind", &kind_of(&room))
        .optional("title", room.title)
        .stored("attributes", room.attributes.as_deref())
        .field("created_at", &format_ms(room.created_at_ms))
        .field("created_by", &room.created_by)
        .field("first_seq", &room.first_seq.0)
        .field("last_seq", &room.last_seq.0)
        .field("member_count", &room.member_count)
        .field("rev", &room.rev.0)
        .optional("join", join)
        .optional("retention", room.retention.0.map(retention))
        .optional("send", send)
        .optional("slow_ms", Some(room.posting.0.slow_ms).filter(|ms| *ms > 0))
        .optional("hide_history", room.hides_history.0.then_some(true))
        .optional("archived", room.is_archived.0.then_some(true))
        .optional("listed", room.listed.0)
        .optional("encrypted", room.is_encrypted.0.then_some(true))
        .optional("matrix_call", room.has_matrix_call.0.then_some(true))
        .optional("group_chat", is_group_chat.then_some(true))
        .optional("members_may", Some(members_may).filter(|may| !may.is_empty()))
}

/// Released programs rely on a `direct` room having one other member.
pub(crate) fn kind_of(room: &Room) -> wire::RoomKind {
    match room.is_group_chat() {
        true => wire::RoomKind::Group,
        false => kind(room.kind),
    }
}

pub(crate) fn kind(kind: RoomKind) -> wire::RoomKind {
    match kind {
        RoomKind::Public => wire::RoomKind::Public,
        RoomKind::Group => wire::RoomKind::Group,
        RoomKind::Direct => wire::RoomKind::Direct,
    }
}

pub(crate) fn user(user: User) -> Object {
    Object::default()
        .field("user", &user.user)
        .field("id", &user.id.0)
        .field("display_name", &user.display_name)
        .optional("email", user.email)
        .stored("attributes", user.attributes.as_deref())
        .field("created_at", &format_ms(user.created_at_ms))
        .field("rev", &user.rev.0)
        .field("role", &user_role(user.role.0))
        .optional("avatar", user.avatar.0)
        .optional("guest", user.guest.0.then_some(true))
        .optional("bot", user.bot.0.then_some(true))
}

pub(crate) fn user_role(role: UserRole) -> wire::UserRole {
    match role {
        UserRole::User => wire::UserRole::User,
        UserRole::Service => wire::UserRole::Service,
        UserRole::Admin => wire::UserRole::Admin,
    }
}

pub(crate) fn room_level(wants_all: bool) -> wire::NotificationLevel {
    match wants_all {
        true => wire::NotificationLevel::All,
        false => wire::NotificationLevel::Mentions,
    }
}

pub(crate) fn summary(summary: Summary) -> Object {
    room(summary.room)
        .field("role", &json::role(summary.role))
        .field("joined_seq", &summary.joined_seq.0)
        .object("last_message", summary.last_message.map(message::message))
        .field("read", &summary.unread.read.0)
        .field("unread", &summary.unread.unread)
        .field("mentions", &summary.unread.mentions)
        .field("thread_unread", &summary.unread.thread_unread)
        .field("thread_mentions", &summary.unread.thread_mentions)
        .optional("edit_mentions", std::num::NonZero::new(summary.unread.edit_mentions))
        .optional("level", summary.unread.wants_all.map(room_level))
        .optional("first_unread", summary.unread.first_unread.map(|seq| seq.0))
        .optional("marked_unread", summary.unread.marked_unread.map(|seq| seq.0))
        .optional("direct", summary.is_direct.then_some(true))
        .optional("muted", summary.unread.muted.then_some(true))
}

/// Renders a lock at the time `now_ms` of the replicated clock. That time may be behind the lock's state (if the two
/// were read at different moments) or ahead of it (while there is no leader), so durations are clamped at zero.
pub(crate) fn lock(full: FullLock, now_ms: u64) -> Object {
    let mode = match full.sharer_count {
        0 => wire::LockMode::Exclusive,
        _ => wire::LockMode::Shared,
    };
    let broken = full.broken.as_ref().map(|broken| wire::LockBroken {
        by: broken.by.clone(),
        reason: broken.reason.clone(),
        at: format_ms(broken.at_ms),
    });
    let lock = &full.lock;
    Object::default()
        .field("lock", &lock.lock)
        .field("mode", &mode)
        .list("holders", holders(&full, now_ms))
        .field("holder_count", &(full.sharer_count + u32::from(lock.holder.is_some())))
        .field("queue", &queue(&full, now_ms))
        .field("waiters", &lock.waiters)
        .field("last_token", &lock.last_token.0)
        .field("rev", &lock.rev.0)
        .optional("broken", broken)
}

/// Returns the holders and the queue of a lock, for a `lock_held` error.
pub(crate) fn held_by(full: &FullLock, now_ms: u64) -> HeldBy {
    let raw =
        |holder: Object| serde_json::from_slice::<Box<RawValue>>(&holder.finish()).expect("it was encoded as JSON");
    HeldBy {
        holders: holders(full, now_ms).map(raw).collect(),
        queue: queue(full, now_ms),
    }
}

fn holders(full: &FullLock, now_ms: u64) -> impl Iterator<Item = Object> {
    full.lock
        .holder
        .iter()
        .chain(&full.sharers)
        .map(move |holder: &LockHolder| {
            Object::default()
                .field("owner", &holder.owner)
                .field("token", &holder.token.0)
                .field("expires_in_ms", &holder.expires_ms.saturating_sub(now_ms))
                .stored("data", holder.data.as_deref())
        })
}

fn queue(full: &FullLock, now_ms: u64) -> Vec<wire::QueuedWaiter> {
    let waiter = |(waiter, mode): (&LockWaiter, &LockMode)| wire::QueuedWaiter {
        owner: waiter.owner.clone(),
        waiting_ms: now_ms.saturating_sub(waiter.asked_ms),
        mode: match mode {
            LockMode::Exclusive => wire::LockMode::Exclusive,
            LockMode::Shared => wire::LockMode::Shared,
        },
    };
    full.lock.queue.iter().zip(&full.modes).map(waiter).collect()
}

/// Returns the status of a lock that was never acquired, or whose state has been removed.
pub(crate) fn unknown_lock(lock: &str) -> wire::LockStatus {
    wire::LockStatus {
        lock: lock.to_owned(),
        mode: wire::LockMode::Exclusive,
        holders: Vec::new(),
        holder_count: 0,
        queue: Vec::new(),
        waiters: 0,
        last_token: 0,
        rev: 0,
        broken: None,
    }
}
