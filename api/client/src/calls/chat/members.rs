//! Members of a room.

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::calls::{json, list};
use crate::client::Client;
use crate::error::Error;
use crate::path::path;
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
    /// Present if the policy made the request an invitation. The user is then no member yet, and the time, the sequence
    /// number and the revision are 0.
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

impl Client {
    /// Returns one page of a room's members. `limit` is 1 to 500.
    pub async fn members(&self, room: &str, limit: u32, cursor: Option<&str>) -> Result<MemberList, Error> {
        self.read(list(path(&["rooms", room, "members"])?, limit, cursor)).await
    }

    /// Adds a member or changes a member's role. If `role` is `None`, a new member gets the role `member` and an
    /// existing member's role is unchanged.
    pub async fn put_member(&self, room: &str, user: &str, role: Option<Role>) -> Result<Member, Error> {
        let body = json(&PutMember { role });
        self.write(Method::PUT, path(&["rooms", room, "members", user])?, Some(body))
            .await
    }

    pub async fn remove_member(&self, room: &str, user: &str) -> Result<(), Error> {
        self.write_no_content(Method::DELETE, path(&["rooms", room, "members", user])?)
            .await
    }
}
