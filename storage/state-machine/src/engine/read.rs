//! Typed reads of rows, used by both apply and query.

use std::cell::Cell;
use std::ops::Range;

use super::assistant::Assistant;
use super::rights::Rights;
use crate::engine::rejection::{Fatal, Stop};
use crate::engine::rows::{
    MemberRow, PlainRow, RoomNameRow, RoomRow, RoomTailRow, Row, SystemRow, UserRoomRow, UserRow, VersionRow,
};
use crate::engine::version::VERSION_FIRST;
use crate::engine::view::{Pair, View};
use crate::entity::UserRole;
use crate::ids::{Revision, RoomId, SpaceId, TokenHash, UserId};
use crate::lists::keys::{KeyGroup, RowKey, at};
use crate::lists::refusals::Refusal;
use crate::names;

/// Reads the rows of one space.
pub(crate) struct Reader<'a, V: View + ?Sized> {
    pub(crate) view: &'a V,
    pub(crate) space: SpaceId,
}

/// The authenticated caller: an existing user, or root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AuthenticatedCaller {
    pub(crate) id: UserId,
    pub(crate) name: String,
    /// The session of the request, if the caller used a session token.
    pub(crate) session: Option<(TokenHash, Revision)>,
    pub(crate) role: UserRole,
    pub(crate) is_guest: bool,
    /// Whether this is an admin whom the Matrix API treats as a plain user.
    pub(crate) is_matrix_admin: bool,
    /// Whether the session belongs to an app, which may only chat: see `lists/commands/apps.rs`.
    pub(crate) is_app: bool,
    /// Set if the app is an assistant, which may do still less.
    pub(crate) assistant: Option<Box<Assistant>>,
    /// What the policy allows the caller.
    pub(crate) rights: Rights,
    /// The time of the request, on the replicated clock.
    pub(crate) now_ms: u64,
    /// Set if the caller got access to a room only by being an admin. The audit records this.
    pub(crate) used_admin_access: Cell<bool>,
}

/// A user, found by a current or former name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ResolvedUser {
    pub(crate) id: UserId,
    /// The user's current name, under which rooms list their members.
    pub(crate) name: String,
    pub(crate) role: UserRole,
    pub(crate) is_guest: bool,
    pub(crate) is_suspended: bool,
}

impl ResolvedUser {
    pub(crate) fn of(id: UserId, row: UserRow) -> Self {
        Self {
            id,
            name: row.name,
            role: row.role.0,
            is_guest: row.is_guest.0,
            is_suspended: row.is_suspended.0,
        }
    }
}

impl AuthenticatedCaller {
    /// Creates a caller without a session, whom the policy does not restrict.
    pub(crate) fn new(id: UserId, name: String) -> Self {
        Self {
            id,
            name,
            session: None,
            role: UserRole::User,
            is_guest: false,
            is_matrix_admin: false,
            is_app: false,
            assistant: None,
            rights: Rights::ALL,
            now_ms: 0,
            used_admin_access: Cell::new(false),
        }
    }

    /// Returns whether the caller is root: the built-in administrator, or a node acting on its own. Users with the
    /// admin role do not count, because they may not send the commands that only nodes propose.
    pub(crate) fn is_root(&self) -> bool {
        self.id == UserId::ROOT
    }

    /// Returns whether the caller is root or an admin.
    pub(crate) fn is_admin(&self) -> bool {
        self.is_root() || self.role == UserRole::Admin
    }

    /// Returns whether the caller may use the bus (the APIs for services). Root, admins and services may.
    pub(crate) fn may_use_bus(&self) -> bool {
        self.is_admin() || self.role == UserRole::Service
    }

    /// Returns whether the caller is limited to a share of what all callers use together. A caller that may name a user
    /// without a session is trusted like root.
    pub(crate) fn has_share(&self) -> bool {
        self.session.is_some() && !self.may_use_bus() && !self.is_matrix_admin
    }

    pub(crate) fn check_bus(&self) -> Result<(), Stop> {
        match self.may_use_bus() {
            true => Ok(()),
            false => Err(Refusal::BusForbidden.into()),
        }
    }
}

