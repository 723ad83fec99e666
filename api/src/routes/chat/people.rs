//! Routes for direct rooms, blocked users, and the caller's own room settings.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::engine::apply::DirectRoom;
use quorate_state_machine::{BlockUser, Code, ListBlocked, MuteRoom, OpenDirect};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::render::views;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    const BLOCKED: &str = "/v1/me/blocked/{user}";
    table
        .section("People")
        .add(
            Operation::put("/v1/direct/{user}", "openDirect", "Open the direct room with a user")
                .description("Creates the room and returns 201 if it does not exist yet.")
                .entity::<wire::Room>()
                .created::<wire::Room>()
                .errors(&[Code::Forbidden, Code::Conflict, Code::Invalid])
                .also_in_transactions(),
            direct,
        )
        .add(
            Operation::put(BLOCKED, "block", "Block a user")
                .description(
                    "A blocked user cannot send the caller direct messages, invitations or mentions. They can change \
                     nothing in their direct rooms, and do not see the caller's presence.",
                )
                .errors(&[Code::Conflict])
                .no_content()
                .also_in_transactions(),
            block,
        )
        .add(
            Operation::delete(BLOCKED, "unblock", "Unblock a user")
                .errors(&[Code::Conflict])
                .no_content()
                .also_in_transactions(),
            unblock,
        )
        .add(
            Operation::read(
                "/v1/me/blocked",
                "listBlocked",
                "List the users that the caller has blocked",
            )
            .responds::<wire::BlockedList>(200),
            blocked,
        )
        .add(
            Operation::put(
                "/v1/rooms/{room}/settings",
                "putRoomSettings",
                "Change the caller's settings for a room",
            )
            .json::<wire::RoomSettings>()
            .errors(&[Code::Conflict])
            .no_content()
            .also_in_transactions(),
            settings,
        )
}

pub(super) async fn direct(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let user = call.name("user")?;
    let committed = call.write(intent, OpenDirect { user }).await?;
    let DirectRoom { room, created } = committed.result.clone();
    let rev = room.rev.0;
    let response = match created {
        true => {
            let location = format!("/v1/rooms/{}", crate::http::percent::encode(&room.room));
            reply::object(StatusCode::CREATED, views::room(room)).with_location(&location)
        }
        false => reply::object(StatusCode::OK, views::room(room)),
    };
    Ok(response.with_etag(rev).with_commit(&committed))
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
    let committed = call.write(intent, BlockUser { user, blocked }).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

pub(super) async fn blocked(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, ListBlocked).await?;
    let shown = |(user, at_ms)| wire::Blocked {
        user,
        at: format_ms(at_ms),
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
    let committed = call.write(intent, MuteRoom { room, muted }).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}
