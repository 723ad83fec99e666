//! Tests the service registry: which instances are listed, and what ends a long poll.

use futures::future::join;
use serde_json::{Value, json};

use crate::harness::{Node, Reply, with_timeout};
use crate::streams::room_stream::{limits, until_metric};

const ORDERS: &str = "/v1/services/orders";
const ONE_WAITS: &str = "quorate_http_requests_in_flight{class=\"waits\"} 1";

async fn register(node: &Node, path: &str, health: &str) -> Value {
    let body = json!({"address": "orders.invalid:8080", "ttl_ms": 1000, "health": health});
    let path = format!("/v1/services/{path}");
    node.send("PUT", &path, &[], body.to_string()).await.expect(200).json()
}

fn names(service: &Value) -> Vec<&str> {
    let instances = service["instances"].as_array().unwrap().iter();
    instances
        .map(|instance| instance["instance"].as_str().unwrap())
        .collect()
}

/// Returns the path of a long poll for the next change.
async fn poll_path(node: &Node, wait_ms: u64) -> String {
    let seen = node.get(ORDERS).await.expect(200).json();
    format!(
        "{ORDERS}?position={}&wait_ms={wait_ms}",
        seen["position"].as_str().unwrap()
    )
}

/// Starts a long poll, runs `happens` while the poll waits, and returns the poll's response.
async fn poll_during(node: &Node, headers: &[(&str, &str)], happens: impl Future<Output = ()>) -> Reply {
    let path = poll_path(node, 60_000).await;
    let meanwhile = async {
        until_metric(node, ONE_WAITS).await;
        happens.await;
    };
    with_timeout(Box::pin(join(node.send_empty("GET", &path, headers), meanwhile)))
        .await
        .0
}

#[tokio::test]
async fn instances_are_listed_by_their_health_until_they_leave_or_expire() {
    let node = Node::new();
    let body = json!({"address": "[::1]:80", "ttl_ms": 5000, "attributes": {"zone": "a"}});
    let a = node.send("PUT", &format!("{ORDERS}/a"), &[], body.to_string()).await;
    let a = a.expect(200).json();
    assert_eq!(
        a,
        json!({"instance": "a", "address": "[::1]:80", "health": "passing", "attributes": {"zone": "a"}, "rev": a["rev"]})
    );
    register(&node, "orders/b", "warning").await;
    register(&node, "orders/c", "critical").await;
    register(&node, "mail/a", "passing").await;
    let all = node.get(ORDERS).await.expect(200).json();
    assert_eq!((names(&all), &all["instances"][0]), (vec!["a", "b", "c"], &a));
    assert_eq!(
        names(&node.get(&format!("{ORDERS}?healthy=true")).await.json()),
        ["a", "b"]
    );

    let page = node.get("/v1/services?limit=1").await.expect(200).json();
    assert_eq!(
        page["services"],
        json!([{"service": "mail", "instances": 1, "healthy": 1}])
    );
    let rest = format!("/v1/services?cursor={}", page["next_cursor"].as_str().unwrap());
    assert_eq!(
        node.get(&rest).await.json(),
        json!({"services": [{"service": "orders", "instances": 3, "healthy": 2}]})
    );

    node.replica.advance(1000);
    assert_eq!(names(&node.get(ORDERS).await.json()), ["a"]);
    node.send_empty("DELETE", &format!("{ORDERS}/a"), &[]).await.expect(204);
    assert_eq!(node.get(ORDERS).await.expect(200).json()["instances"], json!([]));
}

#[tokio::test]
async fn a_long_poll_ends_on_a_change_of_its_service_but_not_on_a_heartbeat() {
    let node = Node::new();
    let first = async { drop(register(&node, "orders/a", "passing").await) };
    assert_eq!(names(&poll_during(&node, &[], first).await.json()), ["a"]);
    let second = async {
        for path in ["orders/a", "mail/a", "orders/b"] {
            register(&node, path, "passing").await;
            tokio::task::yield_now().await;
        }
    };
    assert_eq!(names(&poll_during(&node, &[], second).await.json()), ["a", "b"]);
    let last = poll_during(&node, &[], async { node.replica.advance(1000) }).await;
    assert_eq!(last.json()["instances"], json!([]));
}

#[tokio::test]
async fn a_change_between_two_polls_is_answered_at_once() {
    let node = Node::new();
    register(&node, "orders/a", "passing").await;
    let path = poll_path(&node, 60_000).await;
    node.send_empty("DELETE", &format!("{ORDERS}/a"), &[]).await.expect(204);
    assert_eq!(
        with_timeout(node.get(&path)).await.expect(200).json()["instances"],
        json!([])
    );
}

#[tokio::test(start_paused = true)]
async fn without_a_change_the_answer_comes_when_the_wait_is_over() {
    let node = Node::new();
    for instances in [0, 1] {
        let (path, began) = (poll_path(&node, 15_000).await, tokio::time::Instant::now());
        assert_eq!(names(&node.get(&path).await.expect(200).json()).len(), instances);
        assert_eq!(began.elapsed().as_secs(), 15);
        register(&node, "orders/a", "passing").await;
    }
}

#[tokio::test]
async fn long_polls_are_bounded_and_end_with_the_session_and_the_node() {
    let node = Node::with_fixtures_and(limits(|limits| limits.waits_max = 1)).await;
    node.send("PATCH", "/v1/users/ann", &[], r#"{"role":"service"}"#)
        .await
        .expect(200);
    let session = node.post("/v1/users/ann/sessions", json!({})).await.expect(201).json();
    let bearer = format!("Bearer {}", session["token"].as_str().unwrap());
    let ann = [("authorization", &*bearer)];
    let sign_out = async {
        node.get(&poll_path(&node, 1000).await).await.problem(429, "overloaded");
        node.send_empty("DELETE", "/v1/sessions/current", &ann)
            .await
            .expect(204);
    };
    poll_during(&node, &ann, sign_out).await.problem(401, "unauthenticated");
    let stop = async { node.replica.shutting_down.cancel() };
    poll_during(&node, &[], stop).await.problem(503, "shutting_down");
}
