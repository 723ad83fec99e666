//! Tests the table of documented errors: every error code on every route that may return it. No refused request may
//! change the state. There is one test for each code. `/openapi.json` defines the cells (route and code), and
//! `every_cell_of_the_document_is_in_the_table` checks that none is missing.
//!
//! - `valid.txt` has a valid request for each route.
//! - `every_route` derives the refusals that all routes share from those requests.
//! - `rows.txt` has the refusals that are specific to a route.
//! - `order` tests requests with two errors.
//! - `rights.txt` has the status of each valid request for each kind of caller and each preset of the policy.
//! - `outsiders` and `guests` test that responses do not reveal what the caller may not know.

mod case;
#[cfg(target_os = "linux")]
mod costs;
mod every_route;
mod fixture;
mod guests;
mod idempotency;
mod order;
mod outsiders;
mod rights;
mod route;
mod runner;

use std::collections::BTreeSet;

use axum::body::Body;
use quorate_api::ApiConfig;
use quorate_service::replica::Replica;
use quorate_state_machine::MemoryView;
use quorate_state_machine::engine::keys::Key;
use serde_json::Value;
use tower::ServiceExt;

use crate::contract;
use crate::harness::{Node, Reply};
use case::{Case, Fault, parse};
use fixture::{Fixture, fixture};
use route::{Route, routes};
use runner::CaseRunner;

/// Defines one test for each error code. A row has the test's name, the status, the code, and whether it is retryable.
macro_rules! codes {
    ($($test:ident: $status:literal $code:literal $retryable:literal,)*) => {
        pub(super) const CODES: &[(u16, &str, bool)] = &[$(($status, $code, $retryable)),*];
        $(
            #[tokio::test]
            async fn $test() {
                every_cell($status, $code).await;
            }
        )*
    };
}

codes! {
    not_found: 404 "not_found" false,
    method_not_allowed: 405 "method_not_allowed" false,
    unsupported_media_type: 415 "unsupported_media_type" false,
    too_large: 413 "too_large" false,
    bad_request: 400 "bad_request" false,
    a_body_that_does_not_come: 408 "bad_request" true,
    unauthenticated: 401 "unauthenticated" false,
    idempotency_mismatch: 422 "idempotency_mismatch" false,
    forbidden: 403 "forbidden" false,
    banned: 403 "banned" false,
    not_a_member: 403 "not_a_member" false,
    precondition_failed: 412 "precondition_failed" false,
    lock_lost: 412 "lock_lost" false,
    already_exists: 409 "already_exists" false,
    lock_held: 409 "lock_held" true,
    conflict: 409 "conflict" false,
    invalid: 422 "invalid" false,
    range_not_satisfiable: 416 "range_not_satisfiable" false,
    position_expired: 410 "position_expired" false,
    rate_limited: 429 "rate_limited" true,
    overloaded: 429 "overloaded" true,
    no_leader: 503 "no_leader" true,
    commit_unknown: 504 "commit_unknown" true,
    disk_full: 507 "disk_full" true,
}

/// A suffix that turns any route's path into an unknown path.
const NOWHERE: &str = "/nothing/at/all";

/// Codes that no request in the table can cause, each with the reason.
const ABSENT: [(&str, &str); 1] = [(
    "internal",
    "only a bug causes it; see `conventions::errors::a_panic_is_a_500_and_the_node_goes_on`",
)];

