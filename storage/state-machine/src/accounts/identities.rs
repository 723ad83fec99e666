//! Users who sign in through an external system, such as an app with its own accounts or a company's login.
//!
//! The external system (the issuer) signs a token that identifies the user by a subject. A node verifies the token, and
//! this module finds the user who has that identity. Users are matched by issuer and subject, never by name. The same
//! name may belong to another user in this store, or the issuer may reassign it.

use crate::accounts::grants::dismissal::{self, Given};
use crate::accounts::grants::{account, logins};
use crate::accounts::in_person::{self, Doubt, Way};
use crate::accounts::issuers::imported;
use crate::accounts::last_use::{self, Used};
use crate::accounts::mail::vouching;
use crate::accounts::sessions::{self, NewSession};
use crate::accounts::users::{self, NewUser};
use crate::accounts::{confirmation, former_accounts, suspensions};
use crate::engine::apply::SessionCreated;
use crate::engine::prelude::*;
use crate::engine::version::IDENTITIES;
use crate::limits::{NAME_BYTES_MAX, USER_IDENTITIES_MAX};
use crate::policy::{self, invites, look_alikes};
use crate::{fields, names};

/// The user who has an identity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct IdentityRow {
    pub(crate) user: UserId,
}

/// Marks that a user has an identity. All data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct UserIdentityRow {}

/// A user's identity at an external issuer.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Identity {
    pub issuer: String,
    pub subject: String,
}

/// The separator between issuer and subject in a key. Neither of them can contain control characters.
const SEPARATOR: char = '\n';

impl Identity {
    pub fn check(&self) -> Result<(), Rejection> {
        fields::issuer(&self.issuer)?;
        fields::subject(&self.subject)
    }

    pub(crate) fn name(&self) -> String {
        format!("{}{SEPARATOR}{}", self.issuer, self.subject)
    }

    fn of_name(name: &str) -> Result<Self, Fatal> {
        let parts = name.split_once(SEPARATOR);
        let (issuer, subject) = parts.ok_or_else(|| Fatal::Corrupt(format!("malformed identity {name:?}")))?;
        Ok(Self {
            issuer: issuer.to_owned(),
            subject: subject.to_owned(),
        })
    }
}

/// Signs in the user who has an identity. The node proposes it as root after verifying the issuer's token.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SignInAs {
    pub identity: Identity,
    /// The user to create if the identity is unknown. A name that is taken gets a numeric suffix. If `None`, an unknown
    /// identity is refused.
    pub new: Option<NewUser>,
    pub token: TokenHash,
    pub device: Option<String>,
    /// The session's lifetime, on the replicated clock.
    pub ttl_ms: u64,
}

impl Rules for SignInAs {
    const PROPERTIES: Properties = Properties::new(IDENTITIES, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::SignIn).with(AuditDetail::Identity(self.identity.clone()))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.identity.check()?;
        self.new.as_ref().map_or(Ok(()), NewUser::check)?;
        fields::optional(&self.device, fields::device)?;
        fields::session_ttl_ms(self.ttl_ms)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SessionCreated>, Stop> {
        PrivilegedAction::SignIn.only_if(context.caller.is_root())?;
        let user = match (owner(context, &self.identity)?, self.new) {
            (Some(user), _) => user,
            (None, None) => return Err(Refusal::UnknownIdentity.into()),
            (None, Some(new)) => create(context, &self.identity, &[], new, false)?,
        };
        last_use::note(context, user.id, Used::of(&self.identity))?;
        logins::vouch(context, user.id)?;
        let mut session = NewSession::new(self.token, self.device, self.ttl_ms);
        session.doubt = in_person::of_way(&context.read(), user.id, Way::of(&self.identity))?;
        sessions::begin(context, user, session)
    }
}

/// Extends a session after the issuer has confirmed its user again. Never shortens it. Root only, like [`SignInAs`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ProlongSession {
    pub identity: Identity,
    pub token: TokenHash,
    /// The session's new lifetime from now, on the replicated clock.
    pub ttl_ms: u64,
}

impl Rules for ProlongSession {
    const PROPERTIES: Properties = Properties::new(IDENTITIES, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::ProlongSession).with(AuditDetail::Identity(self.identity.clone()))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.identity.check()?;
        fields::session_ttl_ms(self.ttl_ms)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SessionCreated>, Stop> {
        PrivilegedAction::SignIn.only_if(context.caller.is_root())?;
        context.check_conditions(None)?;
        let session = sessions::require_valid(context, self.token)?;
        let owner = owner(context, &self.identity)?.filter(|owner| owner.id == session.user);
        let owner = owner.ok_or(Refusal::OtherIdentity)?;
        suspensions::check(&context.read(), &owner, context.now_ms())?;
        logins::vouch(context, owner.id)?;
        sessions::prolong(context, self.token, owner.name, self.ttl_ms)
    }
}

