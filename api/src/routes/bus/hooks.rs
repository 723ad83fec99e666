//! Routes for the settings and the delivery status of outgoing hooks. The `bus` module makes the deliveries.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire::{self, HookDeliveryState};
use quorate_service::outgoing::signature::format_secret;
use quorate_state_machine::Code;
use quorate_state_machine::bus::consumers::{
    DeleteQueue, DeliveryRecord, DeliveryState, GetQueue, ListDeliveries, ListQueues, Queue, QueueInfo, QueueKind,
    Requeue,
};
use quorate_state_machine::bus::hooks::{Endpoint, Hook, PutHook};
use serde_json::json;

use super::changes;
use super::consumers::{position_page, progress};
use crate::http::checks;
use crate::http::cursor::{self, List};
use crate::http::json::bodies;
use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('h');
const DELIVERIES: List = List('i');

const STATE: Parameter = Parameter::optional(
    "state",
    || json!({"type": "string", "enum": ["pending", "failed", "delivered"], "default": "pending"}),
    "List the deliveries in this state. A hook keeps only the last 100 that were `delivered`.",
);

pub(super) fn routes(table: Table) -> Table {
    let of_hook = |operation: Operation| {
        operation
            .segment::<wire::schema::Name>("hook", "The hook's name, percent-encoded.")
            .errors(&[Code::Forbidden])
    };
    table
        .section("Hooks")
        .add(
            Operation::new(wire::LIST_HOOKS, "List the hooks that the caller may manage").list(),
            list,
        )
        .add(
            of_hook(Operation::new(
                wire::PUT_HOOK,
                "Create or update a hook that posts changes to a URL",
            ))
            .description(
                "For admins and services, and for a room's owner if `room` is set. Updating a paused hook resumes \
                 it. An update usually keeps the hook's signing secret. The hook gets a new secret if an admin or a \
                 service updates a hook that belongs to an ordinary user.",
            )
            .volatile_entity()
            .errors(&[Code::Conflict]),
            put,
        )
        .add(
            of_hook(Operation::new(wire::GET_HOOK, "Read a hook's settings and progress"))
                .description("For admins and services, and for the user who made the hook.")
                .volatile_entity(),
            get,
        )
        .add(
            of_hook(Operation::new(wire::DELETE_HOOK, "Delete a hook"))
                .description("For admins and services, and for the user who made the hook.")
                .errors(&[Code::Conflict]),
            delete,
        )
        .add(
            of_hook(Operation::new(wire::LIST_HOOK_DELIVERIES, "List a hook's deliveries"))
                .description("For admins and services, and for the user who made the hook.")
                .list()
                .query(&[STATE]),
            deliveries,
        )
        .add(
            of_hook(Operation::new(wire::RETRY_HOOK_DELIVERY, "Send a change again"))
                .description(
                    "For admins and services, and for the user who made the hook. If the delivery is still pending, \
                     its next attempt is made without further delay.",
                )
                .segment::<wire::schema::Position>("id", "The delivery's id, which is the position of its change.")
                .errors(&[Code::Conflict]),
            retry,
        )
}

async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let ((after, limit), kind) = (page_params(&params, LIST)?, QueueKind::Hook);
    let intent = call.read_intent(&params)?;
    let read = call.read(intent, ListQueues { kind, after, limit }).await?;
    let list = wire::HookList {
        hooks: read.answer.items.iter().map(render).collect(),
        next_cursor: read.answer.next.map(|last| cursor::encode(LIST, &last)),
    };
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

async fn put(call: Call) -> Result<Response, Problem> {
    let bodies::PutHook { url, room, events } = call.json()?;
    let events = events.map(|events| events.0);
    checks::url(&call.app.outgoing, &url)?;
    let (intent, secret) = (call.write_intent()?, rand::random());
    let command = PutHook {
        hook: call.name("hook")?,
        endpoint: Endpoint { url, secret },
        wanted: changes::parse_filter(room, events)?,
    };
    let committed = call.write(intent, command).await?;
    let answer = wire::HookWithSecret {
        hook: render(&committed.result),
        secret: format_secret(&hook_of(&committed.result).endpoint.secret),
    };
    let response = reply::json(StatusCode::OK, &answer)?;
    Ok(response.with_etag(committed.result.rev.0).with_commit(&committed))
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let queue = Queue::hook(call.name("hook")?);
    let read = call.read(intent, GetQueue { queue }).await?;
    let response = reply::json(StatusCode::OK, &render(&read.answer))?;
    Ok(response.with_etag(read.answer.rev.0).with_position(read.position))
}

async fn delete(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let queue = Queue::hook(call.name("hook")?);
    call.write_no_content(intent, DeleteQueue { queue }).await
}

async fn deliveries(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = position_page(&params, DELIVERIES)?;
    let (state, shown_state) = match params.get("state") {
        None | Some("pending") => (DeliveryState::Pending, HookDeliveryState::Pending),
        Some("failed") => (DeliveryState::Dead, HookDeliveryState::Failed),
        Some("delivered") => (DeliveryState::Delivered, HookDeliveryState::Delivered),
        Some(_) => {
            return Err(Problem::bad_request(
                "`state` must be `pending`, `failed` or `delivered`",
            ));
        }
    };
    let intent = call.read_intent(&params)?;
    let question = ListDeliveries {
        queue: Queue::hook(call.name("hook")?),
        state,
        after,
        limit,
    };
    let read = call.read(intent, question).await?;
    let shown = |letter: DeliveryRecord| wire::HookDelivery {
        id: letter.item.position.to_string(),
        state: shown_state,
        event: letter.item.kind.name().to_owned(),
        attempts: letter.attempts,
        reason: letter.reason,
    };
    let list = wire::HookDeliveryList {
        deliveries: read.answer.items.into_iter().map(shown).collect(),
        next_cursor: read
            .answer
            .next
            .map(|last| cursor::encode(DELIVERIES, &last.to_string())),
    };
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

async fn retry(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let queue = Queue::hook(call.name("hook")?);
    let bad = |_| {
        Problem::bad_request(
            "the id in the path must be the position of a change, as shown in the hook's list of deliveries",
        )
    };
    let positions = Some(vec![call.text("id")?.parse().map_err(bad)?]);
    call.write_no_content(intent, Requeue { queue, positions }).await
}

fn hook_of(queue: &QueueInfo) -> &Hook {
    queue.hook.as_ref().expect("a hook's queue has hook settings")
}

fn render(queue: &QueueInfo) -> wire::Hook {
    let hook = hook_of(queue);
    wire::Hook {
        hook: queue.name.clone(),
        url: hook.endpoint.url.clone(),
        room: queue.wanted.room.clone(),
        events: queue.wanted.events.clone().map(changes::names),
        paused: hook.paused.map(|why| why.text().to_owned()),
        progress: progress(queue),
    }
}
