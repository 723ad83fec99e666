//! Whether the person is there, and not only their session (docs/adr/0052-settings-of-the-cluster.md).
//!
//! A sign-in or a confirmation shows that for a few minutes. But an old session or a key may set passwords and give
//! roles, and a thief could then sign in with them. So what such a caller sets is marked with a [`Doubt`]. A session
//! inherits the doubt of what was shown for it, and passes it on to all that it sets.

use crate::accounts::confirmation::{CONFIRMED_MS, is_oauth_app};
use crate::accounts::factors::{self, FactorsRow};
use crate::accounts::grants::dismissal::Given;
use crate::accounts::identities::Identity;
use crate::accounts::refusal::AccountRefusal;
use crate::engine::prelude::*;

/// The cluster version from which doubts are recorded.
const DOUBTS: u32 = 7;

/// Why somebody else than the person may know a secret. A greater value is a greater doubt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Encode, Decode)]
pub(crate) enum Doubt {
    #[default]
    None,
    /// An admin's unconfirmed session or key has set it, or could have read it.
    Admin,
    /// The user's own unconfirmed session has set it.
    Own,
    /// Only for sessions: nothing was shown.
    Unproven,
}

/// The doubts about what was shown when a session began, and at its last confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct SessionDoubts {
    pub(crate) sign_in: Doubt,
    pub(crate) confirmation: Doubt,
}

/// A way to sign in, or to be an admin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Way {
    /// The password, the admin's role or an identity.
    Granted(Given),
    /// The confirmed address, which can reset the password.
    Address,
    Totp,
    RecoveryCodes,
    Passkey(Revision),
}

impl Way {
    pub(crate) const PASSWORD: Self = Self::Granted(Given::Password);
    pub(crate) const ROLE: Self = Self::Granted(Given::Role);

    pub(crate) fn of(identity: &Identity) -> Self {
        Self::Granted(Given::of(identity))
    }
}

/// A user's ways that are in doubt. It is never empty. Passkeys and identities leave it when they are removed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct DoubtsRow(Vec<(Way, Doubt)>);

/// Refuses everybody but root and a person who has just signed in or confirmed, beyond any doubt.
pub(crate) fn check<V: View>(context: &Context<'_, V>) -> Result<(), Stop> {
    if context.caller.is_root() {
        return Ok(());
    }
    if require_recent(context)? != Doubt::None {
        return Err(AccountRefusal::SignInInDoubt.into());
    }
    match of_way(&context.read(), context.caller.id, Way::ROLE)? {
        Doubt::None => Ok(()),
        _ => Err(AccountRefusal::RoleInDoubt.into()),
    }
}

/// Refuses a key, an app, a lent session, and a session that has shown nothing lately. Returns the doubt about what the
/// session has shown.
pub(crate) fn require_recent<V: View>(context: &Context<'_, V>) -> Result<Doubt, Stop> {
    let (read, who) = (context.read(), &context.caller);
    let (token, _) = who.session.ok_or(AccountRefusal::OnlyInPage)?;
    let session = read.row(at::Session { token })?.ok_or(Refusal::NoSession)?;
    let (terms, doubts) = (session.terms.0, session.doubts.0);
    if terms.is_key || session.grantor.0.is_some() || session.service.0.is_some() || is_oauth_app(&read, who)? {
        return Err(AccountRefusal::OnlyInPage.into());
    }
    let (user, now_ms) = (who.id, context.now_ms());
    let has_factor = factors::of_user(&read, user)?.is_some();
    let has_shown_all = terms.is_verified || !has_factor;
    let is_new = context.wall_ms.saturating_sub(session.created_at_ms) < CONFIRMED_MS;
    let mut is_confirmed = has_shown_all && terms.confirmed_until_ms > now_ms;
    // A Matrix client can confirm at an issuer, unless the user has both a password and a second factor.
    if let Some(own) = read.row(at::DeviceToken { token })? {
        let device = own.device.as_str();
        is_confirmed |= read.require(at::MatrixDevice { user, device })?.confirmed_until_ms > now_ms
            && !(has_factor && read.user(user)?.password_hash.is_some());
    }
    let shown = [
        (is_new && has_shown_all).then_some(doubts.sign_in),
        is_confirmed.then_some(doubts.confirmation),
    ];
    match shown.into_iter().flatten().min() {
        None | Some(Doubt::Unproven) => Err(AccountRefusal::ConfirmationNeeded { has_factor }.into()),
        Some(doubt) => Ok(doubt),
    }
}

