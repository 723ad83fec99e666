//! Signing in through an issuer whose tokens may also decide the user's role and profile.
//!
//! The cluster follows what an issuer changes. It remembers what the issuer last said, so a role that an admin gave by
//! hand stays until the issuer says something new.

#[doc(hidden)]
pub mod imported;
#[doc(hidden)]
pub mod login;
#[doc(hidden)]
pub mod logout;
#[doc(hidden)]
pub mod renewal;

use self::login::Clues;
use crate::accounts::grants::logins;
use crate::accounts::identities::{self, Identity};
use crate::accounts::in_person::{self, Doubt, Way};
use crate::accounts::last_use::{self, Used};
use crate::accounts::mail::{addresses, vouching};
use crate::accounts::one_time::{self, check_root};
use crate::accounts::sessions::apps::App;
use crate::accounts::sessions::{self, NewSession, SessionTerms};
use crate::accounts::suspensions;
use crate::accounts::users::{self, NewUser, UpdateUser};
use crate::engine::apply::SessionCreated;
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::engine::version::SIGN_IN_METHODS;
use crate::entity::UserRole;
use crate::fields;
use crate::limits::USER_IDENTITIES_MAX;
use crate::lists::changes::PendingChange;
use crate::policy::{self, look_alikes};

/// The cluster version from which issuers link imported accounts, give rooms and end sessions.
#[doc(hidden)]
pub const COMPANY_LOGIN: u32 = 6;
/// The maximum number of [`SignInWithIssuer::earlier`] identities.
pub const EARLIER_IDENTITIES_MAX: usize = 16;

/// What the issuer last said about a user who signs in through it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct IssuedRow {
    pub(super) passwords: bool,
    is_admin: bool,
    is_guest: bool,
}

/// What an issuer's settings and one of its tokens say about a user.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct Statement {
    pub profile: NewUser,
    /// Whether an unknown identity gets a new user.
    pub creates_user: bool,
    /// Whether that new user is a guest, whatever the token says.
    pub creates_guest: bool,
    /// Whether an existing user gets the display name and the picture of `profile`.
    pub syncs_profile: bool,
    /// Whether the user may add other ways to sign in.
    pub passwords: bool,
    /// `None` if the issuer does not decide it.
    pub is_admin: Option<bool>,
    pub is_guest: Option<bool>,
}

/// Begins or prolongs the session of the user who has an identity. Root only: the node proposes it after verifying the
/// issuer's token.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct SignInWithIssuer {
    pub identity: Identity,
    /// The identities that the same token had under other settings of the issuer. They are looked up first, so that a
    /// new setting takes nobody's account away.
    pub earlier: Vec<Identity>,
    pub statement: Statement,
    pub token: TokenHash,
    /// Whether `token` is that of an existing session.
    pub prolongs: bool,
    pub device: Option<String>,
    /// The session's lifetime, on the replicated clock.
    pub ttl_ms: u64,
    /// How long the session's devices are still notified after it has expired.
    pub push_ttl_ms: u64,
    /// For OpenID Connect, the hash of the flow, which signs in once.
    pub flow: Option<TokenHash>,
}

impl SignInWithIssuer {
    pub fn new(identity: Identity, statement: Statement, token: TokenHash, ttl_ms: u64) -> Self {
        Self {
            identity,
            earlier: Vec::new(),
            statement,
            token,
            prolongs: false,
            device: None,
            ttl_ms,
            push_ttl_ms: 0,
            flow: None,
        }
    }

    pub(crate) fn identities(&self) -> impl Iterator<Item = &Identity> {
        self.earlier.iter().chain([&self.identity])
    }

