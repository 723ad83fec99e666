//! Tests phones and signed notifications, against a listener that the test starts.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

use axum::Router;
use http::{HeaderMap, StatusCode, Uri};
use quorate_client::HookSecret;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::notifications::{mention_both, notifying_node, until_counted};
use crate::harness::{Node, ask, until};

/// The bytes 0 to 31.
pub(crate) const SECRET: &str = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

/// The last request to each path.
type Requests = Arc<Mutex<BTreeMap<String, (HeaderMap, String)>>>;

/// Starts a node, and a listener for its app `ios` that refuses the tokens `dead` and `0bad`. Also returns its URL.
async fn start() -> (Node, String, Requests) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, requests) = (
        format!("http://{}", listener.local_addr().unwrap()),
        Requests::default(),
    );
    let seen = Arc::clone(&requests);
    let answer = move |uri: Uri, headers: HeaderMap, body: String| {
        seen.lock().unwrap().insert(uri.path().to_owned(), (headers, body));
        std::future::ready(match uri.path() {
            "/3/device/dead" => (StatusCode::GONE, r#"{"reason":"Unregistered"}"#),
            "/3/device/0bad" => (StatusCode::BAD_REQUEST, r#"{"reason":"BadDeviceToken"}"#),
            _ => (StatusCode::OK, ""),
        })
    };
    tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
    let node = notifying_node().await;
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
        .unwrap()
        .serialize_pem();
    let apple = json!({"key": key, "key_id": "ABC123DEFG", "team_id": "DEF123GHIJ", "topic": "chat"});
    let app = json!({"apple": apple, "url": url});
    ask(&node, "root", "PUT", "/v1/push/apps/ios", app).await.expect(204);
    (node, url, requests)
}

/// Starts a node on which ann has a phone with the tokens `c0ffee01` and `c0ffee02`, and a web hook with `SECRET`.
pub(crate) async fn node_with_phone_and_secret() -> Node {
    let (node, url, _) = start().await;
    let phone = json!({"app": "ios", "token": "c0ffee01", "voip_token": "c0ffee02"});
    register(&node, "a", json!({"phone": phone})).await;
    register(&node, "b", json!({"url": url, "secret": SECRET})).await;
    node
}

async fn register(node: &Node, device: &str, body: Value) {
    let path = format!("/v1/me/devices/{device}/push");
    ask(node, "ann", "PUT", &path, body).await.expect(204);
}

async fn devices(node: &Node) -> Value {
    ask(node, "ann", "GET", "/v1/me/devices", Value::Null).await.json()["devices"].take()
}

#[tokio::test]
async fn a_phone_gets_its_badge_and_a_url_gets_its_signature() {
    let (node, url, requests) = start().await;
    register(&node, "a", json!({"phone": {"app": "ios", "token": "AB12"}})).await;
    register(&node, "b", json!({"url": url, "secret": SECRET})).await;
    mention_both(&node, "one").await;
    mention_both(&node, "two").await;
    until_counted(&node, "sent", 4).await;

    let requests = requests.lock().unwrap().clone();
    let payload: Value = requests["/3/device/ab12"].1.parse().unwrap();
    assert_eq!(payload["aps"]["alert"], json!({"title": "Tea", "body": "root: two"}));
    assert_eq!(payload["aps"]["badge"], 2);
    let ((headers, body), secret) = (&requests["/"], HookSecret::parse(SECRET).unwrap());
    let id = secret.verify(headers, body.as_bytes(), SystemTime::now()).unwrap();
    assert_eq!(payload["quorate"]["id"], id);

    let listed = devices(&node).await;
    assert_eq!(
        listed[0]["kind"], "web_hook",
        "released clients know no kind for phones"
    );
    assert_eq!(listed[0]["phone"], json!({"app": "ios", "token": "ab12"}));
    assert_eq!(listed[1]["signed"], json!(true));
    assert!(!listed.to_string().contains(&SECRET[6..]));
}

#[tokio::test]
async fn a_phone_shows_words_and_its_app_reads_the_source() {
    let (node, _, requests) = start().await;
    register(&node, "a", json!({"phone": {"app": "ios", "token": "ab12"}})).await;
    for (user, name) in [("ann", "Ann Lee"), ("bob", "Bob Ray")] {
        let path = format!("/v1/users/{user}");
        ask(&node, "root", "PATCH", &path, json!({"display_name": name}))
            .await
            .expect(200);
    }
    let message = json!({"text": "**Tea**,\n@ann?", "mentions": ["ann"], "attributes": {"format": "markdown"}});
    ask(&node, "bob", "POST", "/v1/rooms/tea/messages", message)
        .await
        .expect(201);
    until_counted(&node, "sent", 1).await;
    let payload: Value = requests.lock().unwrap()["/3/device/ab12"].1.parse().unwrap();
    assert_eq!(
        payload["aps"]["alert"],
        json!({"title": "Tea", "body": "Bob Ray: Tea, @Ann Lee?"})
    );
    assert_eq!(payload["quorate"]["sender"], "bob");
    assert_eq!(payload["quorate"]["text"], "**Tea**,\n@ann?");
}

#[tokio::test]
async fn reading_elsewhere_clears_the_badge_without_a_sound() {
    let (node, _, requests) = start().await;
    register(&node, "a", json!({"phone": {"app": "ios", "token": "ab12"}})).await;
    mention_both(&node, "one").await;
    until_counted(&node, "sent", 1).await;
    let read = ask(&node, "ann", "PUT", "/v1/rooms/tea/receipts", json!({"read": 1})).await;
    assert!(read.status.is_success(), "{read:?}");
    until_counted(&node, "badge", 1).await;
    let (headers, body) = requests.lock().unwrap()["/3/device/ab12"].clone();
    assert_eq!(body, r#"{"aps":{"badge":0}}"#);
    assert_eq!(headers["apns-priority"], "5");
}

#[tokio::test]
async fn a_bad_token_is_tried_once_and_a_url_cannot_name_a_phone() {
    let (node, _, requests) = start().await;
    register(&node, "a", json!({"phone": {"app": "ios", "token": "0bad"}})).await;
    let url = json!({"url": "phone:ios:0bad"});
    ask(&node, "bob", "PUT", "/v1/me/devices/a/push", url).await.expect(400);
    mention_both(&node, "one").await;
    mention_both(&node, "two").await;
    until_counted(&node, "refused", 2).await;
    assert!(requests.lock().unwrap()["/3/device/0bad"].1.contains("root: one"));
}

#[tokio::test]
async fn a_phone_is_paused_when_another_user_registers_its_token_for_calls() {
    let (node, ..) = start().await;
    let phone = |token: &str| json!({"phone": {"app": "ios", "token": token, "voip_token": "77c1"}});
    // In the second round, the first user takes the phone back and loses it again.
    for _ in 0..2 {
        register(&node, "a", phone("ab12")).await;
        assert_ne!(devices(&node).await[0]["paused"], json!(true));
        ask(&node, "bob", "PUT", "/v1/me/devices/a/push", phone("cd34"))
            .await
            .expect(204);
        assert_eq!(devices(&node).await[0]["paused"], json!(true));
    }
}

#[tokio::test]
async fn an_app_counts_as_failing_until_a_notification_is_accepted() {
    let (node, ..) = start().await;
    register(&node, "a", json!({"phone": {"app": "ios", "token": "0bad"}})).await;
    for number in 0..10 {
        mention_both(&node, &number.to_string()).await;
    }
    let metrics = async || String::from_utf8_lossy(&node.get("/metrics").await.body).into_owned();
    until(async || metrics().await.contains("quorate_push_apps_failing 1\n")).await;
    node.post("/v1/push/apps/ios/test", json!({"token": "ab12"}))
        .await
        .expect(200);
    until(async || metrics().await.contains("quorate_push_apps_failing 0\n")).await;
}

mod long {
    use super::*;

    #[tokio::test]
    async fn a_dead_token_is_removed_only_after_the_settings_have_worked() {
        let (node, ..) = start().await;
        register(&node, "a", json!({"phone": {"app": "ios", "token": "dead"}})).await;
        mention_both(&node, "one").await;
        until_counted(&node, "refused", 1).await;
        let tested = node.post("/v1/push/apps/ios/test", json!({"token": "ab12"})).await;
        assert_eq!(tested.json(), json!({"accepted": true}));
        mention_both(&node, "two").await;
        until_counted(&node, "gone", 1).await;
        assert_eq!(devices(&node).await, json!([]));
    }
}
