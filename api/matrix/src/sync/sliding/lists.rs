//! Selects the rooms of a sliding sync, and finds out which of them the client has.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use quorate_state_machine::matrix::{ListedRoom, Membership, Point, RoomFacts, Snapshot, ids};
use quorate_state_machine::{Fatal, Revision, RoomId};

use super::position::{Position, Watermark, hash};
use super::request::{Filters, Request, RoomSettings};
use crate::events::Ignored;
use crate::sync::account_data;

/// The maximum number of subscriptions, which keeps the token short. Those of the least recent rooms are ignored.
const SUBSCRIPTIONS_MAX: usize = 200;

#[derive(Default)]
pub(super) struct Selection<'a> {
    pub(super) rooms: BTreeMap<RoomId, Selected<'a>>,
    /// The number of rooms in each list.
    pub(super) counts: BTreeMap<String, usize>,
    /// The ids of the direct chats that clients have marked.
    pub(super) direct: BTreeSet<String>,
    pub(super) watermarks: BTreeMap<u32, Watermark>,
    pub(super) subscriptions: BTreeSet<u32>,
}

pub(super) struct Selected<'a> {
    /// The settings of each list and subscription that has the room.
    pub(super) settings: Vec<&'a RoomSettings>,
    /// Whether the client has the room with all of these settings, as of its token.
    pub(super) is_known: bool,
    is_joined: bool,
}

impl<'a> Selection<'a> {
    pub(super) fn read(
        state: &Snapshot<'_>,
        server_name: &str,
        request: &'a Request,
        pos: Option<&Position>,
        ignored: &Ignored,
        changed: &BTreeSet<RoomId>,
    ) -> Result<Self, Fatal> {
        let mut selection = Self::default();
        if !request.wants_rooms() {
            return Ok(selection);
        }
        let direct = account_data::stored_direct_chats(state)?;
        let listed = direct.values().filter_map(|rooms| rooms.as_array()).flatten();
        selection.direct = listed.filter_map(|id| Some(id.as_str()?.to_owned())).collect();
        let since = pos.map(|pos| pos.token.revision);
        // A joined room that has not changed needs no read.
        let is_new = |listed: ListedRoom, since: Revision| match listed.is_joined && !changed.contains(&listed.room) {
            true => Ok(false),
            false => has_begun_after(state, listed, since),
        };

        for (name, list) in &request.lists {
            let (filters, size) = (list.filters.as_ref(), list.window());
            // A room can become a direct chat without an event, and would then count as sent.
            let direct = filters.and_then(|it| it.is_dm).map(|_| &selection.direct);
            let key = hash(&(name, &list.settings, filters, direct));
            let direct = direct.into_iter().flatten();
            let direct: BTreeSet<RoomId> = direct.filter_map(|id| ids::parse_room_id(id, server_name)).collect();
            let passes = |listed: Option<ListedRoom>, facts: RoomFacts| -> Result<bool, Fatal> {
                let is_direct = facts.is_direct || listed.is_some_and(|it| direct.contains(&it.room));
                let shown = listed.map_or(Ok(Some(Membership::Join)), |it| shown_as(state, it, ignored))?;
                Ok(shown.is_some_and(|own| filters.is_none_or(|it| it.accept(facts, own, is_direct))))
            };
            let (rooms, count) = state.list_rooms(size.saturating_add(1), &direct, &passes)?;
            let watermark = match rooms.get(size) {
                _ if size == 0 => (Revision(u64::MAX), RoomId(0)),
                None => (Revision(0), RoomId(0)),
                Some(next) if next.rev == rooms[size - 1].rev => (next.rev, rooms[size - 1].room),
                Some(_) => (rooms[size - 1].rev, RoomId(0)),
            };
            let before = pos.and_then(|pos| pos.watermarks.get(&key).copied()).zip(since);
            for listed in rooms.into_iter().take(size) {
                let is_known = match before {
                    // Its new events may have made the room pass the filter.
                    Some((_, since)) if listed.rev > since && filters.is_some_and(|it| it.is_encrypted.is_some()) => {
                        false
                    }
                    // A native room is no direct chat while its other member is deleted.
                    Some((_, since))
                        if listed.rev > since
                            && filters.is_some_and(|it| it.is_dm.is_some())
                            && may_have_other_peer(state, listed.room, since)? =>
                    {
                        false
                    }
                    Some((watermark, since)) => {
                        !is_new(listed, since)? && (rev_at(state, listed, since)?, listed.room) >= watermark
                    }
                    None => false,
                };
                selection.add(listed, &list.settings, is_known);
            }
            selection.counts.insert(name.clone(), count);
            selection.watermarks.insert(key, watermark);
        }

        let mut subscribed = Vec::new();
        for (id, settings) in &request.room_subscriptions {
            if let Some(room) = ids::parse_room_id(id, server_name)
                && let Some(listed) = state.listed_room(room)?
                && shown_as(state, listed, ignored)?.is_some()
            {
                subscribed.push((listed, id, settings));
            }
        }
        subscribed.sort_unstable_by_key(|(listed, ..)| listed.order());
        for (listed, id, settings) in subscribed.into_iter().take(SUBSCRIPTIONS_MAX) {
            let key = hash(&(id, settings));
            let is_known = match pos {
                Some(pos) => pos.subscriptions.contains(&key) && !is_new(listed, pos.token.revision)?,
                None => false,
            };
            selection.add(listed, settings, is_known);
            selection.subscriptions.insert(key);
        }
        Ok(selection)
    }

