//! Pinned messages of a room. Redacting a message unpins it.

use crate::access::roles::RoomAccess;
use crate::chat::posting;
use crate::engine::prelude::*;
use crate::engine::version::{MEMBERS_MAY, PINS_REACTIONS};
use crate::entity::Message;
use crate::names;
use crate::policy::quota;

pub const PINS_MAX: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PinRow {
    pub(crate) by: String,
    pub(crate) at_ms: u64,
}

/// Pins or unpins a message. Does nothing if the message is already in that state. For the room's owners and
/// moderators.
///
/// ```script
/// raise-version 4
/// create-user alice
/// @alice create-room lobby group
/// @alice send lobby hello
/// @alice PinMessage lobby 1 true
/// ---
/// 1 @0 version=4
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @2 room lobby id=1 group rev=2 by=alice members=1 seqs=0..0 created_at=0
/// 4 @3 sent lobby seq=1 rev=3 at=0 by=alice
/// 5 @4 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PinMessage {
    pub room: String,
    pub seq: Seq,
    pub pinned: bool,
}

impl Rules for PinMessage {
    const PROPERTIES: Properties = Properties::new(PINS_REACTIONS, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let action = match self.pinned {
            true => AuditAction::PinMessage,
            false => AuditAction::UnpinMessage,
        };
        Audit::of(action).room(&self.room).message(self.seq)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let read = context.read();
        let found = read.require_room(&context.caller, &self.room)?;
        let message = read.require_message(&context.caller, &found, &self.room, self.seq)?;
        RoomAccess::of(&read, &context.caller, &self.room, &found)?.check_pin()?;
        posting::check_not_archived(&found)?;
        // The power levels may let a member pin although the room is read-only. A Matrix event has passed this check.
        if found.is_matrix.0 && context.version >= MEMBERS_MAY && !context.writes_own_events() {
            posting::check_event(&read, &context.caller, &found)?;
        }
        context.check_conditions(Some(message.rev))?;
        let (room, seq) = (found.room, self.seq);
        if message.text.is_none() {
            return Err(Refusal::EditOfRedacted { room: self.room, seq }.into());
        }
        let key = at::Pin { room, seq };
        if read.row(key)?.is_some() == self.pinned {
            return Ok(Applied::new(Changed));
        }
        if self.pinned {
            if pins(&read, room)?.len() >= PINS_MAX {
                let pins_max = PINS_MAX as u64;
                return Err(Refusal::TooManyPins {
                    room: self.room,
                    pins_max,
                }
                .into());
            }
            quota::charge_messages(context, 1, 0)?;
            let row = PinRow {
                by: context.caller.name.clone(),
                at_ms: context.wall_ms,
            };
            context.put(key, &row);
        } else {
            context.delete(key);
        }
        let pinned = self.pinned;
        context.emit_and_record(room, EventBody::Pin { seq, pinned })?;
        context.announce(Change::PinsChanged(room))?;
        Ok(Applied::new(Changed))
    }
}

/// Lists the pinned messages of a room, ordered by seq. For anyone who may read the room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListPins {
    pub room: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pinned {
    pub message: Message,
    /// A user's name, or `root`.
    pub by: String,
    pub at_ms: u64,
}

impl TypedQuery for ListPins {
    type Answer = Vec<Pinned>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Pinned>, Stop> {
        let (found, history) = read.readable_room(who, &self.room)?;
        let room = found.room;
        let shown = pins(read, room)?
            .into_iter()
            .filter(|(seq, _)| history.has_message(*seq))
            .map(|(seq, pin)| {
                let message = read.within(&history).require(at::Message { room, seq })?;
                Ok(Pinned {
                    message: message.entity(self.room.clone(), seq),
                    by: pin.by,
                    at_ms: pin.at_ms,
                })
            });
        Ok(shown.collect::<Result<_, Fatal>>()?)
    }
}

pub(crate) fn pins<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Vec<(Seq, PinRow)>, Fatal> {
    let group = KeyGroup::of::<at::Pin>(room);
    read.map_group(&group, PINS_MAX, |key, row: PinRow| {
        Ok((at::Pin::decode(key)?.seq, row))
    })
}
