//! Keeps the sessions of Matrix apps alive while the login that began them vouches for their user
//! (docs/adr/0066-renewal-at-the-login.md).
//!
//! A renewal holds the refresh token of one sign-in at an issuer, and lists the sessions that derive from that sign-in.
//! The leader shows the token to the issuer, and records each step with [`RenewLogin`]. An app's session has a latest
//! end, which only the issuer's word moves. So it ends in time even if the leader never asks.

use std::fmt;

use blake2::{Blake2b256, Digest};

use super::login::SignInWithLogin;
use crate::accounts::identities::{self, Identity};
use crate::accounts::one_time::check_root;
use crate::accounts::sessions;
use crate::accounts::sessions::row::SessionRow;
use crate::engine::prelude::*;
use crate::fields;
use crate::limits::USER_SESSIONS_MAX;

/// The cluster version that brings renewals.
pub const RENEWALS: u32 = 7;
/// A longer refresh token is not kept. It must fit into the URL that carries a sign-in's ticket.
pub const REFRESH_TOKEN_BYTES_MAX: usize = 4096;
/// An outage of the issuer prolongs a session by its `session_ttl`, but at most by this.
const OUTAGE_MS_MAX: u64 = 24 * 3_600_000;
/// The wait after an attempt without a result. It outlasts a request to the issuer, so two leaders do not use one token
/// at once. It is shorter than the 30 seconds for which Okta accepts a replaced token.
const FIRST_WAIT_MS: u64 = 20_000;
/// How often the wait doubles.
const DOUBLINGS_MAX: u32 = 6;

/// An issuer's refresh token. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct RefreshToken(pub String);

impl fmt::Debug for RefreshToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RefreshToken(..)")
    }
}

impl RefreshToken {
    pub fn check(&self) -> Result<(), Rejection> {
        if !(1..=REFRESH_TOKEN_BYTES_MAX).contains(&self.0.len()) {
            let detail = format!("a refresh token must have 1 to {REFRESH_TOKEN_BYTES_MAX} bytes");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        Ok(())
    }

    pub fn hash(&self) -> TokenHash {
        TokenHash(Blake2b256::digest(&self.0).into())
    }
}

/// What a sign-in brings for its renewal.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct NewRenewal {
    pub token: RefreshToken,
    /// The claim `sub`, which every later answer of the issuer must repeat.
    pub sub: String,
    /// For an app's session, how long it lasts without a use. `None` for a session of the page, which is not prolonged
    /// itself, and passes the renewal on to the apps that its user approves.
    pub idle_ms: Option<u64>,
    /// Whether the issuer has only one refresh token for each person, so that this one renews their earlier sign-ins too.
    pub is_only_token: bool,
}

impl NewRenewal {
    pub(super) fn check(&self) -> Result<(), Rejection> {
        self.token.check()?;
        fields::subject(&self.sub)?;
        self.idle_ms.map_or(Ok(()), fields::session_ttl_ms)
    }
}

/// A session's part in a renewal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Renewed {
    pub(crate) number: Revision,
    /// When an app's session expires if it is not used again, whatever the issuer says.
    pub(crate) idle_until_ms: Option<u64>,
}

/// It is deleted with its last session. All times are on the replicated clock.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RenewalRow {
    /// The issuer as the settings name it, and the claim `sub`.
    person: Identity,
    token: RefreshToken,
    /// The issuer's `session_ttl`.
    ttl_ms: u64,
    vouched_ms: u64,
    /// The number of attempts since then.
    attempts: u32,
    due_ms: u64,
    pages: Vec<Revision>,
    /// The issuer is asked only while an app has a session.
    apps: Vec<Revision>,
}

/// An entry of the queue of renewals. All data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RenewalDueRow {}

impl RenewalRow {
    fn latest_end_ms(&self) -> u64 {
        (self.vouched_ms.saturating_add(self.ttl_ms)).saturating_add(self.ttl_ms.min(OUTAGE_MS_MAX))
    }

