//! Who may change how a user signs in, and delete their account or Matrix devices.
//!
//! A stolen session must not become lasting access. So a user who has a second factor shows it again before such a
//! change. If the policy says so, a user without one shows the password.

use crate::accounts::grants::ENDING_GRANTS;
use crate::accounts::in_person::{self, Way};
use crate::accounts::proofs::{self, Proof};
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::sessions::KeepSession;
use crate::accounts::sessions::refresh::REFRESH_TOKENS;
use crate::accounts::sessions::row::SessionRow;
use crate::accounts::users::{self, UpdateUser};
use crate::accounts::{factors, identities, sessions};
use crate::engine::command::{Caller, Patch};
use crate::engine::prelude::*;
use crate::engine::version::SIGN_IN_METHODS;
use crate::entity::UserRole;
use crate::fields;
use crate::policy::{self, enforce};

/// How long a confirmation lasts, on the replicated clock.
pub const CONFIRMED_MS: u64 = 5 * 60 * 1000;

/// Confirms the caller's session. The node has verified what the caller showed.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum ConfirmSession {
    Factor(Proof),
    /// The hash that the password was verified against. It counts only for a user without a second factor.
    Password(String),
}

impl Rules for ConfirmSession {
    const PROPERTIES: Properties = Properties::new(SIGN_IN_METHODS, Guests::Allowed).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::ConfirmSession).name(match self {
            Self::Factor(proof) => proof.kind(),
            Self::Password(_) => "password",
        })
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (user, name) = (context.caller.id, context.caller.name.clone());
        let (token, _) = context.caller.session.ok_or(Refusal::AskedWithoutSession)?;
        context.check_conditions(None)?;
        let shown = match &self {
            Self::Factor(proof) => proofs::accept(context, user, proof, false)?,
            Self::Password(_) if factors::of_user(&context.read(), user)?.is_some() => {
                return Err(AccountRefusal::PasswordIsNoFactor.into());
            }
            Self::Password(hash) => sessions::check_password_hash(context, &name, hash).map(|_| Way::PASSWORD)?,
        };
        let doubt = in_person::of_way(&context.read(), user, shown)?;
        in_person::note_confirmation(context, token, doubt)?;
        let until_ms = context.now_ms().saturating_add(CONFIRMED_MS);
        sessions::change(context, token, |terms| {
            terms.confirmed_until_ms = until_ms;
            terms.is_verified |= matches!(self, Self::Factor(_));
        })?;
        Ok(Applied::new(Changed))
    }
}

/// Changes the caller's password, and ends their other sessions. The node has verified the old password.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct ChangePassword {
    old_hash: String,
    new_hash: String,
}

impl ChangePassword {
    pub fn new(old_hash: String, new_hash: String) -> Self {
        Self { old_hash, new_hash }
    }
}

impl Rules for ChangePassword {
    const PROPERTIES: Properties = Properties::new(SIGN_IN_METHODS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::SetPassword)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        fields::password_hash(&self.new_hash)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        self.apply_keeping(context, KeepSession::Own)
    }
}

/// Like [`ChangePassword`], but the caller's Matrix devices stay signed in and keep their keys.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ChangePasswordKeepingDevices(pub ChangePassword);

impl Rules for ChangePasswordKeepingDevices {
    const PROPERTIES: Properties = Properties::new(REFRESH_TOKENS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        self.0.audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        self.0.apply_keeping(context, KeepSession::Devices)
    }
}

