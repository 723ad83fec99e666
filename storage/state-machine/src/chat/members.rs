//! The members of a room and their roles. A direct room's members are fixed, and a room that has an owner must keep at
//! least one, unless it is a Matrix room. A command that would break either rule is refused as a conflict.

pub(crate) mod renames;

use crate::access::bans;
use crate::access::roles::RoomAccess;
use crate::access::rooms::{may_join_restricted, visible_target};
use crate::accounts::blocks;
use crate::accounts::retained::is_retained;
use crate::chat::history::hidden;
use crate::chat::push::alerts;
use crate::chat::{hiding, invitations, posting};
use crate::engine::apply::Joined;
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::engine::version::WRITE_GATE;
use crate::engine::version::{DIRECT_ROOM_RIGHTS, MATRIX_SUCCESSORS, MODERATION, SANCTIONS, VERSION_FIRST};
use crate::entity::{Member, Role, RoomKind};
use crate::limits::MEMBERSHIPS_ENDED_MAX;
use crate::lists::refusals::restrictions::Restriction;
use crate::names;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutMember {
    pub room: String,
    pub user: String,
    /// If `None`, a new member gets the role of their invitation or else `member`, and an existing member keeps theirs.
    pub role: Option<Role>,
}

impl Rules for PutMember {
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::PutMember)
            .room(&self.room)
            .user(&self.user)
            .with(self.role.map(AuditDetail::RoomRole))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        names::check("user", &self.user)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Joined>, Stop> {
        put(context, self)
    }
}

impl Idempotent for PutMember {
    fn to_record(
        Joined {
            member,
            created,
            invited,
        }: &Joined,
        _now_ms: u64,
    ) -> StoredResult {
        if invited.0 {
            return StoredResult::Changed;
        }
        StoredResult::Member {
            role: member.role,
            joined_at_ms: member.joined_at_ms,
            joined_seq: member.joined_seq,
            rev: member.rev,
            created: *created,
        }
    }

    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Joined, Stop> {
        if kept == StoredResult::Changed {
            let keeps_role = now.read().version()? >= SANCTIONS;
            return Ok(only_invited(self.user.clone(), self.role.filter(|_| keeps_role)));
        }
        let StoredResult::Member {
            role,
            joined_at_ms,
            joined_seq,
            rev,
            created,
        } = kept
        else {
            return Err(Refusal::KeyUsed.into());
        };
        let called = now.read().visible_user(now.who, &self.user)?;
        let member = Member {
            user: called.map_or_else(|| self.user.clone(), |user| user.name),
            role,
            joined_at_ms,
            joined_seq,
            rev,
        };
        Ok(Joined {
            member,
            created,
            invited: Since(false),
        })
    }
}

/// Removes a member. A member of a direct room who removes themselves only hides the room.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RemoveMember {
    pub room: String,
    pub user: String,
}

impl Rules for RemoveMember {
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Allowed)
        .frees_space()
        .in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::RemoveMember).room(&self.room).user(&self.user)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        names::check("user", &self.user)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        remove(context, &self.room, &self.user)
    }
}

/// Turns the caller's notifications from a room off or on.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct MuteRoom {
    pub room: String,
    pub muted: bool,
}

impl Rules for MuteRoom {
    const PROPERTIES: Properties = Properties::new(MODERATION, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let read = context.read();
        let found = read.require_room(&context.caller, &self.room)?;
        bans::check(&read, &context.caller, &self.room, &found)?;
        let room = found.room;
        let (user, name) = (context.caller.id, context.caller.name.clone());
        let Some(member) = read.member(room, user, &name)? else {
            return Err(Refusal::NotAMember { room: self.room }.into());
        };
        context.check_conditions(Some(member.rev))?;
        if member.muted.0 != self.muted {
            let muted = Since(self.muted);
            context.update_member(room, &name, &MemberRow { muted, ..member })?;
            let mut tail = context.read().tail(room)?;
            tail.feed_rev = Since(context.rev);
            context.put(at::RoomTail { room }, &tail);
            context.touch(Touched::Receipt { room, user });
        }
        Ok(Applied::new(Changed))
    }
}

