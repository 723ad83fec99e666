//! Blocking. A blocked user cannot send direct messages to the user who blocked them, nor invite or mention that user.
//! They can change nothing in their direct rooms, and do not see that user's presence.
//!
//! Ignoring in Matrix sets a *secret* block. It refuses nothing, because a refusal would reveal it. What the blocked user
//! sends is stored as usual, but neither invites, rings nor notifies.

use crate::accounts::former_accounts::{self, Spared};
use crate::accounts::retained;
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::engine::version::{MODERATION, MODERATION_TOOLS, WRITE_GATE};
use crate::entity::{RoomKind, UserRole};
use crate::limits::DIRECT_MEMBERS_MAX;
use crate::names;
use crate::policy::enforce;

pub const BLOCKED_MAX: usize = 1000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct BlockedRow {
    at_ms: u64,
    rev: Revision,
    /// True if the policy hid the blocked user. The block must then not show that this user exists.
    is_unlisted: Since<6, bool>,
    /// True if it came from Matrix's list of ignored users.
    is_ignoring: Since<6, bool>,
    spared: Since<7, Spared>,
    /// True if it came from that list at cluster version 7 or later. Earlier blocks go on refusing.
    is_secret: Since<7, bool>,
}

/// Marks a user who has ever been blocked. Block checks are skipped for users without this row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct EverBlockedRow {}

/// Blocks or unblocks a user for the caller.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BlockUser {
    pub user: String,
    pub blocked: bool,
}

impl Rules for BlockUser {
    const PROPERTIES: Properties = Properties::new(MODERATION, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, user) = (context.read(), context.caller.id);
        // A block can be lifted even if the policy hides the blocked user by now.
        let deleted = retained::deleted_named(&read, &self.user)?;
        let is_deleted = deleted.is_some();
        let ResolvedUser { id: other, name, .. } = match read.active_user(&self.user)?.or(deleted) {
            Some(named)
                if blocks_of(&read, named.id, user)?
                    .iter()
                    .any(|(_, row)| !row.is_unlisted.0) =>
            {
                named
            }
            Some(named) if is_deleted && enforce::may_find_deleted(&read, &context.caller, named.id)? => named,
            _ => read.require_user(&context.caller, &self.user)?,
        };
        let now = blocks_of(&read, other, user)?;
        context.check_conditions(now.first().map(|(_, block)| block.rev))?;
        if user == UserId::ROOT || user == other {
            return Err(Refusal::CannotBlock { user: name }.into());
        }
        let blocked = self.blocked;
        if !change(context, user, vec![BlockChange { other, name, blocked }], false)? {
            return Err(too_many());
        }
        Ok(Applied::new(Changed))
    }
}

/// A block that begins or ends.
pub(crate) struct BlockChange {
    pub(crate) other: UserId,
    /// It is empty for a deleted user, and for one whom the policy hides.
    pub(crate) name: String,
    pub(crate) blocked: bool,
}

