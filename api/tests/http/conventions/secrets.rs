//! Tests that an error names the field and the expected type, but never repeats the value, which may be a secret.

use serde_json::json;

use crate::harness::Node;

const SECRET: &str = "73519946";

#[tokio::test]
async fn an_error_repeats_no_value() {
    let node = Node::with_fixtures().await;
    let credentials = json!({"user": "ann", "password": SECRET}).to_string();
    let long = format!("{SECRET}, expected {SECRET}{}{SECRET}", "é".repeat(2000));
    let step = |path: &str, body| json!({"then": [{"method": "PATCH", "path": path, "body": body}]});
    let push = "/v1/me/devices/phone/push";
    for (method, path, body, expected) in [
        (
            "POST",
            "/v1/sessions",
            json!({"user": "ann", "password": 73_519_946}),
            "password: invalid type, expected a string",
        ),
        ("POST", "/v1/sessions", json!(credentials), "expected a JSON object"),
        ("POST", "/v1/sessions", json!(long), "expected a JSON object"),
        (
            "POST",
            "/v1/users",
            json!({credentials.as_str(): ""}),
            "unknown field, expected one of `user`",
        ),
        (
            "POST",
            "/v1/users",
            json!({"user": "eve", "pasword": SECRET}),
            "pasword: unknown field",
        ),
        (
            "POST",
            "/v1/rooms",
            json!({"room": "r", "kind": SECRET}),
            "kind: invalid value, expected",
        ),
        (
            "PUT",
            "/v1/locks/l",
            json!({"owner": "a", "ttl_ms": -73_519_946}),
            "ttl_ms: invalid value, expected a whole number from 0",
        ),
        (
            "PUT",
            push,
            json!({"web_push": {"endpoint": "a", "keys": long}}),
            "web_push: keys: invalid type",
        ),
        (
            "POST",
            "/v1/txn",
            step("/v1/users/ann", json!({"password": 73_519_946})),
            "password: invalid type",
        ),
        ("POST", "/v1/txn", step("/in/1-73519946", json!({})), "then[0]"),
        (
            "POST",
            "/v1/users?qst_73519946",
            json!({"user": "eve"}),
            "unknown query parameter",
        ),
        (
            "POST",
            "/v1/users?qst_73519946=",
            json!({"user": "eve"}),
            "unknown query parameter",
        ),
        (
            "POST",
            "/v1/users?access_token=73519946",
            json!({"user": "eve"}),
            "access_token",
        ),
    ] {
        let problem = node
            .send(method, path, &[], body.to_string())
            .await
            .problem(400, "bad_request");
        let detail = problem["detail"].as_str().unwrap();
        assert!(
            detail.contains(expected) && !detail.contains(SECRET),
            "{path}: {detail}"
        );
    }
}
