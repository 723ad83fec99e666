//! The stream of a room: Server-Sent Events, resumed on any node from any position.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::response::Response;
use http::HeaderValue;
use quorate_client::wire;
use quorate_state_machine::planted::{Bug, is_planted};
use quorate_state_machine::{GetChanges, GetRoom, Position, RoomChanges, RoomCursor, Seq};

use super::Table;
use crate::feed::{FIRST_ITEMS, Feed};
use crate::header_names::{LAST_EVENT_ID, X_LEVEL};
use crate::headers;
use crate::operation::Operation;
use crate::places::Class;
use crate::problem::Problem;
use crate::replica::Level;
use crate::reply::{self, With};
use crate::request::{Call, ReadIntent};

pub(super) fn routes(table: Table) -> Table {
    table.section("Streams").add(
        Operation::read("/v1/rooms/{room}/stream", "streamRoom", "Follow a room")
            .about(
                "Server-Sent Events. With `after` the messages behind that seq come first; with `Last-Event-ID` the \
                 stream goes on behind that event, on any node; with neither it begins now. A stream that says where it \
                 begins needs no leader.",
            )
            .query(&[super::messages::AFTER])
            .header(LAST_EVENT_ID)
            .events::<wire::events::RoomEvents>(),
        open,
    )
}

pub(super) async fn open(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let after = params.seq("after")?.map(Seq);
    let resumed = headers::position(&call.parts.headers, &LAST_EVENT_ID)?;
    let mut intent = call.read_intent(&params)?;
    let room = call.name("room")?;
    let caller = intent.caller()?;

    // A browser sends `Last-Event-ID` with the URL it began with, so it wins over `after`.
    let cursor = match (resumed, after) {
        (Some(position), _) => {
            // This node may be behind the one that gave it.
            intent.wait_for(position);
            RoomCursor::After(position)
        }
        (None, Some(seq)) => RoomCursor::AfterSeq(seq),
        (None, None) => RoomCursor::Now,
    };
    let place = call.app.places.take(Class::Stream)?;
    let Opened {
        page: mut first,
        position,
        level,
    } = first_page(&call, intent, &room, cursor).await?;
    if is_planted(Bug::StreamResumeOffByOne) && resumed.is_some() {
        first.items.drain(..first.items.len().min(1));
    }

    // What a bookmark promises is that all before it was delivered. Behind `after` that is so only
    // once the replay is through.
    let start = match cursor {
        RoomCursor::After(position) => Some(position),
        RoomCursor::Now => Some(first.next),
        RoomCursor::AfterSeq(_) => None,
    };
    let body = Feed {
        app: Arc::clone(&call.app),
        room,
        caller,
        origin: call.origin(false),
        start,
        place,
    }
    .start(first);
    Ok(reply::events(body)
        .with(X_LEVEL, HeaderValue::from_static(level))
        .with_position(position))
}

/// How long a stream that can go on without a leader waits for one, if the node knows none.
const LEADER_WITHIN: Duration = Duration::from_secs(1);

struct Opened {
    page: RoomChanges,
    position: Position,
    /// As the answer's header says it.
    level: &'static str,
}

/// A browser's `EventSource` gives up for good after one 503. So a reader who says where he is goes on with this
/// node's own state if no fresh one is to be had: never from before his place, and without a gap.
async fn first_page(call: &Call, intent: ReadIntent, room: &str, cursor: RoomCursor) -> Result<Opened, Problem> {
    let is_local = intent.options.level == Level::Local;
    let mut fresh = intent.clone();
    if cursor != RoomCursor::Now && !is_local && call.app.replica.status().leader.is_none() {
        fresh.options.deadline = fresh.options.deadline.min(Instant::now() + LEADER_WITHIN);
    }
    match changes(call, fresh, room, cursor).await {
        Ok((page, position)) => Ok(Opened {
            page,
            position,
            level: if is_local { "local" } else { "linearizable" },
        }),
        Err(problem) if problem.is_not_fresh() && cursor != RoomCursor::Now && !is_local => {
            // What this node refuses by itself may be out of date: the caller hears that it cannot tell.
            go_on_alone(call, intent, room, cursor).await.ok_or(problem)
        }
        Err(problem) => Err(problem),
    }
}

/// From this node's own state; none if that does not reach to the reader's place, or does not admit him.
async fn go_on_alone(call: &Call, mut intent: ReadIntent, name: &str, cursor: RoomCursor) -> Option<Opened> {
    intent.options.level = Level::Local;
    if let RoomCursor::AfterSeq(seq) = cursor {
        // A position is waited for, but of a seq only the room says whether it is there.
        let asked = GetRoom { room: name.to_owned() };
        let read = call.read(intent.clone(), asked).await.ok()?;
        if read.answer.last_seq < seq {
            return None;
        }
    }
    let (page, position) = changes(call, intent, name, cursor).await.ok()?;
    Some(Opened {
        page,
        position,
        level: "local",
    })
}

async fn changes(
    call: &Call,
    intent: ReadIntent,
    room: &str,
    after: RoomCursor,
) -> Result<(RoomChanges, Position), Problem> {
    let asked = GetChanges {
        room: room.to_owned(),
        after,
        limit: FIRST_ITEMS,
    };
    let read = call.read(intent, asked).await?;
    Ok((read.answer, read.position))
}
