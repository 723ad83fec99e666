//! Tests that two guests who share no room learn nothing of each other. Ann is a guest in `den`, and gus is a guest in
//! `case`. Both talk to bob.

use quorate_api::ApiConfig;
use serde_json::json;

use super::case::{RequestSpec, parse};
use super::fixture::{Fixture, fixture, send_ok, set_up};
use super::outsiders::assert_same_response;
use super::route::{Route, routes};
use crate::chat::search;
use crate::harness::{Node, with_timeout};
use crate::streams::room_stream::Stream;

const ANN: (&str, &str) = ("x-quorate-user", "ann");

const ANN_IS_A_GUEST: &str = r#"
root PUT   /v1/rooms/den/members/bob {"role":"owner"}
root PUT   /v1/rooms/den/members/ann {"role":"member"}
root PATCH /v1/users/ann {"guest":true}
"#;

/// Everything that gus makes contains the word `gus`. `{file}` stands for the id of gus's file.
const GUS_IS_BUSY: &str = r#"
bob POST /v1/rooms {"room":"case","kind":"group","title":"gus","members":["gus"]}
gus POST /v1/rooms/case/messages {"text":"hello from gus","files":["{file}"]}
bob POST /v1/rooms/case/messages {"text":"hello, gus","thread":1,"mentions":["gus"]}
gus PUT  /v1/rooms/case/messages/1/reactions/tea
gus POST /v1/rooms/case/messages/2/reports {"reason":"gus"}
gus PUT  /v1/rooms/case/receipts {"read":1}
gus PUT  /v1/rooms/case/typing {"typing":true}
gus PUT  /v1/direct/bob
gus POST /v1/rooms/direct:2:9/messages {"text":"hello from gus"}
gus PUT  /v1/presence {"state":"away","status":"gus"}
"#;

/// The rooms of gus, whose id is 9. `direct:1:9` would be the direct room of the two guests.
const ROOMS: [&str; 3] = ["case", "direct:2:9", "direct:1:9"];

/// Requests that name gus, the room or the file outside their path.
const MORE: &str = r#"
200 ann GET    /v1/users?name=gus&id=9
200 ann GET    /v1/users?q=gus
200 ann GET    /v1/rooms?q=gus
200 ann GET    /v1/presence?name=gus
200 ann GET    /v1/sessions?user=gus
200 ann DELETE /v1/sessions/1?user=gus
200 ann POST   /v1/sessions {"user":"gus","password":"a guess"}
200 ann POST   /v1/users {"user":"gus"}
200 ann,if-none-match:* POST /v1/users {"user":"gus"}
200 ann PATCH  /v1/users/ann {"user":"gus"}
200 ann PATCH  /v1/users/ann {"avatar":"FILE"}
200 ann DELETE /v1/users/gus?erase=true
200 ann GET    /v1/search?q=hello&sender=gus
200 ann GET    /v1/search?q=hello&room=case
200 ann GET    /v1/overview?room=case
200 ann GET    /v1/changes?room=case
200 ann GET    /v1/rooms?public=true&q=gus
200 ann PUT    /v1/receipts {"rooms":{"case":{"read":9}}}
200 ann PUT    /v1/hooks/mine {"url":"https://hook.invalid/a","room":"case"}
200 ann POST   /v1/rooms {"room":"case","kind":"group"}
200 ann POST   /v1/rooms {"room":"case","kind":"direct","members":["bob"]}
200 ann,if-none-match:* POST /v1/rooms {"room":"case","kind":"group"}
200 ann POST   /v1/rooms {"room":"new","kind":"direct","members":["gus"]}
200 ann POST   /v1/rooms/den/messages {"text":"t","mentions":["gus"]}
200 ann POST   /v1/rooms/den/messages {"text":"t","files":["FILE"]}
200 ann POST   /v1/rooms/den/messages/batch {"messages":[{"text":"t","sender":"gus"}]}
200 ann PATCH  /v1/rooms/den/messages/1 {"text":"t","mentions":["gus"]}
200 ann DELETE /v1/rooms/den/messages/1/reactions/tea?user=gus
200 ann POST   /v1/rooms/den/redactions {"sender":"gus"}
200 ann POST   /v1/rooms/den/redactions {"sender_id":9}
200 ann POST   /v1/rooms/den/incoming {"name":"alerts","sender":"gus"}
"#;

