//! The request metadata that is kept after the handler has consumed the request. It supplies the common response
//! headers and the access log.

use std::time::Duration;

use http::header::{self, HeaderName, HeaderValue};
use http::request::Parts;
use http::{HeaderMap, Method};
use quorate_service::Service;
use quorate_service::admission::rate_limit::Verdict;

use super::access_log::{AccessLog, method_label};
use super::user_rate::USER_POLICY;
use crate::http::header_names::{
    X_LEADER, X_LEVEL, X_NODE, X_NODE_LIST, X_POSITION, X_REQUEST_ID, X_TERM, X_USER, number_header, position_header,
};
use crate::http::headers;
use crate::http::operation::{Operation, RatePolicy, RouteKind};

const CREDENTIALS: [HeaderName; 2] = [header::AUTHORIZATION, X_USER];

pub(super) struct RequestMeta {
    route: &'static str,
    pub(super) rule: RouteKind,
    method: Method,
    request_id: HeaderValue,
    caller: Option<HeaderValue>,
    /// `Authorization` and `X-Quorate-User`.
    credentials: [Option<HeaderValue>; 2],
    level: Option<&'static str>,
    pub(super) declared_bytes: Option<u64>,
    pub(super) expects_continue: bool,
    /// Whether the request carries a token that a 401 response should report as invalid.
    pub(super) has_token: bool,
    /// `None` if no rate limit applies.
    pub(super) rate: Option<Verdict>,
}

impl RequestMeta {
    pub(super) fn of(parts: &Parts, operation: &Operation, rate: Option<Verdict>) -> Self {
        let (route, rule) = (operation.path, operation.rule);
        let level = match rule {
            RouteKind::Read => level(parts.uri.query()),
            RouteKind::Probe | RouteKind::Write(_) => None,
        };
        Self {
            route,
            rule,
            method: parts.method.clone(),
            request_id: headers::request_id(&parts.headers),
            // Never log the token itself.
            caller: match parts.headers.contains_key(header::AUTHORIZATION) {
                true => Some(HeaderValue::from_static("(token)")),
                false => parts.headers.get(X_USER).cloned(),
            },
            credentials: CREDENTIALS.map(|name| parts.headers.get(name).cloned()),
            level,
            declared_bytes: declared_bytes(&parts.headers),
            expects_continue: parts.headers.contains_key(header::EXPECT),
            // Do not blame the token if a sign-in gets 401, because the cause is usually the password.
            has_token: operation.rate != RatePolicy::SignIn && headers::has_token(&parts.headers),
            rate,
        }
    }

    pub(super) fn request_id(&self) -> String {
        self.request_id
            .to_str()
            .expect("a request id is visible ASCII")
            .to_owned()
    }

    /// Returns the headers that identify the caller.
    pub(super) fn credentials(&self) -> HeaderMap {
        let both = CREDENTIALS.into_iter().zip(self.credentials.clone());
        both.filter_map(|(name, value)| Some((name, value?))).collect()
    }

    /// Adds the headers that every response has, including errors.
    pub(super) fn add_common_headers(&self, service: &Service, headers: &mut HeaderMap) {
        let status = service.replica.status();
        headers.insert(X_REQUEST_ID, self.request_id.clone());
        headers.insert(X_NODE, number_header(status.node));
        headers.insert(
            X_LEADER,
            status.leader.map_or(HeaderValue::from_static(""), number_header),
        );
        headers.insert(X_TERM, number_header(status.term));
        headers.insert(X_NODE_LIST, HeaderValue::from(service.replica.node_list_tag()));
        if !headers.contains_key(X_POSITION) {
            headers.insert(X_POSITION, position_header(status.position));
        }
        if let Some(level) = self.level
            && !headers.contains_key(X_LEVEL)
        {
            headers.insert(X_LEVEL, HeaderValue::from_static(level));
        }
        for (name, value) in self.rate.iter().flat_map(|verdict| verdict.headers(USER_POLICY)) {
            headers.insert(name, value);
        }
    }

    /// Records the request in the log and metrics. Message texts, passwords and error details, which may quote them,
    /// are never logged.
    pub(super) fn record(&self, service: &Service, status: u16, took: Duration) {
        let noted = AccessLog {
            route: self.route,
            method: method_label(&self.method),
            status,
            took,
        };
        let id = self.request_id.to_str().unwrap_or_default();
        let unnamed = if service.accounts.enforced {
            "(anonymous)"
        } else {
            "root"
        };
        let caller = self
            .caller
            .as_ref()
            .map_or(unnamed, |caller| caller.to_str().unwrap_or("(not ASCII)"));
        noted.record(service, id, caller);
    }
}

/// Returns the requested read level for the response header, or `None` if it is not a valid level.
fn level(query: Option<&str>) -> Option<&'static str> {
    let asked = query
        .unwrap_or_default()
        .split('&')
        .find_map(|pair| pair.strip_prefix("level="));
    match asked {
        None | Some("linearizable") => Some("linearizable"),
        Some("local") => Some("local"),
        Some(_) => None,
    }
}

fn declared_bytes(headers: &HeaderMap) -> Option<u64> {
    headers.get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels() {
        assert_eq!(level(None), Some("linearizable"));
        assert_eq!(level(Some("limit=1&level=local")), Some("local"));
        assert_eq!(level(Some("level=strong")), None);
    }
}
