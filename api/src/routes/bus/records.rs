//! Routes for records, which are JSON values stored under a collection and a key.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_client::wire::schema::{Name, RecordKey};
use quorate_state_machine::bus::records::{self, KEY_BYTES_MAX};
use quorate_state_machine::{Code, DeleteRecord, GetRecord, ListPage, ListRecords, PutRecord, Record, TypedQuery};
use serde_json::json;

use crate::http::cursor::{self, List};
use crate::http::json::{Object, bodies};
use crate::http::operation::{CURSOR, Occurrence, Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::http::{checks, headers};
use crate::routes::{Table, with_next_link};

const LIST: List = List('k');
const PREFIX: Parameter = Parameter {
    occurrence: Occurrence::MayBeEmpty,
    ..Parameter::optional(
        "prefix",
        || {
            json!({"type": "string", "maxLength": KEY_BYTES_MAX, "format": "quorate-text",
                   "description": "The limit is in bytes."})
        },
        "Only the keys that begin with this prefix.",
    )
};

pub(super) fn routes(table: Table) -> Table {
    let in_collection = |operation: Operation| {
        operation
            .segment::<Name>("collection", "The collection's name, percent-encoded.")
            .segment::<RecordKey>("key", "The record's key, percent-encoded.")
            .errors(&[Code::Forbidden])
    };
    table
        .section("Records")
        .add(
            in_collection(Operation::new(wire::PUT_RECORD, "Create or replace a record"))
                .description(
                    "For admins and services. Every write gets a new revision, even if the value is unchanged.",
                )
                .entity()
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            put,
        )
        .add(
            in_collection(Operation::new(wire::GET_RECORD, "Read a record"))
                .description("For admins and services.")
                .entity(),
            get,
        )
        .add(
            in_collection(Operation::new(wire::DELETE_RECORD, "Delete a record"))
                .description("For admins and services.")
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            delete,
        )
        .add(
            in_collection(Operation::new(wire::LIST_RECORDS, "List a collection"))
                .description("For admins and services. Sorted by key. Each page is read from one consistent state.")
                .query(&[PREFIX])
                .list(),
            list,
        )
}

fn path(call: &Call) -> Result<(String, String), Problem> {
    let (collection, key) = (call.text("collection")?, call.text("key")?);
    records::check_path(&collection, &key).map_err(Problem::refused)?;
    Ok((collection, key))
}

async fn put(call: Call) -> Result<Response, Problem> {
    let bodies::PutRecord { value, ttl_ms } = call.json()?;
    let value = checks::record_value(value)?;
    let intent = call.write_intent()?;
    let (collection, key) = path(&call)?;
    let command = PutRecord {
        collection,
        key,
        value,
        ttl_ms,
    };
    let committed = call.write_checked(intent, command).await?;
    let record = render(committed.result.clone(), call.app.replica.status().elapsed_ms);
    Ok(reply::object(StatusCode::OK, record)
        .with_etag(committed.result.rev.0)
        .with_commit(&committed))
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let (collection, key) = path(&call)?;
    let read = call.read(intent, GetRecord { collection, key }).await?;
    let rev = read.answer.rev.0;
    // Never respond with 304 for a record with a ttl, because `expires_in_ms` changes under the same revision.
    let response = match read.answer.ttl.is_none() && headers::has_revision(&call.parts.headers, rev) {
        true => reply::not_modified(),
        false => reply::object(
            StatusCode::OK,
            render(read.answer, call.app.replica.status().elapsed_ms),
        ),
    };
    Ok(response.with_etag(rev).with_position(read.position))
}

async fn delete(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (collection, key) = path(&call)?;
    call.write_no_content(intent, DeleteRecord { collection, key }).await
}

async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let after = params.get(CURSOR.name).map(|cursor| cursor::decode_text(LIST, cursor));
    let asked = ListRecords {
        collection: call.name("collection")?,
        prefix: params.get(PREFIX.name).unwrap_or_default().to_owned(),
        after: after.transpose()?,
        limit: params.limit()?,
    };
    asked.check().map_err(Problem::refused)?;
    let read = call.read(call.read_intent(&params)?, asked).await?;
    let ListPage { items, next } = read.answer;
    let now_ms = call.app.replica.status().elapsed_ms;
    let next_cursor = next.map(|last| cursor::encode(LIST, &last));
    let list = Object::default()
        .list("records", items.into_iter().map(|record| render(record, now_ms)))
        .optional("next_cursor", next_cursor.as_ref());
    let response = reply::object(StatusCode::OK, list).with_position(read.position);
    Ok(with_next_link(response, &call, &params, next_cursor.as_deref()))
}

/// Renders a record as the JSON of a [`wire::Record`].
fn render(record: Record, now_ms: u64) -> Object {
    Object::default()
        .field("collection", &record.collection)
        .field("key", &record.key)
        .encoded("value", record.value.as_bytes())
        .field("rev", &record.rev.0)
        .optional("expires_in_ms", record.ttl.map(|ttl| ttl.left_ms(now_ms)))
}
