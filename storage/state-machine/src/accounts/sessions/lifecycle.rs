//! Begins, prolongs and ends sessions, for all commands that sign a user in or out.

use super::apps::{self, APPS, App};
use super::assistants::Consent;
use super::refresh;
use crate::accounts::bot_keys::USER_KEYS_MAX;
use crate::accounts::grants::{self, Grant, GrantedSessionRow};
use crate::accounts::in_person::{Doubt, SessionDoubts};
use crate::accounts::issuers::renewal;
use crate::accounts::mail::vouching;
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::sessions::row::{SessionRow, UserSessionRow};
use crate::accounts::{devices, suspensions};
use crate::engine::apply::{SessionCreated, timers};
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::engine::rows::TimersRow;
use crate::engine::version::KEPT_FOR_PUSHERS;
use crate::limits::USER_SESSIONS_MAX;
use crate::lists::changes::PendingChange;
use crate::lists::events::Topic;
use crate::lists::keys::Expiring;
use crate::lists::refusals::apps::AppRefusal;

/// The expiry time of a key that does not expire. It has no timer.
pub(crate) const NEVER: u64 = u64::MAX;

/// How a session differs from one that began with a password alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct SessionTerms {
    /// Whether the user has shown a second factor, or came through an issuer.
    pub(crate) is_verified: bool,
    /// See [`crate::accounts::confirmation`].
    pub(crate) confirmed_until_ms: u64,
    /// How long the session's devices are still notified after it has expired.
    pub(crate) push_ttl_ms: u64,
    /// Whether the session has expired, and is kept only for its devices.
    pub(crate) is_kept_for_push: bool,
    /// See [`crate::accounts::bot_keys`].
    pub(crate) is_key: bool,
    /// When the key was last used, on the wall clock.
    pub(crate) used_at_ms: Option<u64>,
}

impl SessionRow {
    /// Returns the time at which the session's devices are removed at the latest.
    pub(crate) fn ends_ms(&self) -> u64 {
        self.expires_ms.saturating_add(self.terms.0.push_ttl_ms)
    }

    fn timer_ms(&self) -> u64 {
        match self.terms.0.is_kept_for_push {
            true => self.ends_ms(),
            false => self.expires_ms.min(self.rotation.0.next_expiry_ms().unwrap_or(NEVER)),
        }
    }

    /// Moves the expiry to this time, or to the session's latest end. Never shortens the session.
    pub(super) fn extend_to(&mut self, at_ms: u64) {
        let latest_ms = self.rotation.0.latest_end_ms.unwrap_or(NEVER);
        self.expires_ms = self.expires_ms.max(at_ms.min(latest_ms));
        if let Some(idle_until_ms) = self.renewal.0.as_mut().and_then(|it| it.idle_until_ms.as_mut()) {
            *idle_until_ms = at_ms.max(*idle_until_ms);
        }
    }
}

pub(crate) struct NewSession {
    token: TokenHash,
    device: Option<String>,
    ttl_ms: u64,
    pub(crate) terms: SessionTerms,
    /// Whether an admin or root opens the session, without a sign-in.
    pub(crate) is_given: bool,
    /// Whether a Matrix client prolongs the session by using it.
    pub(crate) is_renewable: bool,
    /// See [`SessionRow::service`].
    pub(crate) service: Option<TokenHash>,
    /// The doubt about what the user has shown.
    pub(crate) doubt: Doubt,
    pub(crate) app: Option<App>,
    /// Set for the session of an assistant.
    pub(crate) consent: Option<Consent>,
}

impl NewSession {
    pub(crate) fn new(token: TokenHash, device: Option<String>, ttl_ms: u64) -> Self {
        Self {
            token,
            device,
            ttl_ms,
            terms: SessionTerms::default(),
            is_given: false,
            is_renewable: false,
            service: None,
            doubt: Doubt::Unproven,
            app: None,
            consent: None,
        }
    }
}

