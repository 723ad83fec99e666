//! The policy: what users and guests may do outside the roles of a room. Its rights and quotas do not
//! bind admins and services.
//!
//! The policy has one set of [`Rights`] for users and one for guests. Authentication gives each caller their set, so
//! every command and query sees it. `enforce` decides what the rights allow, and `quota` counts what they limit.

#[doc(hidden)]
pub mod advice;
pub(crate) mod enforce;
#[doc(hidden)]
pub mod erasure_and_logins;
#[doc(hidden)]
pub mod invites;
pub mod look_alikes;
pub mod quota;
#[doc(hidden)]
pub mod strict;

#[doc(hidden)]
pub use self::erasure_and_logins::SelfErasure;
use crate::engine::prelude::*;
pub use crate::engine::rights::{Rights, RightsPatch, UserSearch};
use crate::engine::version::POLICY;
use crate::entity::UserRole;
use crate::fields;

/// The highest value of [`Policy::password_chars_min`].
pub const PASSWORD_CHARS_MIN_MAX: u32 = 64;
/// The maximum number of issuers in [`Policy::guest_issuers`]. Every request of a user reads the policy.
pub const GUEST_ISSUERS_MAX: usize = 8;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Policy {
    pub users: Rights,
    pub guests: Rights,
    /// The length of the shortest new password. The nodes enforce it, because the log holds only hashes.
    pub password_chars_min: u32,
    /// Whether users show their password before they change it, or add another way to sign in.
    pub confirm_password: bool,
    /// Whether a user who signs in through an issuer may add a password, a factor or a key.
    pub issuer_passwords: bool,
    /// Whether an admin's session has only a user's rights if it began with a password alone.
    pub admin_second_factor: bool,
    /// The issuers whose tokens create guests instead of users.
    pub guest_issuers: Vec<String>,
    /// The revision of the last change, or 0 if no policy was ever chosen.
    pub rev: Revision,
    /// Whether access that an app, an issuer or an admin gave ends when the giver's does. See `accounts/grants`.
    #[doc(hidden)]
    pub strict_grants: Since<6, bool>,
    /// Whether a node that stays without a leader refuses the reads of users.
    #[doc(hidden)]
    pub require_leader: Since<6, bool>,
    /// Whether a redaction also removes `kind` and `client_id`, and no refusal is stored under an idempotency key.
    #[doc(hidden)]
    pub strict_deletion: Since<6, bool>,
    /// Whether users may erase their own accounts.
    #[doc(hidden)]
    pub self_erasure: Since<7, SelfErasure>,
    /// The seconds for which a sign-in through an issuer shows that the person still belongs there.
    #[doc(hidden)]
    pub login_vouches_s: Since<7, Option<u64>>,
    /// Whether an encrypted room refuses every message that is not encrypted.
    #[doc(hidden)]
    pub refuse_clear_text: Since<7, bool>,
}

/// A ready-made policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum Preset {
    /// For people who trust each other. It is the default.
    Team,
    /// For a store that strangers can join.
    Community,
}

impl Policy {
    fn of(preset: Preset) -> Self {
        let (users, password_chars_min) = match preset {
            Preset::Team => (Rights::ALL, 1),
            Preset::Community => (Rights::COMMUNITY, 10),
        };
        Self {
            users,
            guests: Rights::GUEST,
            password_chars_min,
            confirm_password: preset == Preset::Community,
            issuer_passwords: preset == Preset::Team,
            admin_second_factor: false,
            guest_issuers: Vec::new(),
            rev: Revision(0),
            strict_grants: Since(false),
            require_leader: Since(false),
            strict_deletion: Since(false),
            self_erasure: Since(SelfErasure::Off),
            login_vouches_s: Since(None),
            refuse_clear_text: Since(false),
        }
    }

    /// Returns the preset that has the same rights and the same rules for passwords, if there is one.
    pub fn preset(&self) -> Option<Preset> {
        let values = |policy: &Policy| {
            let passwords = (
                policy.password_chars_min,
                policy.confirm_password,
                policy.issuer_passwords,
            );
            (policy.users, policy.guests, passwords)
        };
        let mut presets = [Preset::Team, Preset::Community].into_iter();
        presets.find(|preset| values(&Self::of(*preset)) == values(self))
    }
}

/// Returns the current policy.
pub(crate) fn current<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<Policy, Fatal> {
    Ok(read.row(at::Policy {})?.unwrap_or_else(|| Policy::of(Preset::Team)))
}

