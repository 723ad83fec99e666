//! Tests that no operation tells an outsider what is inside a group, or whether two users have a direct room.

use quorate_api::ApiConfig;
use serde_json::{Value, json};

use super::case::{RequestSpec, parse};
use super::fixture::{fixture, send_ok};
use super::route::routes;
use crate::harness::{Node, with_timeout};

/// The direct room of ann and bob.
const DIRECT: &str = "direct:1:2";

/// Requests that name the room outside their path.
const MORE: &str = r#"
200 eve GET  /v1/search?q=hello&room=den
200 eve POST /v1/rooms {"room":"den","kind":"group"}
200 eve PUT  /v1/hooks/mine {"url":"https://hook.invalid/a","room":"den"}
200 eve PUT  /v1/receipts {"rooms":{"den":{"read":1}}}
200 eve GET  /v1/rooms/den/messages/3
200 eve DELETE /v1/rooms/den/messages/3
200 eve DELETE /v1/rooms/den/messages/1/reactions/tea?user=bob
"#;

/// Returns two nodes. On the first, `den` has members, messages, a thread, a ban and more, and the direct room exists.
/// On the second, `den` is empty and there is no direct room.
async fn full_and_empty() -> [Node; 2] {
    let world = fixture().await;
    let [full, empty] = [(); 2].map(|()| world.node(ApiConfig::default()));
    for node in [&full, &empty] {
        send_ok(node, "ann", "DELETE", "/v1/rooms/pair", Value::Null).await;
    }
    let direct = send_ok(&full, "ann", "PUT", "/v1/direct/bob", Value::Null).await;
    assert_eq!(direct["room"], DIRECT);
    for room in ["den", DIRECT] {
        let messages = format!("/v1/rooms/{room}/messages");
        send_ok(&full, "ann", "POST", &messages, json!({"text": "hello"})).await;
    }
    send_ok(&full, "ann", "DELETE", "/v1/rooms/den/messages/3", Value::Null).await;
    send_ok(&empty, "ann", "DELETE", "/v1/rooms/den", Value::Null).await;
    send_ok(
        &empty,
        "ann",
        "POST",
        "/v1/rooms",
        json!({"room": "den", "kind": "group"}),
    )
    .await;
    [full, empty]
}

/// Makes the request about `room`, with eve as its caller.
fn about(mut request: RequestSpec, room: &str) -> RequestSpec {
    let rename = |text: &str| text.replace("/hall", "/den").replace("den", room);
    request.target = rename(&request.target);
    request.body = request
        .body
        .map(|body| rename(&String::from_utf8(body).unwrap()).into());
    request.by_user("eve")
}

#[tokio::test]
async fn an_outsider_gets_the_same_response_whatever_the_room_holds() {
    let (world, nodes) = (fixture().await, full_and_empty().await);
    let in_path = routes(world)
        .await
        .into_iter()
        .filter(|route| route.pattern.contains("{room}"));
    let elsewhere = parse(MORE, false, world).into_iter().map(|case| case.request);
    let requests: Vec<RequestSpec> = in_path.map(|route| route.valid).chain(elsewhere).collect();
    assert!(requests.len() > 45, "{} requests", requests.len());
    for request in requests {
        for room in ["den", DIRECT] {
            let request = about(request.clone(), room);
            let mut responses = Vec::new();
            for node in &nodes {
                let reply = with_timeout(node.call(request.to_request(false))).await;
                responses.push((reply.status, String::from_utf8_lossy(&reply.body).into_owned()));
            }
            let RequestSpec { method, target, .. } = &request;
            assert_eq!(responses[0], responses[1], "{method} {target}");
            // `PUT /v1/receipts` skips the rooms that the caller is not in.
            let is_refused = matches!(responses[0].0.as_u16(), 403 | 404 | 409);
            assert!(
                is_refused || target == "/v1/receipts",
                "{method} {target}: {responses:?}"
            );
        }
    }
}