/// Links an identity to an existing user, who can then sign in through the issuer. For that user and for admins.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LinkIdentity {
    pub user: String,
    pub identity: Identity,
    /// Whether the node has verified that the caller owns the identity. Only admins may link one without proof.
    pub proven: bool,
}

impl Rules for LinkIdentity {
    const PROPERTIES: Properties = Properties::new(IDENTITIES, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let identity = AuditDetail::Identity(self.identity.clone());
        Audit::of(AuditAction::AddIdentity).user(&self.user).with(identity)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        self.identity.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (user, row) = users::authorize(context, &self.user)?;
        if !self.proven && !context.caller.is_admin() {
            return Err(PrivilegedAction::LinkUnprovenIdentity.into());
        }
        confirmation::check_identity(&context.read(), &context.caller, user, &row)?;
        context.check_conditions(Some(row.rev))?;
        let (way, doubt) = (Way::of(&self.identity), in_person::of_change(context, user)?);
        match owner(context, &self.identity)? {
            // Only root takes a grant over by linking the identity again.
            Some(owner) if owner.id == user && context.caller.id == UserId::ROOT => {
                in_person::vouch(context, user, way, doubt)?
            }
            Some(owner) if owner.id == user => {
                in_person::vouch(context, user, way, doubt)?;
                return Ok(Applied::new(Changed));
            }
            Some(_) => return Err(Refusal::IdentityTaken.into()),
            None => {
                link(context, user, &self.identity)?;
                in_person::mark(context, user, way, doubt)?;
            }
        }
        dismissal::record(context, user, Given::of(&self.identity), true)?;
        invites::note_own_change(context, user)?;
        Ok(Applied::new(Changed))
    }
}

/// Unlinks an identity from a user. Existing sessions stay valid.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct UnlinkIdentity {
    pub user: String,
    pub identity: Identity,
}

impl Rules for UnlinkIdentity {
    const PROPERTIES: Properties = Properties::new(IDENTITIES, Guests::Refused)
        .frees_space()
        .in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let identity = AuditDetail::Identity(self.identity.clone());
        Audit::of(AuditAction::RemoveIdentity).user(&self.user).with(identity)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        self.identity.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let (user, row) = users::authorize(context, &self.user)?;
        if owner(context, &self.identity)?.is_none_or(|owner| owner.id != user) {
            return Err(Refusal::NoIdentity { user: row.name }.into());
        }
        if user == context.caller.id {
            confirmation::check_identity(&context.read(), &context.caller, user, &row)?;
        }
        context.check_conditions(Some(row.rev))?;
        unlink(context, user, &self.identity)?;
        Ok(Applied::new(Deleted))
    }
}

/// Lists the identities with which a user can sign in. For that user and for admins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListIdentities {
    pub user: String,
}

impl TypedQuery for ListIdentities {
    type Answer = Vec<Identity>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Identity>, Stop> {
        let ResolvedUser { id, name, .. } = read.require_user(who, &self.user)?;
        if !who.is_admin() && who.id != id {
            return Err(Refusal::OnlySelfOrAdmin { user: name }.into());
        }
        Ok(identities_of(read.view, read.space, id)?)
    }
}

/// Releases the identities of a user who is being deleted.
pub(crate) fn delete_for_user<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    for identity in identities_of(context.state, context.space, user)? {
        let name = &identity.name();
        former_accounts::remember(context, user, name)?;
        context.delete(at::Identity { name });
    }
    imported::unlist(context, user)
}

/// Gives an undeleted user the identities back that nobody else has taken.
pub(crate) fn restore_for_user<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    for identity in identities_of(context.state, context.space, user)? {
        let name = &identity.name();
        match context.read().row(at::Identity { name })? {
            None => context.put(at::Identity { name }, &IdentityRow { user }),
            Some(_) => {
                context.delete(at::UserIdentity { user, name });
                dismissal::record(context, user, Given::of(&identity), false)?;
                in_person::mark(context, user, Way::of(&identity), Doubt::None)?;
                vouching::forget_login(context, user)?;
            }
        }
    }
    imported::enlist(context, user)
}

// ---- Helpers ----

