//! Releases the files of deleted rooms, and removes files without references.

use super::{references, removal};
use crate::engine::prelude::*;
use crate::engine::version::FILES;

/// The maximum number of files that one command releases, and also the maximum that it removes.
pub(super) const SWEPT_MAX: usize = 256;

/// Runs one bounded step of the file sweep. The leader proposes it as root.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SweepFiles;

impl Rules for SweepFiles {
    const PROPERTIES: Properties = Properties::new(FILES, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        context.check_sweep()?;
        if let Some(dropped) = dropped_room(&context.read())? {
            let files: Vec<at::RoomFile> =
                first(&context.read(), &KeyGroup::of::<at::RoomFile>(dropped.room), SWEPT_MAX)?;
            if files.len() < SWEPT_MAX {
                context.delete(dropped);
            }
            for at::RoomFile { room, file } in files {
                references::release_from_room(context, room, file)?;
            }
            context.touch(Touched::Files);
        }
        for unnamed in overdue(&context.read(), context.now_ms(), SWEPT_MAX)? {
            let row = context.read().require(at::File { file: unnamed.file })?;
            removal::delete_rows(context, &row)?;
            context.touch(Touched::Files);
        }
        let more = is_sweep_due(&*context.state, context.space, context.now_ms())?;
        Ok(Applied::new(Swept { more }))
    }
}

/// Returns whether [`SweepFiles`] has work to do at `now_ms` on the replicated clock.
pub fn is_sweep_due<V: View + ?Sized>(view: &V, space: SpaceId, now_ms: u64) -> Result<bool, Fatal> {
    let read = Reader { view, space };
    Ok(dropped_room(&read)?.is_some() || !overdue(&read, now_ms, 1)?.is_empty())
}

/// Removes some of the files that have lost their last reference, before their time is over. Returns whether more may be
/// left.
pub(super) fn remove_released<V: View>(context: &mut Context<'_, V>) -> Result<bool, Fatal> {
    let released: Vec<at::Released> = first(&context.read(), &KeyGroup::all::<at::Released>(), SWEPT_MAX)?;
    for &at::Released { file } in &released {
        let row = context.read().require(at::File { file })?;
        match row.scheduled_ms.0 > context.now_ms() {
            // A scheduled message needs the file, so it stays for its whole time.
            true => context.delete(at::Released { file }),
            false => removal::delete_rows(context, &row)?,
        }
        context.touch(Touched::Files);
    }
    Ok(released.len() == SWEPT_MAX)
}

fn dropped_room<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<Option<at::DroppedRoom>, Fatal> {
    Ok(first(read, &KeyGroup::all::<at::DroppedRoom>(), 1)?.pop())
}

fn overdue<V: View + ?Sized>(read: &Reader<'_, V>, now_ms: u64, limit: usize) -> Result<Vec<at::Unnamed>, Fatal> {
    let mut queue: Vec<at::Unnamed> = first(read, &KeyGroup::all::<at::Unnamed>(), limit)?;
    queue.retain(|unnamed| unnamed.goes_ms <= now_ms);
    Ok(queue)
}

fn first<K: for<'k> RowKey<'k>, V: View + ?Sized>(
    read: &Reader<'_, V>,
    group: &KeyGroup,
    limit: usize,
) -> Result<Vec<K>, Fatal> {
    let range = group.range(read.space);
    let rows = read.view.scan(&range.start, &range.end, false, limit)?;
    rows.iter().map(|(key, _)| K::decode(key)).collect()
}
