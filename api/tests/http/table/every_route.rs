//! Generates the refusals that all routes share, by putting one error into each route's valid request. The cases are
//! derived from the OpenAPI document, so a new parameter, header or field is tested automatically.

use quorate_service::replica::{AdminError, RaftState, ReplicaError};
use serde_json::{Map, Value, json};

use super::NOWHERE;
use super::case::{Case, Fault, RequestSpec};
use super::fixture::{Fixture, USED_KEY};
use super::route::Route;

/// A position from another epoch of the store's history, such as before a restore. The node treats it as expired.
const EXPIRED: &str = "77.1.1";

pub(super) fn cases(route: &Route, world: &Fixture) -> Vec<Case> {
    let mut cases = no_route(route);
    cases.extend(query(route));
    cases.extend(path(route));
    cases.extend(headers(route, world));
    if route.body.is_some() {
        cases.extend(body(route));
    }
    if !route.is_probe() {
        cases.extend(caller(route, world));
        cases.extend(node(route));
    }
    if !route.is_read() {
        cases.extend(size(route));
    }
    if route.is_command() {
        cases.extend(conditions(route, world));
    }
    if route.pattern == "/v1/files" {
        let quota = Fault::Bound("files", |limits| limits.file_quota_bytes = 1);
        cases.push(Case::new(409, "conflict", route.valid.clone()).with(quota));
        let used = route.valid.clone().header("idempotency-key", USED_KEY);
        cases.push(Case::new(422, "idempotency_mismatch", used));
    }
    if route.pattern.contains("{room}") && !route.pattern.contains("/incoming") {
        cases.push(Case::new(403, "banned", route.valid.clone().by_user("mallory")));
    }
    cases.extend(replica(route));
    cases
}

fn bad(ask: RequestSpec) -> Case {
    Case::new(400, "bad_request", ask)
}

fn no_route(route: &Route) -> Vec<Case> {
    let nowhere = format!("{}{NOWHERE}", route.valid.path());
    let frob = RequestSpec {
        method: "FROB".to_owned(),
        ..route.valid.clone()
    };
    vec![
        Case::new(404, "not_found", route.valid.clone().with_target(nowhere)),
        Case::new(405, "method_not_allowed", frob),
    ]
}

fn query(route: &Route) -> Vec<Case> {
    // The page ignores its query string.
    if route.pattern == "/" {
        return Vec::new();
    }
    let (sound, long) = (&route.valid, "x".repeat(257));
    let mut cases = vec![bad(sound.clone().query("nonsense=1")).with_detail("nonsense")];
    cases.push(bad(sound.clone().query("%zz=1")));
    for (_, name) in route.parameters.iter().filter(|(location, _)| *location == "query") {
        let values: &[&str] = match *name {
            "level" => &["strong", "", "Local"],
            "redirect" | "verbose" | "all" | "public" | "unread" | "healthy" | "force" | "erase" | "index"
            | "end_grants" => &["yes", "1"],
            "limit" if route.pattern == "/v1/changes" => &["0", "1001", "-1", "ten", "1.0", ""],
            "events" => &["tea", "message,", ""],
            "state" | "outcome" => &["dead", ""],
            "limit" => &["0", "501", "-1", "ten", "1.0", ""],
            "width" | "height" => &["0", "2049", "-1", ""],
            "link" => &["x", "1.1", ""],
            "name" if route.pattern == "/v1/files" => &["", "..", "a%2Fb", "a%5Cb", "a%0D%0Ab"],
            "cursor" => &["x", "", "u", "zz"],
            "after" | "before" | "around" | "token" | "seq" => &["x", "-1", "1.5", ""],
            "with" => &["tea", "reactions,tea", "reactions,reactions", ""],
            "at" => &["yesterday", "2026-01-01", ""],
            "user" | "room" | "sender" => &["a%20b", ""],
            "position" => &["x", "1.1", "1.1.x", ""],
            "forms" | "operators" => &["yes", "1"],
            "language" => &["english", "en,", ""],
            "time_zone" => &["Mars/Olympus", ""],
            "has_file" => &["false", "yes", ""],
            "order" => &["oldest", ""],
            "step" => &["deletion", ""],
            "q" if route.pattern == "/v1/search" => &[""],
            "q" => &[long.as_str()],
            "attribute" => &["tea", ""],
            "issuer" | "subject" | "reason" => &[""],
            "prefix" => &["%ff"],
            "wait_ms" => &["x", "-1", "60001", ""],
            "user_id" | "since" => &["x", "-1", ""],
            // `presence`, `name` and `id` may be repeated.
            "presence" => {
                cases.push(bad(sound.clone().query("presence=ann&presence=a%20b")));
                continue;
            }
            "name" | "id" => {
                let value = if *name == "id" { "id=x" } else { "name=a%20b" };
                let values = match route.pattern {
                    "/v1/presence" => vec![value],
                    _ => vec![value, "limit=1&name=ann"],
                };
                cases.extend(values.into_iter().map(|query| bad(sound.clone().query(query))));
                continue;
            }
            other => panic!("the table has no bad value of {other}"),
        };
        // If the valid request already has this parameter, drop its query so that the bad value replaces it.
        let bare = match sound.target.contains(&format!("{name}=")) {
            true => sound.clone().with_target(sound.path().to_owned()),
            false => sound.clone(),
        };
        let pairs = values.iter().map(|value| format!("{name}={value}"));
        cases.extend(pairs.map(|pair| bad(bare.clone().query(&pair))));
        let twice = bare.query(&format!("{name}=1")).query(&format!("{name}=1"));
        cases.push(bad(twice).with_detail("twice"));
    }
    cases
}

