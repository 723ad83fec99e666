//! Routes for the overview, which lists the caller's rooms, and for the user feed, which carries the events of all
//! those rooms.

use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use http::{HeaderValue, StatusCode};
use quorate_client::wire;
use quorate_client::wire::schema::POSITION_PATTERN;
use quorate_service::admission::response_budget;
use quorate_service::replica::Level;
use quorate_service::sync::hub::{EncodedEvent, Extras, FRAME_BYTES, Reader, bytes_of, recent_with};
use quorate_service::sync::presence::find;
use quorate_state_machine::attributes::has_pair;
use quorate_state_machine::{
    Caller, Code, GetSummaries, GetSummary, ListInvitations, Position, Revision, RoomId, UserId, WhoAmI,
};
use serde_json::json;
use tokio::time::Instant;

use super::moderation::render_invitation;
use super::presence::PRESENCE;
use super::rooms::{attribute, attribute_schema};
use crate::http::cursor::{self, List};
use crate::http::header_names::{LAST_EVENT_ID, X_LEVEL};
use crate::http::json::Object;
use crate::http::operation::{Operation, Parameter, WAIT_MS};
use crate::http::params::{Params, number};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::http::{checks, headers};
use crate::render::views;
use crate::routes::{Table, with_next_link};
use crate::streams::user_feed::subscription::{Batch, Start, Subscription};
use crate::streams::user_feed::{problem, run};

const LIST: List = List('o');

const ROOM: Parameter = Parameter::optional(
    "room",
    || json!({"type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-name"}),
    "Only this room. It cannot be combined with `attribute`.",
);
const ATTRIBUTE: Parameter = Parameter::optional(
    "attribute",
    attribute_schema,
    "`KEY:VALUE`: only rooms whose top-level attribute `KEY` is this string, number or boolean. Invitations are left \
     out. Continue while there is a `next_cursor`, even if a page is not full.",
);
const POSITION: Parameter = Parameter::optional(
    "position",
    || json!({"type": "string", "pattern": POSITION_PATTERN, "format": "quorate-position", "examples": ["1.1.907"]}),
    "Return the events after this position. By default, only new events are returned.",
);
const WITH: Parameter = Parameter::optional(
    "with",
    || json!({"type": "string", "enum": ["deltas", "signals", "deltas,signals"]}),
    "Extra events to deliver. `deltas` adds the text of streaming messages as it is written. `signals` adds the \
     short-lived data that members send with `POST /v1/rooms/{room}/signals`.",
);

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Feed")
        .add(
            Operation::new(
                wire::GET_OVERVIEW,
                "List the caller's rooms, the most recently active first",
            )
            .description(
                "Includes each room's last message. To receive later changes, pass the response's `position` \
                 to `/v1/stream`. All pages have the same `position`.",
            )
            .list()
            .query(&[ROOM, ATTRIBUTE])
            .errors(&[Code::Forbidden, Code::NotFound, Code::NotAMember, Code::Conflict]),
            overview,
        )
        .add(
            Operation::new(wire::STREAM_ALL, "Stream all events for the caller")
                .description(
                    "Server-Sent Events from all the caller's rooms, in one ordered stream. `Last-Event-ID` overrides \
                     `position`.",
                )
                .query(&[POSITION, PRESENCE, WITH])
                .header(LAST_EVENT_ID)
                .errors(&[Code::Forbidden, Code::Conflict])
                .events(),
            stream,
        )
        .add(
            Operation::new(wire::SYNC, "Poll for all events for the caller")
                .description(
                    "Returns the events of `/v1/stream` by long poll. Repeat with the `position` of the response.",
                )
                .query(&[POSITION, WAIT_MS, PRESENCE, WITH])
                .errors(&[Code::Forbidden, Code::Conflict]),
            sync,
        )
}

/// The cursor at which the next page of the overview of a user's rooms begins.
struct OverviewCursor {
    /// The feed position that the first page returned. All later pages return the same position.
    position: Position,
    last: (Revision, RoomId),
}

