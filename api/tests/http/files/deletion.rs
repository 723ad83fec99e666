//! Tests what the deletion of a file does to downloads, links and messages.

use serde_json::{Value, json};

use super::{ANN, BOB};
use crate::harness::{Node, ask};

#[tokio::test]
async fn a_deleted_file_is_gone_and_its_message_shows_it_as_removed() {
    let node = Node::with_fixtures().await;
    let uploaded = node.send("POST", "/v1/files?name=diary.txt", &[ANN], "tea").await;
    let (path, file) = (uploaded.header("location"), uploaded.json());
    let message = json!({"text": "look", "files": [file["id"]]});
    ask(&node, "ann", "POST", "/v1/rooms/hall/messages", message)
        .await
        .expect(201);
    let link = ask(&node, "bob", "POST", &format!("{path}/link"), Value::Null)
        .await
        .json();
    // Reading a page puts the message into the node's cache.
    let files = async || node.get("/v1/rooms/hall/messages").await.json()["messages"][0]["files"].take();
    assert_eq!(files().await, json!([file]));

    node.send_empty("DELETE", path, &[BOB]).await.problem(403, "forbidden");
    node.send_empty("DELETE", path, &[ANN]).await.expect(204);
    node.get(path).await.problem(404, "not_found");
    node.get(link["url"].as_str().unwrap()).await.problem(403, "forbidden");
    let shown = &files().await[0];
    assert_eq!(
        (&shown["id"], &shown["removed"], shown.get("name")),
        (&file["id"], &json!(true), None)
    );
    assert_ne!(shown["digest"], file["digest"]);
}

#[tokio::test]
async fn the_link_of_the_sender_ends_with_the_last_message_that_named_the_file() {
    let node = Node::with_fixtures().await;
    let uploaded = node.send("POST", "/v1/files", &[ANN], "tea").await;
    let message = json!({"text": "look", "files": [uploaded.json()["id"]]});
    ask(&node, "ann", "POST", "/v1/rooms/hall/messages", message)
        .await
        .expect(201);
    let path = format!("{}/link", uploaded.header("location"));
    let link = ask(&node, "ann", "POST", &path, Value::Null).await.json();
    node.get(link["url"].as_str().unwrap()).await.expect(200);

    node.send_empty("DELETE", "/v1/rooms/hall/messages/1", &[ANN])
        .await
        .expect(204);
    node.get(link["url"].as_str().unwrap()).await.problem(403, "forbidden");
}
