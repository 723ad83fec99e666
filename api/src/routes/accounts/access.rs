//! Routes that list and end what acts in a user's name, and what leads into a room.

use std::time::Instant;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::replica::Level;
use quorate_state_machine::review::room::{AllowLogins, EndRoomAccess, ListRoomAccess};
use quorate_state_machine::review::user::{ENDED_MAX, EndAccess, ListAccess, Scope, Whose};
use quorate_state_machine::review::{Access, AccessId, AccessKind};
use quorate_state_machine::{Caller, Code, Position, TypedQuery};

use crate::http::cursor::{self, List};
use crate::http::headers;
use crate::http::operation::Operation;
use crate::http::params::Params;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::{Call, WriteIntent};
use crate::render::time::format_ms;
use crate::routes::{Table, with_next_link};

const OF_USER: List = List('A');
const OF_ROOM: List = List('R');
const ENTRY: &str = "The entry's `id`.";

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Access")
        .add(
            Operation::new(wire::LIST_ACCESS, "List what acts in a user's name")
                .description(
                    "For the user, admins and root. A page may be short or empty, so go on while it has a \
                     `next_cursor`.",
                )
                .errors(&[Code::Conflict])
                .list(),
            list,
        )
        .add(
            Operation::new(wire::END_ACCESS, "End one thing that acts in a user's name")
                .description(
                    "Ending a key also ends what the key has made. For a way to sign in or a Matrix device, you may \
                     have to prove your identity first, with `POST /v1/me/confirmation`.",
                )
                .segment::<String>("entry", ENTRY)
                .errors(&[Code::Conflict]),
            end,
        )
        .add(
            Operation::new(wire::END_ALL_ACCESS, "End all that acts in a user's name")
                .description(
                    "Keeps the session of the request, the entries with `is_sign_in`, and checks and bridges. You may \
                     have to prove your identity first, with `POST /v1/me/confirmation`. Repeat it while the answer has \
                     `more`.",
                )
                .unconditional()
                .errors(&[Code::Conflict]),
            end_all,
        )
        .add(
            Operation::new(wire::LIST_ROOM_ACCESS, "List what leads into a room")
                .description("For the room's owners, admins and root.")
                .errors(&[Code::Conflict])
                .list(),
            list_of_room,
        )
        .add(
            Operation::new(wire::END_ROOM_ACCESS, "End one thing that leads into a room")
                .description("The members stay. An invite link loses only this room.")
                .segment::<String>("entry", ENTRY)
                .errors(&[Code::Conflict]),
            end_of_room,
        )
        .add(
            Operation::new(wire::ALLOW_ROOM_ACCESS, "Let logins give a room again")
                .description("People get the room at their next sign-in.")
                .segment::<String>("entry", "Must be `login`. No other entry can come back.")
                .errors(&[Code::Conflict]),
            allow,
        )
}

async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, OF_USER)?;
    let (intent, user) = (call.read_intent(&params)?, Whose::Name(call.name("user")?));
    let read = call.read(intent, ListAccess { user, after, limit }).await?;
    let mut list = wire::AccessList::default();
    list.next_cursor = next_cursor(OF_USER, read.answer.page.next);
    list.access = read.answer.page.items.into_iter().map(render).collect();
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

async fn end(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (user, scope) = (call.name("user")?, Scope::One(entry(&call)?));
    call.write_no_content(intent, EndAccess { user, scope }).await
}

async fn end_all(call: Call) -> Result<Response, Problem> {
    let (answer, position) = end_everything(&call, &call.name("user")?, pause_time(&call)?).await?;
    Ok(reply::json(StatusCode::OK, &answer)?.with_position(position))
}

/// Returns when a request with many steps takes no further one, so that it answers before its client gives up.
pub(super) fn pause_time(call: &Call) -> Result<Instant, Problem> {
    Ok(Instant::now() + call.timeout()? / 3)
}

