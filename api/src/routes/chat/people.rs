//! Routes for direct rooms, blocked users, and the caller's own room settings.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::dispatch::Committed;
use quorate_state_machine::accounts::blocks::ListBlocks;
use quorate_state_machine::chat::direct::group_chats::OpenGroupChat;
use quorate_state_machine::chat::direct::notes::OpenNotes;
use quorate_state_machine::engine::apply::DirectRoom;
use quorate_state_machine::{BlockUser, Code, MuteRoom, OpenDirect};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::render::views;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .section("People")
        .add(
            Operation::new(wire::OPEN_DIRECT, "Open the direct room with a user")
                .description("Creates the room and returns 201 if it does not exist yet.")
                .entity()
                .created()
                .errors(&[Code::Forbidden, Code::Conflict, Code::Invalid])
                .also_in_transactions(),
            direct,
        )
        .add(
            Operation::new(wire::OPEN_GROUP_CHAT, "Open the direct chat with several users")
                .description(
                    "The same people always get the same room. Returns 201 if it is new. With one other user, it is \
                     the direct room with that user. With more, it has `group_chat: true`. Needs cluster version 7.",
                )
                .entity()
                .created()
                .errors(&[Code::Forbidden, Code::NotFound, Code::Conflict, Code::Invalid]),
            group_chat,
        )
        .add(
            Operation::new(wire::OPEN_NOTES, "Open the caller's notes")
                .description(
                    "The notes are a private room whose only member is the caller. Returns 201 if the room is new.",
                )
                .entity()
                .created()
                .errors(&[Code::Conflict]),
            notes,
        )
        .add(
            Operation::new(wire::BLOCK, "Block a user")
                .description(
                    "A blocked user cannot mention the caller by name. Unless they are an admin, they also cannot \
                     send the caller direct messages or invitations, or see the caller's presence.",
                )
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            block,
        )
        .add(
            Operation::new(wire::UNBLOCK, "Unblock a user")
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            unblock,
        )
        .add(
            Operation::new(wire::LIST_BLOCKED, "List the users that the caller has blocked"),
            blocked,
        )
        .add(
            Operation::new(wire::PUT_ROOM_SETTINGS, "Change the caller's settings for a room")
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            settings,
        )
}

pub(super) async fn direct(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let user = call.name("user")?;
    Ok(opened(&call.write(intent, OpenDirect { user }).await?))
}

async fn group_chat(call: Call) -> Result<Response, Problem> {
    let wire::DirectUsers { users, .. } = call.json()?;
    let intent = call.write_intent()?;
    Ok(opened(&call.write_checked(intent, OpenGroupChat { users }).await?))
}

async fn notes(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    Ok(opened(&call.write(intent, OpenNotes).await?))
}

fn opened(committed: &Committed<DirectRoom>) -> Response {
    let DirectRoom { room, created } = committed.result.clone();
    let rev = room.rev.0;
    let response = match created {
        true => {
            let location = format!("/v1/rooms/{}", crate::http::percent::encode(&room.room));
            reply::object(StatusCode::CREATED, views::room(room)).with_location(&location)
        }
        false => reply::object(StatusCode::OK, views::room(room)),
    };
    response.with_etag(rev).with_commit(committed)
}

pub(super) async fn block(call: Call) -> Result<Response, Problem> {
    set_blocked(call, true).await
}

pub(super) async fn unblock(call: Call) -> Result<Response, Problem> {
    set_blocked(call, false).await
}

async fn set_blocked(call: Call, blocked: bool) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let user = call.name("user")?;
    call.write_no_content(intent, BlockUser { user, blocked }).await
}

pub(super) async fn blocked(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, ListBlocks).await?;
    let shown = |(user, at_ms, ignored)| wire::Blocked {
        user,
        at: format_ms(at_ms),
        ignored,
    };
    let list = wire::BlockedList {
        blocked: read.answer.into_iter().map(shown).collect(),
    };
    Ok(reply::json(StatusCode::OK, &list)?.with_position(read.position))
}

pub(super) async fn settings(call: Call) -> Result<Response, Problem> {
    let wire::RoomSettings { muted } = call.json()?;
    let intent = call.write_intent()?;
    let room = call.name("room")?;
    call.write_no_content(intent, MuteRoom { room, muted }).await
}
