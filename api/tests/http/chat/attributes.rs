//! Apps may use the attributes `matrix_html` and `link_preview`, in which programs of 0.2.0 look for the nodes' data.

use std::sync::Arc;

use quorate_service::previews;
use quorate_state_machine::limits::MESSAGE_ATTRIBUTES_BYTES_MAX;
use serde_json::{Value, json};

use super::previews::{service, site};
use crate::harness::{Node, ask, until};

const MESSAGES: &str = "/v1/rooms/den/messages";

async fn call(node: &Node, who: &str, method: &str, path: &str, body: Value) -> Value {
    let reply = ask(node, who, method, &format!("{MESSAGES}{path}"), body).await;
    assert!(reply.status.is_success(), "{reply:?}");
    reply.json()
}

#[tokio::test]
async fn a_preview_takes_its_attribute_only_if_that_is_free() {
    let (node, (url, _)) = (Node::with_fixtures().await, site("127.0.0.1").await);
    let service = service(&node, "127.0.0.1/32", None);
    tokio::spawn(previews::leader::run(Arc::downgrade(&service)));
    ask(&node, "root", "PUT", "/v1/previews", json!({"enabled": true}))
        .await
        .expect(204);
    let own = json!({"link_preview": {"price": 12}, "matrix_html": "<b>own</b>"});
    let full = json!({"a": "a".repeat(MESSAGE_ATTRIBUTES_BYTES_MAX - 10)});
    for (seq, attributes) in (1..).zip([own, json!({"link_preview": 1}), full, json!({})]) {
        call(&node, "ann", "POST", "", json!({"text": url, "attributes": attributes})).await;
        // Pages come from the message cache.
        let read = async || call(&node, "ann", "GET", "", Value::Null).await["messages"][seq - 1].clone();
        until(async || read().await["preview_rev"].is_u64()).await;
        let message = read().await;
        assert_eq!(message["preview_rev"], message["rev"]);
        assert_eq!(message["html"].as_str().unwrap_or_default(), "");
        match seq {
            4 => assert_eq!(message["attributes"], json!({"link_preview": message["rev"]})),
            _ => assert_eq!(message["attributes"], attributes),
        }
    }
    let cleared = call(&node, "ann", "PATCH", "/4", json!({"attributes": null})).await;
    assert!(cleared["preview_rev"].is_u64() && cleared["attributes"].is_null());
}

#[tokio::test]
async fn only_an_import_sets_the_html() {
    let node = Node::with_fixtures().await;
    let imported = |html: Option<&str>| {
        let mut message = json!({"text": "a", "sent_at": "2020-01-01T00:00:00Z", "attributes": {"matrix_html": "own"}});
        if let Some(html) = html {
            message["html"] = html.into();
        }
        message
    };
    let batch = json!({"messages": [imported(None), imported(Some("")), imported(Some("<b onclick=x>a"))]});
    for (who, path, body, status) in [
        ("ann", "/batch", batch.clone(), 403),
        ("root", "", json!({"text": "a", "html": "a"}), 400),
        ("root", "/batch", json!({"messages": [{"text": "a", "html": "a"}]}), 400),
        ("root", "/batch", batch, 201),
    ] {
        let path = format!("{MESSAGES}{path}");
        ask(&node, who, "POST", &path, body).await.expect(status);
    }
    for (seq, html) in (1..).zip(["own", "", "<b>a</b>"]) {
        let message = call(&node, "ann", "GET", &format!("/{seq}"), Value::Null).await;
        assert_eq!(message["html"], html);
        assert_eq!(message["attributes"], json!({"matrix_html": "own"}));
    }
    // An app that sends back what it has read must not keep the HTML of the old text.
    let edit = json!({"text": "b", "attributes": {"matrix_html": "own"}});
    let edited = call(&node, "root", "PATCH", "/1", edit).await;
    assert!(edited["html"].is_null() && edited["attributes"].is_null());
}
