//! Queries about a lock's holders and waiters. A holder that has expired by the state's clock is omitted, even before
//! it is swept.

use super::rows::{HolderRow, LockNameRow, LockRow};
use super::{LockBroken, LockMode, SHARERS_LISTED_MAX, sharing};
use crate::engine::prelude::*;
use crate::engine::rows::SystemRow;
use crate::entity::{Lock, LockHolder, LockWait, LockWaiter};
use crate::ids::LockId;
use crate::limits::LOCK_WAITERS_LISTED_MAX;
use crate::names;
use crate::policy::enforce;

/// A [`Lock`] with its shared holders, and the details of the last time that it was forcibly taken from its holders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FullLock {
    pub lock: Lock,
    /// The shared holders in the order of their grants, at most [`SHARERS_LISTED_MAX`] of them.
    pub sharers: Vec<LockHolder>,
    /// The total number of shared holders, including those not listed.
    pub sharer_count: u32,
    /// The requested mode of each waiter in `lock.queue`.
    pub modes: Vec<LockMode>,
    pub broken: Option<LockBroken>,
}

/// Reads a lock with its shared holders. Watch [`crate::Topic::lock`] to wait for a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetFullLock {
    pub lock: String,
}

impl TypedQuery for GetFullLock {
    type Answer = FullLock;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("lock", &self.lock)
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<FullLock, Stop> {
        enforce::check_locks(&state.who)?;
        named(state, &self.lock)
    }
}

/// Lists locks with their shared holders, ordered by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListFullLocks {
    pub after: Option<String>,
    pub limit: u32,
}

impl TypedQuery for ListFullLocks {
    type Answer = ListPage<FullLock>;

    /// Returns true, because the query reads the shared holders and waiters of every listed lock.
    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<ListPage<FullLock>, Stop> {
        enforce::check_locks(&state.who)?;
        Ok(page(state, self.after.as_deref(), self.limit)?)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetLock {
    pub lock: String,
}

impl TypedQuery for GetLock {
    type Answer = Lock;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("lock", &self.lock)
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Lock, Stop> {
        enforce::check_locks(&state.who)?;
        Ok(named(state, &self.lock)?.lock)
    }
}

/// Lists locks, ordered by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListLocks {
    pub after: Option<String>,
    pub limit: u32,
}

impl TypedQuery for ListLocks {
    type Answer = ListPage<Lock>;

    /// Returns true, because the query reads the waiters of every listed lock.
    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<ListPage<Lock>, Stop> {
        enforce::check_locks(&state.who)?;
        let ListPage { items, next } = page(state, self.after.as_deref(), self.limit)?;
        let items = items.into_iter().map(|full| full.lock).collect();
        Ok(ListPage { items, next })
    }
}

/// Reads whether a waiting request has got the lock, is still waiting, or has ended. The node runs this query itself,
/// as root.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetWait {
    pub lock: LockId,
    pub since: Revision,
}

impl TypedQuery for GetWait {
    type Answer = LockWait;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, system, .. }: &QueryContext<'_>) -> Result<LockWait, Stop> {
        let GetWait { lock, since } = *self;
        if read.row(at::Waiter { lock, since })?.is_some() {
            return Ok(LockWait::Waiting);
        }
        let row: Option<LockRow> = read.row(at::Lock { lock })?;
        let holder = match row.and_then(|row| row.holder) {
            Some(holder) => Some(holder),
            None => sharing::by_request_revision(read, lock, since)?,
        };
        let held = holder.filter(|holder| holder.since == since && holder.expires_ms > system.elapsed_ms);
        Ok(match held {
            Some(holder) => LockWait::Granted {
                token: holder.token,
                expires_ms: holder.expires_ms,
            },
            None => LockWait::Over,
        })
    }
}

/// Returns the nodes that have lock waiters. Costs one seek per node.
pub fn nodes_with_waiters<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<Vec<u64>, Fatal> {
    let mut homes = Vec::new();
    let mut from = KeyGroup::of::<at::HomeWaiter>(0u64).range(space).start;
    let end = KeyGroup::of::<at::HomeWaiter>(u64::MAX).range(space).end;
    while let Some((key, _)) = view.scan(&from, &end, false, 1)?.pop() {
        let at::HomeWaiter { node, .. } = RowKey::decode(&key)?;
        homes.push(node);
        from = KeyGroup::of::<at::HomeWaiter>(node).range(space).end;
    }
    Ok(homes)
}

fn named(QueryContext { read, system, .. }: &QueryContext<'_>, name: &str) -> Result<FullLock, Stop> {
    match read.row(at::LockName { name })? {
        Some(LockNameRow { lock }) => Ok(view(read, system, lock)?),
        None => Err(Refusal::NoLock { lock: name.to_owned() }.into()),
    }
}

fn page(
    QueryContext { read, system, .. }: &QueryContext<'_>,
    after: Option<&str>,
    limit: u32,
) -> Result<ListPage<FullLock>, Fatal> {
    let after = after.map(|name| at::LockName { name }.encode(read.space));
    let lock = |_: &[u8], value: &[u8]| {
        let LockNameRow { lock } = LockNameRow::from_bytes(value)?;
        let mut lock = view(read, system, lock)?;
        // Omit the data that shared holders have attached, which could make one page of the list as large as 200 MB.
        lock.sharers.iter_mut().for_each(|sharer| sharer.data = None);
        Ok(Some(lock))
    };
    let all = KeyGroup::all::<at::LockName>();
    list(read, all, after, limit, lock, |last| last.lock.lock.clone())
}

fn view<V: View + ?Sized>(read: &Reader<'_, V>, system: &SystemRow, id: LockId) -> Result<FullLock, Fatal> {
    let row: LockRow = read.require(at::Lock { lock: id })?;
    let queue = read.waiters(id, &row, LOCK_WAITERS_LISTED_MAX)?;
    let live = |holder: HolderRow| {
        (holder.expires_ms > system.elapsed_ms).then_some(LockHolder {
            owner: holder.owner,
            token: holder.token,
            expires_ms: holder.expires_ms,
            data: holder.data,
        })
    };
    let first = sharing::first(read, id, &row, SHARERS_LISTED_MAX)?;
    // Shared holders beyond the listed ones are not read. So they are counted until their rows are deleted, even if
    // they have expired.
    let not_shown = row.sharers.0.count - first.len() as u32;
    let sharers: Vec<LockHolder> = first.into_iter().filter_map(live).collect();
    let modes = queue.iter().map(|(_, waiter)| waiter.mode()).collect();
    let queue = queue.into_iter().map(|(_, waiter)| LockWaiter {
        owner: waiter.owner,
        asked_ms: waiter.asked_ms,
    });
    Ok(FullLock {
        lock: Lock {
            lock: row.name,
            holder: row.holder.and_then(live),
            queue: queue.collect(),
            waiters: row.waiters,
            last_token: row.last_token,
            rev: row.rev,
        },
        sharer_count: sharers.len() as u32 + not_shown,
        sharers,
        modes,
        broken: row.broken.0.map(|broken| broken.info),
    })
}
