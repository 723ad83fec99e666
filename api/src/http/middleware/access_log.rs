//! Records requests in the access log and the metrics.

use std::fmt;
use std::time::Duration;

use http::Method;
use quorate_service::Service;

/// A finished request, as the metrics and the log record it.
pub(crate) struct AccessLog {
    pub(crate) route: &'static str,
    /// One of a small fixed set, because it is a metric label.
    pub(crate) method: &'static str,
    pub(crate) status: u16,
    pub(crate) took: Duration,
}

impl AccessLog {
    pub(crate) fn record(&self, service: &Service, id: impl fmt::Display, caller: &str) {
        let Self {
            route,
            method,
            status,
            took,
        } = *self;
        service.metrics.record_response(route, method, status, took);
        let ms = took.as_secs_f64() * 1000.0;
        // Every 5xx is logged as a warning, including the 503 and 504 of a node without a leader. Health probes are
        // exempt, because they repeat constantly and 503 is a normal result for them.
        let probe = matches!(route, "/livez" | "/readyz" | "/leader");
        if status >= 500 && !probe {
            tracing::warn!(request_id = %id, method, route, status, ms, caller, "request failed");
        } else if status >= 400 && !probe {
            tracing::info!(request_id = %id, method, route, status, ms, caller, "request refused");
        } else {
            tracing::debug!(request_id = %id, method, route, status, ms, caller, "request answered");
        }
    }
}

/// Maps a method to a metric label. A client can send any token as a method, but a label must have few values.
pub(super) fn method_label(method: &Method) -> &'static str {
    match method.as_str() {
        "GET" => "GET",
        "HEAD" => "HEAD",
        "POST" => "POST",
        "PUT" => "PUT",
        "PATCH" => "PATCH",
        "DELETE" => "DELETE",
        "OPTIONS" => "OPTIONS",
        _ => "other",
    }
}
