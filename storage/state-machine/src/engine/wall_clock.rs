//! The wall-clock time that may make a deletion final (docs/adr/0048-confirmed-time.md).
//!
//! The replicated clock stands still without a leader, so undo and the erasure of disks also look at the wall clock. A
//! wrong wall clock would end them early. So they count only the *confirmed* time: the last wall-clock time that the
//! leader has confirmed, plus the time on the replicated clock since then.

use crate::engine::prelude::*;
use crate::engine::version::CONFIRMED_TIME;

/// The two clocks at the last confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ConfirmedTimeRow {
    elapsed_ms: u64,
    wall_ms: u64,
}

/// Returns the confirmed time when the replicated clock shows `elapsed_ms`. It is `None` below cluster version 7.
pub fn confirmed_ms<V: View + ?Sized>(view: &V, space: SpaceId, elapsed_ms: u64) -> Result<Option<u64>, Fatal> {
    let row = Reader { view, space }.row(at::ConfirmedTime {})?;
    Ok(row.map(|row| row.wall_ms.saturating_add(elapsed_ms.saturating_sub(row.elapsed_ms))))
}

/// The wall-clock time and the confirmed time, in their order. An age runs from a later time to an earlier one, so that a
/// jump in either direction makes nothing older.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct WallTimes {
    pub(crate) earlier_ms: u64,
    pub(crate) later_ms: u64,
}

impl<V: View + ?Sized> Reader<'_, V> {
    pub(crate) fn wall_times(&self, elapsed_ms: u64, wall_ms: u64) -> Result<WallTimes, Fatal> {
        let confirmed_ms = confirmed_ms(self.view, self.space, elapsed_ms)?.unwrap_or(wall_ms);
        Ok(WallTimes {
            earlier_ms: wall_ms.min(confirmed_ms),
            later_ms: wall_ms.max(confirmed_ms),
        })
    }
}

impl<V: View> Context<'_, V> {
    pub(crate) fn wall_times(&self) -> Result<WallTimes, Fatal> {
        self.read().wall_times(self.now_ms(), self.wall_ms)
    }
}

/// Confirms a wall-clock time, after the leader's clock has run without a jump for long enough. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ConfirmTime {
    pub wall_ms: u64,
}

impl ConfirmTime {
    pub(crate) fn store<V: View>(self, context: &mut Context<'_, V>) {
        let (elapsed_ms, wall_ms) = (context.now_ms(), self.wall_ms);
        context.put_invisible(at::ConfirmedTime {}, &ConfirmedTimeRow { elapsed_ms, wall_ms });
        context.persist_clock();
    }
}

impl Rules for ConfirmTime {
    const PROPERTIES: Properties = Properties::new(CONFIRMED_TIME, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_sweep()?;
        self.store(context);
        Ok(Applied::new(Changed))
    }
}