pub(crate) fn begin<V: View>(
    context: &mut Context<'_, V>,
    ResolvedUser { id: user, name, .. }: ResolvedUser,
    new: NewSession,
) -> Result<Applied<SessionCreated>, Stop> {
    let NewSession {
        token,
        device,
        ttl_ms,
        terms,
        is_given,
        is_renewable,
        service,
        doubt,
        app,
        consent,
    } = new;
    let account = context.read().user(user)?;
    if account.is_deleting.0 {
        return Err(Refusal::UnknownCaller { user: name }.into());
    }
    suspensions::check(&context.read(), &ResolvedUser::of(user, account), context.now_ms())?;
    context.check_conditions(None)?;
    refresh::check_unused(context, token)?;
    if !terms.is_key {
        make_room(context, user)?;
    }
    // A key that is made in a session which an admin opened ends with that admin's role, like the session.
    let own = context
        .caller
        .session
        .filter(|_| terms.is_key && context.caller.id == user);
    let grantor = match own {
        Some((token, _)) => context.read().require(at::Session { token })?.grantor,
        None => grants::grantor(context, user),
    };
    let (grant, assistant) = match consent {
        Some(Consent { grant, assistant, .. }) => (Since(grant), Some(Box::new(assistant))),
        None if terms.is_key || is_given => (Grant::of_caller(context, user)?, None),
        None => (Since::default(), None),
    };
    if !terms.is_key && (is_renewable || terms.is_verified) {
        grants::account::note_sign_in(context, user)?;
    }
    let began = context.rev;
    let session = SessionRow {
        user,
        began,
        device,
        created_at_ms: context.wall_ms,
        expires_ms: context.now_ms().saturating_add(ttl_ms),
        grantor,
        grant,
        terms: Since(terms),
        service: Since(service),
        logins: Since::default(),
        rotation: Since::default(),
        doubts: context.since(SessionDoubts {
            sign_in: doubt,
            confirmation: Doubt::None,
        }),
        app: Since(app.filter(|_| context.version >= APPS)),
        family: Since::default(),
        assistant: Since(assistant),
        renewal: Since::default(),
    };
    AppRefusal::Blocked.unless(!apps::is_blocked(&context.read(), &session)?)?;
    apps::note_use(context, &session);
    if let Some(admin) = session.grantor.0 {
        context.put(at::GrantedSession { admin, began }, &GrantedSessionRow { user });
    }
    vouching::note_use(context, user)?;
    context.put(at::Session { token }, &session);
    context.put(at::UserSession { user, began }, &UserSessionRow { token });
    context.touch(Touched::Session { user });
    if session.expires_ms != NEVER {
        timers::set(context, session.expires_ms, Expiring::Session(user, began))?;
    }
    let timers = context.timers()?;
    let sessions = timers.sessions + 1;
    context.put(at::Timers {}, &TimersRow { sessions, ..timers });
    context.submit(PendingChange::SessionBegan(
        token,
        &session,
        is_renewable.then_some(ttl_ms),
    ))?;
    Ok(Applied::new(SessionCreated {
        user: name,
        expires_at_ms: context.wall_ms.saturating_add(ttl_ms),
    }))
}

/// Ends one session of a user who has the most that are allowed: the oldest that is no longer of use, or else the oldest.
fn make_room<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Stop> {
    let read = context.read();
    if sessions_of(&read, user)?.len() < USER_SESSIONS_MAX {
        return Ok(());
    }
    let mut sessions = rows_of(&read, user)?;
    sessions.retain(|(_, row)| !row.terms.0.is_key);
    if sessions.len() < USER_SESSIONS_MAX {
        return Ok(());
    }
    // Ending the session of a Matrix device would delete its keys. A user has fewer such devices than sessions.
    for index in (0..sessions.len()).rev() {
        if read
            .row(at::DeviceToken {
                token: sessions[index].0,
            })?
            .is_some()
        {
            sessions.remove(index);
        }
    }
    // Assistants are few too, and signing in must not disconnect one.
    sessions.retain(|(_, row)| row.assistant.0.is_none());
    let mut ended = &sessions[0];
    for session in sessions.iter().filter(|(_, row)| row.terms.0.is_kept_for_push) {
        if !devices::has_device_of_session(&read, user, session.1.began)? {
            ended = session;
            break;
        }
    }
    end(context, user, ended.1.began, ended.0)
}

/// Returns a session that has not expired, and whose app is not blocked.
pub(crate) fn require_valid<V: View>(context: &Context<'_, V>, token: TokenHash) -> Result<SessionRow, Stop> {
    let session = context.read().row(at::Session { token })?;
    let valid = session.filter(|session| session.expires_ms > context.now_ms());
    match valid {
        Some(session) if !apps::is_blocked(&context.read(), &session)? => Ok(session),
        _ => Err(Refusal::NoSession.into()),
    }
}

