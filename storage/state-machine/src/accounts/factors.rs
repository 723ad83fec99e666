//! Second factors: an authenticator app (TOTP), passkeys, and the recovery codes that stand in for them.
//!
//! A user who has one cannot sign in with the password alone. A new password keeps them. This file adds and removes
//! factors, and [`crate::accounts::proofs`] uses them.

use std::fmt;

use crate::accounts::grants::account;
use crate::accounts::in_person::{self, Way};
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::{confirmation, one_time, sessions, users};
use crate::engine::prelude::*;
use crate::engine::version::{LASTING_LOCKOUT, SIGN_IN_METHODS};
use crate::entity::{User, UserRole};
use crate::{fields, names, policy};

pub const PASSKEYS_MAX: usize = 16;
pub const RECOVERY_CODES: usize = 10;
/// The maximum size of a secret, of a passkey's id and of its public key. An RSA key of 4096 bits takes half of it.
const PART_BYTES_MAX: usize = 1024;

/// A user's second factors. The row exists only while the user has an authenticator app or a passkey.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct FactorsRow {
    pub totp: Option<Totp>,
    pub passkeys: Vec<Passkey>,
    /// The hashes of the unused recovery codes.
    pub(super) recovery_codes: Vec<TokenHash>,
    /// The codes that were tried since the last right one.
    pub(super) guesses: u32,
    /// The earliest time for the next code, on the replicated clock.
    pub(super) next_guess_ms: u64,
}

/// The secret that a user's authenticator app shares with the cluster. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct Totp {
    pub secret: Vec<u8>,
    /// The time step of the last code that was accepted. Only codes of later steps are accepted.
    pub step: u64,
}

impl fmt::Debug for Totp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Totp(..)")
    }
}

/// A WebAuthn credential.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct Passkey {
    /// The revision that added it.
    pub id: Revision,
    pub name: String,
    pub credential_id: Vec<u8>,
    /// A COSE key.
    pub public_key: Vec<u8>,
    pub algorithm: i32,
    pub counter: u32,
    pub created_at_ms: u64,
    pub used_at_ms: Option<u64>,
    /// Set when an admin locks the user out by removing the password.
    pub needs_password: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum NewFactor {
    /// Replaces an earlier authenticator app.
    Totp(Totp),
    Passkey {
        passkey: Passkey,
        challenge: TokenHash,
    },
    /// Only replaces the recovery codes.
    RecoveryCodes,
}

/// Adds a factor of the caller. The node has verified that the caller holds it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct AddFactor {
    pub factor: NewFactor,
    /// The hashes of new recovery codes. If there are none, the present codes stay.
    pub recovery_codes: Vec<TokenHash>,
}

impl AddFactor {
    pub fn new(factor: NewFactor, recovery_codes: Vec<TokenHash>) -> Self {
        Self { factor, recovery_codes }
    }
}

impl Rules for AddFactor {
    const PROPERTIES: Properties = Properties::new(SIGN_IN_METHODS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::AddFactor).name(match self.factor {
            NewFactor::Totp(_) => "totp",
            NewFactor::Passkey { .. } => "passkey",
            NewFactor::RecoveryCodes => "recovery_code",
        })
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let bytes = match &self.factor {
            NewFactor::Totp(totp) => totp.secret.len(),
            NewFactor::Passkey { passkey, .. } => {
                fields::credential_name(&passkey.name)?;
                passkey.credential_id.len().max(passkey.public_key.len())
            }
            NewFactor::RecoveryCodes => 0,
        };
        if bytes > PART_BYTES_MAX || self.recovery_codes.len() > RECOVERY_CODES {
            let detail = format!("a secret, a passkey's id and its key may each have at most {PART_BYTES_MAX} bytes");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let user = context.caller.id;
        let mut factors = of_user(&context.read(), user)?.unwrap_or_default();
        if self.factor == NewFactor::RecoveryCodes && factors.is_empty() {
            return Err(AccountRefusal::NoFactor.into());
        }
        confirmation::check_new_method(&context.read(), &context.caller, user)?;
        context.check_conditions(None)?;
        let doubt = in_person::of_caller(context)?;
        match self.factor {
            NewFactor::Totp(totp) => {
                factors.totp = Some(totp);
                in_person::mark(context, user, Way::Totp, doubt)?;
            }
            NewFactor::Passkey { mut passkey, challenge } => {
                one_time::use_once(context, challenge)?;
                if (factors.passkeys.iter()).any(|known| known.credential_id == passkey.credential_id) {
                    return Err(AccountRefusal::PasskeyExists.into());
                }
                if factors.passkeys.len() >= PASSKEYS_MAX {
                    let passkeys_max = PASSKEYS_MAX as u64;
                    return Err(AccountRefusal::TooManyPasskeys { passkeys_max }.into());
                }
                (passkey.id, passkey.created_at_ms) = (context.rev, context.wall_ms);
                in_person::mark(context, user, Way::Passkey(passkey.id), doubt)?;
                factors.passkeys.push(passkey);
            }
            NewFactor::RecoveryCodes => {}
        }
        if !self.recovery_codes.is_empty() {
            factors.recovery_codes = self.recovery_codes;
            in_person::mark(context, user, Way::RecoveryCodes, doubt)?;
        }
        save(context, user, &factors);
        if let Some((token, _)) = context.caller.session {
            sessions::change(context, token, |terms| terms.is_verified = true)?;
        }
        Ok(Applied::new(Changed))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum Factor {
    Totp,
    Passkey(Revision),
    All,
}

/// Removes second factors. For their user and for admins. The recovery codes go with the last factor.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct RemoveFactor {
    /// `None` means the caller.
    pub user: Option<String>,
    pub factor: Factor,
}

impl RemoveFactor {
    pub fn new(user: Option<String>, factor: Factor) -> Self {
        Self { user, factor }
    }
}

impl Rules for RemoveFactor {
    const PROPERTIES: Properties = Properties::new(SIGN_IN_METHODS, Guests::Allowed).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let kind = match self.factor {
            Factor::Totp => "totp",
            Factor::Passkey(_) => "passkey",
            Factor::All => "all",
        };
        let user = self.user.clone().map(AuditDetail::User);
        Audit::of(AuditAction::RemoveFactor).with(user).name(kind)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        fields::optional(&self.user, |name| names::check("user", name))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let user = sessions::target_user(&context.read(), &context.caller, self.user.as_deref())?;
        let before = of_user(&context.read(), user)?.unwrap_or_default();
        let mut factors = before.clone();
        match self.factor {
            Factor::Totp => factors.totp = None,
            Factor::Passkey(id) => factors.passkeys.retain(|passkey| passkey.id != id),
            Factor::All => factors = FactorsRow::default(),
        }
        if factors == before {
            return Err(AccountRefusal::NoFactor.into());
        }
        confirmation::check(&context.read(), &context.caller, user)?;
        context.check_conditions(None)?;
        let had_way = account::has_way(&context.read(), user, &context.read().user(user)?)?;
        save(context, user, &factors);
        in_person::forget_removed(context, user, &factors)?;
        if had_way {
            account::note_removed_way(context, user)?;
        }
        Ok(Applied::new(Deleted))
    }
}

