//! Tests incoming hooks.

use quorate_api::ApiConfig;
use serde_json::{Value, json};

use crate::bus::changes::{BOB, pluck};
use crate::harness::{Node, Reply};

const ALL: &str = "/v1/rooms/den/incoming";
const HELLO: &str = r#"{"text":"hello"}"#;

/// Creates a hook that posts as ann. Returns the path of its URL.
async fn create(node: &Node, name: &str) -> String {
    let headers = [("host", "chat.test:8443"), ("x-forwarded-proto", "https")];
    let body = json!({"name": name, "sender": "ann"}).to_string();
    let made = node.send("POST", ALL, &headers, body).await.expect(201).json();
    let url = made["url"].as_str().unwrap();
    url.strip_prefix("https://chat.test:8443").unwrap().to_owned()
}

async fn hello(node: &Node, path: &str) -> Reply {
    node.send("POST", path, &[], HELLO).await
}

async fn messages(node: &Node) -> Value {
    node.get("/v1/rooms/den/messages").await.json()["messages"].take()
}

#[tokio::test]
async fn the_url_has_the_origin_of_the_callers_request() {
    let node = Node::with_fixtures().await;
    for (said, origin) in [
        ("", "http://inner"),
        ("x-forwarded-proto: HTTPS, http", "https://inner"),
        ("x-forwarded-proto: https|x-forwarded-port: 8443", "https://inner:8443"),
        ("x-forwarded-proto: https|x-forwarded-port: 80", "https://inner"),
        (
            "x-forwarded-host: chat.test:81, edge|x-forwarded-port: 82",
            "http://chat.test:81",
        ),
        (
            "forwarded: for=192.0.2.1; Proto=https;host=\"[::1]:444\", proto=http",
            "https://[::1]:444",
        ),
        (
            "x-forwarded-host: a b|forwarded: host=x@y|x-forwarded-port: none",
            "http://inner",
        ),
    ] {
        let said = said.split('|').filter_map(|header| header.split_once(": "));
        let headers: Vec<_> = said.chain([("host", "inner")]).collect();
        let body = json!({"name": "builds", "sender": "ann"}).to_string();
        let made = node.send("POST", ALL, &headers, body).await.expect(201).json();
        let url = made["url"].as_str().unwrap();
        assert_eq!(url.split_once("/in/").unwrap().0, origin, "{headers:?}");
    }
}

#[tokio::test]
async fn the_url_alone_authorizes_posts_in_slacks_format() {
    let open = Node::with_fixtures().await;
    let path = create(&open, "builds").await;
    let mut config = ApiConfig::default();
    config.accounts.enforced = true;
    let enforced = Node::with_replica(open.replica.clone(), config);
    let form = ("content-type", "application/x-www-form-urlencoded");
    for (header, body) in [
        (
            ("authorization", "Basic eDp5"),
            r##"{"text":"one","channel":"#hall","sender":"bob"}"##,
        ),
        (form, "payload=%7B%22text%22%3A%22and+two%22%7D"),
        (form, r#"{"attachments":[{"title":"three"}]}"#),
    ] {
        assert_eq!(
            enforced.send("POST", &path, &[header], body).await.expect(200).body,
            b"ok"
        );
    }
    let messages = messages(&open).await;
    assert_eq!(pluck(&messages, "/text"), ["one", "and two", "three"]);
    assert_eq!(pluck(&messages, "/sender"), ["ann"; 3]);
    assert_eq!(pluck(&messages, "/attributes/incoming"), ["builds"; 3]);

    let secret = path.rsplit('_').next().unwrap();
    let metrics = String::from_utf8(open.get("/metrics").await.body).unwrap()
        + str::from_utf8(&enforced.get("/metrics").await.body).unwrap();
    assert!(metrics.contains("/in/{token}") && !metrics.contains(secret));
    assert!(!format!("{:?}", open.replica.writes.lock().unwrap()).contains(secret));
    let listed = json!({"incoming": [{"name": "builds", "sender": "ann"}]});
    assert_eq!(open.get(ALL).await.json(), listed);
}

#[tokio::test]
async fn a_url_that_is_wrong_replaced_or_deleted_costs_no_command() {
    let node = Node::with_fixtures().await;
    let (replaced, deleted) = (create(&node, "a").await, create(&node, "b").await);
    let good = create(&node, "a").await;
    node.send_empty("DELETE", &format!("{ALL}/b"), &[]).await.expect(204);
    node.send("POST", ALL, &[BOB], r#"{"name":"c"}"#).await.expect(403);
    node.replica.writes.lock().unwrap().clear();
    for path in [
        &replaced,
        &deleted,
        &good[..good.len() - 1],
        &good.replace("/in/", "/in/1"),
        "/in/x",
    ] {
        hello(&node, path).await.problem(404, "not_found");
    }
    node.post(&good, json!({"icon_emoji": ":tea:"}))
        .await
        .problem(400, "bad_request");
    assert!(node.replica.writes.lock().unwrap().is_empty());
    hello(&node, &good).await.expect(200);
}

#[tokio::test]
async fn a_post_that_is_too_long_is_shortened() {
    let node = Node::with_fixtures().await;
    let path = create(&node, "alerts").await;
    node.post(&path, json!({"text": "down ".repeat(20_000)}))
        .await
        .expect(200);
    let messages = messages(&node).await;
    assert!(messages[0]["text"].as_str().unwrap().ends_with(" down\n[shortened]"));
}

#[tokio::test]
async fn a_post_mentions_only_whom_its_sender_may_mention() {
    let node = Node::with_fixtures().await;
    let path = create(&node, "alerts").await;
    let alert = json!({"text": "<!channel> <@bob> <@ann> <@U0123> <@a b>"});
    node.post(&path, alert.clone()).await.expect(200);
    node.send("PUT", "/v1/rooms/den/members/ann", &[], r#"{"role":"moderator"}"#)
        .await
        .expect(200);
    node.post(&path, alert).await.expect(200);
    let messages = messages(&node).await;
    assert_eq!(pluck(&messages, "/text"), ["@channel @bob @ann @U0123 <@a b>"; 2]);
    assert_eq!(pluck(&messages, "/mentions"), [json!(["ann"]), json!("room")]);
}

#[tokio::test]
async fn a_key_belongs_to_its_hook() {
    let node = Node::with_fixtures().await;
    let (one, other, key) = (
        create(&node, "a").await,
        create(&node, "b").await,
        ("idempotency-key", "k"),
    );
    for path in [&one, &one, &other] {
        node.send("POST", path, &[key], HELLO).await.expect(200);
    }
    let changed = node.send("POST", &one, &[key], r#"{"text":"other"}"#).await;
    changed.problem(422, "idempotency_mismatch");
    assert_eq!(pluck(&messages(&node).await, "/attributes/incoming"), ["a", "b"]);
}

#[tokio::test]
async fn posts_count_for_their_sender_and_wrong_tokens_for_nobody() {
    let mut config = ApiConfig::default();
    (config.limits.user_requests_per_s, config.limits.user_requests_burst) = (1, 3);
    let node = Node::with_fixtures_and(config).await;
    let path = create(&node, "a").await;
    for (path, status) in [("/in/wrong", 404), (&path, 200)] {
        let mut statuses = Vec::new();
        for _ in 0..20 {
            statuses.push(hello(&node, path).await.status.as_u16());
        }
        assert!(
            statuses.starts_with(&[status; 3]) && statuses.contains(&429),
            "{statuses:?}"
        );
    }
}
