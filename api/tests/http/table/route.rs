//! A route as the OpenAPI document describes it, together with a valid request.

use std::collections::BTreeSet;

use serde_json::Value;

use super::case::{RequestSpec, parse};
use super::fixture::Fixture;
use crate::contract;
use crate::conventions::openapi::operations;

/// The operations whose valid request needs a fresh code, an authenticator or a provider. `accounts::factors` and the
/// page's tests in Chromium have them.
const NEED_A_DEVICE: [(&str, &str); 10] = [
    ("PUT", "/v1/me/totp"),
    ("POST", "/v1/me/passkeys/begin"),
    ("POST", "/v1/me/passkeys/finish"),
    ("POST", "/v1/me/confirmation/begin"),
    ("POST", "/v1/sessions/passkey/begin"),
    ("POST", "/v1/sessions/passkey/finish"),
    ("GET", "/v1/sign-in/{issuer}"),
    ("GET", "/v1/sign-in/{issuer}/callback"),
    ("POST", "/v1/sign-in/{issuer}/logout"),
    ("POST", "/v1/settings/test-sign-in"),
];

/// The operations whose valid request needs an SMTP server or a mail. `accounts::mail` has them.
const NEED_MAIL: [(&str, &str); 7] = [
    ("POST", "/v1/mail/resume"),
    ("POST", "/v1/mail/test"),
    ("POST", "/v1/mail/password-resets"),
    ("GET", "/v1/mail/unsubscribe/{token}"),
    ("POST", "/v1/mail/unsubscribe/{token}"),
    ("PUT", "/v1/me/email"),
    ("POST", "/v1/me/email/confirm"),
];

pub(super) struct Route {
    pub(super) method: String,
    /// For example `/v1/rooms/{room}`.
    pub(super) pattern: &'static str,
    /// The status of the response to the valid request.
    pub(super) status: u16,
    pub(super) valid: RequestSpec,
    /// The documented errors, as status and code.
    pub(super) errors: BTreeSet<(u16, &'static str)>,
    /// The parameters, as location (`path`, `query` or `header`) and name.
    pub(super) parameters: Vec<(&'static str, &'static str)>,
    /// The schema of the JSON body, or `None` if the route takes no JSON body.
    pub(super) body: Option<&'static Value>,
    /// Whether the body may be omitted.
    pub(super) body_optional: bool,
}

pub(super) async fn routes(world: &Fixture) -> Vec<Route> {
    let document = contract::document().await;
    let sound = parse(include_str!("valid.txt"), false, world);
    let by_route: Vec<_> = sound
        .iter()
        .filter_map(|case| Some((contract::route_of(document, &case.request.target)?.0, case)))
        .collect();
    let mut operations = operations(document);
    // Incoming hooks have no caller and accept any body, so most of the table does not apply. `incoming` tests them.
    operations.retain(|(_, pattern, _)| *pattern != "/in/{token}");
    operations.retain(|(method, pattern, _)| !NEED_A_DEVICE.contains(&(method.as_str(), *pattern)));
    // These need a mail server, or count as sign-ins. `accounts::invite_links` and the page's tests have them.
    operations.retain(|(method, pattern, _)| method != "POST" || !pattern.starts_with("/v1/invite-links/"));
    operations.retain(|(method, pattern, _)| !NEED_MAIL.contains(&(method.as_str(), *pattern)));
    // These ignore tokens, although they read the state. `chat::team::emoji` has them.
    operations.retain(|(method, pattern, _)| method != "GET" || !["/v1/team", "/v1/pictures/{file}"].contains(pattern));
    let routes = operations.into_iter().map(|(method, pattern, operation)| {
        let (_, case) = by_route
            .iter()
            .find(|(route, case)| *route == pattern && case.request.method == method)
            .unwrap_or_else(|| panic!("valid.txt has no request for {method} {pattern}"));
        let parameters = operation["parameters"].as_array().unwrap().iter().map(|parameter| {
            let parameter = resolved(document, parameter);
            (parameter["in"].as_str().unwrap(), parameter["name"].as_str().unwrap())
        });
        let body = operation
            .get("requestBody")
            .filter(|body| body["content"].get("application/json").is_some());
        Route {
            method,
            pattern,
            status: case.status,
            valid: case.request.clone(),
            errors: errors(document, operation),
            parameters: parameters.collect(),
            body: body.map(|body| resolved(document, &body["content"]["application/json"]["schema"])),
            body_optional: body.is_some_and(|body| body["required"] == false),
        }
    });
    routes.collect()
}

fn resolved(document: &'static Value, value: &'static Value) -> &'static Value {
    match value["$ref"].as_str() {
        Some(reference) => document.pointer(reference.strip_prefix('#').unwrap()).unwrap(),
        None => value,
    }
}

fn errors(document: &'static Value, operation: &'static Value) -> BTreeSet<(u16, &'static str)> {
    let responses = operation["responses"].as_object().unwrap().iter();
    let errors = responses.flat_map(|(status, response)| {
        let response = resolved(document, response);
        let schema = &response["content"]["application/problem+json"]["schema"];
        let codes = schema["properties"]["code"]["enum"].as_array().into_iter().flatten();
        codes.map(move |code| (status.parse().unwrap(), code.as_str().unwrap()))
    });
    errors.collect()
}

impl Route {
    pub(super) fn may_return(&self, status: u16, code: &'static str) -> bool {
        self.errors.contains(&(status, code))
    }

    /// Returns whether the route needs no authentication, like the health probes. The metrics need it only on a node
    /// with `--metrics-addr`, which the tests of processes cover.
    pub(super) fn is_probe(&self) -> bool {
        !self.may_return(401, "unauthenticated") || self.pattern == "/metrics"
    }

    pub(super) fn is_read(&self) -> bool {
        self.method == "GET"
    }

    /// Returns whether this is an administration route, which the replica handles without a state machine command.
    pub(super) fn is_admin(&self) -> bool {
        let is_command = [
            "/v1/cluster/auth",
            "/v1/cluster/erase",
            "/v1/cluster/files",
            "/v1/cluster/backups",
        ]
        .contains(&self.pattern);
        (self.pattern.starts_with("/v1/cluster/") && !is_command) || self.pattern.starts_with("/v1/backup")
    }

    /// Returns whether the route is not a `GET` but stores nothing, like typing and presence.
    pub(super) fn is_ephemeral(&self) -> bool {
        !self.is_read()
            && [
                "/v1/files/{file}/link",
                "/v1/me/hand-over",
                "/v1/me/totp/begin",
                "/v1/presence",
                "/v1/push/apps/{app}/test",
                "/v1/rooms/{room}/messages/{seq}/append",
                "/v1/rooms/{room}/signals",
                "/v1/rooms/{room}/typing",
            ]
            .contains(&self.pattern)
    }

    /// Returns whether the route proposes a command to the log, and so supports conditions.
    pub(super) fn is_command(&self) -> bool {
        self.may_return(412, "precondition_failed")
    }

    /// Returns whether the route stores its result under an idempotency key.
    pub(super) fn takes_keys(&self) -> bool {
        self.may_return(422, "idempotency_mismatch")
    }

    /// Returns whether the route is a read that can wait for a minimum position.
    pub(super) fn takes_positions(&self) -> bool {
        self.is_read() && self.may_return(410, "position_expired")
    }

    pub(super) fn is_sign_in(&self) -> bool {
        let way = (self.method.as_str(), self.pattern);
        matches!(way, ("POST", "/v1/sessions") | ("PUT", "/v1/users/{user}/password"))
    }
}
