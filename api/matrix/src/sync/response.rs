//! Builds a sync's response from one state: which rooms appear in which section, and the global account data.

use std::collections::BTreeMap;
use std::io;

use quorate_state_machine::matrix::{Event, Hint, Membership, Point, PutAccountData, Snapshot, ids};
use quorate_state_machine::{Fatal, Revision, RoomId};
use serde::Serialize;

use super::account_data::{self, DIRECT, PUSH_RULES};
use super::room::{Events, RoomReader, RoomSection};
use crate::events::{Ignored, PlainEvent, Raw, raw};
use crate::filter::{EVENTS_MAX, Filter};

/// A sync for more rooms than this counts as a long read.
const QUICK_ROOMS_MAX: usize = 4;
/// Once a response has this size, each further room gets only its last event. The client pages for the others.
const FULL_TIMELINES_BYTES_MAX: usize = 16 << 20;
/// A response that grows beyond this size is abandoned.
const RESPONSE_BYTES_MAX: usize = 64 << 20;

pub(super) struct Query<'a> {
    pub(super) server_name: &'a str,
    /// `None` for an initial sync.
    pub(super) since: Option<Revision>,
    pub(super) hint: Option<Hint>,
    /// The rooms whose typists have changed, with their names.
    pub(super) typists: BTreeMap<RoomId, Vec<String>>,
    pub(super) filter: &'a Filter,
    pub(super) full_state: bool,
}

impl Query<'_> {
    pub(super) fn is_long(&self) -> bool {
        self.full_state || self.hint.as_ref().is_none_or(|hint| hint.rooms.len() > QUICK_ROOMS_MAX)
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
}

#[derive(Default, Serialize)]
pub(super) struct Rooms {
    pub(super) join: BTreeMap<String, RoomSection>,
    invite: BTreeMap<String, InvitedRoom>,
    pub(super) leave: BTreeMap<String, RoomSection>,
}

#[derive(Serialize)]
struct InvitedRoom {
    invite_state: Events<StrippedEvent>,
}

#[derive(Serialize)]
struct StrippedEvent {
    #[serde(rename = "type")]
    kind: String,
    state_key: String,
    sender: String,
    content: Raw,
}

impl StrippedEvent {
    fn new(event: Event) -> Result<Self, Fatal> {
        Ok(Self {
            kind: event.kind,
            state_key: event.state_key.unwrap_or_default(),
            sender: event.sender,
            content: raw(event.content)?,
        })
    }
}

impl SyncResponse {
    pub(super) fn is_empty(&self) -> bool {
        let Rooms { join, invite, leave } = &self.rooms;
        self.account_data.events.is_empty() && join.is_empty() && invite.is_empty() && leave.is_empty()
    }
}

/// Counts the bytes that values have as JSON.
#[derive(Default)]
struct Size(usize);

impl Size {
    fn count<T: Serialize>(&mut self, value: T) -> T {
        serde_json::to_writer(&mut *self, &value).expect("a section has only strings as keys");
        value
    }
}

impl io::Write for Size {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns `None` if the response is too large.
pub(super) fn build(state: &Snapshot<'_>, query: &Query<'_>) -> Result<Option<SyncResponse>, Fatal> {
    let (since, start, filter) = (query.since.unwrap_or_default(), query.start(), query.filter);
    let is_complete = query.since.is_none() || query.full_state;
    let mut rooms = match is_complete {
        true => state.changed_rooms(Revision(0), None)?,
        false => state.changed_rooms(since, query.hint.as_ref())?,
    };
    rooms.extend(query.typists.keys());
    let has_global_data = rooms.remove(&PutAccountData::GLOBAL);
    let (mut response, ignored) = (SyncResponse::default(), Ignored::read(state)?);
    let (mut has_new_direct_room, mut size) = (false, Size::default());
    for room in rooms {
        if size.0 > RESPONSE_BYTES_MAX {
            return Ok(None);
        }
        let id = ids::room_id(room, query.server_name);
        let Some(own) = state.membership(room)? else { continue };
        has_new_direct_room |= own.is_direct && own.joined >= Some(start);
        let is_new = own.event >= start;
        let reader = RoomReader {
            state,
            query,
            ignored: &ignored,
            room,
            id: &id,
            own,
            events_max: if size.0 > FULL_TIMELINES_BYTES_MAX {
                1
            } else {
                EVENTS_MAX
            },
        };
        match own.membership {
            _ if !filter.room.wants_room(&id) => {}
            Membership::Join => response
                .rooms
                .join
                .extend(reader.joined()?.map(|section| (id, size.count(section)))),
            Membership::Invite if is_new || is_complete => {
                let events = state.invite_state(room, &own)?;
                if events.last().is_some_and(|invitation| !ignored.has(&invitation.sender)) {
                    let events = events.into_iter().map(StrippedEvent::new).collect::<Result<_, _>>()?;
                    response.rooms.invite.insert(
                        id,
                        InvitedRoom {
                            invite_state: size.count(Events { events }),
                        },
                    );
                }
            }
            Membership::Invite => {}
            // Otherwise anybody could write into the user's sync, by banning them from a room with a reason.
            _ if own.departed < Some(start) && (own.joined.is_none() || own.is_forgotten) && !is_complete => {}
            _ if own.departed.is_none() => {}
            _ if (is_new && query.since.is_some())
                || (is_complete && filter.room.include_leave && !own.is_forgotten) =>
            {
                let section = size.count(reader.left()?);
                response.rooms.leave.insert(id, section);
            }
            _ => {}
        }
    }

    let mut items = BTreeMap::new();
    if has_global_data {
        items.extend(state.account_data(PutAccountData::GLOBAL, since)?);
    }
    for (kind, is_due) in [
        (DIRECT, has_new_direct_room || items.contains_key(DIRECT)),
        (PUSH_RULES, query.since.is_none()),
    ] {
        if is_due && let Some(content) = account_data::item(state, query.server_name, PutAccountData::GLOBAL, kind)? {
            items.insert(kind.to_owned(), content);
        }
    }
    for (kind, content) in items
        .into_iter()
        .filter(|(kind, _)| filter.account_data.wants_type(kind))
    {
        response.account_data.events.push(PlainEvent::new(&kind, content)?);
    }
    Ok(Some(response))
}
