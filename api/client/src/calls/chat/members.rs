//! Members of a room.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema, string_enum};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
pub enum Role {
    Owner,
    Moderator,
    Member,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Member {
    #[schemars(with = "schema::Name")]
    pub user: String,
    pub role: Role,
    #[schemars(with = "schema::Time")]
    pub joined_at: String,
    #[schemars(with = "schema::Seq")]
    pub joined_seq: u64,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// Present if the user was only invited. The user is not a member yet, so the time, the sequence number and the
    /// revision are 0.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub invited: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutMember {
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MemberList {
    pub members: Vec<Member>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

string_enum!(Role { "owner" => Owner, "moderator" => Moderator, "member" => Member });

crate::endpoints! {
    pub LIST_MEMBERS: GET "/v1/rooms/{room}/members" -> MemberList;
    pub PUT_MEMBER: PUT "/v1/rooms/{room}/members/{user}" (PutMember) -> Member;
    pub REMOVE_MEMBER: DELETE "/v1/rooms/{room}/members/{user}";
}

impl Client {
    /// Returns one page of a room's members. `limit` is 1 to 500.
    pub async fn members(&self, room: &str, limit: u32, cursor: Option<&str>) -> Result<MemberList, Error> {
        self.call(LIST_MEMBERS, [&room])?.page(limit, cursor).await
    }

    /// Adds a member or changes a member's role. If `role` is `None`, a new member gets the role `member` and an
    /// existing member's role is unchanged.
    pub async fn put_member(&self, room: &str, user: &str, role: Option<Role>) -> Result<Member, Error> {
        self.call(PUT_MEMBER, [&room, &user])?.json(&PutMember { role }).await
    }

    pub async fn remove_member(&self, room: &str, user: &str) -> Result<(), Error> {
        self.call(REMOVE_MEMBER, [&room, &user])?.await
    }
}
