//! Grants: the reasons why something may act for a user (docs/adr/0055-grants.md).
//!
//! Everything that acts for a user is a `Delegation` of some [`Kind`]. It stores a `Grant`, and each use asks
//! `Delegation::standing` whether that stands, rests or has ended.
//!
//! This file has the secrets that an admin gives out in another user's name: sessions, password reset tokens and
//! incoming hooks. The admin has seen each, so it works only while they are an admin. Tokens and hooks are checked when
//! they are used. Sessions are ended instead, which also closes their streams and removes their devices.

pub(crate) mod account;
#[doc(hidden)]
pub mod dismissal;
mod grant;
#[doc(hidden)]
pub mod keys;
#[doc(hidden)]
pub mod links;
#[doc(hidden)]
pub mod logins;
mod standing;

use std::ops::Range;

#[doc(hidden)]
pub use self::grant::Source;
pub(crate) use self::grant::{FixedGrant, Grant};
#[doc(hidden)]
pub use self::standing::Kind;
pub(crate) use self::standing::{Delegation, Loss, Standing, check_session};
use crate::accounts::sessions;
#[doc(hidden)]
pub use crate::engine::account_state::Rest;
use crate::engine::prelude::*;

/// The cluster version from which everything that acts for a user stores its grant.
#[doc(hidden)]
pub const GRANTS: u32 = 7;
/// The cluster version from which links, devices, the sessions of bridges and what admins have set end with their grant.
#[doc(hidden)]
pub const ENDING_GRANTS: u32 = 6;
/// The maximum number of sessions that one command ends.
pub(crate) const SESSIONS_PER_STEP_MAX: usize = 500;

/// The admin who gave out a secret in another user's name, if any.
pub(crate) type Grantor = Since<5, Option<UserId>>;

/// The user for whom an admin has opened a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct GrantedSessionRow {
    pub(crate) user: UserId,
}

/// Returns the grantor to store with a secret that the caller creates in the name of `user`.
pub(crate) fn grantor<V: View>(context: &Context<'_, V>, user: UserId) -> Grantor {
    let caller = context.caller.id;
    context.since((caller != UserId::ROOT && caller != user).then_some(caller))
}

/// Returns whether a secret with this grantor may still be used.
pub(crate) fn is_valid<V: View + ?Sized>(read: &Reader<'_, V>, grantor: Grantor) -> Result<bool, Fatal> {
    match grantor.0 {
        Some(user) => Ok(read.row(at::Admin { user })?.is_some()),
        None => Ok(true),
    }
}

/// Ends a bounded number of the sessions that `admin` opened for others within `revisions`. Returns the revision at
/// which to continue, which is the end of the range if no session is left.
pub(crate) fn end_sessions<V: View>(
    context: &mut Context<'_, V>,
    admin: UserId,
    revisions: Range<Revision>,
) -> Result<Revision, Stop> {
    let key = |began| at::GrantedSession { admin, began }.encode(context.space);
    let (from, until) = (key(revisions.start), key(revisions.end));
    let rows = context.state.scan(&from, &until, false, SESSIONS_PER_STEP_MAX + 1)?;
    for (index, (key, value)) in rows.iter().enumerate() {
        let at::GrantedSession { began, .. } = RowKey::decode(key)?;
        if index == SESSIONS_PER_STEP_MAX {
            return Ok(began);
        }
        let GrantedSessionRow { user } = GrantedSessionRow::from_bytes(value).map_err(Fatal::from)?;
        sessions::expire(context, user, began)?;
    }
    Ok(revisions.end)
}
