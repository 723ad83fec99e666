//! Tests previews of links. Every URL here points to a listener that the test starts.

use std::sync::{Arc, Mutex};

use axum::Router;
use http::{StatusCode, Uri};
use quorate_api::ApiConfig;
use quorate_service::config::ServiceOptions;
use quorate_service::outgoing::Proxy;
use quorate_service::{Service, previews};
use quorate_state_machine::accounts::erasure::next_step;
use quorate_state_machine::{SpaceId, UserId};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::harness::{Node, ask, until, with_timeout};

/// Starts a site whose titles are its paths, and which redirects to its query. Returns its URL and the requests.
pub(super) async fn site(host: &str) -> (String, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind((host, 0)).await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let requests = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&requests);
    let answer = move |uri: Uri| {
        seen.lock().unwrap().push(uri.to_string());
        let status = uri.query().map_or(StatusCode::OK, |_| StatusCode::FOUND);
        let location = uri.query().unwrap_or_default().to_owned();
        let headers = [("location", location), ("content-type", "text/html".to_owned())];
        std::future::ready((status, headers, format!("<title>{}</title>", uri.path())))
    };
    tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
    (url, requests)
}

pub(crate) fn service(node: &Node, allowed: &str, proxy: Option<Proxy>) -> Arc<Service> {
    let (mut config, mut options) = (ApiConfig::default(), ServiceOptions::default());
    config.accounts.outgoing_allowed = vec!["127.0.0.0/8".parse().unwrap()];
    (options.preview_allowed, options.outgoing_proxy) = (vec![allowed.parse().unwrap()], proxy);
    Service::start_with(node.replica.clone(), config, options)
}

#[tokio::test]
async fn a_preview_follows_its_message() {
    let (node, (url, requests)) = (Node::with_fixtures().await, site("127.0.0.1").await);
    let service = service(&node, "127.0.0.1/32", None);
    tokio::spawn(previews::leader::run(Arc::downgrade(&service)));
    let call = async |method: &str, path: &str, body: Value| {
        let reply = ask(&node, "ann", method, &format!("/v1/rooms/den/messages{path}"), body).await;
        assert!(reply.status.is_success(), "{reply:?}");
        reply
    };
    let text = |path: &str| json!({ "text": format!("See {url}{path}.") });
    let title = async |seq: u64| {
        call("GET", &format!("/{seq}/previews"), Value::Null).await.json()["previews"][0]["title"].clone()
    };
    call("POST", "", text("/while-off")).await;
    ask(&node, "root", "PUT", "/v1/previews", json!({"enabled": true}))
        .await
        .expect(204);
    call("POST", "", text("/one")).await;
    until(async || title(2).await == "/one").await;
    call("PATCH", "/2", text("/one again")).await;
    assert_eq!(title(2).await, "/one");
    call("PATCH", "/2", text("/two")).await;
    assert_ne!(title(2).await, "/one");
    until(async || title(2).await == "/two").await;
    call("DELETE", "/2/previews", Value::Null).await;
    call("PATCH", "/2", text("/unwanted")).await;
    call("POST", "", text("/three")).await;
    until(async || title(3).await == "/three").await;
    call("DELETE", "/3", Value::Null).await;
    assert!(title(2).await.is_null() && title(3).await.is_null());
    assert_eq!(*requests.lock().unwrap(), ["/one", "/two", "/three"]);

    assert_eq!((0..20).filter(|_| service.previews.admit(UserId(2))).count(), 10);
    assert!(service.previews.admit(UserId(1)));
}

#[tokio::test]
async fn a_preview_is_of_the_address_to_which_the_first_link_leads() {
    let (node, (url, _)) = (Node::with_fixtures().await, site("127.0.0.1").await);
    let service = service(&node, "127.0.0.1/32", None);
    tokio::spawn(previews::leader::run(Arc::downgrade(&service)));
    ask(&node, "root", "PUT", "/v1/previews", json!({"enabled": true}))
        .await
        .expect(204);
    let cases = [
        ("《@/it's》", "plain", "/it's"),
        ("_see @/a_b_", "markdown", "/a_b"),
        ("[@/label](@/target.)", "markdown", "/target."),
        ("    @/code\n\n@/a\\_b", "markdown", "/a_b"),
    ];
    for (seq, (text, format, path)) in (1..).zip(cases) {
        let body = json!({"text": text.replace('@', &url), "attributes": {"format": format}});
        ask(&node, "ann", "POST", "/v1/rooms/den/messages", body)
            .await
            .expect(201);
        let route = format!("/v1/rooms/den/messages/{seq}/previews");
        let preview = async || node.get(&route).await.json()["previews"][0].clone();
        until(async || !preview().await.is_null()).await;
        assert_eq!(preview().await["url"], format!("{url}{path}"));
    }
}

