//! Tests names that look like other names or have a special meaning in a URL. New users and rooms cannot have such a
//! name, but existing ones keep theirs.

use quorate_state_machine::{Command, CreateUser};
use serde_json::json;

use crate::harness::Node;

/// `kim` followed by a zero-width space. `IN_PATH` is its percent-encoded form.
const INVISIBLE: &str = "kim\u{200b}";
const IN_PATH: &str = "kim%E2%80%8B";

#[tokio::test]
async fn new_users_and_rooms_cannot_have_confusable_names() {
    let node = Node::with_fixtures().await;
    for name in [INVISIBLE, ".", "..", "\u{2800}", "a\u{202e}b"] {
        for (path, field) in [("/v1/users", "user"), ("/v1/rooms", "room")] {
            let body = match field {
                "user" => json!({ "user": name }),
                _ => json!({ "room": name, "kind": "public" }),
            };
            let problem = node.post(path, body).await.problem(400, "bad_request");
            assert!(problem["detail"].as_str().unwrap().starts_with(field), "{problem}");
        }
    }
    // Persian and emoji need invisible joiners and selectors, so these are allowed.
    for name in ["می\u{200c}خواهم", "👩\u{200d}🚀", "❤\u{fe0f}"] {
        node.post("/v1/users", json!({ "user": name })).await.expect(201);
    }
}

#[tokio::test]
async fn an_existing_user_keeps_a_confusable_name() {
    let node = Node::with_fixtures().await;
    let user = Command::CreateUser(CreateUser {
        user: INVISIBLE.to_owned(),
        display_name: None,
        email: None,
        password_hash: None,
        attributes: None,
    });
    node.replica.apply_as_root([user]);
    // Creating an existing user with such a name still gets 409 rather than 400. Scripts that create a user to ensure
    // that it exists rely on this.
    node.post("/v1/users", json!({ "user": INVISIBLE }))
        .await
        .problem(409, "already_exists");
    let path = format!("/v1/users/{IN_PATH}");
    assert_eq!(node.get(&path).await.expect(200).json()["user"], INVISIBLE);
    node.send_empty("GET", "/v1/rooms", &[("x-quorate-user", IN_PATH)])
        .await
        .expect(200);
    node.send_empty("DELETE", &path, &[]).await.expect(204);
    node.post("/v1/users", json!({ "user": INVISIBLE }))
        .await
        .problem(400, "bad_request");
}
