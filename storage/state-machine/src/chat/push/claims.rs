//! Tracks how far push notifications have been handled. Before a node sends notifications, it claims them by advancing
//! a stored cursor past them, so nothing is sent twice.

use super::check_root;
use crate::engine::prelude::*;
use crate::engine::version::NOTIFICATIONS;

/// A position in the sequence of all push notifications. It is finer than a revision, because one revision can hold a
/// batch of messages, and each message can notify every member of the room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct PushCursor {
    pub rev: Revision,
    pub seq: Seq,
    pub user: UserId,
}

impl PushCursor {
    /// Returns the cursor after all notifications of a revision.
    pub fn after(rev: Revision) -> Self {
        Self::after_message(rev, Seq(u64::MAX))
    }

    pub(super) fn after_message(rev: Revision, seq: Seq) -> Self {
        let user = UserId(u64::MAX);
        Self { rev, seq, user }
    }
}

/// How far push notifications have been handled. The row exists while any user has a device.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct NotifierRow {
    /// How many users have devices.
    users: u64,
    pub(super) claimed: PushCursor,
    /// The nonce of the last `ClaimDue` command that advanced `claimed`. It identifies a retry of that command.
    nonce: u64,
    /// The cursor and the nonce for calls. Until the first `ClaimCalls`, `claimed` also covers calls.
    pub(super) calls: Since<6, Option<(PushCursor, u64)>>,
}

impl NotifierRow {
    pub(super) fn claimed_calls(&self) -> PushCursor {
        self.calls.0.map_or(self.claimed, |(claimed, _)| claimed)
    }
}

/// Returns whether any user has a device.
pub fn has_devices<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    Ok(Reader { view, space }.row(at::Notifier {})?.is_some())
}

/// Updates the count of users with devices, after a user has added a first device or lost the last one.
pub(super) fn count_user<V: View>(context: &mut Context<'_, V>, has_some: bool) -> Result<(), Fatal> {
    let mut row = context.read().row(at::Notifier {})?.unwrap_or(NotifierRow {
        users: 0,
        claimed: PushCursor::after(context.rev),
        nonce: 0,
        calls: Since(None),
    });
    row.users = if has_some { row.users + 1 } else { row.users - 1 };
    match row.users {
        0 => context.delete(at::Notifier {}),
        _ => context.put(at::Notifier {}, &row),
    }
    Ok(())
}

/// Advances the stored notification cursor to `to`, if it is still at `from`. The caller may then send the
/// notifications in between. Root only: the leader proposes it. It creates no new revision, so it adds nothing to the
/// journal that the leader follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ClaimDue {
    pub from: PushCursor,
    pub to: PushCursor,
    /// A random number. If a node did not receive the outcome and proposes this command again, the nonce identifies the
    /// retry.
    pub nonce: u64,
}

impl Rules for ClaimDue {
    const PROPERTIES: Properties = Properties::new(NOTIFICATIONS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        match self.from < self.to {
            true => Ok(()),
            false => Err(Rejection::new(Code::BadRequest, "a claim must end after it begins")),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        let (claimed, nonce) = (self.to, self.nonce);
        match context.read().row(at::Notifier {})? {
            Some(row) if (row.claimed, row.nonce) == (claimed, nonce) => {}
            Some(row) if row.claimed == self.from && claimed.rev <= context.system.revision => {
                context.put_invisible(at::Notifier {}, &NotifierRow { claimed, nonce, ..row });
            }
            _ => return Err(Refusal::NotClaimed.into()),
        }
        Ok(Applied::new(Changed))
    }
}
