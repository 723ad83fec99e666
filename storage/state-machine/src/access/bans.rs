//! Refuses banned users. [`crate::moderation::bans`] has the commands.

use crate::access::levels::Power;
use crate::accounts::blocks;
use crate::accounts::former_accounts::{self, Spared};
use crate::engine::prelude::*;
use crate::engine::version::SANCTIONS;
use crate::entity::Role;
use crate::lists::refusals::RoomAction;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::policy;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BanRow {
    pub(crate) by: String,
    pub(crate) reason: Option<String>,
    pub(crate) at_ms: u64,
    /// The end of the ban on the wall clock, for display only.
    pub(crate) until_ms: Option<u64>,
    /// The end of the ban on the replicated clock.
    pub(crate) expires_ms: Option<u64>,
    pub(crate) rev: Revision,
    /// The user who set the ban, whose name may have passed to another user.
    pub(crate) by_id: Since<6, Option<UserId>>,
    pub(crate) spared: Since<7, Spared>,
}

/// Refuses the caller if they are banned from the room at `who.now_ms` on the replicated clock.
pub(crate) fn check<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    name: &str,
    room: &RoomNameRow,
) -> Result<(), Stop> {
    if !room.has_bans.0 || who.is_admin() {
        return Ok(());
    }
    let mut bans = bans_of(read, room.room, who.id)?.into_iter();
    match bans.find(|(_, ban)| ban.expires_ms.is_none_or(|at| at > who.now_ms)) {
        Some((_, BanRow { reason, by_id, .. })) => {
            let is_unwanted = by_id.0.map(|by| blocks::hides_rooms_of(read, by, who.id)).transpose()?;
            let (room, reason) = (name.to_owned(), reason.filter(|_| is_unwanted != Some(true)));
            Err(Refusal::Banned { room, reason }.into())
        }
        None => Ok(()),
    }
}

/// Returns whether only those who may ban learn who is banned from a room. Never below cluster version 6, or below
/// [`SANCTIONS`] in a Matrix room.
pub(crate) fn are_private<V: View + ?Sized>(read: &Reader<'_, V>, is_matrix: bool) -> Result<bool, Fatal> {
    Ok(policy::current(read)?.strict_grants.0 && (!is_matrix || read.version()? >= SANCTIONS))
}

/// Returns whether this is a Matrix room whose bans the caller may not learn of, by the present power levels.
pub(crate) fn are_hidden_by_level<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
) -> Result<bool, Fatal> {
    Ok(room.is_matrix.0 && are_private(read, true)? && !Power::of(read, who, room)?.may_ban())
}

/// Refuses to add or invite `user` if they are banned from the room.
pub(crate) fn check_target<V: View>(
    context: &Context<'_, V>,
    room_name: &str,
    room: &RoomNameRow,
    user: &ResolvedUser,
) -> Result<(), Stop> {
    let who = AuthenticatedCaller {
        now_ms: context.now_ms(),
        ..AuthenticatedCaller::new(user.id, user.name.clone())
    };
    let read = context.read();
    match check(&read, &who, room_name, room) {
        Err(Stop::Refused(_)) if are_hidden_by_level(&read, &context.caller, room)? => {
            Err(MatrixRefusal::LevelTooLow.into())
        }
        Err(Stop::Refused(_))
            if room.members_may.0.add
                && are_private(&read, false)?
                && read.role(&context.caller, room.room)? == Some(Role::Member) =>
        {
            let (rule, room) = (RoomAction::Members, room_name.to_owned());
            Err(Refusal::NotAllowed { rule, room }.into())
        }
        Err(Stop::Refused(Refusal::Banned { room, .. })) => {
            let user = user.name.clone();
            Err(Refusal::IsBanned { user, room }.into())
        }
        other => other,
    }
}

/// Returns the room's bans of the user and of the user's earlier accounts, including those that have expired.
pub(crate) fn bans_of<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    user: UserId,
) -> Result<Vec<(at::Ban, BanRow)>, Fatal> {
    let mut bans = Vec::new();
    for holder in [user].into_iter().chain(former_accounts::predecessors(read, user)?) {
        let key = at::Ban { room, user: holder };
        let row = read.row(key)?.filter(|row| !row.spared.0.spares(holder, user));
        bans.extend(row.map(|row| (key, row)));
    }
    Ok(bans)
}