impl OverviewCursor {
    fn decode(cursor: &str) -> Result<Self, Problem> {
        let text = cursor::decode(LIST, cursor)?;
        let mut parts = text.split('-');
        let mut next = || parts.next().unwrap_or_default();
        let (position, rev, room) = (next().parse().ok(), number(next()), number(next()));
        let (Some(position), Some(rev), Some(room)) = (position, rev, room) else {
            return Err(Problem::bad_request(
                "the cursor is not valid for this list: use the next_cursor of the previous page",
            ));
        };
        let last = (Revision(rev), RoomId(room));
        Ok(Self { position, last })
    }

    fn encode(&self) -> String {
        let (Revision(rev), RoomId(room)) = self.last;
        cursor::encode(LIST, &format!("{}-{rev}-{room}", self.position))
    }
}

pub(super) async fn overview(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let limit = params.limit()?;
    let cursor = params.get("cursor").map(OverviewCursor::decode).transpose()?;
    let intent = call.read_intent(&params)?;
    let pair = attribute(&params)?;
    if let Some(room) = params.get("room") {
        if pair.is_some() {
            return Err(Problem::bad_request("`room` cannot be combined with `attribute`"));
        }
        checks::name("room", room)?;
        let room = room.to_owned();
        let read = call.read(intent, GetSummary { room }).await?;
        let overview = Object::default()
            .field("position", &read.position.to_string())
            .list("rooms", std::iter::once(views::summary(read.answer)));
        return Ok(reply::object(StatusCode::OK, overview).with_position(read.position));
    }

    let is_first = cursor.is_none();
    let who = call.read(intent.clone(), WhoAmI).await?;
    let behind = cursor.as_ref().map(|cursor| cursor.last);
    let reader = Reader {
        caller: &intent.caller()?,
        user: who.answer.id,
        at_least: who.position.revision,
        extras: Extras::default(),
    };
    // Fetch one extra room to find out whether there is another page.
    let found = recent_with(&call.app.hub, &reader, pair, behind, limit as usize + 1).await;
    let (position, mut found) = found.map_err(|error| problem(error, call.path_and_query()))?;
    let position = cursor.map_or(position, |cursor| cursor.position);
    let is_last = found.len() <= limit as usize;
    found.truncate(limit as usize);
    let next = found
        .last()
        .filter(|_| !is_last)
        .map(|last| OverviewCursor { position, last: *last });

    let mut intent = intent;
    intent.options.level = Level::Local;
    // An invited user may not read the room's attributes, so invitations cannot be filtered.
    let invitations = match is_first && pair.is_none() {
        true => call.read(intent.clone(), ListInvitations).await?.answer,
        false => Vec::new(),
    };
    let rooms = found.into_iter().map(|(_, room)| room).collect();
    let mut read = call.read(intent, GetSummaries { rooms }).await?;
    if let Some(pair) = pair {
        let has = |attributes: &str| has_pair(attributes, pair);
        read.answer
            .retain(|summary| summary.room.attributes.as_deref().is_some_and(has));
    }
    let invitations: Vec<_> = invitations.into_iter().map(render_invitation).collect();
    let next_cursor = next.map(|next| next.encode());
    let overview = Object::default()
        .field("position", &position.to_string())
        .list("rooms", read.answer.into_iter().map(views::summary))
        .optional("invitations", Some(invitations).filter(|all| !all.is_empty()))
        .optional("next_cursor", next_cursor.as_ref());
    let response = reply::object(StatusCode::OK, overview).with_position(read.position);
    Ok(with_next_link(response, &call, &params, next_cursor.as_deref()))
}

/// The caller of a user feed request, and the position at which the feed starts.
struct Subscriber {
    caller: Caller,
    user: UserId,
    position: Position,
    /// The revision at the time of the request. The feed must catch up to at least this revision.
    at_least: Revision,
    level: &'static str,
    watches: Vec<(UserId, String)>,
}