/// Changes the blocks that `user` has set. Returns false if it has left out a block because of [`BLOCKED_MAX`].
pub(crate) fn change<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    wanted: Vec<BlockChange>,
    is_ignoring: bool,
) -> Result<bool, Fatal> {
    let (mut made, mut known_count, mut has_all) = (Vec::new(), None, true);
    for mut change @ BlockChange { other, blocked, .. } in wanted {
        let now = blocks_of(&context.read(), other, user)?;
        if now.is_empty() != blocked {
            let was_secret = now.iter().any(|(_, row)| row.is_secret.0);
            for (key, mut row) in now.into_iter().filter(|(_, row)| row.is_ignoring.0 && !is_ignoring) {
                (row.is_ignoring.0, row.is_secret.0) = (false, false);
                context.put(key, &row);
                context.touch(Touched::Data { user });
            }
            // The invitations that were only hidden end now.
            if was_secret && !is_ignoring {
                made.push(change);
            }
            continue;
        }
        if blocked {
            let count = known_count.map_or_else(|| count(context, user), Ok)?;
            known_count = Some(count + 1);
            if count >= BLOCKED_MAX {
                has_all = false;
                continue;
            }
            let (at_ms, rev, is_unlisted) = (context.wall_ms, context.rev, Since(change.name.is_empty()));
            context.put(
                at::Blocked { user, other },
                &BlockedRow {
                    at_ms,
                    rev,
                    is_unlisted,
                    is_ignoring: Since(is_ignoring),
                    spared: Since::default(),
                    is_secret: context.since(is_ignoring),
                },
            );
            context.put(at::Shunned { user: other }, &EverBlockedRow {});
            former_accounts::remember_if_deleted(context, other)?;
        } else {
            lift(context, user, other, &now)?;
        }
        if now.iter().any(|(_, row)| row.is_unlisted.0) {
            change.name.clear();
        }
        made.push(change);
    }
    if !made.is_empty() && context.version >= MODERATION_TOOLS {
        context.announce(Change::Blocks(user, &made))?;
    }
    if made.iter().any(|change| !change.blocked) {
        context.announce(Change::BlocksEnded(user))?;
    }
    for BlockChange { name, blocked, .. } in made {
        if !name.is_empty() {
            private_events::record(context, user, PrivateEvent::Blocked { user: name, blocked })?;
        }
        context.touch(Touched::Data { user });
    }
    Ok(has_all)
}

/// Ends the blocks that `user` has set for `other`. Each predecessor of `other` who can come back stays blocked.
fn lift<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    other: UserId,
    blocks: &[(at::Blocked, BlockedRow)],
) -> Result<(), Fatal> {
    let (mut kept, mut free_count) = (Vec::new(), blocks.len());
    for former in former_accounts::lasting_predecessors(context, other)? {
        let theirs = blocks_of(&context.read(), former, user)?;
        let own = theirs.iter().find(|(key, _)| key.other == former);
        let lifted = own.or(theirs.first()).filter(|block| blocks.contains(block));
        kept.extend(lifted.map(|(key, row)| (key.other != former, former, *row)));
    }
    for (key, _) in blocks {
        context.delete(*key);
    }
    // Those who had a row of their own come first, because the others need a free place.
    kept.sort_by_key(|(is_inherited, ..)| *is_inherited);
    for (_, former, mut row) in kept {
        if free_count > 0 || count(context, user)? < BLOCKED_MAX {
            free_count = free_count.saturating_sub(1);
            row.spared.0 = row.spared.0.up_to(other);
            context.put(at::Blocked { user, other: former }, &row);
            context.put(at::Shunned { user: former }, &EverBlockedRow {});
        }
    }
    Ok(())
}

pub(crate) fn too_many() -> Stop {
    let users_max = BLOCKED_MAX as u64;
    Refusal::TooManyBlocked { users_max }.into()
}

/// Returns whether what the caller sends to `user` alone must be dropped, because that user has blocked the caller.
pub(crate) fn is_unwanted<V: View>(context: &Context<'_, V>, user: UserId) -> Result<bool, Fatal> {
    let is_exempt = context.version < WRITE_GATE || context.caller.is_admin();
    Ok(!is_exempt && is_blocked(&context.read(), context.caller.id, user)?)
}

/// Counts the users that `user` has blocked. At the limit, it first removes the blocks of users who are gone.
fn count<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<usize, Fatal> {
    let rows = context.read().pairs(&KeyGroup::of::<at::Blocked>(user), BLOCKED_MAX)?;
    let mut count = rows.len();
    if count == BLOCKED_MAX {
        for (key, value) in rows {
            let (blocked, spared) = (at::Blocked::decode(&key)?, BlockedRow::from_bytes(&value)?.spared.0);
            if former_accounts::listed_name(&context.read(), blocked.other, spared)?.is_none()
                && retained::deleted_user(&context.read(), blocked.other)?.is_none()
            {
                context.delete(blocked);
                count -= 1;
            }
        }
    }
    Ok(count)
}

