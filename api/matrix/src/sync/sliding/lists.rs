//! Selects the rooms of a sliding sync, and finds out which of them the client has.

use std::collections::{BTreeMap, BTreeSet};

use quorate_state_machine::matrix::kinds::{CREATE, ENCRYPTION};
use quorate_state_machine::matrix::{Membership, OwnMembership, Point, Snapshot, ids};
use quorate_state_machine::{Fatal, Revision, RoomId};

use super::position::{Position, hash};
use super::request::{Filters, Request, RoomSettings};
use crate::events::{Ignored, text_of};
use crate::sync::account_data;

/// The maximum number of subscriptions, which keeps the token short. Those of the least recent rooms are ignored.
const SUBSCRIPTIONS_MAX: usize = 200;

#[derive(Default)]
pub(super) struct Selection<'a> {
    pub(super) rooms: BTreeMap<RoomId, Selected<'a>>,
    /// The number of rooms in each list.
    pub(super) counts: BTreeMap<String, usize>,
    /// The ids of the direct chats.
    pub(super) direct: BTreeSet<String>,
    pub(super) watermarks: BTreeMap<u32, Revision>,
    pub(super) subscriptions: BTreeSet<u32>,
}

pub(super) struct Selected<'a> {
    /// The settings of each list and subscription that has the room.
    pub(super) settings: Vec<&'a RoomSettings>,
    /// Whether the client has the room with all of these settings, as of its token.
    pub(super) is_known: bool,
}

/// A room that the user is in or is invited to.
struct Candidate {
    room: RoomId,
    id: String,
    /// A revision that is not before the room's last event.
    rev: Revision,
    own: OwnMembership,
}

impl<'a> Selection<'a> {
    pub(super) fn read(
        state: &Snapshot<'_>,
        server_name: &str,
        request: &'a Request,
        pos: Option<&Position>,
        ignored: &Ignored,
    ) -> Result<Self, Fatal> {
        let mut selection = Self::default();
        if !request.wants_rooms() {
            return Ok(selection);
        }
        let direct = account_data::direct_chats(state, server_name)?;
        let listed = direct.values().filter_map(|rooms| rooms.as_array()).flatten();
        selection.direct = listed.filter_map(|id| Some(id.as_str()?.to_owned())).collect();
        let (candidates, since) = (
            candidates(state, server_name, ignored)?,
            pos.map(|pos| pos.token.revision),
        );

        for (name, list) in &request.lists {
            let (filters, mut rooms) = (list.filters.as_ref(), Vec::new());
            for candidate in &candidates {
                let passes = filters.map_or(Ok(true), |it| candidate.passes(state, it, &selection.direct))?;
                rooms.extend(passes.then_some(candidate));
            }
            // A room can become a direct chat without an event, and would then count as sent.
            let direct = filters.and_then(|it| it.is_dm).map(|_| &selection.direct);
            let key = hash(&(name, &list.settings, filters, direct));
            let watermark = match list.window() {
                0 => Revision(u64::MAX),
                size if size >= rooms.len() => Revision(0),
                size => rooms[size - 1].rev,
            };
            let before = pos.and_then(|pos| pos.watermarks.get(&key).copied()).zip(since);
            for candidate in rooms.iter().take_while(|it| it.rev >= watermark) {
                let is_known = match before {
                    // Its new events may have made the room pass the filter.
                    Some((_, since))
                        if candidate.rev > since && filters.is_some_and(|it| it.is_encrypted.is_some()) =>
                    {
                        false
                    }
                    Some((watermark, since)) => {
                        !candidate.is_new(since) && candidate.rev_at(state, since)? >= watermark
                    }
                    None => false,
                };
                selection.add(candidate.room, &list.settings, is_known);
            }
            selection.counts.insert(name.clone(), rooms.len());
            selection.watermarks.insert(key, watermark);
        }

        let subscribed = candidates
            .iter()
            .filter_map(|it| Some((it, request.room_subscriptions.get(&it.id)?)));
        for (candidate, settings) in subscribed.take(SUBSCRIPTIONS_MAX) {
            let key = hash(&(&candidate.id, settings));
            let is_known =
                pos.is_some_and(|pos| pos.subscriptions.contains(&key) && !candidate.is_new(pos.token.revision));
            selection.add(candidate.room, settings, is_known);
            selection.subscriptions.insert(key);
        }
        Ok(selection)
    }

