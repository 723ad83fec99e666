//! Tests the file routes. Read permissions and the sweep of unused files are tested in the state machine.

mod client;
mod deletion;
mod pictures;
mod serving;
pub(crate) mod store;
mod uploads;

use axum::body::Body;
use serde_json::Value;

use crate::harness::Node;

const ANN: (&str, &str) = ("x-quorate-user", "ann");
const BOB: (&str, &str) = ("x-quorate-user", "bob");

/// Uploads a file as ann. Returns the file's path and its JSON.
async fn upload(node: &Node, bytes: impl Into<Body>) -> (String, Value) {
    let reply = node.send("POST", "/v1/files", &[ANN], bytes).await.expect(201);
    (reply.header("location").to_owned(), reply.json())
}
