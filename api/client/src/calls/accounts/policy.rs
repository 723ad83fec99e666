//! The policy: what users and guests may do.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{schema, string_enum};

/// What users and guests may do. These rights do not limit admins and services.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Policy {
    /// The preset that matches this policy in `users`, `guests`, `password_chars_min`, `confirm_password` and
    /// `issuer_passwords`. Absent if no preset matches.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preset: Option<Preset>,
    pub users: Rights,
    pub guests: Rights,
    /// The minimum length of a new password, in characters.
    pub password_chars_min: u32,
    /// Whether users must enter their password again before they change it or add another way to sign in.
    pub confirm_password: bool,
    /// Whether a user who signs in through an issuer (another sign-in system) may add a first password, a second factor
    /// or an API key. A guest who signs in only through an issuer may not, even if this is true.
    pub issuer_passwords: bool,
    /// Whether an admin who signs in with only a password has just a user's rights, until the admin uses or adds a
    /// second factor in that session.
    pub admin_second_factor: bool,
    /// Whether stricter rules for ending access apply. For example, when an admin is demoted or deleted, the passwords,
    /// identities and roles that this admin set for others are removed. See docs/api/policy.md.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub strict_grants: bool,
    /// Whether a node that has had no leader for 8 s refuses the reads of users, and ends its streams.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub require_leader: bool,
    /// Whether less is kept of deleted data. For example, a redacted message loses a custom `kind`, and its `client_id`
    /// becomes a hash. See docs/api/policy.md.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub strict_deletion: bool,
    /// Whether users may erase their own accounts. Absent if they may not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub self_erasure: Option<SelfErasure>,
    /// For how many seconds a sign-in through an issuer shows that the person still belongs there. After that, e-mails
    /// have no texts, and under `strict_grants` the person's hooks, links, keys and scheduled messages rest. If it is
    /// absent, only the texts of e-mails end, after 7 days.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login_vouches_s: Option<u64>,
    /// Whether an encrypted room refuses every message that is not encrypted, also from bots, hooks and Matrix clients.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub refuse_clear_text: bool,
    /// The issuers whose new users become guests.
    #[schemars(with = "Vec<schema::Issuer>")]
    pub guest_issuers: Vec<String>,
    /// The revision of the policy, or 0 if no policy was ever set.
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// A ready-made policy: `team` for people who trust each other, `community` for strangers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
#[non_exhaustive]
pub enum Preset {
    Team,
    Community,
}

string_enum!(Preset { "team" => Team, "community" => Community });

/// Whether users may erase their own accounts: not at all, once an admin has agreed, or by themselves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", try_from = "String")]
#[schemars(!try_from)]
#[non_exhaustive]
pub enum SelfErasure {
    Off,
    AskAdmin,
    Allowed,
}

string_enum!(SelfErasure { "off" => Off, "ask_admin" => AskAdmin, "allowed" => Allowed });

/// Which other users a caller can find: all, those whose name the caller knows, or those who share a room with the
/// caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", try_from = "String")]
#[schemars(!try_from)]
#[non_exhaustive]
pub enum UserSearch {
    All,
    ByName,
    SharedRooms,
}

string_enum!(UserSearch { "all" => All, "by_name" => ByName, "shared_rooms" => SharedRooms });

/// The rights of users or of guests. An absent limit means no limit, and 0 forbids the action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Rights {
    pub find_users: UserSearch,
    /// Whether they may read and join public and open rooms without being added or invited.
    pub public_rooms: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rooms_per_day: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub direct_rooms_per_day: Option<u64>,
    /// Whether they may delete a direct room, or limit its retention, for both members.
    pub delete_direct_rooms: bool,
    /// Whether they may add other users to a room directly. If not, those users get an invitation instead.
    pub add_members: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invitations_per_day: Option<u64>,
    /// The limit on messages, edits, reactions, reports, pins, and changes of rooms and profiles.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub messages_per_minute: Option<u64>,
    /// The limit on the bytes of messages, edits, reactions, reports and uploaded files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes_per_day: Option<u64>,
    /// Whether the photos that they upload keep their GPS coordinates.
    pub photo_locations: bool,
    /// Whether they may send messages of the kind `system`.
    pub system_messages: bool,
    /// Whether they may use locks and elections.
    pub locks: bool,
    /// Whether they may change their own name and profile.
    pub profile: bool,
    /// Whether they may choose a reserved name, or one that looks like another user's.
    pub look_alike_names: bool,
    /// Whether their accounts may get a new password, second factor or key.
    pub passwords: bool,
}

crate::endpoints! {
    pub GET_POLICY: GET "/v1/policy" -> Policy;
    pub UPDATE_POLICY: PATCH "/v1/policy" (serde_json::Value) -> Policy;
}

impl Client {
    /// Returns the policy. Admins only.
    pub async fn policy(&self) -> Result<Policy, Error> {
        self.call(GET_POLICY, [])?.await
    }

    /// Changes the policy with a JSON Merge Patch (RFC 7396), such as `{"preset": "community"}`. Admins only.
    pub async fn update_policy(&self, patch: &serde_json::Value) -> Result<Policy, Error> {
        self.call(UPDATE_POLICY, [])?.json(patch).await
    }
}
