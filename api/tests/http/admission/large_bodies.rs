//! Tests large bodies and responses: which are refused before parsing, and one caller's share of the memory budgets.

use axum::body::Body;
use quorate_api::{Accounts, ApiConfig, Limits};
use serde_json::json;
use tower::ServiceExt;

use crate::harness::{Node, request, until};

const MESSAGES: &str = "/v1/rooms/hall/messages";
const ANN: [(&str, &str); 1] = [("x-quorate-user", "ann")];
const BOB: [(&str, &str); 1] = [("x-quorate-user", "bob")];

async fn node(change: impl FnOnce(&mut Limits)) -> Node {
    let mut config = ApiConfig::default();
    change(&mut config.limits);
    Node::with_fixtures_and(config).await
}

fn long_message() -> String {
    json!({"text": "x".repeat(60_000)}).to_string()
}

#[tokio::test]
async fn a_huge_body_is_parsed_only_after_authentication_or_on_public_routes() {
    let accounts = Accounts {
        enforced: true,
        sign_up_open: true,
        ..Accounts::default()
    };
    let node = Node::with(ApiConfig {
        accounts,
        ..ApiConfig::default()
    });
    let (unknown, huge) = (format!("Bearer qst_{}", "0".repeat(64)), "[".repeat(300_000));
    for headers in [&[][..], &[("authorization", unknown.as_str())]] {
        node.send("POST", MESSAGES, headers, huge.clone()).await.expect(401);
        node.send("POST", MESSAGES, headers, "[").await.expect(400);
    }
    for path in ["/v1/users", "/v1/sessions"] {
        node.send("POST", path, &[], huge.clone()).await.expect(400);
    }
}

#[tokio::test]
async fn one_caller_gets_a_quarter_of_the_budget_of_bodies() {
    let node = node(|limits| limits.bodies_bytes_max = 1 << 20).await;
    let writes = || node.replica.writes.lock().unwrap().len();
    let before = writes();
    node.replica.hold_outcomes(true);
    let (first, others, ()) = tokio::join!(
        node.send("POST", MESSAGES, &ANN, long_message()),
        async {
            until(async || writes() == before + 1).await;
            let refused = node.send("POST", MESSAGES, &ANN, long_message()).await;
            let detail = refused.problem(429, "overloaded")["detail"].to_string();
            assert!(detail.contains("this caller"), "{detail}");
            let small = node.send("POST", MESSAGES, &ANN, r#"{"text":"small"}"#);
            tokio::join!(small, node.send("POST", MESSAGES, &BOB, long_message()))
        },
        async {
            until(async || writes() == before + 3).await;
            node.replica.hold_outcomes(false);
        }
    );
    assert_eq!([first, others.0, others.1].map(|reply| reply.status), [201; 3]);
    node.send("POST", MESSAGES, &ANN, long_message()).await.expect(201);
}

#[tokio::test]
async fn one_caller_gets_a_quarter_of_the_budget_of_responses() {
    let node = node(|limits| limits.answers_bytes_max = 400 << 10).await;
    node.send("POST", MESSAGES, &ANN, long_message()).await.expect(201);
    let unread = request("GET", MESSAGES, &ANN, Body::empty());
    let unread = node.router.clone().oneshot(unread).await.unwrap();
    node.send_empty("GET", MESSAGES, &ANN).await.problem(429, "overloaded");
    node.send_empty("GET", MESSAGES, &BOB).await.expect(200);

    let (path, edit) = (format!("{MESSAGES}/1"), long_message().replace("xx", "yy"));
    let unsent = node
        .send("PATCH", &path, &ANN, edit)
        .await
        .problem(504, "commit_unknown");
    assert_eq!(unsent["outcome"], "unknown");
    drop(unread);
    assert!(node.send_empty("GET", &path, &ANN).await.json()["edited_at"].is_string());
}

#[tokio::test]
async fn an_unread_page_above_the_callers_share_leaves_budget_for_others() {
    let node = node(|limits| limits.answers_bytes_max = 1 << 20).await;
    for _ in 0..15 {
        node.send("POST", MESSAGES, &ANN, long_message()).await.expect(201);
    }
    let unread = request("GET", MESSAGES, &ANN, Body::empty());
    let unread = node.router.clone().oneshot(unread).await.unwrap();
    assert_eq!(unread.status(), 200);
    let one = format!("{MESSAGES}/1");
    node.send_empty("GET", &one, &ANN).await.problem(429, "overloaded");
    node.get(&one).await.expect(200);
    node.send_empty("GET", MESSAGES, &BOB).await.expect(200);
}

/// The room has 30 long messages, which exceed the memory budget. Reading them is refused both with `limit=30` and with
/// the maximum, `limit=500`.
#[tokio::test]
async fn a_page_that_does_not_fit_is_given_up_while_it_is_read() {
    let roomy = node(|_| ()).await;
    for _ in 0..30 {
        roomy.send("POST", MESSAGES, &ANN, long_message()).await.expect(201);
    }
    let mut config = ApiConfig::default();
    config.limits.answers_bytes_max = 1 << 20;
    let tight = Node::with_replica(roomy.replica.clone(), config);
    for limit in [30, 500] {
        let path = format!("{MESSAGES}?limit={limit}");
        let page = roomy.send_empty("GET", &path, &BOB).await.expect(200).json();
        assert_eq!(page["messages"].as_array().unwrap().len(), 30);
        tight.send_empty("GET", &path, &BOB).await.problem(429, "overloaded");
    }
    // The refused requests have released their memory, so a smaller page of messages fits.
    tight
        .send_empty("GET", &format!("{MESSAGES}?limit=15"), &BOB)
        .await
        .expect(200);
}

#[tokio::test]
async fn json_that_fits_its_limit_only_in_canonical_form_is_accepted() {
    let node = node(|_| ()).await;
    let long = "x".repeat(100_000);
    let attributes = format!(r#"{{"z":"{long}",{}"a":1E2,"z":"\u00e9"}}"#, " ".repeat(100_000));
    let message = format!(r#"{{"text":"","attributes":{attributes}}}"#);
    let txn = format!(r#"{{"then":[{{"method":"GET","method":"POST","path":"{MESSAGES}","body":{message}}}]}}"#);
    node.send("POST", MESSAGES, &[], message).await.expect(201);
    node.send("POST", "/v1/txn", &[], txn).await.expect(200);
    let page = String::from_utf8(node.get(MESSAGES).await.body).unwrap();
    assert_eq!(page.matches(r#""attributes":{"a":100.0,"z":"é"}"#).count(), 2, "{page}");
    let events = json!({ "events": vec!["message"; 5000] }).to_string();
    node.send("PUT", "/v1/consumers/all", &[], events).await.expect(200);
}

mod long {
    use super::*;

    #[tokio::test]
    async fn a_page_above_64_mib_is_shortened() {
        let node = node(|_| ()).await;
        // A control character takes six bytes in JSON.
        let text = format!(r#"{{"text":"{}"}}"#, r"\u0001".repeat(64 << 10));
        for _ in 0..172 {
            node.send("POST", MESSAGES, &ANN, text.clone()).await.expect(201);
        }
        let page = node.get(&format!("{MESSAGES}?after=1&limit=500")).await.expect(200);
        let end = br#""first_seq":2,"last_seq":51,"more_before":true,"more_after":true}"#;
        assert!(page.body.ends_with(end));
    }
}