    /// Returns whether one of the identities belongs to a user.
    fn is_known<V: View>(&self, context: &Context<'_, V>) -> Result<bool, Fatal> {
        for identity in self.identities() {
            if identities::owner(context, identity)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn find_or_create<V: View>(&self, context: &mut Context<'_, V>) -> Result<ResolvedUser, Stop> {
        let mut owners = Vec::new();
        for identity in self.identities() {
            owners.push(identities::owner(context, identity)?);
        }
        let is_linked = owners.last().is_some_and(Option::is_some);
        let mut owners = owners.into_iter().flatten();
        if self.prolongs {
            let session = sessions::require_valid(context, self.token)?;
            return Ok((owners.find(|owner| owner.id == session.user)).ok_or(Refusal::OtherIdentity)?);
        }
        let statement = &self.statement;
        let Some(owner) = owners.next() else {
            if !statement.creates_user {
                return Err(Refusal::UnknownIdentity.into());
            }
            let is_guest = statement.creates_guest || statement.is_guest == Some(true);
            return identities::create(
                context,
                &self.identity,
                &self.earlier,
                statement.profile.clone(),
                is_guest,
            );
        };
        if !is_linked && identities::identities_of(context.state, context.space, owner.id)?.len() < USER_IDENTITIES_MAX
        {
            let doubt = self.doubt(context, owner.id)?;
            identities::link(context, owner.id, &self.identity)?;
            in_person::mark(context, owner.id, Way::of(&self.identity), doubt)?;
        }
        Ok(owner)
    }

    /// Returns the least doubt about the identities of this sign-in that belong to the user.
    fn doubt<V: View>(&self, context: &Context<'_, V>, user: UserId) -> Result<Doubt, Fatal> {
        let (read, mut least) = (context.read(), Doubt::Unproven);
        for identity in self.identities() {
            let name = &identity.name();
            if least != Doubt::None && read.row(at::UserIdentity { user, name })?.is_some() {
                least = least.min(in_person::of_way(&read, user, Way::of(identity))?);
            }
        }
        Ok(least)
    }
}

impl Rules for SignInWithIssuer {
    const PROPERTIES: Properties = Properties::new(SIGN_IN_METHODS, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let role = |is_admin| if is_admin { UserRole::Admin } else { UserRole::User };
        let action = match self.prolongs {
            true => AuditAction::ProlongSession,
            false => AuditAction::SignIn,
        };
        Audit::of(action)
            .with(AuditDetail::Identity(self.identity.clone()))
            .with(self.statement.is_admin.map(role).map(AuditDetail::UserRole))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if self.earlier.len() > EARLIER_IDENTITIES_MAX {
            let detail = format!("a sign-in may name at most {EARLIER_IDENTITIES_MAX} earlier identities");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        self.identities().try_for_each(Identity::check)?;
        self.statement.profile.check()?;
        fields::optional(&self.device, fields::device)?;
        fields::session_ttl_ms(self.ttl_ms)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SessionCreated>, Stop> {
        self.run(context, Clues::default(), &[], None, None)
    }
}

impl SignInWithIssuer {
    /// The arguments are those of [`login::SignInWithLogin`]. With `idle_ms`, a use of the session prolongs it.
    fn run<V: View>(
        self,
        context: &mut Context<'_, V>,
        clues: Clues<'_>,
        rooms: &[(String, bool)],
        app: Option<App>,
        idle_ms: Option<u64>,
    ) -> Result<Applied<SessionCreated>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        context.drop_conditions();
        self.flow.map(|hash| one_time::use_once(context, hash)).transpose()?;
        clues.follow(context, &self)?;
        let user = self.find_or_create(context)?;
        suspensions::check(&context.read(), &user, context.now_ms())?;
        // The session begins last, because its id is the command's last revision.
        let doubt = self.follow_issuer(context, &user, clues.trusted_address, rooms)?;
        // The issuer decides whether its users need a second factor.
        let set_terms = |terms: &mut SessionTerms| (terms.is_verified, terms.push_ttl_ms) = (true, self.push_ttl_ms);
        if self.prolongs {
            let prolonged = sessions::prolong(context, self.token, user.name, self.ttl_ms)?;
            sessions::change(context, self.token, set_terms)?;
            return Ok(prolonged);
        }
        let mut session = NewSession::new(self.token, self.device, idle_ms.unwrap_or(self.ttl_ms));
        session.is_renewable = idle_ms.is_some();
        set_terms(&mut session.terms);
        session.doubt = doubt;
        session.app = app;
        sessions::begin(context, user, session)
    }

    /// Applies all that the issuer says about the user. Returns the doubt about their identity.
    fn follow_issuer<V: View>(
        &self,
        context: &mut Context<'_, V>,
        user: &ResolvedUser,
        trusted_address: Option<&str>,
        rooms: &[(String, bool)],
    ) -> Result<Doubt, Stop> {
        logins::vouch(context, user.id)?;
        let doubt = self.doubt(context, user.id)?;
        if let Some(address) = trusted_address {
            let identities: Vec<_> = self.identities().collect();
            vouching::follow_login(context, user.id, &identities, address, doubt)?;
        }
        follow(context, user, self.statement.clone(), doubt)?;
        addresses::ask_owner_once(context, user.id)?;
        context.submit(PendingChange::Arrived(user.id))?;
        let mut issuers = vec![self.identity.issuer.as_str()];
        for Identity { issuer, .. } in &self.earlier {
            if !issuers.contains(&issuer.as_str()) {
                issuers.push(issuer);
            }
        }
        last_use::note(context, user.id, Used::of(&self.identity))?;
        for room in rooms {
            context.submit(PendingChange::RoomIssued(&issuers, user, room))?;
        }
        Ok(doubt)
    }
}

/// Completes the interactive authentication of a Matrix device, if its user has the identity. Root only: the node
/// proposes it after the user has signed in at the issuer again.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct ConfirmWithIssuer {
    pub identity: Identity,
    pub session: Revision,
    /// The hash of the flow, which works once.
    pub flow: TokenHash,
}

impl ConfirmWithIssuer {
    pub fn new(identity: Identity, session: Revision, flow: TokenHash) -> Self {
        Self {
            identity,
            session,
            flow,
        }
    }
}

impl Rules for ConfirmWithIssuer {
    const PROPERTIES: Properties = Properties::new(SIGN_IN_METHODS, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::ConfirmSession)
            .with(AuditDetail::Identity(self.identity.clone()))
            .with(AuditDetail::Session(self.session))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.identity.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        one_time::use_once(context, self.flow)?;
        let user = identities::owner(context, &self.identity)?
            .ok_or(Refusal::OtherIdentity)?
            .id;
        let session = context.read().row(at::UserSession {
            user,
            began: self.session,
        })?;
        let token = session.ok_or(Refusal::OtherIdentity)?.token;
        context.submit(PendingChange::IssuerConfirmed(user, token))?;
        let doubt = in_person::of_way(&context.read(), user, Way::of(&self.identity))?;
        in_person::note_confirmation(context, token, doubt)?;
        Ok(Applied::new(Changed))
    }
}

/// Applies what the issuer says about the user's role and profile. `doubt` is that about the user's identity.
fn follow<V: View>(
    context: &mut Context<'_, V>,
    user: &ResolvedUser,
    said: Statement,
    doubt: Doubt,
) -> Result<(), Stop> {
    let (read, key) = (context.read(), at::Issued { user: user.id });
    let (stored, account) = (read.row(key)?, read.user(user.id)?);
    if account.is_deleting.0 {
        return Ok(());
    }
    let before = stored.unwrap_or_default();
    let guest = said.is_guest.filter(|is_guest| *is_guest != before.is_guest);
    let is_guest = guest.unwrap_or(user.is_guest);
    let now = IssuedRow {
        passwords: said.passwords,
        is_admin: said.is_admin.unwrap_or(before.is_admin) && !is_guest,
        is_guest: said.is_guest.unwrap_or(before.is_guest),
    };
    let role = match (before.is_admin, now.is_admin) {
        (false, true) => Some(UserRole::Admin),
        (true, false) if user.role == UserRole::Admin => Some(UserRole::User),
        _ => is_guest.then_some(UserRole::User),
    };
    let mut update = UpdateUser {
        user: user.name.clone(),
        role: Since(role),
        ..UpdateUser::default()
    };
    if said.syncs_profile {
        let any_name = policy::rights_of(&read, user.role, user.is_guest)?.look_alike_names;
        if let Some(name) = said.profile.display_name
            && (any_name || split_fatal(look_alikes::check(&read, Some(user.id), None, Some(&name)))?.is_ok())
        {
            update.display_name = Patch::Set(name);
        }
        update.avatar.0 = said.profile.avatar.map_or(Patch::Keep, Patch::Set);
    }
    let role_doubt = match user.role {
        UserRole::Admin => in_person::of_way(&read, user.id, Way::ROLE)?.min(doubt),
        _ => doubt,
    };
    users::update(context, update, guest, None)?;
    // A thief may have linked the identity of a real admin to another account.
    if role == Some(UserRole::Admin) {
        in_person::mark(context, user.id, Way::ROLE, role_doubt)?;
    }
    if stored != Some(now) {
        context.put_invisible(key, &now);
    }
    Ok(())
}
