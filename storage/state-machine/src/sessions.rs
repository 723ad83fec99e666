//! Sessions: who has signed in, and with which token.
//!
//! - The node that is asked verifies the password, and then proposes the session together with the hash that
//!   it verified against: a password that was changed in between signs nobody in.
//! - A session lasts for its ttl on the replicated clock. An entry whose clock has reached the end refuses the
//!   token, swept or not (see `Reader::who`).
//! - A session goes with its user, and with his password: when that changes, all of his sessions end but the
//!   one that changes it. Whoever knew the old password is out.
//! - However a session ends, `end` takes all of it away and wakes those who follow it: open streams.

use bincode::{Decode, Encode};

use crate::apply::{Context, Deleted, Done, Rules, SessionCreated, Traits, timers};
use crate::event::Topic;
use crate::ids::{Revision, TokenHash, UserId};
use crate::journal::Touched;
use crate::keys::{Expiring, Group, Place, at};
use crate::limits::USER_SESSIONS_MAX;
use crate::own::{self, Own};
use crate::query::{Ask, State};
use crate::read::{Named, Reader, Who};
use crate::refusal::{Refusal, RootsOnly};
use crate::rejection::{Fatal, Rejection, Stop};
use crate::rows::{Row, SessionRow, TimersRow, UserSessionRow};
use crate::version::{LOCKS_SESSIONS_EDITS, SESSIONS_NAMED};
use crate::view::View;
use crate::{fields, names, push};

/// Signs a user in. For root: the node has verified the password.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateSession {
    pub user: String,
    /// What the password was verified against. Another one by now: `Unauthenticated`.
    pub password_hash: String,
    pub token: TokenHash,
    pub device: Option<String>,
    /// On the replicated clock.
    pub ttl_ms: u64,
}

impl Rules for CreateSession {
    const TRAITS: Traits = Traits {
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

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<SessionCreated>, Stop> {
        create(context, self)
    }
}

/// Signs a user in without his password. For admins: the back end of an app knows who its users are.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct OpenSession {
    pub user: String,
    pub token: TokenHash,
    pub device: Option<String>,
    /// On the replicated clock.
    pub ttl_ms: u64,
}

impl Rules for OpenSession {
    const TRAITS: Traits = Traits {
        since: SESSIONS_NAMED,
        long: false,
        frees_space: false,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::optional(&self.device, fields::device)?;
        fields::session_ttl_ms(self.ttl_ms)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<SessionCreated>, Stop> {
        let user = context.read().user_in_path(&self.user)?;
        if !context.who.is_admin() {
            return Err(RootsOnly::OpenSession.into());
        }
        let session = NewSession {
            token: self.token,
            device: self.device,
            ttl_ms: self.ttl_ms,
        };
        begin(context, user, session)
    }
}

/// Signs the caller out: the session that he asks with.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct EndSession;

impl Rules for EndSession {
    const TRAITS: Traits = Traits {
        since: LOCKS_SESSIONS_EDITS,
        long: false,
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Deleted>, Stop> {
        let Some((token, began)) = context.who.session else {
            return Err(Refusal::AskedWithoutSession.into());
        };
        context.check_conditions(Some(began))?;
        let user = context.who.id;
        end(context, user, began, token)?;
        Ok(Done::new(Deleted))
    }
}

/// Ends one of the caller's sessions, or for root one of a user's.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct EndOneSession {
    /// None: the caller.
    pub user: Option<String>,
    pub session: Revision,
}

impl Rules for EndOneSession {
    const TRAITS: Traits = Traits {
        since: SESSIONS_NAMED,
        long: false,
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        fields::optional(&self.user, |name| names::check("user", name))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Deleted>, Stop> {
        let session = self.session;
        let read = context.read();
        let user = whose(&read, &context.who, self.user.as_deref())?;
        let found: Option<UserSessionRow> = read.row(at::UserSession { user, began: session })?;
        let UserSessionRow { token } = found.ok_or(Refusal::NoSuchSession { session })?;
        context.check_conditions(Some(session))?;
        end(context, user, session, token)?;
        Ok(Done::new(Deleted))
    }
}

/// A session as its user sees it: without the token, which nobody has but he.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    /// The change that began it is its number.
    pub session: Revision,
    pub device: Option<String>,
    pub created_at_ms: u64,
    /// On the replicated clock.
    pub expires_ms: u64,
    /// The caller asks with it.
    pub current: bool,
}

/// The caller's sessions, or for root those of a user, the oldest first. All of them: they are few.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListSessions {
    /// None: the caller.
    pub user: Option<String>,
}

impl Ask for ListSessions {
    type Answer = Vec<Session>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        fields::optional(&self.user, |name| names::check("user", name))
    }

    fn answer(&mut self, State { read, who, system }: &State<'_>) -> Result<Vec<Session>, Stop> {
        let user = whose(read, who, self.user.as_deref())?;
        let sessions = sessions_of(read, user)?.into_iter().map(|(session, token)| {
            let row: SessionRow = read.must(at::Session { token })?;
            Ok(Session {
                session,
                device: row.device,
                created_at_ms: row.created_at_ms,
                expires_ms: row.expires_ms,
                current: who.session.is_some_and(|(own, _)| own == token),
            })
        });
        let mut sessions: Vec<Session> = sessions.collect::<Result<_, Fatal>>()?;
        // Over, and not swept yet.
        sessions.retain(|session| session.expires_ms > system.elapsed_ms);
        Ok(sessions)
    }
}

