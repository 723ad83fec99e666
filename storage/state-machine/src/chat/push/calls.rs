//! A second cursor for the notifications of calls, so that they do not wait behind messages.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::{ClaimDue, ClaimIntoOutbox, DueRange, FindDue, check_root};
use crate::engine::prelude::*;

const CALL_CURSOR: u32 = 6;

/// Like [`FindDue`], for calls that ring or were missed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FindDueCalls(pub FindDue);

impl TypedQuery for FindDueCalls {
    /// `None` if no user has a device, or if the cluster's version has only one cursor.
    type Answer = Option<DueRange>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, context: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        match context.read.version()? >= CALL_CURSOR {
            true => self.0.find(context, true),
            false => Ok(None),
        }
    }
}

/// Like [`ClaimIntoOutbox`], for the cursor of calls. A retry succeeds, and another node's claim of the same range fails.
///
/// ```script
/// raise-version 6
/// create-user ben
/// @ben push-device phone url=b
/// create-user ada
/// ClaimCalls 2 18446744073709551615 18446744073709551615 3 1 1 7 0
/// ClaimCalls 2 18446744073709551615 18446744073709551615 3 1 1 7 0
/// ClaimCalls 2 18446744073709551615 18446744073709551615 3 1 1 8 0
/// ---
/// 1 @0 version=6
/// 2 @1 user ben id=1 rev=1 created_at=0
/// 3 @2 changed
/// 4 @3 user ada id=2 rev=3 created_at=0
/// 5 @3 changed
/// 6 @3 changed
/// 7 @3 refused Conflict: the claim does not cover the next unclaimed notifications
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ClaimCalls(pub ClaimIntoOutbox);

impl Rules for ClaimCalls {
    const PROPERTIES: Properties = Properties::new(CALL_CURSOR, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_root(&context.caller)?;
        context.check_conditions(None)?;
        let ClaimDue { from, to, nonce } = self.0.claim;
        match context.read().row(at::Notifier {})? {
            Some(row) if row.calls.0 == Some((to, nonce)) => {}
            Some(mut row) if row.claimed_calls() == from && to.rev <= context.system.revision => {
                row.calls.0 = Some((to, nonce));
                context.put_invisible(at::Notifier {}, &row);
                self.0.store_entries(context)?;
            }
            _ => return Err(Refusal::NotClaimed.into()),
        }
        Ok(Applied::new(Changed))
    }
}

/// Each room's latest call, if it rings or has rung. A search reads it once for each room.
#[derive(Default)]
pub(super) struct LatestCalls(BTreeMap<RoomId, Option<Seq>>);

impl LatestCalls {
    pub(super) fn has<V: View + ?Sized>(
        &mut self,
        read: &Reader<'_, V>,
        room: RoomId,
        seq: Seq,
    ) -> Result<bool, Fatal> {
        let latest = match self.0.entry(room) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(entry) => {
                let call = read.row(at::Call { room })?;
                *entry.insert(call.and_then(|call| call.rings().then_some(call.seq)))
            }
        };
        Ok(latest == Some(seq))
    }
}