/// Makes a session of the user `name` last for `ttl_ms` from now. Never shortens it, and never prolongs a key.
pub(crate) fn prolong<V: View>(
    context: &mut Context<'_, V>,
    token: TokenHash,
    name: String,
    ttl_ms: u64,
) -> Result<Applied<SessionCreated>, Stop> {
    let (mut session, now_ms) = (require_valid(context, token)?, context.now_ms());
    if session.terms.0.is_key {
        return Err(AccountRefusal::AskedWithKey.into());
    }
    let (before_ms, timer_ms) = (session.expires_ms, session.timer_ms());
    session.extend_to(now_ms.saturating_add(ttl_ms));
    if session.expires_ms > before_ms {
        let user = session.user;
        let what = Expiring::Session(user, session.began);
        timers::unset(context, timer_ms, what);
        timers::set(context, session.timer_ms(), what)?;
        context.put(at::Session { token }, &session);
        context.touch(Touched::Session { user });
    }
    Ok(Applied::new(SessionCreated {
        user: name,
        expires_at_ms: context.wall_ms.saturating_add(session.expires_ms - now_ms),
    }))
}

/// Like [`prolong`], but takes no revision.
pub(crate) fn renew<V: View>(context: &mut Context<'_, V>, token: TokenHash, ttl_ms: u64) -> Result<(), Stop> {
    let mut session = require_valid(context, token)?;
    session.extend_to(context.now_ms().saturating_add(ttl_ms));
    store(context, token, &session)
}

/// Stores a changed session and moves its timer. Takes no revision.
pub(crate) fn store<V: View>(context: &mut Context<'_, V>, token: TokenHash, session: &SessionRow) -> Result<(), Stop> {
    let before_ms = context.read().require(at::Session { token })?.timer_ms();
    let what = Expiring::Session(session.user, session.began);
    timers::reschedule(context, before_ms, session.timer_ms(), what)?;
    context.put_invisible(at::Session { token }, session);
    Ok(())
}

/// Returns the terms of the caller's session. An earlier operation of a transaction may have ended that session.
pub(crate) fn own_terms<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
) -> Result<SessionTerms, Fatal> {
    let row = who.session.map(|(token, _)| read.row(at::Session { token }));
    Ok(row.transpose()?.flatten().map(|row| row.terms.0).unwrap_or_default())
}

pub(crate) fn change<V: View>(
    context: &mut Context<'_, V>,
    token: TokenHash,
    change: impl FnOnce(&mut SessionTerms),
) -> Result<(), Fatal> {
    let mut session = context.read().require(at::Session { token })?;
    let before = session.terms;
    change(&mut session.terms.0);
    if session.terms != before {
        context.put(at::Session { token }, &session);
        context.touch(Touched::Session { user: session.user });
    }
    Ok(())
}

/// Wakes the watchers of all of the user's sessions, so that their streams check the caller again.
pub(crate) fn wake_all<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    for (token, session) in rows_of(&context.read(), user)? {
        wake(context, token, &session);
    }
    Ok(())
}

fn wake<V: View>(context: &mut Context<'_, V>, key: TokenHash, session: &SessionRow) {
    for token in session.rotation.0.access_tokens().chain([key]) {
        context.wake(Topic::Session(token));
    }
}

