//! Aliases, and the directory of published rooms.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use http::StatusCode;
use quorate_state_machine::matrix::{PublicRoom, PublishRoom, PutAlias, ids};
use quorate_state_machine::{Code, RoomId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;

/// The maximum number of rooms in a page of the directory.
const ROOMS_MAX: usize = 100;

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Visibility {
    Public,
    Private,
}

/// Returns the part of an alias between `#` and the server name.
fn local_alias<'a>(call: &Call<'_>, alias: &'a str) -> Result<&'a str, Error> {
    if !alias.starts_with('#') || !alias.contains(':') {
        return Err(Error::invalid("an alias has the form `#name:server`"));
    }
    let foreign = || Error::not_found("the alias belongs to another server, and this one does not federate");
    ids::local_part('#', alias, call.server_name).ok_or_else(foreign)
}

async fn resolve(call: &Call<'_>, id: &str) -> Result<RoomId, Error> {
    let alias = local_alias(call, id)?;
    call.ask_services_for(id).await?;
    call.read_public(false, |state| state.resolve_alias(alias)).await
}

pub(super) async fn room_or_alias_in_path(call: &Call<'_>) -> Result<RoomId, Error> {
    call.context()?;
    match call.segment("room") {
        alias if alias.starts_with('#') => resolve(call, alias).await,
        _ => call.room_in_path(),
    }
}

pub(super) async fn resolve_alias(call: &Call<'_>) -> Reply {
    let room = resolve(call, call.segment("alias")).await?;
    reply(json!({ "room_id": call.room_id(room), "servers": [call.server_name] }))
}

pub(super) async fn put_alias(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        room_id: String,
    }
    let (alias, room) = (
        local_alias(call, call.segment("alias"))?,
        call.parse_room(&call.json::<Body>()?.room_id)?,
    );
    call.check_not_reserved(call.segment("alias")).await?;
    let written = call.write(PutAlias::new(alias.to_owned(), Some(room))).await;
    written.map_err(|error| error.on(Code::AlreadyExists, StatusCode::CONFLICT, "M_UNKNOWN"))?;
    reply_empty()
}

pub(super) async fn delete_alias(call: &Call<'_>) -> Reply {
    call.check_not_reserved(call.segment("alias")).await?;
    call.write(PutAlias::new(
        local_alias(call, call.segment("alias"))?.to_owned(),
        None,
    ))
    .await?;
    reply_empty()
}

pub(super) async fn aliases(call: &Call<'_>) -> Reply {
    let room = call.room_in_path()?;
    let aliases = call
        .read(false, |state| match state.room(room)? {
            open if open.is_world_readable() => Ok(open.aliases()?),
            _ => Ok(state.joined_room(room)?.aliases()?),
        })
        .await?;
    reply(json!({ "aliases": aliases.iter().map(|alias| format!("#{alias}:{}", call.server_name)).collect::<Value>() }))
}

pub(super) async fn visibility(call: &Call<'_>) -> Reply {
    let room = call.room_in_path()?;
    let is_published = call.read_public(false, |state| Ok(state.is_published(room)?)).await?;
    reply(json!({ "visibility": if is_published { Visibility::Public } else { Visibility::Private } }))
}

pub(super) async fn put_visibility(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        visibility: Option<Visibility>,
    }
    let is_published = call.json::<Body>()?.visibility != Some(Visibility::Private);
    call.write(PublishRoom::new(call.room_in_path()?, is_published)).await?;
    reply_empty()
}

#[derive(Deserialize)]
struct Search {
    limit: Option<usize>,
    since: Option<String>,
    filter: Option<SearchFilter>,
    include_all_networks: Option<bool>,
    third_party_instance_id: Option<String>,
}

#[derive(Default, Deserialize)]
struct SearchFilter {
    generic_search_term: Option<String>,
    room_types: Option<Vec<Option<String>>>,
}

/// Describes a room to a user who need not be in it. `fields` is the result of `Snapshot::describe`.
pub(super) fn entry(call: &Call<'_>, room: &PublicRoom, mut fields: BTreeMap<&str, String>) -> Value {
    let guest_can_join = fields.remove("guest_access").is_some_and(|access| access == "can_join");
    let mut entry = json!(fields);
    (entry["room_id"], entry["num_joined_members"]) = (call.room_id(room.room).into(), room.members.into());
    (entry["world_readable"], entry["guest_can_join"]) = (room.is_world_readable.into(), guest_can_join.into());
    entry
}

/// Lists the published rooms, the largest first. A token is an offset into that list.
pub(super) async fn public_rooms(call: &Call<'_>) -> Reply {
    if call.param("server").is_some_and(|server| server != call.server_name) {
        return Err(Error::invalid(
            "this server does not federate, so it lists only its own rooms",
        ));
    }
    call.require_token_unless(|rights| rights.public_rooms).await?;
    if call.parts.method == http::Method::POST {
        call.context()?;
    }
    let search: Search = call.json()?;
    let (instance, wants_all) = (
        search.third_party_instance_id,
        search.include_all_networks == Some(true),
    );
    if wants_all && instance.is_some() {
        return Err(Error::invalid("ask either for all networks or for one"));
    }
    let limit = search
        .limit
        .or(call.parsed("limit")?)
        .filter(|limit| *limit > 0)
        .unwrap_or(ROOMS_MAX)
        .min(ROOMS_MAX);
    let since = search
        .since
        .as_deref()
        .or(call.param("since"))
        .map(|token| token.trim_start_matches('p').parse::<usize>())
        .transpose();
    let offset = since.map_err(|_| Error::invalid("`since` is malformed"))?.unwrap_or(0);
    let SearchFilter {
        generic_search_term,
        room_types,
    } = search.filter.unwrap_or_default();
    let term = generic_search_term.unwrap_or_default().to_lowercase();
    let read = call.read_public(true, |state| {
        let mut rooms = match instance.as_deref() {
            None if wants_all => [state.public_rooms()?, state.bridged_rooms(None)?].concat(),
            None => state.public_rooms()?,
            instance => state.bridged_rooms(instance)?,
        };
        rooms.sort_by_key(|room| (Reverse(room.members), room.room));
        rooms.dedup();
        let (mut skipped, mut chunk) = (0, Vec::new());
        for room in &rooms {
            let fields = state.describe(room)?;
            let mut texts = ["name", "topic", "canonical_alias"]
                .into_iter()
                .filter_map(|name| fields.get(name));
            let has_term = term.is_empty() || texts.any(|text| text.to_lowercase().contains(&term));
            if !has_term
                || room_types
                    .as_ref()
                    .is_some_and(|types| !types.contains(&fields.get("room_type").cloned()))
            {
                continue;
            }
            if skipped < offset {
                skipped += 1;
                continue;
            }
            if chunk.len() == limit {
                return Ok((chunk, true, rooms.len()));
            }
            chunk.push(entry(call, room, fields));
        }
        Ok((chunk, false, rooms.len()))
    });
    let (chunk, has_more, total) = read.await?;
    let mut body = json!({ "chunk": chunk, "total_room_count_estimate": total });
    // Some clients would send a token of only digits back as a number.
    if has_more {
        body["next_batch"] = format!("p{}", offset + limit).into();
    }
    if offset > 0 {
        body["prev_batch"] = format!("p{}", offset.saturating_sub(limit)).into();
    }
    reply(body)
}
