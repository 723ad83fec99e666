//! Sliding sync, in the unstable dialect that Element X speaks (simplified MSC3575).
//!
//! A node keeps nothing about a connection, because a proxy may choose another node for each request. `position` says how
//! a token tells which rooms the client has. `lists` selects the rooms, and `room` reads one of them.

mod lists;
mod position;
mod request;
mod room;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use quorate_state_machine::matrix::{Membership, Point, PutAccountData, Snapshot, ids};
use quorate_state_machine::{Fatal, Revision, RoomId};
use serde::Serialize;

use self::lists::Selection;
use self::position::{Position, hash};
use self::request::Request;
use self::room::{Room, RoomReader};
use super::devices::{self, Keys, MESSAGES_MAX, ToDeviceEvent};
use super::long_poll::{Changes, LongPoll};
use super::notifier::Notifier;
use super::{account_data, room as sections, typing};
use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::events::{Ignored, PlainEvent};
use crate::push::counts::{CountCache, Counter, SCREEN_BACKLOG_MAX};
use crate::size::Size;
use crate::tokens::SyncToken;

#[derive(Default, Serialize)]
struct Response {
    pos: String,
    lists: BTreeMap<String, Count>,
    rooms: BTreeMap<String, Room>,
    extensions: Extensions,
    #[serde(skip)]
    has_own_join: bool,
}

#[derive(Serialize)]
struct Count {
    count: usize,
}

#[derive(Default, Serialize)]
struct Extensions {
    #[serde(skip_serializing_if = "Option::is_none")]
    to_device: Option<ToDevice>,
    #[serde(skip_serializing_if = "Option::is_none")]
    e2ee: Option<Keys>,
    account_data: AccountData,
    receipts: ByRoom,
    typing: ByRoom,
}

#[derive(Serialize)]
struct ToDevice {
    next_batch: String,
    events: Vec<ToDeviceEvent>,
}

#[derive(Default, Serialize)]
struct AccountData {
    global: Vec<PlainEvent>,
    rooms: BTreeMap<String, Vec<PlainEvent>>,
}

#[derive(Default, Serialize)]
struct ByRoom {
    rooms: BTreeMap<String, PlainEvent>,
}

impl Response {
    fn is_empty(&self) -> bool {
        let Extensions {
            to_device,
            e2ee,
            account_data,
            receipts,
            typing,
        } = &self.extensions;
        self.rooms.len() + account_data.global.len() + account_data.rooms.len() == 0
            && receipts.rooms.len() + typing.rooms.len() == 0
            && to_device.as_ref().is_none_or(|it| it.events.is_empty())
            && e2ee.as_ref().is_none_or(|it| it.device_lists.is_empty())
    }
}

pub(crate) async fn sync(call: &Call<'_>) -> Reply {
    let request = Request::parse(call)?;
    let unknown = || Error::bad_request("M_UNKNOWN_POS", "the position is malformed, or from before a restore");
    let mut pos = call
        .param("pos")
        .map(|pos| Position::parse(pos).ok_or_else(unknown))
        .transpose()?;
    let (mut since, mut inbox) = (pos.as_ref().map(|pos| pos.token.clone()), request.inbox_token());
    let mut poll = LongPoll::begin(call, &mut since, &mut inbox).await?;
    if since.is_none() && pos.is_some() {
        return Err(unknown());
    }
    let received = inbox.as_ref().map_or(Revision(0), SyncToken::received);
    let is_behind = pos.as_ref().is_some_and(|pos| {
        let has_unread_inbox = request.extensions.to_device.is_enabled() && received < pos.token.revision;
        has_unread_inbox || pos.request != request.hash()
    });
    loop {
        let changes = match &pos {
            Some(pos) => poll.next(Some(&pos.token), is_behind).await?,
            // The first screen never waits, so the notifier need not know the user's rooms yet.
            None => {
                poll.announce();
                Changes::first()
            }
        };
        let builder = |state: &Snapshot<'_>| {
            let (server_name, pos, request, changes) = (call.server_name, pos.as_ref(), &request, &changes);
            let builder = Builder {
                count_cache: &call.app.counts,
                state,
                notifier: &call.app.notifier,
                server_name,
                request,
                pos,
                changes,
                events_max: call.events_max,
            };
            Ok(builder.build(received)?)
        };
        let (mut response, next) = call
            .read_local(request.wants_rooms(), builder)
            .await?
            .ok_or_else(Size::sync_error)?;
        if changes.is_last || !response.is_empty() {
            // The Rust SDK marks a direct chat only if `/join` is answered first.
            if response.has_own_join {
                changes.wait_for_own_write().await;
            }
            response.pos = next.to_string();
            return reply(response);
        }
        pos = Some(next);
    }
}

struct Builder<'a> {
    count_cache: &'a CountCache,
    state: &'a Snapshot<'a>,
    notifier: &'a Notifier,
    server_name: &'a str,
    request: &'a Request,
    pos: Option<&'a Position>,
    changes: &'a Changes,
    events_max: usize,
}

