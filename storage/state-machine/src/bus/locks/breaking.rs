//! Breaking a lock: forcibly taking it from all its holders. The lock stores the reason, so that the former holders can
//! be told.

use super::rows::LockRow;
use super::{find, grant_to_waiters, holders, must_lock, remove_exclusive_holder, save, sharing};
use crate::engine::prelude::*;
use crate::engine::version::BUS;
use crate::ids::{FencingToken, LockId};
use crate::{fields, names};

pub const REASON_BYTES_MAX: usize = 256;

/// Removes all holders of a lock. The next waiter gets it in the same entry. Does nothing if the lock is free. For
/// admins and services.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BreakLock {
    pub lock: String,
    pub reason: String,
}

/// The details of the last time that a lock was broken (forcibly taken from its holders).
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LockBroken {
    pub by: String,
    pub reason: String,
    /// The leader's wall clock.
    pub at_ms: u64,
}

/// The last time that a lock was broken (forcibly taken from its holders), as stored in the lock's row.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Break {
    pub(crate) info: LockBroken,
    /// The smallest and largest token of the holders from which the lock was taken.
    tokens: (FencingToken, FencingToken),
}

/// Checks for 1 to 256 bytes without control characters.
pub fn check_reason(reason: &str) -> Result<(), Rejection> {
    if reason.is_empty() {
        return Err(Rejection::new(Code::BadRequest, "reason must not be empty"));
    }
    fields::label("reason", reason, REASON_BYTES_MAX)
}

impl Rules for BreakLock {
    const PROPERTIES: Properties = Properties::new(BUS, Guests::Refused)
        .long()
        .frees_space()
        .in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::BreakLock).with(AuditDetail::Lock(self.lock.clone()))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("lock", &self.lock)?;
        check_reason(&self.reason)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let Some((id, mut row)) = find(&context.read(), &self.lock)? else {
            return Err(Refusal::NoLock { lock: self.lock }.into());
        };
        context.caller.check_bus()?;
        context.check_conditions(Some(row.rev))?;
        let live = holders(&context.read(), id, &row, context.now_ms())?;
        let Some((first, last)) = live.first().zip(live.last()) else {
            return Ok(Applied::new(Deleted));
        };
        row.broken = Since(Some(Break {
            info: LockBroken {
                by: context.caller.name.clone(),
                reason: self.reason,
                at_ms: context.wall_ms,
            },
            tokens: (first.token, last.token),
        }));
        for sharer in sharing::all(&context.read(), id, &row)? {
            sharing::remove(context, id, &mut row, &sharer);
        }
        remove_exclusive_holder(context, id, &mut row)?;
        save(context, id, row)?;
        Ok(Applied::new(Deleted))
    }
}

/// Takes the lock from one user, and leaves it to its other holders or to the next waiter.
pub(crate) fn evict<V: View>(context: &mut Context<'_, V>, id: LockId, user: UserId) -> Result<(), Stop> {
    let mut row = must_lock(context, id)?;
    let before = row.clone();
    if row.holder.as_ref().is_some_and(|holder| holder.caller == user) {
        remove_exclusive_holder(context, id, &mut row)?;
    }
    for sharer in sharing::all(&context.read(), id, &row)? {
        if sharer.caller == user {
            sharing::remove(context, id, &mut row, &sharer);
        }
    }
    if row == before {
        return Ok(());
    }
    grant_to_waiters(context, id, &mut row)?;
    save(context, id, row)
}

/// Refuses a token whose holder lost the lock when it was last broken. The refusal includes the reason that was given
/// for breaking it.
pub(super) fn check_not_broken(row: &LockRow, token: FencingToken) -> Result<(), Stop> {
    match &row.broken.0 {
        Some(Break { info: shown, tokens }) if (tokens.0..=tokens.1).contains(&token) => Err(Refusal::LockBroken {
            lock: row.name.clone(),
            by: shown.by.clone(),
            reason: shown.reason.clone(),
        }
        .into()),
        _ => Ok(()),
    }
}
