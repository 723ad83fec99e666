//! Routes for the service registry: registration, heartbeats, and discovery by long poll.

use std::time::Duration;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_client::wire::schema::{Name, POSITION_PATTERN};
use quorate_service::error::Kind;
use quorate_service::replica::Level;
use quorate_state_machine::{
    Code, DeleteInstance, GetService, Health, Instance, ListPage, ListServices, PutInstance, ServiceCount, Topic,
};
use serde_json::json;
use tokio::time::Instant;

use crate::http::checks;
use crate::http::cursor::{self, List};
use crate::http::json::{Object, bodies};
use crate::http::operation::{Operation, Parameter, WAIT_MS};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::{Table, page_params, with_next_link};
use crate::streams::watching::{WakeReason, Watch};

const LIST: List = List('e');
const HEALTHY: Parameter = Parameter::optional(
    "healthy",
    || json!({"type": "string", "enum": ["true", "false"], "default": "false"}),
    "If `true`, leave out the instances that are `critical`.",
);
const POSITION: Parameter = Parameter::optional(
    "position",
    || json!({"type": "string", "pattern": POSITION_PATTERN, "format": "quorate-position", "examples": ["1.1.907"]}),
    "The `position` of an earlier response. If the service has not changed since that response, the request waits up \
     to `wait_ms` for a change.",
);

pub(super) fn routes(table: Table) -> Table {
    let named = |operation: Operation| {
        operation
            .segment::<Name>("service", "The service's name, percent-encoded.")
            .segment::<Name>("instance", "The instance's name, percent-encoded.")
            .errors(&[Code::Forbidden])
    };
    table
        .section("Services")
        .add(
            named(Operation::new(
                wire::PUT_INSTANCE,
                "Register an instance, or send its heartbeat",
            ))
            .description(
                "For admins, and for users with the role `service`. Repeat the request every third of `ttl_ms`.",
            )
            .entity()
            .errors(&[Code::Conflict])
            .also_in_transactions(),
            put,
        )
        .add(
            named(Operation::new(wire::DELETE_INSTANCE, "Remove an instance"))
                .description("For admins and services.")
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            delete,
        )
        .add(
            named(Operation::new(wire::GET_SERVICE, "Find the instances of a service"))
                .description(
                    "For admins and services. For an unknown service, the list is empty. If the request waits for a \
                     change, a heartbeat that changes nothing does not end the wait.",
                )
                .query(&[HEALTHY, POSITION, WAIT_MS]),
            get,
        )
        .add(
            Operation::new(wire::LIST_SERVICES, "List the services in the service registry")
                .description("For admins and services.")
                .list()
                .errors(&[Code::Forbidden]),
            list,
        )
}

async fn put(call: Call) -> Result<Response, Problem> {
    let said: bodies::PutInstance = call.json()?;
    let attributes = said.attributes.map(checks::attributes).transpose()?;
    let intent = call.write_intent()?;
    let command = PutInstance {
        service: call.name("service")?,
        instance: call.name("instance")?,
        address: said.address,
        ttl_ms: said.ttl_ms,
        health: match said.health.unwrap_or_default() {
            wire::InstanceHealth::Passing => Health::Passing,
            wire::InstanceHealth::Warning => Health::Warning,
            wire::InstanceHealth::Critical => Health::Critical,
        },
        attributes,
    };
    let committed = call.write_checked(intent, command).await?;
    Ok(reply::object(StatusCode::OK, render(committed.result.clone()))
        .with_etag(committed.result.rev.0)
        .with_commit(&committed))
}

async fn delete(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (service, instance) = (call.name("service")?, call.name("instance")?);
    call.write_no_content(intent, DeleteInstance { service, instance })
        .await
}

async fn get(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (seen, wait_ms) = (params.position(POSITION.name)?, params.wait_ms()?);
    let mut intent = call.read_intent(&params)?;
    let asked = GetService {
        service: call.name("service")?,
        healthy: params.flag(HEALTHY.name)?.then_some(true),
    };
    if let Some(seen) = seen {
        // Wait until this node has applied the client's position, because it may lag behind the node that returned that
        // position.
        intent.wait_for(seen);
    }
    let until = Instant::now() + Duration::from_millis(wait_ms);
    let mut watch = Watch::new(&call.app.service, &intent.caller()?, Topic::service(&asked.service));
    let mut read = call.read(intent.clone(), asked.clone()).await?;
    if let Some(seen) = seen.filter(|seen| wait_ms > 0 && read.answer.rev <= seen.revision) {
        call.begin_long_poll().await?;
        intent.options.level = Level::Local;
        while read.answer.rev <= seen.revision {
            // Free the result while waiting, because it may be large and many requests may be waiting.
            drop(read);
            let woken = watch.wait(until).await;
            intent.options.deadline = call.deadline()?;
            // Read the service again, regardless of why the waiting ended. If the caller's session has ended, this read
            // fails with the right error.
            read = call.read(intent.clone(), asked.clone()).await?;
            match woken {
                WakeReason::Hint => {}
                WakeReason::Time => break,
                WakeReason::End => return Err(Problem::new(Kind::ShuttingDown, "this node is shutting down")),
            }
        }
    }
    let service = Object::default()
        .field("service", &read.answer.service)
        .field("position", &read.position.to_string())
        .list("instances", read.answer.instances.into_iter().map(render));
    Ok(reply::object(StatusCode::OK, service).with_position(read.position))
}

async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, LIST)?;
    let read = call
        .read(call.read_intent(&params)?, ListServices { after, limit })
        .await?;
    let ListPage { items, next } = read.answer;
    let summary = |count: ServiceCount| wire::ServiceSummary {
        service: count.service,
        instances: count.instances.into(),
        healthy: count.healthy.into(),
    };
    let list = wire::ServiceList {
        services: items.into_iter().map(summary).collect(),
        next_cursor: next.map(|last| cursor::encode(LIST, &last)),
    };
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

/// Renders an instance as the JSON of a [`wire::Instance`].
fn render(instance: Instance) -> Object {
    let health = match instance.health {
        Health::Passing => wire::InstanceHealth::Passing,
        Health::Warning => wire::InstanceHealth::Warning,
        Health::Critical => wire::InstanceHealth::Critical,
    };
    Object::default()
        .field("instance", &instance.instance)
        .field("address", &instance.address)
        .field("health", &health)
        .stored("attributes", instance.attributes.as_deref())
        .field("rev", &instance.rev.0)
}
