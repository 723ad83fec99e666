//! Tests the change feed, `/v1/changes`.

use serde_json::{Value, json};

use crate::harness::{Node, until, with_timeout};

pub(crate) const ANN: (&str, &str) = ("x-quorate-user", "ann");
pub(crate) const BOB: (&str, &str) = ("x-quorate-user", "bob");

pub(crate) async fn has_metric(node: &Node, line: &str) -> bool {
    let metrics = node.get("/metrics").await.body;
    String::from_utf8_lossy(&metrics).lines().any(|it| it == line)
}

pub(crate) async fn until_waiting(node: &Node, polls: usize) {
    let line = format!("quorate_http_requests_in_flight{{class=\"waits\"}} {polls}");
    until(async || has_metric(node, &line).await).await;
}

pub(crate) async fn put(node: &Node, path: &str, body: Value) -> Value {
    node.send("PUT", path, &[], body.to_string()).await.expect(200).json()
}

/// Returns the value at this JSON pointer for each item of the list.
pub(crate) fn pluck(list: &Value, pointer: &str) -> Vec<Value> {
    let all = list.as_array().unwrap().iter();
    all.map(|it| it.pointer(pointer).cloned().unwrap_or_default()).collect()
}

async fn page(node: &Node, query: &str) -> Value {
    node.get(&format!("/v1/changes?{query}")).await.expect(200).json()
}

async fn now(node: &Node) -> String {
    let page = page(node, "").await;
    assert_eq!((&page["changes"], &page["more"]), (&json!([]), &json!(false)));
    page["position"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn changes_come_in_order_with_their_present_content() {
    let node = Node::with_fixtures().await;
    let from = now(&node).await;
    node.send_messages("hall", &["\"kept\"\n", "secret"]).await;
    node.send_messages("den", &["lost with its room"]).await;
    node.send_empty("DELETE", "/v1/rooms/hall/messages/2", &[])
        .await
        .expect(204);
    node.send_empty("DELETE", "/v1/rooms/den", &[]).await.expect(204);
    let record = put(&node, "/v1/records/stock/tea", json!({"value": {"left": 12}})).await;

    let query = format!("position={from}&events=message,redact,room_deleted,record");
    let changes = &page(&node, &query).await["changes"];
    let events = ["message", "message", "message", "redact", "room_deleted", "record"];
    assert_eq!(pluck(changes, "/event"), events);
    assert_eq!(changes[0]["room"], "hall");
    assert_eq!(changes[0]["data"], node.get("/v1/rooms/hall/messages/1").await.json());
    assert_eq!(
        (&changes[1]["data"]["seq"], changes[1]["data"].get("text")),
        (&json!(2), None)
    );
    assert_eq!((&changes[2]["gone"], &changes[2]["data"]), (&json!(true), &json!({})));
    assert_eq!(changes[4]["data"]["room"], "den");
    assert_eq!((&changes[5]["data"], changes[5].get("room")), (&record, None));

    let of_hall = page(&node, &format!("position={from}&room=hall")).await;
    assert_eq!(pluck(&of_hall["changes"], "/event"), ["message", "message", "redact"]);
    let users = page(&node, "position=start&events=user").await;
    assert_eq!(pluck(&users["changes"], "/data/user"), ["ann", "bob"]);
}

#[tokio::test]
async fn a_page_may_end_inside_a_batch() {
    let node = Node::with_fixtures().await;
    let messages: Vec<Value> = (0..1000).map(|_| json!({"text": "x"})).collect();
    let batch = json!({ "messages": messages });
    node.post("/v1/rooms/hall/messages/batch", batch).await.expect(201);
    let first = page(&node, "position=start&events=message&limit=999").await;
    assert_eq!(pluck(&first["changes"], "/data/seq"), (1..1000).collect::<Vec<_>>());
    assert_eq!(first["more"], true);
    let rest = page(&node, &format!("position={}", first["position"].as_str().unwrap())).await;
    assert_eq!(pluck(&rest["changes"], "/data/seq"), [1000]);
    assert_eq!(rest["more"], false);
}

#[tokio::test]
async fn a_poll_ends_on_a_matching_change_a_time_out_or_shutdown() {
    let node = Node::with_fixtures().await;
    let (woken, ()) = tokio::join!(page(&node, "wait_ms=60000&room=den"), async {
        until_waiting(&node, 1).await;
        node.send_messages("hall", &["unwanted"]).await;
        node.send_messages("den", &["wanted"]).await;
    });
    assert_eq!(pluck(&woken["changes"], "/data/text"), ["wanted"]);
    assert_eq!(page(&node, "wait_ms=30").await["changes"], json!([]));
    let (ended, ()) = tokio::join!(with_timeout(page(&node, "wait_ms=60000")), async {
        until_waiting(&node, 1).await;
        node.replica.shutting_down.cancel();
    });
    assert_eq!(ended["position"], woken["position"]);
}

#[tokio::test]
async fn the_feed_needs_an_admin_or_service_and_valid_parameters() {
    let node = Node::with_fixtures().await;
    node.send_empty("GET", "/v1/changes", &[ANN])
        .await
        .problem(403, "forbidden");
    let role = r#"{"role":"service"}"#;
    node.send("PATCH", "/v1/users/ann", &[], role).await.expect(200);
    node.send_empty("GET", "/v1/changes?limit=1000", &[ANN])
        .await
        .expect(200);
    for query in [
        "limit=0",
        "limit=1001",
        "events=",
        "events=message,tea",
        "position=end",
        "wait_ms=60001",
    ] {
        node.get(&format!("/v1/changes?{query}"))
            .await
            .problem(400, "bad_request");
    }
    let other_epoch = node.get("/v1/changes?position=77.1.1").await;
    other_epoch.problem(410, "position_expired");
}
