//! Builds a sync's response from one state: which rooms appear in which section, and the global account data.

use std::collections::BTreeMap;

use quorate_service::Service;
use quorate_state_machine::matrix::{Membership, Point, PutAccountData, Snapshot, ids};
use quorate_state_machine::{Fatal, Revision};
use serde::Serialize;
use serde_json::Value;

use super::devices::{self, Keys, MESSAGES_MAX, ToDeviceEvent};
use super::long_poll::Changes;
use super::room::{Events, RoomReader, RoomSection, StateForm};
use super::{account_data, presence};
use crate::events::{ClientEvent, PlainEvent, StrippedEvent};
use crate::filter::Filter;
use crate::push::counts::{CountCache, Counter};
use crate::size::Size;
use crate::tokens::{PresenceMark, SyncToken};

/// A sync for more rooms than this counts as a long read.
const QUICK_ROOMS_MAX: usize = 4;

pub(super) struct Query<'a> {
    pub(super) service: &'a Service,
    pub(super) count_cache: &'a CountCache,
    pub(super) server_name: &'a str,
    /// `None` for an initial sync.
    pub(super) since: Option<Revision>,
    /// The revision up to which the device has its to-device messages.
    pub(super) received: Revision,
    /// The token's mark, and the time if the presence is due.
    pub(super) presence: (PresenceMark, Option<u64>),
    /// Whether the client's token was from before a restore. It must then fetch all keys again.
    pub(super) is_restored: bool,
    /// The marks of member events that the client has.
    pub(super) members: &'a [u32],
    pub(super) changes: &'a Changes,
    pub(super) filter: &'a Filter,
    pub(super) full_state: bool,
    pub(super) state_form: StateForm,
    pub(super) events_max: usize,
}

impl Query<'_> {
    pub(super) fn is_long(&self) -> bool {
        let has_many_rooms = self
            .changes
            .hint
            .as_ref()
            .is_none_or(|hint| hint.rooms.len() > QUICK_ROOMS_MAX);
        self.full_state || has_many_rooms || self.presence.1.is_some()
    }

    /// Returns the first point that the client has not seen.
    pub(super) fn start(&self) -> Point {
        self.since.map_or(Point::START, Point::after)
    }
}

#[derive(Default, Serialize)]
pub(super) struct SyncResponse {
    pub(super) next_batch: String,
    pub(super) account_data: Events<PlainEvent>,
    pub(super) rooms: Rooms,
    presence: Events<Value>,
    to_device: Events<ToDeviceEvent>,
    #[serde(flatten)]
    keys: Keys,
}

#[derive(Default, Serialize)]
pub(super) struct Rooms {
    pub(super) join: BTreeMap<String, RoomSection>,
    invite: BTreeMap<String, InvitedRoom>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    knock: BTreeMap<String, KnockedRoom>,
    pub(super) leave: BTreeMap<String, RoomSection>,
}

#[derive(Serialize)]
struct InvitedRoom {
    invite_state: Events<StrippedEvent>,
}

#[derive(Serialize)]
struct KnockedRoom {
    knock_state: Events<StrippedEvent>,
}

impl SyncResponse {
    pub(super) fn is_empty(&self) -> bool {
        let Rooms {
            join,
            invite,
            knock,
            leave,
        } = &self.rooms;
        let events = self.account_data.events.len() + self.presence.events.len() + self.to_device.events.len();
        events + join.len() + invite.len() + knock.len() + leave.len() == 0 && self.keys.device_lists.is_empty()
    }
}

