//! Users.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{Attributes, present, schema, string_enum};

/// A user's role in the whole store, as opposed to a role in a room.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
pub enum UserRole {
    #[default]
    User,
    /// A program, such as a bot. It has a user's rights, and may also use the features for backend services (the change
    /// feed, hooks and so on).
    Service,
    /// An administrator, with almost all rights of root. Only root can take backups, for example.
    Admin,
}

string_enum!(UserRole { "user" => User, "service" => Service, "admin" => Admin });

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct User {
    #[schemars(with = "schema::Name")]
    pub user: String,
    pub id: u64,
    #[schemars(with = "schema::DisplayName")]
    pub display_name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Email")]
    pub email: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
    #[schemars(with = "schema::Time")]
    pub created_at: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    #[serde(default)]
    pub role: UserRole,
    /// The URL of a picture, or the id of an uploaded file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<schema::Avatar>")]
    pub avatar: Option<String>,
    /// True if the user is a guest, and so has the rights that the policy gives to guests. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub guest: bool,
    /// True if an admin has marked the user as a bot. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub bot: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewUser {
    #[schemars(with = "schema::Name")]
    pub user: String,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::DisplayName")]
    pub display_name: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Email")]
    pub email: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Password")]
    pub password: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UserList {
    pub users: Vec<User>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// The identity of the caller.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Me {
    /// The user's name, or `root` for the built-in administrator, whose role is `admin`.
    pub user: String,
    /// The user's id, or 0 for root.
    pub id: u64,
    /// The id of the session that made the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub session: Option<u64>,
    pub role: UserRole,
    /// True if the user is a guest, and so has the rights that the policy gives to guests. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub guest: bool,
}

crate::endpoints! {
    pub GET_ME: GET "/v1/me" -> Me;
    pub CREATE_USER: POST "/v1/users" (NewUser) -> User;
    pub LIST_USERS: GET "/v1/users" -> UserList;
    pub GET_USER: GET "/v1/users/{user}" -> User;
    pub UPDATE_USER: PATCH "/v1/users/{user}" (serde_json::Value) -> User;
    pub DELETE_USER: DELETE "/v1/users/{user}";
}

impl Client {
    pub async fn create_user(&self, user: &NewUser) -> Result<User, Error> {
        self.call(CREATE_USER, [])?.json(user).await
    }

    /// Returns the user that this client acts as.
    pub async fn me(&self) -> Result<Me, Error> {
        self.call(GET_ME, [])?.await
    }

    pub async fn user(&self, user: &str) -> Result<User, Error> {
        self.call(GET_USER, [&user])?.await
    }

    /// Returns one page of users, sorted by name. `limit` is 1 to 500.
    pub async fn users(&self, limit: u32, cursor: Option<&str>) -> Result<UserList, Error> {
        self.call(LIST_USERS, [])?.page(limit, cursor).await
    }

    /// Returns one page of the users for whom each of `words` begins a word of their name or display name. The best
    /// matches come first.
    pub async fn search_users(&self, words: &str, limit: u32, cursor: Option<&str>) -> Result<UserList, Error> {
        self.call(LIST_USERS, [])?.query("q", [words]).page(limit, cursor).await
    }

    /// Looks up users by name or id, at most 100 in total. Users that do not exist are left out.
    pub async fn find_users(&self, names: &[&str], ids: &[u64]) -> Result<Vec<User>, Error> {
        if names.is_empty() && ids.is_empty() {
            return Ok(Vec::new());
        }
        let request = self.call(LIST_USERS, [])?;
        Ok(request.query("name", names).query("id", ids).await?.users)
    }

    /// Updates a user with a JSON Merge Patch (RFC 7396).
    pub async fn update_user(&self, user: &str, patch: &serde_json::Value) -> Result<User, Error> {
        self.call(UPDATE_USER, [&user])?.json(patch).await
    }

    pub async fn delete_user(&self, user: &str) -> Result<(), Error> {
        self.call(DELETE_USER, [&user])?.await
    }
}