/// Identifies the caller and the position at which the feed starts. If the client has `given` a position, a local read
/// is enough and no leader is needed. The feed still neither repeats nor skips events.
async fn subscriber(call: &Call, params: &Params, given: Option<Position>) -> Result<Subscriber, Problem> {
    let mut intent = call.read_intent(params)?;
    if let Some(position) = given {
        // Wait until this node has applied the client's position, because it may lag behind the node that returned that
        // position.
        intent.wait_for(position);
        intent.options.level = Level::Local;
    }
    let level = match intent.options.level {
        Level::Linearizable => "linearizable",
        Level::Local | Level::Present => "local",
    };
    let caller = intent.caller()?;
    let deadline = intent.options.deadline;
    let who = call.read(intent, WhoAmI).await?;
    let watches = params.all(PRESENCE.name).map(str::to_owned).collect();
    let watches = find(&call.app, &caller, watches, deadline).await?;
    Ok(Subscriber {
        caller,
        user: who.answer.id,
        position: given.unwrap_or(who.position),
        at_least: who.position.revision,
        level,
        watches,
    })
}

fn extras(params: &Params) -> Result<Extras, Problem> {
    let names = params.get(WITH.name).into_iter().flat_map(|names| names.split(','));
    let wanted: Result<Vec<wire::FeedExtra>, _> = names.map(|name| name.to_owned().try_into()).collect();
    Ok(Extras::of(
        &wanted.map_err(|why| Problem::bad_request(format!("with: {why}")))?,
    ))
}

pub(super) async fn stream(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (given, extras) = (params.position(POSITION.name)?, extras(&params)?);
    let resumed = headers::position(&call.parts.headers, &LAST_EVENT_ID)?;
    let permit = call.begin_stream().await?;
    let Subscriber {
        caller,
        user,
        position,
        at_least: now,
        level,
        watches,
    } = subscriber(&call, &params, resumed.or(given)).await?;
    let start = Start {
        caller,
        user,
        position,
        at_least: now,
        listens: true,
        watches,
        extras,
    };
    let body = run::stream(&call.app, start, permit).await;
    let body = body.map_err(|error| problem(error, call.path_and_query()))?;
    Ok(reply::events(body)
        .with(X_LEVEL, HeaderValue::from_static(level))
        .with_position(position))
}

pub(super) async fn sync(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (given, extras) = (params.position(POSITION.name)?, extras(&params)?);
    let wait_ms = params.wait_ms()?;
    let Subscriber {
        caller,
        user,
        position,
        at_least: now,
        level,
        watches,
    } = subscriber(&call, &params, given).await?;
    if wait_ms > 0 {
        call.begin_long_poll().await?;
    }
    let start = Start {
        caller,
        user,
        position,
        at_least: now,
        listens: wait_ms > 0,
        watches,
        extras,
    };
    let refused = |error| problem(error, call.path_and_query());
    let (until, deadline) = (Instant::now() + Duration::from_millis(wait_ms), call.deadline()?);
    let begun = Subscription::begin(Arc::clone(&call.app), start).await;
    let (mut subscription, missed) = begun.map_err(refused)?;
    if missed.is_none() && wait_ms == 0 {
        call.begin_long_poll().await?;
    }
    let heard = run::poll(&mut subscription, missed, until, deadline.into()).await;
    let Batch { events, share } = heard.map_err(refused)?;
    let next = subscription.position();
    let body = encode_sync(&events, next, subscription.is_behind());
    let bytes = body.len() as u64;
    let mut response = reply::json_bytes(StatusCode::OK, body);
    if let Some(share) = share {
        response = response_budget::attach_share(share, bytes, response);
    }
    Ok(response
        .with(X_LEVEL, HeaderValue::from_static(level))
        .with_position(next))
}

/// Builds the JSON of a [`wire::Sync`] from events that are already encoded.
fn encode_sync(events: &[EncodedEvent], next: Position, more: bool) -> Vec<u8> {
    // The extra `FRAME_BYTES` are for the JSON object around the events.
    let mut out = Vec::with_capacity(bytes_of(events) + FRAME_BYTES);
    out.extend_from_slice(b"{\"events\":[");
    for (n, written) in events.iter().enumerate() {
        let comma = if n == 0 { "" } else { "," };
        let head = format!(
            "{comma}{{\"event\":\"{}\",\"position\":\"{}\",\"data\":",
            written.event, written.position
        );
        out.extend_from_slice(head.as_bytes());
        out.extend_from_slice(&written.data);
        out.push(b'}');
    }
    out.extend_from_slice(format!("],\"position\":\"{next}\",\"more\":{more}}}").as_bytes());
    out
}
