//! Password reset, for a user who has lost their password or never had one. An admin requests a token and gives it to
//! the user, who can set a password with it once.

use crate::accounts::grants::dismissal::{self, Given};
use crate::accounts::grants::{self, FixedGrant, Grant, Grantor};
use crate::accounts::in_person::{self, Doubt, Way};
use crate::accounts::mail::{addresses, links};
use crate::accounts::sessions::{self, KeepSession};
use crate::accounts::{confirmation, factors, suspensions};
use crate::engine::apply::SessionCreated;
use crate::engine::prelude::*;
use crate::engine::version::PASSWORD_TOKENS;
use crate::lists::changes::PendingChange;
use crate::policy::enforce;
use crate::{fields, names};

/// A user's password reset token. A new token replaces it, and any password change deletes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct PasswordTokenRow {
    token: TokenHash,
    /// The expiry time, on the replicated clock.
    expires_ms: u64,
    pub(crate) grantor: Grantor,
    doubt: Since<7, Doubt>,
    grant: Since<7, FixedGrant>,
}

impl PasswordTokenRow {
    /// The admin who has given the token out has seen it, so it ends with that admin's role, access or key.
    fn stands<V: View + ?Sized>(&self, read: &Reader<'_, V>, user: UserId, now_ms: u64) -> Result<bool, Fatal> {
        Ok(grants::is_valid(read, self.grantor)?
            && Grant::from(self.grant.0).lets_reset(read, user, self.grantor, now_ms)?)
    }
}

/// Stores a password reset token for the user. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AllowPassword {
    pub user: String,
    pub token: TokenHash,
    /// The token's lifetime, on the replicated clock.
    pub ttl_ms: u64,
}

impl Rules for AllowPassword {
    const PROPERTIES: Properties = Properties::new(PASSWORD_TOKENS, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::AllowPassword).user(&self.user)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::session_ttl_ms(self.ttl_ms)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SessionCreated>, Stop> {
        let ResolvedUser { id: user, name, .. } = context.read().require_user(&context.caller, &self.user)?;
        PrivilegedAction::AllowPassword.only_if(context.caller.is_admin())?;
        let account = context.read().user(user)?;
        enforce::check_password(&context.read(), &account)?;
        if user == context.caller.id {
            confirmation::check_new_method(&context.read(), &context.caller, user)?;
        }
        context.check_conditions(Some(account.rev))?;
        let row = PasswordTokenRow {
            token: self.token,
            expires_ms: context.now_ms().saturating_add(self.ttl_ms),
            grantor: grants::grantor(context, user),
            doubt: Since(in_person::of_change(context, user)?),
            grant: Since(Grant::of_caller(context, user)?.0.into()),
        };
        context.put(at::PasswordToken { user }, &row);
        context.touch(Touched::User { user });
        Ok(Applied::new(SessionCreated {
            user: name,
            expires_at_ms: context.wall_ms.saturating_add(self.ttl_ms),
        }))
    }
}

/// Sets a user's password with a reset token, and ends all of the user's sessions. Root only: the node proposes it with
/// the token from the request.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SetPassword {
    pub user: String,
    pub token: TokenHash,
    pub password_hash: String,
}

impl Rules for SetPassword {
    const PROPERTIES: Properties = Properties::new(PASSWORD_TOKENS, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::SetPassword).user(&self.user)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::password_hash(&self.password_hash)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        PrivilegedAction::SignIn.only_if(context.caller.is_root())?;
        let found = token_owner(&context.read(), &self.user, self.token, context.now_ms())?;
        let user = found.ok_or(Refusal::WrongPasswordToken)?;
        context.check_conditions(None)?;
        let mut row = context.read().user(user)?;
        suspensions::check(&context.read(), &ResolvedUser::of(user, row.clone()), context.now_ms())?;
        enforce::check_password(&context.read(), &row)?;
        row.password_hash = Some(self.password_hash);
        row.rev = context.rev;
        context.put(at::User { user }, &row);
        context.touch(Touched::User { user });
        let is_mailed = links::is_reset(&context.read(), user, self.token, context.now_ms())?;
        let doubt = match is_mailed {
            // Any session of an admin can choose the mail server.
            true => in_person::of_way(&context.read(), user, Way::Address)?.max(Doubt::Admin),
            false => context.read().require(at::PasswordToken { user })?.doubt.0,
        };
        in_person::mark(context, user, Way::PASSWORD, doubt)?;
        delete_token(context, user)?;
        dismissal::record(context, user, Given::Password, false)?;
        // An intruder in the mailbox must not get new guesses at the second factor.
        if !is_mailed {
            factors::after_new_password(context, user, false)?;
        }
        sessions::end_all(context, user, KeepSession::None)?;
        addresses::ask_owner(context, user)?;
        context.submit(PendingChange::Arrived(user))?;
        Ok(Applied::new(Deleted))
    }
}

/// Returns whether the stored token could set the user's password.
pub(crate) fn works<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    row: &PasswordTokenRow,
) -> Result<bool, Fatal> {
    let Some(name) = read.name_of(user)? else {
        return Ok(false);
    };
    Ok(token_owner(read, &name, row.token, read.system()?.elapsed_ms)?.is_some())
}

/// Deletes the user's password reset token, if there is one, and ends the mailed ones.
pub(crate) fn delete_token<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    links::withdraw(context, user)?;
    let key = at::PasswordToken { user };
    if context.read().row(key)?.is_some() {
        context.delete(key);
        context.touch(Touched::User { user });
    }
    Ok(())
}

/// Checks whether [`SetPassword`] would succeed. A node asks this before it computes the expensive password hash. Root
/// only.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckPasswordToken {
    pub user: String,
    pub token: TokenHash,
}

impl TypedQuery for CheckPasswordToken {
    type Answer = bool;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<bool, Stop> {
        PrivilegedAction::ReadCredentials.only_if(who.is_root())?;
        Ok(token_owner(read, &self.user, self.token, system.elapsed_ms)?.is_some())
    }
}

/// Returns the user's id if the reset token is valid. An unknown user gives the same result as a wrong token, so that
/// callers cannot find out which users exist.
fn token_owner<V: View + ?Sized>(
    read: &Reader<'_, V>,
    name: &str,
    token: TokenHash,
    now_ms: u64,
) -> Result<Option<UserId>, Fatal> {
    let Some(ResolvedUser { id: user, .. }) = read.user_named(name)? else {
        return Ok(None);
    };
    Ok(match read.row(at::PasswordToken { user })? {
        Some(row) if row.token == token && row.expires_ms > now_ms && row.stands(read, user, now_ms)? => Some(user),
        _ => links::is_reset(read, user, token, now_ms)?.then_some(user),
    })
}