impl ChangePassword {
    fn apply_keeping<V: View>(
        self,
        context: &mut Context<'_, V>,
        spared: KeepSession,
    ) -> Result<Applied<Changed>, Stop> {
        let user = context.caller.name.clone();
        if sessions::own_terms(&context.read(), &context.caller)?.is_key {
            return Err(AccountRefusal::AskedWithKey.into());
        }
        sessions::check_password_hash(context, &user, &self.old_hash)?;
        let (read, who) = (context.read(), &context.caller);
        if context.version >= ENDING_GRANTS && factors::of_user(&read, who.id)?.is_some() {
            check(&read, who, who.id)?;
        }
        // The old password confirms its change.
        let (id, old) = (who.id, in_person::of_way(&read, who.id, Way::PASSWORD)?);
        let doubt = in_person::of_caller(context)?.min(old);
        let update = UpdateUser {
            user,
            password_hash: Patch::Set(self.new_hash),
            ..UpdateUser::default()
        };
        users::update_keeping(context, update, None, None, spared)?;
        in_person::mark(context, id, Way::PASSWORD, doubt)?;
        Ok(Applied::new(Changed))
    }
}

/// Refuses a change of how `user` signs in, unless the caller's session is confirmed or needs no confirmation.
pub(super) fn check<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
) -> Result<(), Stop> {
    if who.session.is_none() {
        return Ok(());
    }
    if is_oauth_app(read, who)? {
        return Err(AccountRefusal::OnlyInPage.into());
    }
    // Nobody is there to confirm for a program, so an admin's key acts for others without a confirmation.
    if sessions::own_terms(read, who)?.is_key {
        return match user == who.id {
            true => Err(AccountRefusal::AskedWithKey.into()),
            false => Ok(()),
        };
    }
    check_confirmed(read, who)
}

/// Refuses to delete the caller's own account or Matrix device, unless their session is confirmed or needs no confirmation.
pub(crate) fn check_removal<V: View>(context: &Context<'_, V>, user: UserId) -> Result<(), Stop> {
    let (read, who) = (context.read(), &context.caller);
    let applies = user == who.id && context.version >= ENDING_GRANTS;
    let Some((token, _)) = who.session.filter(|_| applies) else {
        return Ok(());
    };
    if is_oauth_app(&read, who)? {
        return Err(AccountRefusal::OnlyInPage.into());
    }
    // A Matrix client can confirm at an issuer, unless the user has both a password and a second factor.
    if let Some(own) = read.row(at::DeviceToken { token })? {
        let device = own.device.as_str();
        let has_both = read.user(user)?.password_hash.is_some() && factors::of_user(&read, user)?.is_some();
        if !has_both && read.require(at::MatrixDevice { user, device })?.confirmed_until_ms > who.now_ms {
            return Ok(());
        }
    }
    check_confirmed(&read, who)
}

/// Returns whether the caller is an app that signed in by OAuth. No confirmation gives it more rights, unlike an app
/// that used single sign-on.
pub(crate) fn is_oauth_app<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<bool, Fatal> {
    let session = who.session.map(|(token, _)| read.row(at::Session { token }));
    Ok(session
        .transpose()?
        .flatten()
        .is_some_and(|it| it.rotation.0.client.is_some()))
}

fn check_confirmed<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<(), Stop> {
    let terms = sessions::own_terms(read, who)?;
    let has_factor = factors::of_user(read, who.id)?.is_some();
    // A password that another session confirmed before the user had a factor does not count any longer.
    let is_confirmed = terms.confirmed_until_ms > who.now_ms && (terms.is_verified || !has_factor);
    if !is_confirmed && (has_factor || needs_password(read, who.id)?) {
        return Err(AccountRefusal::ConfirmationNeeded { has_factor }.into());
    }
    Ok(())
}

/// Like [`check`], for a new password, factor or key.
pub(super) fn check_new_method<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
) -> Result<(), Stop> {
    let account = read.row(at::User { user })?.ok_or(AccountRefusal::RootHasToken)?;
    enforce::check_password(read, &account)?;
    check_identity(read, who, user, &account)
}

/// Like [`check`], for a change of identities, or a session that an admin opens for themselves.
pub(super) fn check_identity<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
    account: &UserRow,
) -> Result<(), Stop> {
    if user == who.id && is_bound(read, who, user, account)? {
        return Err(AccountRefusal::OnlyThroughIssuer.into());
    }
    check(read, who, user)
}

