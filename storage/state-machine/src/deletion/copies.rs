//! Reports and the rows of feeds hold copies of names and messages. Under `strict_deletion`, each
//! [erasure of the disks](crate::disk_erasure) first removes the copies of what is deleted.

use crate::access::content::decode_unrestricted;
use crate::accounts::erased::ERASED_NAME;
use crate::bus::records;
use crate::engine::prelude::*;
use crate::engine::private_events::{PrivateEvent, PrivateEventRow};
use crate::engine::rows::DeletedRoomRow;
use crate::feeds::changes::{NamedObject, NamedRow};
use crate::lists::keys::{Key, joined};
use crate::moderation::reports::ReportRow;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct Cursor {
    /// The last key that was read, filled up with zeros. The keys are shorter, so it lies between that key and the next.
    key: [u8; 32],
    /// The id of a deleted large room, and that of the first user who may still list it.
    unlisting: (u64, u64),
}

/// The number of names that one step reads, and that of reports, which are much larger.
const NAMES_PER_STEP_MAX: usize = 512;
const REPORTS_PER_STEP_MAX: usize = 32;

const _: () = assert!(
    at::Own::TAG.0 < at::GoneRoom::TAG.0
        && at::GoneRoom::TAG.0 < at::Report::TAG.0
        && at::Report::TAG.0 < at::Named::TAG.0
);

/// Does one step, and returns whether more are left. Changes from the revision `kept_from` on keep their names.
pub(crate) fn erase_some<V: View>(
    context: &mut Context<'_, V>,
    cursor: &mut Cursor,
    kept_from: Revision,
) -> Result<bool, Stop> {
    let [first, kept] = [Revision(0), kept_from].map(|rev| at::Named { rev, index: 0 }.encode(context.space));
    for (range, limit) in [
        (KeyGroup::all::<at::Own>().range(context.space), NAMES_PER_STEP_MAX),
        (KeyGroup::all::<at::GoneRoom>().range(context.space), NAMES_PER_STEP_MAX),
        (KeyGroup::all::<at::Report>().range(context.space), REPORTS_PER_STEP_MAX),
        (first..kept, NAMES_PER_STEP_MAX),
    ] {
        let from = range.start.max(cursor.key.to_vec());
        if from >= range.end {
            continue;
        }
        let rows = context.state.scan(&from, &range.end, false, limit)?;
        for (key, value) in &rows {
            if let Some((_, Key::GoneRoom(key))) = Key::decode(key) {
                let row: DeletedRoomRow = decode_unrestricted(value)?;
                if row.rev < kept_from && row.name != ERASED_NAME {
                    erase_large_room(context, key.room, row, cursor)?;
                    return Ok(true);
                }
            }
            erase_in(context, key, value, kept_from)?;
            cursor.key.fill(0);
            cursor.key[..key.len()].copy_from_slice(key);
        }
        if rows.len() == limit {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Does one step for a very large room, whose deletion may have left it in its members' lists of rooms.
fn erase_large_room<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    mut row: DeletedRoomRow,
    cursor: &mut Cursor,
) -> Result<(), Stop> {
    if cursor.unlisting.0 != room.0 {
        cursor.unlisting = (room.0, 0);
    }
    let end = KeyGroup::all::<at::UserRoom>().range(context.space).end;
    for _ in 0..NAMES_PER_STEP_MAX {
        // Seek the next user, because a restore leaves a huge gap in the ids.
        let start = KeyGroup::of::<at::UserRoom>(UserId(cursor.unlisting.1))
            .range(context.space)
            .start;
        let Some((first, _)) = context.state.scan(&start, &end, false, 1)?.pop() else {
            ERASED_NAME.clone_into(&mut row.name);
            context.put_invisible(at::GoneRoom { room }, &row);
            break;
        };
        let user = at::UserRoom::decode(&first)?.user;
        let key = at::UserRoom { user, room: &row.name };
        if context.read_uncached(key)?.is_some_and(|listed| listed.room == room) {
            context.delete_invisible(key);
        }
        cursor.unlisting.1 = user.0 + 1;
    }
    Ok(())
}

fn erase_in<V: View>(context: &mut Context<'_, V>, key: &[u8], value: &[u8], kept_from: Revision) -> Result<(), Stop> {
    match Key::decode(key).map(|(_, key)| key) {
        Some(Key::Own(key @ at::Own { user, rev, .. })) if rev < kept_from => {
            let mut row: PrivateEventRow = decode_unrestricted(value)?;
            let (exists, name) = match &mut row.what {
                PrivateEvent::Left { room } | PrivateEvent::Invitation { room, .. } => {
                    (context.read_uncached(at::RoomName { name: room })?.is_some(), room)
                }
                PrivateEvent::Data { key } => (context.read_uncached(at::Data { user, key })?.is_some(), key),
                PrivateEvent::Blocked { .. } | PrivateEvent::SessionEnded { .. } | PrivateEvent::Pressed { .. } => {
                    return Ok(());
                }
            };
            if !exists && name != ERASED_NAME {
                ERASED_NAME.clone_into(name);
                context.put_invisible(key, &row);
            }
        }
        Some(Key::Report(key)) => {
            let mut row: ReportRow = decode_unrestricted(value)?;
            row.erase_deleted(&context.read())?;
            if row.to_bytes() != value {
                context.put_invisible(key, &row);
            }
        }
        Some(Key::Named(key)) => {
            let NamedRow { named } = decode_unrestricted(value)?;
            if names_deleted(context, &named)? {
                let named = NamedObject::Erased(named.kind());
                context.put_invisible(key, &NamedRow { named });
            }
        }
        _ => {}
    }
    Ok(())
}

fn names_deleted<V: View>(context: &Context<'_, V>, named: &NamedObject) -> Result<bool, Stop> {
    Ok(match named {
        NamedObject::Record { collection, key } => {
            records::find(&context.read(), collection, key, context.now_ms())?.is_none()
        }
        NamedObject::Service { service, instance } => {
            let name = &joined(service, instance);
            context.read_uncached(at::Instance { name })?.is_none()
        }
        NamedObject::Election { election } => context.read_uncached(at::Election { name: election })?.is_none(),
        NamedObject::DeletedRoom { .. } => true,
        NamedObject::Erased(_) => false,
    })
}
