//! Finds the user behind a request, and gives them their rights.

use crate::accounts::sessions::refresh;
use crate::accounts::{confirmation, suspensions};
use crate::engine::command::Caller;
use crate::engine::prelude::*;
use crate::engine::version::FEEDS;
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
        // The user exists, because deleting a user ends their sessions.
        let mut user = ResolvedUser::of(session.user, self.user(session.user)?);
        if session.rotation.0.client.is_some() || confirmation::lacks_required_factor(self, &session, user.role)? {
            user.role = UserRole::User;
        }
        if !signs_out {
            suspensions::check(self, &user, now_ms)?;
        }
        Ok(AuthenticatedCaller {
            session: Some((token, session.began)),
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

    /// Like [`Self::caller_of`], by id. `None` if the user was deleted or is suspended.
    pub(crate) fn caller_by_id(&self, user: UserId, now_ms: u64) -> Result<Option<AuthenticatedCaller>, Fatal> {
        let row = self.row(at::User { user })?.filter(UserRow::may_act);
        row.map(|row| self.caller_of(ResolvedUser::of(user, row), now_ms))
            .transpose()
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
