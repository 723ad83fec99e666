//! Tests what clients and pages need to follow the cluster: the list of nodes, former origins, and hand-overs.

use axum::body::Body;
use quorate_api::{Accounts, ApiConfig, RootToken};
use serde_json::json;
use tower::ServiceExt;

use crate::harness::{Node, request};

const FORMER: &str = "http://127.0.0.1:7100";
const STRANGER: &str = "https://other.example";

#[tokio::test]
async fn the_list_has_the_tag_of_the_responses_and_tells_of_a_proxy() {
    let node = Node::new();
    let list = node.get("/v1/nodes").await.expect(200).json();
    assert_eq!(list["nodes"][1]["url"], "http://127.0.0.1:7102");
    assert_eq!(list["tag"], node.get("/livez").await.header("x-quorate-node-list"));
    assert_eq!((&list["current"], &list["proxied"]), (&json!(true), &json!(false)));
    let proxied = node.send_empty("GET", "/v1/nodes", &[("x-forwarded-for", "192.0.2.1")]);
    assert_eq!(proxied.await.json()["proxied"], true);
}

#[tokio::test]
async fn a_former_node_keeps_cors_and_other_pages_get_only_the_list() {
    let accounts = Accounts {
        enforced: true,
        root_token: Some(RootToken::new(&"0".repeat(32)).unwrap()),
        ..Accounts::default()
    };
    let node = Node::with(ApiConfig {
        accounts,
        ..ApiConfig::default()
    });
    for (origin, path, is_allowed) in [
        (FORMER, "/v1/me", true),
        (STRANGER, "/v1/me", false),
        (STRANGER, "/v1/hand-overs/x", false),
        (STRANGER, "/v1/nodes", true),
    ] {
        let asked = request("GET", path, &[("origin", origin)], Body::empty());
        let answer = node.router.clone().oneshot(asked).await.unwrap();
        let allows = answer.headers().contains_key("access-control-allow-origin");
        assert_eq!(allows, is_allowed, "{origin} {path}");
    }
}

#[tokio::test]
async fn a_hand_over_is_taken_once_and_names_only_the_origin_of_a_node() {
    let node = Node::new();
    for (origin, expected) in [
        (FORMER, json!({"content": "a draft", "user": "root", "origin": FORMER})),
        (STRANGER, json!({"content": "a draft", "user": "root"})),
    ] {
        let headers = [("origin", origin), ("content-type", "application/json")];
        let left = request("POST", "/v1/me/hand-over", &headers, r#"{"content":"a draft"}"#);
        let left = node.call(left).await.expect(200).json();
        let path = format!("/v1/hand-overs/{}", left["ticket"].as_str().unwrap());
        assert_eq!(node.get(&path).await.json(), expected);
        assert_eq!(node.get(&path).await.json(), json!({}));
    }
}
