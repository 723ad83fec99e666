//! The queues of [retained](crate::undo) rooms and users. The row of such a queue moves into that of its room or user.
//! Its window and its dead letters stay under the queue's id, where no reader finds them.

use super::{QUEUES_MAX, Queue, QueueKind, QueueRow, all, delete, notify_changed, save};
use crate::engine::prelude::*;
use crate::ids::Position;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RetainedQueue {
    pub(crate) queue: Queue,
    pub(crate) row: QueueRow,
}

impl RetainedQueue {
    /// Takes a queue out of use, and frees its name.
    pub(crate) fn take<V: View>(context: &mut Context<'_, V>, queue: Queue, row: QueueRow) -> Self {
        context.delete(queue.key());
        notify_changed(context, &queue);
        Self { queue, row }
    }

    /// Brings the queue back. It is purged instead if its name is taken, or the store has too many.
    pub(crate) fn restore<V: View>(mut self, context: &mut Context<'_, V>) -> Result<(), Fatal> {
        let read = context.read();
        if read.row(self.queue.key())?.is_some() || all(&read, self.queue.kind)?.len() >= QUEUES_MAX {
            return self.purge(context);
        }
        // The room may have come back under another name.
        if let Some(room) = self.row.filter.room
            && let Some(room) = read.row(at::Room { room })?
        {
            self.row.filter.wanted.room = Some(room.name);
        }
        let key = at::Window { queue: self.row.id };
        let mut window = read.require(key)?;
        window.change_runner(None);
        // A hook is retained only after it has delivered everything.
        if self.queue.kind == QueueKind::Hook {
            window.move_to(Position::after(
                context.system.epoch,
                context.space,
                context.system.revision,
            ));
        }
        context.put(key, &window);
        save(context, &self.queue, &self.row);
        Ok(())
    }

    pub(crate) fn purge<V: View>(&self, context: &mut Context<'_, V>) -> Result<(), Fatal> {
        context.delete_invisible(at::Window { queue: self.row.id });
        context.delete_rows_invisible(KeyGroup::of::<at::Dead>(self.row.id).range(context.space))
    }
}

/// Ends a hook that has delivered the deletion of its room. It is retained if the room is.
pub(crate) fn end_hook<V: View>(context: &mut Context<'_, V>, queue: Queue, hook: QueueRow) -> Result<(), Fatal> {
    if let Some(room) = hook.filter.room
        && let Some(mut row) = context.read().row(at::RetainedRoom { room })?
    {
        row.hooks.push(RetainedQueue::take(context, queue, hook));
        context.put_invisible(at::RetainedRoom { room }, &row);
        return Ok(());
    }
    delete(context, &queue, &hook)
}