fn path(route: &Route) -> Vec<Case> {
    let (long, longer) = ("x".repeat(129), "x".repeat(257));
    let names = ["%zz", "%ff", "a%20b", "a%2Fb", "e%CC%81", &long];
    let segments: Vec<&str> = route.valid.path().split('/').collect();
    let mut cases = Vec::new();
    for (n, segment) in route.pattern.split('/').enumerate() {
        let values: &[&str] = match segment {
            "{key}" if route.pattern.starts_with("/v1/records/") => &["%zz", "%ff", &longer],
            "{key}" if route.pattern.contains("/keys/") => &["one", "-1", "1.5", "%31"],
            "{id}" if route.pattern.starts_with("/v1/elections/") => &names,
            "{id}" if route.pattern.starts_with("/v1/hooks/") => &["1", "1.1", "one", "%zz"],
            "{election}" | "{service}" | "{instance}" | "{collection}" | "{group}" | "{hook}" | "{check}" => &names,
            "{user}" | "{room}" | "{lock}" | "{key}" | "{name}" | "{device}" | "{app}" | "{backup}" => &names,
            "{seq}" | "{id}" | "{session}" | "{report}" | "{deletion}" | "{piece}" => &["one", "-1", "1.5", "%31"],
            "{entry}" => &["tea", "hook-0", "hook-x", "%zz"],
            "{user_id}" | "{assistant}" => &["one", "-1", "1.5"],
            "{emoji}" => &["%zz", "a%20b", "Party", "a%3A", &long],
            "{asset}" | "{ticket}" => &["%zz", "%ff"],
            "{file}" => &["abc", "%zz", "0123456789ABCDEF0123456789ABCDEF"],
            fixed => {
                assert!(!fixed.starts_with('{'), "the table has no bad value of {fixed}");
                continue;
            }
        };
        for value in values {
            let mut bad_one = segments.clone();
            bad_one[n] = value;
            let target = route.valid.target.replacen(route.valid.path(), &bad_one.join("/"), 1);
            cases.push(bad(route.valid.clone().with_target(target)));
        }
    }
    cases
}

