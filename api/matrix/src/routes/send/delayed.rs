//! Scheduling, listing, restarting, sending and cancelling delayed events (MSC4140).
//!
//! An event that was sent or cancelled is not found. Released versions of matrix-js-sdk end their call on the status 409
//! that the proposal has for it.

use http::StatusCode;
use quorate_service::auth::token::hex_digest;
use quorate_service::context::Context;
use quorate_state_machine::matrix::{
    DELAY_MS_MAX, DelayEvent, Delayed, DelayedAction, SendEvent, USER_DELAYED_MAX, UpdateDelayed,
};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::call::{Call, Reply, reply, reply_empty};
use crate::delayed::restarts;
use crate::error::Error;

const DELAY: &str = "org.matrix.msc4140.delay";
const PARENT: &str = "org.matrix.msc4140.parent_delay_id";

pub(crate) fn capability(is_served: bool) -> Value {
    let (delay_ms, count) = if is_served {
        (DELAY_MS_MAX, USER_DELAYED_MAX)
    } else {
        (0, 0)
    };
    json!({ "max_delay_ms": delay_ms, "max_scheduled": count })
}

/// Returns the delay in the query of a request that sends an event.
pub(super) fn in_query(call: &Call<'_>) -> Result<Option<u64>, Error> {
    if call.param(PARENT).is_some() {
        return Err(Error::invalid("a delayed event cannot depend on another one"));
    }
    match call.parsed(DELAY)? {
        // Only with this error does matrix-js-sdk try again with the longest delay.
        Some(delay_ms) if delay_ms > DELAY_MS_MAX => Err(too_long("M_UNKNOWN")
            .with("org.matrix.msc4140.errcode", "M_MAX_DELAY_EXCEEDED")
            .with("org.matrix.msc4140.max_delay", DELAY_MS_MAX)),
        delay_ms => Ok(delay_ms),
    }
}

fn too_long(code: &'static str) -> Error {
    Error::bad_request(code, format!("a delay may have at most {DELAY_MS_MAX} milliseconds"))
}

/// Schedules the event in the body.
pub(crate) async fn put(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        delay_ms: u64,
        state_key: Option<String>,
        content: Map<String, Value>,
    }
    let body: Body = call.json()?;
    if body.delay_ms > DELAY_MS_MAX {
        return Err(too_long("ORG.MATRIX.MSC4140_DELAY_TOO_LARGE"));
    }
    let content = Value::Object(body.content);
    let event = match &body.state_key {
        Some(key) => SendEvent::state(call.room_in_path()?, call.segment("type"), key, &content),
        None => super::message(call, &content)?,
    };
    schedule(call, super::completed(call, event)?, body.delay_ms).await
}

pub(super) async fn schedule(call: &Call<'_>, event: SendEvent, delay_ms: u64) -> Reply {
    // A repeated request must get the same id from every node.
    let id = match &event.transaction_id {
        Some(transaction) => {
            let device = call.read_local(false, |state| Ok(state.device_id.clone())).await?;
            let digest = hex_digest(&[&device, call.segment("room"), &event.kind, transaction]);
            u64::from_str_radix(&digest[..16], 16).expect("a digest is hexadecimal")
        }
        None => rand::random(),
    };
    let command = DelayEvent {
        id,
        delay_ms,
        service: call.app_service.as_ref().map(|service| service.stored.id.clone()),
        event: Box::new(event),
    };
    call.write(command).await?;
    reply(json!({ "delay_id": id_text(id) }))
}

fn id_text(id: u64) -> String {
    format!("{id:016x}")
}

fn id_in_path(call: &Call<'_>) -> Result<u64, Error> {
    call.context()?;
    u64::from_str_radix(call.segment("delay"), 16).map_err(|_| Error::not_found("there is no such delayed event"))
}

async fn find(call: &Call<'_>, id: u64) -> Result<Delayed, Error> {
    call.read(false, |state| state.delayed_event(id)).await
}

/// Takes the action from the path, or else from the body.
pub(crate) async fn update(call: &Call<'_>) -> Reply {
    let (id, body) = (id_in_path(call)?, call.content()?);
    let action = match (call.segment("action"), body["action"].as_str()) {
        ("restart", _) | ("", Some("restart")) => return restart(call, id).await,
        ("cancel", _) | ("", Some("cancel")) => DelayedAction::Cancel,
        ("send", _) | ("", Some("send")) => {
            let event = find(call, id).await?.event;
            let check = |context: Context<'_>| call.service.check_event(context.caller, event.clone());
            DelayedAction::Send(Box::new(Box::pin(call.retry(call.context()?, check)).await?))
        }
        ("", _) => return Err(Error::invalid("`action` must be `restart`, `cancel` or `send`")),
        _ => {
            return Err(Error::new(
                StatusCode::NOT_FOUND,
                "M_UNRECOGNIZED",
                "there is no such action",
            ));
        }
    };
    call.write(UpdateDelayed { id, action }).await?;
    reply_empty()
}

async fn restart(call: &Call<'_>, id: u64) -> Reply {
    let (asked_ms, delayed) = (call.service.replica.now_ms(), find(call, id).await?);
    call.service.charge_ephemeral(delayed.user, 0)?;
    match delayed.restarted_until_ms {
        Some(until_ms) if asked_ms <= until_ms => {}
        // The leader may have sent the event just before it heard of the restart.
        None if restarts::announce(call.app, delayed.user, id).await => drop(find(call, id).await?),
        _ => {
            let action = DelayedAction::Restart;
            call.write(UpdateDelayed { id, action }).await?;
        }
    }
    reply_empty()
}

pub(crate) async fn get(call: &Call<'_>) -> Reply {
    reply(view(call, find(call, id_in_path(call)?).await?))
}

/// Lists the scheduled events, the next one first. Synapse and matrix-js-sdk have different names for the list.
pub(crate) async fn list(call: &Call<'_>) -> Reply {
    let mut all = call.read(true, |state| Ok(state.delayed_events()?)).await?;
    let ids = call.query.iter().filter(|(name, _)| name == "delay_id");
    let ids: Vec<&String> = ids.map(|(_, id)| id).collect();
    all.retain(|it| call.param("status") != Some("finalised") && (ids.is_empty() || ids.contains(&&id_text(it.id))));
    all.sort_by_cached_key(|it| since_ms(call, it).saturating_add(it.delay_ms));
    let all: Vec<Value> = all.into_iter().map(|it| view(call, it)).collect();
    reply(json!({ "delayed_events": all, "scheduled": all }))
}

fn since_ms(call: &Call<'_>, delayed: &Delayed) -> u64 {
    let age = call.app.delays.since_restart(delayed.user, delayed.id);
    let age_ms = age.and_then(|age| u64::try_from(age.as_millis()).ok());
    let restarted_ms = call.service.replica.now_ms().saturating_sub(age_ms.unwrap_or(u64::MAX));
    delayed.since_ms.max(restarted_ms)
}

/// `delay` and `running_since` are the names in earlier versions of the proposal.
fn view(call: &Call<'_>, delayed: Delayed) -> Value {
    let since_ms = since_ms(call, &delayed);
    let mut json = json!({
        "delay_id": id_text(delayed.id), "room_id": call.room_id(delayed.room), "type": delayed.event.kind,
        "content": serde_json::from_str::<Value>(&delayed.event.content).unwrap_or_default(),
        "delay_ms": delayed.delay_ms, "delay": delayed.delay_ms,
        "delayed_since_ts": since_ms, "running_since": since_ms,
    });
    if let Some(key) = delayed.state_key {
        json["state_key"] = key.into();
    }
    json
}
