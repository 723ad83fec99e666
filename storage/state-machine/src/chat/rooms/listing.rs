//! Creates rooms that are in no list, and changes whether a room is listed. `crate::access::listing` reads that fact.

use super::CreateRoom;
use crate::access::event_kinds::CANONICAL_ALIAS;
use crate::access::levels::Power;
use crate::access::listing::{self, PublishedRow};
use crate::access::roles::RoomFields;
use crate::chat::posting::{self, UpdatePosting};
use crate::chat::refusal::ChatRefusal;
use crate::engine::prelude::*;
use crate::engine::version::ONE_ROOM_MODEL;
use crate::entity::{Room, RoomKind};
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::lists::refusals::restrictions::Restriction;
use crate::policy::quota;

/// Like [`CreateRoom`], for a room that is in no list and has an id that cannot be guessed.
///
/// ```script
/// raise-version 7
/// create-user ada
/// create-user ben
/// @ada CreateUnlistedRoom den 0 None 0 None 5
/// # The same number gives another id, and counted ids go on without a gap.
/// @ada CreateUnlistedRoom nook 0 None 0 None 5
/// @ada create-room hall public
/// @ada CreateUnlistedRoom pair 2 None 1 ben None 9
/// @ben put-member den ben
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 room den id=4503599627370501 public rev=3 by=ada members=1 seqs=0..0 created_at=0 listed=false
/// 5 @4 room nook id=4503599627370502 public rev=4 by=ada members=1 seqs=0..0 created_at=0 listed=false
/// 6 @5 room hall id=1 public rev=5 by=ada members=1 seqs=0..0 created_at=0
/// 7 @5 refused Conflict: listed: a direct room is never listed
/// 8 @6 joined member ben rev=6 joined_at=0 joined_seq=0
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateUnlistedRoom {
    pub create: CreateRoom,
    /// The id is made from it.
    pub random: u64,
}

impl Rules for CreateUnlistedRoom {
    const PROPERTIES: Properties = Properties::new(ONE_ROOM_MODEL, Guests::Allowed)
        .long()
        .in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        self.create.audit()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.create.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Room>, Stop> {
        let is_direct = self.create.kind == RoomKind::Direct;
        // Missing rights and failed conditions are reported before a conflict.
        let created = super::create(context, self.create, Some(RoomId::from_random(self.random)))?;
        match is_direct {
            true => Err(ChatRefusal::NeverListed.into()),
            false => Ok(created),
        }
    }
}

