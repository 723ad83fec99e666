//! Sessions: the signed-in users and their tokens.
//!
//! - The node that receives a sign-in verifies the password, and proposes the session together with the hash that it
//!   checked. If the password has changed in between, the sign-in is refused.
//! - A session lasts for its ttl on the replicated clock. An expired token is refused even before the periodic cleanup
//!   removes it (see `Reader::authenticate`).
//! - Deleting a user ends all of their sessions. A password change ends all except the one that made the change, which
//!   signs out anyone who knew the old password.
//! - Every session ends through `end`, which removes its rows and wakes its watchers, such as open streams.

use bincode::{Decode, Encode};

use crate::accounts::grants::{self, GrantedSessionRow};
use crate::chat::push;
use crate::engine::apply::{Applied, CommandProperties, Context, Deleted, Rules, SessionCreated, timers};
use crate::engine::keys::{Expiring, KeyGroup, RowKey, at};
use crate::engine::query::{QueryContext, TypedQuery};
use crate::engine::read::{AuthenticatedCaller, Reader, ResolvedUser};
use crate::engine::refusal::{PrivilegedAction, Refusal};
use crate::engine::rejection::{Fatal, Rejection, Stop};
use crate::engine::rows::{Row, SessionRow, TimersRow, UserSessionRow};
use crate::engine::version::{LOCKS_SESSIONS_EDITS, SESSION_MANAGEMENT};
use crate::engine::view::View;
use crate::event::Topic;
use crate::feeds::journal::Touched;
use crate::feeds::private_events::{self, PrivateEvent};
use crate::ids::{Revision, TokenHash, UserId};
use crate::limits::USER_SESSIONS_MAX;
use crate::moderation::suspensions;
use crate::{fields, names};

/// Signs a user in. Root only: the node proposes it after verifying the password.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateSession {
    pub user: String,
    /// The hash that the password was verified against. If the user's hash has changed since, the result is
    /// `Unauthenticated`.
    pub password_hash: String,
    pub token: TokenHash,
    pub device: Option<String>,
    /// The session's lifetime, on the replicated clock.
    pub ttl_ms: u64,
}

impl Rules for CreateSession {
    const PROPERTIES: CommandProperties = CommandProperties {
        since: LOCKS_SESSIONS_EDITS,
        long: false,
        frees_space: false,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::password_hash(&self.password_hash)?;
        fields::optional(&self.device, fields::device)?;
        fields::session_ttl_ms(self.ttl_ms)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SessionCreated>, Stop> {
        create(context, self)
    }
}

/// Signs a user in without a password. Admins only: it is meant for the back end of an app that authenticates its own
/// users.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct OpenSession {
    pub user: String,
    pub token: TokenHash,
    pub device: Option<String>,
    /// The session's lifetime, on the replicated clock.
    pub ttl_ms: u64,
}

impl Rules for OpenSession {
    const PROPERTIES: CommandProperties = CommandProperties {
        since: SESSION_MANAGEMENT,
        long: false,
        frees_space: false,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::optional(&self.device, fields::device)?;
        fields::session_ttl_ms(self.ttl_ms)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SessionCreated>, Stop> {
        let user = context.read().require_user(&context.caller, &self.user)?;
        if !context.caller.is_admin() {
            return Err(PrivilegedAction::OpenSession.into());
        }
        let session = NewSession {
            token: self.token,
            device: self.device,
            ttl_ms: self.ttl_ms,
        };
        begin(context, user, session)
    }
}

/// Signs the caller out by ending the session of this request.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct EndSession;

impl Rules for EndSession {
    const PROPERTIES: CommandProperties = CommandProperties {
        since: LOCKS_SESSIONS_EDITS,
        long: false,
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let Some((token, began)) = context.caller.session else {
            return Err(Refusal::AskedWithoutSession.into());
        };
        context.check_conditions(Some(began))?;
        let user = context.caller.id;
        end(context, user, began, token)?;
        Ok(Applied::new(Deleted))
    }
}

/// Ends one of the caller's sessions. Admins and root may end any user's session.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct EndOneSession {
    /// The session's user. `None` means the caller.
    pub user: Option<String>,
    pub session: Revision,
}

