//! Ends a session whose old refresh token was shown again. Two parties then have its tokens, and either may be a thief.
//!
//! All refresh tokens of a session begin with the same secret, their family. So an old token is recognised although the
//! session does not store it, and a made-up one ends nothing. `accounts/sessions/grace.rs` says when a token becomes old.

use crate::accounts::sessions;
use crate::accounts::sessions::apps::APPS;
use crate::accounts::sessions::row::SessionRow;
use crate::engine::prelude::*;
use crate::matrix::pushers;

/// A refresh token that a client has shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ShownToken {
    pub session: TokenHash,
    pub token: TokenHash,
    /// The hash of the token's first part.
    pub family: TokenHash,
}

impl ShownToken {
    /// Returns the session if it has given out this token.
    fn session<V: View + ?Sized>(self, read: &Reader<'_, V>) -> Result<Option<SessionRow>, Fatal> {
        let session = read.row(at::Session { token: self.session })?;
        Ok(session.filter(|it| it.family.0 == Some(self.family)))
    }

    fn is_old_in(self, session: &SessionRow, now_ms: u64) -> bool {
        !session.rotation.0.expects(self.token, now_ms)
    }
}

/// Returns whether a token is old, or `None` if its session is over or has not given it out. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IsTokenOld {
    pub shown: ShownToken,
    /// The node's estimate of the replicated clock. The stored time stands still while nobody writes.
    pub now_ms: u64,
}

impl TypedQuery for IsTokenOld {
    type Answer = Option<bool>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Option<bool>, Stop> {
        PrivilegedAction::SignIn.only_if(who.is_root())?;
        let Self { shown, now_ms } = *self;
        Ok(shown.session(read)?.map(|session| shown.is_old_in(&session, now_ms)))
    }
}

/// Ends the session if the token is an old one. Root only, and safe to repeat.
///
/// The device and its keys stay, so that the person can sign in again and still decrypt. Its pushers go, because a thief
/// may have set them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct EndReplayedSession(pub ShownToken);

impl Rules for EndReplayedSession {
    const PROPERTIES: Properties = Properties::new(APPS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::EndReplayedSession)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::SignIn.only_if(context.caller.is_root())?;
        context.check_conditions(None)?;
        let token = self.0.session;
        if let Some(session) = self.0.session(&context.read())?
            && self.0.is_old_in(&session, context.now_ms())
        {
            if let Some(own) = context.read().row(at::DeviceToken { token })? {
                pushers::remove_where(context, session.user, |pusher| pusher.device == own.device)?;
            }
            sessions::expire_early(context, token, session)?;
        }
        Ok(Applied::new(Changed))
    }
}

/// Returns the user whose session a command would end.
pub(crate) fn audit_subject<V: View>(read: &Reader<'_, V>, shown: ShownToken) -> Result<Option<AuditDetail>, Fatal> {
    let user = shown.session(read)?.map(|session| read.user(session.user));
    Ok(user.transpose()?.map(|user| AuditDetail::User(user.name)))
}
