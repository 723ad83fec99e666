//! Routes to create, list, read, update and delete users.

use std::collections::BTreeMap;
use std::net::IpAddr;

use axum::response::Response;
use bytes::Bytes;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::context::Request;
use quorate_service::replica::Level;
use quorate_state_machine::accounts::cleanup::HasSteps;
use quorate_state_machine::accounts::erasure::EraseUser;
use quorate_state_machine::accounts::mail::sign_up::SignUp;
use quorate_state_machine::accounts::users::UpdateUserFlags;
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::command::Patch;
use quorate_state_machine::engine::query::TypedQuery;
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::limits::USER_LOOKUP_MAX;
use quorate_state_machine::policy::look_alikes::CheckSignUpNames;
use quorate_state_machine::{
    Caller, Code, CreateUser, DeleteUser, FindUsers, GetUser, ListPage, ListUsers, UpdateUser, User, UserId, UserRole,
    fields,
};
use serde_json::json;
use serde_json::value::RawValue;

use crate::http::cursor::{self, List};
use crate::http::json::raw::LastWins;
use crate::http::json::{Object, UserPatch, bodies, patch as field};
use crate::http::operation::{Operation, Parameter, RatePolicy};
use crate::http::params::{Params, number};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::{Call, WriteIntent};
use crate::http::{checks, credentials, headers};
use crate::render::views;
use crate::routes::chat::name_search;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('u');
pub(crate) const NAME: Parameter = Parameter::repeated(
    "name",
    || {
        json!({"type": "array", "maxItems": USER_LOOKUP_MAX, "items":
               {"type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-name"}})
    },
    "A user name to look up. May be repeated. Unknown users are left out, and the response has only one page.",
);
const ID: Parameter = Parameter::repeated(
    "id",
    || json!({"type": "array", "maxItems": USER_LOOKUP_MAX, "items": {"type": "integer", "minimum": 0}}),
    "A user id to look up. Works like `name`, and can be combined with it.",
);
const SEARCH_TEXT: Parameter = Parameter::optional(
    "q",
    || json!({"type": "string", "maxLength": 256}),
    "The words to search for. Each must be the beginning of a word in the user's name or display name. Case and \
     accents are ignored, and the best matches come first.",
);

const ERASE: Parameter = Parameter::optional(
    "erase",
    || json!({"type": "string", "enum": ["true", "false"], "default": "false"}),
    "If `true`, also erase the user's content and name. docs/api/erasure.md lists what stays. For admins. The \
     response is 202, and `GET /v1/erasures` shows the progress.",
);
const ERASED_ID: Parameter = Parameter::optional(
    "id",
    || json!({"type": "integer", "minimum": 0}),
    "The user's id. It requires `erase=true`, and allows erasing a user whose account is already deleted.",
);

/// Adds the routes, which are served and documented under both `/v1` and `/api`.
pub(super) fn routes(table: Table) -> Table {
    routes_at(routes_at(table, |under_v1| under_v1), under_api)
}

fn under_api(mut operation: Operation) -> Operation {
    operation.id.push_str("UnderApi");
    operation.path = match operation.path == wire::LIST_USERS.path {
        true => "/api/users",
        false => "/api/users/{user}",
    };
    operation
}

fn routes_at(table: Table, at: fn(Operation) -> Operation) -> Table {
    table
        .section("Users")
        .add(
            at(Operation::new(wire::CREATE_USER, "Create a user"))
                .rate(RatePolicy::SignUp)
                .description(
                    "For root and admins. With `--sign-up open`, anyone may sign up with a password and no token. \
                     Only a hash of the password is stored.",
                )
                .created()
                .errors(&[Code::Forbidden, Code::AlreadyExists, Code::Invalid])
                .also_in_transactions(),
            create,
        )
        .add(
            at(Operation::new(
                wire::LIST_USERS,
                "List or search the users, or look them up by name or id",
            ))
            .list()
            .description(
                "`q`, `limit` and `cursor` cannot be combined with `name` or `id`. One request looks up at most 100 \
                 names and ids in all.",
            )
            .query(&[NAME, ID, SEARCH_TEXT]),
            list,
        )
        .add(at(Operation::new(wire::GET_USER, "Show a user")).entity(), get)
        .add(
            at(Operation::new(wire::UPDATE_USER, "Change a user"))
                .description(
                    "Only admins and root may set `role`, `guest` and `bot`. A renamed user can still be found by the \
                     old name.",
                )
                .merge_patch()
                .body_schema::<UserPatch>()
                .entity()
                .errors(&[Code::Forbidden, Code::AlreadyExists, Code::Conflict, Code::Invalid])
                .also_in_transactions(),
            patch,
        )
        .add(
            at(Operation::new(wire::DELETE_USER, "Delete a user"))
                .description(
                    "The user's memberships end, but their messages stay. If the user was a room's last owner, \
                     another member usually becomes the owner.",
                )
                .query(&[ERASE, ERASED_ID])
                .no_content()
                .accepted()
                .errors(&[Code::Forbidden, Code::Conflict]),
            delete,
        )
}