// ---- below: the steps ----

/// Whose sessions the caller means. Those of others are root's business.
fn whose<V: View + ?Sized>(read: &Reader<'_, V>, who: &Who, user: Option<&str>) -> Result<UserId, Stop> {
    let Some(name) = user else {
        return Ok(who.id);
    };
    let id = read.user_in_path(name)?.id;
    if !who.is_admin() && who.id != id {
        return Err(Refusal::OnlyTheUserHimself { user: name.to_owned() }.into());
    }
    Ok(id)
}

fn create<V: View>(context: &mut Context<'_, V>, command: CreateSession) -> Result<Done<SessionCreated>, Stop> {
    let CreateSession {
        user: name,
        password_hash,
        token,
        device,
        ttl_ms,
    } = command;
    if !context.who.is_root() {
        return Err(RootsOnly::SignIn.into());
    }
    let user = still_verified(context, &name, &password_hash)?;
    begin(context, user, NewSession { token, device, ttl_ms })
}

pub(crate) struct NewSession {
    pub(crate) token: TokenHash,
    pub(crate) device: Option<String>,
    pub(crate) ttl_ms: u64,
}

pub(crate) fn begin<V: View>(
    context: &mut Context<'_, V>,
    Named { id: user, name, .. }: Named,
    new: NewSession,
) -> Result<Done<SessionCreated>, Stop> {
    let NewSession { token, device, ttl_ms } = new;
    context.check_conditions(None)?;
    if context.read().row(at::Session { token })?.is_some() {
        return Err(Refusal::TokenUsed.into());
    }
    let sessions = sessions_of(&context.read(), user)?;
    // One session is added at a time, so that there is never more than one too many.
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
    };
    context.put(at::Session { token }, &session);
    context.put(at::UserSession { user, began }, &UserSessionRow { token });
    context.touch(Touched::Session { user });
    timers::set(context, session.expires_ms, Expiring::Session(user, began))?;
    let timers = context.timers()?;
    let sessions = timers.sessions + 1;
    context.put(at::Timers {}, &TimersRow { sessions, ..timers });
    Ok(Done::new(SessionCreated {
        user: name,
        expires_at_ms: context.wall_ms.saturating_add(ttl_ms),
    }))
}

/// Ends all of the user's sessions, but not the one that the caller asks with if it is to be `spared`.
pub(crate) fn end_all<V: View>(context: &mut Context<'_, V>, user: UserId, spared: Spared) -> Result<(), Stop> {
    let own = match spared {
        Spared::Own => context.who.session.map(|(token, _)| token),
        Spared::None => None,
    };
    for (began, token) in sessions_of(&context.read(), user)? {
        if own != Some(token) {
            end(context, user, began, token)?;
        }
    }
    Ok(())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Spared {
    Own,
    None,
}

/// A session's time is over.
pub(crate) fn expire<V: View>(context: &mut Context<'_, V>, user: UserId, began: Revision) -> Result<(), Stop> {
    let UserSessionRow { token } = context.read().must(at::UserSession { user, began })?;
    end(context, user, began, token)
}

/// The user, if that is what his password is verified against now.
fn still_verified<V: View>(context: &Context<'_, V>, name: &str, password_hash: &str) -> Result<Named, Stop> {
    let read = context.read();
    if let Some(user) = read.user_named(name)?
        && read.user(user.id)?.password_hash.as_deref() == Some(password_hash)
    {
        return Ok(user);
    }
    // Whether there is such a user is nobody's business who does not know his password.
    Err(Refusal::WrongPassword.into())
}

/// The oldest first. At most [`USER_SESSIONS_MAX`], because nobody has more.
fn sessions_of<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Vec<(Revision, TokenHash)>, Fatal> {
    let range = Group::of::<at::UserSession>(user).range(read.space);
    let index = read.view.scan(&range.start, &range.end, false, USER_SESSIONS_MAX)?;
    let decoded = index.iter().map(|(key, value)| {
        let UserSessionRow { token } = UserSessionRow::from_bytes(value)?;
        Ok((at::UserSession::decode(key)?.began, token))
    });
    decoded.collect()
}

/// Nobody asks with this token any more.
fn end<V: View>(context: &mut Context<'_, V>, user: UserId, began: Revision, token: TokenHash) -> Result<(), Stop> {
    let session: SessionRow = context.read().must(at::Session { token })?;
    timers::unset(context, session.expires_ms, Expiring::Session(user, began));
    context.delete(at::UserSession { user, began });
    context.delete(at::Session { token });
    push::forget_of_session(context, user, began)?;
    own::note(context, user, Own::SessionEnded { session: began })?;
    context.touch(Touched::Session { user });
    let timers = context.timers()?;
    let sessions = timers.sessions - 1;
    context.put(at::Timers {}, &TimersRow { sessions, ..timers });
    context.wake(Topic::Session(token));
    Ok(())
}
