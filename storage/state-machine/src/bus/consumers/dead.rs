//! Dead letters: changes whose delivery has failed too often.

use super::window::{Pending, WindowRow};
use super::{DELIVERIES_MAX, PENDING_MAX, Queue, QueueRefusal, check_range};
use crate::engine::prelude::*;
use crate::engine::version::BUS;
use crate::ids::Position;

/// The maximum number of dead letters per queue. At the limit, the oldest one is dropped.
pub const DEAD_MAX: u64 = 10_000;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DeadRow {
    pub(super) failed: Pending,
}

pub(super) fn key(queue: Revision, position: Position) -> at::Dead {
    let (rev, index) = (position.revision, position.index);
    at::Dead { queue, rev, index }
}

pub(super) fn add_dead_letters<V: View>(
    context: &mut Context<'_, V>,
    queue: Revision,
    window: &mut WindowRow,
    failed: Vec<Pending>,
) -> Result<(), Fatal> {
    for failed in failed {
        let key = key(queue, failed.item.position);
        // Count the dead letter only if it is new. A consumer group that was moved back in the feed can fail on the
        // same change again.
        window.counters.dead += u64::from(context.read().row(key)?.is_none());
        context.put_invisible(key, &DeadRow { failed });
    }
    let over = window.counters.dead.saturating_sub(DEAD_MAX);
    if over > 0 {
        for dropped in oldest(context, queue, over as usize)? {
            remove(context, queue, window, &dropped);
            window.counters.dropped += 1;
        }
    }
    Ok(())
}

fn oldest<V: View>(context: &Context<'_, V>, queue: Revision, limit: usize) -> Result<Vec<Pending>, Fatal> {
    let group = KeyGroup::of::<at::Dead>(queue);
    context
        .read()
        .map_group(&group, limit, |_, row: DeadRow| Ok(row.failed))
}

fn remove<V: View>(context: &mut Context<'_, V>, queue: Revision, window: &mut WindowRow, dead: &Pending) {
    context.delete_invisible(key(queue, dead.item.position));
    window.counters.dead -= 1;
}

/// Makes dead letters pending again and resets their attempts. For a hook, it can also repeat recent successful
/// deliveries. If one of the listed changes is still pending, the queue's retry delays end at once. The command creates
/// no new revision.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Requeue {
    pub queue: Queue,
    /// The changes to requeue. `None` means the oldest dead letters, as many as fit within the queue's limit of pending
    /// changes.
    pub positions: Option<Vec<Position>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Requeued {
    pub requeued: u64,
    /// The number of dead letters that remain.
    pub left: u64,
}

impl Rules for Requeue {
    const PROPERTIES: Properties = Properties::new(BUS, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let count = self.positions.as_ref().map_or(0, Vec::len);
        check_range("the number of positions", count, 0..=DELIVERIES_MAX as usize)?;
        self.queue.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Requeued>, Stop> {
        let row = self.queue.find(&context.read(), &context.caller)?;
        context.check_conditions(Some(row.rev))?;
        let mut window = context.read().require(at::Window { queue: row.id })?;
        let positions = match self.positions {
            Some(positions) => positions,
            None => {
                let oldest = oldest(context, row.id, window.space().min(DELIVERIES_MAX as usize))?;
                oldest.iter().map(|dead| dead.item.position).collect()
            }
        };
        let mut requeued = 0;
        for position in positions {
            let is_it = |it: &&Pending| it.item.position == position;
            let item = if let Some(DeadRow { failed }) = context.read().row(key(row.id, position))? {
                remove(context, row.id, &mut window, &failed);
                failed.item
            } else if window.pending().any(|it| is_it(&it)) {
                window.clear_retry_delays();
                continue;
            } else {
                let delivered = window.delivered.iter().find(is_it);
                delivered.ok_or(QueueRefusal::NoLetter { position })?.item
            };
            // Drop the change if the queue's filter was changed and no longer matches it. The hook's creator may no
            // longer have access to that room.
            if !row.filter.matches(&item) {
                window.counters.dropped += 1;
                continue;
            }
            if window.space() == 0 {
                let pending_max = PENDING_MAX as u64;
                return Err(QueueRefusal::WindowFull { pending_max }.into());
            }
            window.insert(item, context.now_ms());
            requeued += 1;
        }
        super::save_window(context, &self.queue, &row, &window);
        let left = window.counters.dead;
        Ok(Applied::new(Requeued { requeued, left }))
    }
}

impl Idempotent for Requeue {
    fn to_record(answer: &Requeued, _now_ms: u64) -> StoredResult {
        StoredResult::Requeued(*answer)
    }

    fn replay<V: View>(&self, kept: StoredResult, _now: &mut ReplayContext<'_, V>) -> Result<Requeued, Stop> {
        match kept {
            StoredResult::Requeued(answer) => Ok(answer),
            _ => Err(Refusal::KeyUsed.into()),
        }
    }
}