async fn node_without_gus(world: &Fixture) -> Node {
    let node = world.node(ApiConfig::default());
    set_up(&node, ANN_IS_A_GUEST).await;
    node
}

/// Returns the id of gus's file.
async fn add_gus(node: &Node) -> String {
    let gus = send_ok(node, "", "POST", "/v1/users", json!({"user": "gus"})).await;
    assert_eq!(gus["id"], 9);
    send_ok(node, "", "PATCH", "/v1/users/gus", json!({"guest": true})).await;
    let file = send_ok(node, "gus", "POST", "/v1/files?name=gus", json!("gus")).await;
    let file = file["id"].as_str().unwrap();
    set_up(node, &GUS_IS_BUSY.replace("{file}", file)).await;
    file.to_owned()
}

/// Returns the route's valid request with `value` in place of the path parameter, if the route has that parameter.
fn with_segment(route: &Route, parameter: &str, value: &str) -> Option<RequestSpec> {
    let index = route.pattern.split('/').position(|segment| segment == parameter)?;
    let mut segments: Vec<&str> = route.valid.path().split('/').collect();
    segments[index] = value;
    let target = route.valid.target.replacen(route.valid.path(), &segments.join("/"), 1);
    Some(route.valid.clone().with_target(target))
}

#[tokio::test]
async fn the_other_guests_things_get_the_response_of_things_that_do_not_exist() {
    let world = fixture().await;
    let nodes = [node_without_gus(world).await, node_without_gus(world).await];
    let file = add_gus(&nodes[0]).await;
    let things = [("{user}", "gus"), ("{file}", file.as_str())];
    let things = [&things[..], &ROOMS.map(|room| ("{room}", room))].concat();
    let more = parse(MORE, false, world).into_iter();
    let mut requests: Vec<_> = more.map(|case| case.request.replace(&world.file, &file)).collect();
    for route in routes(world).await {
        requests.extend(
            things
                .iter()
                .filter_map(|(parameter, value)| with_segment(&route, parameter, value)),
        );
    }
    assert!(requests.len() > 180, "{} requests", requests.len());
    for request in requests {
        assert_same_response(&nodes, &request.by_user("ann")).await;
    }
}

#[tokio::test]
async fn no_list_search_or_feed_holds_the_other_guest() {
    let world = fixture().await;
    let node = node_without_gus(world).await;
    let position = node.get("/v1/me").await.header("x-quorate-position").to_owned();
    let follow = async || {
        let mut feed = Stream::open(&node, "/v1/stream?presence=gus&presence=bob", &[ANN]).await;
        feed.expect("bookmark").await;
        assert_eq!(feed.expect("presence").await.data["user"], "bob");
        feed
    };
    let early = follow().await;
    add_gus(&node).await;
    let late = follow().await;
    node.send_messages("den", &["the end"]).await;
    for mut feed in [early, late] {
        let events = with_timeout(feed.take(1)).await;
        assert_eq!(events[0].data["text"], "the end", "{events:?}");
    }

    assert_ne!(search::page(&node, "bob", "gus").await["results"], json!([]));
    assert_eq!(search::page(&node, "ann", "gus").await["results"], json!([]));
    let mut routes = routes(world).await;
    // Streams and sockets never end, and an export is compressed. `accounts::export` tests what it holds.
    let is_plain = |route: &Route| {
        !["/stream", "/ws", "/export"]
            .iter()
            .any(|end| route.pattern.ends_with(end))
    };
    routes.retain(|route| route.is_read() && !route.is_probe() && is_plain(route));
    let targets = routes
        .into_iter()
        .map(|route| route.valid.target.replace("/hall", "/den"));
    for target in targets.chain([format!("/v1/sync?position={position}"), "/v1/users/bob".to_owned()]) {
        let reply = node.send_empty("GET", &target, &[ANN]).await;
        let body = String::from_utf8_lossy(&reply.body);
        // Compare whole words, because a random key may contain these letters.
        let mut words = body.split(['"', ' ']);
        assert!(
            !words.any(|word| word == "gus" || ROOMS.contains(&word)),
            "{target}: {body}"
        );
    }
}
