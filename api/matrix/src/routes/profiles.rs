//! Profiles and the search for users. Both show only the users that the policy lets the caller find.

use http::StatusCode;
use quorate_search::{NameIndex, NameQuery};
use quorate_service::name_search::NameRead;
use quorate_service::replica::Level;
use quorate_state_machine::accounts::cleanup::HasSteps;
use quorate_state_machine::chat::search::{GetSuggestedUsers, NameList};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::command::Patch;
use quorate_state_machine::matrix::{MEDIA, PROFILE_FIELDS, PutProfileField, SetAvatarUri, ids};
use quorate_state_machine::policy::UserSearch;
use quorate_state_machine::{Code, Command, UpdateUser};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;

pub(super) const DISPLAY_NAME: &str = "displayname";
pub(super) const AVATAR: &str = "avatar_url";
const RESULTS_DEFAULT: u32 = 10;
const RESULTS_MAX: u32 = 100;
/// A longer search term is cut to this many characters.
const TERM_CHARS_MAX: usize = 256;

pub(super) async fn get(call: &Call<'_>) -> Reply {
    call.require_token_unless(|rights| rights.find_users != UserSearch::SharedRooms)
        .await?;
    call.ask_services_for(call.segment("user")).await?;
    let (id, field) = (call.segment("user"), call.segment("field"));
    let is_basic = matches!(field, DISPLAY_NAME | AVATAR);
    let read = call.read_public(false, |state| {
        let Some(Value::Object(mut fields)) = state.profile(id)?.map(|profile| profile.fields) else {
            return Ok(None);
        };
        if !is_basic {
            fields.extend(state.profile_fields(id)?);
        }
        Ok(Some(fields))
    });
    let mut fields = read.await?.ok_or_else(|| Error::not_found("there is no such user"))?;
    fields.retain(|name, _| field.is_empty() || name == field);
    // Clients from before v1.16 take a 404 for an avatar to mean that there is no such user.
    match fields.is_empty() && !is_basic {
        true => Err(Error::not_found("the profile has no such field")),
        false => reply(fields),
    }
}

pub(super) async fn put(call: &Call<'_>) -> Reply {
    call.check_own_path().await?;
    let (field, body) = (call.segment("field"), call.content()?);
    match (field, body.get(field)) {
        (DISPLAY_NAME | AVATAR, Some(value)) if value.is_string() || value.is_null() => {
            put_basic(call, value.as_str().filter(|text| !text.is_empty())).await
        }
        (DISPLAY_NAME | AVATAR, _) => Err(Error::bad_request(
            "M_BAD_JSON",
            "the body must have the field of the path, as a string",
        )),
        (_, Some(value)) => put_further(call, None, Some(value.to_string())).await,
        (_, None) => Err(Error::bad_request(
            "M_MISSING_PARAM",
            "the body must have the field of the path",
        )),
    }
}

pub(super) async fn delete(call: &Call<'_>) -> Reply {
    let id = call.segment("user");
    if matches!(call.segment("field"), DISPLAY_NAME | AVATAR) {
        call.check_own_path().await?;
        return put_basic(call, None).await;
    }
    if call.own_id().await? == id {
        return put_further(call, None, None).await;
    }
    let other = call.read(false, |state| Ok(state.profile(id)?)).await?;
    let other = other.ok_or_else(|| Error::not_found("there is no such user"))?;
    put_further(call, Some(other.name), None).await
}

/// Sets or removes a field that `/v1` does not have. `user` is `None` for the caller.
async fn put_further(call: &Call<'_>, user: Option<String>, value: Option<String>) -> Reply {
    let (name, bytes_max) = (call.segment("field").to_owned(), PutProfileField::NAME_BYTES_MAX);
    if name.len() > bytes_max {
        let why = format!("the name of a field may have at most {bytes_max} bytes");
        return Err(Error::bad_request("M_KEY_TOO_LARGE", why));
    }
    if !call.has_version(PROFILE_FIELDS).await? {
        let why = "a profile has only `displayname` and `avatar_url` until the cluster's upgrade is finished";
        return Err(Error::forbidden(why));
    }
    let written = call.write(PutProfileField { user, name, value }).await;
    written.map_err(|error| error.on(Code::TooLarge, StatusCode::BAD_REQUEST, "M_PROFILE_TOO_LARGE"))?;
    reply_empty()
}

/// Sets or removes the caller's name or avatar.
async fn put_basic(call: &Call<'_>, value: Option<&str>) -> Reply {
    let mut update = UpdateUser {
        user: call.read_local(false, |state| Ok(state.my_name().to_owned())).await?,
        ..UpdateUser::default()
    };
    match (call.segment("field"), value) {
        (DISPLAY_NAME, name) => update.display_name = name.map_or(Patch::Remove, |name| Patch::Set(name.to_owned())),
        (_, None) => update.avatar = Since(Patch::Remove),
        (_, Some(uri)) => match ids::parse_media_uri(uri, call.server_name) {
            Some(file) if call.read(true, move |state| Ok(state.may_read_file(file)?)).await? => {
                update.avatar = Since(Patch::Set(file.to_string()));
            }
            _ => {
                if !call.has_version(MEDIA).await? {
                    return Err(Error::invalid(
                        "an avatar must be the `mxc://` URI of an upload to this server",
                    ));
                }
                return change(call, update.user, SetAvatarUri { uri: uri.to_owned() }.into()).await;
            }
        },
    }
    change(call, update.user.clone(), update.into()).await
}

async fn change(call: &Call<'_>, user: String, command: Command) -> Reply {
    let position = call.write_any(call.context()?, command).await?.position;
    let deadline = call.context()?.deadline;
    call.service
        .wait_for_steps(HasSteps::Profile(user), position, deadline)
        .await;
    reply_empty()
}

pub(super) async fn search(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        search_term: String,
        limit: Option<u32>,
    }
    let Body { search_term, limit } = call.json()?;
    let (me, position) = call.read(false, |state| Ok((state.me(), state.position))).await?;
    let term = ids::local_part('@', &search_term, call.server_name).unwrap_or(search_term.trim_start_matches('@'));
    let query = NameQuery::parse(&term.chars().take(TERM_CHARS_MAX).collect::<String>());
    let limit = limit.unwrap_or(RESULTS_DEFAULT).clamp(1, RESULTS_MAX);
    let search = move |index: &NameIndex| GetSuggestedUsers::new(index.best_first(&query, None), limit);
    let (read, deadline) = (NameRead::Search(NameList::Users, me), call.context()?.deadline);
    let suggested = call
        .service
        .search_names(call, read, position, deadline, search)
        .await?;
    let page = call.query(call.context()?, Level::Local, || suggested.clone()).await?;
    let results = call.read_local(true, |state| {
        let mut results = Vec::new();
        for user in &page.items {
            let id = state.user_id(user.id)?;
            let mut result = json!({ "user_id": id, "display_name": user.display_name });
            if let Some(uri) = state.profile(&id)?.and_then(|it| it.fields.get(AVATAR).cloned()) {
                result[AVATAR] = uri;
            }
            results.push(result);
        }
        Ok(results)
    });
    reply(json!({ "results": results.await?, "limited": page.next.is_some() }))
}
