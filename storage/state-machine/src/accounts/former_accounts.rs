//! Makes bans, blocks and suspensions outlive the account that they were aimed at.
//!
//! Bans and blocks are stored by user id. When a user who was ever banned or blocked is deleted, a keyed hash of each of
//! their names and identities remains, with that id. A new account with such a name or identity gets the id as a
//! predecessor, and the bans and blocks of its predecessors apply to it. The same holds for a user who is suspended
//! when they are deleted. Nothing remains of other users.
//!
//! Lifting what a user has inherited must not free a predecessor who can come back. That one keeps a row of their own,
//! which spares the user (`Spared`).

use blake2::{Blake2b256, Digest};

use crate::accounts::retained::{self, is_retained};
use crate::accounts::{identities, suspensions, users};
use crate::engine::prelude::*;
use crate::engine::version::{FORMER_ACCOUNTS, SANCTIONS};

/// The maximum number of predecessors of an account, since each adds a lookup to checks of bans and blocks. A name or
/// identity that has more cannot get a new account.
const PREDECESSORS_MAX: usize = 16;
/// The maximum number of existing bans whose users are marked when the cluster version is raised.
const EXISTING_BANS_MAX: usize = 100_000;

/// Marks a user who has ever been banned from a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct EverBannedRow {}

/// The key of the hashes. It differs between stores, so that a table of hashes fits only one of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct FormerAccountKeyRow([u8; 32]);

impl FormerAccountKeyRow {
    /// Derives the key from the current request's id and time, because the rules have no other source of randomness.
    fn derive<V: View>(context: &Context<'_, V>) -> Self {
        let seed = format!("{} {} {}", context.request_id, context.wall_ms, context.rev);
        Self(Blake2b256::digest(seed).into())
    }

    pub(crate) fn hash(self, name: &str) -> TokenHash {
        TokenHash(Blake2b256::new_with_prefix(self.0).chain_update(name).finalize().into())
    }
}

/// The banned or blocked accounts that had a name or an identity.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct FormerAccountsRow(Vec<UserId>);

/// The earlier accounts whose bans and blocks apply to a user.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct PredecessorsRow(Vec<UserId>);

/// The latest account that has a user as its predecessor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct SuccessorRow(UserId);

/// Returns the earlier accounts whose bans and blocks apply to the user.
pub(crate) fn predecessors<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Vec<UserId>, Fatal> {
    Ok(read.row(at::Predecessors { user })?.unwrap_or_default().0)
}

/// The accounts that do not inherit a ban or a block: all up to this id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct Spared(Option<UserId>);

impl Spared {
    pub(crate) fn up_to(self, user: UserId) -> Self {
        Self(self.0.max(Some(user)))
    }

    /// Returns whether `user` is free of a ban or block that is stored for `holder`.
    pub(crate) fn spares(self, holder: UserId, user: UserId) -> bool {
        holder != user && Some(user) <= self.0
    }
}

/// Returns those of the user's predecessors who exist or can come back. Empty below [`SANCTIONS`].
pub(crate) fn lasting_predecessors<V: View>(context: &Context<'_, V>, user: UserId) -> Result<Vec<UserId>, Fatal> {
    let (read, mut lasting) = (context.read(), Vec::new());
    if context.version >= SANCTIONS {
        for former in predecessors(&read, user)? {
            if is_retained(&read, former)? || read.name_of(former)?.is_some() {
                lasting.push(former);
            }
        }
    }
    Ok(lasting)
}

/// Returns the name under which a ban or block of `user` is listed: their own, or else that of the successor to whom it
/// applies, or else the one that still leads to the deleted user. `None` if there is no such name.
pub(crate) fn listed_name<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    spared: Spared,
) -> Result<Option<String>, Fatal> {
    let mut row = read.row(at::User { user })?;
    if row.is_none()
        && let Some(SuccessorRow(next)) = read.row(at::Successor { user })?
        && !spared.spares(user, next)
    {
        row = read.row(at::User { user: next })?;
    }
    row.map_or_else(|| retained::deleted_name(read, user), |row| Ok(Some(row.name)))
}

/// Call it when a user has been banned, blocked or suspended. If they are deleted already, this does what their deletion
/// would have done, so that later accounts inherit it.
pub(crate) fn remember_if_deleted<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    if retained::deleted_user(&context.read(), user)?.is_none() {
        return Ok(());
    }
    let account = context.read().require(at::RetainedUser { user })?.account;
    let mut names = users::all_names(context, user, &account)?;
    let linked = identities::identities_of(context.state, context.space, user)?;
    names.extend(linked.iter().map(|identity| identity.name()));
    names.iter().try_for_each(|name| remember(context, user, name))
}