impl Rules for EndOneSession {
    const PROPERTIES: CommandProperties = CommandProperties {
        since: SESSION_MANAGEMENT,
        long: false,
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        fields::optional(&self.user, |name| names::check("user", name))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let session = self.session;
        let read = context.read();
        let user = target_user(&read, &context.caller, self.user.as_deref())?;
        let found: Option<UserSessionRow> = read.row(at::UserSession { user, began: session })?;
        let UserSessionRow { token } = found.ok_or(Refusal::NoSuchSession { session })?;
        context.check_conditions(Some(session))?;
        end(context, user, session, token)?;
        Ok(Applied::new(Deleted))
    }
}

/// A session as it is listed to its user. It omits the token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    /// The session's number, which is the revision that created it.
    pub session: Revision,
    pub device: Option<String>,
    pub created_at_ms: u64,
    /// The expiry time, on the replicated clock.
    pub expires_ms: u64,
    /// Whether this is the session of the current request.
    pub current: bool,
}

/// Lists the caller's sessions, oldest first. Admins and root may list any user's. A user has few, so there is no
/// paging.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListSessions {
    /// The user whose sessions are listed. `None` means the caller.
    pub user: Option<String>,
}

impl TypedQuery for ListSessions {
    type Answer = Vec<Session>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        fields::optional(&self.user, |name| names::check("user", name))
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<Vec<Session>, Stop> {
        let user = target_user(read, who, self.user.as_deref())?;
        let sessions = sessions_of(read, user)?.into_iter().map(|(session, token)| {
            let row: SessionRow = read.require(at::Session { token })?;
            Ok(Session {
                session,
                device: row.device,
                created_at_ms: row.created_at_ms,
                expires_ms: row.expires_ms,
                current: who.session.is_some_and(|(own, _)| own == token),
            })
        });
        let mut sessions: Vec<Session> = sessions.collect::<Result<_, Fatal>>()?;
        // Hide sessions that have expired but whose rows have not been deleted yet.
        sessions.retain(|session| session.expires_ms > system.elapsed_ms);
        Ok(sessions)
    }
}

// ---- Helpers ----

/// Returns the user whose sessions the request is about. Only admins and root may name another user.
fn target_user<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: Option<&str>,
) -> Result<UserId, Stop> {
    let Some(name) = user else {
        return Ok(who.id);
    };
    let id = read.require_user(who, name)?.id;
    if !who.is_admin() && who.id != id {
        return Err(Refusal::OnlySelfOrAdmin { user: name.to_owned() }.into());
    }
    Ok(id)
}

fn create<V: View>(context: &mut Context<'_, V>, command: CreateSession) -> Result<Applied<SessionCreated>, Stop> {
    let CreateSession {
        user: name,
        password_hash,
        token,
        device,
        ttl_ms,
    } = command;
    if !context.caller.is_root() {
        return Err(PrivilegedAction::SignIn.into());
    }
    let user = check_password_hash(context, &name, &password_hash)?;
    begin(context, user, NewSession { token, device, ttl_ms })
}

pub(crate) struct NewSession {
    pub(crate) token: TokenHash,
    pub(crate) device: Option<String>,
    pub(crate) ttl_ms: u64,
}

pub(crate) fn begin<V: View>(
    context: &mut Context<'_, V>,
    ResolvedUser { id: user, name, .. }: ResolvedUser,
    new: NewSession,
) -> Result<Applied<SessionCreated>, Stop> {
    let NewSession { token, device, ttl_ms } = new;
    let account = context.read().user(user)?;
    if account.is_deleting.0 {
        return Err(Refusal::UnknownCaller { user: name }.into());
    }
    suspensions::check(&context.read(), &ResolvedUser::of(user, account), context.now_ms())?;
    context.check_conditions(None)?;
    if context.read().row(at::Session { token })?.is_some() {
        return Err(Refusal::TokenUsed.into());
    }
    let sessions = sessions_of(&context.read(), user)?;
    // At the limit, end the oldest session. One is enough, because sessions are added one at a time.
    if sessions.len() >= USER_SESSIONS_MAX
        && let Some((began, token)) = sessions.first()
    {
        end(context, user, *began, *token)?;
    }
    let began = context.rev;
    let session = SessionRow {
        user,
        began,
        device,
        created_at_ms: context.wall_ms,
        expires_ms: context.now_ms().saturating_add(ttl_ms),
        grantor: grants::grantor(context, user),
    };
    if let Some(admin) = session.grantor.0 {
        context.put(at::GrantedSession { admin, began }, &GrantedSessionRow { user });
    }
    context.put(at::Session { token }, &session);
    context.put(at::UserSession { user, began }, &UserSessionRow { token });
    context.touch(Touched::Session { user });
    timers::set(context, session.expires_ms, Expiring::Session(user, began))?;
    let timers = context.timers()?;
    let sessions = timers.sessions + 1;
    context.put(at::Timers {}, &TimersRow { sessions, ..timers });
    Ok(Applied::new(SessionCreated {
        user: name,
        expires_at_ms: context.wall_ms.saturating_add(ttl_ms),
    }))
}