impl Idempotent for CreateUnlistedRoom {
    fn to_record(room: &Room, now_ms: u64) -> StoredResult {
        CreateRoom::to_record(room, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Room, Stop> {
        let (room, listed) = (self.create.replay(stored, now)?, Since(Some(false)));
        Ok(Room { listed, ..room })
    }
}

/// Returns the id of the next room: the first free one from `random_id` on, or else the next counted one.
pub(crate) fn next_id<V: View>(context: &Context<'_, V>, random_id: Option<RoomId>) -> Result<RoomId, Fatal> {
    let (read, Some(mut room)) = (context.read(), random_id) else {
        return Ok(context.system.next_room);
    };
    while read.has_room(room)?
        || read.row(at::RetainedRoom { room })?.is_some()
        || read.row(at::GoneRoom { room })?.is_some()
        || read.row(at::MatrixRoom { room })?.is_some()
    {
        room = RoomId::from_random(room.0 + 1);
    }
    Ok(room)
}

/// Like [`UpdatePosting`], and also says whether the room is listed. For the owners of a native room, and for those who
/// may set the canonical alias of a Matrix room.
///
/// ```script
/// raise-version 7
/// create-user ada
/// create-user ben
/// @ada create-room den group
/// @ada put-member den ben role=moderator
/// @ben SetListed den 0 0 None None None false
/// @ada SetListed den 2 Den 0 None None None false
/// @ada SetListed den 0 0 None None None false
/// @ada SetListed den 0 0 None None None true
/// @ada direct ben
/// @ada SetListed direct:1:2 0 0 None None None true
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 room den id=1 group rev=3 by=ada members=1 seqs=0..0 created_at=0
/// 5 @4 joined moderator ben rev=4 joined_at=0 joined_seq=0
/// 6 @4 refused Forbidden: only owners may change the join and retention settings of the room "den"
/// 7 @6 room den id=1 group rev=6 by=ada members=2 seqs=0..0 created_at=0 title="Den" listed=false
/// 8 @6 room den id=1 group rev=6 by=ada members=2 seqs=0..0 created_at=0 title="Den" listed=false
/// 9 @7 room den id=1 group rev=7 by=ada members=2 seqs=0..0 created_at=0 title="Den"
/// 10 @8 made room direct:1:2 id=2 direct rev=8 by=ada members=2 seqs=0..0 created_at=0
/// 11 @8 refused Conflict: listed: a direct room is never listed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SetListed {
    pub posting: UpdatePosting,
    pub hide_history: Option<bool>,
    pub listed: bool,
}

impl Rules for SetListed {
    const PROPERTIES: Properties = Properties::new(ONE_ROOM_MODEL, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let UpdatePosting { update, send, slow_ms } = &self.posting;
        update.audit_with_all([
            send.is_some(),
            slow_ms.is_some(),
            self.hide_history.is_some(),
            true,
            false,
        ])
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.posting.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Room>, Stop> {
        let UpdatePosting { update, send, slow_ms } = self.posting;
        // This comes first, so that a room that opens in the same command is listed in no revision.
        set(context, &update.room, self.listed)?;
        context.drop_conditions();
        context.next_revision();
        super::update(context, update, send, slow_ms, self.hide_history)
    }
}

impl Idempotent for SetListed {
    fn to_record(room: &Room, now_ms: u64) -> StoredResult {
        UpdatePosting::to_record(room, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Room, Stop> {
        self.posting.replay(stored, now)
    }
}

fn set<V: View>(context: &mut Context<'_, V>, name: &str, listed: bool) -> Result<(), Stop> {
    let (read, who) = (context.read(), &context.caller);
    let is_matrix = read.require_room(who, name)?.is_matrix.0;
    let fields = RoomFields {
        title: false,
        topic: false,
        join: !is_matrix,
        retention: false,
        senders: false,
        others: false,
    };
    let found = super::authorize(context, name, |access| access.check_update(&fields))?;
    if is_matrix {
        MatrixRefusal::LevelTooLow.unless(Power::of(&read, who, &found)?.may_set_state(&read, CANONICAL_ALIAS)?)?;
    } else if found.kind == RoomKind::Direct {
        return Err(ChatRefusal::NeverListed.into());
    }
    let (room, before) = (found.room, read.room(found.room)?);
    if listing::is_unlisted(&read, room, &before)? != listed {
        return Ok(());
    }
    if is_matrix {
        posting::check_event(&read, who, &found)?;
        quota::charge_messages(context, 1, 0)?;
        return publish(context, room, listed);
    }
    quota::charge_messages(context, 1, 0)?;
    let (is_unlisted, mut tail) = (Since(!listed), context.read().tail(room)?);
    context.put(at::RoomName { name }, &RoomNameRow { is_unlisted, ..found });
    let after = RoomRow {
        is_unlisted,
        ..before.clone()
    };
    Ok(super::store_changed(context, room, &mut tail, &before, &after)?)
}

/// Adds a Matrix room to the directory of both APIs, or takes it out.
pub(crate) fn publish<V: View>(context: &mut Context<'_, V>, room: RoomId, is_published: bool) -> Result<(), Stop> {
    if is_published {
        Restriction::PublicRooms.unless(context.caller.rights.public_rooms)?;
        context.put(at::Published { room }, &PublishedRow {});
    } else {
        context.delete(at::Published { room });
    }
    context.touch(Touched::Timeline { room });
    Ok(report_matrix_change(context, room)?)
}

/// Tells the readers of `/v1` that a fact has changed which the room has in its Matrix rows.
pub(crate) fn report_matrix_change<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    if context.version < ONE_ROOM_MODEL {
        return Ok(());
    }
    let (read, rev) = (context.read(), context.rev);
    let (row, mut tail) = (read.room(room)?, read.tail(room)?);
    // A revision has at most one event for each room.
    if tail.feed_rev.0 == rev {
        context.next_revision();
    }
    super::store_changed(context, room, &mut tail, &row, &row)
}

/// Tells the readers of `/v1` whether Matrix clients are in a call in the room.
pub(crate) fn set_matrix_call<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    is_running: bool,
) -> Result<(), Fatal> {
    let mut row = context.read().room(room)?;
    if std::mem::replace(&mut row.has_matrix_call.0, is_running) == is_running {
        return Ok(());
    }
    context.put(at::Room { room }, &row);
    report_matrix_change(context, room)
}

/// Returns whether a restored room must stay out of lists. It also knows that of a state before [`ONE_ROOM_MODEL`].
pub fn is_kept_unlisted(view: &dyn View, room: RoomId) -> Result<bool, Fatal> {
    let space = SpaceId::MAIN;
    let read = &Reader { view, space };
    let row = read.room(room)?;
    Ok(row.is_unlisted.0 || row.is_open() && listing::is_unlisted(read, room, &row)?)
}
