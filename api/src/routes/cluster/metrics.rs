//! The route that serves Prometheus metrics.

use axum::response::Response;
use http::{HeaderValue, StatusCode, header};
use quorate_client::wire;
use quorate_service::metrics::Metrics;

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table.section("Health").add(
        Operation::probe(wire::METRICS, "Read the Prometheus metrics").text("text/plain; version=0.0.4"),
        get,
    )
}

pub(super) async fn get(call: Call) -> Result<Response, Problem> {
    call.params()?;
    let text = call.app.metrics.text();
    let text = text.map_err(|error| Problem::internal(format!("failed to write the metrics: {error}"), false))?;
    let response = reply::plain(StatusCode::OK, text);
    match HeaderValue::try_from(Metrics::content_type()) {
        Ok(content_type) => Ok(response.with(header::CONTENT_TYPE, content_type)),
        Err(_) => Ok(response),
    }
}
