//! Rooms, users and locks as JSON, for lists, overviews and events.

use quorate_client::wire;
use quorate_state_machine::{
    FullLock, Join, LockHolder, LockMode, LockWaiter, Retention, Room, RoomKind, Summary, User, UserRole,
};

use crate::time::format_ms;
use crate::{json, message};

pub(crate) fn room(room: Room) -> wire::Room {
    wire::Room {
        room: room.room,
        id: room.id.0,
        kind: kind(room.kind),
        title: room.title,
        attributes: json::attributes(room.attributes),
        created_at: format_ms(room.created_at_ms),
        created_by: room.created_by,
        first_seq: room.first_seq.0,
        last_seq: room.last_seq.0,
        member_count: room.member_count,
        rev: room.rev.0,
        join: room.join.0.map(|join| match join {
            Join::Open => wire::Join::Open,
            Join::Invite => wire::Join::Invite,
        }),
        retention: room
            .retention
            .0
            .map(|Retention { age_ms, messages }| wire::Retention { age_ms, messages }),
    }
}

pub(crate) fn kind(kind: RoomKind) -> wire::RoomKind {
    match kind {
        RoomKind::Public => wire::RoomKind::Public,
        RoomKind::Group => wire::RoomKind::Group,
        RoomKind::Direct => wire::RoomKind::Direct,
    }
}

pub(crate) fn user(user: User) -> wire::User {
    wire::User {
        user: user.user,
        id: user.id.0,
        display_name: user.display_name,
        email: user.email,
        attributes: json::attributes(user.attributes),
        created_at: format_ms(user.created_at_ms),
        rev: user.rev.0,
        role: user_role(user.role.0),
        avatar: user.avatar.0,
    }
}

pub(crate) fn user_role(role: UserRole) -> wire::UserRole {
    match role {
        UserRole::User => wire::UserRole::User,
        UserRole::Service => wire::UserRole::Service,
        UserRole::Admin => wire::UserRole::Admin,
    }
}

pub(crate) fn summary(summary: Summary) -> wire::Summary {
    wire::Summary {
        room: room(summary.room),
        role: json::role(summary.role),
        joined_seq: summary.joined_seq.0,
        last_message: summary.last_message.map(message::message),
        read: summary.unread.read.0,
        unread: summary.unread.unread,
        mentions: summary.unread.mentions,
        muted: summary.unread.muted,
    }
}

/// At a time of the replicated clock. That time may be behind what the state has (an answer of another
/// moment) or ahead of it (while there is no leader): no span is negative.
pub(crate) fn lock(full: FullLock, now_ms: u64) -> wire::LockStatus {
    let holder = |holder: LockHolder| wire::LockHolder {
        owner: holder.owner,
        token: holder.token.0,
        expires_in_ms: holder.expires_ms.saturating_sub(now_ms),
        data: json::value(holder.data),
    };
    let waiter = |(waiter, mode): (LockWaiter, LockMode)| wire::QueuedWaiter {
        owner: waiter.owner,
        waiting_ms: now_ms.saturating_sub(waiter.asked_ms),
        mode: match mode {
            LockMode::Exclusive => wire::LockMode::Exclusive,
            LockMode::Shared => wire::LockMode::Shared,
        },
    };
    let lock = full.lock;
    wire::LockStatus {
        lock: lock.lock,
        mode: match full.sharer_count {
            0 => wire::LockMode::Exclusive,
            _ => wire::LockMode::Shared,
        },
        holder_count: u64::from(full.sharer_count) + u64::from(lock.holder.is_some()),
        holders: lock.holder.into_iter().chain(full.sharers).map(holder).collect(),
        queue: lock.queue.into_iter().zip(full.modes).map(waiter).collect(),
        waiters: u64::from(lock.waiters),
        last_token: lock.last_token.0,
        rev: lock.rev.0,
        broken: full.broken.map(|broken| wire::LockBroken {
            by: broken.by,
            reason: broken.reason,
            at: format_ms(broken.at_ms),
        }),
    }
}

/// A lock that was never taken, or is forgotten.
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