pub(super) async fn create(call: Call) -> Result<Response, Problem> {
    let bodies::NewUser {
        user,
        display_name,
        email,
        password,
        attributes,
    } = call.json()?;
    let attributes = attributes.map(checks::attributes).transpose()?;
    let intent = call.write_intent()?;
    checks::name("user", &user)?;
    checks::optional(display_name.as_deref(), fields::display_name)?;
    let email = email.as_deref().map(checks::address).transpose()?;
    password.as_deref().map(checks::password).transpose()?;
    let existing = GetUser { user: user.clone() };
    let (intent, from) = match credentials::is_sign_up(&call.app, &call.parts.headers) {
        false => (intent, None),
        true if password.is_none() => {
            return Err(Problem::bad_request("password: a password is required to sign up"));
        }
        true => {
            call.refuse_in_transaction("a sign-up")?;
            let as_root = call.admit_sign_in(call.write_intent()?).await?;
            let from = call.app.sign_ins.check(call.address(), &user)?;
            let names = CheckSignUpNames::new(user.clone(), display_name.clone());
            call.app.check_sign_up_names(&call, names, as_root.deadline()).await?;
            (as_root.with_sign_up_key(&intent, &user), Some(from))
        }
    };
    call.check_new_name(&intent, "user", &user, existing).await?;

    let (intent, password_hash) = hash_password(&call, intent, password, &user, from).await?;
    let location = call.location_of(&user);
    let command = CreateUser {
        user,
        display_name,
        email,
        password_hash,
        attributes,
    };
    let is_sign_up = from.is_some() && {
        let (path, deadline) = (call.path_and_query(), intent.deadline());
        let version = call
            .app
            .query(path, &Caller::Root, GetVersion::default(), Level::Local, deadline)
            .await?;
        version.is_ok_and(|version| version >= SignUp::VERSION_MIN)
    };
    let committed = match is_sign_up {
        true => call.write(intent, SignUp(command)).await?,
        false => call.write(intent, command).await?,
    };
    Ok(
        reply::object(StatusCode::CREATED, views::user(committed.result.clone()))
            .with_etag(committed.result.rev.0)
            .with_location(&location)
            .with_commit(&committed),
    )
}

pub(super) async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    if params.all("name").chain(params.all("id")).next().is_some() {
        return find(&call, &params).await;
    }
    if let Some(text) = params.get(SEARCH_TEXT.name).filter(|text| !text.is_empty()) {
        let read = name_search::users(&call, &params, text).await?;
        let ListPage { items, next } = read.answer;
        let next_cursor = next.and_then(name_search::user_cursor);
        return Ok(page(&call, &params, items, next_cursor).with_position(read.position));
    }
    let (after, limit) = page_params(&params, LIST)?;
    let intent = call.read_intent(&params)?;
    let read = call.read(intent, ListUsers { after, limit }).await?;
    let ListPage { items, next } = read.answer;
    let next_cursor = next.map(|last| cursor::encode(LIST, &last));
    Ok(page(&call, &params, items, next_cursor).with_position(read.position))
}

fn page(call: &Call, params: &Params, users: Vec<User>, next_cursor: Option<String>) -> Response {
    let list = Object::default()
        .list("users", users.into_iter().map(views::user))
        .optional("next_cursor", next_cursor.as_ref());
    with_next_link(
        reply::object(StatusCode::OK, list),
        call,
        params,
        next_cursor.as_deref(),
    )
}

async fn find(call: &Call, params: &Params) -> Result<Response, Problem> {
    if ["q", "limit", "cursor"].iter().any(|name| params.get(name).is_some()) {
        let detail = "the query parameters `q`, `limit` and `cursor` cannot be combined with `name` or `id`";
        return Err(Problem::bad_request(detail));
    }
    let wanted = FindUsers {
        names: params.all("name").map(str::to_owned).collect(),
        ids: params.all("id").map(user_id).collect::<Result<_, _>>()?,
    };
    wanted.check().map_err(Problem::refused)?;
    let read = call.read(call.read_intent(params)?, wanted).await?;
    let list = Object::default().list("users", read.answer.into_iter().map(views::user));
    Ok(reply::object(StatusCode::OK, list).with_position(read.position))
}

pub(super) fn user_id(text: &str) -> Result<UserId, Problem> {
    number(text)
        .map(UserId)
        .ok_or_else(|| Problem::bad_request("id must be a numeric user id"))
}

pub(super) async fn get(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let intent = call.read_intent(&params)?;
    let user = call.name("user")?;
    let read = call.read(intent, GetUser { user }).await?;
    let rev = read.answer.rev.0;
    let response = if headers::has_revision(&call.parts.headers, rev) {
        reply::not_modified()
    } else {
        reply::object(StatusCode::OK, views::user(read.answer))
    };
    Ok(response.with_etag(rev).with_position(read.position))
}

