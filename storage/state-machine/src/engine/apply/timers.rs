//! The expiry queue. It holds everything that [`Expiring`] lists, ordered by the replicated clock. Idempotency keys
//! have their own sweep.
//!
//! An item has expired when the entry's clock reaches its time, whether or not it has been swept. The sweep only
//! carries out the consequences: it passes locks on, ends streams and deletes rows.

use super::context::Context;
use crate::engine::rejection::{Fatal, Stop};
use crate::engine::rows::{ExpiryRow, TimersRow};
use crate::engine::view::View;
use crate::lists::keys::{Expiring, at};
pub use crate::lists::timers::Tick;

/// Adds an item to the expiry queue.
pub(crate) fn set<V: View>(context: &mut Context<'_, V>, at_ms: u64, what: Expiring) -> Result<(), Stop> {
    context.put(at::Expiry { at_ms, what }, &ExpiryRow {});
    Ok(schedule_sweep(context, at_ms)?)
}

/// Moves an item to a new time in the expiry queue. Heartbeats use this, so it creates no new revision.
pub(crate) fn reschedule<V: View>(
    context: &mut Context<'_, V>,
    from_ms: u64,
    at_ms: u64,
    what: Expiring,
) -> Result<(), Stop> {
    context.delete_invisible(at::Expiry { at_ms: from_ms, what });
    context.persist_clock();
    Ok(set_invisible(context, at_ms, what)?)
}

/// Like [`set`], but creates no new revision.
pub(crate) fn set_invisible<V: View>(context: &mut Context<'_, V>, at_ms: u64, what: Expiring) -> Result<(), Fatal> {
    context.put_invisible(at::Expiry { at_ms, what }, &ExpiryRow {});
    schedule_sweep(context, at_ms)
}

/// Makes the next removal of expired items (`Tick`) due at `at_ms` at the latest.
fn schedule_sweep<V: View>(context: &mut Context<'_, V>, at_ms: u64) -> Result<(), Fatal> {
    let timers = context.timers()?;
    if timers.next_ms.is_none_or(|next| at_ms < next) {
        let next_ms = Some(at_ms);
        context.put_invisible(at::Timers {}, &TimersRow { next_ms, ..timers });
    }
    Ok(())
}

/// Removes an item from the expiry queue. The next `Tick` command stays scheduled, because a `Tick` that finds nothing
/// is cheaper than searching for the next item here.
pub(crate) fn unset<V: View>(context: &mut Context<'_, V>, at_ms: u64, what: Expiring) {
    context.delete(at::Expiry { at_ms, what });
}