/// Refuses an update in which the caller sets or removes their own password without the right to.
pub(super) fn check_update<V: View>(context: &Context<'_, V>, update: &UpdateUser) -> Result<(), Stop> {
    let (read, who) = (context.read(), &context.caller);
    if update.password_hash == Patch::Keep || read.user_named(&update.user)?.is_none_or(|user| user.id != who.id) {
        return Ok(());
    }
    if who.session.is_some() && needs_password(&read, who.id)? {
        return Err(AccountRefusal::OldPasswordNeeded.into());
    }
    match update.password_hash {
        Patch::Set(_) => check_new_method(&read, who, who.id),
        _ => check(&read, who, who.id),
    }
}

/// Names the real cause if an admin was refused only because their session has not shown a second factor.
pub(crate) fn explain<V: View + ?Sized>(
    read: &Reader<'_, V>,
    caller: &Caller,
    refusal: Refusal,
) -> Result<Refusal, Fatal> {
    let is_for_admins = matches!(
        refusal,
        Refusal::OnlyRoot { .. } | Refusal::OnlySelfOrAdmin { .. } | Refusal::BusForbidden
    );
    if let (true, Caller::Session(token)) = (is_for_admins, caller)
        && let Some((_, session)) = sessions::refresh::find(read, *token, 0)?
        && lacks_required_factor(read, &session, read.user(session.user)?.role.0)?
    {
        return Ok(Refusal::Account(AccountRefusal::AdminNeedsFactor));
    }
    Ok(refusal)
}

/// Returns whether the policy gives this session of a user with this role only a plain user's rights.
pub(crate) fn lacks_required_factor<V: View + ?Sized>(
    read: &Reader<'_, V>,
    session: &SessionRow,
    role: UserRole,
) -> Result<bool, Fatal> {
    Ok(role == UserRole::Admin && !session.terms.0.is_verified && policy::current(read)?.admin_second_factor)
}

pub(super) fn may_add_methods<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
    account: &UserRow,
) -> Result<bool, Fatal> {
    let rights = policy::rights_of(read, account.role.0, account.is_guest.0)?;
    Ok(rights.passwords && !is_bound(read, who, user, account)?)
}

/// Returns whether the user's access must end with a grant of somebody else, so that they may add no way to sign in.
fn is_bound<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
    account: &UserRow,
) -> Result<bool, Fatal> {
    let is_strict = policy::current(read)?.strict_grants.0;
    if let Some((token, _)) = who.session.filter(|_| who.id == user)
        && let Some(session) = read.row(at::Session { token })?
        && (session.service.0.is_some()
            || session.rotation.0.client.is_some()
            || (is_strict && session.grantor.0.is_some()))
    {
        return Ok(true);
    }
    if is_strict
        && account.password_hash.is_none()
        && factors::of_user(read, user)?.is_none_or(|it| it.passkeys.is_empty())
    {
        return Ok(true);
    }
    is_bound_to_issuer(read, user, account)
}

/// Returns whether the user must lose access when their issuer dismisses them, and so may add no other way to sign in.
fn is_bound_to_issuer<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, account: &UserRow) -> Result<bool, Fatal> {
    if account.password_hash.is_some() {
        return Ok(false);
    }
    let issued = read.row(at::Issued { user })?;
    let is_restricted = account.is_guest.0 || !policy::current(read)?.issuer_passwords;
    Ok(match issued {
        Some(issued) => is_restricted || !issued.passwords,
        None => is_restricted && !identities::identities_of(read.view, read.space, user)?.is_empty(),
    })
}

fn needs_password<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<bool, Fatal> {
    let has_password = |account: UserRow| account.password_hash.is_some();
    Ok(policy::current(read)?.confirm_password && read.row(at::User { user })?.is_some_and(has_password))
}
