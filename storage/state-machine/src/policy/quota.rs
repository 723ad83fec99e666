//! Counts what a user does against the limits of their rights. A period begins with the first action that is counted in
//! it, and is measured on the replicated clock. Nothing is stored for an action without a limit.

use crate::engine::prelude::*;
use crate::engine::rights::Rights;

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

/// An action that the policy can limit. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum Quota {
    Rooms,
    DirectRooms,
    Invitations,
    Messages,
    Bytes,
}

/// A user's counters, in the order of the variants of `Quota`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct QuotaRow([Counter; 5]);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
struct Counter {
    used: u64,
    ends_ms: u64,
}

impl Quota {
    fn limit(self, rights: &Rights) -> Option<u64> {
        match self {
            Quota::Rooms => rights.rooms_per_day,
            Quota::DirectRooms => rights.direct_rooms_per_day,
            Quota::Invitations => rights.invitations_per_day,
            Quota::Messages => rights.messages_per_minute,
            Quota::Bytes => rights.bytes_per_day,
        }
    }

    /// Returns the words for what is counted, and in which period.
    pub(crate) fn unit(self) -> (&'static str, &'static str) {
        match self {
            Quota::Rooms => ("new rooms", "day"),
            Quota::DirectRooms => ("new direct rooms", "day"),
            Quota::Invitations => ("invitations", "day"),
            Quota::Messages => ("messages and other changes", "minute"),
            Quota::Bytes => ("bytes of messages and files", "day"),
        }
    }
}

/// Counts `amount` for the caller, or refuses if that exceeds their limit. The command must also change something else.
pub(crate) fn charge<V: View>(context: &mut Context<'_, V>, quota: Quota, amount: u64) -> Result<(), Stop> {
    if let Some(row) = after(&context.read(), &context.caller, context.now_ms(), quota, amount)? {
        let user = context.caller.id;
        context.put_invisible(at::Quota { user }, &row);
    }
    Ok(())
}

/// Counts `count` messages or other changes that people are told of, which have `bytes` in all.
pub(crate) fn charge_messages<V: View>(context: &mut Context<'_, V>, count: u64, bytes: usize) -> Result<(), Stop> {
    charge(context, Quota::Messages, count)?;
    charge(context, Quota::Bytes, bytes as u64)
}

/// Returns the caller's counters after `amount` more, or `None` if there is nothing to count. Refuses beyond the limit.
pub(crate) fn after<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    now_ms: u64,
    quota: Quota,
    amount: u64,
) -> Result<Option<QuotaRow>, Stop> {
    let Some(limit) = quota.limit(&who.rights).filter(|_| amount > 0) else {
        return Ok(None);
    };
    if amount > limit {
        return Err(Refusal::BeyondQuota { quota, limit }.into());
    }
    let mut row = read.row(at::Quota { user: who.id })?.unwrap_or_default();
    let counter = &mut row.0[quota as usize];
    if counter.ends_ms <= now_ms {
        let period_ms = if quota == Quota::Messages { MINUTE_MS } else { DAY_MS };
        (counter.used, counter.ends_ms) = (0, now_ms.saturating_add(period_ms));
    }
    counter.used = counter.used.saturating_add(amount);
    if counter.used > limit {
        let wait_s = (counter.ends_ms - now_ms).div_ceil(1000);
        return Err(Refusal::QuotaUsed { quota, limit, wait_s }.into());
    }
    Ok(Some(row))
}
