//! Tests following the user feed on a socket that also sends messages.

use serde_json::{Value, json};

use super::{Socket, problem};
use crate::server::sockets::TestServer;

/// Returns the name and data of the next event that is not a bookmark.
async fn event(socket: &mut Socket) -> (String, Value) {
    loop {
        let frame = socket.recv().await;
        assert_eq!(frame["type"], "event", "{frame}");
        if frame["event"] != "bookmark" {
            return (frame["event"].as_str().unwrap().to_owned(), frame["data"].clone());
        }
    }
}

#[tokio::test]
async fn one_socket_sends_and_follows() {
    let node = TestServer::start(|limits| limits.bookmark_interval = std::time::Duration::from_millis(20)).await;
    node.create_hall().await;
    node.request("POST", "/v1/users", r#"{"user":"ann"}"#).await;
    let mut socket = Socket::open(&node, &[("x-quorate-user", "ann")]).await;
    let began = socket.request(json!({"id": "f", "type": "follow"})).await;
    assert_eq!((&began["type"], &began["id"]), (&json!("following"), &json!("f")));
    let body = json!({"room": "tea", "kind": "group", "members": ["ann"]});
    node.request("POST", "/v1/rooms", &body.to_string()).await;
    let (name, data) = event(&mut socket).await;
    assert_eq!((name.as_str(), &data["summary"]["room"]), ("member", &json!("tea")));

    let send = json!({"id": "s", "type": "send", "room": "tea", "text": "hi"});
    socket.send_frame(send).await;
    let (mut sent, mut received) = (Value::Null, Value::Null);
    while sent.is_null() || received.is_null() {
        let frame = socket.recv().await;
        match frame["type"].as_str().unwrap() {
            "sent" => sent = frame,
            _ if frame["event"] == "message" => received = frame,
            _ => assert_eq!(frame["event"], "bookmark"),
        }
    }
    assert_eq!(
        (&received["data"]["seq"], &received["position"]),
        (&sent["seq"], &sent["position"])
    );

    // Following from an earlier position replays the same events, even on another socket.
    let mut other = Socket::open(&node, &[("x-quorate-user", "ann")]).await;
    let again = json!({"id": "f", "type": "follow", "position": began["position"]});
    assert_eq!(other.request(again).await["position"], began["position"]);
    assert_eq!(event(&mut other).await.0, "member");
    assert_eq!(event(&mut other).await.1, received["data"]);
}

/// Each batch of missed events uses up the caller's part of the memory budget for responses. So a socket can read its
/// next batch only after the previous batch, on any of the sockets, has been sent.
#[tokio::test]
async fn sockets_with_a_backlog_take_turns_and_get_all_of_it() {
    let node = TestServer::start(|limits| limits.answers_bytes_max = 1 << 20).await;
    node.create_hall().await;
    node.request("POST", "/v1/users", r#"{"user":"ann"}"#).await;
    node.request("PUT", "/v1/rooms/hall/members/ann", "").await;
    let open = || Socket::open(&node, &[("x-quorate-user", "ann")]);
    let began = open().await.request(json!({"id": "f", "type": "follow"})).await;
    let message = json!({"text": "\u{1}".repeat(12_000), "attributes": {"a": "x".repeat(50_000)}}).to_string();
    for _ in 0..8 {
        node.request("POST", "/v1/rooms/hall/messages", &message).await;
    }
    let follow = async || {
        let mut socket = open().await;
        let again = json!({"id": "f", "type": "follow", "position": began["position"]});
        assert_eq!(socket.request(again).await["type"], "following");
        for seq in 1..=8 {
            assert_eq!(event(&mut socket).await.1["seq"], seq);
        }
        socket.assert_alive().await;
        socket
    };
    tokio::join!(follow(), follow());
}

/// This is the largest possible event, because each control character takes six bytes in JSON.
#[tokio::test]
async fn a_text_of_control_characters_is_delivered() {
    let node = TestServer::start(|_| ()).await;
    node.create_hall().await;
    node.request("POST", "/v1/users", r#"{"user":"ann"}"#).await;
    node.request("PUT", "/v1/rooms/hall/members/ann", "").await;
    let mut socket = Socket::open(&node, &[("x-quorate-user", "ann")]).await;
    socket.request(json!({"id": "f", "type": "follow"})).await;
    let text = "\u{1}".repeat(64 << 10);
    let sent = node
        .request("POST", "/v1/rooms/hall/messages", &json!({ "text": text }).to_string())
        .await;
    assert!(sent.starts_with("HTTP/1.1 201 "), "{}", &sent[..200]);
    assert_eq!(event(&mut socket).await.1["text"], text);
    socket.assert_alive().await;
}

#[tokio::test]
async fn an_invalid_follow_is_refused_and_the_socket_stays_open() {
    let node = TestServer::start(|_| ()).await;
    node.create_hall().await;
    node.request("POST", "/v1/users", r#"{"user":"ann"}"#).await;
    let mut socket = Socket::open(&node, &[("x-quorate-user", "ann")]).await;
    for (position, code) in [("x", "bad_request"), ("2.1.1", "position_expired")] {
        let answer = socket
            .request(json!({"id": "f", "type": "follow", "position": position}))
            .await;
        problem(&answer, "f", code);
    }
    let answer = socket
        .request(json!({"id": "f", "type": "follow", "room": "hall"}))
        .await;
    problem(&answer, "f", "bad_request");
    socket.assert_alive().await;
    let mut root = Socket::open(&node, &[]).await;
    let answer = root.request(json!({"id": "f", "type": "follow"})).await;
    problem(&answer, "f", "forbidden");
}

#[tokio::test]
async fn a_socket_appends_and_gets_deltas() {
    let node = TestServer::start(|_| {}).await;
    node.create_hall().await;
    node.request("POST", "/v1/users", r#"{"user":"ann"}"#).await;
    node.request("PUT", "/v1/rooms/hall/members/ann", "").await;
    let open = || Socket::open(&node, &[("x-quorate-user", "ann")]);
    let (mut writer, mut reader) = (open().await, open().await);
    let start = json!({"id": "s", "type": "send", "room": "hall", "text": "a", "streaming": true});
    assert_eq!(writer.request(start).await["seq"], 1);
    let follow = json!({"id": "f", "type": "follow", "with": ["deltas"]});
    assert_eq!(reader.request(follow).await["type"], "following");
    let append = |seq| json!({"id": "a", "type": "append", "room": "hall", "seq": seq, "offset": 1, "text": "b"});
    assert_eq!(
        writer.request(append(1)).await,
        json!({"type": "appended", "id": "a", "received": 2, "committed": 1, "stop": false})
    );
    let delta = json!({"room": "hall", "seq": 1, "offset": 1, "text": "b"});
    assert_eq!(event(&mut reader).await, ("delta".to_owned(), delta));
    assert_eq!(writer.request(append(2)).await["problem"]["code"], "not_found");
}
