//! Shared locks. Each shared holder (sharer) has its own row, token and entry in the expiry queue, so the cost of a
//! renewal does not depend on the number of sharers.

use super::rows::{HolderRow, LockRow};
use super::{AcquireLock, acquire, grant_to_waiters, must_lock, save};
use crate::engine::apply::{Acquired, timers};
use crate::engine::prelude::*;
use crate::engine::version::BUS;
use crate::ids::{FencingToken, LockId};
use crate::lists::events::Topic;
use crate::lists::keys::Expiring;
use crate::policy::enforce;

/// The maximum number of sharers of one lock. At the limit, further requests wait as for a held lock. One command may
/// have to scan all sharers.
pub const SHARERS_MAX: u32 = 1000;
/// The maximum number of sharers that a query lists. The total count is always reported.
pub const SHARERS_LISTED_MAX: usize = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockMode {
    Exclusive,
    Shared,
}

/// Acquires a lock in shared mode. The request has to wait if the lock has an exclusive holder or other waiters.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ShareLock {
    pub asked: AcquireLock,
}

impl Rules for ShareLock {
    const PROPERTIES: Properties = Properties::new(BUS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn may_be_in_transaction(&self) -> bool {
        self.asked.may_be_in_transaction()
    }

    fn check_rights(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
        enforce::check_locks(who)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.asked.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Acquired>, Stop> {
        acquire(context, self.asked, LockMode::Shared)
    }
}

impl Idempotent for ShareLock {
    fn to_record(answer: &Acquired, now_ms: u64) -> StoredResult {
        AcquireLock::to_record(answer, now_ms)
    }

    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Acquired, Stop> {
        self.asked.replay(kept, now)
    }
}

/// A summary of a lock's sharers, stored in the lock's row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct Sharers {
    /// The number of sharers, including expired ones that have not been swept yet.
    pub(crate) count: u32,
    /// A lower bound for the sharers' tokens. Scans start here to skip the tombstones of former sharers.
    from: FencingToken,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SharerRow {
    pub(crate) holder: HolderRow,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SharerSinceRow {
    token: FencingToken,
}

/// Removes an expired shared holder. The holder may already be gone, because the same cleanup command may have removed
/// it together with another one.
pub(crate) fn expire_sharer<V: View>(
    context: &mut Context<'_, V>,
    id: LockId,
    token: FencingToken,
) -> Result<(), Stop> {
    let Some(sharer) = with_token(&context.read(), id, token)? else {
        return Ok(());
    };
    let mut row = must_lock(context, id)?;
    remove(context, id, &mut row, &sharer);
    grant_to_waiters(context, id, &mut row)?;
    save(context, id, row)
}

pub(super) fn with_token<V: View + ?Sized>(
    read: &Reader<'_, V>,
    lock: LockId,
    token: FencingToken,
) -> Result<Option<HolderRow>, Fatal> {
    Ok(read.row(at::Sharer { lock, token })?.map(|row| row.holder))
}

/// Returns the sharer whose request was made in revision `since`.
pub(super) fn by_request_revision<V: View + ?Sized>(
    read: &Reader<'_, V>,
    lock: LockId,
    since: Revision,
) -> Result<Option<HolderRow>, Fatal> {
    match read.row(at::SharerSince { lock, since })? {
        Some(SharerSinceRow { token }) => Ok(Some(read.require(at::Sharer { lock, token })?.holder)),
        None => Ok(None),
    }
}

/// Returns up to `limit` sharers, in the order of their grants.
pub(super) fn first<V: View + ?Sized>(
    read: &Reader<'_, V>,
    lock: LockId,
    row: &LockRow,
    limit: usize,
) -> Result<Vec<HolderRow>, Fatal> {
    let Sharers { count, from: token } = row.sharers.0;
    if count == 0 {
        return Ok(Vec::new());
    }
    let from = at::Sharer { lock, token }.encode(read.space);
    let to = KeyGroup::of::<at::Sharer>(lock).range(read.space).end;
    read.map_rows(from..to, false, limit.min(count as usize), |_, row: SharerRow| {
        Ok(row.holder)
    })
}

pub(super) fn all<V: View + ?Sized>(
    read: &Reader<'_, V>,
    lock: LockId,
    row: &LockRow,
) -> Result<Vec<HolderRow>, Fatal> {
    first(read, lock, row, SHARERS_MAX as usize)
}

pub(super) fn add<V: View>(
    context: &mut Context<'_, V>,
    lock: LockId,
    row: &mut LockRow,
    sharer: HolderRow,
) -> Result<(), Stop> {
    let (token, since) = (sharer.token, sharer.since);
    if row.sharers.0.count == 0 {
        row.sharers.0.from = token;
    }
    row.sharers.0.count += 1;
    context.put(at::SharerSince { lock, since }, &SharerSinceRow { token });
    put(context, lock, sharer)
}

/// Stores a sharer's new expiry time.
pub(super) fn renew<V: View>(
    context: &mut Context<'_, V>,
    lock: LockId,
    before_ms: u64,
    sharer: HolderRow,
) -> Result<(), Stop> {
    timers::unset(context, before_ms, Expiring::Sharer(lock, sharer.token));
    put(context, lock, sharer)
}

/// Rewrites a sharer's row after its request was repeated with the same idempotency key.
pub(super) fn put_on_replay<V: View>(now: &mut ReplayContext<'_, V>, lock: LockId, holder: HolderRow) {
    let token = holder.token;
    let key = at::Sharer { lock, token }.encode(now.space);
    now.state.put(key, SharerRow { holder }.to_bytes());
}

pub(super) fn remove<V: View>(context: &mut Context<'_, V>, lock: LockId, row: &mut LockRow, sharer: &HolderRow) {
    let (token, since) = (sharer.token, sharer.since);
    context.delete(at::Sharer { lock, token });
    context.delete(at::SharerSince { lock, since });
    timers::unset(context, sharer.expires_ms, Expiring::Sharer(lock, token));
    row.sharers.0.count -= 1;
    context.wake(Topic::Lock(lock));
}

/// Removes just enough expired shared holders to know whether any holder is left, and whether another one fits. The
/// periodic cleanup (`Tick`) removes the rest.
pub(super) fn remove_expired<V: View>(context: &mut Context<'_, V>, id: LockId, row: &mut LockRow) -> Result<(), Stop> {
    let now_ms = context.now_ms();
    if row.sharers.0.count == SHARERS_MAX {
        let sharers = all(&context.read(), id, row)?;
        for sharer in sharers.iter().filter(|sharer| sharer.expires_ms <= now_ms) {
            remove(context, id, row, sharer);
        }
    }
    while let Some(oldest) = first(&context.read(), id, row, 1)?.pop() {
        row.sharers.0.from = oldest.token;
        if oldest.expires_ms > now_ms {
            break;
        }
        remove(context, id, row, &oldest);
    }
    Ok(())
}

fn put<V: View>(context: &mut Context<'_, V>, lock: LockId, holder: HolderRow) -> Result<(), Stop> {
    let token = holder.token;
    timers::set(context, holder.expires_ms, Expiring::Sharer(lock, token))?;
    context.put(at::Sharer { lock, token }, &SharerRow { holder });
    Ok(())
}
