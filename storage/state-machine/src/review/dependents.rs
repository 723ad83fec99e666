//! Lists what others would lose if a user were deleted. For admins.

use super::user::check_version;
use super::{Access, AccessId, AccessKind as Kind, Ending, Found, SEARCHED_ROWS_MAX, State, own, page, session_row};
use crate::accounts::grants::GrantedSessionRow;
use crate::accounts::grants::dismissal::{Given, handover};
use crate::bus::consumers::{self, QueueKind};
use crate::bus::incoming::IncomingRow;
use crate::chat::invite_links::listed;
use crate::engine::prelude::*;
use crate::entity::{Role, RoomKind, UserRole};
use crate::{names, policy};

const KINDS: [Kind; 10] = [
    Kind::Session,
    Kind::Key,
    Kind::Hook,
    Kind::Consumer,
    Kind::IncomingHook,
    Kind::InviteLink,
    Kind::Password,
    Kind::Identity,
    Kind::Role,
    Kind::Room,
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListDependents {
    pub user: String,
    pub after: Option<AccessId>,
    pub limit: u32,
}

impl TypedQuery for ListDependents {
    /// The number in the id of a password, an identity or a role is the id of its user.
    type Answer = ListPage<Access, AccessId>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let user = read.require_user(who, &self.user)?;
        PrivilegedAction::RemoveUsers.only_if(who.is_admin())?;
        check_version(read)?;
        let is_strict = policy::current(read)?.strict_grants.0;
        Ok(page(&KINDS, (self.after, self.limit), |kind, after| {
            let first = after.map_or(0, |id| id.number.saturating_add(1));
            match kind {
                Kind::Room => rooms(read, &user, first),
                // The others have ended with the role.
                _ if user.role != UserRole::Admin => Ok(Found::default()),
                Kind::Session | Kind::Key => sessions(read, user.id, kind, first),
                Kind::IncomingHook => incoming_hooks(read, user.id, after),
                _ if !is_strict => Ok(Found::default()),
                Kind::Hook => queues(read, user.id, QueueKind::Hook),
                Kind::Consumer => queues(read, user.id, QueueKind::Group),
                Kind::InviteLink => invite_links(read, user.id, first),
                _ => settings(read, user.id, kind, first),
            }
        })?)
    }
}

/// Returns the last id of a search that has read as many rows as it may.
fn reached<T>(rows: &[T], id: impl Fn(&T) -> AccessId) -> Option<AccessId> {
    rows.get(SEARCHED_ROWS_MAX - 1).map(id)
}

fn sessions<V: View + ?Sized>(read: &Reader<'_, V>, admin: UserId, kind: Kind, first: u64) -> Result<Found, Fatal> {
    let [from, to] = [first, u64::MAX]
        .map(Revision)
        .map(|began| at::GrantedSession { admin, began });
    let rows: Vec<(_, GrantedSessionRow)> = read.rows(from..to, false, SEARCHED_ROWS_MAX)?;
    let mut entries = Vec::new();
    for (key, GrantedSessionRow { user }) in &rows {
        let row = session_row(read, *user, key.began)?;
        if let Some(row) = row.filter(|row| row.terms.0.is_key == (kind == Kind::Key)) {
            let mut entry = Access::new(kind.id(key.began.0), None);
            (entry.user, entry.name) = (read.name_of(*user)?, row.device);
            entries.push(entry);
        }
    }
    let reached = reached(&rows, |(key, _)| kind.id(key.began.0));
    Ok(Found { entries, reached })
}