/// Returns cases with malformed headers. These are refused even if the route does not use the header.
fn headers(route: &Route, world: &Fixture) -> Vec<Case> {
    let long = "k".repeat(129);
    let mut all: Vec<(&str, Vec<&str>)> = Vec::new();
    if !route.is_probe() {
        all.extend([
            ("idempotency-key", vec!["", "a b", &long]),
            ("if-match", vec!["7", "\"7\" \"8\"", "*, \"7\"", ""]),
            ("if-lock", vec!["a", "a;token=x", "a b;token=1", ";token=1"]),
            ("request-timeout-ms", vec!["soon", "0", "60001", "1.5", ""]),
            ("x-quorate-min-position", vec!["x", "1", ""]),
            ("x-quorate-user", vec!["%", "a%20b", "a%2Fb", ""]),
        ]);
        if !route.is_read() {
            all.push(("if-none-match", vec!["\"7\"", "x"]));
        }
    }
    for (_, name) in route.parameters.iter().filter(|(location, _)| *location == "header") {
        match name.to_ascii_lowercase().as_str() {
            "last-event-id" => all.push(("last-event-id", vec!["x", "1", ""])),
            "if-unencrypted" => all.push(("if-unencrypted", vec!["yes", "false", ""])),
            // The node replaces an invalid request id.
            "x-request-id" => {}
            // A malformed range is ignored, and the whole file is served.
            "range" | "if-range" => {}
            // On a read this header is a list, and malformed tags are ignored.
            "if-none-match" if route.is_read() => {}
            other => assert!(
                all.iter().any(|(name, _)| *name == other),
                "the table has no bad {other}"
            ),
        }
    }
    let mut cases = Vec::new();
    for (name, values) in all {
        let sound = route.valid.clone();
        cases.extend(
            values
                .iter()
                .map(|value| bad(sound.clone().replace_header(name, value)).with_detail(name)),
        );
        let good = if name.contains("position") || name == "last-event-id" {
            "1.0.1"
        } else {
            "1"
        };
        cases.push(bad(sound.without(name).header(name, good).header(name, good)).with_detail(name));
    }
    if !route.is_probe() {
        let token = format!("Bearer {}", world.session);
        let two = route.valid.clone().with_token(&token).header("x-quorate-user", "ann");
        cases.push(bad(two).with_detail("x-quorate-user"));
    }
    cases
}

fn body(route: &Route) -> Vec<Case> {
    let sound = &route.valid;
    let whole = sound
        .body
        .clone()
        .expect("the valid request has a body if its route takes one");
    let mut cases = Vec::new();
    for broken in ["{", "[]", "null", "\"x\"", "1", "{} {}", "{\"\":\"\\ud800\"}"] {
        cases.push(bad(sound.clone().body(broken)));
    }
    cases.push(bad(sound.clone().body([&b"{\"a\":\"\xff\"}"[..], &whole].concat())));
    if !route.body_optional {
        cases.push(bad(sound.clone().body("")));
    }

    let fields: Map<String, Value> = serde_json::from_slice(&whole).unwrap();
    let with = |name: &str, value: Value| {
        let mut fields = fields.clone();
        fields.insert(name.to_owned(), value);
        sound.clone().body(Value::Object(fields).to_string())
    };
    cases.push(bad(with("nonsense", json!(1))).with_detail("nonsense"));
    let schema = route.body.unwrap();
    for name in schema["required"].as_array().into_iter().flatten() {
        let name = name.as_str().unwrap();
        let mut fields = fields.clone();
        fields.remove(name).expect("the valid request has all required fields");
        cases.push(bad(sound.clone().body(Value::Object(fields).to_string())).with_detail(name));
    }
    for name in schema["properties"].as_object().into_iter().flat_map(Map::keys) {
        // The fields `data` and `value` accept any JSON type, and `nodes` is a list of numbers.
        if name != "data" && name != "value" && name != "nodes" {
            cases.push(bad(with(name, json!([1]))));
        }
        let is_a_value = (name == "value" && route.pattern.starts_with("/v1/records/"))
            || (name == "data" && route.pattern.ends_with("/signals"));
        if schema.get("x-merge-patch").is_none() && !is_a_value {
            cases.push(bad(with(name, Value::Null)));
        }
    }

    let plain = |value: &str| {
        Case::new(
            415,
            "unsupported_media_type",
            sound.clone().replace_header("content-type", value),
        )
    };
    cases.push(plain("text/plain"));
    cases.push(plain("application/json; charset=latin1"));
    let no_type = sound.clone().without("content-type");
    cases.push(Case::new(415, "unsupported_media_type", no_type));
    let twice = sound.clone().header("content-type", "application/json");
    cases.push(Case::new(415, "unsupported_media_type", twice));
    let packed = sound.clone().header("content-encoding", "gzip");
    cases.push(Case::new(415, "unsupported_media_type", packed));
    if route.method != "PATCH" {
        cases.push(plain("application/merge-patch+json"));
    }
    cases
}

