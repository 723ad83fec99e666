//! Rooms.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::endpoint::BodyFor;
use crate::error::Error;
use crate::wire::{Attributes, present, schema, string_enum};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
pub enum RoomKind {
    Public,
    Group,
    Direct,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Room {
    #[schemars(with = "schema::Name")]
    pub room: String,
    pub id: u64,
    pub kind: RoomKind,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Title")]
    pub title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
    #[schemars(with = "schema::Time")]
    pub created_at: String,
    #[schemars(with = "schema::Name")]
    pub created_by: String,
    #[schemars(with = "schema::Seq")]
    pub first_seq: u64,
    #[schemars(with = "schema::Seq")]
    pub last_seq: u64,
    pub member_count: u64,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// The rule for joining the room. If absent, a public room is `open` and others are `invite`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join: Option<Join>,
    /// The limits on the room's history. If absent, all messages are kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention: Option<Retention>,
    /// Who may send and edit messages. If absent, all who may read the room. Matrix's power levels can restrict it
    /// further.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub send: Option<Senders>,
    /// The time that a user must wait between two messages. Owners, moderators, admins and services are exempt. Absent
    /// unless the room is in slow mode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow_ms: Option<u64>,
    /// True if the room is a group that hides earlier messages from new members. Absent otherwise. A room that a Matrix
    /// client created uses Matrix's history visibility instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hide_history: Option<bool>,
    /// Whether the room is archived, so that nobody can send, edit, react or pin in it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub archived: bool,
    /// Whether the room is in the directory. If absent, it is there while anybody may join it. Non-members find an
    /// unlisted room in no list or search, and need its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listed: Option<bool>,
    /// Whether Matrix clients have turned on end-to-end encryption. This API can neither read nor write encrypted texts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub encrypted: bool,
    /// Whether Matrix clients are in a call in the room. Only a Matrix client, such as Element, can join it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub matrix_call: bool,
    /// Whether the room is a direct chat of several people. Its `kind` is `group`, but its members are fixed, and the
    /// rules of direct rooms hold. Name it after its other members, unless it has a title.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub group_chat: bool,
    /// What plain members may do besides writing. Absent if they may do none of it.
    #[serde(default, skip_serializing_if = "MembersMay::is_empty")]
    pub members_may: MembersMay,
}

/// What a room's plain members may do, as its moderators always may. An absent field is `false`. In a room that a Matrix
/// client created, these are its power levels.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
#[non_exhaustive]
pub struct MembersMay {
    /// Add and invite people, without a role. Guests never may.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub add: bool,
    /// Pin and unpin messages.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pin: bool,
    /// Set the attribute `topic`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub topic: bool,
    /// Mention the whole room.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub mention_room: bool,
}

impl MembersMay {
    pub const ALL: Self = Self {
        add: true,
        pin: true,
        topic: true,
        mention_room: true,
    };

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Who may write in a room: all who may read it, its members, or only its owners and moderators.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
#[non_exhaustive]
pub enum Senders {
    All,
    Members,
    Moderators,
}

string_enum!(Senders { "all" => All, "members" => Members, "moderators" => Moderators });

/// The rule for who may join a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
pub enum Join {
    Open,
    /// Only users who are invited or added.
    Invite,
}

string_enum!(Join { "open" => Open, "invite" => Invite });

/// The limits on a room's history. Messages beyond either limit are deleted after a delay.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Retention {
    /// The maximum age of messages, at least an hour.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 3_600_000))]
    pub age_ms: Option<u64>,
    /// The number of newest messages to keep.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub messages: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(transform = add_options)]
pub struct NewRoom {
    /// It must not be `.` or `..`, or contain invisible characters that no script or emoji needs.
    #[schemars(with = "schema::Name")]
    pub room: String,
    pub kind: RoomKind,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Title")]
    pub title: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<schema::Name>", length(max = 1000))]
    pub members: Vec<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
}

/// Further settings for [`Client::create_room_with`]. Start from `RoomOptions::default()`. Each needs cluster version 7.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct RoomOptions {
    /// `Some(false)` keeps the room out of all lists and searches of non-members.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listed: Option<bool>,
    #[serde(skip_serializing_if = "MembersMay::is_empty")]
    pub members_may: MembersMay,
}

/// Programs fill in [`NewRoom`], so it can get no further field.
#[derive(Serialize)]
struct NewRoomWithOptions<'a> {
    #[serde(flatten)]
    room: &'a NewRoom,
    #[serde(flatten)]
    options: &'a RoomOptions,
}

impl BodyFor<NewRoom> for NewRoomWithOptions<'_> {}

