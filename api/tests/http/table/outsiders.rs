//! Tests that no operation tells an outsider what is inside a group, or whether two users have a direct room.

use quorate_api::ApiConfig;

use super::case::{RequestSpec, parse};
use super::fixture::{first_report, fixture, set_up};
use super::route::routes;
use crate::harness::Node;

/// The direct room of ann and bob.
const DIRECT: &str = "direct:1:2";

/// Requests that name the room outside their path, or name other things in it than the valid requests do.
const MORE: &str = r#"
200 eve GET  /v1/search?q=hello&room=den
200 eve POST /v1/rooms {"room":"den","kind":"group"}
200 eve PUT  /v1/hooks/mine {"url":"https://hook.invalid/a","room":"den"}
200 eve PUT  /v1/receipts {"rooms":{"den":{"read":1}}}
200 eve GET  /v1/rooms/den/messages/3
200 eve DELETE /v1/rooms/den/messages/3
200 eve DELETE /v1/rooms/den/messages/1/reactions/tea?user=bob
200 eve GET  /v1/overview?room=den
200 eve GET  /v1/changes?room=den
200 eve PUT  /v1/rooms/den/members/eve
200 eve PUT  /v1/rooms/den/members/mallory
200 eve DELETE /v1/rooms/den/members/full
200 eve PATCH /v1/rooms/den {"send":"all"}
200 eve POST /v1/rooms/den/messages {"text":"t","thread":1,"reply_to":2,"mentions":["bob"]}
"#;

/// Adds to what the fixture has in `den`: members, messages, a thread, an invitation and an incoming hook.
const FULL: &str = r#"
ann  DELETE /v1/rooms/pair
ann  PUT    /v1/direct/bob
ann  POST   /v1/rooms/direct:1:2/messages {"text":"hello"}
ann  POST   /v1/rooms/den/messages {"text":"hello"}
ann  DELETE /v1/rooms/den/messages/3
ann  PUT    /v1/rooms/den/messages/1/pin
bob  PUT    /v1/rooms/den/messages/1/reactions/tea
ann  POST   /v1/rooms/den/messages/2/reports {"reason":"rude"}
ann  PATCH  /v1/rooms/den {"send":"moderators","slow_ms":1000}
ann  PUT    /v1/rooms/den/members/full
full DELETE /v1/rooms/den/members/full
ann  PUT    /v1/rooms/den/invitations/chief
"#;

const EMPTY: &str = r#"
ann  DELETE /v1/rooms/pair
ann  DELETE /v1/rooms/den
ann  POST   /v1/rooms {"room":"den","kind":"group"}
ann  PUT    /v1/rooms/den/bans/mallory
"#;

/// A stranger, a former member and a banned user.
const OUTSIDERS: [&str; 3] = ["eve", "full", "mallory"];

/// Compares two nodes. On the first, `den` is full and the direct room exists. On the second, `den` is empty and there
/// is no direct room.
#[tokio::test]
async fn an_outsider_gets_the_same_response_whatever_the_room_holds() {
    let world = fixture().await;
    let nodes = [(); 2].map(|()| world.node(ApiConfig::default()));
    set_up(&nodes[0], FULL).await;
    set_up(&nodes[1], EMPTY).await;
    let reports = [world.report, first_report(&nodes[0], "den").await].map(|report| format!("/reports/{report}"));
    let in_path = routes(world)
        .await
        .into_iter()
        .filter(|route| route.pattern.contains("{room}"));
    let elsewhere = parse(MORE, false, world).into_iter().map(|case| case.request);
    let requests: Vec<RequestSpec> = in_path.map(|route| route.valid).chain(elsewhere).collect();
    assert!(requests.len() > 45, "{} requests", requests.len());
    for request in requests {
        let request = request.replace("/hall", "/den").replace(&reports[0], &reports[1]);
        let request = request.replace("/invitations/full", "/invitations/chief");
        let direct = request
            .clone()
            .replace("/den", &format!("/{DIRECT}"))
            .replace("=den", &format!("={DIRECT}"));
        let direct = direct.replace("\"den\"", &format!("\"{DIRECT}\""));
        for (request, who) in OUTSIDERS
            .map(|who| (&request, who))
            .into_iter()
            .chain([(&direct, "eve")])
        {
            let request = request.clone().by_user(who);
            let status = assert_same_response(&nodes, &request).await;
            let RequestSpec { method, target, .. } = &request;
            // `PUT /v1/receipts` skips the rooms that the caller is not in.
            let is_refused = matches!(status, 403 | 404 | 409);
            assert!(
                is_refused || target == "/v1/receipts",
                "{status} for {who}: {method} {target}"
            );
        }
    }
}

/// Asserts that both nodes give the same status and body. Returns the status.
pub(super) async fn assert_same_response(nodes: &[Node; 2], request: &RequestSpec) -> u16 {
    let mut responses = Vec::new();
    for node in nodes {
        let reply = node.call(request.to_request(false)).await;
        responses.push((reply.status.as_u16(), String::from_utf8_lossy(&reply.body).into_owned()));
    }
    let RequestSpec {
        method,
        target,
        headers,
        ..
    } = request;
    assert_eq!(responses[0], responses[1], "{method} {target} {headers:?}");
    responses[0].0
}