/// Checks that the caller may send a typing indicator to a room, which takes the same right as sending a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckTyping {
    pub room: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Typist {
    pub room: RoomId,
    pub user: String,
    /// The number of members in the room.
    pub members: u64,
}

impl TypedQuery for CheckTyping {
    type Answer = Typist;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Typist, Stop> {
        let found = read.accessible_room(who, &self.room)?;
        posting::check_message(read, who, &found)?;
        let room = found.room;
        Ok(Typist {
            room,
            user: who.name.clone(),
            members: read.tail(room)?.members,
        })
    }
}

/// Lists the members of a room, ordered by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListMembers {
    pub room: String,
    pub after: Option<String>,
    pub limit: u32,
}

impl TypedQuery for ListMembers {
    type Answer = ListPage<Member>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        is_long(self.limit)
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<ListPage<Member>, Stop> {
        let found = read.accessible_room(who, &self.room)?;
        let room = found.room;
        Ok(read.member_page(room, self.after.as_deref(), self.limit, |name, row| row.entity(name))?)
    }
}

// ---- Helpers ----

/// Returns the room and the user of a command that may change their membership. If that membership is on its way back
/// after a deletion, it returns first.
pub(crate) fn find_target<V: View>(
    context: &mut Context<'_, V>,
    room: &str,
    user: &str,
) -> Result<(RoomNameRow, ResolvedUser), Stop> {
    let found = context.read().require_room(&context.caller, room)?;
    let named = visible_target(&context.read(), &context.caller, found.room, user)?;
    let named = named.ok_or_else(|| Refusal::NoUser { user: user.to_owned() })?;
    context.announce(Change::BeforeMemberRead((found.room, room), named.id))?;
    renames::catch_up(context, found.room, &named.name)?;
    Ok((found, named))
}

