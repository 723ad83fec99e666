//! Says what a room's plain members may do. `crate::access::roles` applies it.
//!
//! A native room stores it, and shows it as power levels. A Matrix room has only its power levels.

use std::collections::BTreeMap;

use serde_json::Value;
use serde_json::value::RawValue;

use super::CreateRoom;
use super::listing::{self, SetListed};
use crate::access::levels::Power;
use crate::access::{level_text, member_levels, room_state};
use crate::chat::posting::{self, UpdatePosting};
use crate::chat::refusal::ChatRefusal;
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::engine::version::MEMBERS_MAY;
use crate::entity::{MembersMay, Room, RoomKind};
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::policy::quota;

/// Like [`CreateRoom`], and also says what members may do.
///
/// ```script
/// raise-version 7
/// create-user ada
/// create-user ben
/// create-user cyd
/// @ada CreateRoomWithRights hall 0 None 1 ben None None true false false false
/// @ben put-member hall cyd
/// @ada CreateRoomWithRights nook 0 None 0 None Some 5 true true true true
/// @ada CreateRoomWithRights pair 2 None 1 ben None None true false false false
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 user cyd id=3 rev=3 created_at=0
/// 5 @5 room hall id=1 public rev=5 by=ada members=2 seqs=0..0 created_at=0
/// 6 @6 joined member cyd rev=6 joined_at=0 joined_seq=0
/// 7 @8 room nook id=4503599627370501 public rev=8 by=ada members=1 seqs=0..0 created_at=0 listed=false
/// 8 @8 refused Conflict: members_may: a direct room has no such settings
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateRoomWithRights {
    pub create: CreateRoom,
    /// Makes the room unlisted, as in [`listing::CreateUnlistedRoom`].
    pub random: Option<u64>,
    pub members_may: MembersMay,
}

impl Rules for CreateRoomWithRights {
    const PROPERTIES: Properties = Properties::new(MEMBERS_MAY, Guests::Allowed).long().in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        self.create.audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.create.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Room>, Stop> {
        let created = super::create(context, self.create, self.random.map(RoomId::from_random))?.answer;
        if created.kind == RoomKind::Direct {
            return Err(ChatRefusal::MembersMayInDirect.into());
        }
        let room = created.id;
        if self.members_may != MembersMay::default() {
            context.next_revision();
            store(context, room, self.members_may)?;
        }
        let read = context.read();
        Ok(Applied::new(read.room(room)?.entity(room, &read.tail(room)?)))
    }
}