fn add_options(schema: &mut schemars::Schema) {
    let about = "`false` keeps the room out of all lists and searches of non-members, and gives it an id that cannot be \
                 guessed. Not for a direct room.";
    schema::add_flag(schema, "listed", about);
    if let Some(properties) = schema.get_mut("properties") {
        properties["members_may"] = serde_json::json!({ "$ref": "#/components/schemas/MembersMay" });
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RoomList {
    pub rooms: Vec<Room>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

string_enum!(RoomKind { "public" => Public, "group" => Group, "direct" => Direct });

/// Selects rooms for [`Client::filter_rooms`]. Start from `RoomFilter::default()`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RoomFilter {
    /// Each of these words must begin a word of the room's name or title.
    pub words: Option<String>,
    /// `KEY:VALUE`, for a top-level attribute that is a string, a number or a boolean.
    pub attribute: Option<String>,
    /// Whether an admin searches all rooms or only their own. `None` means all if `attribute` is set.
    pub all: Option<bool>,
}

crate::endpoints! {
    pub CREATE_ROOM: POST "/v1/rooms" (NewRoom) -> Room;
    pub LIST_ROOMS: GET "/v1/rooms" -> RoomList;
    pub GET_ROOM: GET "/v1/rooms/{room}" -> Room;
    pub UPDATE_ROOM: PATCH "/v1/rooms/{room}" (serde_json::Value) -> Room;
    pub DELETE_ROOM: DELETE "/v1/rooms/{room}";
    pub ARCHIVE_ROOM: PUT "/v1/rooms/{room}/archive";
    pub UNARCHIVE_ROOM: DELETE "/v1/rooms/{room}/archive";
    pub OPEN_NOTES: PUT "/v1/me/notes" -> Room;
}

impl Client {
    pub async fn create_room(&self, room: &NewRoom) -> Result<Room, Error> {
        self.call(CREATE_ROOM, [])?.json(room).await
    }

    /// Like `create_room`, for a room that non-members find in no list or search. Needs cluster version 7.
    pub async fn create_unlisted_room(&self, room: &NewRoom) -> Result<Room, Error> {
        let options = RoomOptions {
            listed: Some(false),
            ..RoomOptions::default()
        };
        self.create_room_with(room, &options).await
    }

    pub async fn create_room_with(&self, room: &NewRoom, options: &RoomOptions) -> Result<Room, Error> {
        let body = NewRoomWithOptions { room, options };
        self.call(CREATE_ROOM, [])?.json(&body).await
    }

    pub async fn room(&self, room: &str) -> Result<Room, Error> {
        self.call(GET_ROOM, [&room])?.await
    }

    /// Returns one page of the caller's rooms, sorted by name. Root gets all rooms. `limit` is 1 to 500.
    pub async fn rooms(&self, limit: u32, cursor: Option<&str>) -> Result<RoomList, Error> {
        self.call(LIST_ROOMS, [])?.page(limit, cursor).await
    }

    /// Like `rooms`, but lists all rooms. Requires an admin.
    pub async fn all_rooms(&self, limit: u32, cursor: Option<&str>) -> Result<RoomList, Error> {
        let request = self.call(LIST_ROOMS, [])?;
        request.query("all", [true]).page(limit, cursor).await
    }

    /// Like `rooms`, but only those that pass the filter. A page can be empty and still have a `next_cursor`.
    pub async fn filter_rooms(&self, filter: &RoomFilter, limit: u32, cursor: Option<&str>) -> Result<RoomList, Error> {
        self.call(LIST_ROOMS, [])?
            .query("q", &filter.words)
            .query("attribute", &filter.attribute)
            .query("all", filter.all)
            .page(limit, cursor)
            .await
    }

    /// Returns one page of the listed rooms that anyone may join and whose name or title matches `words`, sorted by
    /// name. A page can be empty and still have a `next_cursor`.
    pub async fn find_rooms(&self, words: &str, limit: u32, cursor: Option<&str>) -> Result<RoomList, Error> {
        self.call(LIST_ROOMS, [])?
            .query("public", [true])
            .query("q", Some(words).filter(|words| !words.is_empty()))
            .page(limit, cursor)
            .await
    }

    /// Updates a room with a JSON Merge Patch (RFC 7396).
    pub async fn update_room(&self, room: &str, patch: &serde_json::Value) -> Result<Room, Error> {
        self.call(UPDATE_ROOM, [&room])?.json(patch).await
    }

    pub async fn delete_room(&self, room: &str) -> Result<(), Error> {
        self.call(DELETE_ROOM, [&room])?.await
    }

    /// Archives or unarchives a room. For its owners.
    pub async fn set_archived(&self, room: &str, archived: bool) -> Result<(), Error> {
        let endpoint = if archived { ARCHIVE_ROOM } else { UNARCHIVE_ROOM };
        self.call(endpoint, [&room])?.await
    }

    /// Returns the room of the caller's notes, and creates it if there is none.
    pub async fn notes(&self) -> Result<Room, Error> {
        self.call(OPEN_NOTES, [])?.await
    }
}
