//! Ends what a key has made.
//!
//! Programs replace their keys and keep their hooks. So a thing outlives its key, unless the policy has `strict_grants`
//! or the key was revoked with [`RevokeKeyAndGrants`].

use super::GRANTS;
use crate::accounts::bot_keys::RevokeKey;
use crate::accounts::sessions::row::SessionRow;
use crate::accounts::sessions::target_user;
use crate::engine::prelude::*;
use crate::lists::events::Topic;
use crate::policy;

/// The maximum number of a user's ended keys that are listed. Beyond it, the oldest leaves the list, and then counts
/// as ended together with all older keys that are gone.
const ENDED_MAX: usize = 200;

/// The keys of a user whose things have ended for good.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct EndedKeysRow {
    /// Sorted.
    keys: Vec<Revision>,
    /// The newest key that has left the list.
    through: Revision,
}

/// Like [`RevokeKey`], and ends all that the key has made.
///
/// ```script
/// raise-version 7
/// create-user ada
/// create-user eve
/// AddKey ada build this-stands-for-the-tokens-hash None
/// @eve RevokeKeyAndGrants ada 3
/// @ada RevokeKeyAndGrants ada 3
/// @ada RevokeKeyAndGrants ada 3
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user eve id=2 rev=2 created_at=0
/// 4 @3 signed in ada until=18446744073709551615
/// 5 @3 refused Forbidden: only "ada", admins and root may do this
/// 6 @4 deleted
/// 7 @4 refused NotFound: the user has no key 3
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RevokeKeyAndGrants {
    pub user: String,
    pub key: Revision,
}

impl RevokeKeyAndGrants {
    fn revocation(&self) -> RevokeKey {
        RevokeKey::new(self.user.clone(), self.key)
    }
}

impl Rules for RevokeKeyAndGrants {
    const PROPERTIES: Properties = Properties::new(GRANTS, Guests::Allowed).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        self.revocation().audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.revocation().check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let user = target_user(&context.read(), &context.caller, Some(&self.user))?;
        let revoked = self.revocation().apply(context)?;
        end_made_by(context, user, self.key)?;
        Ok(revoked)
    }
}

/// Ends all that a key has made, under every policy. Takes no revision.
pub(crate) fn end_made_by<V: View>(context: &mut Context<'_, V>, user: UserId, key: Revision) -> Result<(), Fatal> {
    let mut ended = context.read().row(at::EndedKeys { user })?.unwrap_or_default();
    if let Err(index) = ended.keys.binary_search(&key) {
        ended.keys.insert(index, key);
        if ended.keys.len() > ENDED_MAX {
            ended.through = ended.through.max(ended.keys.remove(0));
            context.wake(Topic::made_by_old_keys(user));
        }
        context.put_invisible(at::EndedKeys { user }, &ended);
    }
    context.wake(Topic::made_by_key(key));
    Ok(())
}

/// Call it when a session or key ends. What ends under `strict_grants` stays ended if the policy is relaxed later.
pub(crate) fn note_end<V: View>(context: &mut Context<'_, V>, session: &SessionRow) -> Result<(), Fatal> {
    if session.terms.0.is_key && context.version >= GRANTS && policy::current(&context.read())?.strict_grants.0 {
        end_made_by(context, session.user, session.began)?;
    }
    Ok(())
}

/// Returns whether the things that a key has made may act.
pub(super) fn stands<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    key: Revision,
    is_strict: bool,
    now_ms: u64,
) -> Result<bool, Fatal> {
    let ended = read.row(at::EndedKeys { user })?.unwrap_or_default();
    Ok(match ended.keys.contains(&key) {
        true => false,
        false if is_strict || key <= ended.through => {
            session_row(read, user, key)?.is_some_and(|row| row.expires_ms > now_ms)
        }
        false => true,
    })
}

pub(crate) fn session_row<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    began: Revision,
) -> Result<Option<SessionRow>, Fatal> {
    let found = read.row(at::UserSession { user, began })?;
    found
        .map(|row| read.require(at::Session { token: row.token }))
        .transpose()
}