    /// Half of the time is left for further attempts, so that a short outage does not delay a refusal beyond `ttl_ms`.
    fn note_vouching(&mut self, now_ms: u64, ttl_ms: u64) {
        (self.vouched_ms, self.ttl_ms, self.attempts) = (now_ms, ttl_ms, 0);
        self.due_ms = now_ms.saturating_add(ttl_ms / 2);
    }

    fn postponed(mut self, now_ms: u64) -> Self {
        let wait_ms = FIRST_WAIT_MS << self.attempts.min(DOUBLINGS_MAX);
        self.due_ms = now_ms.saturating_add(wait_ms.min(self.ttl_ms / 8));
        self.attempts = self.attempts.saturating_add(1);
        self
    }

    fn entry(&self, at::Renewal { user, number }: at::Renewal) -> Option<at::RenewalDue> {
        let at_ms = self.due_ms;
        (!self.apps.is_empty()).then_some(at::RenewalDue { at_ms, user, number })
    }

    /// Stores or deletes the row, and moves its entry in the queue. Takes no revision.
    fn store<V: View>(&self, context: &mut Context<'_, V>, key: at::Renewal) -> Result<(), Fatal> {
        if let Some(entry) = context.read().row(key)?.and_then(|before| before.entry(key)) {
            context.delete_invisible(entry);
        }
        if let Some(entry) = self.entry(key) {
            context.put_invisible(entry, &RenewalDueRow {});
        }
        match self.pages.is_empty() && self.apps.is_empty() {
            true => context.delete_invisible(key),
            false => context.put_invisible(key, self),
        }
        Ok(())
    }
}

/// Makes the session of a sign-in the first of a renewal.
pub(super) fn begin<V: View>(
    context: &mut Context<'_, V>,
    token: TokenHash,
    (issuer, ttl_ms): (String, u64),
    new: NewRenewal,
) -> Result<(), Stop> {
    let SessionRow { user, began, .. } = context.read().require(at::Session { token })?;
    let mut key = at::Renewal { user, number: began };
    let mut row = RenewalRow {
        person: Identity {
            issuer,
            subject: new.sub,
        },
        token: new.token,
        ttl_ms,
        vouched_ms: 0,
        attempts: 0,
        due_ms: 0,
        pages: Vec::new(),
        apps: Vec::new(),
    };
    if new.is_only_token {
        let [from, to] = [Revision(0), began].map(|number| at::Renewal { user, number });
        let mut others = context.read().rows(from..to, false, USER_SESSIONS_MAX)?.into_iter();
        if let Some((earlier, other)) = others.rfind(|(_, other)| other.person == row.person) {
            (key, row.pages, row.apps) = (earlier, other.pages, other.apps);
        }
    }
    row.note_vouching(context.now_ms(), ttl_ms);
    add(context, (key, row), token, new.idle_ms)
}

/// Gives an app's new session the renewal of the session in which its user has approved it, if that has one.
pub(crate) fn join<V: View>(
    context: &mut Context<'_, V>,
    approver: &SessionRow,
    token: TokenHash,
    idle_ms: u64,
) -> Result<(), Stop> {
    let Some(Renewed { number, .. }) = approver.renewal.0 else {
        return Ok(());
    };
    let user = approver.user;
    let key = at::Renewal { user, number };
    // Making room for the new session may have ended the approver's.
    match context.read().row(key)? {
        Some(row) => add(context, (key, row), token, Some(idle_ms)),
        None => Ok(()),
    }
}

fn add<V: View>(
    context: &mut Context<'_, V>,
    (key, mut row): (at::Renewal, RenewalRow),
    token: TokenHash,
    idle_ms: Option<u64>,
) -> Result<(), Stop> {
    let mut session = context.read().require(at::Session { token })?;
    session.renewal.0 = Some(Renewed {
        number: key.number,
        idle_until_ms: idle_ms.map(|idle_ms| context.now_ms().saturating_add(idle_ms)),
    });
    sessions::store(context, token, &session)?;
    match idle_ms {
        Some(_) => row.apps.push(session.began),
        None => row.pages.push(session.began),
    }
    row.store(context, key)?;
    set_latest_end(context, key.user, &row.apps, row.latest_end_ms())
}

