//! Routes for the settings and dead letters of consumer groups.

mod deliveries;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::bus::consumers::{
    ATTEMPTS, ATTEMPTS_DEFAULT, DELIVERIES_MAX, DeleteQueue, DeliveryRecord, DeliveryState, GetQueue, ListDeliveries,
    ListQueues, Lost, PutGroup, Queue, QueueInfo, QueueKind, Requeue, Requeued, VISIBILITY_MS, VISIBILITY_MS_DEFAULT,
};
use quorate_state_machine::feeds::changes::{ChangeView, Item, RenderChanges};
use quorate_state_machine::{Code, ListPage, Position};

use super::changes;
use crate::bus::poll;
use crate::http::cursor::{self, List};
use crate::http::header_names::{IDEMPOTENCY_KEY, X_LATE};
use crate::http::json::{Object, bodies};
use crate::http::operation::Operation;
use crate::http::params::Params;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('c');
const DEAD: List = List('d');

pub(super) fn routes(table: Table) -> Table {
    let of_group = |operation: Operation| {
        operation
            .segment::<wire::schema::Name>("group", "The group's name, percent-encoded.")
            .errors(&[Code::Forbidden])
    };
    let of_deliveries = |operation| of_group(operation).errors(&[Code::Conflict]);
    table
        .section("Consumer groups")
        .add(
            Operation::new(wire::LIST_GROUPS, "List the consumer groups")
                .description("For admins and services.")
                .list()
                .errors(&[Code::Forbidden]),
            list,
        )
        .add(
            of_group(Operation::new(
                wire::PUT_GROUP,
                "Create a group, or replace its settings",
            ))
            .description(
                "For admins and services, and for a bot whose user name is the group's name. If you give \
                 `position`, an existing group continues from there and drops its unacknowledged deliveries.",
            )
            .optional_body()
            .volatile_entity()
            .errors(&[Code::Conflict, Code::PositionExpired, Code::Invalid]),
            put,
        )
        .add(
            of_group(Operation::new(wire::GET_GROUP, "Read a group's settings and progress"))
                .description("For admins and services, and for the bot that owns the group.")
                .volatile_entity(),
            get,
        )
        .add(
            of_group(Operation::new(wire::DELETE_GROUP, "Delete a group"))
                .description("For admins and services, and for the bot that owns the group.")
                .errors(&[Code::Conflict]),
            delete,
        )
        .add(
            of_deliveries(Operation::new(
                wire::NEXT_DELIVERIES,
                "Take the next changes of a group",
            ))
            .description(
                "For admins and services, and for the bot that owns the group. A retry with the same \
                 `Idempotency-Key` gets the same deliveries, as long as they still wait for an acknowledgement.",
            )
            .without_idempotency_key()
            .optional_body()
            .responds(200)
            .header(IDEMPOTENCY_KEY),
            deliveries::next,
        )
        .add(
            of_deliveries(Operation::new(wire::ACK, "Acknowledge deliveries"))
                .description(
                    "For admins and services, and for the bot that owns the group. Safe to repeat. `X-Quorate-Late` \
                     counts the deliveries that were no longer waiting for an acknowledgement.",
                )
                .without_idempotency_key()
                .no_content_with(X_LATE),
            deliveries::ack,
        )
        .add(
            of_deliveries(Operation::new(
                wire::EXTEND_DELIVERIES,
                "Ask for more time to acknowledge deliveries",
            ))
            .description(
                "For admins and services, and for the bot that owns the group. Safe to repeat. The extension also \
                 applies to this consumer's other deliveries from the same rooms.",
            )
            .without_idempotency_key(),
            deliveries::extend,
        )
        .add(
            of_deliveries(Operation::new(wire::NACK, "Return deliveries for a retry"))
                .description(
                    "For admins and services, and for the bot that owns the group. Safe to repeat. To keep each \
                     room's order, the deliveries that followed in the same room are retried too.",
                )
                .without_idempotency_key(),
            deliveries::nack,
        )
        .add(
            of_group(Operation::new(
                wire::LIST_DEAD_LETTERS,
                "List dead letters: changes whose delivery failed too often",
            ))
            .description("For admins and services, and for the bot that owns the group.")
            .list(),
            dead,
        )
        .add(
            of_deliveries(Operation::new(wire::REQUEUE, "Deliver dead letters again"))
                .description(
                    "For admins and services, and for the bot that owns the group. Without `positions`, requeues the \
                     oldest 1,000. Requeues fewer if the group would otherwise exceed its limit of pending changes.",
                )
                .optional_body(),
            requeue,
        )
}

async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let ((after, limit), kind) = (page_params(&params, LIST)?, QueueKind::Group);
    let intent = call.read_intent(&params)?;
    let read = call.read(intent, ListQueues { kind, after, limit }).await?;
    let list = wire::GroupList {
        consumers: read.answer.items.iter().map(render).collect(),
        next_cursor: read.answer.next.map(|last| cursor::encode(LIST, &last)),
    };
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

