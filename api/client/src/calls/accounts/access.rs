//! What acts in a user's name, what leads into a room, and the removal of a person. Needs cluster version 7.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

/// Something that acts in a user's name, or leads into a room.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Access {
    /// Names the entry in the request that ends it.
    pub id: String,
    /// For a user: `session`, `app`, `key`, `matrix_device`, `device`, `pusher`, `hook`, `consumer`, `incoming_hook`,
    /// `invite_link`, `scheduled_message`, `digest`, `password_link`, `password`, `passkey`, `authenticator`, `identity`,
    /// `email`, `login_room`, `invitation`, `check` or `bridge`. For a room: `hook`, `consumer`, `incoming_hook`,
    /// `invite_link`, `invitation`, `default_room`, `login`, `join_rule` or `check`. Later releases may add kinds.
    pub kind: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub room: Option<String>,
    /// In a room's list, the user who made the entry, or as whom it acts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    pub source: AccessSource,
    /// `active`, `paused` (it can work again) or `ended` (it is only still stored).
    pub state: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub created_at: Option<String>,
    /// The last recorded use. It may be an hour behind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub used_at: Option<String>,
    /// Whether this is the session of the request.
    pub current: bool,
    pub can_end: bool,
    /// Whether this is a way to sign in, or a room from a login. Ending everything keeps these.
    pub is_sign_in: bool,
}

/// What an entry derives from.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct AccessSource {
    /// `account`, `session`, `app`, `key`, `admin`, `login`, `bridge`, `room` or `cluster`. Later releases may add kinds.
    pub kind: String,
    /// The id of the session, app or key in the same list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct AccessList {
    pub access: Vec<Access>,
    /// Absent on the last page. An earlier page may be short or empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RoomAccessList {
    pub access: Vec<Access>,
    /// The number of hooks, consumer groups and checks that admins and services have made for all rooms.
    pub readers_of_all_rooms: u64,
    /// Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct EndedAccess {
    /// The number of entries that the request has found and ended. A device that has ended with its session may be missing.
    pub ended: u64,
    /// Whether the request has stopped before the end, to answer in time. Then repeat it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub more: bool,
}

/// Something that another user or a room would lose, with a user or by `strict_grants`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Dependent {
    pub id: String,
    /// A kind of the user's list of access, such as `key` or `password`, or `role`, or `room` for a room's only owner.
    pub kind: String,
    /// The user who would lose it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub room: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// True for a password, an identity, a role and a room. The others end in any case, and must be made again.
    pub can_take_over: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct DependentList {
    pub dependents: Vec<Dependent>,
    /// Absent on the last page. An earlier page may be short or empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewRemoval {
    /// Whether the caller takes over what others would lose. Required if the user has dependents.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub take_over: Option<bool>,
    /// With `take_over`, the new owner of the rooms that have no other. The default is the caller. Root must name one.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub owner: Option<String>,
    /// The user's id. With it, the request is safe to repeat, also after the name has passed to somebody else.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u64")]
    pub user_id: Option<u64>,
}

/// What is left of a user.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Removal {
    pub user_id: u64,
    /// Whether the account is gone.
    pub deleted: bool,
    /// Whether the removal has stopped before the end, to answer in time. Then repeat it, with `user_id`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub more: bool,
    /// The first 100 entries that are still stored in the user's name. Checks and bridges among them go on working.
    pub left: Vec<Access>,
}

crate::endpoints! {
    pub LIST_ACCESS: GET "/v1/users/{user}/access" -> AccessList;
    pub END_ACCESS: DELETE "/v1/users/{user}/access/{entry}";
    pub END_ALL_ACCESS: DELETE "/v1/users/{user}/access" -> EndedAccess;
    pub LIST_ROOM_ACCESS: GET "/v1/rooms/{room}/access" -> RoomAccessList;
    pub END_ROOM_ACCESS: DELETE "/v1/rooms/{room}/access/{entry}";
    pub ALLOW_ROOM_ACCESS: PUT "/v1/rooms/{room}/access/{entry}";
    pub LIST_DEPENDENTS: GET "/v1/users/{user}/dependents" -> DependentList;
    pub TAKE_OVER: POST "/v1/users/{user}/takeover";
    pub LIST_POLICY_DEPENDENTS: GET "/v1/policy/dependents" -> DependentList;
    pub TAKE_OVER_FROM_FORMER_ADMINS: POST "/v1/policy/takeover";
    pub REMOVE_USER: POST "/v1/users/{user}/removal" (NewRemoval) -> Removal;
    pub GET_REMOVAL: GET "/v1/removals/{user_id}" -> Removal;
}