/// Returns the reason why a documented pair of route and error code has no test case, or `None` if it must have one.
/// The OpenAPI document lists the same errors for all routes under a room, and for all routes with a path parameter, so
/// some of those errors cannot occur.
fn stays_empty(route: &Route, code: &str) -> Option<&'static str> {
    if let Some((_, why)) = ABSENT.iter().find(|(absent, _)| *absent == code) {
        return Some(why);
    }
    match (route.method.as_str(), route.pattern, code) {
        ("POST", "/v1/rooms/{room}/redactions", "conflict") => Some("only while 20 purges are running"),
        (
            "DELETE",
            "/v1/reports/{report}" | "/v1/rooms/{room}/bans/{user}" | "/v1/rooms/{room}/invitations/{user}",
            "conflict",
        )
        | (
            "PUT" | "POST",
            "/v1/direct/{user}" | "/v1/rooms/{room}/messages/{seq}/reports" | "/v1/rooms/{room}/settings",
            "conflict",
        ) => Some("only below cluster version 4"),
        ("PUT", "/v1/rooms/{room}/members/{user}", "invalid") => Some("an unknown user in the path is a 404"),
        ("POST", "/v1/cluster/erase", "conflict") | ("GET", "/v1/users/{user}/export", "conflict") => {
            Some("only below cluster version 5")
        }
        ("POST", "/v1/rooms/{room}/messages" | "/v1/rooms/{room}/messages/{seq}/stop", "conflict") => {
            Some("only below cluster version 5")
        }
        ("POST", "/v1/rooms/{room}/messages/batch", "conflict") => {
            Some("only in an encrypted room; see `encrypted_rooms.rs`")
        }
        ("POST", "/v1/rooms/{room}/calls", "conflict") => {
            Some("only if the call is full or has ended; see `calls.txt`")
        }
        (_, "/v1/rooms/{room}/calls/{seq}/leave" | "/v1/rooms/{room}/calls/{seq}/decline", "conflict") => {
            Some("only below cluster version 5")
        }
        ("POST", "/v1/rooms/{room}/signals", "conflict") => Some("only in a room of more than 1000 members"),
        ("PUT", "/v1/matrix/services/{service}", "not_found") => Some("a missing service is created"),
        (_, "/v1/matrix/apps/{app}/block", "not_found") => Some("any address can be blocked"),
        (_, "/v1/matrix/apps/{app}/block", "conflict") => Some("only below cluster version 7, or with 200 blocks"),
        ("PUT", "/v1/undo" | "/v1/cluster/auth", "conflict") | ("DELETE", "/v1/cluster/backups", "conflict") => {
            Some("only below cluster version 6")
        }
        ("PUT", "/v1/users/{user}/imported", "conflict") => Some("only below cluster version 6"),
        (_, "/v1/previews" | "/v1/rooms/{room}/messages/{seq}/previews", "conflict") => {
            Some("only below cluster version 6")
        }
        ("DELETE", "/v1/invite-links/{id}", "conflict") => Some("only below cluster version 6"),
        (_, "/v1/rooms/{room}/unread" | "/v1/me/notes", "conflict")
        | ("DELETE", "/v1/me/scheduled/{name}", "conflict") => Some("only below cluster version 6"),
        (_, "/v1/mail/server" | "/v1/me/email/digests", "conflict") => Some("only below cluster version 6"),
        (_, "/v1/settings" | "/v1/settings/adopt", "conflict") => Some("only with real nodes or issuers"),
        ("GET", "/metrics", "unauthenticated" | "forbidden") => Some("only with `--metrics-addr`"),
        (_, "/v1/me/erasure" | "/v1/erasure-requests/{user}" | "/v1/erasure-requests/{user}/approve", "conflict") => {
            Some("only below cluster version 7, or for the last admin; see `erasure_requests.txt`")
        }
        (_, "/v1/direct" | "/v1/removals/{user_id}", "conflict") => Some("only below cluster version 7"),
        (_, pattern, "conflict") if pattern.ends_with("/dependents") || pattern.ends_with("/takeover") => {
            Some("only below cluster version 7")
        }
        (_, pattern, "conflict") if pattern.contains("/access") => Some("only below cluster version 7"),
        (_, "/v1/me/notifications/preferences", "conflict") => Some("only below cluster version 7"),
        ("DELETE", "/v1/me/reminders/{name}", "conflict") => Some("only below cluster version 6"),
        ("DELETE", "/v1/me/assistants/{assistant}", "conflict") => Some("only below cluster version 7"),
        ("PATCH", "/v1/policy/advice", "conflict") => Some("only below cluster version 7"),
        (_, "/v1/team" | "/v1/emoji/{emoji}", "conflict") => Some("only below cluster version 7, or at a limit"),
        ("PUT", "/v1/emoji/{emoji}", "not_found") => Some("a missing emoji is created"),
        ("GET", "/", "bad_request") => Some("the page ignores its query string"),
        ("PUT", "/v1/me/data/{name}", "not_found") => Some("a missing value is created"),
        ("PUT", "/v1/locks/{lock}", "not_found") => Some("a missing lock is created"),
        ("DELETE", "/v1/sessions/{session}" | "/v1/me/data/{name}", "conflict") => Some("only below cluster version 4"),
        ("POST", "/v1/users/{user}/sessions" | "/v1/users/{user}/password-reset", "conflict") => {
            Some("only below cluster version 4")
        }
        (_, "/v1/user-groups/{group}" | "/v1/rooms/{room}/notifications", "conflict") => {
            Some("only below cluster version 6, or at a limit")
        }
        ("PUT", "/v1/push/apps/{app}", "not_found") => Some("a missing app is created"),
        (_, "/v1/push/apps/{app}", "conflict") => Some("only below cluster version 6, or at a limit"),
        (_, "/v1/push/key" | "/v1/me/notifications", "conflict")
        | ("DELETE", "/v1/me/devices/{device}/push", "conflict") => Some("only below cluster version 4"),
        ("POST", "/v1/sessions", "already_exists") => Some("only if a hundred similar names are taken"),
        ("DELETE", "/v1/users/{user}/identities", "conflict") => Some("only below cluster version 4"),
        ("PUT", "/v1/users/{user}/password", "conflict") => Some("only below cluster version 4"),
        ("PUT", "/v1/users/{user}/password", "not_found") => Some("an unknown user gets 401"),
        ("GET", "/v1/search", "conflict") => Some("only below cluster version 4, and with search off"),
        ("GET", "/v1/overview" | "/v1/stream" | "/v1/sync" | "/v1/unread", "conflict") => {
            Some("only below cluster version 4")
        }
        ("PUT" | "DELETE", "/v1/locks/{lock}", "conflict") => Some("only below cluster version 4"),
        (_, "/v1/rooms/{room}/threads/{seq}/follow", "conflict") => Some("only below cluster version 5"),
        ("GET", "/v1/locks/{lock}/stream", "not_found") => Some("a missing lock is shown as free"),
        (_, pattern, "conflict") if needs_no_creation(pattern) => Some("only below cluster version 4"),
        (_, pattern, "not_a_member" | "banned") if pattern.contains("/incoming") => {
            Some("a caller who is not an owner gets forbidden")
        }
        (_, pattern, "conflict") if is_queue_route(pattern) => Some("only below cluster version 4, or at a limit"),
        ("GET", "/v1/records/{collection}/{key}", "not_found") => None,
        ("GET" | "PUT", pattern, "not_found") if needs_no_creation(pattern) => {
            Some("a missing entity is shown as empty, or created")
        }
        ("PATCH", "/v1/policy", "conflict")
        | (
            "DELETE",
            "/v1/files/{file}" | "/v1/users/{user}/suspension" | "/v1/rooms/{room}/reports/{report}",
            "conflict",
        ) => Some("only below cluster version 5"),
        (_, pattern, "conflict") if is_about_sign_in_methods(pattern) => {
            Some("only below cluster version 5, or at a limit")
        }
        ("PUT", "/v1/me/password", "invalid") => Some("only under a policy; see `accounts::factors`"),
        (_, "/v1/checks/{check}", "conflict") => Some("only below cluster version 5, or at a limit"),
        (_, _, "forbidden") if route.is_sign_in() => Some("only under a policy, or see `moderation::suspensions`"),
        ("POST", "/v1/users" | "/api/users", "invalid") | ("PUT", "/v1/users/{user}/password", "invalid") => {
            Some("only under a policy; see `accounts::policy`")
        }
        ("GET", "/readyz", "shutting_down") => Some("only a real server shuts down; see `sockets`"),
        _ => None,
    }
}

