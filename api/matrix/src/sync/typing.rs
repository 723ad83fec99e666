//! Who is typing. Every node hears of all typing, and a sync's token says what its client already shows.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Instant;

use quorate_service::sync::presence::Typing;
use quorate_state_machine::RoomId;

use crate::tokens::{SyncToken, TYPING_ROOMS_MAX};

/// The maximum number of rooms with typing, and of typists in each. Further ones are not shown.
const ROOMS_MAX: usize = 50_000;
const ROOM_TYPISTS_MAX: usize = 10;

/// The names of the typists in each room, with the time at which each stops.
#[derive(Default)]
pub(crate) struct Typists(HashMap<RoomId, BTreeMap<String, Instant>>);

impl Typists {
    /// Returns whether the room's typists have changed.
    pub(crate) fn set(&mut self, Typing { room, user, ttl, .. }: Typing, now: Instant) -> bool {
        if self.0.len() >= ROOMS_MAX && !self.0.contains_key(&room) {
            return false;
        }
        let typists = self.0.entry(room).or_default();
        let was_typing = typists.remove(&user).is_some();
        let is_typing = !ttl.is_zero() && typists.len() < ROOM_TYPISTS_MAX;
        typists.extend(is_typing.then(|| (user, now + ttl)));
        was_typing != is_typing
    }

    /// Removes those whose time is over, and returns their rooms.
    pub(crate) fn expire(&mut self, now: Instant) -> Vec<RoomId> {
        let mut changed = Vec::new();
        self.0.retain(|room, typists| {
            let before = typists.len();
            typists.retain(|_, ends_at| *ends_at > now);
            changed.extend((typists.len() < before).then_some(*room));
            !typists.is_empty()
        });
        changed
    }

    pub(crate) fn in_rooms(&self, rooms: &HashSet<RoomId>) -> BTreeMap<RoomId, Vec<String>> {
        let names = |room: &RoomId| {
            Some((
                *room,
                self.0.get(room).filter(|it| !it.is_empty())?.keys().cloned().collect(),
            ))
        };
        match rooms.len() < self.0.len() {
            true => rooms.iter().filter_map(names).collect(),
            false => self
                .0
                .keys()
                .filter(|room| rooms.contains(room))
                .filter_map(names)
                .collect(),
        }
    }
}

/// Returns what the next token says about typing, and the typists of each room in which the client shows others.
pub(super) fn changes(
    since: Option<&SyncToken>,
    typing: BTreeMap<RoomId, Vec<String>>,
) -> (BTreeMap<RoomId, u32>, BTreeMap<RoomId, Vec<String>>) {
    let before = since.map(|token| token.typing.clone()).unwrap_or_default();
    let mut changed: BTreeMap<_, _> = before.keys().map(|room| (*room, Vec::new())).collect();
    let mut hashes = BTreeMap::new();
    for (room, names) in typing.into_iter().take(TYPING_ROOMS_MAX) {
        let hash = crc32fast::hash(names.join(" ").as_bytes());
        hashes.insert(room, hash);
        match before.get(&room) == Some(&hash) {
            true => changed.remove(&room),
            false => changed.insert(room, names),
        };
    }
    (hashes, changed)
}
