//! An invalid request gets the same error from a real leader and a real follower. It changes nothing, and the node
//! keeps running. The full table of refusals is in `api/tests/http/table`.

use quorate_torture::cluster::Cluster;
use quorate_torture::http::{Call, Response};
use reqwest::Method;
use serde_json::{Value, json};

/// An invalid request and the response that the API contract specifies for it.
struct Case {
    what: String,
    call: Call,
    status: u16,
    code: &'static str,
}

fn case(what: &str, call: Call, status: u16, code: &'static str) -> Case {
    Case {
        what: what.to_owned(),
        call,
        status,
        code,
    }
}

const USERS: &str = "/v1/users";
const ROOMS: &str = "/v1/rooms";
const HALL: &str = "/v1/rooms/hall/messages";
const BATCH: &str = "/v1/rooms/hall/messages/batch";
const JSON: &str = "application/json";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_mistake_gets_its_code_and_changes_nothing() {
    let cluster = Cluster::options().start().await.unwrap();
    // Ann writes in the public room `hall` and in the group `den`. Bob is not a member of `den`.
    for user in ["ann", "bob"] {
        cluster.create_user(1, user).await.unwrap();
    }
    cluster.create_room(1, "hall").await.unwrap();
    let den = json!({ "room": "den", "kind": "group", "members": ["ann"] });
    cluster.expect(1, Call::post(ROOMS, &den), 201).await.unwrap();
    for path in [HALL, "/v1/rooms/den/messages"] {
        cluster
            .expect(1, Call::post(path, &json!({ "text": "first" })).as_user("ann"), 201)
            .await
            .unwrap();
    }
    let leader = cluster.leader().await.unwrap();
    let follower = cluster.others(leader)[0];
    let before = store(&cluster, leader).await;

    for (
        number,
        Case {
            what,
            call,
            status,
            code,
        },
    ) in every_case().into_iter().enumerate()
    {
        // The leader and a follower must respond alike.
        for node in [leader, follower] {
            let request_id = format!("mistake-{number}");
            let answer = cluster
                .send(node, call.clone().header("X-Request-Id", &request_id))
                .await;
            let answer = answer.unwrap_or_else(|error| panic!("{what} on node {node}: {error}"));
            assert_problem(&answer, status, code, &format!("{what} on node {node}"));
            assert_eq!(answer.header("X-Request-Id"), Some(request_id.as_str()), "{what}");
        }
        let after = store(&cluster, follower).await;
        assert_eq!(after, before, "{what} changed something");
    }
    for id in cluster.ids() {
        assert!(cluster.node(id).process().is_running());
        cluster.wait_writable(id, "hall").await.unwrap();
    }
}

/// Returns the store's position in its history, which any write would advance, and the store's visible content.
async fn store(cluster: &Cluster, node: u64) -> (String, Vec<Value>) {
    let mut seen = Vec::new();
    let mut position = String::new();
    for path in [ROOMS, USERS, HALL, "/v1/rooms/den/messages", "/v1/rooms/hall/members"] {
        let answer = cluster.expect(node, Call::get(path), 200).await.unwrap();
        position = answer.position().unwrap();
        seen.push(answer.json().unwrap());
    }
    (position, seen)
}

#[track_caller]
fn assert_problem(answer: &Response, status: u16, code: &str, what: &str) {
    assert_eq!(
        (answer.status, answer.code().as_str()),
        (status, code),
        "{what}: {answer}"
    );
    let media_type = answer.header("Content-Type").unwrap_or_default();
    assert!(
        media_type.starts_with("application/problem+json"),
        "{what}: {media_type}"
    );
    let problem = answer.json().unwrap();
    assert_eq!(problem["status"], status, "{what}");
    for field in ["type", "title", "detail"] {
        assert!(
            problem[field].as_str().is_some_and(|text| !text.is_empty()),
            "{what}: no {field} in {problem}"
        );
    }
    assert_eq!(problem["outcome"], "not_applied", "{what}");
    assert_eq!(problem["retryable"], false, "{what}: a retry cannot succeed");
    assert_eq!(problem["request_id"].as_str(), answer.header("X-Request-Id"), "{what}");
}