/// Ends all of the user's sessions. With `KeepSession::Own`, keeps the session of the current request.
pub(crate) fn end_all<V: View>(context: &mut Context<'_, V>, user: UserId, spared: KeepSession) -> Result<(), Stop> {
    let own = match spared {
        KeepSession::Own | KeepSession::Devices => context.caller.session.map(|(token, _)| token),
        KeepSession::None => None,
    };
    for (began, token) in sessions_of(&context.read(), user)? {
        let is_kept = spared == KeepSession::Devices && context.read().row(at::DeviceToken { token })?.is_some();
        if own != Some(token) && !is_kept {
            end(context, user, began, token)?;
        }
    }
    Ok(())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeepSession {
    Own,
    /// The caller's session, and those of Matrix devices.
    Devices,
    None,
}

/// Returns whether the session has a device that is still notified after the session has expired.
pub(super) fn is_notified<V: View + ?Sized>(
    read: &Reader<'_, V>,
    token: TokenHash,
    session: &SessionRow,
) -> Result<bool, Fatal> {
    let user = session.user;
    if read.version()? >= KEPT_FOR_PUSHERS
        && let Some(own) = read.row(at::DeviceToken { token })?
        && let Some(pushers) = read.row(at::Pushers { user })?
        && pushers.has_device(&own.device)
    {
        return Ok(true);
    }
    devices::has_device_of_session(read, user, session.began)
}

/// Handles a session whose timer is due. A session whose devices must still be notified is kept for that time, so that
/// all that ends a session still removes them.
pub(crate) fn time_out<V: View>(context: &mut Context<'_, V>, user: UserId, began: Revision) -> Result<(), Stop> {
    let read = context.read();
    let UserSessionRow { token } = read.require(at::UserSession { user, began })?;
    let mut session: SessionRow = read.require(at::Session { token })?;
    if session.expires_ms > context.now_ms() {
        return refresh::time_out(context, token, session);
    }
    if session.ends_ms() <= context.now_ms() || !is_notified(&read, token, &session)? {
        return end(context, user, began, token);
    }
    let what = Expiring::Session(user, began);
    timers::unset(context, session.timer_ms(), what);
    session.terms.0.is_kept_for_push = true;
    renewal::leave(context, &mut session)?;
    timers::set(context, session.timer_ms(), what)?;
    context.put(at::Session { token }, &session);
    context.touch(Touched::Session { user });
    wake(context, token, &session);
    Ok(())
}

/// Ends the session with this number.
pub(crate) fn expire<V: View>(context: &mut Context<'_, V>, user: UserId, began: Revision) -> Result<(), Stop> {
    let UserSessionRow { token } = context.read().require(at::UserSession { user, began })?;
    end(context, user, began, token)
}

/// Ends a session as if its time were up. So its Matrix device stays.
pub(crate) fn expire_early<V: View>(
    context: &mut Context<'_, V>,
    token: TokenHash,
    mut session: SessionRow,
) -> Result<(), Stop> {
    session.expires_ms = session.expires_ms.min(context.now_ms());
    // A session that ends within its `push_ttl` counts as signed out, which would delete the device.
    session.terms.0.push_ttl_ms = 0;
    store(context, token, &session)?;
    end(context, session.user, session.began, token)
}

/// Like [`sessions_of`], with the rows.
pub(crate) fn rows_of<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
) -> Result<Vec<(TokenHash, SessionRow)>, Fatal> {
    let with_row = |(_, token)| Ok((token, read.require(at::Session { token })?));
    sessions_of(read, user)?.into_iter().map(with_row).collect()
}

/// Returns all of the user's sessions and keys, oldest first.
fn sessions_of<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Vec<(Revision, TokenHash)>, Fatal> {
    let index = read.pairs(
        &KeyGroup::of::<at::UserSession>(user),
        USER_SESSIONS_MAX + USER_KEYS_MAX,
    )?;
    let decoded = index.iter().map(|(key, value)| {
        let UserSessionRow { token } = UserSessionRow::from_bytes(value)?;
        Ok((at::UserSession::decode(key)?.began, token))
    });
    decoded.collect()
}

/// Ends a session: deletes its rows and the push devices that it registered, and wakes its watchers.
pub(super) fn end<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    began: Revision,
    token: TokenHash,
) -> Result<(), Stop> {
    let mut session: SessionRow = context.read().require(at::Session { token })?;
    timers::unset(context, session.timer_ms(), Expiring::Session(user, began));
    renewal::leave(context, &mut session)?;
    context.delete(at::UserSession { user, began });
    context.delete(at::Session { token });
    grants::keys::note_end(context, &session)?;
    if let Some(admin) = session.grantor.0 {
        context.delete(at::GrantedSession { admin, began });
    }
    if let Some(service) = session.service.0 {
        context.delete(at::ServiceSession { service, began });
    }
    if session.app.0.is_some() {
        context.delete_invisible(at::AppSession { began });
    }
    for access in session.rotation.0.access_tokens() {
        refresh::revoke(context, access);
    }
    for &login in &session.logins.0 {
        context.delete_invisible(at::LoginSession { login, began });
    }
    context.announce(Change::SessionEnded(at::UserSession { user, began }, token, &session))?;
    private_events::record(context, user, PrivateEvent::SessionEnded { session: began })?;
    context.touch(Touched::Session { user });
    let timers = context.timers()?;
    let sessions = timers.sessions - 1;
    context.put(at::Timers {}, &TimersRow { sessions, ..timers });
    context.wake(Topic::Session(token));
    Ok(())
}