impl Idempotent for CreateRoomWithRights {
    fn to_record(room: &Room, now_ms: u64) -> StoredResult {
        CreateRoom::to_record(room, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Room, Stop> {
        Ok(Room {
            listed: Since(self.random.map(|_| false)),
            members_may: Since(self.members_may),
            ..self.create.replay(stored, now)?
        })
    }
}

/// Like [`SetListed`], and also changes what members may do. For the owners of a native room, and for those who may
/// change these power levels of a Matrix room.
///
/// ```script
/// raise-version 7
/// create-user ada
/// create-user ben
/// @ada create-room den group members=ben
/// @ada send den hello
/// @ben PinMessage den 1 true
/// @ada SetMembersMay den 0 0 None None None None None Some true None None
/// @ben PinMessage den 1 true
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 room den id=1 group rev=3 by=ada members=2 seqs=0..0 created_at=0
/// 5 @4 sent den seq=1 rev=4 at=0 by=ada
/// 6 @4 refused Forbidden: only owners and moderators may change the room "den"
/// 7 @5 room den id=1 group rev=5 by=ada members=2 seqs=1..1 created_at=0
/// 8 @6 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SetMembersMay {
    pub posting: UpdatePosting,
    pub hide_history: Option<bool>,
    pub listed: Option<bool>,
    /// In the order of [`MembersMay::flags`]. `None` leaves a right as it is.
    pub changes: [Option<bool>; 4],
}

impl SetMembersMay {
    /// Changes nothing else.
    pub fn only(room: String, changes: [Option<bool>; 4]) -> Self {
        let update = super::UpdateRoom {
            room,
            ..Default::default()
        };
        Self {
            posting: UpdatePosting::new(update, None, None),
            hide_history: None,
            listed: None,
            changes,
        }
    }
}

impl Rules for SetMembersMay {
    const PROPERTIES: Properties = Properties::new(MEMBERS_MAY, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let UpdatePosting { update, send, slow_ms } = &self.posting;
        let (sets_history, sets_listed) = (self.hide_history.is_some(), self.listed.is_some());
        update.audit_with_all([send.is_some(), slow_ms.is_some(), sets_history, sets_listed, true])
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.posting.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Room>, Stop> {
        let Self {
            posting,
            hide_history,
            listed,
            changes,
        } = self;
        set(context, &posting.update.room, changes)?;
        context.drop_conditions();
        context.next_revision();
        match listed {
            Some(listed) => SetListed {
                posting,
                hide_history,
                listed,
            }
            .apply(context),
            None => super::update(context, posting.update, posting.send, posting.slow_ms, hide_history),
        }
    }
}

impl Idempotent for SetMembersMay {
    fn to_record(room: &Room, now_ms: u64) -> StoredResult {
        UpdatePosting::to_record(room, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Room, Stop> {
        self.posting.replay(stored, now)
    }
}

fn set<V: View>(context: &mut Context<'_, V>, name: &str, changes: [Option<bool>; 4]) -> Result<(), Stop> {
    let found = super::authorize(context, name, |access| access.check_set_members_may())?;
    if found.kind == RoomKind::Direct {
        return Err(ChatRefusal::MembersMayInDirect.into());
    }
    let (read, who, room) = (context.read(), &context.caller, found.room);
    let levels = found
        .is_matrix
        .0
        .then(|| level_text::current(&read, room))
        .transpose()?;
    let before = levels.as_deref().map_or(found.members_may.0, member_levels::read);
    let after = MembersMay::from(std::array::from_fn(|at| changes[at].unwrap_or(before.flags()[at])));
    if after == before {
        return Ok(());
    }
    let Some(levels) = levels else {
        quota::charge_messages(context, 1, 0)?;
        return Ok(store(context, room, after)?);
    };
    let mut changed = Value::clone(&levels);
    member_levels::write(&mut changed, after);
    let (power, own_id) = (Power::of(&read, who, &found)?, room_state::id_of(&read, who.id)?);
    MatrixRefusal::LevelTooLow.unless(power.may_replace_levels(&own_id, &levels, &changed))?;
    posting::check_event(&read, who, &found)?;
    quota::charge_messages(context, 1, 0)?;
    context.announce(Change::LevelsChanged(room, &changed))?;
    Ok(listing::report_matrix_change(context, room)?)
}

fn store<V: View>(context: &mut Context<'_, V>, room: RoomId, members_may: MembersMay) -> Result<(), Fatal> {
    let (read, members_may) = (context.read(), Since(members_may));
    let (before, mut tail) = (read.room(room)?, read.tail(room)?);
    let key = at::RoomName { name: &before.name };
    let found = read.require(key)?;
    context.put(key, &RoomNameRow { members_may, ..found });
    let after = RoomRow {
        members_may,
        ..before.clone()
    };
    super::store_changed(context, room, &mut tail, &before, &after)
}

/// Returns whether a patch of attributes sets the topic to a text or removes it, and does nothing else.
pub(super) fn is_only_topic(attributes: &Patch<String>) -> bool {
    let Patch::Set(text) = attributes else { return false };
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text).unwrap_or_default();
    let is_text = |topic: &&RawValue| topic.get() == "null" || topic.get().starts_with('"');
    fields.len() == 1 && fields.get("topic").is_some_and(is_text)
}
