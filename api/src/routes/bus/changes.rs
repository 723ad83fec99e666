//! The route of the change feed, and the parameter parsing that consumer groups and hooks share with it.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::Code;
use quorate_state_machine::bus::consumers::DELIVERIES_MAX;
use quorate_state_machine::feeds::changes::{ChangeKind, ChangeSelector, ChangesPage, ListChanges, Start};
use serde_json::json;

use crate::bus::poll::{self, Poll};
use crate::http::checks;
use crate::http::json::Object;
use crate::http::operation::{Operation, Parameter, WAIT_MS};
use crate::http::params::number;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

const COUNT_DEFAULT: u32 = 100;

const POSITION: Parameter = Parameter::optional(
    "position",
    || {
        let pattern = r"^(now|start|[0-9]+\.[0-9]+\.[0-9]+(\.[0-9]+)?)$";
        json!({"type": "string", "pattern": pattern, "format": "quorate-start", "default": "now"})
    },
    "Where to begin: `now`, `start` (the oldest retained change), or the position from an earlier response.",
);
const LIMIT: Parameter = Parameter::optional(
    "limit",
    || json!({"type": "integer", "minimum": 1, "maximum": DELIVERIES_MAX, "default": COUNT_DEFAULT}),
    "The maximum number of changes to return.",
);
const ROOM: Parameter = Parameter::optional(
    "room",
    || json!({"type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-name"}),
    "Return only the changes of this room.",
);
const EVENTS: Parameter = Parameter::optional(
    "events",
    || {
        let kind = names(ChangeKind::ALL.iter().copied()).join("|");
        let pattern = format!("^({kind})(,({kind}))*$");
        json!({"type": "string", "pattern": pattern, "examples": ["message,record"]})
    },
    "Return only these kinds of events, separated by commas.",
);

pub(super) fn routes(table: Table) -> Table {
    table.section("Changes").add(
        Operation::new(wire::LIST_CHANGES, "Read the store's changes, in order")
            .description(
                "For admins and services. To continue, repeat the request with the returned `position`. If \
                 `more` is true, further changes may already be waiting.",
            )
            .query(&[POSITION, LIMIT, WAIT_MS, ROOM, EVENTS])
            .errors(&[Code::Forbidden, Code::NotFound, Code::Conflict]),
        list,
    )
}

async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let events = params
        .get("events")
        .map(|list| list.split(',').map(str::to_owned).collect());
    let mut question = ListChanges {
        from: params.get("position").map_or(Ok(Start::Now), parse_start)?,
        wanted: parse_filter(params.get("room").map(str::to_owned), events)?,
        limit: parse_count("limit", params.get("limit").map(|text| number(text).unwrap_or(0)))?,
    };
    let wait_ms = params.wait_ms()?;
    let mut intent = call.read_intent(&params)?;
    let mut poll = Poll::new(&call, &intent.caller()?, wait_ms);
    let read = loop {
        let read = call.read(intent, question.clone()).await?;
        if !read.answer.changes.is_empty() {
            break read;
        }
        question.from = Start::After(read.answer.next);
        if !poll.wait(read.answer.more.then_some(Duration::ZERO)).await? {
            break read;
        }
        intent = poll::local_read_intent(&call)?;
    };
    let ChangesPage { changes, next, more } = read.answer;
    let page = Object::default()
        .list("changes", changes.into_iter().map(|it| Object::default().change(it)))
        .field("position", &next.to_string())
        .field("more", &more);
    Ok(reply::json_bytes(StatusCode::OK, page.finish()).with_position(read.position))
}

/// Validates the requested number of changes per response, and applies the default.
pub(super) fn parse_count(what: &str, asked: Option<u64>) -> Result<u32, Problem> {
    let count = asked.map_or(Some(COUNT_DEFAULT), |asked| asked.try_into().ok());
    count
        .filter(|count| (1..=DELIVERIES_MAX).contains(count))
        .ok_or_else(|| Problem::bad_request(format!("{what} must be a number from 1 to {DELIVERIES_MAX}")))
}

pub(super) fn parse_start(text: &str) -> Result<Start, Problem> {
    let bad = |_| Problem::bad_request("`position` must be `now`, `start` or the position from an earlier response");
    match text {
        "now" => Ok(Start::Now),
        "start" => Ok(Start::Oldest),
        _ => text.parse().map(Start::After).map_err(bad),
    }
}

pub(super) fn parse_filter(room: Option<String>, events: Option<Vec<String>>) -> Result<ChangeSelector, Problem> {
    room.as_ref().map_or(Ok(()), |room| checks::name("room", room))?;
    let events = events.as_deref().map(kinds).transpose()?;
    Ok(ChangeSelector { room, events })
}

fn kinds(events: &[String]) -> Result<BTreeSet<ChangeKind>, Problem> {
    let kinds: Option<BTreeSet<_>> = events.iter().map(|event| ChangeKind::named(event)).collect();
    kinds.filter(|kinds| !kinds.is_empty()).ok_or_else(|| {
        let all = names(ChangeKind::ALL.iter().copied()).join(", ");
        Problem::bad_request(format!("`events` must name one or more of: {all}"))
    })
}

pub(super) fn names(kinds: impl IntoIterator<Item = ChangeKind>) -> Vec<String> {
    kinds.into_iter().map(|kind| kind.name().to_owned()).collect()
}
