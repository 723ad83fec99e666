//! Records what happens to an account, as far as the things that derive from it depend on that.

use super::{GRANTS, Rest, logins};
use crate::accounts::factors;
use crate::engine::account_state::AccountState;
use crate::engine::prelude::*;
use crate::entity::UserRole;
use crate::lists::events::Topic;

/// Ends all that was made in the user's name so far, except sessions and their devices. Takes no revision.
pub(crate) fn end_all<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let rev = context.rev;
    change(context, user, |state| state.ended_before = rev)?;
    context.wake(Topic::account(user));
    Ok(())
}

/// Call it after the user has got a password or an identity.
pub(crate) fn note_new_way<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    logins::enqueue(context, user)?;
    set_closed(context, user, None)
}

/// Call it after the caller has removed one of the user's ways to sign in.
pub(crate) fn note_removed_way<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let (read, who) = (context.read(), &context.caller);
    if context.version >= GRANTS && who.id != user && !has_way(&read, user, &read.user(user)?)? {
        set_closed(context, user, Some(Rest::NoSignIn))?;
    }
    Ok(())
}

/// Call it when a session begins with a proof of who the user is. A password or a passkey outweighs a login's refusal.
pub(crate) fn note_sign_in<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let account = context.read().user(user)?;
    if account.standing.0.closed.is_some() && has_own_way(&context.read(), user, &account)? {
        set_closed(context, user, None)?;
    }
    Ok(())
}

/// Call it with the row of a user who loses the admin role.
pub(crate) fn note_demotion<V: View>(context: &Context<'_, V>, account: &mut UserRow) {
    if context.version >= GRANTS {
        account.standing.0.demoted = context.rev;
    }
}

/// Call it after a user was undeleted.
pub(crate) fn note_return<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let rev = context.rev;
    change(context, user, |state| state.returned = rev)?;
    logins::enqueue(context, user)
}

/// Returns whether the user has been an admin all the time since a revision, and nobody has ended all of their access.
pub(crate) fn is_admin_since<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    rev: Revision,
) -> Result<bool, Fatal> {
    Ok(read.row(at::User { user })?.is_some_and(|row| {
        let state = row.standing.0;
        row.role.0 == UserRole::Admin && state.demoted.max(state.returned).max(state.ended_before) <= rev
    }))
}

pub(crate) fn has_way<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, account: &UserRow) -> Result<bool, Fatal> {
    Ok(has_own_way(read, user, account)? || has_identity(read, user)?)
}

pub(crate) fn has_only_logins<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    account: &UserRow,
) -> Result<bool, Fatal> {
    Ok(!has_own_way(read, user, account)? && has_identity(read, user)?)
}

/// Returns whether the user can sign in without a login.
pub(super) fn has_own_way<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    account: &UserRow,
) -> Result<bool, Fatal> {
    Ok(account.password_hash.is_some()
        || factors::of_user(read, user)?.is_some_and(|row| row.passkeys.iter().any(|key| !key.needs_password)))
}

pub(super) fn has_identity<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<bool, Fatal> {
    Ok(read.first(&KeyGroup::of::<at::UserIdentity>(user))?.is_some())
}

pub(super) fn set_closed<V: View>(context: &mut Context<'_, V>, user: UserId, why: Option<Rest>) -> Result<(), Fatal> {
    let before = context.read().user(user)?.standing.0.closed;
    if before.map(|(_, rest)| rest) != why {
        let closed = why.map(|rest| (context.rev, rest));
        change(context, user, |state| state.closed = closed)?;
        context.wake(Topic::account(user));
    }
    Ok(())
}

/// Changes the state. Clients see none of it, so this takes no revision.
pub(super) fn change<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    change: impl FnOnce(&mut AccountState),
) -> Result<(), Fatal> {
    if context.version >= GRANTS {
        let mut account = context.read().user(user)?;
        change(&mut account.standing.0);
        context.put_invisible(at::User { user }, &account);
    }
    Ok(())
}