/// Returns whether the route is about elections, services or collections, which need not be created first.
fn needs_no_creation(pattern: &str) -> bool {
    matches!(pattern.split('/').nth(2), Some("elections" | "services" | "records"))
}

fn is_about_sign_in_methods(pattern: &str) -> bool {
    let parts = [
        "/keys",
        "/factors",
        "/passkeys",
        "/totp",
        "/recovery-codes",
        "/confirmation",
        "/me/password",
    ];
    parts.iter().any(|part| pattern.contains(part))
}

fn is_queue_route(pattern: &str) -> bool {
    pattern.contains("/incoming") || matches!(pattern.split('/').nth(2), Some("changes" | "consumers" | "hooks"))
}

async fn cases(world: &Fixture) -> Vec<Case> {
    let mut cases = parse(include_str!("rows.txt"), true, world);
    for route in routes(world).await {
        cases.extend(every_route::cases(&route, world));
    }
    cases
}

async fn every_cell(status: u16, code: &str) {
    let world = fixture().await;
    let bench = CaseRunner::new(world);
    let mut cases = cases(world).await;
    cases.retain(|case| (case.status, case.code) == (status, code));
    assert!(!cases.is_empty(), "the table has no row {status} {code}");
    for case in cases {
        bench.assert_refuses(&case).await;
    }
}

