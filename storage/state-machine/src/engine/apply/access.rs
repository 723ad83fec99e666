//! Permission checks. Root and admins pass every check. Users may read each other's profiles, but may change or delete
//! only their own. Only admins and root create users. In a room:
//!
//! | | owner | moderator | member | non-member |
//! |---|---|---|---|---|
//! | read, send | yes | yes | yes | in a public room |
//! | change title and attributes | yes | yes | no | no |
//! | delete the room | yes | no | no | no |
//! | add or invite a member | yes | yes | no | only themselves, if the room is open or they are invited |
//! | change a role, or add a member with a role | yes | no | only to lower their own | no |
//! | remove a member | yes | plain members | only themselves | no |
//! | ban non-members and plain members | yes | yes | no | no |
//! | edit a message | their own | their own | their own | their own, in a public room |
//! | mention the whole room | yes | yes | no | no |
//! | redact a message | yes | yes | their own | their own, in a public room |
//!
//! In a direct room, each member may redact only their own messages. A member whom the other has blocked may change
//! nothing, but may still hide the room.

use crate::accounts::blocks;
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::refusal::{Refusal, RoomAction};
use crate::engine::rejection::Stop;
use crate::engine::rows::RoomNameRow;
use crate::engine::version::DIRECT_ROOM_RIGHTS;
use crate::engine::view::View;
use crate::entity::{Role, RoomKind};
use crate::moderation::bans;

/// The caller's rights in one room.
pub(crate) struct RoomAccess<'a> {
    name: &'a str,
    /// Whether the caller may read and write without being a member.
    is_public: bool,
    /// `None` for a non-member. Root and admins count as owners.
    role: Option<Role>,
    /// Whether the caller may join without an invitation.
    is_open: bool,
    /// Whether the caller has no rights over what others have written, whatever their role.
    is_peer: bool,
    /// The other member of a direct room, if that member has blocked the caller.
    blocked_by: Option<String>,
}

impl<'a> RoomAccess<'a> {
    pub(crate) fn of<V: View + ?Sized>(
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        name: &'a str,
        room: &RoomNameRow,
    ) -> Result<Self, Stop> {
        bans::check(read, who, name, room)?;
        let role = read.role(who, room.room)?;
        let is_peer =
            room.kind == RoomKind::Direct && role.is_some() && !who.is_admin() && read.version()? >= DIRECT_ROOM_RIGHTS;
        Ok(Self {
            name,
            is_public: room.kind == RoomKind::Public && who.rights.public_rooms,
            role,
            is_peer,
            blocked_by: if is_peer {
                blocks::blocker_in(read, who, room)?
            } else {
                None
            },
            is_open: room.is_open() && who.rights.public_rooms,
        })
    }

    pub(crate) fn check_update(&self) -> Result<(), Stop> {
        self.check(self.is_moderator(), RoomAction::Change)
    }

    /// Checks that the caller may change the room's join rule and retention.
    pub(crate) fn check_settings(&self) -> Result<(), Stop> {
        self.check(self.role == Some(Role::Owner), RoomAction::Settings)
    }

    pub(crate) fn check_delete(&self) -> Result<(), Stop> {
        self.check(self.role == Some(Role::Owner), RoomAction::Delete)
    }

    /// Checks that the caller may give the role `wanted` to a user whose current role is `now`.
    pub(crate) fn check_set_role(
        &self,
        is_self: bool,
        now: Option<Role>,
        wanted: Role,
        is_invited: bool,
    ) -> Result<(), Stop> {
        // Setting one's own role to what it is changes nothing, so even a blocked member may do it.
        if is_self && now == Some(wanted) {
            return Ok(());
        }
        let allowed = match (self.role, now) {
            (Some(Role::Owner), _) => true,
            // Members may lower their own role.
            (Some(_), Some(now)) if is_self => wanted.rank() <= now.rank(),
            (Some(Role::Moderator), None | Some(Role::Member)) => wanted == Role::Member,
            (None, None) if is_self => (self.is_open || is_invited) && wanted == Role::Member,
            _ => false,
        };
        self.check(allowed, RoomAction::Members)
    }

    /// Checks that the caller may remove a member whose role is `now`.
    pub(crate) fn check_remove(&self, is_self: bool, now: Role) -> Result<(), Stop> {
        let allowed = match self.role {
            Some(_) if is_self => return Ok(()),
            Some(Role::Owner) => true,
            Some(Role::Moderator) => now == Role::Member,
            _ => false,
        };
        self.check(allowed, RoomAction::Members)
    }

    /// Checks that the caller may ban a user whose role is `now`.
    pub(crate) fn check_ban(&self, now: Option<Role>) -> Result<(), Stop> {
        let is_plain = matches!(now, None | Some(Role::Member));
        self.check(self.is_moderator() && is_plain, RoomAction::Ban)
    }

    /// Checks that the caller may edit a message. `own` is true if the caller is the sender, an admin or root. Room
    /// owners and moderators cannot edit other users' messages.
    pub(crate) fn check_edit(&self, own: bool) -> Result<(), Stop> {
        self.check(own && self.can_read_and_write(), RoomAction::Edit)
    }

    /// Checks that the caller may redact a message. `own` is true if the caller is the sender.
    pub(crate) fn check_redact(&self, own: bool) -> Result<(), Stop> {
        let action = if self.is_peer {
            RoomAction::RedactInDirect
        } else {
            RoomAction::Redact
        };
        self.check(self.may_remove(own), action)
    }

    /// Checks that the caller may remove a reaction. `own` is true if it is the caller's.
    pub(crate) fn check_remove_reaction(&self, own: bool) -> Result<(), Stop> {
        self.check(self.may_remove(own), RoomAction::RemoveReaction)
    }

    fn may_remove(&self, own: bool) -> bool {
        (self.is_moderator() && !self.is_peer) || (own && self.can_read_and_write())
    }

    pub(crate) fn check_reports(&self) -> Result<(), Stop> {
        self.check(self.is_moderator() && !self.is_peer, RoomAction::Reports)
    }

    pub(crate) fn check_list_invited(&self) -> Result<(), Stop> {
        self.check(self.is_moderator(), RoomAction::ListInvited)
    }

    /// Checks that the caller may mention the whole room.
    pub(crate) fn check_mention_room(&self) -> Result<(), Stop> {
        self.check(self.is_moderator(), RoomAction::MentionRoom)
    }

    fn is_moderator(&self) -> bool {
        self.role.is_some_and(|role| role.rank() >= Role::Moderator.rank())
    }

    /// Returns whether the caller may read the room and write to it.
    fn can_read_and_write(&self) -> bool {
        self.is_public || self.role.is_some()
    }

    /// Refuses unless `allowed`. A non-member of a private room gets `NotAMember`, and other callers get `NotAllowed`.
    fn check(&self, allowed: bool, rule: RoomAction) -> Result<(), Stop> {
        let room = || self.name.to_owned();
        if let Some(user) = &self.blocked_by {
            Err(Refusal::Blocked { user: user.clone() }.into())
        } else if allowed {
            Ok(())
        } else if self.role.is_none() && !self.is_public {
            Err(Refusal::NotAMember { room: room() }.into())
        } else {
            Err(Refusal::NotAllowed { rule, room: room() }.into())
        }
    }
}
