//! Finds the user behind a request, and gives them their rights.

use crate::accounts::grants;
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::sessions::{apps, refresh};
use crate::accounts::{confirmation, suspensions};
use crate::engine::command::Caller;
use crate::engine::prelude::*;
use crate::engine::version::{FEEDS, STAYS};
use crate::entity::UserRole;
use crate::{names, policy};

impl<V: View + ?Sized> Reader<'_, V> {
    /// Authenticates the caller at a time of the replicated clock. An unknown user is refused as unauthenticated.
    pub(crate) fn authenticate(&self, caller: &Caller, now_ms: u64) -> Result<AuthenticatedCaller, Stop> {
        match caller {
            Caller::Root => Ok(AuthenticatedCaller {
                now_ms,
                ..AuthenticatedCaller::new(UserId::ROOT, names::ROOT.to_owned())
            }),
            Caller::Session(token) => self.authenticate_session(*token, now_ms, false),
            Caller::User(name) => match self.active_user(name)? {
                Some(user) => {
                    suspensions::check(self, &user, now_ms)?;
                    Ok(self.caller_of(user, now_ms)?)
                }
                None => Err(Refusal::UnknownCaller { user: name.clone() }.into()),
            },
        }
    }

    /// Returns the caller if they are a suspended person in a session of their own, and the policy lets people ask to be
    /// erased. Only the steps of such a request accept this caller.
    pub(crate) fn suspended_person(&self, caller: &Caller, now_ms: u64) -> Result<Option<AuthenticatedCaller>, Stop> {
        if let Caller::Session(token) = caller
            && let Some((_, session)) = refresh::find(self, *token, now_ms)?
            && session.expires_ms > now_ms
            && !(session.terms.0.is_key || session.is_app())
            && session.grantor.0.is_none()
            && session.service.0.is_none()
            && policy::current(self)?.self_erasure.0 != policy::SelfErasure::Off
        {
            let account = self.user(session.user)?;
            if account.is_suspended.0 {
                grants::check_session(self, &session, &account, now_ms)?;
                return self.authenticate_session(*token, now_ms, true).map(Some);
            }
        }
        Ok(None)
    }

    /// Authenticates a caller by session token. A caller who `signs_out` may be suspended, and may have an expired
    /// session whose devices are still notified.
    pub(crate) fn authenticate_session(
        &self,
        token: TokenHash,
        now_ms: u64,
        signs_out: bool,
    ) -> Result<AuthenticatedCaller, Stop> {
        let found = refresh::find(self, token, now_ms)?;
        let Some((token, session)) =
            found.filter(|(_, session)| session.expires_ms > now_ms || (signs_out && session.ends_ms() > now_ms))
        else {
            return Err(Refusal::NoSession.into());
        };
        if apps::is_blocked(self, &session)? {
            return Err(Refusal::NoSession.into());
        }
        // The user exists, because deleting a user ends their sessions.
        let account = self.user(session.user)?;
        if !signs_out {
            grants::check_session(self, &session, &account, now_ms)?;
        }
        let mut user = ResolvedUser::of(session.user, account);
        if session.is_app() || confirmation::lacks_required_factor(self, &session, user.role)? {
            user.role = UserRole::User;
        }
        if !signs_out {
            suspensions::check(self, &user, now_ms)?;
        }
        Ok(AuthenticatedCaller {
            session: Some((token, session.began)),
            is_app: session.is_app(),
            assistant: session.assistant.0,
            ..self.caller_of(user, now_ms)?
        })
    }

    /// Returns a user as a caller without a session, with the rights that the policy gives them.
    pub(crate) fn caller_of(&self, user: ResolvedUser, now_ms: u64) -> Result<AuthenticatedCaller, Fatal> {
        let ResolvedUser {
            id,
            name,
            role,
            is_guest,
            ..
        } = user;
        Ok(AuthenticatedCaller {
            role,
            is_guest,
            rights: policy::rights_of(self, role, is_guest)?,
            now_ms,
            ..AuthenticatedCaller::new(id, name)
        })
    }

    /// Returns the caller for work that is done for a user without a request. An admin has a plain user's rights there.
    /// `None` if the user was deleted or is suspended.
    pub(crate) fn caller_by_id(&self, user: UserId, now_ms: u64) -> Result<Option<AuthenticatedCaller>, Fatal> {
        let Some(row) = self.row(at::User { user })?.filter(UserRow::may_act) else {
            return Ok(None);
        };
        let mut user = ResolvedUser::of(user, row);
        if user.role == UserRole::Admin {
            user.role = UserRole::User;
        }
        self.caller_of(user, now_ms).map(Some)
    }

    /// Returns whether the caller may set up something that later acts with the account's role, such as a hook.
    pub(crate) fn may_delegate(&self, who: &AuthenticatedCaller) -> Result<bool, Fatal> {
        Ok(who.is_admin() || self.version()? < STAYS || self.user(who.id)?.role.0 == who.role)
    }

    pub(crate) fn check_may_delegate(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
        match self.may_delegate(who)? {
            true => Ok(()),
            false => Err(AccountRefusal::SessionLacksRole.into()),
        }
    }
}

/// Refuses root, which is in no room and so has no feed, and cluster versions without feeds.
pub(crate) fn check_has_feed<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<(), Stop> {
    if who.is_root() {
        return Err(Refusal::RootHasNoFeed.into());
    }
    let (needed, version) = (FEEDS, read.version()?);
    if version < needed {
        return Err(Refusal::VersionTooLow { needed, version }.into());
    }
    Ok(())
}