/// Returns whether somebody else has opened the caller's session, and the caller has not confirmed it lately.
pub(crate) fn has_shown_nothing<V: View>(context: &Context<'_, V>) -> Result<bool, Fatal> {
    let Some((token, _)) = context.caller.session else {
        return Ok(true);
    };
    let session = context.read().row(at::Session { token })?;
    Ok(session.is_none_or(|it| it.grant.0.is_given() && it.terms.0.confirmed_until_ms <= context.now_ms()))
}

/// Returns the doubt about a secret that the caller sets for themselves.
pub(crate) fn of_caller<V: View>(context: &Context<'_, V>) -> Result<Doubt, Fatal> {
    if context.version < DOUBTS || context.caller.is_root() {
        return Ok(Doubt::None);
    }
    Ok(split_fatal(require_recent(context))?.unwrap_or(Doubt::Own))
}

/// Returns the doubt about what the caller gives out as an admin.
pub(crate) fn of_admin<V: View>(context: &Context<'_, V>) -> Result<Doubt, Fatal> {
    Ok(match context.version < DOUBTS || split_fatal(check(context))?.is_ok() {
        true => Doubt::None,
        false => Doubt::Admin,
    })
}

/// Returns the doubt about a secret that the caller sets for `user`.
pub(crate) fn of_change<V: View>(context: &Context<'_, V>, user: UserId) -> Result<Doubt, Fatal> {
    match user == context.caller.id {
        true => of_caller(context),
        false => of_admin(context),
    }
}

pub(crate) fn of_way<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, way: Way) -> Result<Doubt, Fatal> {
    let marks = read.row(at::Doubts { user })?.unwrap_or_default().0;
    Ok((marks.iter().find(|(known, _)| *known == way)).map_or(Doubt::None, |(_, doubt)| *doubt))
}

/// Replaces the doubt about one of the user's ways.
pub(crate) fn mark<V: View>(context: &mut Context<'_, V>, user: UserId, way: Way, doubt: Doubt) -> Result<(), Fatal> {
    if of_way(&context.read(), user, way)? == doubt {
        return Ok(());
    }
    edit(context, user, |marks| {
        marks.retain(|(known, _)| *known != way);
        marks.extend((doubt != Doubt::None).then_some((way, doubt)));
    })
}

/// Handles a caller with this `doubt` who names a role or an identity that the user has already. That can only remove a
/// doubt.
pub(super) fn vouch<V: View>(context: &mut Context<'_, V>, user: UserId, way: Way, doubt: Doubt) -> Result<(), Fatal> {
    if doubt == Doubt::None && of_way(&context.read(), user, way)? != Doubt::None {
        edit(context, user, |marks| marks.retain(|(known, _)| *known != way))?;
        // The change takes a revision, so that the audit has it.
        let account = context.read().user(user)?;
        context.put(at::User { user }, &account);
        context.touch(Touched::User { user });
    }
    Ok(())
}

/// Forgets the passkeys that are not among the user's `factors`.
pub(super) fn forget_removed<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    factors: &FactorsRow,
) -> Result<(), Fatal> {
    let is_removed = |way: Way| matches!(way, Way::Passkey(id) if factors.passkeys.iter().all(|it| it.id != id));
    edit(context, user, |marks| marks.retain(|(way, _)| !is_removed(*way)))
}

/// Records the doubt about what a session has just confirmed with.
pub(super) fn note_confirmation<V: View>(
    context: &mut Context<'_, V>,
    token: TokenHash,
    doubt: Doubt,
) -> Result<(), Fatal> {
    let mut session = context.read().require(at::Session { token })?;
    if session.doubts.0.confirmation != doubt {
        session.doubts.0.confirmation = doubt;
        context.put(at::Session { token }, &session);
        context.touch(Touched::Session { user: session.user });
    }
    Ok(())
}

fn edit<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    change: impl FnOnce(&mut Vec<(Way, Doubt)>),
) -> Result<(), Fatal> {
    let key = at::Doubts { user };
    let before = context.read().row(key)?.unwrap_or_default();
    let mut row = before.clone();
    change(&mut row.0);
    match row.0.is_empty() {
        _ if row == before || context.version < DOUBTS => {}
        true => context.delete_invisible(key),
        false => context.put_invisible(key, &row),
    }
    Ok(())
}