/// All access has ended when this returns. It may leave rows for another call, once it has ended some after `pause`.
pub(super) async fn end_everything(
    call: &Call,
    user: &str,
    pause: Instant,
) -> Result<(wire::EndedAccess, Position), Problem> {
    let end = |scope| EndAccess {
        user: user.to_owned(),
        scope,
    };
    let (mut after, mut answer) = (None, wire::EndedAccess::default());
    loop {
        let (user, limit) = (Whose::Name(user.to_owned()), ENDED_MAX);
        let page = ask(call, ListAccess { user, after, limit }).await?.page;
        let is_ended = |entry: &&Access| entry.can_end() && !entry.is_current && !entry.id.kind.is_sign_in();
        let ids: Vec<AccessId> = page.items.iter().filter(is_ended).map(|entry| entry.id).collect();
        if !ids.is_empty() {
            answer.ended += ids.len() as u64;
            call.write(step(call)?, end(Scope::Listed(ids))).await?;
        }
        after = page.next;
        // Each key must end by itself first, because only that ends what it has made for others.
        answer.more = after.is_some_and(|id| id.kind > AccessKind::Key) && answer.ended > 0 && Instant::now() >= pause;
        if after.is_none() || answer.more {
            return Ok((answer, call.write(step(call)?, end(Scope::Rest)).await?.position));
        }
    }
}

async fn list_of_room(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, OF_ROOM)?;
    let intent = call.read_intent(&params)?;
    let question = ListRoomAccess {
        room: call.name("room")?,
        issued: call.app.settings().issuers.rooms(),
        after,
        limit,
    };
    let read = call.read(intent, question).await?;
    let mut list = wire::RoomAccessList::default();
    list.readers_of_all_rooms = read.answer.readers_of_all_rooms as u64;
    list.next_cursor = next_cursor(OF_ROOM, read.answer.page.next);
    list.access = read.answer.page.items.into_iter().map(render).collect();
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

async fn end_of_room(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (room, id) = (call.name("room")?, entry(&call)?);
    call.write_no_content(intent, EndRoomAccess { room, id }).await
}

async fn allow(call: Call) -> Result<Response, Problem> {
    let (intent, room) = (call.write_intent()?, call.name("room")?);
    if call.text("entry")? != "login" {
        return Err(Problem::bad_request("only the entry `login` can be allowed again"));
    }
    call.write_no_content(intent, AllowLogins { room }).await
}

// ---- Helpers ----

fn entry(call: &Call) -> Result<AccessId, Problem> {
    let id = AccessId::parse(&call.text("entry")?);
    id.ok_or_else(|| Problem::bad_request("the entry must be an `id` from the list, such as `hook-12`"))
}

/// Returns the intent for one of a request's several writes. No condition could hold for all of them.
pub(super) fn step(call: &Call) -> Result<WriteIntent, Problem> {
    headers::no_conditions(&call.parts.headers)?;
    call.write_intent()
}

/// Reads as the caller between the writes of a request.
pub(super) async fn ask<Q: TypedQuery>(call: &Call, question: Q) -> Result<Q::Answer, Problem> {
    ask_as(call, step(call)?.caller()?, question).await
}

pub(super) async fn ask_as<Q: TypedQuery>(call: &Call, caller: Caller, question: Q) -> Result<Q::Answer, Problem> {
    let (path, deadline) = (call.path_and_query(), step(call)?.deadline());
    let answer = call.app.query(path, &caller, question, Level::Linearizable, deadline);
    answer.await?.map_err(Problem::refused)
}

pub(super) fn page_params(params: &Params, list: List) -> Result<(Option<AccessId>, u32), Problem> {
    let (after, limit) = crate::routes::page_params(params, list)?;
    let after = after.map(|text| AccessId::parse(&text).ok_or_else(cursor::bad));
    Ok((after.transpose()?, limit))
}

pub(super) fn next_cursor(list: List, next: Option<AccessId>) -> Option<String> {
    next.map(|id| cursor::encode(list, &id.to_string()))
}

pub(super) fn render(entry: Access) -> wire::Access {
    let mut shown = wire::Access::default();
    (shown.id, shown.kind) = (entry.id.to_string(), entry.id.kind.name().to_owned());
    (shown.can_end, shown.is_sign_in) = (entry.can_end(), entry.id.kind.is_sign_in());
    (shown.state, shown.current) = (entry.state.name().to_owned(), entry.is_current);
    (shown.name, shown.room, shown.by) = (entry.name, entry.room, entry.user);
    (shown.source.kind, shown.source.name) = (entry.source.kind.to_owned(), entry.source.name);
    shown.source.id = entry.source.id.map(|id| id.to_string());
    (shown.created_at, shown.used_at) = (entry.created_at_ms.map(format_ms), entry.used_at_ms.map(format_ms));
    shown
}
