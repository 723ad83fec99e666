//! The tools that find rooms and people.

use quorate_client::wire;
use quorate_search::NameQuery;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{LIMIT_MAX, Tool, limit_of, next_page};
use crate::mcp::failure::Failure;
use crate::mcp::v1::{Target, V1};
use crate::mcp::view::{Next, Person, Room, StoredRooms};

/// One search among the members of a room reads at most this many pages. `next` continues it.
const MEMBER_PAGES_MAX: usize = 10;
/// As on the routes that search names.
const QUERY_CHARS_MAX: usize = 256;

/// Lists the rooms (channels) and direct chats that the user has joined, by name. With `public`, it lists the rooms
/// that anybody may join instead. The other tools take the `room` of each. To find the direct chat with somebody,
/// give no `query`, and look at `with`.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ListRooms {
    /// The beginnings of words in the room's name or title.
    query: Option<String>,
    /// List the rooms that anybody may join instead, also those that the user is not in.
    public: Option<bool>,
    /// From 1 to 100. The default is 30.
    limit: Option<u32>,
    /// Only as given in `next`.
    cursor: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Rooms {
    /// The user for whom you act.
    you: String,
    rooms: Vec<Room>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<&'static str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    next: Vec<Next>,
}

impl Tool for ListRooms {
    const NAME: &str = "list_rooms";
    const TITLE: &str = "List rooms";
    type Answer = Rooms;

    async fn run(self, v1: &V1) -> Result<Rooms, Failure> {
        let has_all = v1.admitted.has_all_rooms;
        let target = Target::new(wire::LIST_ROOMS, [])
            .with_each("q", &self.query)
            .with("public", has_all && self.public == Some(true))
            .with("limit", limit_of(self.limit))
            .with_each("cursor", &self.cursor);
        let page: StoredRooms = v1.get(target).await?;
        let mut rooms = Vec::new();
        for room in &page.rooms {
            rooms.push(v1.room(room).await?);
        }
        Ok(Rooms {
            you: v1.admitted.user.clone(),
            rooms,
            note: (!has_all).then_some("The user has allowed only some rooms for this connection."),
            next: next_page(&self, page.next_cursor)?,
        })
    }
}

/// Finds people by name, or lists the members of a room. Each has a unique `user`, which the other tools take, and the
/// `name` that people see.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct FindPeople {
    /// The beginnings of words in the name, such as "ada lov". Without it, everybody is listed.
    query: Option<String>,
    /// Only the members of this room. Required if the user has allowed only some rooms.
    room: Option<String>,
    /// From 1 to 100. The default is 30.
    limit: Option<u32>,
    /// Only as given in `next`.
    cursor: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct People {
    /// The user for whom you act.
    you: String,
    people: Vec<Person>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    next: Vec<Next>,
}

impl Tool for FindPeople {
    const NAME: &str = "find_people";
    const TITLE: &str = "Find people";
    type Answer = People;

    async fn run(self, v1: &V1) -> Result<People, Failure> {
        let (people, cursor) = match &self.room {
            Some(room) => self.members(v1, room).await?,
            None if v1.admitted.has_all_rooms => {
                let target = Target::new(wire::LIST_USERS, [])
                    .with_each("q", &self.query)
                    .with("limit", limit_of(self.limit))
                    .with_each("cursor", &self.cursor);
                let list: wire::UserList = v1.get(target).await?;
                (list.users.into_iter().map(Person::from).collect(), list.next_cursor)
            }
            None => {
                return Err(Failure::arguments(
                    "the user has allowed only some rooms, so `room` must be one of those that list_rooms shows",
                ));
            }
        };
        Ok(People {
            you: v1.admitted.user.clone(),
            people,
            next: next_page(&self, cursor)?,
        })
    }
}

impl FindPeople {
    /// Returns the matches on the first page of members that has any.
    async fn members(&self, v1: &V1, room: &str) -> Result<(Vec<Person>, Option<String>), Failure> {
        let text = self.query.as_deref();
        if text.is_some_and(|text| text.chars().count() > QUERY_CHARS_MAX) {
            return Err(Failure::arguments("`query` is too long"));
        }
        let (query, mut cursor) = (text.map(NameQuery::parse), self.cursor.clone());
        let limit = text.map_or(limit_of(self.limit), |_| LIMIT_MAX);
        for _ in 0..MEMBER_PAGES_MAX {
            let target = Target::new(wire::LIST_MEMBERS, [room]).with("limit", limit);
            let list: wire::MemberList = v1.get(target.with_each("cursor", cursor)).await?;
            let names = list.members.into_iter().map(|member| member.user).collect();
            let mut people = v1.people(names).await?;
            people.retain(|person| query.as_ref().is_none_or(|it| it.matches(&person.user, &person.name)));
            cursor = list.next_cursor;
            if !people.is_empty() || cursor.is_none() {
                return Ok((people, cursor));
            }
        }
        Ok((Vec::new(), cursor))
    }
}
