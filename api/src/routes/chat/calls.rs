//! Routes that start, join and leave voice and video calls, and name their STUN and TURN servers.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::chat::calls::{self, CheckParticipant, GetCall, JoinCall, LeaveCall, StartCall};
use quorate_state_machine::{Code, names};
use serde_json::json;

use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

const ROOM: Parameter = Parameter::required(
    "room",
    || json!({"type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-name"}),
    "The room whose call you have joined.",
);

pub(super) fn routes(table: Table) -> Table {
    let unkeyed = |operation: Operation| operation.without_idempotency_key().errors(&[Code::Conflict]);
    table
        .section("Calls")
        .add(
            unkeyed(Operation::new(wire::START_CALL, "Start a call")).description(
                "If a call is already running in the room, you join that call instead. Safe to repeat with the \
                 same `peer`.",
            ),
            start,
        )
        .add(
            Operation::new(wire::GET_CALL, "Show a running call").errors(&[Code::Conflict]),
            get,
        )
        .add(
            unkeyed(Operation::new(wire::JOIN_CALL, "Join a call")).description(
                "If you are already in the call on another device, the call moves to this device. Safe to repeat.",
            ),
            |call| join(call, false),
        )
        .add(
            unkeyed(Operation::new(wire::RENEW_CALL, "Stay in a call")).description(
                "Repeat this request every 15 s. A participant who does not send it for 60 s is removed from \
                 the call.",
            ),
            |call| join(call, true),
        )
        .add(
            unkeyed(Operation::new(wire::LEAVE_CALL, "Leave a call")).description("Safe to repeat."),
            async |call: Call| {
                let peer = peer(&call)?;
                leave(call, Some(peer)).await
            },
        )
        .add(
            unkeyed(Operation::new(wire::DECLINE_CALL, "Decline a call"))
                .description("Stops the ringing on all of your devices. Safe to repeat."),
            |call| leave(call, None),
        )
        .add(
            Operation::new(wire::GET_ICE_SERVERS, "Show the STUN and TURN servers")
                .description("For participants of the room's call. The TURN credentials are valid for 10 minutes.")
                .query(&[ROOM])
                .errors(&[Code::NotFound, Code::NotAMember, Code::Banned]),
            ice,
        )
}

async fn start(call: Call) -> Result<Response, Problem> {
    let wire::NewCall { peer, video, .. } = call.json()?;
    calls::check_peer(&peer).map_err(Problem::refused)?;
    let (intent, room) = (call.write_intent()?, call.name("room")?);
    let committed = call.write(intent, StartCall::new(room.clone(), peer, video)).await?;
    Ok(render(room, &committed.result)?.with_commit(&committed))
}

async fn get(call: Call) -> Result<Response, Problem> {
    let (intent, room) = (call.read_intent(&call.params()?)?, call.name("room")?);
    let question = GetCall::new(room.clone(), call.seq("seq")?, call.app.replica.status().elapsed_ms);
    let read = call.read(intent, question).await?;
    Ok(render(room, &read.answer)?.with_position(read.position))
}

async fn join(call: Call, is_renewal: bool) -> Result<Response, Problem> {
    let peer = peer(&call)?;
    let (intent, room) = (call.write_intent()?, call.name("room")?);
    let command = JoinCall::new(room.clone(), call.seq("seq")?, peer, is_renewal);
    let committed = call.write(intent, command).await?;
    Ok(render(room, &committed.result)?.with_commit(&committed))
}

async fn leave(call: Call, peer: Option<String>) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let command = LeaveCall::new(call.name("room")?, call.seq("seq")?, peer);
    call.write_no_content(intent, command).await
}

async fn ice(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let room = params.get(ROOM.name).unwrap_or_default();
    names::check("room", room).map_err(Problem::refused)?;
    let question = CheckParticipant::new(room.to_owned());
    let read = call.read(call.read_intent(&params)?, question).await?;
    let ice = call.app.settings().turn.ice(read.answer, call.app.replica.now());
    Ok(reply::json(StatusCode::OK, &ice)?.with_position(read.position))
}

fn peer(call: &Call) -> Result<String, Problem> {
    let wire::CallPeer { peer, .. } = call.json()?;
    calls::check_peer(&peer).map_err(Problem::refused)?;
    Ok(peer)
}

fn render(room: String, call: &calls::Call) -> Result<Response, Problem> {
    let participant =
        |it: &calls::Participant| wire::CallParticipant::new(it.user.clone(), it.user_id.0, it.peer.clone());
    let mut shown = wire::Call::default();
    (shown.room, shown.seq, shown.video, shown.ring_ms) = (room, call.seq.0, call.video, call.ring_ms);
    shown.participants = call.participants.iter().map(participant).collect();
    reply::json(StatusCode::OK, &shown)
}
