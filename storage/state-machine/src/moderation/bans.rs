//! Bans. A banned user can neither read a room nor write to it, even if the room is public.
//!
//! The room's name row, which every request reads anyway, has a flag for bans. Rooms without bans therefore need no
//! extra lookup.

pub use crate::access::bans::BanRow;
use crate::access::bans::{are_hidden_by_level, are_private, bans_of};
use crate::access::roles::RoomAccess;
use crate::accounts::former_accounts::{self, Spared};
use crate::accounts::{blocks, retained};
use crate::chat::{invitations, members};
use crate::engine::prelude::*;
use crate::engine::version::MODERATION;
use crate::entity::RoomKind;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::policy::enforce;
use crate::{fields, names};

/// Bans a user from a room, or lifts the ban. Owners and moderators may ban non-members and plain members. A banned
/// member is removed from the room. A deleted user can be banned as long as they can come back.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BanUser {
    pub room: String,
    pub user: String,
    /// The ban to set. `None` lifts the ban.
    pub ban: Option<NewBan>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct NewBan {
    /// The end of the ban on the wall clock. `None` for a permanent ban.
    pub until_ms: Option<u64>,
    pub reason: Option<String>,
}

impl Rules for BanUser {
    const PROPERTIES: Properties = Properties::new(MODERATION, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let action = match self.ban.is_some() {
            true => AuditAction::PutBan,
            false => AuditAction::RemoveBan,
        };
        Audit::of(action).room(&self.room).user(&self.user)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        names::check("user", &self.user)?;
        let Some(ban) = &self.ban else { return Ok(()) };
        fields::optional(&ban.reason, fields::reason)?;
        ban.until_ms.map_or(Ok(()), |until| fields::time_ms("until", until))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (found, named) = match find_deleted(context, &self.room, &self.user)? {
            Some(deleted) => deleted,
            None => members::find_target(context, &self.room, &self.user)?,
        };
        set(context, (self.room, found), named, self.ban)?;
        Ok(Applied::new(Changed))
    }
}

/// Like [`members::find_target`], for the name of a deleted user.
fn find_deleted<V: View>(
    context: &Context<'_, V>,
    room: &str,
    user: &str,
) -> Result<Option<(RoomNameRow, ResolvedUser)>, Stop> {
    let (read, who) = (context.read(), &context.caller);
    Ok(match retained::deleted_named(&read, user)? {
        Some(named) if enforce::may_find_deleted(&read, who, named.id)? => Some((read.require_room(who, room)?, named)),
        _ => None,
    })
}

/// Sets or lifts the ban of a user, who may be deleted.
pub(crate) fn set<V: View>(
    context: &mut Context<'_, V>,
    (room_name, found): (String, RoomNameRow),
    named: ResolvedUser,
    ban: Option<NewBan>,
) -> Result<(), Stop> {
    let (read, room) = (context.read(), found.room);
    let access = RoomAccess::of(&read, &context.caller, &room_name, &found)?.about(&read, &named)?;
    let ResolvedUser { id: user, name, .. } = named;
    let member = read.member(room, user, &name)?;
    let now = bans_of(&read, room, user)?;
    access.check_ban(member.map(|member| member.role), ban.is_none())?;
    let is_deleted = read.name_of(user)?.is_none();
    let retained = read.row(at::RetainedMember { room, user })?.filter(|_| is_deleted);
    if let Some(retained) = retained.filter(|_| !found.is_matrix.0) {
        // Nobody can lower the role of a deleted member first.
        access.check_remove(false, retained.member.role)?;
    }
    if ban.is_none() && now.is_empty() {
        return Err(Refusal::NotBanned {
            user: name,
            room: room_name,
        }
        .into());
    }
    context.check_conditions(now.first().map(|(_, ban)| ban.rev))?;
    if ban
        .as_ref()
        .and_then(|ban| ban.until_ms)
        .is_some_and(|until| until <= context.wall_ms)
    {
        return Err(Refusal::BanEndsInPast.into());
    }
    if found.kind == RoomKind::Direct {
        return Err(Refusal::FixedMembers { room: room_name }.into());
    }
    let is_banned = ban.is_some();
    let spared = match now.iter().find(|(key, _)| key.user == user) {
        Some((_, own)) if is_deleted => own.spared.0,
        // A namesake who is here already may be a member.
        None if is_deleted => Spared::default().up_to(UserId(context.system.next_user.0 - 1)),
        _ => Spared::default(),
    };
    lift(context, room, user, &now)?;
    if let Some(NewBan { until_ms, reason }) = ban {
        // The banned user reads the reason. A secret block hides it only then, because the caller sees the ban.
        let is_dropped =
            blocks::is_unwanted(context, user)? && blocks::is_blocked_openly(&context.read(), context.caller.id, user)?;
        let reason = reason.filter(|_| !is_dropped);
        let left_ms = until_ms.map(|until| until.saturating_sub(context.wall_ms));
        let row = BanRow {
            by: context.caller.name.clone(),
            reason,
            at_ms: context.wall_ms,
            until_ms,
            expires_ms: left_ms.map(|left| context.now_ms().saturating_add(left)),
            rev: context.rev,
            by_id: context.since(Some(context.caller.id)),
            spared: Since(spared),
        };
        context.put(at::Ban { room, user }, &row);
        former_accounts::mark_banned(context, user);
        former_accounts::remember_if_deleted(context, user)?;
        if !found.has_bans.0 {
            let has_bans = Since(true);
            context.put(at::RoomName { name: &room_name }, &RoomNameRow { has_bans, ..found });
        }
        invitations::delete(context, (room, &room_name), user)?;
    }
    if retained.is_some() && is_banned {
        context.announce(Change::DeletedMemberBanned(room, user))?;
    }
    if let Some(member) = member.filter(|_| is_banned) {
        members::end_membership(context, room, &room_name, &name, found.is_matrix.0)?;
        context.announce(Change::MemberRemoved(room, user))?;
        context.delete(at::UserRoom { user, room: &room_name });
        members::tell_of_end(context, (room, &room_name), &member)?;
    }
    let banned = is_banned;
    if !are_private(&context.read(), found.is_matrix.0)? {
        context.emit_and_record(room, EventBody::Banned { user: name, banned })?;
    } else if member.is_some() && banned {
        context.emit_and_record(room, EventBody::Member { user: name, role: None })?;
    } else {
        // Streams get only recorded events. This one makes them check their reader's access.
        context.emit(room, EventBody::Banned { user: name, banned });
    }
    Ok(context.announce(Change::MemberChanged(room, user))?)
}