async fn put(call: Call) -> Result<Response, Problem> {
    let body: bodies::PutGroup = call.json_or_default()?;
    let intent = call.write_intent()?;
    let command = PutGroup {
        group: call.name("group")?,
        position: body.position.as_deref().map(changes::parse_start).transpose()?,
        wanted: changes::parse_filter(body.room, body.events.map(|events| events.0))?,
        visibility_ms: body.visibility_ms.unwrap_or(VISIBILITY_MS_DEFAULT),
        attempts_max: body.attempts_max.unwrap_or(ATTEMPTS_DEFAULT),
    };
    check_range("visibility_ms", command.visibility_ms, VISIBILITY_MS.into_inner())?;
    check_range("attempts_max", command.attempts_max, ATTEMPTS.into_inner())?;
    let committed = call.write(intent, command).await?;
    let response = reply::json(StatusCode::OK, &render(&committed.result))?;
    Ok(response.with_etag(committed.result.rev.0).with_commit(&committed))
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let queue = Queue::group(call.name("group")?);
    let read = call.read(intent, GetQueue { queue }).await?;
    let response = reply::json(StatusCode::OK, &render(&read.answer))?;
    Ok(response.with_etag(read.answer.rev.0).with_position(read.position))
}

async fn delete(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let queue = Queue::group(call.name("group")?);
    call.write_no_content(intent, DeleteQueue { queue }).await
}

/// Loads the changes that `items` refer to, from the first one on, for as many as fit in one response. `named_at` is
/// the position at which the items were listed. The read waits for it, because this node may be behind.
async fn contents(call: &Call, items: Vec<Item>, named_at: Position) -> Result<Vec<ChangeView>, Problem> {
    let mut intent = poll::local_read_intent(call)?;
    intent.options.min_position = Some(named_at);
    Ok(call.read(intent, RenderChanges { items: &items }).await?.answer)
}

fn parse_list<T: std::str::FromStr>(field: &str, what: &str, texts: &[String]) -> Result<Vec<T>, Problem> {
    if texts.len() > DELIVERIES_MAX as usize {
        return Err(Problem::bad_request(format!(
            "the number of {field} must be at most {DELIVERIES_MAX}"
        )));
    }
    let bad = |index| Problem::bad_request(format!("{field}[{index}] is not {what}"));
    let parse = |(index, text): (usize, &String)| text.parse().map_err(|_| bad(index));
    texts.iter().enumerate().map(parse).collect()
}

fn check_range<T: PartialOrd + std::fmt::Display>(what: &str, value: T, (least, most): (T, T)) -> Result<(), Problem> {
    if value < least || value > most {
        return Err(Problem::bad_request(format!(
            "{what} must be from {least} to {most}, not {value}"
        )));
    }
    Ok(())
}

async fn dead(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = position_page(&params, DEAD)?;
    let intent = call.read_intent(&params)?;
    let question = ListDeliveries {
        queue: Queue::group(call.name("group")?),
        state: DeliveryState::Dead,
        after,
        limit,
    };
    let read = call.read(intent, question).await?;
    let ListPage { items, next } = read.answer;
    let contents = contents(&call, items.iter().map(|it| it.item).collect(), read.position).await?;
    let cut_at = contents.last().filter(|_| contents.len() < items.len());
    let next = cut_at.map(|last| last.item.position).or(next);
    let next = next.map(|last| cursor::encode(DEAD, &last.to_string()));
    let written = |(letter, change): (DeliveryRecord, ChangeView)| {
        Object::default()
            .change(change)
            .field("attempts", &letter.attempts)
            .optional("reason", letter.reason)
    };
    let list = Object::default()
        .list("dead", items.into_iter().zip(contents).map(written))
        .optional("next_cursor", next.as_ref());
    let response = reply::json_bytes(StatusCode::OK, list.finish()).with_position(read.position);
    Ok(with_next_link(response, &call, &params, next.as_deref()))
}

/// Parses the `cursor` and `limit` of a list that is ordered by feed position.
pub(super) fn position_page(params: &Params, list: List) -> Result<(Option<Position>, u32), Problem> {
    let (after, limit) = page_params(params, list)?;
    let after = after.map(|after| after.parse()).transpose();
    let after = after.map_err(|_| {
        Problem::bad_request("the cursor does not belong to this list: use the next_cursor of the previous page")
    })?;
    Ok((after, limit))
}

async fn requeue(call: Call) -> Result<Response, Problem> {
    let bodies::Requeue { positions } = call.json_or_default()?;
    let positions = positions.map(|all| parse_list("positions", "a position", &all.0));
    let (positions, intent) = (positions.transpose()?, call.write_intent()?);
    let queue = Queue::group(call.name("group")?);
    let committed = call.write(intent, Requeue { queue, positions }).await?;
    let Requeued { requeued, left } = committed.result;
    Ok(reply::json(StatusCode::OK, &wire::Requeued { requeued, left })?.with_commit(&committed))
}

fn render(group: &QueueInfo) -> wire::Group {
    wire::Group {
        group: group.name.clone(),
        room: group.wanted.room.clone(),
        events: group.wanted.events.clone().map(changes::names),
        visibility_ms: group.visibility_ms,
        attempts_max: group.attempts_max,
        progress: progress(group),
    }
}

pub(super) fn progress(queue: &QueueInfo) -> wire::Progress {
    wire::Progress {
        rev: queue.rev.0,
        position: queue.position.to_string(),
        behind: queue.behind,
        pending: queue.pending,
        dead: queue.counters.dead,
        dropped: queue.counters.dropped,
        delivered: queue.counters.delivered,
        redelivered: queue.counters.redelivered,
        acked: queue.counters.acked,
        lost: queue.lost.map(render_lost),
    }
}

fn render_lost(Lost { from, to }: Lost) -> wire::Lost {
    let (from, to) = (from.to_string(), to.to_string());
    wire::Lost { from, to }
}