/// Records that the user has been banned from a room.
pub(crate) fn mark_banned<V: View>(context: &mut Context<'_, V>, user: UserId) {
    if context.version >= FORMER_ACCOUNTS {
        context.put_invisible(at::EverBanned { user }, &EverBannedRow {});
    }
}

/// Marks the users who were banned before cluster version [`FORMER_ACCOUNTS`].
pub(crate) fn mark_existing_bans<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    for (key, _) in context.read().pairs(&KeyGroup::all::<at::Ban>(), EXISTING_BANS_MAX)? {
        let user = at::Ban::decode(&key)?.user;
        if context.read().row(at::User { user })?.is_some() {
            context.put_invisible(at::EverBanned { user }, &EverBannedRow {});
        }
    }
    Ok(())
}

/// Remembers a name or an identity that the user gives up, if the user or a predecessor was ever banned or blocked.
/// Names and identities cannot be confused, because only identities contain a line break.
pub(crate) fn remember<V: View>(context: &mut Context<'_, V>, user: UserId, name: &str) -> Result<(), Fatal> {
    if context.version < FORMER_ACCOUNTS {
        return Ok(());
    }
    let read = context.read();
    let mut users = predecessors(&read, user)?;
    if read.row(at::EverBanned { user })?.is_some()
        || read.row(at::Shunned { user })?.is_some()
        || read.row(at::Suspension { user })?.is_some()
    {
        users.push(user);
    }
    if users.is_empty() {
        return Ok(());
    }
    let key = key_of(ensure_key(context)?, name);
    users.extend(context.read().row(key)?.unwrap_or_default().0);
    users.sort_unstable();
    users.dedup();
    // One more than the maximum is enough for `inherit` to refuse.
    users.truncate(PREDECESSORS_MAX + 1);
    context.put(key, &FormerAccountsRow(users));
    Ok(())
}

/// Returns the banned or blocked accounts that had this name or identity.
pub(crate) fn find<V: View + ?Sized>(read: &Reader<'_, V>, name: &str) -> Result<Vec<UserId>, Fatal> {
    let Some(secret) = read.row(at::FormerAccountKey {})? else {
        return Ok(Vec::new());
    };
    Ok(read.row(key_of(secret, name))?.unwrap_or_default().0)
}

/// Makes the bans and blocks of the accounts that had this name or identity apply to a new user.
pub(crate) fn inherit<V: View>(context: &mut Context<'_, V>, user: UserId, name: &str) -> Result<(), Stop> {
    let users = find(&context.read(), name)?;
    if users.len() > PREDECESSORS_MAX {
        return Err(Refusal::TooManyFormerAccounts.into());
    }
    for former in &users {
        context.put(at::Successor { user: *former }, &SuccessorRow(user));
        suspensions::inherit(context, *former, user)?;
    }
    if !users.is_empty() {
        context.put(at::Predecessors { user }, &PredecessorsRow(users));
    }
    Ok(())
}

/// Makes the bans and blocks of an undeleted user apply to that user alone again.
pub(crate) fn end_succession<V: View>(context: &mut Context<'_, V>, former: UserId) -> Result<(), Fatal> {
    if let Some(SuccessorRow(user)) = context.read().row(at::Successor { user: former })?
        && let Some(mut row) = context.read().row(at::Predecessors { user })?
    {
        row.0.retain(|other| *other != former);
        context.put(at::Predecessors { user }, &row);
        context.delete(at::Successor { user: former });
    }
    Ok(())
}

/// Returns the key of the hashes. The upgrade to version 6 creates it, so that all later backups have the same one.
pub(crate) fn ensure_key<V: View>(context: &mut Context<'_, V>) -> Result<FormerAccountKeyRow, Fatal> {
    if let Some(secret) = context.read().row(at::FormerAccountKey {})? {
        return Ok(secret);
    }
    let secret = FormerAccountKeyRow::derive(context);
    context.put_invisible(at::FormerAccountKey {}, &secret);
    Ok(secret)
}

fn key_of(secret: FormerAccountKeyRow, name: &str) -> at::FormerAccounts {
    let hash = secret.hash(name);
    at::FormerAccounts { hash }
}
