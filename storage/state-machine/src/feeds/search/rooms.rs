//! Finds rooms by their names and attributes.

use crate::access::listing;
use crate::attributes;
use crate::chat::rooms::ListRooms;
use crate::engine::prelude::*;
use crate::entity::Room;
use crate::lists::refusals::restrictions::Restriction;

/// A page of filtered rooms ends after this many rooms, or bytes of titles and attributes, have been read.
const FILTERED_ROOMS_MAX: usize = 10_000;
const FILTERED_BYTES_MAX: usize = 2 << 20;
const ROOMS_PER_READ: u32 = 100;

/// Returns the first `limit` rooms that a node's index of names suggests, and that are in the directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetSuggestedRooms {
    suggested: Vec<u64>,
    limit: u32,
}

impl GetSuggestedRooms {
    pub fn new(suggested: Vec<u64>, limit: u32) -> Self {
        Self { suggested, limit }
    }
}

impl TypedQuery for GetSuggestedRooms {
    type Answer = ListPage<Room>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        !self.suggested.is_empty()
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<ListPage<Room>, Stop> {
        Restriction::PublicRooms.unless(who.rights.public_rooms)?;
        let mut items: Vec<Room> = Vec::new();
        for room in self.suggested.iter().copied().map(RoomId) {
            let Some(row) = read.row(at::Room { room })? else {
                continue;
            };
            if !who.reaches(room) || !listing::is_in_directory(read, room, &row)? {
                continue;
            }
            if items.len() == self.limit as usize {
                let next = items.last().map(|last| last.room.clone());
                return Ok(ListPage { items, next });
            }
            items.push(read.room_entity(row, room, &read.tail(room)?)?);
        }
        Ok(ListPage { items, next: None })
    }
}

/// Returns the rooms of a list that pass a filter. A page that is not full may have a next page.
#[non_exhaustive]
pub struct FilterRooms<F> {
    pub list: ListRooms,
    /// Whether an admin gets all rooms even without `list.all`.
    pub all_for_admins: bool,
    /// `KEY:VALUE`, for a top-level attribute that is a string, a number or a boolean.
    pub attribute: Option<String>,
    /// Gets the room's name and title.
    pub is_wanted: F,
}

impl<F: Fn(&str, &str) -> bool> FilterRooms<F> {
    pub fn new(list: ListRooms, is_wanted: F) -> Self {
        Self {
            list,
            all_for_admins: false,
            attribute: None,
            is_wanted,
        }
    }

    fn passes(&self, room: &Room) -> bool {
        let has = |pair: &str| {
            room.attributes
                .as_deref()
                .is_some_and(|all| attributes::has_pair(all, pair))
        };
        self.attribute.as_deref().is_none_or(has)
            && (self.is_wanted)(&room.room, room.title.as_deref().unwrap_or_default())
    }
}

impl<F: Fn(&str, &str) -> bool + Send> TypedQuery for FilterRooms<F> {
    type Answer = ListPage<Room>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        self.list.check()
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<ListPage<Room>, Stop> {
        let mut list = ListRooms {
            all: self.list.all || (self.all_for_admins && state.who.is_admin()),
            after: self.list.after.clone(),
            limit: ROOMS_PER_READ,
        };
        let (mut items, mut rooms, mut bytes) = (Vec::<Room>::new(), 0, 0);
        loop {
            let page = list.answer(state)?;
            for room in page.items {
                rooms += 1;
                bytes += room
                    .title
                    .iter()
                    .chain(&room.attributes)
                    .map(String::len)
                    .sum::<usize>();
                if !self.passes(&room) {
                    continue;
                }
                if items.len() == self.list.limit as usize {
                    let next = items.last().map(|last| last.room.clone());
                    return Ok(ListPage { items, next });
                }
                items.push(room);
            }
            // The cursor names a room of the list, so it shows the caller nothing new.
            if page.next.is_none() || rooms >= FILTERED_ROOMS_MAX || bytes >= FILTERED_BYTES_MAX {
                return Ok(ListPage { items, next: page.next });
            }
            list.after = page.next;
        }
    }
}
