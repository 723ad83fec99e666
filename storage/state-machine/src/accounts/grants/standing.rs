//! The check that each use of a delegation passes: does its grant still stand?

use super::{GRANTS, Grant, Grantor, Source, account, keys, logins};
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::sessions::apps;
use crate::accounts::sessions::row::SessionRow;
use crate::engine::account_state::{AccountState, Rest};
use crate::engine::prelude::*;
use crate::entity::UserRole;
use crate::planted::Check;
use crate::{names, policy};

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident = $name:literal, $lifetime:ident;)*) => {
        /// The kinds of things that act for a user.
        #[doc(hidden)]
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Kind {
            $($(#[$doc])* $kind,)*
        }

        impl Kind {
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$kind),*];

            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$kind => $name,)*
                }
            }

            fn lifetime(self) -> Lifetime {
                match self {
                    $(Self::$kind => Lifetime::$lifetime,)*
                }
            }
        }
    };
}

kinds! {
    Hook = "hook", Made;
    IncomingHook = "incoming_hook", Secret;
    /// The consumer group of a bot.
    Consumer = "consumer", Made;
    InviteLink = "invite_link", Secret;
    FileLink = "file_link", OfSession;
    Session = "session", Session;
    Key = "key", Secret;
    Device = "device", OfSession;
    Pusher = "pusher", OfSession;
    Scheduled = "scheduled_message", Made;
    DelayedEvent = "delayed_event", OfSession;
    Digest = "digest", Mail;
    /// A membership that a login's group has given.
    LoginRoom = "login_room", OfLogin;
    /// It renews itself without the person, so it follows the rules of a key.
    Assistant = "assistant", Secret;
}

/// The rules that a kind follows, beside those of its sources.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lifetime {
    /// It outlives the session that made it, and comes back with an undeleted user.
    Made,
    /// Like `Made`, but somebody holds its secret, so it does not come back.
    Secret,
    /// It has its own expiry, and without `strict_grants` it outlives the removal of a way to sign in.
    Session,
    /// It lasts as long as its session.
    OfSession,
    /// It belongs to the account, and sends texts out of the cluster.
    Mail,
    /// It lasts while the login vouches for the user.
    OfLogin,
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use]
pub(crate) enum Standing<Actor = AuthenticatedCaller> {
    /// The thing may act as this caller, who has the account's role.
    Stands(Actor),
    Rests(Rest),
    Ended,
}

impl Standing {
    pub(crate) fn actor(self) -> Option<AuthenticatedCaller> {
        match self {
            Self::Stands(who) => Some(who),
            Self::Rests(_) | Self::Ended => None,
        }
    }

    pub(crate) fn stands(&self) -> bool {
        matches!(self, Self::Stands(_))
    }

    pub(crate) fn has_ended(&self) -> bool {
        *self == Self::Ended
    }
}

/// A step of an admin that takes access from people whom it does not name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Loss {
    /// This user is removed. That also ends what their keys have made.
    Removal(UserId),
    /// This user is demoted or deleted.
    Demotion(UserId),
    /// The policy's `strict_grants` is turned on.
    StrictGrants,
}

impl Loss {
    /// Returns the user who loses the admin role.
    pub(crate) fn admin(self) -> Option<UserId> {
        match self {
            Self::Removal(user) | Self::Demotion(user) => Some(user),
            Self::StrictGrants => None,
        }
    }
}

/// A thing that acts for a user. Only [`Self::standing`] gives a caller with the role of a user who makes no request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Delegation {
    kind: Kind,
    user: UserId,
    grant: Grant,
    /// An admin who has seen the thing's secret. The thing ends with that admin's role under every policy.
    grantor: Option<UserId>,
}

impl Delegation {
    pub(crate) fn new(kind: Kind, user: UserId, grant: &Grant) -> Self {
        Self {
            kind,
            user,
            grant: grant.clone(),
            grantor: None,
        }
    }

    pub(crate) fn given_by(self, Since(grantor): Grantor) -> Self {
        Self { grantor, ..self }
    }

    pub(crate) fn grant(&self) -> &Grant {
        &self.grant
    }

    pub(crate) fn user(&self) -> UserId {
        self.user
    }