#[tokio::test]
async fn a_preview_disturbs_neither_its_writer_nor_a_bot_and_is_erased() {
    let (node, (url, _)) = (Node::with_fixtures().await, site("127.0.0.1").await);
    let service = service(&node, "127.0.0.1/32", None);
    tokio::spawn(previews::leader::run(Arc::downgrade(&service)));
    for (who, method, path, body) in [
        ("root", "PUT", "/v1/previews", json!({"enabled": true})),
        ("root", "PATCH", "/v1/users/bob", json!({"bot": true})),
        ("root", "PUT", "/v1/rooms/den/members/bob", Value::Null),
        ("bob", "PUT", "/v1/consumers/bob", json!({"events": ["edit"]})),
    ] {
        let reply = ask(&node, who, method, path, body).await;
        assert!(reply.status.is_success(), "{reply:?}");
    }
    let sent = ask(&node, "ann", "POST", "/v1/rooms/den/messages", json!({ "text": url })).await;
    let has_preview = async || node.get("/v1/rooms/den/messages/1/previews").await.json()["previews"] != json!([]);
    until(async || has_preview().await).await;

    let etag = format!("\"{}\"", sent.json()["rev"]);
    let headers = [("x-quorate-user", "ann"), ("if-match", etag.as_str())];
    for status in [200, 412] {
        let body = json!({ "text": format!("{url} {status}") }).to_string();
        node.send("PATCH", "/v1/rooms/den/messages/1", &headers, body)
            .await
            .expect(status);
    }
    let edits = ask(&node, "bob", "POST", "/v1/consumers/bob/next", json!({"max": 10})).await;
    assert_eq!(edits.json()["deliveries"].as_array().unwrap().len(), 1);

    assert!(has_preview().await);
    node.send_empty("DELETE", "/v1/users/ann?erase=true", &[])
        .await
        .expect(202);
    while let Some(step) = next_step(&node.replica.state(), SpaceId::MAIN, 0).unwrap() {
        node.replica.apply_as_root([step.into()]);
    }
    assert!(!has_preview().await);
}

#[tokio::test]
async fn the_slow_links_of_one_user_leave_a_connection_to_their_site() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let service = service(&Node::new(), "127.0.0.1/32", None);
    let (mut fetches, mut unanswered) = (Vec::new(), Vec::new());
    for _ in 0..11 {
        let (service, url) = (
            Arc::clone(&service),
            format!("http://{}", listener.local_addr().unwrap()),
        );
        fetches.push(tokio::spawn(
            async move { Box::pin(service.previews.fetch(&url)).await },
        ));
        unanswered.push(with_timeout(listener.accept()).await.unwrap());
    }
    assert_eq!(fetches.iter().filter(|it| !it.is_finished()).count(), unanswered.len());
}

#[tokio::test]
async fn neither_a_redirect_nor_a_name_reaches_a_forbidden_address() {
    let ((allowed, _), (forbidden, requests)) = (site("127.0.0.2").await, site("127.0.0.1").await);
    let service = service(&Node::new(), "127.0.0.2/32", None);
    let moved = service.previews.fetch(&format!("{allowed}/?/moved")).await;
    assert_eq!(moved.unwrap().title, "/moved");
    for host in ["127.0.0.1", "localhost", "0x7f.1", "[::ffff:127.0.0.1]"] {
        let direct = forbidden.replace("127.0.0.1", host);
        for link in [format!("{allowed}/?{direct}"), direct] {
            let why = service.previews.fetch(&link).await.unwrap_err();
            assert!(why.contains("--preview-allow"), "{link}: {why}");
        }
    }
    assert!(requests.lock().unwrap().is_empty());
}

#[tokio::test]
async fn a_proxy_gets_the_checked_address_even_if_it_may_resolve_names() {
    let (url, requests) = site("127.0.0.1").await;
    let mut proxy = Proxy::parse(&url).unwrap();
    proxy.resolves_names = true;
    let service = service(&Node::new(), "127.0.0.1/32", Some(proxy));
    // The site opens no tunnel, so only its first request matters.
    let _ = service.previews.fetch(&url.replace("127.0.0.1", "localhost")).await;
    assert_eq!(format!("http://{}", requests.lock().unwrap()[0]), url);
}