/// Creates the user of a new identity. The user inherits the bans of a deleted account that had this identity, or one of
/// the `earlier` ones.
pub(super) fn create<V: View>(
    context: &mut Context<'_, V>,
    identity: &Identity,
    earlier: &[Identity],
    mut new: NewUser,
    is_guest: bool,
) -> Result<ResolvedUser, Stop> {
    let policy = policy::current(&context.read())?;
    let all = [identity].into_iter().chain(earlier);
    let is_guest = is_guest || all.clone().any(|one| policy.guest_issuers.contains(&one.issuer));
    let any_name = if is_guest { policy.guests } else { policy.users }.look_alike_names;
    let name = free_name(context, &new.user, any_name)?;
    if !any_name && !look_alikes::is_allowed(&context.read(), None, new.display_name.as_deref())? {
        new.display_name = None;
    }
    let user = users::create_external(context, NewUser { user: name, ..new }, is_guest)?;
    link(context, user.id, identity)?;
    for name in all.map(Identity::name) {
        if !former_accounts::find(&context.read(), &name)?.is_empty() {
            former_accounts::inherit(context, user.id, &name)?;
            break;
        }
    }
    Ok(user)
}

pub(super) fn owner<V: View>(context: &Context<'_, V>, identity: &Identity) -> Result<Option<ResolvedUser>, Fatal> {
    let read = context.read();
    let Some(IdentityRow { user: id }) = read.row(at::Identity { name: &identity.name() })? else {
        return Ok(None);
    };
    let row = read.user(id)?;
    Ok(Some(ResolvedUser::of(id, row)))
}

pub(crate) fn identities_of<V: View + ?Sized>(
    view: &V,
    space: crate::ids::SpaceId,
    user: UserId,
) -> Result<Vec<Identity>, Fatal> {
    let range = KeyGroup::of::<at::UserIdentity>(user).range(space);
    let rows = view.scan(&range.start, &range.end, false, USER_IDENTITIES_MAX)?;
    let decoded = rows
        .iter()
        .map(|(key, _)| Identity::of_name(at::UserIdentity::decode(key)?.name));
    decoded.collect()
}

pub(super) fn link<V: View>(context: &mut Context<'_, V>, user: UserId, identity: &Identity) -> Result<(), Stop> {
    if identities_of(context.state, context.space, user)?.len() == USER_IDENTITIES_MAX {
        let identities_max = USER_IDENTITIES_MAX as u64;
        return Err(Refusal::TooManyIdentities { identities_max }.into());
    }
    let name = &identity.name();
    context.put(at::Identity { name }, &IdentityRow { user });
    context.put(at::UserIdentity { user, name }, &UserIdentityRow {});
    context.touch(Touched::User { user });
    Ok(account::note_new_way(context, user)?)
}

pub(super) fn unlink<V: View>(context: &mut Context<'_, V>, user: UserId, identity: &Identity) -> Result<(), Fatal> {
    let name = &identity.name();
    former_accounts::remember(context, user, name)?;
    context.delete(at::Identity { name });
    context.delete(at::UserIdentity { user, name });
    context.touch(Touched::User { user });
    imported::close(context, user)?;
    vouching::forget_login(context, user)?;
    in_person::mark(context, user, Way::of(identity), Doubt::None)?;
    account::note_removed_way(context, user)?;
    dismissal::record(context, user, Given::of(identity), false)
}

/// The maximum number of names to try for a new user.
const NAMES_TRIED_MAX: u64 = 100;

/// Returns `wanted` if that name is free. Otherwise appends a number, counting up from the new user's id. The name of
/// a deleted user who was banned or blocked is not free, because the new user may be somebody else. Nor is a
/// reserved or look-alike name, unless `any_name`.
fn free_name<V: View>(context: &Context<'_, V>, wanted: &str, any_name: bool) -> Result<String, Stop> {
    let next = context.system.next_user.0;
    for tried in 0..NAMES_TRIED_MAX {
        let end = match tried {
            0 => String::new(),
            _ => format!("-{}", next + tried - 1),
        };
        let kept = wanted.floor_char_boundary(NAME_BYTES_MAX - end.len());
        let name = format!("{}{end}", &wanted[..kept]);
        let read = context.read();
        let is_taken = name == names::ROOT || read.row(at::UserName { name: &name })?.is_some();
        if !is_taken
            && former_accounts::find(&read, &name)?.is_empty()
            && (any_name || look_alikes::is_allowed(&read, Some(&name), None)?)
        {
            return Ok(name);
        }
    }
    let user = wanted.to_owned();
    Err(Refusal::UserExists { user }.into())
}
