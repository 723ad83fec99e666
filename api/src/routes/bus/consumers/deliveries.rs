//! Handlers with which the members of a consumer group take, acknowledge and return deliveries.

use std::time::Duration;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::admission::response_budget;
use quorate_service::auth::token;
use quorate_state_machine::bus::consumers::{
    AckDeliveries, Delivery, DeliveryId, ExtendDeliveries, Nack, Peek, Peeked, Queue, SettleDeliveries, TakeDeliveries,
    Taken, VISIBILITY_MS,
};
use quorate_state_machine::feeds::changes::ChangeView;
use quorate_state_machine::{Caller, Conditions, Position, fields};

use super::{check_range, contents, parse_list, render_lost};
use crate::bus::poll::{self, Poll};
use crate::bus::{acks, scope_of};
use crate::http::credentials;
use crate::http::header_names::{IDEMPOTENCY_KEY, X_LATE};
use crate::http::json::{Object, bodies};
use crate::http::operation::WAIT_MS_MAX;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::http::{checks, headers};
use crate::routes::bus::changes;

/// Fetches the next deliveries for a member of a consumer group. It first checks with a read whether there are any, and
/// only then proposes the command that takes them.
pub(super) async fn next(call: Call) -> Result<Response, Problem> {
    let wire::Next { max, wait_ms } = call.json_or_default()?;
    let (max, wait_ms) = (changes::parse_count("max", max.map(u64::from))?, wait_ms.unwrap_or(0));
    check_range("wait_ms", wait_ms, (0, WAIT_MS_MAX))?;
    let mut intent = call.read_intent(&call.params()?)?;
    // The first check for deliveries ignores the minimum position, because a linearizable read already sees every
    // acknowledged write.
    intent.options.min_position = None;
    let caller = call.write_intent()?.caller();
    let group = call.name("group")?;
    let caller = caller?;
    let take = TakeDeliveries {
        queue: Queue::group(&group),
        max,
        taker: taker(&caller, headers::idempotency_key(&call.parts.headers)?),
        runner: None,
    };
    // Only a command checks conditions, so a conditional request must propose one even if there is nothing to take.
    let mut must_take = headers::conditions(&call.parts.headers)? != Conditions::default();
    let (mut poll, mut permit) = (Poll::new(&call, &caller, wait_ms), None);
    loop {
        let peek = Peek {
            queue: take.queue.clone(),
            taker: take.taker,
            runner: None,
            now_ms: call.app.replica.status().elapsed_ms,
        };
        let peeked = call.read(intent, peek).await?;
        let (taken, due_in_ms) = match (peeked.answer, std::mem::take(&mut must_take)) {
            (Peeked::Wait { due_in_ms }, false) => (None, due_in_ms),
            _ => {
                let intent = call.write_intent()?;
                (Some(call.write(intent, take.clone()).await?), Some(0))
            }
        };
        drop(permit.take());
        if let Some(taken) = taken.filter(|taken| taken.result != Taken::default()) {
            let delivered = deliver(&call, take.queue, taken.result, taken.position).await;
            return delivered.map_err(Problem::with_outcome_unknown);
        }
        if poll.wait(due_in_ms.map(Duration::from_millis)).await? {
            permit = poll.lock_group(&group).await;
        }
        if permit.is_none() {
            return Ok(reply::json(StatusCode::OK, &wire::Deliveries::default())?.with_position(peeked.position));
        }
        intent = poll::local_read_intent(&call)?;
    }
}

/// Returns the id under which this request takes deliveries. The same caller and idempotency key give the same id on
/// every node. Without a key, the id is random.
fn taker(caller: &Caller, key: Option<String>) -> u128 {
    key.map_or_else(rand::random, |key| {
        let hash = token::hex_digest(&[&scope_of(caller), &key]);
        u128::from_str_radix(&hash[..32], 16).expect("32 hex digits are 128 bits")
    })
}