impl Builder<'_> {
    /// Returns `None` if the response is too large. The device has its messages up to `received`.
    fn build(&self, received: Revision) -> Result<Option<(Response, Position)>, Fatal> {
        let Self { state, request, .. } = *self;
        let (wanted, since) = (&request.extensions, self.pos.map(|pos| pos.token.revision));
        let hint = since.map(|since| state.changes(since, self.changes.hint.as_ref()));
        let hint = hint.transpose()?;
        let token = SyncToken::new(state.position);
        let mut response = Response::default();
        if wanted.to_device.is_enabled() {
            let limit = wanted.to_device.limit.unwrap_or(MESSAGES_MAX).clamp(1, MESSAGES_MAX);
            let (events, received) = devices::messages(state, received, limit)?;
            let next_batch = SyncToken {
                received,
                ..token.clone()
            }
            .to_string();
            response.extensions.to_device = Some(ToDevice { next_batch, events });
        }
        if wanted.e2ee.is_enabled() {
            response.extensions.e2ee = Some(Keys::read(state, since.zip(hint.as_ref()))?);
        }
        let changed = hint.map(|hint| hint.rooms).unwrap_or_default();

        // With another device, other extensions or other ignored users, the client lacks something of every room.
        let ignored = Ignored::read(state)?;
        let flags = [&wanted.account_data, &wanted.receipts, &wanted.typing].map(|it| it.is_enabled());
        let connection = hash(&(&state.device_id, flags, ignored.ids()));
        let known = self.pos.filter(|pos| pos.connection == connection);
        let selection = Selection::read(state, self.server_name, request, known, &ignored, &changed)?;
        let (typing, typists) = match self.pos {
            Some(_) => (self.changes.typing.clone(), self.changes.typists.clone()),
            None => typing::changes(None, self.notifier.typing_in(&selection.joined())),
        };
        if !self.add_rooms(&mut response, &selection, &changed, &typists, &ignored)? {
            return Ok(None);
        }
        let mut has_new_direct_room = false;
        for &room in changed
            .iter()
            .filter(|_| request.wants_rooms() || wanted.account_data.is_enabled())
        {
            let (Some(own), start) = (state.membership(room)?, since.map(Point::after)) else {
                continue;
            };
            response.has_own_join |= own.joined >= start;
            has_new_direct_room |= own.is_direct && own.joined >= start;
            let is_gone = matches!(own.membership, Membership::Leave | Membership::Ban) && Some(own.event) >= start;
            if is_gone && request.wants_rooms() && !state.is_removal_ignored(room, start.unwrap_or(Point::START))? {
                let id = ids::room_id(room, self.server_name);
                response.rooms.insert(id, Room::left(state, room, &own)?);
            }
        }
        let since = known.map(|pos| pos.token.revision);
        let has_data = since.is_none() || has_new_direct_room || changed.contains(&PutAccountData::GLOBAL);
        if wanted.account_data.is_enabled() && has_data {
            response.extensions.account_data.global =
                account_data::global(state, self.server_name, since, has_new_direct_room)?;
        }
        response.lists = selection
            .counts
            .into_iter()
            .map(|(name, count)| (name, Count { count }))
            .collect();
        let position = Position {
            token: SyncToken { typing, ..token },
            connection,
            request: request.hash(),
            watermarks: selection.watermarks,
            subscriptions: selection.subscriptions,
        };
        Ok(Some((response, position)))
    }

    /// Adds the selected rooms that are new to the client or have changed. Returns false if they are too large.
    fn add_rooms(
        &self,
        response: &mut Response,
        selection: &Selection<'_>,
        changed: &BTreeSet<RoomId>,
        typists: &BTreeMap<RoomId, Vec<String>>,
        ignored: &Ignored,
    ) -> Result<bool, Fatal> {
        let (state, wanted) = (self.state, &self.request.extensions);
        let (mut counter, mut size) = (Counter::new(state, self.count_cache, true)?, Size::default());
        if self.pos.is_none() {
            counter = counter.hurried(SCREEN_BACKLOG_MAX);
        }
        for (&room, selected) in &selection.rooms {
            if selected.is_known && !changed.contains(&room) && !typists.contains_key(&room) {
                continue;
            }
            if size.is_exceeded() {
                return Ok(false);
            }
            let id = ids::room_id(room, self.server_name);
            let reader = RoomReader {
                state,
                ignored,
                counter: &counter,
                id: &id,
                selected,
                live_since: self.pos.map(|pos| pos.token.revision),
                is_direct: selection.direct.contains(&id) || state.is_native_direct(room)?,
                events_max: size.events_max(self.events_max),
            };
            let own = state.membership(room)?.filter(|own| own.is_waiting());
            if let Some(invitation) = own.filter(|_| !selected.is_known) {
                let entry = size.count(reader.invited(room, &invitation)?);
                response.rooms.insert(id, entry);
                continue;
            }
            let Some(view) = state.find_room(room)?.filter(|_| own.is_none()) else {
                continue;
            };
            let (since, extensions) = (reader.since().unwrap_or_default(), &mut response.extensions);
            if let Some(entry) = reader.joined(&view)? {
                response.rooms.insert(id.clone(), size.count(entry));
            }
            if wanted.account_data.is_enabled() {
                for (kind, content) in state.account_data(room, since)? {
                    let items = extensions.account_data.rooms.entry(id.clone()).or_default();
                    items.push(PlainEvent::new(&kind, content)?);
                }
            }
            if wanted.receipts.is_enabled() {
                let event = sections::receipts(&view, since, false)?.pop();
                extensions
                    .receipts
                    .rooms
                    .extend(event.map(|event| (id.clone(), size.count(event))));
            }
            if let Some(names) = typists.get(&room).filter(|_| wanted.typing.is_enabled()) {
                extensions.typing.rooms.insert(id, sections::typing(state, names)?);
            }
        }
        Ok(true)
    }
}