pub(super) async fn patch(call: Call) -> Result<Response, Problem> {
    let UserPatch {
        display_name,
        email,
        password,
        attributes,
        role,
        user: new_name,
        avatar,
        guest,
        bot,
    } = call.json()?;
    let attributes = match field(attributes) {
        Patch::Set(attributes) => Patch::Set(checks::attributes(attributes)?),
        Patch::Remove => Patch::Remove,
        Patch::Keep => Patch::Keep,
    };
    let intent = call.write_intent()?;
    let user = call.name("user")?;
    checks::optional(
        display_name.as_ref().and_then(|name| name.as_deref()),
        fields::display_name,
    )?;
    let email = match field(email) {
        Patch::Set(typed) => Patch::Set(checks::address(&typed)?),
        other => other,
    };
    checks::optional(
        avatar.as_ref().and_then(|avatar| avatar.as_deref()),
        fields::avatar_or_file,
    )?;
    if let Some(name) = &new_name {
        checks::name("user", name)?;
        let existing = GetUser { user: name.clone() };
        call.check_new_name(&intent, "user", name, existing).await?;
    }
    let (password, removed) = (password.clone().flatten(), password == Some(None));
    password.as_deref().map(checks::password).transpose()?;

    let (intent, hash) = hash_password(&call, intent, password, &user, None).await?;
    let password_hash = match hash {
        Some(hash) => Patch::Set(hash),
        None if removed => Patch::Remove,
        None => Patch::Keep,
    };
    let changes_profile = new_name.is_some() || display_name.is_some() || avatar.is_some();
    let deadline = intent.deadline();
    let command = UpdateUser {
        user,
        display_name: field(display_name),
        email,
        password_hash,
        attributes,
        role: Since(role.map(|role| role_from(role.unwrap_or_default()))),
        name: Since(new_name),
        avatar: Since(field(avatar)),
    };
    let committed = match (guest.map(Option::unwrap_or_default), bot.map(Option::unwrap_or_default)) {
        (None, None) => call.write(intent, command).await?,
        (guest, bot) => call.write(intent, UpdateUserFlags::new(command, guest, bot)).await?,
    };
    if changes_profile {
        let steps = HasSteps::Profile(committed.result.user.clone());
        call.app.wait_for_steps(steps, committed.position, deadline).await;
    }
    Ok(reply::object(StatusCode::OK, views::user(committed.result.clone()))
        .with_etag(committed.result.rev.0)
        .with_commit(&committed))
}

pub(super) async fn delete(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (erase, id) = (
        params.flag(ERASE.name)?,
        params.get(ERASED_ID.name).map(user_id).transpose()?,
    );
    let intent = call.write_intent_of(&params)?;
    let user = call.name("user")?;
    if erase {
        let committed = call.write(intent, EraseUser::new(user, id)).await?;
        return Ok(reply::empty(StatusCode::ACCEPTED).with_commit(&committed));
    }
    if id.is_some() {
        return Err(Problem::bad_request("the query parameter `id` requires `erase=true`"));
    }
    let deadline = intent.deadline();
    let mut committed = call.write(intent, DeleteUser { user: user.clone() }).await?;
    committed.position = call.app.wait_for_deletion(user, committed.position, deadline).await;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

/// Hashes the password, if there is one. Also returns an intent whose idempotency fingerprint does not reveal it.
async fn hash_password(
    call: &Call,
    intent: WriteIntent,
    password: Option<String>,
    user: &str,
    from: Option<IpAddr>,
) -> Result<(WriteIntent, Option<String>), Problem> {
    let Some(password) = password else {
        return Ok((intent, None));
    };
    call.refuse_in_transaction("a password")?;
    // Hashing is expensive, so authenticate the caller first.
    let mut intent = intent.authenticated(call).await?;
    call.app.check_new_password(call, &password, intent.deadline()).await?;
    if intent.has_key() {
        let stand_in = call.app.hasher.fingerprint_hash(password.clone(), user).await?;
        intent.set_fingerprint_body(without_password(call, &stand_in)?);
    }
    let hash = call.app.hasher.hash(password, from).await?;
    Ok((intent, Some(hash)))
}

/// Returns the bytes to hash for the idempotency fingerprint: the request body without the password, followed by
/// `stand_in` in place of the password.
fn without_password(call: &Call, stand_in: &[u8]) -> Result<Bytes, Problem> {
    let defect = |error: serde_json::Error| Problem::internal(error.to_string(), false);
    // The body was already validated, so it has only the few known fields.
    let LastWins::<BTreeMap<String, Box<RawValue>>>(mut body) = serde_json::from_slice(&call.body).map_err(defect)?;
    body.remove("password");
    let mut bytes = serde_json::to_vec(&body).map_err(defect)?;
    bytes.extend_from_slice(stand_in);
    Ok(bytes.into())
}

fn role_from(role: wire::UserRole) -> UserRole {
    match role {
        wire::UserRole::User => UserRole::User,
        wire::UserRole::Service => UserRole::Service,
        wire::UserRole::Admin => UserRole::Admin,
    }
}