impl Client {
    /// Returns one page of what acts in a user's name. For that user and for admins. `limit` is 1 to 500.
    pub async fn access(&self, user: &str, limit: u32, cursor: Option<&str>) -> Result<AccessList, Error> {
        self.call(LIST_ACCESS, [&user])?.page(limit, cursor).await
    }

    pub async fn end_access(&self, user: &str, id: &str) -> Result<(), Error> {
        self.call(END_ACCESS, [&user, &id])?.await
    }

    /// Ends all that acts in a user's name, except the caller's session, the ways to sign in, checks and bridges.
    /// Repeat it while the answer has `more`.
    pub async fn end_all_access(&self, user: &str) -> Result<EndedAccess, Error> {
        self.call(END_ALL_ACCESS, [&user])?.idempotent().await
    }

    /// Returns one page of what leads into a room. For its owners and for admins. `limit` is 1 to 500.
    pub async fn room_access(&self, room: &str, limit: u32, cursor: Option<&str>) -> Result<RoomAccessList, Error> {
        self.call(LIST_ROOM_ACCESS, [&room])?.page(limit, cursor).await
    }

    pub async fn end_room_access(&self, room: &str, id: &str) -> Result<(), Error> {
        self.call(END_ROOM_ACCESS, [&room, &id])?.await
    }

    /// Lets logins give the room again, after its entry `login` was ended.
    pub async fn allow_logins(&self, room: &str) -> Result<(), Error> {
        self.call(ALLOW_ROOM_ACCESS, [&room, &"login"])?.await
    }

    /// Returns one page of what others would lose with a user. For admins. `step` is `removal`, `demotion` or
    /// `takeover`. `limit` is 1 to 500.
    pub async fn dependents(
        &self,
        user: &str,
        step: &str,
        limit: u32,
        cursor: Option<&str>,
    ) -> Result<DependentList, Error> {
        let call = self.call(LIST_DEPENDENTS, [&user])?.query("step", [step]);
        call.page(limit, cursor).await
    }

    /// Takes over the passwords, identities and roles that this admin has set, so that they outlive that admin's role.
    pub async fn take_over(&self, admin: &str) -> Result<(), Error> {
        self.call(TAKE_OVER, [&admin])?.idempotent().await
    }

    /// Returns one page of what would end if `strict_grants` were turned on. For admins. `limit` is 1 to 500.
    pub async fn policy_dependents(&self, limit: u32, cursor: Option<&str>) -> Result<DependentList, Error> {
        self.call(LIST_POLICY_DEPENDENTS, [])?.page(limit, cursor).await
    }

    /// Takes over the passwords, identities and roles that former admins have set, so that `strict_grants` keeps them.
    pub async fn take_over_from_former_admins(&self) -> Result<(), Error> {
        self.call(TAKE_OVER_FROM_FORMER_ADMINS, [])?.idempotent().await
    }

    /// Ends all of a user's access, and deletes the account. For admins. Repeat it while the answer has `more`. Without
    /// `user_id`, the call is not repeated if its outcome is unknown, because somebody else may have the name by then.
    pub async fn remove_user(&self, user: &str, removal: &NewRemoval) -> Result<Removal, Error> {
        let call = self.call(REMOVE_USER, [&user])?.json(removal);
        match removal.user_id {
            Some(_) => call.idempotent().await,
            None => call.unrepeatable().await,
        }
    }

    pub async fn removal(&self, user_id: u64) -> Result<Removal, Error> {
        self.call(GET_REMOVAL, [&user_id])?.await
    }
}
