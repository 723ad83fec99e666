//! Routes to read and change the policy.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire::{self, schema};
use quorate_state_machine::Code;
use quorate_state_machine::policy::erasure_and_logins::{LOGIN_VOUCHES_S_MAX, SelfErasure, UpdateWholePolicy};
use quorate_state_machine::policy::strict::UpdateStrictPolicy;
use quorate_state_machine::policy::{
    self, GetPolicy, PASSWORD_CHARS_MIN_MAX, Policy, Preset, Rights, UpdatePolicy, UserSearch,
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::http::headers;
use crate::http::json::lists::Set;
use crate::http::json::{Object, OnlyObject, non_null, nullable};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Policy")
        .add(
            Operation::new(wire::GET_POLICY, "Show what users and guests may do")
                .description("For admins and root.")
                .entity()
                .errors(&[Code::Forbidden]),
            get,
        )
        .add(
            Operation::new(wire::UPDATE_POLICY, "Change what users and guests may do")
                .description("For admins and root. The change applies at once, also to open sessions.")
                .merge_patch()
                .body_schema::<PolicyPatch>()
                .entity()
                .errors(&[Code::Forbidden, Code::Conflict]),
            patch,
        )
}

/// A merge patch (RFC 7396) for the policy. Omitted fields are unchanged.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("x-merge-patch" = true))]
struct PolicyPatch {
    /// Resets the rights of users and guests, and the rules for passwords, to the values of this preset. The other
    /// fields of the patch are applied afterwards.
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "wire::Preset")]
    preset: Option<wire::Preset>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "RightsPatch")]
    users: Option<OnlyObject<RightsPatch>>,
    /// Changes to the rights of guests. `rooms_per_day` can only be 0, because guests own no rooms.
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "RightsPatch")]
    guests: Option<OnlyObject<RightsPatch>>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "u32", range(min = 1, max = PASSWORD_CHARS_MIN_MAX))]
    password_chars_min: Option<u32>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "bool")]
    confirm_password: Option<bool>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "bool")]
    issuer_passwords: Option<bool>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "bool")]
    admin_second_factor: Option<bool>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "bool")]
    strict_grants: Option<bool>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "bool")]
    require_leader: Option<bool>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "bool")]
    strict_deletion: Option<bool>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "wire::SelfErasure")]
    self_erasure: Option<wire::SelfErasure>,
    /// Null removes the limit.
    #[serde(deserialize_with = "nullable")]
    #[schemars(range(min = 1, max = LOGIN_VOUCHES_S_MAX))]
    login_vouches_s: Option<Option<u64>>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "bool")]
    refuse_clear_text: Option<bool>,
    #[serde(deserialize_with = "non_null")]
    #[schemars(with = "Vec<schema::Issuer>", length(max = policy::GUEST_ISSUERS_MAX))]
    guest_issuers: Option<Set<{ policy::GUEST_ISSUERS_MAX }>>,
}

/// Defines the conversions of the rights from and to JSON.
macro_rules! rights {
    (flags: $($flag:ident)*; limits: $($limit:ident)*;) => {
        /// A change of rights. Omitted fields are unchanged, and null removes a limit.
        #[derive(Default, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields, default)]
        struct RightsPatch {
            #[serde(deserialize_with = "non_null")]
            #[schemars(with = "wire::UserSearch")]
            find_users: Option<wire::UserSearch>,
            $(
                #[serde(deserialize_with = "non_null")]
                #[schemars(with = "bool")]
                $flag: Option<bool>,
            )*
            $(
                #[serde(deserialize_with = "nullable")]
                #[schemars(range(max = schema::NUMBER_MAX))]
                $limit: Option<Option<u64>>,
            )*
        }

        fn rights_from(field: &str, given: Option<OnlyObject<RightsPatch>>) -> Result<policy::RightsPatch, Problem> {
            let given = given.map(|given| given.0).unwrap_or_default();
            let mut patch = policy::RightsPatch::default();
            patch.find_users = given.find_users.map(search_from);
            $(patch.$flag = given.$flag;)*
            $(
                if given.$limit.flatten().is_some_and(|limit| limit > schema::NUMBER_MAX) {
                    let name = stringify!($limit);
                    return Err(Problem::bad_request(format!("{field}.{name}: must be below 2^53, or null for no limit")));
                }
                patch.$limit = given.$limit;
            )*
            Ok(patch)
        }

        fn render_rights(rights: &Rights) -> Object {
            Object::default()
                .field("find_users", &render_search(rights.find_users))
                $(.field(stringify!($flag), &rights.$flag))*
                $(.optional(stringify!($limit), rights.$limit))*
        }
    };
}