/// Wakes the watchers of all of the user's sessions, so that their streams check the caller again.
pub(crate) fn wake_all<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    for (_, token) in sessions_of(&context.read(), user)? {
        context.wake(Topic::Session(token));
    }
    Ok(())
}

/// Ends all of the user's sessions. With `KeepSession::Own`, keeps the session of the current request.
pub(crate) fn end_all<V: View>(context: &mut Context<'_, V>, user: UserId, spared: KeepSession) -> Result<(), Stop> {
    let own = match spared {
        KeepSession::Own => context.caller.session.map(|(token, _)| token),
        KeepSession::None => None,
    };
    for (began, token) in sessions_of(&context.read(), user)? {
        if own != Some(token) {
            end(context, user, began, token)?;
        }
    }
    Ok(())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeepSession {
    Own,
    None,
}

/// Ends a session that has expired, or whose grantor is no longer an admin.
pub(crate) fn expire<V: View>(context: &mut Context<'_, V>, user: UserId, began: Revision) -> Result<(), Stop> {
    let UserSessionRow { token } = context.read().require(at::UserSession { user, began })?;
    end(context, user, began, token)
}

/// Returns the user if `password_hash` is still their current hash.
fn check_password_hash<V: View>(
    context: &Context<'_, V>,
    name: &str,
    password_hash: &str,
) -> Result<ResolvedUser, Stop> {
    let read = context.read();
    if let Some(user) = read.user_named(name)?
        && read.user(user.id)?.password_hash.as_deref() == Some(password_hash)
    {
        return Ok(user);
    }
    // An unknown user gets the same refusal as a wrong password, so that callers cannot find out which users exist.
    Err(Refusal::WrongPassword.into())
}

/// Returns all of the user's sessions, oldest first. A user has at most [`USER_SESSIONS_MAX`].
fn sessions_of<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Vec<(Revision, TokenHash)>, Fatal> {
    let range = KeyGroup::of::<at::UserSession>(user).range(read.space);
    let index = read.view.scan(&range.start, &range.end, false, USER_SESSIONS_MAX)?;
    let decoded = index.iter().map(|(key, value)| {
        let UserSessionRow { token } = UserSessionRow::from_bytes(value)?;
        Ok((at::UserSession::decode(key)?.began, token))
    });
    decoded.collect()
}

/// Ends a session: deletes its rows and the push devices that it registered, and wakes its watchers.
fn end<V: View>(context: &mut Context<'_, V>, user: UserId, began: Revision, token: TokenHash) -> Result<(), Stop> {
    let session: SessionRow = context.read().require(at::Session { token })?;
    timers::unset(context, session.expires_ms, Expiring::Session(user, began));
    context.delete(at::UserSession { user, began });
    context.delete(at::Session { token });
    if let Some(admin) = session.grantor.0 {
        context.delete(at::GrantedSession { admin, began });
    }
    push::remove_of_session(context, user, began)?;
    private_events::record(context, user, PrivateEvent::SessionEnded { session: began })?;
    context.touch(Touched::Session { user });
    let timers = context.timers()?;
    let sessions = timers.sessions - 1;
    context.put(at::Timers {}, &TimersRow { sessions, ..timers });
    context.wake(Topic::Session(token));
    Ok(())
}