/// Call it when a session ends or expires.
pub(crate) fn leave<V: View>(context: &mut Context<'_, V>, session: &mut SessionRow) -> Result<(), Fatal> {
    let Some(Renewed { number, .. }) = session.renewal.0.take() else {
        return Ok(());
    };
    let user = session.user;
    let key = at::Renewal { user, number };
    let mut row = context.read().require(key)?;
    row.pages.retain(|began| *began != session.began);
    row.apps.retain(|began| *began != session.began);
    row.store(context, key)
}

fn session_of<V: View>(
    context: &Context<'_, V>,
    user: UserId,
    began: Revision,
) -> Result<(TokenHash, SessionRow), Fatal> {
    let token = context.read().require(at::UserSession { user, began })?.token;
    Ok((token, context.read().require(at::Session { token })?))
}

/// A session that has expired stays so, because its client may have been told.
fn set_latest_end<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    apps: &[Revision],
    at_ms: u64,
) -> Result<(), Stop> {
    for &began in apps {
        let (token, mut session) = session_of(context, user, began)?;
        if let Some(idle_until_ms) = session.renewal.0.and_then(|it| it.idle_until_ms)
            && session.expires_ms > context.now_ms()
        {
            session.rotation.0.latest_end_ms = Some(at_ms);
            session.expires_ms = idle_until_ms.min(at_ms);
            sessions::store(context, token, &session)?;
        }
    }
    Ok(())
}

/// Records one step of asking an issuer about a person. Root only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RenewLogin {
    pub user: UserId,
    pub number: Revision,
    /// The hash of the refresh token that the step is about. The step is refused if another one has replaced it.
    pub token: TokenHash,
    pub step: RenewalStep,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum RenewalStep {
    /// The proposer is about to ask the issuer. It also sets the time of the next attempt, so a failure needs no step.
    Begin,
    /// The issuer has replaced the token. It is safe to repeat.
    Keep(RefreshToken),
    /// The issuer would sign the person in like this.
    Vouch(Box<SignInWithLogin>),
    /// The issuer has refused the token or the person.
    Refuse,
    /// The settings no longer ask for renewals, and have this `session_ttl`.
    Stop(u64),
    /// The proposer does not know the issuer, or the rules refuse what it says. That is no outage, so it prolongs
    /// nothing. The token stays, because an operator can still mend the cause.
    Pause,
}