/// Frees the user of their bans. Each predecessor who can come back keeps the longest of their own.
fn lift<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
    bans: &[(at::Ban, BanRow)],
) -> Result<(), Fatal> {
    let mut kept = Vec::new();
    for former in former_accounts::lasting_predecessors(context, user)? {
        let theirs = bans_of(&context.read(), room, former)?;
        if theirs.iter().any(|ban| bans.contains(ban)) {
            let rows = theirs.into_iter().map(|(_, row)| row);
            let longest = rows.max_by_key(|row| row.expires_ms.unwrap_or(u64::MAX));
            kept.extend(longest.map(|row| (former, row)));
        }
    }
    for (key, _) in bans {
        context.delete(*key);
    }
    for (former, mut row) in kept {
        row.spared.0 = row.spared.0.up_to(user);
        context.put(at::Ban { room, user: former }, &row);
        former_accounts::mark_banned(context, former);
    }
    Ok(())
}

/// Lists a room's bans, ordered by user id. For owners and moderators.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListBans {
    pub room: String,
    pub after: Option<UserId>,
    pub limit: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ban {
    pub id: UserId,
    pub user: String,
    pub by: String,
    pub reason: Option<String>,
    pub at_ms: u64,
    pub until_ms: Option<u64>,
}

impl TypedQuery for ListBans {
    type Answer = ListPage<Ban, UserId>;

    fn is_for_apps() -> bool {
        true
    }

    /// Returns true, because the scan may have to skip many expired bans and bans of deleted users.
    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let found = read.require_room(who, &self.room)?;
        let room = found.room;
        RoomAccess::of(read, who, &self.room, &found)?.check_list_bans()?;
        MatrixRefusal::LevelTooLow.unless(!are_hidden_by_level(read, who, &found)?)?;
        let after = self.after.map(|user| at::Ban { room, user }.encode(read.space));
        let ban = |key: &[u8], value: &[u8]| {
            let (id, row) = (at::Ban::decode(key)?.user, BanRow::from_bytes(value)?);
            let is_over = row.expires_ms.is_some_and(|at| at <= who.now_ms);
            let user = former_accounts::listed_name(read, id, row.spared.0)?.filter(|_| !is_over);
            Ok::<_, Fatal>(user.map(|user| Ban {
                id,
                user,
                by: row.by,
                reason: row.reason,
                at_ms: row.at_ms,
                until_ms: row.until_ms,
            }))
        };
        let group = KeyGroup::of::<at::Ban>(room);
        Ok(list(read, group, after, self.limit, ban, |last| last.id)?)
    }
}