/// Asserts that the two states are byte-identical. Prints only the changed keys, because a whole state is too long.
fn unchanged(case: &Case, before: &MemoryView, after: &MemoryView) {
    if before == after {
        return;
    }
    let pairs = |state: &MemoryView| -> BTreeSet<(Vec<u8>, Vec<u8>)> {
        state
            .iter()
            .map(|(key, value)| (key.to_vec(), value.to_vec()))
            .collect()
    };
    let (before, after) = (pairs(before), pairs(after));
    let changed = before.symmetric_difference(&after).map(|(key, _)| Key::decode(key));
    panic!("{case}: the request changed {:?}", changed.collect::<Vec<_>>());
}

/// Asserts that the response is the expected refusal, in the documented form and with all standard headers.
fn check(case: &Case, node: &Node, reply: &Reply) {
    let Case {
        status,
        code,
        detail_word: says,
        ..
    } = case;
    let (status, code) = (*status, *code);
    let text = String::from_utf8_lossy(&reply.body);
    assert_eq!(reply.status, status, "{case}: {text}");
    assert_eq!(reply.header("content-type"), "application/problem+json", "{case}");
    let problem: Value = serde_json::from_slice(&reply.body).unwrap_or_else(|_| panic!("{case}: {text}"));
    let mut codes = CODES.iter().chain(long::CODES);
    let (_, _, retryable) = codes.find(|row| (row.0, row.1) == (status, code)).unwrap();
    for (member, expected) in [
        ("type", Value::from(format!("urn:quorate:problem:{code}"))),
        ("status", status.into()),
        ("code", code.into()),
        ("request_id", "row".into()),
        ("retryable", (*retryable).into()),
        (
            "outcome",
            if code == "commit_unknown" {
                "unknown"
            } else {
                "not_applied"
            }
            .into(),
        ),
    ] {
        assert_eq!(problem[member], expected, "{case}: {member} of {problem}");
    }
    for member in ["title", "detail"] {
        let said = problem[member].as_str().is_some_and(|text| !text.is_empty());
        assert!(said, "{case}: no {member} in {problem}");
    }
    let detail = problem["detail"].as_str().unwrap().to_ascii_lowercase();
    assert!(detail.contains(says), "{case}: {detail:?} does not say {says:?}");
    let more = |member| problem.get(member).is_some();
    assert_eq!(
        (more("holders"), more("queue")),
        (code == "lock_held", code == "lock_held"),
        "{case}"
    );
    let is_read = case.request.method == "GET" && case.request.path().starts_with("/v1/rooms");
    if is_read {
        assert_eq!(more("oldest"), code == "position_expired", "{case}: {problem}");
    }

    let is_route = case.request.path().starts_with("/v1/") || case.request.path().starts_with("/api/");
    let is_route = is_route && !["/v1/sign-in", "/v1/mail", "/v1/nodes"].contains(&case.request.path());
    let is_route = is_route && !case.request.path().starts_with("/v1/hand-overs/");
    let level = match case.request.target.split_once("level=") {
        _ if !is_route || case.request.method != "GET" || case.request.path().ends_with(NOWHERE) => "",
        None => "linearizable",
        Some((_, "local")) => "local",
        Some(_) => "",
    };
    // The `WWW-Authenticate` header names an invalid token as the reason, except in a sign-in, where the password may
    // be the reason.
    let mut sent = case.request.headers.iter();
    let has_token = sent.any(|(name, value)| name == "authorization" && value.starts_with("Bearer "));
    let challenge = match has_token && !case.request.is_sign_in() {
        true => "Bearer error=\"invalid_token\"",
        false => "Bearer",
    };
    let state = node.replica.status();
    let leader = state.leader.map_or(String::new(), |leader| leader.to_string());
    for (name, expected) in [
        ("x-request-id", "row"),
        ("x-quorate-node", "1"),
        ("x-quorate-leader", &leader),
        ("x-quorate-term", "7"),
        ("x-quorate-position", &state.position.to_string()),
        ("x-quorate-level", level),
        ("cache-control", "no-store"),
        ("retry-after", if matches!(status, 429 | 503) { "1" } else { "" }),
        ("www-authenticate", if status == 401 { challenge } else { "" }),
        ("idempotency-replayed", ""),
        ("etag", ""),
        ("location", ""),
        ("link", ""),
    ] {
        assert_eq!(reply.header(name), expected, "{case}: {name}");
    }
    let allow = reply.headers.contains_key("allow");
    assert_eq!(allow, status == 405, "{case}: Allow");
}