fn put<V: View>(context: &mut Context<'_, V>, command: PutMember) -> Result<Applied<Joined>, Stop> {
    let PutMember {
        room: room_name,
        user,
        role,
    } = command;
    let room_name = room_name.as_str();
    let (mut found, named) = find_target(context, room_name, &user)?;
    hiding::show_as_added(context, (room_name, &found), &named)?;
    let (read, room) = (context.read(), found.room);
    let (id, user) = (named.id, named.name.clone());
    let now = read.member(room, id, &user)?;
    let now_role = now.map(|member| member.role);
    let access = RoomAccess::of(&read, &context.caller, room_name, &found)?.about(&read, &named)?;
    let has_invitation = now.is_none() && read.row(at::Invitation { room, user: id })?.is_some();
    let is_invited = has_invitation && invitations::admits(&read, room, id)?;
    let is_self = context.caller.id == id;
    // A plain member does not take away the role that somebody else has offered.
    let role = role.filter(|role| !(has_invitation && access.adds_as_member() && *role == Role::Member));
    // The role of an invitation needs the right of the inviter, and not that of the caller.
    let offered = match is_invited {
        true => invitations::offered_role(context, (room_name, &found), &named)?,
        false => None,
    };
    let offered = offered.filter(|offered| role.is_none_or(|role| is_self && role == *offered));
    let first_role = access.first_role();
    let wanted = role.filter(|_| offered.is_none()).or(now_role).unwrap_or(first_role);
    let is_admitted = is_invited || (is_self && may_join_restricted(&read, &context.caller, &found)?);
    access.check_set_role(is_self, now_role, wanted, is_admitted)?;
    let added = (now.is_none() && !is_self).then_some(&named);
    if let Some(added) = added {
        blocks::check(&read, &context.caller, added)?;
    }
    context.check_conditions(now.map(|member| member.rev))?;
    if let Some(added) = added {
        bans::check_target(context, room_name, &found, added)?;
    }

    if let Some(now) = now
        && now.role == wanted
    {
        if is_self && now.is_hidden.0 {
            hiding::set_hidden(context, room_name, &user, false)?;
        }
        return Ok(Applied::new(Joined {
            member: now.entity(user),
            created: false,
            invited: Since(false),
        }));
    }
    if found.kind == RoomKind::Direct {
        return Err(fixed_members(room_name).into());
    }
    Restriction::GuestRole.unless(!named.is_guest || wanted == Role::Member)?;
    // Matrix has no way to make somebody a member without their consent.
    let needs_consent = found.is_matrix.0 && !context.caller.is_admin() && context.version >= WRITE_GATE;
    if added.is_some() && (needs_consent || !context.caller.rights.add_members) {
        if !has_invitation {
            invitations::create(context, (room, room_name.to_owned()), id)?;
        } else if !is_invited {
            invitations::replace(context, (room, room_name.to_owned()), id)?;
        } else {
            invitations::repeat(context, (room, room_name), id)?;
        }
        if role.is_some() {
            let key = at::Invitation { room, user: id };
            invitations::offer_role(context, key, role.filter(|role| *role != first_role))?;
        }
        let role = role.filter(|_| context.version >= SANCTIONS);
        return Ok(Applied::new(only_invited(user, role)));
    }
    let wanted = offered.unwrap_or(wanted);
    let mut tail = read.tail(room)?;
    if now_role == Some(Role::Owner) {
        tail.owners -= 1;
        if tail.owners == 0 && !found.is_matrix.0 {
            return Err(last_owner(room_name, &user).into());
        }
    }
    if wanted == Role::Owner {
        tail.owners += 1;
    }
    let member = match now {
        Some(now) => MemberRow {
            role: wanted,
            rev: context.rev,
            ..now
        },
        None => {
            let is_hidden = Since(added.is_some() && hides_added_room(context, room, id)?);
            if is_hidden.0 {
                found.has_hidden = is_hidden;
                context.put(at::RoomName { name: room_name }, &found);
            }
            count_new(context, room_name, found, &mut tail);
            context.put(
                at::UserRoom {
                    user: id,
                    room: room_name,
                },
                &UserRoomRow { room, is_hidden },
            );
            hidden::begin_stay(context, &found, id)?;
            let mut member = new_member_row(context, id, wanted, &tail);
            if is_hidden.0 {
                hiding::begin_hidden(context, room, &mut member)?;
            }
            member
        }
    };
    tail.rev = context.rev;
    context.put(at::Member { room, user: &user }, &member);
    context.put(at::RoomTail { room }, &tail);
    context.emit_and_record(
        room,
        EventBody::Member {
            user: user.clone(),
            role: Some(wanted),
        },
    )?;
    if now.is_none() && !member.is_hidden.0 {
        context.touch(Touched::Joined { room, user: id });
        alerts::raise_added(context, id, room)?;
    }
    if has_invitation {
        invitations::delete(context, (room, room_name), id)?;
    }
    context.announce(Change::MemberChanged(room, id))?;
    Ok(Applied::new(Joined {
        member: member.entity(user),
        created: now.is_none(),
        invited: Since(false),
    }))
}

/// Returns whether the room begins hidden for a user whom the caller adds. One who sees an invitation knows it already.
fn hides_added_room<V: View>(context: &Context<'_, V>, room: RoomId, user: UserId) -> Result<bool, Fatal> {
    let read = context.read();
    Ok(blocks::hides_rooms_of(&read, context.caller.id, user)?
        && (!invitations::admits(&read, room, user)? || invitations::is_hidden(&read, room, user)?))
}

/// Counts a member who joins or comes back. A third one ends a Matrix direct chat.
pub(crate) fn count_new<V: View>(
    context: &mut Context<'_, V>,
    name: &str,
    mut found: RoomNameRow,
    tail: &mut RoomTailRow,
) {
    tail.members += 1;
    if found.is_direct_chat.0 && tail.members > 2 {
        found.is_direct_chat.0 = false;
        context.put(at::RoomName { name }, &found);
    }
}

fn only_invited(user: String, role: Option<Role>) -> Joined {
    let member = Member {
        user,
        role: role.unwrap_or(Role::Member),
        joined_at_ms: 0,
        joined_seq: Seq(0),
        rev: Revision(0),
    };
    Joined {
        member,
        created: false,
        invited: Since(true),
    }
}