fn size(route: &Route) -> Vec<Case> {
    let sound = match route.valid.body {
        Some(_) => route.valid.clone(),
        // A body is read even if the route ignores it, because it is part of the idempotency fingerprint.
        None => route.valid.clone().body("{}"),
    };
    let too_many = if route.pattern == "/v1/files" {
        "104857601"
    } else {
        "4194305"
    };
    let large = sound.clone().header("content-length", too_many);
    // A client that waits for `100 Continue` has sent no body, so the node need not drain one before it responds.
    let slow = Case::new(408, "bad_request", sound.clone().header("expect", "100-continue"));
    let slow = slow.with(Fault::SlowBody);
    vec![Case::new(413, "too_large", large), slow]
}

fn caller(route: &Route, world: &Fixture) -> Vec<Case> {
    let nobody = |ask| Case::new(401, "unauthenticated", ask);
    let unknown = format!("Bearer qst_{}", "0".repeat(64));
    let ended = format!("Bearer {}", world.expired_session);
    let tokens = ["Bearer x", "Bearer", "Basic cm9vdDp4", &unknown, &ended];
    let mut cases: Vec<Case> = tokens.map(|token| nobody(route.valid.clone().with_token(token))).into();
    // A sign-in needs no authenticated caller.
    if !route.is_sign_in() {
        cases.extend(["nobody", "root"].map(|user| nobody(route.valid.clone().by_user(user))));
        let bare = route.valid.clone().without("authorization");
        cases.push(nobody(bare.clone()).with(Fault::Enforced));
        cases.push(nobody(bare.by_user("ann")).with(Fault::Enforced));
        cases.push(Case::new(403, "forbidden", route.valid.clone().by_user("sam")).with_detail("suspended"));
    }
    cases
}