/// How a user can sign in, without any secret.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Factors {
    pub has_password: bool,
    pub has_totp: bool,
    pub passkeys: Vec<Passkey>,
    /// The number of unused recovery codes.
    pub recovery_codes: usize,
    /// Whether the policy demands a second factor of this user.
    pub is_required: bool,
    /// Whether the user may add a password, a factor or a key.
    pub may_add: bool,
}

/// Reads a user's [`Factors`]. For that user and for admins.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct GetFactors {
    /// `None` means the caller.
    pub user: Option<String>,
}

impl GetFactors {
    pub fn new(user: Option<String>) -> Self {
        Self { user }
    }
}

impl TypedQuery for GetFactors {
    type Answer = Factors;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        fields::optional(&self.user, |name| names::check("user", name))
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Factors, Stop> {
        let user = sessions::target_user(read, who, self.user.as_deref())?;
        let Some(account) = read.row(at::User { user })? else {
            return Ok(Factors::default());
        };
        let factors = of_user(read, user)?.unwrap_or_default();
        Ok(Factors {
            has_password: account.password_hash.is_some(),
            has_totp: factors.totp.is_some(),
            passkeys: factors.passkeys,
            recovery_codes: factors.recovery_codes.len(),
            is_required: account.role.0 == UserRole::Admin && policy::current(read)?.admin_second_factor,
            may_add: confirmation::may_add_methods(read, who, user, &account)?,
        })
    }
}

/// Refuses as [`AddFactor`] would, so that the caller learns of it before setting up an authenticator. Also refuses
/// below the cluster version that has factors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct CheckNewFactor {}

impl TypedQuery for CheckNewFactor {
    type Answer = (User, Factors);

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let QueryContext { read, who, .. } = state;
        let (needed, version) = (SIGN_IN_METHODS, read.version()?);
        if version < needed {
            return Err(Refusal::VersionTooLow { needed, version }.into());
        }
        confirmation::check_new_method(read, who, who.id)?;
        let user = users::render(read.user(who.id)?, who.id, who);
        Ok((user, GetFactors::default().answer(state)?))
    }
}

impl FactorsRow {
    fn is_empty(&self) -> bool {
        self.totp.is_none() && self.passkeys.is_empty()
    }
}

/// Handles a password that was set or removed. An admin who removes it locks the user out, so the user's present
/// passkeys no longer sign in alone.
pub(super) fn after_new_password<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    is_removed: bool,
) -> Result<(), Fatal> {
    let Some(mut factors) = of_user(&context.read(), user)? else {
        return Ok(());
    };
    let is_reset = user != context.caller.id;
    // A reset ends all sessions, so nobody can go on guessing. A user's own change may come from a stolen session.
    if is_reset {
        (factors.guesses, factors.next_guess_ms) = (0, 0);
    }
    for passkey in &mut factors.passkeys {
        let stays_locked = passkey.needs_password && context.version >= LASTING_LOCKOUT;
        passkey.needs_password = is_removed && (is_reset || stays_locked);
    }
    save(context, user, &factors);
    Ok(())
}

pub(crate) fn of_user<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Option<FactorsRow>, Fatal> {
    read.row(at::Factors { user })
}

pub(super) fn save<V: View>(context: &mut Context<'_, V>, user: UserId, factors: &FactorsRow) {
    match factors.is_empty() {
        true => context.delete(at::Factors { user }),
        false => context.put(at::Factors { user }, factors),
    }
    context.touch(Touched::Session { user });
}
