//! Tests how a user's pause, keywords and language are stored, and the flag of a device for all events.

use serde_json::{Value, json};

use super::unlisted_rooms::{raise, with_matrix_room};
use crate::harness::{Node, ask};

const PATH: &str = "/v1/me/notifications/preferences";

async fn stored(node: &Node) -> Value {
    ask(node, "ann", "GET", PATH, Value::Null).await.expect(200).json()
}

async fn change(node: &Node, patch: Value) {
    ask(node, "ann", "PATCH", PATH, patch).await.expect(204);
}

#[tokio::test]
async fn a_change_keeps_the_other_preferences_and_the_released_settings() {
    let node = Node::with_fixtures().await;
    assert_eq!(stored(&node).await, json!({"keywords": [], "mail_has_text": true}));
    let settings = async || ask(&node, "ann", "GET", "/v1/me/notifications", Value::Null).await;
    let before = settings().await;

    change(
        &node,
        json!({"keywords": [" Tea ", "tea", "green tea"], "language": "zh-CN"}),
    )
    .await;
    change(
        &node,
        json!({"paused_until": "2100-01-01T01:00:00+01:00", "mail_has_text": false}),
    )
    .await;
    // The revision of the settings decides which unsent notifications are dropped.
    let after = settings().await;
    assert_eq!(
        (after.header("etag"), after.json()),
        (before.header("etag"), before.json())
    );

    let level = json!({"level": "all"});
    ask(&node, "ann", "PUT", "/v1/me/notifications", level)
        .await
        .expect(204);
    let all = json!({
        "paused_until": "2100-01-01T00:00:00.000Z",
        "keywords": ["Tea", "green tea"],
        "language": "zh-CN",
        "mail_has_text": false,
    });
    assert_eq!(stored(&node).await, all);

    // Repeated keywords must not make room for a list whose end was never read.
    let too_many = json!({"keywords": vec!["tea"; 60]});
    ask(&node, "ann", "PATCH", PATH, too_many)
        .await
        .problem(400, "bad_request");

    node.send_empty("DELETE", "/v1/users/ann", &[]).await.expect(204);
    let deletion = &node.get("/v1/deletions").await.json()["deletions"][0]["deletion"];
    node.post(&format!("/v1/deletions/{deletion}/undelete"), json!({}))
        .await
        .expect(204);
    assert_eq!(stored(&node).await, all);

    change(&node, json!({"paused_until": null, "keywords": [], "language": null})).await;
    assert_eq!(stored(&node).await, json!({"keywords": [], "mail_has_text": false}));
}

#[tokio::test]
async fn preferences_and_all_events_need_cluster_version_7() {
    let node = with_matrix_room(6).await;
    let register = async |all_events: bool| {
        let body = json!({"url": "https://hook.invalid/", "all_events": all_events});
        ask(&node, "ann", "PUT", "/v1/me/devices/pager/push", body).await
    };
    let has_flag = async || {
        let list = ask(&node, "ann", "GET", "/v1/me/devices", Value::Null).await.json();
        list["devices"][0]["all_events"] == true
    };
    ask(&node, "ann", "GET", PATH, Value::Null)
        .await
        .problem(409, "conflict");
    ask(&node, "ann", "PATCH", PATH, json!({}))
        .await
        .problem(409, "conflict");
    register(true).await.problem(409, "conflict");
    register(false).await.expect(204);
    assert!(!has_flag().await);

    raise(&node, 7);
    register(true).await.expect(204);
    assert!(has_flag().await);
}
