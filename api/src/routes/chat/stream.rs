//! The route that streams a room as Server-Sent Events. A client can resume the stream on any node, from any position.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::response::Response;
use http::HeaderValue;
use quorate_client::wire;
use quorate_service::replica::Level;
use quorate_state_machine::planted::{Bug, is_planted};
use quorate_state_machine::{GetChanges, GetPosition, GetRoom, Position, RoomChanges, RoomCursor, RoomId, Seq};

use crate::http::header_names::{LAST_EVENT_ID, X_LEVEL};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::{Call, ReadIntent};
use crate::http::{credentials, headers};
use crate::routes::Table;
use crate::streams::feed::{FIRST_ITEMS, Feed};

pub(super) fn routes(table: Table) -> Table {
    table.section("Streams").add(
        Operation::new(wire::STREAM_ROOM, "Follow a room")
            .description(
                "The response is a stream of Server-Sent Events. With `after`, the stream starts with the messages \
                 after that seq. With `Last-Event-ID`, it resumes after that event, on any node. With neither, it \
                 delivers only new events. With `after` or `Last-Event-ID`, the stream also opens while the cluster \
                 has no leader, unless the policy has `require_leader`.",
            )
            .query(&[super::messages::AFTER])
            .header(LAST_EVENT_ID)
            .events(),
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

    // `Last-Event-ID` overrides `after`, because a reconnecting browser sends it together with the original URL.
    let cursor = match (resumed, after) {
        (Some(position), _) => {
            // Wait until this node has applied the client's position, because it may lag behind the node that returned
            // that position.
            intent.wait_for(position);
            RoomCursor::After(position)
        }
        (None, Some(seq)) => RoomCursor::AfterSeq(seq),
        (None, None) => RoomCursor::Now,
    };
    let permit = call.begin_stream().await?;
    let (
        FirstPage {
            room_id,
            mut page,
            position,
        },
        level,
    ) = first_page(&call, intent, &room, cursor).await?;
    if is_planted(Bug::StreamResumeOffByOne)
        && resumed.is_some()
        && let Some(first) = &mut page
    {
        first.items.drain(..first.items.len().min(1));
    }

    let body = Feed {
        app: Arc::clone(&call.app),
        room,
        caller,
        origin: call.app.audit.origin(&call, false),
        // No per-caller limit applies to a service account, because it opens streams for many users. With such a limit,
        // its slow streams would delay its other streams.
        rate_key: credentials::ordinary_caller(&call.app, &call.parts.headers).await,
        room_id,
        cursor,
        opened: position,
        permit,
    }
    .start(page);
    Ok(reply::events(body)
        .with(X_LEVEL, HeaderValue::from_static(level))
        .with_position(position))
}

/// How long a resumed stream waits for a leader, if this node knows none, before it falls back to the local state.
const LEADER_TIMEOUT: Duration = Duration::from_secs(1);

struct FirstPage {
    room_id: RoomId,
    /// The first page of the room's changes. `None` if the page is large. The stream then reads it later, once it has a
    /// permit for large reads.
    page: Option<RoomChanges>,
    position: Position,
}

/// The level of a read, as reported in the response header.
type LevelName = &'static str;

/// Reads the first page of a stream.
///
/// A browser's `EventSource` stops reconnecting after a single 503. So if the reader gave a starting point and a
/// linearizable read is not possible, this falls back to the local state. The stream still neither repeats nor skips
/// events.
async fn first_page(
    call: &Call,
    intent: ReadIntent,
    room: &str,
    cursor: RoomCursor,
) -> Result<(FirstPage, LevelName), Problem> {
    let is_local = intent.options.level == Level::Local;
    let mut fresh = intent.clone();
    if cursor != RoomCursor::Now && !is_local && call.app.replica.status().leader.is_none() {
        fresh.options.deadline = fresh.options.deadline.min(Instant::now() + LEADER_TIMEOUT);
    }
    match changes(call, fresh, room, cursor).await {
        Ok(opened) => Ok((opened, if is_local { "local" } else { "linearizable" })),
        Err(problem) if problem.is_not_fresh() && cursor != RoomCursor::Now && !is_local => {
            // A refusal from the local state may be out of date, so return the original error instead.
            Ok((read_locally(call, intent, room, cursor).await.ok_or(problem)?, "local"))
        }
        Err(problem) => Err(problem),
    }
}

/// Reads the first page from the local state. Returns `None` if that state has not reached the reader's starting point,
/// or denies the reader access.
async fn read_locally(call: &Call, mut intent: ReadIntent, name: &str, cursor: RoomCursor) -> Option<FirstPage> {
    intent.options.level = Level::Local;
    if let RoomCursor::AfterSeq(seq) = cursor {
        // A read can wait for a position but not for a seq, so check that the room has reached the seq.
        let asked = GetRoom { room: name.to_owned() };
        let read = call.read(intent.clone(), asked).await.ok()?;
        if read.answer.last_seq < seq {
            return None;
        }
    }
    changes(call, intent, name, cursor).await.ok()
}

async fn changes(call: &Call, mut intent: ReadIntent, room: &str, after: RoomCursor) -> Result<FirstPage, Problem> {
    if after != RoomCursor::Now {
        // Wait for a fresh state first, and only then call `pace`, which spreads reads out over time. All streams that
        // wait for a fresh state wake up at the same moment, and would otherwise read their events all at once.
        call.read(intent.clone(), GetPosition).await?;
        intent.options.level = Level::Present;
        call.app.long_work.pace().await;
    }
    let asked = |after| GetChanges {
        room: room.to_owned(),
        after,
        limit: FIRST_ITEMS,
    };
    let (read, has_page) = match call.read_small(&intent, asked(after)).await? {
        Some(read) => (read, true),
        None => (
            call.read(intent, asked(RoomCursor::Now)).await?,
            after == RoomCursor::Now,
        ),
    };
    Ok(FirstPage {
        room_id: read.answer.room,
        page: has_page.then_some(read.answer),
        position: read.position,
    })
}
