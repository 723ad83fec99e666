//! The scan for the traces of erased users.
//!
//! The leader reads the rows outside of apply ([`next_step`]), and proposes only the keys of those that need a change.
//! So other writes wait only for a few changes at a time, and followers read nothing else. The position is part of the
//! state, so a new leader continues where the previous one stopped.

use crate::chat::rooms::retained;
use crate::engine::apply::dedup;
use crate::engine::owner_index::{self, OwnedRows, Owner};
use crate::engine::prelude::*;
use crate::engine::version::{ERASURE, OWNERS};
use crate::feeds::audit;
use crate::lists::keys::{self, Key};
use crate::lists::traces::{self, Targets};

/// The maximum number of users that one scan erases. Further ones wait for the next scan.
const USERS_PER_SCAN_MAX: usize = 100;
/// The number of rows that the leader reads for one step.
const ROWS_PER_STEP_MAX: usize = 1024;
/// The maximum [`cost`] of one step's changes. Larger steps are faster, but the sends behind them wait longer.
const STEP_COST_MAX: usize = 128;
/// How long a scan waits for audit records to reach the audit files. It then leaves those that have not.
const AUDIT_WAIT_MS: u64 = 60_000;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct ErasureScanRow {
    users: Vec<UserId>,
    /// When the scan reached its current group, on the replicated clock.
    group_began_ms: u64,
    next: Cursor,
}

/// A position in one scan.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
struct Cursor {
    /// The store's revision when the scan began.
    scan: Revision,
    /// An index into [`traces::groups`].
    group: u32,
    /// The first key that has not been read. It is empty at the start of a group.
    key: Vec<u8>,
}

/// Does one step of the scan, or starts a scan. Root only: the leader proposes it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct ContinueErasure(Option<Step>);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
struct Step {
    from: Cursor,
    to: Cursor,
    /// The keys between the two positions whose rows need a change.
    keys: Vec<Vec<u8>>,
}

impl Rules for ContinueErasure {
    const PROPERTIES: Properties = Properties::new(ERASURE, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        context.check_sweep()?;
        match (context.read().row(at::ErasureScan {})?, self.0) {
            (None, None) => begin(context)?,
            (Some(scan), Some(step)) if scan.next == step.from => apply_step(context, scan, step)?,
            // The proposal of an earlier leader, or one that timed out, has arrived first.
            _ => {}
        }
        let more = is_due(context.state, context.space)?;
        Ok(Applied::new(Swept { more }))
    }
}

fn begin<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let range = KeyGroup::all::<at::PendingErasure>().range(context.space);
    let mut users = Vec::new();
    for (key, _) in context
        .state
        .scan(&range.start, &range.end, false, USERS_PER_SCAN_MAX)?
    {
        let key = at::PendingErasure::decode(&key)?;
        context.delete_invisible(key);
        users.push(key.user);
        dedup::hashed::forget_caller(context, key.user)?;
        if context.version >= OWNERS {
            let records = KeyGroup::of::<at::Dedup>(key.user).range(context.space).start;
            owner_index::add(context.state, context.space, &records, &[Owner::user(key.user)]);
        }
    }
    if !users.is_empty() {
        let next = Cursor {
            scan: context.system.revision,
            group: 0,
            key: Vec::new(),
        };
        let group_began_ms = context.now_ms();
        context.put_invisible(
            at::ErasureScan {},
            &ErasureScanRow {
                users,
                group_began_ms,
                next,
            },
        );
    }
    Ok(())
}

/// Makes the users of a running scan wait for a new one, which follows the rules of a new cluster version.
pub(crate) fn restart_scan<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    if let Some(scan) = context.read().row(at::ErasureScan {})? {
        context.delete_invisible(at::ErasureScan {});
        for user in scan.users {
            context.put_invisible(at::PendingErasure { user }, &super::PendingErasureRow {});
        }
    }
    Ok(())
}

