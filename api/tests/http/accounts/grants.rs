//! Tests that links and local reads end with the access that allowed them.

use std::time::Duration;

use serde_json::{Value, json};

use crate::harness::{Node, ask};

/// Opens a session of ann. Returns its `Authorization` header, and a link that it has made.
async fn session_with_link(node: &Node) -> (String, String) {
    let session = node.post("/v1/users/ann/sessions", json!({})).await.json();
    let bearer = format!("Bearer {}", session["token"].as_str().unwrap());
    let ann = [("authorization", bearer.as_str())];
    let uploaded = node.send("POST", "/v1/files", &ann, "tea").await.expect(201);
    let path = format!("{}/link", uploaded.header("location"));
    let link = node.send_empty("POST", &path, &ann).await.expect(200).json();
    (bearer, link["url"].as_str().unwrap().to_owned())
}

#[tokio::test]
async fn a_link_ends_with_its_session_and_with_a_suspension() {
    let node = Node::with_fixtures().await;
    let (bearer, ended) = session_with_link(&node).await;
    let (_, other) = session_with_link(&node).await;
    node.send_empty("DELETE", "/v1/sessions/current", &[("authorization", &bearer)])
        .await
        .expect(204);
    node.get(&ended).await.problem(403, "forbidden");
    let mut without_session: Vec<_> = ended.split('.').collect();
    without_session.remove(2);
    node.get(&without_session.join(".")).await.problem(403, "forbidden");

    node.get(&other).await.expect(200);
    let suspended = ask(
        &node,
        "root",
        "PUT",
        "/v1/users/ann/suspension",
        json!({"reason": "spam"}),
    )
    .await;
    assert!(suspended.status.is_success(), "{suspended:?}");
    node.get(&other).await.problem(403, "forbidden");
}

#[tokio::test]
async fn under_require_leader_a_node_that_is_cut_off_answers_only_root() {
    let node = Node::with_fixtures().await;
    let (_, link) = session_with_link(&node).await;
    for (is_required, leader, status) in [(false, None, 200), (true, None, 503), (true, Some(1), 200)] {
        let policy = json!({"require_leader": is_required});
        ask(&node, "root", "PATCH", "/v1/policy", policy).await.expect(200);
        node.replica.set_status(|status| status.leader = leader);
        tokio::time::pause();
        tokio::time::sleep(Duration::from_secs(10)).await;
        tokio::time::resume();
        ask(&node, "ann", "GET", "/v1/me?level=local", Value::Null)
            .await
            .expect(status);
        if status == 503 {
            node.get(&format!("{link}&level=local")).await.expect(status);
        }
        node.get("/v1/me?level=local").await.expect(200);
    }
}