    /// Returns whether the thing has not ended yet, and would end by this loss. The admin's own things do not count.
    pub(crate) fn would_end<V: View + ?Sized>(&self, read: &Reader<'_, V>, loss: Loss) -> Result<bool, Fatal> {
        let mut depends = self.grantor.is_some() && self.grantor == loss.admin();
        for &source in &self.grant.sources {
            depends |= match (loss, source) {
                (Loss::Removal(user) | Loss::Demotion(user), Source::Admin(admin)) => {
                    admin == user && policy::current(read)?.strict_grants.0
                }
                (Loss::Removal(user), Source::Key(owner, key)) => {
                    owner == user && keys::session_row(read, owner, key)?.is_some()
                }
                (Loss::StrictGrants, Source::Admin(admin)) => !account::is_admin_since(read, admin, self.grant.made)?,
                (Loss::StrictGrants, Source::Key(owner, key)) => {
                    !keys::stands(read, owner, key, true, read.system()?.elapsed_ms)?
                }
                _ => false,
            };
        }
        Ok(depends && loss.admin() != Some(self.user) && !self.standing(read, 0)?.has_ended())
    }

    /// Returns whether the thing may act at `now_ms`, or at the stored time of the replicated clock if that is later.
    ///
    /// Rights in a room are not part of the answer. The caller checks them with the actor, as for a request.
    pub(crate) fn standing<V: View + ?Sized>(&self, read: &Reader<'_, V>, now_ms: u64) -> Result<Standing, Fatal> {
        let (user, now_ms) = (self.user, now_ms.max(read.system()?.elapsed_ms));
        if let Some(admin) = self.grantor
            && !account::is_admin_since(read, admin, self.grant.made)?
        {
            return Ok(Standing::Ended);
        }
        if user == UserId::ROOT {
            let root = AuthenticatedCaller::new(user, names::ROOT.to_owned());
            return Ok(Standing::Stands(AuthenticatedCaller { now_ms, ..root }));
        }
        let Some(account) = read.row(at::User { user })?.filter(|row| !row.is_deleting.0) else {
            return Ok(Standing::Ended);
        };
        Ok(match self.decide(read, &account, now_ms)? {
            Standing::Ended => Standing::Ended,
            Standing::Rests(rest) => Standing::Rests(rest),
            Standing::Stands(()) if account.is_suspended.0 => Standing::Rests(Rest::Suspended),
            Standing::Stands(()) => Standing::Stands(read.caller_of(ResolvedUser::of(user, account), now_ms)?),
        })
    }

    /// Decides for a user who exists. It leaves the suspension to the caller.
    fn decide<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        account: &UserRow,
        now_ms: u64,
    ) -> Result<Standing<()>, Fatal> {
        let (policy, state, lifetime) = (policy::current(read)?, &account.standing.0, self.kind.lifetime());
        let is_strict = policy.strict_grants.0;
        let mut grant = &self.grant;
        let session;
        if let Source::Session(began) = grant.source() {
            let is_valid = |row: &SessionRow| now_ms < if is_strict { row.expires_ms } else { row.ends_ms() };
            let Some(row) = unblocked_session(read, self.user, began)?.filter(is_valid) else {
                return Ok(Standing::Ended);
            };
            session = row.delegation();
            grant = &session.grant;
        }
        let oldest_standing = match lifetime {
            Lifetime::Made => state.ended_before,
            Lifetime::Secret if Check::GrantUndeleted.is_off() => state.ended_before,
            Lifetime::Secret => state.ended_before.max(state.returned),
            Lifetime::Session | Lifetime::OfSession | Lifetime::Mail | Lifetime::OfLogin => Revision(0),
        };
        if grant.made < oldest_standing {
            return Ok(Standing::Ended);
        }
        if !grant.sources_stand(read, self.user, is_strict, now_ms)? {
            return Ok(Standing::Ended);
        }
        if let Some((since, rest)) = state.closed.filter(|(_, rest)| !is_planted(*rest))
            && (lifetime != Lifetime::Session || is_strict)
            // An admin who gives something out for a closed account knows that it is closed.
            && !(grant.is_given() && grant.made >= since)
        {
            return Ok(Standing::Rests(rest));
        }
        let limit_ms = match lifetime {
            Lifetime::Session | Lifetime::OfSession => None,
            Lifetime::Mail => Some(logins::texts_ms(&policy)),
            // No login has vouched for the user of such a thing, or none has since cluster version 7.
            Lifetime::Made | Lifetime::Secret if state.vouched_ms.is_none() && grant.is_given() => None,
            Lifetime::Made | Lifetime::Secret | Lifetime::OfLogin => logins::access_ms(&policy),
        };
        let Some(limit_ms) = limit_ms.filter(|_| !is_planted(Rest::NotVouched)) else {
            return Ok(Standing::Stands(()));
        };
        let has_own_way = account::has_own_way(read, self.user, account)?;
        let depends_on_login = match lifetime {
            // Without another way to sign in, the user gets at the room only by a sign-in that decides about it anew.
            Lifetime::OfLogin => has_own_way,
            _ => !has_own_way && account::has_identity(read, self.user)?,
        };
        let has_lapsed = depends_on_login
            && read.version()? >= GRANTS
            && !logins::is_vouched_for(read, self.user, state, limit_ms, now_ms)?;
        Ok(match has_lapsed {
            true => Standing::Rests(Rest::NotVouched),
            false => Standing::Stands(()),
        })
    }
}