/// Returns the row of a new member, for whom all earlier messages count as read.
pub(crate) fn new_member_row<V: View>(
    context: &Context<'_, V>,
    user: UserId,
    role: Role,
    tail: &RoomTailRow,
) -> MemberRow {
    MemberRow {
        user,
        role,
        joined_at_ms: context.wall_ms,
        joined_seq: tail.last_seq,
        rev: context.rev,
        muted: Since(false),
        joined_rev: context.since(context.rev),
        read: context.since(tail.last_seq),
        read_count: tail.count,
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
    }
}

fn remove<V: View>(context: &mut Context<'_, V>, room_name: &str, user: &str) -> Result<Applied<Deleted>, Stop> {
    let (found, named) = find_target(context, room_name, user)?;
    let (read, room) = (context.read(), found.room);
    let (id, user) = (named.id, named.name.as_str());
    let is_self = context.caller.id == id;
    let Some(member) = read.member(room, id, user)? else {
        let (user, room) = (user.to_owned(), room_name.to_owned());
        let refusal = Refusal::NotInRoom { user, room };
        return Err(match is_self {
            true => refusal.into(),
            false => read.refuse_about_contents(&context.caller, room_name, &found, refusal),
        });
    };
    let access = RoomAccess::of(&read, &context.caller, room_name, &found)?.about(&read, &named)?;
    access.check_remove(is_self, member.role)?;
    context.check_conditions(Some(member.rev))?;
    if found.kind == RoomKind::Direct {
        if !is_self || context.version < DIRECT_ROOM_RIGHTS {
            return Err(fixed_members(room_name).into());
        }
        hiding::set_hidden(context, room_name, user, true)?;
        return Ok(Applied::new(Deleted));
    }
    end_membership(context, room, room_name, user, found.is_matrix.0)?;
    context.announce(Change::MemberRemoved(room, id))?;
    context.delete(at::UserRoom {
        user: id,
        room: room_name,
    });
    context.emit_and_record(
        room,
        EventBody::Member {
            user: user.to_owned(),
            role: None,
        },
    )?;
    tell_of_end(context, (room, room_name), &member)?;
    Ok(Applied::new(Deleted))
}

/// Tells a user that their membership has ended, unless they never knew of it.
pub(crate) fn tell_of_end<V: View>(
    context: &mut Context<'_, V>,
    (room, room_name): (RoomId, &str),
    member: &MemberRow,
) -> Result<(), Fatal> {
    let user = member.user;
    if member.is_known() {
        let left = PrivateEvent::Left {
            room: room_name.to_owned(),
        };
        private_events::record(context, user, left)?;
        context.touch(Touched::Left { room, user });
    }
    Ok(())
}

/// Ends a membership. The calling code must update the user's index of rooms and emit the event. Refuses to remove the
/// last owner unless `may_be_last` is set.
pub(crate) fn end_membership<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    room_name: &str,
    user: &str,
    may_be_last: bool,
) -> Result<(), Stop> {
    let read = context.read();
    let member: MemberRow = read.require(at::Member { room, user })?;
    let mut tail = read.tail(room)?;
    if member.role == Role::Owner {
        tail.owners -= 1;
        if tail.owners == 0 && !may_be_last {
            return Err(last_owner(room_name, user).into());
        }
    }
    tail.members -= 1;
    tail.rev = context.rev;
    context.put(at::RoomTail { room }, &tail);
    context.delete(at::Member { room, user });
    hidden::end_stay(context, room, member.user)?;
    if !is_retained(&context.read(), member.user)? {
        delete_mentions(context, room, member.user)?;
        delete_thread_positions(context, room, member.user)?;
    }
    Ok(context.announce(Change::MemberChanged(room, member.user))?)
}