/// Builds the response, and returns to the queue any deliveries that it does not include. Otherwise they would time out
/// and count as failed attempts, although no member saw them.
async fn deliver(call: &Call, queue: Queue, taken: Taken, at: Position) -> Result<Response, Problem> {
    let answer = build_response(call, &taken, at).await;
    // Keep the deliveries taken, because a retry with the same idempotency key gets them again. A command that returns
    // them to the queue could be applied after that retry.
    if answer.is_err() && call.parts.headers.contains_key(IDEMPOTENCY_KEY) {
        return answer.map(|(response, _)| response);
    }
    let (sent, unsent) = taken
        .deliveries
        .split_at(answer.as_ref().map_or(0, |(_, count)| *count));
    if !unsent.is_empty() {
        let unsent = unsent.iter().map(|delivery| delivery.id).collect();
        let give_back = SettleDeliveries {
            unsent,
            ..settle(queue)
        };
        // If this fails, the deliveries return to the queue when their visibility time-out expires.
        let _ = call.write(call.write_intent()?, give_back).await;
    }
    let repeated = sent.iter().filter(|delivery| delivery.attempt > 1).count() as u64;
    call.app.bus.redeliveries.inc_by(repeated);
    call.app.bus.deliveries.inc_by(sent.len() as u64 - repeated);
    answer.map(|(response, _)| response)
}

/// Returns the response and the number of deliveries that fit in it.
async fn build_response(call: &Call, taken: &Taken, at: Position) -> Result<(Response, usize), Problem> {
    let contents = contents(call, taken.deliveries.iter().map(|it| it.item).collect(), at).await?;
    let count = contents.len();
    let written = |(delivery, change): (&Delivery, ChangeView)| {
        Object::default()
            .field("id", &delivery.id.to_string())
            .field("attempt", &delivery.attempt)
            .change(change)
    };
    let body = Object::default()
        .list("deliveries", taken.deliveries.iter().zip(contents).map(written))
        .optional("lost", taken.lost.map(render_lost));
    let response = reply::json_bytes(StatusCode::OK, body.finish()).with_position(at);
    Ok((
        response_budget::count_response(
            &call.app,
            || credentials::claimed(&call.app, &call.parts.headers),
            response,
        )
        .await?,
        count,
    ))
}

pub(super) async fn ack(call: Call) -> Result<Response, Problem> {
    let bodies::Acknowledge { ids } = call.json()?;
    let (ids, intent) = (delivery_ids(&ids.0)?, call.write_intent()?);
    let queue = Queue::group(call.name("group")?);
    let (position, late) = acks::ack(&call, intent, AckDeliveries::new(queue, ids)).await?;
    let response = reply::empty(StatusCode::NO_CONTENT).with_position(position);
    Ok(match late {
        0 => response,
        late => response.with(X_LATE, late.into()),
    })
}

pub(super) async fn extend(call: Call) -> Result<Response, Problem> {
    let bodies::ExtendDeliveries { ids, visibility_ms } = call.json()?;
    let (ids, intent) = (delivery_ids(&ids.0)?, call.write_intent()?);
    let command = ExtendDeliveries::new(Queue::group(call.name("group")?), ids, visibility_ms);
    let committed = call.write_checked(intent, command).await?;
    let mut extended = wire::Extended::default();
    extended
        .late
        .extend(committed.result.ids.iter().map(DeliveryId::to_string));
    Ok(reply::json(StatusCode::OK, &extended)?.with_commit(&committed))
}

pub(super) async fn nack(call: Call) -> Result<Response, Problem> {
    let bodies::Nack { ids, delay_ms, reason } = call.json()?;
    let delay_ms = delay_ms.unwrap_or(0);
    check_range("delay_ms", delay_ms, (0, *VISIBILITY_MS.end()))?;
    checks::optional(reason.as_deref(), fields::reason)?;
    let nack = |id| {
        let reason = reason.clone();
        Nack { id, delay_ms, reason }
    };
    let nacks = delivery_ids(&ids.0)?.into_iter().map(nack).collect();
    let intent = call.write_intent()?;
    let queue = Queue::group(call.name("group")?);
    call.write_no_content(intent, SettleDeliveries { nacks, ..settle(queue) })
        .await
}

fn settle(queue: Queue) -> SettleDeliveries {
    SettleDeliveries {
        queue,
        acks: Vec::new(),
        nacks: Vec::new(),
        unsent: Vec::new(),
    }
}

fn delivery_ids(ids: &[String]) -> Result<Vec<DeliveryId>, Problem> {
    parse_list("ids", "a delivery id", ids)
}