impl Grant {
    /// Returns whether none of the sources has ended. The sessions among them are those of `user`.
    fn sources_stand<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        user: UserId,
        is_strict: bool,
        now_ms: u64,
    ) -> Result<bool, Fatal> {
        for &source in &self.sources {
            let stands = match source {
                Source::Earlier | Source::Account | Source::Root | Source::Login => true,
                Source::Admin(admin) => {
                    !is_strict || Check::GrantAdmin.is_off() || account::is_admin_since(read, admin, self.made)?
                }
                Source::Key(user, key) => Check::GrantKey.is_off() || keys::stands(read, user, key, is_strict, now_ms)?,
                Source::App(began) | Source::Session(began) => {
                    unblocked_session(read, user, began)?.is_some_and(|row| row.expires_ms > now_ms)
                }
            };
            if !stands {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Decides for a password reset token, which does not act for `user` and so needs no open account.
    pub(crate) fn lets_reset<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        user: UserId,
        Since(grantor): Grantor,
        now_ms: u64,
    ) -> Result<bool, Fatal> {
        if let Some(admin) = grantor
            && !account::is_admin_since(read, admin, self.made)?
        {
            return Ok(false);
        }
        let is_strict = policy::current(read)?.strict_grants.0;
        self.sources_stand(read, grantor.unwrap_or(user), is_strict, now_ms)
    }
}

/// Returns the session, unless an admin has blocked its app. The leader ends such sessions only in steps.
fn unblocked_session<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    began: Revision,
) -> Result<Option<SessionRow>, Fatal> {
    Ok(match keys::session_row(read, user, began)? {
        Some(row) if !apps::is_blocked(read, &row)? => Some(row),
        _ => None,
    })
}

fn is_planted(rest: Rest) -> bool {
    match rest {
        Rest::Suspended => false,
        Rest::NoSignIn => Check::GrantSignIn.is_off(),
        Rest::Refused => Check::GrantRefusal.is_off(),
        Rest::NotVouched => Check::GrantVouching.is_off(),
    }
}

impl SessionRow {
    pub(crate) fn delegation(&self) -> Delegation {
        let kind = match self.terms.0.is_key {
            true => Kind::Key,
            false if self.assistant.0.is_some() => Kind::Assistant,
            false => Kind::Session,
        };
        Delegation::new(kind, self.user, &self.grant.0)
    }
}

/// Refuses a request with a session or key whose grant does not stand. Every request passes here, so the usual ones
/// read no row.
pub(crate) fn check_session<V: View + ?Sized>(
    read: &Reader<'_, V>,
    session: &SessionRow,
    account: &UserRow,
    now_ms: u64,
) -> Result<(), Stop> {
    // The admin who opened a session ends it by losing the role: see `end_sessions`.
    let needs_no_check =
        |source: &Source| *source == Source::Root || Some(*source) == session.grantor.0.map(Source::Admin);
    // A person whose last sign-in at their login was before cluster version 7 has the default state too.
    let is_program = account.is_bot.0 || account.role.0 == UserRole::Service;
    let needs_no_login = is_program || account.password_hash.is_some() || session.grant.0.is_given();
    let acts_alone = session.terms.0.is_key || session.assistant.0.is_some();
    if session.grant.0.sources.iter().all(needs_no_check)
        && account.standing.0.closed.is_none()
        && (!acts_alone || (needs_no_login && account.standing.0 == AccountState::default()))
    {
        return Ok(());
    }
    let mut delegation = session.delegation();
    if let Some(admin) = session.grantor.0 {
        // Root stands in for that admin, which saves a read.
        let sources = delegation.grant.sources.iter_mut();
        (sources.filter(|source| **source == Source::Admin(admin))).for_each(|source| *source = Source::Root);
    }
    match delegation.decide(read, account, now_ms)? {
        Standing::Stands(()) => Ok(()),
        Standing::Rests(_) if session.terms.0.is_key => Err(AccountRefusal::KeyRests.into()),
        Standing::Rests(_) | Standing::Ended => Err(Refusal::NoSession.into()),
    }
}
