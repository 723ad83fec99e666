//! Tests that every documented operation uses at most ten times the size of its body and response in memory. The state
//! is full of the JSON that is most expensive to parse, and each field of each body is tried with such JSON.

use http_body_util::BodyExt;
use quorate_api::ApiConfig;
use quorate_service::replica::Verification;
use serde_json::{Map, Value, json};
use tower::ServiceExt;

use super::case::RequestSpec;
use super::fixture::{Fixture, fixture, send_ok};
use super::route::{Route, routes};
use crate::harness::{Node, with_timeout};
use crate::peak_memory::{in_own_process, peak_of};

const TIMES_MAX: usize = 10;
/// The allowance for memory that does not grow with the request. It is low enough to detect a handler that parses one
/// stored JSON value into a tree, which takes twice as much.
const FIXED_BYTES: usize = 3 << 20;
/// The allowance for hashing one password.
const HASH_BYTES: usize = 20 << 20;
/// The size of the test bodies, a thirteenth of the largest body. That is enough, because the cost is linear.
const BODY_BYTES: usize = 300 << 10;
/// The placeholder in a body that is replaced by each test value.
const HOLE: &str = "\"HOLE\"";

/// Bodies whose placeholder is nested, or is otherwise not covered by `with_holes`.
const NESTED: [(&str, &str); 13] = [
    (
        "/v1/rooms/{room}/messages/batch",
        r#"{"messages":[{"text":"","attributes":"HOLE"}]}"#,
    ),
    (
        "/v1/rooms/{room}/messages/batch",
        r#"{"messages":[{"text":"","files":"HOLE"}]}"#,
    ),
    (
        "/v1/me/devices/{device}/push",
        r#"{"web_push":{"endpoint":"","keys":"HOLE"}}"#,
    ),
    (
        "/v1/me/notifications",
        r#"{"level":"all","quiet_hours":{"from":"01:00","to":"02:00","time_zone":"HOLE"}}"#,
    ),
    ("/v1/consumers/{group}/ack", r#"{"ids":["HOLE"]}"#),
    (
        "/v1/txn",
        r#"{"then":[{"method":"PUT","path":"/v1/records/a/b","body":{"value":"HOLE"}}]}"#,
    ),
    ("/v1/txn", r#"{"then":["HOLE"]}"#),
    ("/v1/txn", r#"{"then":[],"if":[{"rev":1,"path":"HOLE"}]}"#),
    ("/in/{token}", r#"{"text":"a","other":"HOLE"}"#),
    ("/in/{token}", r#"{"text":"HOLE"}"#),
    ("/in/{token}", r#"{"blocks":"HOLE"}"#),
    ("/in/{token}", r#"{"blocks":[{"fields":"HOLE"}]}"#),
    ("/in/{token}", r#"{"attachments":"HOLE"}"#),
];

fn repeated(element: &str, bytes: usize) -> String {
    format!("[{}]", vec![element; bytes / (element.len() + 1)].join(","))
}

fn tiny_objects(bytes: usize) -> String {
    format!(r#"{{"a":{}}}"#, repeated(r#"{"":0}"#, bytes))
}

fn fillings() -> Vec<String> {
    let keys: Vec<_> = (0..BODY_BYTES / 10).map(|n| format!(r#""{n}":{{}}"#)).collect();
    vec![
        // Small enough to be valid in messages and stored values.
        tiny_objects(65_000),
        tiny_objects(BODY_BYTES),
        format!("{{{}}}", keys.join(",")),
        repeated(r#""a""#, BODY_BYTES),
        repeated(r#"{"text":"a"}"#, BODY_BYTES),
        format!("\"{}\"", "/".repeat(BODY_BYTES)),
    ]
}

/// Returns a node with a copy of the fixture's state, and with the longest valid JSON in every place that can store
/// JSON.
async fn filled(world: &Fixture) -> Node {
    let node = world.node(ApiConfig::default());
    let [long, medium, short] = [65_000, 16_000, 4000].map(|bytes| tiny_objects(bytes).parse::<Value>().unwrap());
    let write = async |method, path: &str, body| send_ok(&node, "chief", method, path, body).await;
    for room in ["hall", "den"] {
        let messages = format!("/v1/rooms/{room}/messages");
        let send = async |body| send_ok(&node, "ann", "POST", &messages, body).await;
        let seq = send(json!({"text": "a thread", "attributes": long})).await["seq"].clone();
        for thread in [&json!(1), &seq] {
            send(json!({"text": "", "thread": thread, "attributes": long})).await;
        }
        send_ok(&node, "", "PUT", &format!("{messages}/{seq}/pin"), Value::Null).await;
        let report = json!({"reason": "long"});
        send_ok(&node, "bob", "POST", &format!("{messages}/{seq}/reports"), report).await;
    }
    send_ok(&node, "ann", "PUT", "/v1/me/data/theme", json!({ "value": long })).await;
    write("PUT", "/v1/records/stock/tea", json!({ "value": long })).await;
    for n in 0..4 {
        write(
            "POST",
            "/v1/users",
            json!({"user": format!("u{n}"), "attributes": medium}),
        )
        .await;
        let room = json!({"room": format!("r{n}"), "kind": "public", "members": ["ann"], "attributes": medium});
        write("POST", "/v1/rooms", room).await;
        let instance = json!({"address": "a.invalid:80", "ttl_ms": 60_000, "attributes": medium});
        write("PUT", &format!("/v1/services/orders/i{n}"), instance).await;
    }
    for n in 0..16 {
        let candidate = json!({"ttl_ms": 60_000, "data": short});
        write("PUT", &format!("/v1/elections/billing/candidates/c{n}"), candidate).await;
        for (lock, mode) in [(format!("l{n}"), "exclusive"), ("shared".to_owned(), "shared")] {
            let holder = json!({"owner": "o", "ttl_ms": 60_000, "data": short, "mode": mode});
            write("PUT", &format!("/v1/locks/{lock}"), holder).await;
        }
    }
    node
}

/// Returns another request for the route that handles more JSON than its standard valid request, if there is one.
fn longer(route: &Route) -> Option<RequestSpec> {
    let sound = route.valid.clone();
    match (route.method.as_str(), route.pattern) {
        ("GET", "/v1/changes") => Some(sound.query("position=start&limit=1000")),
        ("GET", "/v1/sync" | "/v1/stream") => Some(sound.query("position=1.1.1")),
        ("GET", "/v1/rooms/{room}/stream") => Some(sound.query("after=3")),
        ("GET" | "PUT", "/v1/locks/{lock}") => Some(sound.with_target("/v1/locks/shared".to_owned())),
        (_, "/v1/consumers/{group}/next") => Some(sound.body(r#"{"max":1000}"#)),
        (_, "/v1/files") => Some(sound.body(vec![0; BODY_BYTES])),
        (_, "/v1/rooms/{room}/messages/batch") => {
            let message = format!(r#"{{"text":"","attributes":{}}}"#, tiny_objects(65_000));
            Some(sound.body(format!(r#"{{"messages":{}}}"#, repeated(&message, BODY_BYTES))))
        }
        _ => None,
    }
}

/// Returns one copy of the valid body for each field, with that field set to the placeholder.
fn with_holes(route: &Route) -> Vec<String> {
    let (Some(schema), Some(sound)) = (route.body, &route.valid.body) else {
        return Vec::new();
    };
    let sound: Map<String, Value> = serde_json::from_slice(sound).unwrap();
    let described = schema["properties"].as_object().into_iter().flat_map(Map::keys);
    let names: std::collections::BTreeSet<_> = described.chain(sound.keys()).collect();
    let with_hole = |name: &String| {
        let mut body = sound.clone();
        body.insert(name.clone(), HOLE.parse().unwrap());
        Value::Object(body).to_string()
    };
    names.into_iter().map(with_hole).collect()
}

/// Sends the request. Returns a description of the failure if it uses too much memory.
async fn excess(node: &Node, ask: &RequestSpec) -> Option<String> {
    let ((status, answer_bytes), taken) = peak_of(with_timeout(async {
        let response = node.router.clone().oneshot(ask.to_request(false)).await.unwrap();
        let (status, mut body) = (response.status(), response.into_body());
        let mut bytes = 0;
        while let Some(frame) = body.frame().await {
            bytes += frame.unwrap().into_data().map_or(0, |data| data.len());
            // A stream never ends, so stop after the first piece of its body. The node has already encoded more events
            // than that piece holds, so report a larger size.
            if ask.path().ends_with("/stream") {
                return (status, bytes.max(BODY_BYTES / 2));
            }
        }
        (status, bytes)
    }))
    .await;
    assert!(!status.is_server_error(), "{} {}: {status}", ask.method, ask.target);
    let body = ask.body.as_deref().unwrap_or_default();
    let hashes = status.is_success() && (ask.is_sign_in() || ask.path() == "/v1/me/password");
    let allowed = TIMES_MAX * (body.len() + answer_bytes) + FIXED_BYTES + usize::from(hashes) * HASH_BYTES;
    let (method, target, body) = (&ask.method, &ask.target, String::from_utf8_lossy(body));
    (taken > allowed).then(|| format!("{taken} bytes, not {allowed}: {status} for {method} {target} {body:.80}"))
}

async fn excesses(
    node: &Node,
    pattern: &str,
    sound: &RequestSpec,
    mut bodies: Vec<String>,
    fillings: &[String],
) -> Vec<String> {
    let nested = NESTED.iter().filter(|(route, _)| *route == pattern);
    bodies.extend(nested.map(|(_, body)| (*body).to_owned()));
    let mut found = Vec::new();
    for body in bodies {
        for filling in fillings {
            found.extend(excess(node, &sound.clone().body(body.replace(HOLE, filling))).await);
        }
    }
    found
}

mod long {
    use super::*;

    #[tokio::test]
    async fn every_operation_takes_a_small_multiple_of_its_size() {
        if !in_own_process("table::costs::long::every_operation_takes_a_small_multiple_of_its_size") {
            return;
        }
        let world = fixture().await;
        let (filled, fillings, mut routes) = (filled(world).await, fillings(), routes(world).await);
        let mut found = Vec::new();

        // `routes` omits this route.
        let hook = send_ok(
            &filled,
            "ann",
            "POST",
            "/v1/rooms/den/incoming",
            json!({"name": "costs"}),
        )
        .await;
        let url = hook["url"].as_str().unwrap();
        let post = RequestSpec {
            method: "POST".to_owned(),
            target: url[url.find("/in/").unwrap()..].to_owned(),
            headers: Vec::new(),
            body: None,
        };
        found.extend(excesses(&filled, "/in/{token}", &post, Vec::new(), &fillings).await);

        // Measure search last, because the index's background threads also allocate memory.
        routes.sort_by_key(|route| route.pattern == "/v1/search");
        for route in routes {
            let node = Node::with_replica(filled.replica.fork(), ApiConfig::default());
            node.replica.admin.lock().unwrap().verification = Some(Verification {
                index: 7,
                revision: 3,
                nodes: Vec::new(),
            });
            // Warm up: the first request builds the OpenAPI document or the search index, once for each node.
            if route.is_probe() {
                excess(&node, &route.valid).await;
            }
            if route.pattern == "/v1/search" {
                crate::harness::with_timeout(async {
                    while node.get(&route.valid.target).await.json()["complete"] != true {}
                })
                .await;
            }
            for ask in [Some(route.valid.clone()), longer(&route)].iter().flatten() {
                found.extend(excess(&node, ask).await);
            }
            // The routes under `/api` have the handlers of those under `/v1`.
            if !route.pattern.starts_with("/api/") {
                found.extend(excesses(&node, route.pattern, &route.valid, with_holes(&route), &fillings).await);
            }
        }
        assert!(found.is_empty(), "{}", found.join("\n"));
    }
}