/// Refuses the caller if any of the named users has blocked them.
pub(crate) fn check_all<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    names: &[String],
) -> Result<(), Stop> {
    if names.is_empty() || ever_blocked_ids(read, who.id)?.is_empty() {
        return Ok(());
    }
    for name in names {
        if let Some(named) = read.active_user(name)?
            && is_blocked_openly(read, who.id, named.id)?
            && enforce::may_find(read, who, named.id)?
        {
            check(read, who, &named)?;
        }
    }
    Ok(())
}

/// Returns whether the user `by` has blocked `sender`, openly or secretly. The sender must not learn the answer.
pub(crate) fn is_blocked<V: View + ?Sized>(read: &Reader<'_, V>, sender: UserId, by: UserId) -> Result<bool, Fatal> {
    Ok(!blocks_of(read, sender, by)?.is_empty())
}

/// Returns whether the user `by` has a block of `sender` that the sender may learn of.
pub(crate) fn is_blocked_openly<V: View + ?Sized>(
    read: &Reader<'_, V>,
    sender: UserId,
    by: UserId,
) -> Result<bool, Fatal> {
    Ok(blocks_of(read, sender, by)?.iter().any(|(_, row)| !row.is_secret.0))
}

/// Returns whether the user `by` has blocked `sender`, but not openly.
pub(crate) fn is_blocked_secretly<V: View + ?Sized>(
    read: &Reader<'_, V>,
    sender: UserId,
    by: UserId,
) -> Result<bool, Fatal> {
    Ok(secret_since(&blocks_of(read, sender, by)?).is_some())
}

/// Returns the revision of the first of these blocks, if they are all secret.
fn secret_since(blocks: &[(at::Blocked, BlockedRow)]) -> Option<Revision> {
    let first = blocks.iter().map(|(_, row)| row.rev).min();
    first.filter(|_| blocks.iter().all(|(_, row)| row.is_secret.0))
}

/// Returns the revision since which [`hides_rooms_of`] holds.
pub(crate) fn hides_rooms_since<V: View + ?Sized>(
    read: &Reader<'_, V>,
    sender: UserId,
    by: UserId,
) -> Result<Option<Revision>, Fatal> {
    let Some(since) = secret_since(&blocks_of(read, sender, by)?) else {
        return Ok(None);
    };
    let account = read.row(at::User { user: sender })?;
    Ok(account.is_none_or(|it| it.role.0 != UserRole::Admin).then_some(since))
}

/// Returns whether a secret block hides the rooms and invitations of `sender` from the user `by`. Admins are exempt.
pub(crate) fn hides_rooms_of<V: View + ?Sized>(
    read: &Reader<'_, V>,
    sender: UserId,
    by: UserId,
) -> Result<bool, Fatal> {
    Ok(hides_rooms_since(read, sender, by)?.is_some())
}

/// Returns whether `sender` can show the user `by` a room or an invitation that is hidden from them.
pub(crate) fn may_show_rooms<V: View + ?Sized>(
    read: &Reader<'_, V>,
    sender: UserId,
    by: UserId,
) -> Result<bool, Fatal> {
    Ok(!hides_rooms_of(read, sender, by)? && !is_blocked_openly(read, sender, by)?)
}

/// Returns whether the user has blocked anybody.
pub(crate) fn has_any<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<bool, Fatal> {
    Ok(read.first(&KeyGroup::of::<at::Blocked>(user))?.is_some())
}

/// Returns whether the user `by` has openly blocked the caller by ignoring them in Matrix. Admins are exempt.
pub(crate) fn is_ignored<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    by: UserId,
) -> Result<bool, Fatal> {
    if who.is_admin() {
        return Ok(false);
    }
    let blocks = blocks_of(read, who.id, by)?;
    Ok(secret_since(&blocks).is_none() && blocks.iter().any(|(_, row)| row.is_ignoring.0))
}

