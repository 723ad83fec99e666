//! Tests suspensions, read-only rooms, slow mode and checks.

mod checks;
mod posting;
mod suspensions;

use serde_json::{Value, json};

use crate::harness::{Node, Reply, ask};

/// Sends a message to the public room `hall`.
async fn say(node: &Node, who: &str, text: &str) -> Reply {
    ask(node, who, "POST", "/v1/rooms/hall/messages", json!({"text": text})).await
}

/// Asserts that the response is an error with this status, code and cause. Returns its body.
#[track_caller]
fn refused(reply: Reply, (status, code, cause): (u16, &str, &str)) -> Value {
    let problem = reply.problem(status, code);
    assert_eq!(problem["cause"], cause, "{problem}");
    problem
}

/// Creates an incoming hook that posts to `den` as ann. Returns its path.
async fn incoming_hook(node: &Node) -> String {
    let body = json!({"name": "builds", "sender": "ann"});
    let made = node.post("/v1/rooms/den/incoming", body).await.expect(201).json();
    let url = made["url"].as_str().unwrap();
    url[url.find("/in/").unwrap()..].to_owned()
}