rights! {
    flags: public_rooms delete_direct_rooms add_members photo_locations system_messages locks profile look_alike_names passwords;
    limits: rooms_per_day direct_rooms_per_day invitations_per_day messages_per_minute bytes_per_day;
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, GetPolicy::default()).await?;
    let rev = read.answer.rev.0;
    let response = if headers::has_revision(&call.parts.headers, rev) {
        reply::not_modified()
    } else {
        reply::object(StatusCode::OK, render(&read.answer))
    };
    Ok(response.with_etag(rev).with_position(read.position))
}

async fn patch(call: Call) -> Result<Response, Problem> {
    let given: PolicyPatch = call.json()?;
    let intent = call.write_intent()?;
    let mut command = UpdatePolicy::default();
    command.preset = given.preset.map(|preset| match preset {
        wire::Preset::Team => Preset::Team,
        _ => Preset::Community,
    });
    command.users = rights_from("users", given.users)?;
    command.guests = rights_from("guests", given.guests)?;
    command.password_chars_min = given.password_chars_min;
    command.confirm_password = given.confirm_password;
    command.issuer_passwords = given.issuer_passwords;
    command.admin_second_factor = given.admin_second_factor;
    command.guest_issuers = given.guest_issuers.map(|issuers| issuers.0);
    let strict = UpdateStrictPolicy {
        update: command,
        strict_grants: given.strict_grants,
        require_leader: given.require_leader,
        strict_deletion: given.strict_deletion,
    };
    // The oldest command that holds the change is used, because the cluster may not have the newest version yet.
    let is_whole = given.self_erasure.is_some() || given.login_vouches_s.is_some() || given.refuse_clear_text.is_some();
    let committed = if is_whole {
        let whole = UpdateWholePolicy {
            strict,
            self_erasure: given.self_erasure.map(self_erasure_from),
            login_vouches_s: given.login_vouches_s,
            refuse_clear_text: given.refuse_clear_text,
        };
        call.write_checked(intent, whole).await?
    } else if (strict.strict_grants, strict.require_leader, strict.strict_deletion) != (None, None, None) {
        call.write_checked(intent, strict).await?
    } else {
        call.write_checked(intent, strict.update).await?
    };
    Ok(reply::object(StatusCode::OK, render(&committed.result))
        .with_etag(committed.result.rev.0)
        .with_commit(&committed))
}

fn render(policy: &Policy) -> Object {
    let preset = policy.preset().map(|preset| match preset {
        Preset::Team => wire::Preset::Team,
        _ => wire::Preset::Community,
    });
    Object::default()
        .optional("preset", preset)
        .object("users", render_rights(&policy.users))
        .object("guests", render_rights(&policy.guests))
        .field("password_chars_min", &policy.password_chars_min)
        .field("confirm_password", &policy.confirm_password)
        .field("issuer_passwords", &policy.issuer_passwords)
        .field("admin_second_factor", &policy.admin_second_factor)
        .optional("strict_grants", policy.strict_grants.0.then_some(true))
        .optional("require_leader", policy.require_leader.0.then_some(true))
        .optional("strict_deletion", policy.strict_deletion.0.then_some(true))
        .optional("self_erasure", render_self_erasure(policy.self_erasure.0))
        .optional("login_vouches_s", policy.login_vouches_s.0)
        .optional("refuse_clear_text", policy.refuse_clear_text.0.then_some(true))
        .field("guest_issuers", &policy.guest_issuers)
        .field("rev", &policy.rev.0)
}

fn self_erasure_from(given: wire::SelfErasure) -> SelfErasure {
    match given {
        wire::SelfErasure::AskAdmin => SelfErasure::AskAdmin,
        wire::SelfErasure::Allowed => SelfErasure::Allowed,
        _ => SelfErasure::Off,
    }
}

/// Returns `None` for the default.
pub(super) fn render_self_erasure(stored: SelfErasure) -> Option<wire::SelfErasure> {
    match stored {
        SelfErasure::Off => None,
        SelfErasure::AskAdmin => Some(wire::SelfErasure::AskAdmin),
        SelfErasure::Allowed => Some(wire::SelfErasure::Allowed),
    }
}

fn search_from(search: wire::UserSearch) -> UserSearch {
    match search {
        wire::UserSearch::All => UserSearch::All,
        wire::UserSearch::ByName => UserSearch::ByName,
        _ => UserSearch::SharedRooms,
    }
}

fn render_search(search: UserSearch) -> wire::UserSearch {
    match search {
        UserSearch::All => wire::UserSearch::All,
        UserSearch::ByName => wire::UserSearch::ByName,
        _ => wire::UserSearch::SharedRooms,
    }
}
