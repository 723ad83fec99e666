//! Tests that links, hooks, keys and local reads end with the access that allowed them.

use std::time::Duration;

use axum::Router;
use futures::FutureExt;
use quorate_api::{ApiConfig, serve_with};
use quorate_client::wire::JwtSession;
use quorate_client::{Client, Options};
use quorate_service::Service;
use quorate_service::auth::issuers::{Condition, IssuerOptions};
use quorate_service::auth::{revocation, token};
use quorate_service::config::ServiceOptions;
use quorate_state_machine::Caller;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::identities::{ISSUER, issuer, jwt};
use crate::harness::{Node, ask, with_timeout};

/// Opens a session of ann. Returns its `Authorization` header, and a link that it has made.
async fn session_with_link(node: &Node) -> (String, String) {
    let session = node.post("/v1/users/ann/sessions", json!({})).await.json();
    let bearer = format!("Bearer {}", session["token"].as_str().unwrap());
    let ann = [("authorization", bearer.as_str())];
    let uploaded = node.send("POST", "/v1/files", &ann, "tea").await.expect(201);
    let path = format!("{}/link", uploaded.header("location"));
    let link = node.send_empty("POST", &path, &ann).await.expect(200).json();
    (bearer, link["url"].as_str().unwrap().to_owned())
}

#[tokio::test]
async fn a_link_ends_with_its_session_and_with_a_suspension() {
    let node = Node::with_fixtures().await;
    let (bearer, ended) = session_with_link(&node).await;
    let (_, other) = session_with_link(&node).await;
    node.send_empty("DELETE", "/v1/sessions/current", &[("authorization", &bearer)])
        .await
        .expect(204);
    node.get(&ended).await.problem(403, "forbidden");
    let mut without_session: Vec<_> = ended.split('.').collect();
    without_session.remove(2);
    node.get(&without_session.join(".")).await.problem(403, "forbidden");

    node.get(&other).await.expect(200);
    let suspended = ask(
        &node,
        "root",
        "PUT",
        "/v1/users/ann/suspension",
        json!({"reason": "spam"}),
    )
    .await;
    assert!(suspended.status.is_success(), "{suspended:?}");
    node.get(&other).await.problem(403, "forbidden");
}

#[tokio::test]
async fn under_require_leader_a_node_that_is_cut_off_answers_only_root() {
    let node = Node::with_fixtures().await;
    let (_, link) = session_with_link(&node).await;
    for (is_required, leader, status) in [(false, None, 200), (true, None, 503), (true, Some(1), 200)] {
        let policy = json!({"require_leader": is_required});
        ask(&node, "root", "PATCH", "/v1/policy", policy).await.expect(200);
        node.replica.set_status(|status| status.leader = leader);
        tokio::time::pause();
        tokio::time::sleep(Duration::from_secs(10)).await;
        tokio::time::resume();
        ask(&node, "ann", "GET", "/v1/me?level=local", Value::Null)
            .await
            .expect(status);
        if status == 503 {
            node.get(&format!("{link}&level=local")).await.expect(status);
        }
        node.get("/v1/me?level=local").await.expect(200);
    }
}

/// Makes a key as the user. Returns its `Authorization` header.
async fn key_of(node: &Node, user: &str) -> String {
    let path = format!("/v1/users/{user}/keys");
    let key = ask(node, user, "POST", &path, json!({"name": "script"})).await;
    format!("Bearer {}", key.expect(201).json()["token"].as_str().unwrap())
}

#[tokio::test]
async fn what_a_key_has_made_ends_with_it_on_request() {
    let node = Node::with_fixtures().await;
    let room = json!({"room": "own", "kind": "group"});
    ask(&node, "ann", "POST", "/v1/rooms", room).await.expect(201);
    for (name, query, is_kept) in [("kept", "", true), ("leaked", "?end_grants=true", false)] {
        let bearer = key_of(&node, "ann").await;
        let (headers, body) = ([("authorization", bearer.as_str())], json!({ "name": name }));
        let made = node
            .send("POST", "/v1/rooms/own/incoming", &headers, body.to_string())
            .await;
        let made = made.expect(201).json();
        let url: http::Uri = made["url"].as_str().unwrap().parse().unwrap();
        let keys = node.get("/v1/users/ann/keys").await.json();
        let path = format!("/v1/users/ann/keys/{}{query}", keys["keys"][0]["key"]);
        ask(&node, "ann", "DELETE", &path, Value::Null).await.expect(204);
        let posted = node.post(url.path(), json!({"text": "hello"})).await;
        assert_eq!(posted.status.is_success(), is_kept, "{posted:?}");
    }
}

#[tokio::test]
async fn the_stream_of_a_session_ends_with_the_key_that_opened_it() {
    let node = Node::with_fixtures().await;
    let promoted = node.send("PATCH", "/v1/users/ann", &[], json!({"role": "admin"}).to_string());
    promoted.await.expect(200);
    let bearer = key_of(&node, "ann").await;
    let headers = [("authorization", bearer.as_str())];
    let opened = node.send("POST", "/v1/users/bob/sessions", &headers, "{}").await;
    let caller = Caller::Session(token::hash(opened.expect(201).json()["token"].as_str().unwrap()));
    let service = Service::start_with(node.replica.clone(), ApiConfig::default(), ServiceOptions::default());
    let mut ended = revocation::session_ended(&service, &caller);
    assert!((&mut ended).now_or_never().is_none());

    let keys = node.get("/v1/users/ann/keys").await.json();
    let path = format!("/v1/users/ann/keys/{}?end_grants=true", keys["keys"][0]["key"]);
    node.send_empty("DELETE", &path, &[]).await.expect(204);
    with_timeout(ended).await;
}

#[tokio::test]
async fn a_key_rests_from_a_refused_sign_in_until_the_next_good_one() {
    let config = || {
        let mut config = ApiConfig::default();
        config.accounts.issuers = vec![issuer()];
        config
    };
    let node = Node::with(config());
    let sign_in = async || node.post("/v1/sessions", json!({"jwt": jwt("ada")})).await.expect(201);
    let user = sign_in().await.json()["user"].as_str().unwrap().to_owned();
    let bearer = key_of(&node, &user).await;
    let me = async || node.send_empty("GET", "/v1/me", &[("authorization", &bearer)]).await;
    me().await.expect(200);

    // A second node of the cluster requires a claim that the token lacks.
    let (mut options, mut of_issuer) = (ServiceOptions::default(), IssuerOptions::default());
    of_issuer.require = Some(Condition::new("is_staff".to_owned(), Vec::new()));
    options.issuers.insert(ISSUER.to_owned(), of_issuer);
    let service = Service::start_with(node.replica.clone(), config(), options);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(serve_with(
        listener,
        None,
        service,
        Router::new(),
        std::future::pending(),
    ));
    let client = Client::new(&[url], Options::default()).unwrap();
    let refused = client.sign_in_by_jwt(&JwtSession::new(jwt("ada"))).await.unwrap_err();
    assert!(refused.to_string().contains("may not sign in here"), "{refused}");
    me().await.problem(401, "unauthenticated");

    sign_in().await;
    me().await.expect(200);
}