/// Returns whether an admin has ever set the policy.
pub fn is_chosen<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    Ok(Reader { view, space }.row(at::Policy {})?.is_some())
}

/// Returns the rights of a user with this role.
pub(crate) fn rights_of<V: View + ?Sized>(
    read: &Reader<'_, V>,
    role: UserRole,
    is_guest: bool,
) -> Result<Rights, Fatal> {
    Ok(match (role, is_guest) {
        (UserRole::Admin | UserRole::Service, _) => Rights::ALL,
        (UserRole::User, false) => current(read)?.users,
        (UserRole::User, true) => current(read)?.guests,
    })
}

/// Changes the policy. The preset is applied first, then the other fields. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct UpdatePolicy {
    /// Replaces the rights and the rules for passwords.
    pub preset: Option<Preset>,
    pub users: RightsPatch,
    pub guests: RightsPatch,
    pub password_chars_min: Option<u32>,
    pub confirm_password: Option<bool>,
    pub issuer_passwords: Option<bool>,
    pub admin_second_factor: Option<bool>,
    pub guest_issuers: Option<Vec<String>>,
}

impl Rules for UpdatePolicy {
    // An operator must be able to restrict users who are filling the disks.
    const PROPERTIES: Properties = Properties::new(POLICY, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::UpdatePolicy)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let bad = |detail: String| Err(Rejection::new(Code::BadRequest, detail));
        if (self.password_chars_min).is_some_and(|chars| !(1..=PASSWORD_CHARS_MIN_MAX).contains(&chars)) {
            return bad(format!(
                "password_chars_min: must be from 1 to {PASSWORD_CHARS_MIN_MAX}"
            ));
        }
        if self.guests.rooms_per_day.is_some_and(|limit| limit != Some(0)) {
            return bad("guests.rooms_per_day: must be 0, because guests own no rooms".to_owned());
        }
        let issuers = self.guest_issuers.as_deref().unwrap_or_default();
        if issuers.len() > GUEST_ISSUERS_MAX {
            return bad(format!("guest_issuers: may name at most {GUEST_ISSUERS_MAX} issuers"));
        }
        issuers.iter().try_for_each(|issuer| fields::issuer(issuer))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Box<Policy>>, Stop> {
        let before = current_for_admin(&context.read(), &context.caller)?;
        context.check_conditions(Some(before.rev))?;
        let base = self.preset.map_or_else(|| before.clone(), Policy::of);
        let mut policy = Policy {
            users: self.users.apply_to(base.users),
            guests: self.guests.apply_to(base.guests),
            password_chars_min: self.password_chars_min.unwrap_or(base.password_chars_min),
            confirm_password: self.confirm_password.unwrap_or(base.confirm_password),
            issuer_passwords: self.issuer_passwords.unwrap_or(base.issuer_passwords),
            admin_second_factor: self.admin_second_factor.unwrap_or(before.admin_second_factor),
            guest_issuers: self.guest_issuers.unwrap_or_else(|| before.guest_issuers.clone()),
            rev: before.rev,
            strict_grants: before.strict_grants,
            require_leader: before.require_leader,
            strict_deletion: before.strict_deletion,
            self_erasure: before.self_erasure,
            login_vouches_s: before.login_vouches_s,
            refuse_clear_text: before.refuse_clear_text,
        };
        // Choosing the default for the first time is a change too: it ends the nodes' warning.
        if policy != before || before.rev == Revision(0) {
            policy.rev = context.rev;
            context.put(at::Policy {}, &policy);
            context.touch(Touched::Policy);
        }
        Ok(Applied::new(Box::new(policy)))
    }
}

impl Idempotent for UpdatePolicy {
    fn to_record(_: &Box<Policy>, _now_ms: u64) -> StoredResult {
        StoredResult::Changed
    }

    /// Returns the current policy.
    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Box<Policy>, Stop> {
        match stored {
            StoredResult::Changed => current_for_admin(&now.read(), now.who).map(Box::new),
            _ => Err(Refusal::KeyUsed.into()),
        }
    }
}

/// Reads the policy. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct GetPolicy {}

impl TypedQuery for GetPolicy {
    type Answer = Policy;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Policy, Stop> {
        current_for_admin(read, who)
    }
}

fn current_for_admin<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<Policy, Stop> {
    match who.is_admin() {
        true => Ok(current(read)?),
        false => Err(PrivilegedAction::Policy.into()),
    }
}