/// Returns the ids under which a block of the user may be stored. For most users there is none.
pub(crate) fn ever_blocked_ids<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Vec<UserId>, Fatal> {
    let mut ids = former_accounts::predecessors(read, user)?;
    ids.extend(read.row(at::Shunned { user })?.map(|_| user));
    Ok(ids)
}

/// Returns the blocks that `by` has set for `sender` and for the sender's earlier accounts.
fn blocks_of<V: View + ?Sized>(
    read: &Reader<'_, V>,
    sender: UserId,
    by: UserId,
) -> Result<Vec<(at::Blocked, BlockedRow)>, Fatal> {
    let mut blocks = Vec::new();
    for other in ever_blocked_ids(read, sender)? {
        let key = at::Blocked { user: by, other };
        let row = read.row(key)?.filter(|row| !row.spared.0.spares(other, sender));
        blocks.extend(row.map(|row| (key, row)));
    }
    Ok(blocks)
}

/// Refuses the caller if the user `by` has openly blocked them. Admins are exempt.
pub(crate) fn check<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    by: &ResolvedUser,
) -> Result<(), Stop> {
    match !who.is_admin() && is_blocked_openly(read, who.id, by.id)? {
        true => Err(Refusal::Blocked { user: by.name.clone() }.into()),
        false => Ok(()),
    }
}

/// Refuses a write to a direct room if another member has blocked the caller.
pub(crate) fn check_direct<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
) -> Result<(), Stop> {
    match blocker_in(read, who, room)? {
        Some(user) => Err(Refusal::Blocked { user }.into()),
        None => Ok(()),
    }
}

/// Returns the name of the member of a direct room who has openly blocked the caller. Admins are exempt.
///
/// In a group chat, all others must have blocked the caller. Otherwise one member could silence the rest.
pub(crate) fn blocker_in<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
) -> Result<Option<String>, Fatal> {
    if !room.is_direct() || who.is_admin() || ever_blocked_ids(read, who.id)?.is_empty() {
        return Ok(None);
    }
    let members = read.named_members(room.room, None, DIRECT_MEMBERS_MAX)?;
    let (is_group_chat, mut first) = (room.kind == RoomKind::Direct && members.len() > 2, None);
    for (name, member) in members.into_iter().take(if is_group_chat { usize::MAX } else { 2 }) {
        if is_blocked_openly(read, who.id, member.user)? {
            first.get_or_insert(name);
        } else if is_group_chat && member.user != who.id {
            return Ok(None);
        }
    }
    Ok(first)
}

/// Lists the users that the caller has blocked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListBlocked;

impl TypedQuery for ListBlocked {
    type Answer = Vec<(String, u64)>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, context: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let blocks = ListBlocks.answer(context)?.into_iter();
        Ok(blocks.map(|(name, at_ms, _)| (name, at_ms)).collect())
    }
}

/// Like [`ListBlocked`], and also says of each block whether it is secret.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListBlocks;

impl TypedQuery for ListBlocks {
    type Answer = Vec<(String, u64, bool)>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let rows = read.pairs(&KeyGroup::of::<at::Blocked>(who.id), BLOCKED_MAX)?;
        let blocked = rows.iter().map(|(key, value)| {
            let (other, row) = (at::Blocked::decode(key)?.other, BlockedRow::from_bytes(value)?);
            let is_listed = !row.is_unlisted.0 || enforce::may_find(read, who, other)?;
            Ok(former_accounts::listed_name(read, other, row.spared.0)?
                .filter(|_| is_listed)
                .map(|name| (name, row.at_ms, row.is_secret.0)))
        });
        Ok(blocked.filter_map(Result::transpose).collect::<Result<_, Fatal>>()?)
    }
}
