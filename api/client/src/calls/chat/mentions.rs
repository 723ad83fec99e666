//! Mentions, groups of users, and the notification levels of rooms.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::present;
use crate::wire::{Message, NotificationLevel, ThreadList, schema};

/// A message that mentions the caller.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Mention {
    pub message: Message,
    /// The revision of the send or the edit that first mentioned the caller.
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    pub unread: bool,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MentionList {
    pub mentions: Vec<Mention>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// The members of a room that the requested names refer to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MentionLookup {
    /// The names of up to 50 members, to copy into the `mentions` of a message.
    pub mentions: Vec<String>,
    /// The user ids of up to 500 members, to copy into the message's attribute `mention_ids`. Empty unless the caller
    /// may list all users and the cluster version is at least 6.
    pub mention_ids: Vec<u64>,
    /// Whether users are notified when an edit adds a mention of them. That needs cluster version 6.
    pub edits_notify: bool,
    /// The number of matching members who fit into neither `mentions` nor `mention_ids`.
    pub omitted: u64,
    /// The users who belong to a requested user group but are not members of the room. Empty unless the caller may list
    /// all users.
    pub absent: Vec<String>,
    /// The names that match no group and no member. `ANN` is also unknown if it could mean both `Ann` and `ann`.
    pub unknown: Vec<String>,
}

/// A named group of users who can be mentioned together.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct UserGroup {
    pub group: String,
    pub members: Vec<String>,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct UserGroupList {
    pub groups: Vec<UserGroup>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[serde(deny_unknown_fields)]
pub struct NewUserGroup {
    #[schemars(with = "Vec<schema::Name>", length(max = 500))]
    pub members: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[serde(deny_unknown_fields)]
pub struct RoomLevel {
    /// The notification level for this room. If absent, the level in the caller's notification settings applies.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "NotificationLevel")]
    pub level: Option<NotificationLevel>,
}

crate::endpoints! {
    pub LIST_MENTIONS: GET "/v1/me/mentions" -> MentionList;
    pub LIST_FOLLOWED_THREADS: GET "/v1/me/threads" -> ThreadList;
    pub LOOK_UP_MENTIONS: GET "/v1/rooms/{room}/mentions" -> MentionLookup;
    pub PUT_ROOM_LEVEL: PUT "/v1/rooms/{room}/notifications" (RoomLevel);
    pub LIST_USER_GROUPS: GET "/v1/user-groups" -> UserGroupList;
    pub PUT_USER_GROUP: PUT "/v1/user-groups/{group}" (NewUserGroup);
    pub DELETE_USER_GROUP: DELETE "/v1/user-groups/{group}";
}

impl Client {
    /// Returns one page of the messages that mention the caller in all rooms, newest first. A page can be empty
    /// although it has a `next_cursor`, so continue until there is no cursor.
    pub async fn mentions(&self, only_unread: bool, limit: u32, cursor: Option<&str>) -> Result<MentionList, Error> {
        let request = self.call(LIST_MENTIONS, [])?;
        request.page(limit, cursor).query("unread", [only_unread]).await
    }

    /// Returns one page of the threads that the caller follows in all rooms, by their last reply, newest first. A page
    /// can be empty although it has a `next_cursor`, so continue until there is no cursor.
    pub async fn followed_threads(
        &self,
        only_unread: bool,
        limit: u32,
        cursor: Option<&str>,
    ) -> Result<ThreadList, Error> {
        let request = self.call(LIST_FOLLOWED_THREADS, [])?;
        request.page(limit, cursor).query("unread", [only_unread]).await
    }

    /// Finds whom names mean in a room. Each is a member, a group or `here`, in any letter case.
    pub async fn look_up_mentions(&self, room: &str, names: &[String]) -> Result<MentionLookup, Error> {
        self.call(LOOK_UP_MENTIONS, [&room])?.query("name", names).await
    }

    /// Sets which messages of a room notify the caller. With `None`, the caller's general level applies.
    pub async fn put_room_level(&self, room: &str, level: Option<NotificationLevel>) -> Result<(), Error> {
        self.call(PUT_ROOM_LEVEL, [&room])?.json(&RoomLevel { level }).await
    }

    /// Lists the groups of users by name.
    pub async fn user_groups(&self) -> Result<UserGroupList, Error> {
        self.call(LIST_USER_GROUPS, [])?.await
    }

    /// Creates a group of users, or replaces its members. For admins.
    pub async fn put_user_group(&self, group: &str, members: &[String]) -> Result<(), Error> {
        let members = members.to_vec();
        self.call(PUT_USER_GROUP, [&group])?
            .json(&NewUserGroup { members })
            .await
    }

    /// Deletes a group of users. For admins.
    pub async fn delete_user_group(&self, group: &str) -> Result<(), Error> {
        self.call(DELETE_USER_GROUP, [&group])?.await
    }
}