impl Rules for RenewLogin {
    const PROPERTIES: Properties = Properties::new(RENEWALS, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    /// A renewal that changes no role, profile or room takes no revision, and so gets no record.
    fn audit(&self) -> Audit {
        match &self.step {
            RenewalStep::Vouch(login) => login.sign_in.audit(),
            RenewalStep::Refuse => Audit::of(AuditAction::RefusedRenewal),
            RenewalStep::Begin | RenewalStep::Keep(_) | RenewalStep::Stop(_) | RenewalStep::Pause => Audit::NONE,
        }
    }

    fn check(&mut self) -> Result<(), Rejection> {
        match &mut self.step {
            RenewalStep::Keep(token) => token.check(),
            RenewalStep::Vouch(login) => login.check(),
            RenewalStep::Stop(ttl_ms) => fields::session_ttl_ms(*ttl_ms),
            RenewalStep::Begin | RenewalStep::Refuse | RenewalStep::Pause => Ok(()),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        context.drop_conditions();
        let (user, number, now_ms) = (self.user, self.number, context.now_ms());
        let key = at::Renewal { user, number };
        let is_meant = |row: &RenewalRow| {
            row.token.hash() == self.token || matches!(&self.step, RenewalStep::Keep(new) if *new == row.token)
        };
        let row = context.read().row(key)?.filter(is_meant).ok_or(Refusal::NoSession)?;
        context.persist_clock();
        match self.step {
            RenewalStep::Begin if row.due_ms > now_ms => return Err(Refusal::NoSession.into()),
            RenewalStep::Begin => row.postponed(now_ms).store(context, key)?,
            RenewalStep::Pause => {
                let end_ms = row.vouched_ms.saturating_add(row.ttl_ms);
                set_latest_end(context, user, &row.apps, end_ms.max(now_ms))?;
                row.postponed(now_ms).store(context, key)?;
            }
            RenewalStep::Keep(token) => RenewalRow { token, ..row }.store(context, key)?,
            RenewalStep::Vouch(login) => vouch(context, (key, row), *login)?,
            RenewalStep::Refuse => end_sessions(context, user, &row)?,
            RenewalStep::Stop(ttl_ms) => {
                let end_ms = row.vouched_ms.saturating_add(ttl_ms);
                set_latest_end(context, user, &row.apps, end_ms.max(now_ms))?;
                for &began in row.pages.iter().chain(&row.apps) {
                    let (token, mut session) = session_of(context, user, began)?;
                    leave(context, &mut session)?;
                    sessions::store(context, token, &session)?;
                }
            }
        }
        Ok(Applied::new(Changed))
    }
}

fn vouch<V: View>(
    context: &mut Context<'_, V>,
    (key, mut row): (at::Renewal, RenewalRow),
    login: SignInWithLogin,
) -> Result<(), Stop> {
    let mut own = None;
    for identity in login.sign_in.identities() {
        own = own.or(identities::owner(context, identity)?.filter(|owner| owner.id == key.user));
    }
    let Some(user) = own else {
        return end_sessions(context, key.user, &row);
    };
    row.note_vouching(context.now_ms(), login.sign_in.ttl_ms);
    row.store(context, key)?;
    set_latest_end(context, user.id, &row.apps, row.latest_end_ms())?;
    // A suspension signs no app out, but it lets nothing about the account change.
    if context.read().user(user.id)?.may_act() {
        let address = login.trusted_address.0.as_deref();
        login.sign_in.follow_issuer(context, &user, address, &login.rooms)?;
    }
    Ok(())
}

/// The devices stay. An issuer also refuses a token after a new password, and the person can then sign in again.
fn end_sessions<V: View>(context: &mut Context<'_, V>, user: UserId, row: &RenewalRow) -> Result<(), Stop> {
    for &began in row.pages.iter().chain(&row.apps) {
        let (token, session) = session_of(context, user, began)?;
        sessions::expire_early(context, token, session)?;
    }
    Ok(())
}

/// Names the user in the audit record of a step.
pub(crate) fn audit_subject<V: View>(read: &Reader<'_, V>, user: UserId) -> Result<Option<AuditDetail>, Fatal> {
    Ok(read.name_of(user)?.map(AuditDetail::User))
}

/// A renewal whose issuer must be asked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueRenewal {
    pub user: UserId,
    pub number: Revision,
    /// The issuer as the settings named it, and the claim `sub`.
    pub person: Identity,
    pub token: RefreshToken,
    /// Whether an issuer has last called the user an admin.
    pub is_admin: bool,
}

/// Lists the renewals that have been due for the longest, at this time on the replicated clock. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListDueRenewals {
    pub now_ms: u64,
}

impl ListDueRenewals {
    /// The most renewals in an answer. The others stay in the queue.
    pub const LISTED_MAX: usize = 8;
}

impl TypedQuery for ListDueRenewals {
    type Answer = Vec<DueRenewal>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        check_root(who)?;
        let mut due = Vec::new();
        for (key, _) in read.pairs(&KeyGroup::all::<at::RenewalDue>(), Self::LISTED_MAX)? {
            let at::RenewalDue { at_ms, user, number } = RowKey::decode(&key)?;
            if at_ms <= self.now_ms {
                let RenewalRow { person, token, .. } = read.require(at::Renewal { user, number })?;
                due.push(DueRenewal {
                    user,
                    number,
                    person,
                    token,
                    is_admin: read.row(at::Issued { user })?.is_some_and(|said| said.is_admin),
                });
            }
        }
        Ok(due)
    }
}

/// Returns whether [`ListDueRenewals`] would list anything.
pub fn is_any_due(view: &dyn View, space: SpaceId, now_ms: u64) -> Result<bool, Fatal> {
    let first = Reader { view, space }.first(&KeyGroup::all::<at::RenewalDue>())?;
    let first = first.map(|(key, _)| at::RenewalDue::decode(&key)).transpose()?;
    Ok(first.is_some_and(|entry| entry.at_ms <= now_ms))
}