/// Returns one case for each layer that can refuse: the HTTP server, the router, a handler, a query and a command.
fn every_case() -> Vec<Case> {
    let raw = |body: Vec<u8>| Call::new(Method::POST, HALL).raw(JSON, body);
    let send = |text: &str| Call::post(HALL, &json!({ "text": text }));
    let filler = br#"{"text": ""}"#.len();
    let oversize = format!(r#"{{"text": "{}"}}"#, "t".repeat((4 << 20) + 1 - filler));
    let brew = Call::new(Method::from_bytes(b"BREW").unwrap(), HALL);
    let reply = Call::post(HALL, &json!({ "text": "hi", "reply_to": 99 }));
    let den = "/v1/rooms/den/messages";
    let intrusion = Call::post(den, &json!({ "text": "hi" })).as_user("bob");
    let again = Call::post(USERS, &json!({ "user": "ann" }));
    let fenced = send("hi").header("If-Lock", "deploy;token=1");
    vec![
        case(
            "a body of 4 MiB and 1 byte",
            raw(oversize.into_bytes()),
            413,
            "too_large",
        ),
        case("an unknown method", brew, 405, "method_not_allowed"),
        case("an unknown route", Call::get("/v1/nothing"), 404, "not_found"),
        case(
            "a path that is not UTF-8",
            Call::get("/v1/users/%FF"),
            400,
            "bad_request",
        ),
        case(
            "a text that is not UTF-8",
            raw(b"{\"text\": \"\xc3\x28\"}".to_vec()),
            400,
            "bad_request",
        ),
        // These are fewer characters than 64 KiB, but more bytes.
        case("a text of too many bytes", send(&"字".repeat(21_846)), 413, "too_large"),
        case(
            "an unknown caller",
            send("hi").as_user("nobody"),
            401,
            "unauthenticated",
        ),
        case("a non-member reads", Call::get(den).as_user("bob"), 403, "not_a_member"),
        case("a non-member sends", intrusion, 403, "not_a_member"),
        case("a reply to nothing", reply, 422, "invalid"),
        case("a user that exists", again, 409, "already_exists"),
        case("a lock that is not held", fenced, 412, "lock_lost"),
    ]
}

/// All limits are inclusive.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn input_exactly_at_the_limits_is_accepted() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    cluster.create_user(2, &"n".repeat(128)).await.unwrap();
    let text = "t".repeat(64 << 10);
    cluster
        .expect(1, Call::post(HALL, &json!({ "text": text })), 201)
        .await
        .unwrap();
    cluster
        .expect(2, Call::post(HALL, &json!({ "text": "" })), 201)
        .await
        .unwrap();
    cluster
        .expect(3, Call::post(HALL, &json!({ "text": "\u{0}\u{7}\n\u{1b}" })), 201)
        .await
        .unwrap();
    let messages: Vec<Value> = (0..1000)
        .map(|number| json!({ "text": format!("b{number}") }))
        .collect();
    let sent = cluster
        .expect(2, Call::post(BATCH, &json!({ "messages": messages })), 201)
        .await
        .unwrap();
    let sent = sent.json().unwrap();
    assert_eq!(
        (sent["first_seq"].as_u64(), sent["last_seq"].as_u64()),
        (Some(4), Some(1003))
    );
    // 63 texts of 64 KiB are less than 4 MiB together.
    let messages = vec![json!({ "text": text }); 63];
    cluster
        .expect(3, Call::post(BATCH, &json!({ "messages": messages })), 201)
        .await
        .unwrap();
    for (limit, count) in [(1, 1), (500, 500)] {
        let page = cluster
            .expect(1, Call::get(format!("{HALL}?after=1&limit={limit}")), 200)
            .await
            .unwrap();
        assert_eq!(page.json().unwrap()["messages"].as_array().unwrap().len(), count);
    }
    let beyond = cluster
        .expect(2, Call::get(format!("{HALL}?after=5000")), 200)
        .await
        .unwrap()
        .json()
        .unwrap();
    assert_eq!(beyond["messages"], json!([]));
    assert_eq!(
        (beyond["first_seq"].as_u64(), beyond["last_seq"].as_u64()),
        (Some(0), Some(0))
    );
}
