//! Adds the level for calls to the power levels of all rooms. Clients offer a call only to those who have that level,
//! and without an entry they assume the level of moderators.
//!
//! This begins when the cluster first has a LiveKit server, so that the rooms of other clusters stay as they are.

use serde_json::Value;

use super::MATRIX_CALLS;
use crate::access::event_kinds::{CALL_MEMBER, POWER_LEVELS};
use crate::access::level_text;
use crate::access::levels::level_of;
use crate::chat::rooms::retained;
use crate::engine::prelude::*;
use crate::entity::{Role, Senders};
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::timeline::Timeline;
use crate::matrix::{EVENT_BYTES_MAX, is_ready};

/// The first room that has not been read, or `None` after the last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct CallLevelsRow(pub(crate) Option<RoomId>);

/// Lets those call who may write, if the levels say nothing of calls and the cluster has calls.
pub(crate) fn complete<V: View>(read: &Reader<'_, V>, levels: &mut Value) -> Result<(), Fatal> {
    if read.version()? >= MATRIX_CALLS && read.row(at::CallLevels {})?.is_some() {
        let level = levels["events_default"].as_i64().unwrap_or(0);
        add(levels, level);
    }
    Ok(())
}

fn add(levels: &mut Value, level: i64) {
    // The entry must not make the event too large for a client to send back.
    let has_space = || levels.to_string().len() + 2 * CALL_MEMBER.len() + 8 <= EVENT_BYTES_MAX;
    if levels["events"][CALL_MEMBER].is_null() && has_space() {
        levels["events"][CALL_MEMBER] = level.into();
    }
}

/// Gives the next room the level for calls. New rooms get it from the first step on. Root only: the leader proposes it.
///
/// ```script
/// raise-version 7
/// create-user ada
/// matrix-enable x
/// @ada OpenRoomsToCalls
/// OpenRoomsToCalls
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 changed
/// 4 @2 refused Forbidden: only root may remove expired data
/// 5 @2 swept
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct OpenRoomsToCalls;

impl Rules for OpenRoomsToCalls {
    const PROPERTIES: Properties = Properties::new(MATRIX_CALLS, Guests::Refused).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        context.check_sweep()?;
        MatrixRefusal::Disabled.unless(is_ready(&context.read())?)?;
        let Some(first) = context
            .read()
            .row(at::CallLevels {})?
            .map_or(Some(RoomId(0)), |row| row.0)
        else {
            return Ok(Applied::new(Swept { more: false }));
        };
        let [from, to] = [first, RoomId(u64::MAX)].map(|room| at::MatrixRoom { room });
        let rooms = context.read().rows(from..to, false, 2)?;
        if let Some(&(at::MatrixRoom { room }, _)) = rooms.first() {
            retained::open(context, room, |context| open_room(context, room))?;
        }
        let next = rooms.get(1).map(|(key, _)| key.room);
        context.put_invisible(at::CallLevels {}, &CallLevelsRow(next));
        Ok(Applied::new(Swept { more: next.is_some() }))
    }
}

fn open_room<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    let read = context.read();
    let Some(row) = read.row(at::Room { room })? else {
        return Ok(());
    };
    let before = level_text::current(&read, room)?;
    let Some(mut timeline) = Timeline::open(context, room)? else {
        return Ok(());
    };
    let (mut levels, of_messages) = (Value::clone(&before), before["events_default"].as_i64().unwrap_or(0));
    // The entry of a Matrix room stays when the room is opened again. Until then, the gate for writing refuses calls.
    let level = match timeline.row.is_native {
        true => of_messages,
        false if row.posting.0.send == Senders::Moderators => level_of(Role::Member),
        false if row.is_archived.0 => timeline.row.unarchived_level.0.cast_signed(),
        false => of_messages,
    };
    add(&mut levels, level);
    if levels != *before {
        timeline.put_state(POWER_LEVELS, "", &levels)?;
    }
    Ok(())
}