pub(crate) fn delete_mentions<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    context.delete_if_any(&KeyGroup::of::<at::EditMention>((room, user)))?;
    context.delete_if_any(&KeyGroup::of::<at::ReadMention>((room, user)))?;
    context.delete_if_any(&KeyGroup::of::<at::Mention>((room, user)))?;
    context.delete_if_any(&KeyGroup::of::<at::ThreadMention>((room, user)))
}

/// Deletes what a former member follows in a room, and how far the member has read its threads.
pub(crate) fn delete_thread_positions<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
) -> Result<(), Fatal> {
    if context.read().row(at::Listener { room, user })?.is_some() {
        context.delete(at::Listener { room, user });
    }
    context.delete_if_any(&KeyGroup::of::<at::Follow>((room, user)))?;
    context.delete_if_any(&KeyGroup::of::<at::ThreadRead>((room, user)))
}

/// Returns whether the room gets a new owner when it loses its last one without that owner's choice.
pub(crate) fn gets_new_owner(version: u32, found: &RoomNameRow) -> bool {
    match found.is_matrix.0 {
        true => version >= MATRIX_SUCCESSORS && !found.is_direct(),
        false => found.kind != RoomKind::Direct,
    }
}

/// Calls [`appoint_owner`] if `leaving` is the room's last owner.
pub(crate) fn replace_last_owner<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    leaving: &str,
) -> Result<usize, Fatal> {
    let read = context.read();
    let tail = read.tail(room)?;
    if tail.owners > 1 || read.require(at::Member { room, user: leaving })?.role != Role::Owner {
        return Ok(0);
    }
    appoint_owner(context, room, Some(leaving))
}

/// Makes the longest-standing member an owner, guests and `leaving` aside. In a Matrix room, moderators come first. Only
/// the first [`MEMBERSHIPS_ENDED_MAX`] members by name are considered. Returns how many members it has read.
pub(crate) fn appoint_owner<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    leaving: Option<&str>,
) -> Result<usize, Fatal> {
    let read = context.read();
    let rows = read.pairs(&KeyGroup::of::<at::Member>(room), MEMBERSHIPS_ENDED_MAX)?;
    let decoded = rows
        .iter()
        .map(|(key, value)| Ok((at::Member::decode(key)?.user, MemberRow::from_bytes(value)?)));
    let mut members: Vec<(&str, MemberRow)> = decoded.collect::<Result<_, Fatal>>()?;
    members.sort_by_key(|(_, row)| (row.member_since(), row.joined_at_ms, row.user));
    if read.row(at::MatrixRoom { room })?.is_some_and(|row| !row.is_native) {
        members.sort_by_key(|(_, row)| row.role == Role::Member);
    }
    let mut successor = None;
    for (name, _) in members {
        if Some(name) != leaving && read.active_user(name)?.is_some_and(|user| !user.is_guest) {
            successor = Some(name);
            break;
        }
    }
    if let Some(user) = successor {
        set_role(context, room, user, Role::Owner)?;
    }
    Ok(rows.len())
}

/// Gives a member a role without any check.
pub(crate) fn set_role<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: &str,
    role: Role,
) -> Result<(), Fatal> {
    renames::catch_up(context, room, user)?;
    let (member, mut tail) = (
        context.read().require(at::Member { room, user })?,
        context.read().tail(room)?,
    );
    if member.role == role {
        return Ok(());
    }
    tail.owners = tail.owners + u64::from(role == Role::Owner) - u64::from(member.role == Role::Owner);
    tail.rev = context.rev;
    context.put(
        at::Member { room, user },
        &MemberRow {
            role,
            rev: tail.rev,
            ..member
        },
    );
    context.put(at::RoomTail { room }, &tail);
    let (user, role) = (user.to_owned(), Some(role));
    context.emit_and_record(room, EventBody::Member { user, role })?;
    context.announce(Change::MemberChanged(room, member.user))
}

fn last_owner(room: &str, user: &str) -> Refusal {
    let (user, room) = (user.to_owned(), room.to_owned());
    Refusal::LastOwner { user, room }
}

fn fixed_members(room: &str) -> Refusal {
    Refusal::FixedMembers { room: room.to_owned() }
}