fn apply_step<V: View>(context: &mut Context<'_, V>, mut scan: ErasureScanRow, step: Step) -> Result<(), Stop> {
    let mut targets = Targets::read(&context.read(), &scan.users)?;
    for bytes in &step.keys {
        // The row may have changed since the leader read it.
        if let (Some((_, key)), Some(value)) = (Key::decode(bytes), context.state.get_once(bytes)?)
            && traces::is_trace(&targets, key, &value)?
        {
            context.next_revision();
            let mut remove = |context: &mut Context<'_, V>| traces::remove(context, &mut targets, key, &value);
            match keys::room_of(bytes).filter(|_| !matches!(key, Key::RetainedRoom(_))) {
                Some(room) => retained::open(context, room, remove)?,
                None => remove(context)?,
            }
        }
    }
    targets.store_counts(context);
    if (step.to.group as usize) < traces::groups(context.version).len() || waits_for_cleanup(&context.read())? {
        if step.to.group != scan.next.group {
            scan.group_began_ms = context.now_ms();
        }
        scan.next = step.to;
        context.put_invisible(at::ErasureScan {}, &scan);
        return Ok(());
    }
    context.delete_invisible(at::ErasureScan {});
    scan.users.into_iter().try_for_each(|user| super::finish(context, user))
}

/// Returns whether a step has left work to the leader's cleanup. The scan must not go on meanwhile, because it would
/// take a room that is being renamed for a deleted one.
fn waits_for_cleanup<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<bool, Fatal> {
    Ok(read.first(&KeyGroup::all::<at::Renaming>())?.is_some()
        || read.first(&KeyGroup::all::<at::FormerState>())?.is_some())
}

/// Returns whether a scan is running, or a user is waiting for one.
pub fn is_due<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    let read = Reader { view, space };
    Ok(read.row(at::ErasureScan {})?.is_some() || read.first(&KeyGroup::all::<at::PendingErasure>())?.is_some())
}

/// Returns the command that the leader must propose next, if any. `now_ms` is its estimate of the replicated clock.
pub fn next_step<V: View + ?Sized>(view: &V, space: SpaceId, now_ms: u64) -> Result<Option<ContinueErasure>, Fatal> {
    let read = Reader { view, space };
    let Some(scan) = read.row(at::ErasureScan {})? else {
        return Ok(is_due(view, space)?.then_some(ContinueErasure(None)));
    };
    let version = read.version()?;
    // The migration finds the authors of older titles.
    if version >= OWNERS && (!owner_index::is_complete(&read)? || waits_for_cleanup(&read)?) {
        return Ok(None);
    }
    let (targets, groups) = (Targets::read(&read, &scan.users)?, traces::groups(version));
    let exported = audit::cursors(view, space)?
        .iter()
        .map(|(_, position)| position.revision)
        .min();
    let (mut to, mut keys, mut rows_read, mut step_cost) = (scan.next.clone(), Vec::new(), 0, 0);
    let owners = targets.owners();
    'scan: while let Some(group) = groups.get(to.group as usize) {
        let mut owned = OwnedRows::new(&read, &owners, group.tag, &to.key)?;
        while let Some(rows) = owned.read_some()? {
            rows_read += rows.len().max(1);
            for (bytes, value) in &rows {
                let (_, key) =
                    Key::decode(bytes).ok_or_else(|| Fatal::Corrupt(format!("malformed key: {bytes:02x?}")))?;
                if !traces::is_trace(&targets, key, value)? {
                    continue;
                }
                let is_unexported =
                    matches!(key, Key::Audit(at::Audit { rev }) if exported.is_some_and(|last| last < rev));
                let may_wait = to.group != scan.next.group || now_ms < scan.group_began_ms + AUDIT_WAIT_MS;
                // A room takes a step of its own, because apply may read its messages.
                let is_full = step_cost >= STEP_COST_MAX
                    || (matches!(key, Key::Room(_) | Key::RetainedRoom(_)) && !keys.is_empty());
                if is_full || (is_unexported && may_wait) {
                    to.key.clone_from(bytes);
                    break 'scan;
                }
                if !is_unexported {
                    keys.push(bytes.clone());
                    step_cost += cost(key, value, version);
                }
            }
            if rows_read >= ROWS_PER_STEP_MAX {
                to.key = owned.from;
                break 'scan;
            }
        }
        (to.group, to.key) = (to.group + 1, Vec::new());
    }
    let (from, is_last) = (scan.next, to.group as usize >= groups.len());
    Ok((to != from || is_last).then_some(ContinueErasure(Some(Step { from, to, keys }))))
}

/// Returns about how many short messages could be erased in the time that this row takes. The builds that may run at an
/// earlier cluster version are slower.
fn cost(key: Key<'_>, value: &[u8], version: u32) -> usize {
    match key {
        _ if version < OWNERS => STEP_COST_MAX / 4,
        Key::Reacted(_) => value.len().div_ceil(4),
        Key::Room(_) | Key::RetainedRoom(_) | Key::Queue(_) => STEP_COST_MAX / 4,
        _ => value.len().div_ceil(1024),
    }
}