/// No index leads from an admin to these hooks, so the pages read all of them.
fn incoming_hooks<V: View + ?Sized>(
    read: &Reader<'_, V>,
    admin: UserId,
    after: Option<AccessId>,
) -> Result<Found, Fatal> {
    let keys = AccessId::incoming_after(after, read.space)..KeyGroup::all::<at::Incoming>().range(read.space).end;
    let with_key = |key: &[u8], row: IncomingRow| Ok((at::Incoming::decode(key)?, row));
    let rows = read.map_rows(keys, false, SEARCHED_ROWS_MAX, with_key)?;
    let (reached, mut entries) = (reached(&rows, |(key, _)| AccessId::of_incoming(*key)), Vec::new());
    let is_strict = policy::current(read)?.strict_grants.0;
    for (key, row) in rows {
        if row.grantor.0 == Some(admin) || (is_strict && row.delegation().grant().admin() == Some(admin)) {
            let user = read.name_of(row.sender)?;
            let entry = own::of_incoming(read, key, row, None)?;
            entries.extend((entry.state != State::Ended).then_some(Access { user, ..entry }));
        }
    }
    Ok(Found { entries, reached })
}

/// Finds the hooks or consumer groups that the admin has made in the name of others.
fn queues<V: View + ?Sized>(read: &Reader<'_, V>, admin: UserId, kind: QueueKind) -> Result<Found, Fatal> {
    let mut entries = Vec::new();
    for (queue, row) in consumers::all(read, kind)? {
        if let Some(user) = row.delegation().and_then(|it| it.user_through(admin)) {
            let (user, entry) = (read.name_of(user)?, own::of_queue(read, queue, &row, None)?);
            entries.extend((entry.state != State::Ended).then_some(Access { user, ..entry }));
        }
    }
    Ok(entries.into())
}

/// Finds the invite links that the admin has made in the name of others.
fn invite_links<V: View + ?Sized>(read: &Reader<'_, V>, admin: UserId, first: u64) -> Result<Found, Fatal> {
    let mut entries = Vec::new();
    for link in listed::of_everybody(read)? {
        if link.key.link.0 >= first
            && let Some(user) = link.delegation.user_through(admin)
        {
            let mut entry = own::of_link(read, &link, Ending::Link(link.key), None)?;
            (entry.user, entry.name) = (read.name_of(user)?, link.address);
            entries.extend((entry.state != State::Ended).then_some(entry));
        }
    }
    Ok(entries.into())
}

/// Finds the passwords, identities or roles that the admin has set, or an admin whose role would go with theirs.
fn settings<V: View + ?Sized>(read: &Reader<'_, V>, admin: UserId, kind: Kind, first: u64) -> Result<Found, Fatal> {
    let (rows, mut entries) = (
        handover::set_by(read, admin, UserId(first), SEARCHED_ROWS_MAX)?,
        Vec::new(),
    );
    let kind_of = |grant: &Given| match grant {
        Given::Password => Kind::Password,
        Given::Identity(_) => Kind::Identity,
        Given::Role => Kind::Role,
    };
    for (user, grants) in &rows {
        if grants.iter().any(|grant| kind_of(grant) == kind)
            && let Some(name) = read.name_of(*user)?
        {
            let mut entry = Access::new(kind.id(user.0), None);
            entry.user = Some(name);
            entries.push(entry);
        }
    }
    let reached = reached(&rows, |(user, _)| kind.id(user.0));
    Ok(Found { entries, reached })
}

/// Finds the rooms whose other members would be left without an owner.
fn rooms<V: View + ?Sized>(read: &Reader<'_, V>, user: &ResolvedUser, first: u64) -> Result<Found, Fatal> {
    let (mut rooms, mut entries) = (read.listed_rooms(user.id)?, Vec::new());
    rooms.retain(|room| room.0 >= first);
    rooms.sort();
    for &room in rooms.iter().take(SEARCHED_ROWS_MAX) {
        let is_owner = read
            .member(room, user.id, &user.name)?
            .is_some_and(|it| it.role == Role::Owner);
        if is_owner && let Some(row) = read.row(at::Room { room })? {
            let tail = read.tail(room)?;
            if row.kind != RoomKind::Direct && tail.owners == 1 && tail.members > 1 {
                let mut entry = Access::new(Kind::Room.id(room.0), None);
                entry.room = Some(row.name);
                entries.push(entry);
            }
        }
    }
    let reached = reached(&rooms, |room| Kind::Room.id(room.0));
    Ok(Found { entries, reached })
}
