//! The route that serves Prometheus metrics.

use axum::response::Response;
use http::{HeaderValue, StatusCode, header};
use quorate_client::wire;
use quorate_service::metrics::Metrics;
use quorate_service::replica::Level;
use quorate_state_machine::Code;

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table.section("Health").add(
        Operation::probe(wire::METRICS, "Read the Prometheus metrics")
            .description("Needs no token. On a node with `--metrics-addr`, it is for admins and root.")
            .errors(&[Code::Unauthenticated, Code::Forbidden])
            .text("text/plain; version=0.0.4"),
        get,
    )
}

pub(super) async fn get(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    if call.app.guards_metrics {
        // The metrics are needed most when there is no majority to confirm a role.
        let intent = call.admin_intent(&params)?;
        call.check_admin_at(Level::Local, &intent, None).await?;
    }
    let text = call.app.metrics.text();
    let text = text.map_err(|error| Problem::internal(format!("failed to write the metrics: {error}"), false))?;
    let response = reply::plain(StatusCode::OK, text);
    match HeaderValue::try_from(Metrics::content_type()) {
        Ok(content_type) => Ok(response.with(header::CONTENT_TYPE, content_type)),
        Err(_) => Ok(response),
    }
}