impl<V: View + ?Sized> Reader<'_, V> {
    pub(crate) fn row<'k, K: RowKey<'k, Row: PlainRow>>(&self, key: K) -> Result<Option<K::Row>, Fatal> {
        let mut row = None;
        self.view.look(&key.encode(self.space), &mut |value| {
            row = Some(K::Row::from_bytes(value)?);
            Ok(())
        })?;
        Ok(row)
    }

    /// Reads a row that must exist because another row refers to it. A missing row means that the state is corrupt.
    pub(crate) fn require<'k, K: RowKey<'k, Row: PlainRow>>(&self, key: K) -> Result<K::Row, Fatal> {
        self.row(key)?
            .ok_or_else(|| Fatal::Corrupt(format!("the database row {key:?} is missing")))
    }

    /// Returns the group's first key and its value, or `None` if the group is empty.
    pub(crate) fn first(&self, group: &KeyGroup) -> Result<Option<Pair>, Fatal> {
        Ok(self.pairs(group, 1)?.pop())
    }

    /// Returns the group's first `limit` keys with their values.
    pub(crate) fn pairs(&self, group: &KeyGroup, limit: usize) -> Result<Vec<Pair>, Fatal> {
        let range = group.range(self.space);
        self.view.scan(&range.start, &range.end, false, limit)
    }

    /// Returns up to `limit` rows whose keys are in the range, starting from its end if `reverse`.
    pub(crate) fn rows<K: for<'k> RowKey<'k, Row = R>, R: PlainRow>(
        &self,
        keys: Range<K>,
        reverse: bool,
        limit: usize,
    ) -> Result<Vec<(K, R)>, Fatal> {
        let keys = keys.start.encode(self.space)..keys.end.encode(self.space);
        self.map_rows(keys, reverse, limit, |key, row| Ok((K::decode(key)?, row)))
    }

    /// Like [`Self::rows`], for a range of encoded keys. `item` gets each encoded key with its row.
    pub(crate) fn map_rows<R: PlainRow, T>(
        &self,
        keys: Range<Vec<u8>>,
        reverse: bool,
        limit: usize,
        item: impl Fn(&[u8], R) -> Result<T, Fatal>,
    ) -> Result<Vec<T>, Fatal> {
        let mut items = Vec::new();
        if !keys.is_empty() && limit > 0 {
            self.view
                .visit(&keys.start, &keys.end, reverse, limit, &mut |key, value| {
                    items.push(item(key, R::from_bytes(value)?)?);
                    Ok(())
                })?;
        }
        Ok(items)
    }

    /// Like [`Self::map_rows`], for the first rows of a group.
    pub(crate) fn map_group<R: PlainRow, T>(
        &self,
        group: &KeyGroup,
        limit: usize,
        item: impl Fn(&[u8], R) -> Result<T, Fatal>,
    ) -> Result<Vec<T>, Fatal> {
        self.map_rows(group.range(self.space), false, limit, item)
    }

    pub(crate) fn system(&self) -> Result<SystemRow, Fatal> {
        Ok(self.row(at::System {})?.unwrap_or_default())
    }

    /// Returns the cluster version (see [`crate::engine::version`]).
    pub(crate) fn version(&self) -> Result<u32, Fatal> {
        let row: Option<VersionRow> = self.row(at::Version {})?;
        Ok(row.map_or(VERSION_FIRST, |row| row.version))
    }

    /// Finds a user by their current name or a former one.
    pub(crate) fn user_named(&self, name: &str) -> Result<Option<ResolvedUser>, Fatal> {
        Ok(self.find_user(name)?.map(|(user, _)| user))
    }

    /// Like [`Self::user_named`], but `None` also for a user who is being deleted.
    pub(crate) fn active_user(&self, name: &str) -> Result<Option<ResolvedUser>, Fatal> {
        let found = self.find_user(name)?;
        Ok(found.and_then(|(user, is_deleting)| (!is_deleting).then_some(user)))
    }

    /// Like [`Self::user_named`], and also returns whether the user is being deleted.
    fn find_user(&self, name: &str) -> Result<Option<(ResolvedUser, bool)>, Fatal> {
        let Some(row) = self.row(at::UserName { name })? else {
            return Ok(None);
        };
        let id = row.user;
        if row.former.0 {
            let user = self.user(id)?;
            let is_deleting = user.is_deleting.0;
            return Ok(Some((ResolvedUser::of(id, user), is_deleting)));
        }
        let user = ResolvedUser {
            id,
            name: name.to_owned(),
            role: row.role.0,
            is_guest: row.is_guest.0,
            is_suspended: row.is_suspended.0,
        };
        Ok(Some((user, row.is_deleting.0)))
    }

    pub(crate) fn user(&self, user: UserId) -> Result<UserRow, Fatal> {
        self.require(at::User { user })
    }

    /// Returns the current name of a user or of root. `None` if the user was deleted.
    pub(crate) fn name_of(&self, user: UserId) -> Result<Option<String>, Fatal> {
        Ok(match user {
            UserId::ROOT => Some(names::ROOT.to_owned()),
            user => self.row(at::User { user })?.map(|row| row.name),
        })
    }

    pub(crate) fn room_named(&self, name: &str) -> Result<Option<RoomNameRow>, Fatal> {
        self.row(at::RoomName { name })
    }

    pub(crate) fn room(&self, room: RoomId) -> Result<RoomRow, Fatal> {
        self.require(at::Room { room })
    }

    /// Code that has only a room's id must ask this first, because the contents of a deleted room are retained.
    pub(crate) fn has_room(&self, room: RoomId) -> Result<bool, Fatal> {
        self.view.look(&at::Room { room }.encode(self.space), &mut |_| Ok(()))
    }

    pub(crate) fn tail(&self, room: RoomId) -> Result<RoomTailRow, Fatal> {
        self.require(at::RoomTail { room })
    }

    /// Returns the user's rooms, except the hidden ones.
    pub(crate) fn listed_rooms(&self, user: UserId) -> Result<Vec<RoomId>, Fatal> {
        let (Range { start, end }, mut rooms) = (KeyGroup::of::<at::UserRoom>(user).range(self.space), Vec::new());
        self.view.visit(&start, &end, false, usize::MAX, &mut |_, value| {
            rooms.extend(UserRoomRow::listed_room(value)?);
            Ok(())
        })?;
        Ok(rooms)
    }

    /// Returns the user's membership. Ignores a row left behind by an earlier user with the same name.
    pub(crate) fn member(&self, room: RoomId, user: UserId, name: &str) -> Result<Option<MemberRow>, Fatal> {
        let row: Option<MemberRow> = self.row(at::Member { room, user: name })?;
        match row.filter(|row| row.user == user) {
            None => Ok(self.unmoved_member(room, user)?.map(|(_, row)| row)),
            found => Ok(found),
        }
    }

    /// Like [`Self::member`], but `None` also if the member has hidden the room.
    pub(crate) fn following_member(&self, room: RoomId, user: UserId, name: &str) -> Result<Option<MemberRow>, Fatal> {
        Ok(self.member(room, user, name)?.filter(|row| !row.is_hidden.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::codec::Since;
    use crate::engine::memory::Memory;
    use crate::engine::view::Change;
    use crate::entity::Role;
    use crate::ids::{Revision, Seq};

    /// A new user who takes a deleted user's name does not inherit a leftover membership row.
    #[test]
    fn a_membership_belongs_to_an_id() {
        let (room, space) = (RoomId(1), SpaceId::MAIN);
        let row = MemberRow {
            user: UserId(1),
            role: Role::Owner,
            joined_at_ms: 0,
            joined_seq: Seq(0),
            rev: Revision(1),
            muted: Since(false),
            joined_rev: Since(Revision(0)),
            read: Since(Seq(0)),
            read_count: Since(0),
            delivered: Since(Seq(0)),
            receipt_rev: Since(Revision(0)),
            is_hidden: Since(false),
            first_joined_rev: Since(None),
            marked_unread: Since(None),
            scheduled_count: Since(0),
            scheduled_bits: Since(0),
            wants_all: Since(None),
            level_rev: Since(Revision(0)),
            has_edit_mentions: Since(false),
            hidden_by: Since(None),
        };
        let mut memory = Memory::new();
        let key = at::Member { room, user: "a" }.encode(space);
        memory.write(vec![Change::Put {
            key,
            value: row.to_bytes(),
        }]);
        let read = Reader { view: &memory, space };
        assert_eq!(read.member(room, UserId(1), "a").unwrap(), Some(row));
        assert_eq!(read.member(room, UserId(2), "a").unwrap(), None);
    }
}