/// Returns the response and its token, or `None` if the response is too large, or needs a long read.
pub(super) fn build(
    state: &Snapshot<'_>,
    query: &Query<'_>,
    is_long: bool,
) -> Result<Option<(SyncResponse, SyncToken)>, Fatal> {
    let (since, start, filter) = (query.since.unwrap_or_default(), query.start(), query.filter);
    let is_complete = query.since.is_none() || query.full_state;
    let changes = match is_complete {
        true => state.changes(Revision(0), None)?,
        false => state.changes(since, query.changes.hint.as_ref())?,
    };
    let has_keys = query.since.is_some() || query.is_restored;
    let mut response = SyncResponse {
        keys: Keys::read(state, has_keys.then_some((since, &changes)))?,
        ..SyncResponse::default()
    };
    let mut rooms = changes.rooms;
    rooms.extend(query.changes.typists.keys());
    let has_global_data = rooms.remove(&PutAccountData::GLOBAL);
    let has_new_ignored = has_global_data && !is_complete && state.has_new_ignored_users(since)?;
    if has_new_ignored {
        if !is_long {
            return Ok(None);
        }
        // Counts may have changed, and hidden invitations may show again.
        rooms.extend(state.recent_rooms(usize::MAX)?.into_iter().map(|(_, room)| room));
    }
    let counter = Counter::new(state, query.count_cache, is_long)?;
    let (ignored, mut has_new_direct_room, mut size) = (counter.ignored(), false, Size::default());
    while let Some(room) = rooms.pop_first() {
        if size.is_exceeded() {
            return Ok(None);
        }
        // The size only limits the rooms that follow.
        size.is_paused = rooms.is_empty();
        let id = ids::room_id(room, query.server_name);
        let Some(own) = state.membership(room)? else { continue };
        has_new_direct_room |= own.is_direct && own.joined >= Some(start);
        let is_new = own.event >= start;
        let reader = RoomReader {
            state,
            query,
            ignored,
            has_new_ignored,
            may_have_private: changes.may_have_private,
            room,
            id: &id,
            own,
            counter: &counter,
            events_max: size.events_max(query.events_max),
        };
        // A user sees a room from which somebody else has removed them, until they forget it.
        let wants_left = || {
            Ok::<_, Fatal>(filter.room.include_leave || state.own_member_event(room, &own)?.sender_number != state.me())
        };
        match own.membership {
            _ if !filter.room.wants_room(&id) => {}
            Membership::Join => response
                .rooms
                .join
                .extend(reader.joined()?.map(|section| (id, size.count(section)))),
            Membership::Invite if is_new || is_complete || has_new_ignored || own.returned >= Some(start) => {
                let events = state.invite_state(room, &own)?;
                if events.last().is_some_and(|invitation| !ignored.has(&invitation.sender)) {
                    let events = StrippedEvent::all(events)?;
                    response.rooms.invite.insert(
                        id,
                        InvitedRoom {
                            invite_state: size.count(Events { events }),
                        },
                    );
                }
            }
            Membership::Knock if is_new || is_complete => {
                let events = StrippedEvent::all(state.invite_state(room, &own)?)?;
                let knock_state = size.count(Events { events });
                response.rooms.knock.insert(id, KnockedRoom { knock_state });
            }
            Membership::Invite | Membership::Knock => {}
            _ if (is_new && query.since.is_some()) || (is_complete && !own.is_forgotten && wants_left()?) => {
                let unseen = if is_complete { Point::START } else { start };
                if !state.is_removal_ignored(room, unseen)? {
                    let section = size.count(reader.left()?);
                    response.rooms.leave.insert(id, section);
                }
            }
            _ => {}
        }
    }
    if !is_long && counter.is_exhausted() {
        return Ok(None);
    }

    if has_global_data || has_new_direct_room {
        let items = account_data::global(state, query.server_name, query.since, has_new_direct_room)?.into_iter();
        response.account_data.events = items
            .filter(|item| filter.account_data.wants_type(&item.kind))
            .collect();
    }
    let mut token = SyncToken::new(state.position);
    (token.typing, token.presence) = (query.changes.typing.clone(), query.presence.0);
    (response.to_device.events, token.received) = devices::messages(state, query.received, MESSAGES_MAX)?;
    let (mark, mut due_at_s) = query.presence;
    let has_members = |room: &RoomSection| room.timeline.events.iter().any(ClientEvent::is_about_member);
    if filter.presence.wants_type("m.presence") && response.rooms.join.values().any(has_members) {
        due_at_s = presence::due_at_s(query.service, mark, true);
    }
    if let Some(at_s) = due_at_s {
        (response.presence.events, token.presence) =
            presence::changes(query.service, state, query.server_name, (mark, at_s))?;
    }
    Ok(Some((response, token)))
}