    pub(super) fn joined(&self) -> HashSet<RoomId> {
        let joined = self.rooms.iter().filter(|(_, selected)| selected.is_joined);
        joined.map(|(room, _)| *room).collect()
    }

    fn add(&mut self, listed: ListedRoom, settings: &'a RoomSettings, is_known: bool) {
        let selected = self.rooms.entry(listed.room).or_insert(Selected {
            settings: Vec::new(),
            is_known,
            is_joined: listed.is_joined,
        });
        selected.settings.push(settings);
        selected.is_known &= is_known;
    }
}

fn may_have_other_peer(state: &Snapshot<'_>, room: RoomId, since: Revision) -> Result<bool, Fatal> {
    Ok(state.membership(room)?.is_some_and(|own| own.is_direct)
        && state
            .find_room(room)?
            .is_some_and(|room| room.has_state_from(Point::after(since))))
}

/// Returns the user's membership, or `None` for an invitation from an ignored user.
fn shown_as(state: &Snapshot<'_>, listed: ListedRoom, ignored: &Ignored) -> Result<Option<Membership>, Fatal> {
    if listed.is_joined || ignored.ids().is_empty() {
        return Ok(Some(listed.membership));
    }
    let Some(own) = state.membership(listed.room)?.filter(|own| own.is_waiting()) else {
        return Ok(None);
    };
    let is_ignored = ignored.has(&state.own_member_event(listed.room, &own)?.sender);
    Ok((!is_ignored).then_some(own.membership))
}

/// Returns whether the user has joined, or was invited, after the revision.
fn has_begun_after(state: &Snapshot<'_>, listed: ListedRoom, since: Revision) -> Result<bool, Fatal> {
    let began = state.membership(listed.room)?.and_then(|own| match listed.is_joined {
        true => own.joined,
        false => own.returned.max(Some(own.event)),
    });
    Ok(began >= Some(Point::after(since)))
}

/// Returns the value that the room's `rev` had at an earlier revision, or a lower one.
fn rev_at(state: &Snapshot<'_>, listed: ListedRoom, then: Revision) -> Result<Revision, Fatal> {
    if listed.rev <= then {
        return Ok(listed.rev);
    }
    let Some(room) = state.find_room(listed.room)? else {
        return Ok(Revision(0));
    };
    let last = room
        .events(Point::START..Point::after(then), true, 1, &|_| true)?
        .events
        .pop();
    Ok(last.map_or(Revision(0), |event| event.id.point.rev))
}

impl Filters {
    fn accept(&self, facts: RoomFacts, own: Membership, is_direct: bool) -> bool {
        let holds = |wanted: Option<bool>, value: bool| wanted.is_none_or(|wanted| wanted == value);
        let [only, except] = [&self.room_types, &self.not_room_types].map(|kinds| {
            let kinds = kinds.as_ref().filter(|kinds| !kinds.is_empty());
            kinds.map(|kinds| kinds.iter().any(|kind| facts.has_type(kind.as_deref())))
        });
        holds(self.is_dm, is_direct)
            && holds(self.is_invite, own == Membership::Invite)
            && holds(self.is_encrypted, facts.is_encrypted)
            && only != Some(false)
            && except != Some(true)
    }
}