fn node_for_valid_requests(world: &Fixture, config: ApiConfig) -> Node {
    let node = world.node(config);
    node.replica.admin.lock().unwrap().verification = Some(quorate_service::replica::Verification {
        index: 7,
        revision: 3,
        nodes: Vec::new(),
    });
    node
}

/// The base requests must succeed. Otherwise a refusal after adding an error would prove nothing.
#[tokio::test]
async fn a_valid_request_gets_the_documented_response() {
    let world = fixture().await;
    for route in routes(world).await {
        let node = node_for_valid_requests(world, ApiConfig::default());
        let request = route.valid.to_request(false);
        // `Node::call` checks the body against the document. A stream never ends, so its body is not read.
        let status = if route.pattern.ends_with("/stream") || route.pattern == "/v1/ws" {
            let response: http::Response<Body> = node.router.clone().oneshot(request).await.unwrap();
            response.status()
        } else {
            node.call(request).await.status
        };
        assert_eq!(status, route.status, "{} {}", route.method, route.pattern);
    }
}

#[tokio::test]
async fn every_cell_of_the_document_is_in_the_table() {
    let world = fixture().await;
    let document = contract::document().await;
    let covered: BTreeSet<(String, &str, u16, &str)> = cases(world)
        .await
        .into_iter()
        .filter_map(|case| {
            let (route, _) = contract::route_of(document, &case.request.target)?;
            Some((case.request.method, route, case.status, case.code))
        })
        .collect();
    let mut missing = Vec::new();
    for route in routes(world).await {
        for (status, code) in &route.errors {
            let there = covered.contains(&(route.method.clone(), route.pattern, *status, *code));
            let cell = format!("{} {}: {status} {code}", route.method, route.pattern);
            match (there, stays_empty(&route, code)) {
                (true, None) | (false, Some(_)) => {}
                (true, Some(why)) => panic!("{cell} has a case, but is listed as empty: {why}"),
                (false, None) => missing.push(cell),
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}

#[tokio::test]
async fn every_code_has_a_test() {
    let document = contract::document().await;
    let all = document["components"]["schemas"]["Problem"]["properties"]["code"]["enum"].as_array();
    let all: BTreeSet<&str> = all.unwrap().iter().map(|code| code.as_str().unwrap()).collect();
    let tested = CODES.iter().chain(long::CODES).map(|(_, code, _)| *code);
    let absent = ABSENT.iter().map(|(code, _)| *code);
    assert_eq!(tested.chain(absent).collect::<BTreeSet<_>>(), all);
}

mod long {
    use super::*;

    codes! {
        not_ready: 503 "not_ready" true,
        shutting_down: 503 "shutting_down" true,
    }

    /// A `HEAD` request gets the same status and content type as a `GET`, but no body.
    #[tokio::test]
    async fn a_head_is_refused_like_a_get() {
        let world = fixture().await;
        let node = world.node(ApiConfig::default());
        let before = node.replica.state();
        for mut case in cases(world).await {
            // `HEAD` ignores ranges, so skip the 416 cases.
            if case.request.method != "GET" || case.status == 416 || !matches!(case.fault, Fault::Nothing) {
                continue;
            }
            case.request.method = "HEAD".to_owned();
            let reply = node.call(case.request.to_request(false)).await;
            assert_eq!((reply.status.as_u16(), reply.body.len()), (case.status, 0), "{case}");
            assert_eq!(reply.header("content-type"), "application/problem+json", "{case}");
            unchanged(&case, &before, &node.replica.state());
        }
    }
}