    fn add(&mut self, room: RoomId, settings: &'a RoomSettings, is_known: bool) {
        let selected = self.rooms.entry(room).or_insert(Selected {
            settings: Vec::new(),
            is_known,
        });
        selected.settings.push(settings);
        selected.is_known &= is_known;
    }
}

/// Returns the user's rooms, the most recent first, without the invitations of ignored users.
fn candidates(state: &Snapshot<'_>, server_name: &str, ignored: &Ignored) -> Result<Vec<Candidate>, Fatal> {
    let mut candidates = Vec::new();
    for (rev, room) in state.rooms_by_recency()? {
        let Some(own) = state.membership(room)? else { continue };
        if own.membership == Membership::Join || !ignored.has(&state.own_member_event(room, &own)?.sender) {
            let id = ids::room_id(room, server_name);
            candidates.push(Candidate { room, id, rev, own });
        }
    }
    Ok(candidates)
}

impl Candidate {
    fn is_invitation(&self) -> bool {
        self.own.membership == Membership::Invite
    }

    /// Returns whether the user has joined, or was invited, after the revision.
    fn is_new(&self, since: Revision) -> bool {
        let began = if self.is_invitation() {
            self.own.returned.max(Some(self.own.event))
        } else {
            self.own.joined
        };
        began >= Some(Point::after(since))
    }

    /// Returns the value that `rev` had at an earlier revision, or a lower one.
    fn rev_at(&self, state: &Snapshot<'_>, then: Revision) -> Result<Revision, Fatal> {
        if self.rev <= then {
            return Ok(self.rev);
        }
        let Some(room) = state.find_room(self.room)? else {
            return Ok(Revision(0));
        };
        let last = room
            .events(Point::START..Point::after(then), true, 1, &|_| true)?
            .events
            .pop();
        Ok(last.map_or(Revision(0), |event| event.id.point.rev))
    }

    fn passes(&self, state: &Snapshot<'_>, filters: &Filters, direct: &BTreeSet<String>) -> Result<bool, Fatal> {
        let holds = |wanted: Option<bool>, value: bool| wanted.is_none_or(|wanted| wanted == value);
        if !holds(filters.is_dm, direct.contains(&self.id)) || !holds(filters.is_invite, self.is_invitation()) {
            return Ok(false);
        }
        if let Some(wanted) = filters.is_encrypted
            && wanted != self.field(state, ENCRYPTION, "algorithm")?.is_some()
        {
            return Ok(false);
        }
        let [only, except] =
            [&filters.room_types, &filters.not_room_types].map(|it| it.as_ref().filter(|it| !it.is_empty()));
        if only.or(except).is_none() {
            return Ok(true);
        }
        let kind = self.field(state, CREATE, "type")?;
        Ok(only.is_none_or(|kinds| kinds.contains(&kind)) && except.is_none_or(|kinds| !kinds.contains(&kind)))
    }

    /// Returns a text in the room's state.
    fn field(&self, state: &Snapshot<'_>, kind: &str, name: &str) -> Result<Option<String>, Fatal> {
        let event = match state.find_room(self.room)?.filter(|_| !self.is_invitation()) {
            Some(room) => room.state_event(kind, "", Point::END)?,
            None => state
                .invite_state(self.room, &self.own)?
                .into_iter()
                .find(|event| event.kind == kind),
        };
        Ok(event.and_then(|event| text_of(&event, name)))
    }
}