fn node(route: &Route) -> Vec<Case> {
    // Root has no rate limit, so call as ann. A request with a token already uses ann's session.
    let limited = match route.valid.headers.iter().any(|(name, _)| name == "authorization") {
        true => route.valid.clone(),
        false => route.valid.clone().by_user("ann"),
    };
    let mut cases = vec![Case::new(429, "rate_limited", limited).with(Fault::Limited)];
    let mut full = |bound, reach| {
        let case = Case::new(429, "overloaded", route.valid.clone());
        cases.push(case.with(Fault::Bound(bound, reach)));
    };
    full("concurrent requests", |limits| {
        (limits.reads_max, limits.writes_max, limits.admin_max) = (0, 0, 0);
        limits.uploads_max = 0;
    });
    if route.pattern == "/v1/files/{file}" && route.is_read() {
        full("downloads", |limits| limits.downloads_max = 0);
    }
    if route.valid.body.is_some() && route.pattern != "/v1/files" {
        full("body bytes", |limits| limits.bodies_bytes_max = 1);
    }
    if route.pattern.ends_with("/stream") {
        full("open streams", |limits| limits.streams_max = 0);
    }
    if route.pattern == "/v1/ws" {
        full("open sockets", |limits| limits.sockets_max = 0);
    }
    if route.pattern == "/v1/locks/{lock}" && route.method == "PUT" {
        let waits = route
            .valid
            .clone()
            .body(r#"{"owner":"o","ttl_ms":1000,"wait_ms":1000}"#);
        let none = Fault::Bound("waiting requests", |limits| limits.waits_max = 0);
        cases.push(Case::new(429, "overloaded", waits).with(none));
    }
    cases
}

fn conditions(route: &Route, world: &Fixture) -> Vec<Case> {
    let sound = &route.valid;
    let mut cases = Vec::new();
    let lost = |lock: &str, token: u64| {
        let guard = format!("{lock};token={token}");
        Case::new(412, "lock_lost", sound.clone().header("if-lock", &guard))
    };
    // A wrong token, a free lock, an expired lock, and a lock that never existed.
    cases.extend([
        lost("held", 1),
        lost("free", world.held_token),
        lost("late", world.late_token),
        lost("never", 1),
    ]);
    let other = sound.clone().header("if-match", "\"999\"");
    cases.push(Case::new(412, "precondition_failed", other));
    // These routes create a new entity, so the condition `If-None-Match: *` is met. `rows.txt` has the cases for users
    // and rooms that already exist.
    let creates = [
        "/v1/users",
        "/api/users",
        "/v1/sessions",
        "/v1/users/{user}/sessions",
        "/v1/users/{user}/password",
        "/v1/rooms",
        "/v1/me/notes",
        // These routes address no entity with a revision that a condition could check.
        "/v1/txn",
        "/v1/users/{user}/keys",
        "/v1/users/{user}/factors",
        "/v1/users/{user}/access/{entry}",
        "/v1/rooms/{room}/access/{entry}",
        "/v1/me/confirmation",
        "/v1/me/erasure",
        "/v1/erasure-requests/{user}",
        "/v1/erasure-requests/{user}/approve",
        "/v1/me/passkeys/{id}",
        "/v1/me/recovery-codes",
        "/v1/me/totp",
        "/v1/cluster/erase",
        "/v1/deletions/{deletion}/undelete",
        "/v1/undo",
        "/v1/invite-links",
        "/v1/policy/advice",
        "/v1/policy/invites",
        "/v1/previews",
        "/v1/team",
        "/v1/emoji/{emoji}",
        "/v1/matrix",
        "/v1/matrix/apps/{app}/block",
        "/v1/files/{file}",
        "/v1/rooms/{room}/incoming",
        "/v1/rooms/{room}/incoming/{name}",
    ]
    .contains(&route.pattern);
    if !creates {
        let none = sound.clone().header("if-none-match", "*");
        cases.push(Case::new(412, "precondition_failed", none));
    }
    if route.takes_keys() {
        let used = sound.clone().header("idempotency-key", USED_KEY);
        cases.push(Case::new(422, "idempotency_mismatch", used));
    }
    cases
}

/// Returns the cases in which the replica fails.
fn replica(route: &Route) -> Vec<Case> {
    let mut cases = Vec::new();
    let unknown = || ReplicaError::CommitUnknown("the leader is gone".to_owned());
    let errors = [
        (503, "no_leader", ReplicaError::NoLeader),
        (503, "not_ready", ReplicaError::NotReady("starting".to_owned())),
        (503, "shutting_down", ReplicaError::ShuttingDown),
        (429, "overloaded", ReplicaError::Overloaded("the queue".to_owned())),
    ];
    // A read has no outcome that could be unknown, and needs no disk space.
    let of_reads = [(503, "not_ready", unknown())];
    let of_writes = [
        (504, "commit_unknown", unknown()),
        (507, "disk_full", ReplicaError::DiskFull),
    ];
    let asks_only = route.is_read() || route.is_ephemeral();
    let rest = if asks_only { &of_reads[..] } else { &of_writes };
    let expired = [(410, "position_expired", ReplicaError::PositionExpired)];
    let expired = if route.takes_positions() { &expired[..] } else { &[] };
    for (status, code, error) in errors.iter().chain(rest).chain(expired).cloned() {
        let case = Case::new(status, code, route.valid.clone());
        cases.push(if route.is_admin() {
            case.with(Fault::Admin(error.into()))
        } else if asks_only {
            case.with(Fault::Read(error))
        } else {
            case.with(Fault::Write(error))
        });
    }
    if ["/v1/cluster", "/v1/ws"].contains(&route.pattern) {
        // On these routes, root's request does not read the state, so it would not hit the fault. Call as a user
        // instead, because a user must be looked up in the state.
        cases
            .iter_mut()
            .for_each(|case| case.request = case.request.clone().by_user("ann"));
    }
    if route.takes_positions() {
        let expired = route.valid.clone().header("x-quorate-min-position", EXPIRED);
        cases.push(Case::new(410, "position_expired", expired));
    }
    if route.is_admin() {
        let why = || "as the replica says".to_owned();
        for (status, code, error) in [
            (404, "not_found", AdminError::NotFound(why())),
            (409, "already_exists", AdminError::AlreadyExists(why())),
            (409, "conflict", AdminError::Conflict(why())),
            (422, "invalid", AdminError::Invalid(why())),
            (507, "disk_full", AdminError::Replica(ReplicaError::DiskFull)),
        ] {
            cases.push(Case::new(status, code, route.valid.clone()).with(Fault::Admin(error)));
        }
    }
    if route.is_probe() {
        cases.clear();
    }
    let status = |status, code, fault| Case::new(status, code, route.valid.clone()).with(Fault::Status(fault));
    match route.pattern {
        "/readyz" => cases.push(status(503, "not_ready", |status| status.leader = None)),
        "/leader" => {
            cases.push(status(503, "no_leader", |status| status.leader = None));
            cases.push(status(503, "not_ready", |status| {
                (status.leader, status.state) = (Some(2), RaftState::Follower);
            }));
        }
        _ => {}
    }
    cases
}
