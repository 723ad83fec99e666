//! Tests signing in and out, and what a token permits, in both open and enforced mode.

use std::time::Duration;

use axum::body::Body;
use http::StatusCode;
use http_body_util::BodyExt;
use quorate_api::{Accounts, ApiConfig, Limits, RootToken};
use quorate_state_machine::engine::command::Patch;
use quorate_state_machine::{Caller, Command, CreateSession, UpdateUser};
use serde_json::{Value, json};
use tower::ServiceExt;

use crate::harness::{Node, Reply, request, with_timeout};

const SESSIONS: &str = "/v1/sessions";
const CURRENT: &str = "/v1/sessions/current";
const ROOT_TOKEN: &str = "root-0123456789-0123456789-0123456789";
const PASSWORD: &str = "correct horse";

fn accounts(enforced: bool, session_ttl_ms: u64) -> ApiConfig {
    ApiConfig {
        accounts: Accounts {
            enforced,
            root_token: Some(RootToken::new(ROOT_TOKEN).unwrap()),
            session_ttl_ms,
            ..Accounts::default()
        },
        // A stream checks its session again at each `bookmark` event. This interval is so long that only the end of the
        // session triggers a check during a test.
        limits: Limits {
            bookmark_interval: Duration::from_secs(3600),
            ..Limits::default()
        },
        ..ApiConfig::default()
    }
}

fn bearer(token: &str) -> String {
    format!("Bearer {token}")
}

/// Returns a node where ann and bob have a password and eve has none. The room `hall` is public, and `den` is ann's.
async fn node(enforced: bool) -> Node {
    let node = Node::with(accounts(enforced, 3_600_000));
    for body in [
        json!({"user": "ann", "password": PASSWORD}),
        json!({"user": "bob", "password": "bob's"}),
        json!({"user": "eve"}),
    ] {
        as_root(&node, "POST", "/v1/users", body).await.expect(201);
    }
    let hall = json!({"room": "hall", "kind": "public"});
    as_root(&node, "POST", "/v1/rooms", hall).await.expect(201);
    let den = json!({"room": "den", "kind": "group", "members": ["ann"]});
    as_root(&node, "POST", "/v1/rooms", den).await.expect(201);
    node
}

async fn as_root(node: &Node, method: &str, path: &str, body: Value) -> Reply {
    with_token(node, ROOT_TOKEN, method, path, body).await
}

async fn with_token(node: &Node, token: &str, method: &str, path: &str, body: Value) -> Reply {
    let authorization = bearer(token);
    let body = if body.is_null() {
        String::new()
    } else {
        body.to_string()
    };
    node.send(method, path, &[("authorization", &authorization)], body)
        .await
}

async fn ask(node: &Node, token: &str, path: &str) -> Reply {
    node.send_empty("GET", path, &[("authorization", &bearer(token))]).await
}

/// Signs in and returns the new session's token.
async fn sign_in(node: &Node, user: &str, password: &str) -> String {
    let reply = node.post(SESSIONS, json!({"user": user, "password": password})).await;
    reply.expect(201).json()["token"].as_str().unwrap().to_owned()
}

/// The `WWW-Authenticate` header of a 401 for an invalid token.
const INVALID_TOKEN: &str = "Bearer error=\"invalid_token\"";

#[tokio::test]
async fn signing_in_returns_a_token_that_identifies_the_caller() {
    for enforced in [false, true] {
        let node = node(enforced).await;
        let body = json!({"user": "ann", "password": PASSWORD, "device": "laptop"});
        let reply = node.post(SESSIONS, body).await.expect(201);
        assert_eq!(reply.header("cache-control"), "no-store");
        let session = reply.json();
        let token = session["token"].as_str().unwrap();
        assert!(token.starts_with("qst_") && token.len() == 4 + 64, "{token}");
        assert_eq!(
            session,
            json!({"token": token, "session": session["session"], "expires_at": "2026-01-01T01:00:00.123Z", "user": "ann"})
        );
        // Each sign-in gets a new token.
        assert_ne!(sign_in(&node, "ann", PASSWORD).await, token);

        let sent = with_token(&node, token, "POST", "/v1/rooms/den/messages", json!({"text": "hi"})).await;
        assert_eq!(sent.expect(201).json()["sender"], "ann");
        assert_eq!(
            ask(&node, token, "/v1/rooms").await.expect(200).json()["rooms"][0]["room"],
            "den"
        );
        ask(&node, token, "/v1/cluster").await.expect(200);
        assert_eq!(
            ask(&node, token, "/v1/me").await.expect(200).json(),
            json!({"user": "ann", "id": 1, "role": "user", "session": session["session"]})
        );
        let bob = sign_in(&node, "bob", "bob's").await;
        ask(&node, &bob, "/v1/rooms/den").await.problem(403, "not_a_member");

        // The commands in the log contain neither the token nor the password.
        let writes = node.replica.writes.lock().unwrap();
        let held = format!("{writes:?}");
        assert!(!held.contains(&token[4..]) && !held.contains(PASSWORD), "{held}");
        assert!(writes.iter().any(|(envelope, _)| matches!(
            (&envelope.caller, &envelope.command),
            (Caller::Root, Command::CreateSession(CreateSession { device: Some(device), .. })) if device == "laptop"
        )));
    }
}

#[tokio::test]
async fn a_user_name_is_normalized_at_sign_in() {
    let node = node(true).await;
    let body = json!({"user": "zo\u{eb}", "password": PASSWORD});
    as_root(&node, "POST", "/v1/users", body).await.expect(201);
    let body = json!({"user": "zoe\u{308}", "password": PASSWORD});
    let session = node.post(SESSIONS, body).await.expect(201).json();
    assert_eq!(session["user"], "zo\u{eb}");
}

#[tokio::test]
async fn all_wrong_credentials_get_the_same_error() {
    let node = node(true).await;
    let mut details = Vec::new();
    for (user, password) in [
        ("ann", "wrong"),
        ("eve", PASSWORD),
        ("nobody", PASSWORD),
        ("root", PASSWORD),
    ] {
        let reply = node.post(SESSIONS, json!({"user": user, "password": password})).await;
        assert_eq!(reply.header("www-authenticate"), "Bearer");
        details.push(reply.problem(401, "unauthenticated")["detail"].clone());
    }
    assert!(details.iter().all(|detail| *detail == details[0]), "{details:?}");

    // Malformed requests are refused before the credentials are checked.
    for body in [
        json!({}),
        json!({"user": "ann"}),
        json!({"user": "ann", "password": null}),
        json!({"user": "ann", "password": ""}),
        json!({"user": "ann", "password": "x".repeat(1025)}),
        json!({"user": "a b", "password": "x"}),
        json!({"user": "ann", "password": "x", "device": ""}),
        json!({"user": "ann", "password": "x", "device": "x".repeat(129)}),
        json!({"user": "ann", "password": "x", "device": null}),
        json!({"user": "ann", "password": "x", "more": 1}),
    ] {
        node.post(SESSIONS, body).await.problem(400, "bad_request");
    }
    let good = json!({"user": "ann", "password": PASSWORD}).to_string();
    for header in [
        ("idempotency-key", "a b"),
        ("request-timeout-ms", "soon"),
        ("x-quorate-user", "%zz"),
    ] {
        node.send("POST", SESSIONS, &[header], good.clone())
            .await
            .problem(400, "bad_request");
    }
    node.send("POST", SESSIONS, &[("content-type", "text/plain")], good.clone())
        .await
        .problem(415, "unsupported_media_type");
    node.send_empty("PUT", SESSIONS, &[])
        .await
        .problem(405, "method_not_allowed");
    // If a sign-in carries a token, the token must be valid, as on every route.
    for token in ["Bearer x".to_owned(), bearer(&format!("qst_{}", "0".repeat(64)))] {
        node.send("POST", SESSIONS, &[("authorization", &token)], good.clone())
            .await
            .problem(401, "unauthenticated");
    }
    let ann = bearer(&sign_in(&node, "ann", PASSWORD).await);
    node.send("POST", SESSIONS, &[("authorization", &ann)], good)
        .await
        .expect(201);
}

/// A repeated sign-in creates a second session even with the same idempotency key, because a token is revealed only
/// once.
#[tokio::test]
async fn a_sign_in_ignores_the_idempotency_key() {
    let node = node(true).await;
    let key = [("idempotency-key", "k")];
    let body = json!({"user": "ann", "password": PASSWORD}).to_string();
    let mut tokens = Vec::new();
    for _ in 0..2 {
        let reply = node.send("POST", SESSIONS, &key, body.clone()).await.expect(201);
        assert_eq!(reply.header("idempotency-replayed"), "");
        tokens.push(reply.json()["token"].as_str().unwrap().to_owned());
    }
    assert_ne!(tokens[0], tokens[1]);
    // A sign-out also ignores the key: the second request ends the second session.
    for token in &tokens {
        let headers = [("idempotency-key", "k"), ("authorization", &bearer(token))];
        node.send_empty("DELETE", CURRENT, &headers).await.expect(204);
        ask(&node, token, "/v1/rooms").await.problem(401, "unauthenticated");
    }
}

#[tokio::test]
async fn an_admin_signs_others_in_and_lets_them_set_a_password() {
    let node = node(true).await;
    let patch = json!({"role": "admin"});
    as_root(&node, "PATCH", "/v1/users/ann", patch).await.expect(200);
    let ann = sign_in(&node, "ann", PASSWORD).await;
    let bob = sign_in(&node, "bob", "bob's").await;

    let body = json!({"device": "app", "ttl_ms": 60_000});
    let opened = with_token(&node, &ann, "POST", "/v1/users/eve/sessions", body).await;
    let opened = opened.expect(201);
    assert_eq!(opened.header("cache-control"), "no-store");
    let eve = opened.json()["token"].as_str().unwrap().to_owned();
    assert_eq!(ask(&node, &eve, "/v1/me").await.expect(200).json()["user"], "eve");
    let sessions = ask(&node, &ann, "/v1/sessions?user=eve").await.expect(200).json();
    assert_eq!(sessions["sessions"][0]["device"], "app");

    let reset = with_token(&node, &ann, "POST", "/v1/users/eve/password-reset", Value::Null).await;
    let token = reset.expect(201).json()["token"].as_str().unwrap().to_owned();
    assert!(token.starts_with("qpt_"), "{token}");
    let set = async |token: &str| {
        let body = json!({"token": token, "password": "eve's"}).to_string();
        node.send("PUT", "/v1/users/eve/password", &[], body).await
    };
    set(&eve).await.problem(401, "unauthenticated");
    set(&token).await.expect(204);
    set(&token).await.problem(401, "unauthenticated");
    // The reset ends eve's sessions, and the reset token is not a session token.
    ask(&node, &eve, "/v1/me").await.problem(401, "unauthenticated");
    ask(&node, &token, "/v1/me").await.problem(401, "unauthenticated");
    sign_in(&node, "eve", "eve's").await;

    for path in ["/v1/users/eve/sessions", "/v1/users/eve/password-reset"] {
        let refused = with_token(&node, &bob, "POST", path, Value::Null).await;
        refused.problem(403, "forbidden");
    }
}

#[tokio::test]
async fn where_sign_up_is_open_people_make_their_own_accounts() {
    let body = json!({"user": "kim", "password": "kim's", "email": "k@example.org"});
    node(true)
        .await
        .post("/v1/users", body.clone())
        .await
        .problem(401, "unauthenticated");

    let mut config = accounts(true, 3_600_000);
    config.accounts.sign_up_open = true;
    let node = Node::with(config);
    assert_eq!(
        node.post("/v1/users", body.clone()).await.expect(201).json()["role"],
        "user"
    );
    let kim = sign_in(&node, "kim", "kim's").await;
    node.post("/v1/users", body).await.problem(409, "already_exists");
    // A retry with the same key gets the same response. The key does not collide with root's keys.
    let pat = json!({"user": "pat", "password": "pat's"}).to_string();
    let key = ("idempotency-key", "k");
    for replayed in ["", "true"] {
        let made = node.send("POST", "/v1/users", &[key], pat.clone()).await.expect(201);
        assert_eq!(made.header("idempotency-replayed"), replayed);
    }
    let as_root = [key, ("authorization", &bearer(ROOT_TOKEN))];
    node.send_empty("DELETE", "/v1/users/pat", &as_root).await.expect(204);
    node.post("/v1/users", json!({"user": "lee"}))
        .await
        .problem(400, "bad_request");
    // A signed-in user cannot create accounts for others, and other routes still need a token.
    let other = json!({"user": "lee", "password": "lee's"});
    with_token(&node, &kim, "POST", "/v1/users", other)
        .await
        .problem(403, "forbidden");
    node.get("/v1/users").await.problem(401, "unauthenticated");
}

/// Concurrent sign-ins queue up until their request time-out, instead of being refused.
#[tokio::test]
async fn concurrent_sign_ins_all_succeed() {
    let node = node(true).await;
    let body = json!({"user": "ann", "password": PASSWORD}).to_string();
    let long_timeout = [("request-timeout-ms", "60000")];
    let sign_ins = (0..4).map(|_| node.send("POST", SESSIONS, &long_timeout, body.clone()));
    for reply in futures::future::join_all(sign_ins).await {
        reply.expect(201);
    }
}

#[tokio::test]
async fn a_token_ends_with_its_session() {
    let node = node(false).await;
    // Signing out ends the session.
    let (one, other) = (
        sign_in(&node, "ann", PASSWORD).await,
        sign_in(&node, "ann", PASSWORD).await,
    );
    let out = with_token(&node, &one, "DELETE", CURRENT, Value::Null)
        .await
        .expect(204);
    assert!(out.body.is_empty());
    with_token(&node, &one, "DELETE", CURRENT, Value::Null)
        .await
        .problem(401, "unauthenticated");
    for path in [
        "/v1/rooms",
        "/v1/rooms/hall/stream",
        "/v1/cluster",
        "/v1/users/ann?level=local",
        "/v1/cluster/verify",
    ] {
        ask(&node, &one, path).await.problem(401, "unauthenticated");
    }
    // A password change ends all sessions except the one that made it.
    let third = sign_in(&node, "ann", PASSWORD).await;
    let patch = json!({"password": "another"});
    with_token(&node, &third, "PATCH", "/v1/users/ann", patch)
        .await
        .expect(200);
    ask(&node, &other, "/v1/rooms").await.problem(401, "unauthenticated");
    ask(&node, &third, "/v1/rooms").await.expect(200);
    node.post(SESSIONS, json!({"user": "ann", "password": PASSWORD}))
        .await
        .problem(401, "unauthenticated");
    // A session expires after its ttl.
    let fourth = sign_in(&node, "ann", "another").await;
    node.replica.advance(3_599_999);
    ask(&node, &fourth, "/v1/rooms").await.expect(200);
    node.replica.advance(1);
    ask(&node, &fourth, "/v1/rooms").await.problem(401, "unauthenticated");
    // Deleting the user ends the session, even if a new user takes the name.
    let fifth = sign_in(&node, "ann", "another").await;
    as_root(&node, "DELETE", "/v1/users/ann", Value::Null).await.expect(204);
    as_root(&node, "POST", "/v1/users", json!({"user": "ann"}))
        .await
        .expect(201);
    ask(&node, &fifth, "/v1/rooms").await.problem(401, "unauthenticated");
    // A caller without a session gets 404 when signing out.
    node.send_empty("DELETE", CURRENT, &[("x-quorate-user", "bob")])
        .await
        .problem(404, "not_found");
    as_root(&node, "DELETE", CURRENT, Value::Null)
        .await
        .problem(404, "not_found");
}

/// The state machine authenticates the caller of each command. Routes that send no command to the Raft log must
/// authenticate the caller themselves.
#[tokio::test]
async fn where_accounts_are_enforced_only_a_token_opens_a_route() {
    let node = node(true).await;
    let ann = sign_in(&node, "ann", PASSWORD).await;
    let body = |path: &str| match path {
        "/v1/users" => json!({"user": "new"}),
        "/v1/rooms" => json!({"room": "new", "kind": "public"}),
        "/v1/rooms/hall/messages" => json!({"text": "hi"}),
        "/v1/cluster/nodes" => json!({"id": 4, "client_url": "http://a:1", "peer_addr": "a:2"}),
        _ => Value::Null,
    };
    for (method, path) in [
        ("GET", "/v1/users"),
        ("POST", "/v1/users"),
        ("GET", "/api/users/ann"),
        ("DELETE", "/v1/users/bob"),
        ("GET", "/v1/rooms"),
        ("POST", "/v1/rooms"),
        ("POST", "/v1/rooms/hall/messages"),
        ("GET", "/v1/rooms/hall/messages"),
        ("GET", "/v1/rooms/hall/stream"),
        ("PUT", "/v1/rooms/hall/members/eve"),
        ("DELETE", CURRENT),
        ("GET", "/v1/cluster"),
        ("POST", "/v1/cluster/nodes"),
        ("POST", "/v1/cluster/transfer"),
        ("POST", "/v1/cluster/snapshot"),
        ("GET", "/v1/cluster/verify"),
    ] {
        let body = match body(path) {
            Value::Null => String::new(),
            body => body.to_string(),
        };
        let basic = ("authorization", "Basic cm9vdDp4");
        let unknown = bearer(&format!("qst_{}", "0".repeat(64)));
        for headers in [
            vec![],
            vec![("x-quorate-user", "ann")],
            vec![("authorization", "Bearer x")],
            vec![basic],
            vec![("authorization", unknown.as_str())],
        ] {
            let reply = node.send(method, path, &headers, body.clone()).await;
            let has_token = headers.iter().any(|(_, value)| value.starts_with("Bearer"));
            assert_eq!(
                reply.header("www-authenticate"),
                if has_token { INVALID_TOKEN } else { "Bearer" },
                "{method} {path} {headers:?}"
            );
            reply.problem(401, "unauthenticated");
        }
        let both = [("authorization", bearer(&ann)), ("x-quorate-user", "ann".to_owned())];
        let both = both.each_ref().map(|(name, value)| (*name, value.as_str()));
        node.send(method, path, &both, body).await.problem(400, "bad_request");
    }
    assert!(node.replica.admin.lock().unwrap().calls.is_empty());
    for path in ["/livez", "/readyz", "/leader", "/metrics"] {
        node.get(path).await.expect(200);
    }
    node.get("/v1/nowhere").await.problem(404, "not_found");

    // Administration is forbidden with a user's token and allowed with root's.
    with_token(&node, &ann, "POST", "/v1/cluster/transfer", Value::Null)
        .await
        .problem(403, "forbidden");
    as_root(&node, "POST", "/v1/cluster/transfer", Value::Null)
        .await
        .expect(200);
    with_token(&node, &ann, "POST", "/v1/users", json!({"user": "new"}))
        .await
        .problem(403, "forbidden");
    with_token(
        &node,
        "root-0123456789-0123456789-0123456788",
        "GET",
        "/v1/users",
        Value::Null,
    )
    .await
    .problem(401, "unauthenticated");
}

/// Hashing is expensive, so the caller is authenticated first. Otherwise these requests would fill the hashing queue
/// and get 429.
#[tokio::test]
async fn no_password_is_hashed_for_an_unauthenticated_caller() {
    let node = node(true).await;
    let unknown = format!("qst_{}", "0".repeat(64));
    let patches = (0..120).map(|_| with_token(&node, &unknown, "PATCH", "/v1/users/ann", json!({"password": "x"})));
    for reply in futures::future::join_all(patches).await {
        reply.problem(401, "unauthenticated");
    }
}

/// This node may not yet know a session that just began on another node, so it repeats the look-up as a linearizable
/// read.
#[tokio::test]
async fn an_unknown_session_is_checked_linearizably_before_it_is_refused() {
    let node = node(true).await;
    let unknown = format!("qst_{}", "0".repeat(64));
    node.replica.reads.lock().unwrap().clear();
    ask(&node, &unknown, "/v1/cluster")
        .await
        .problem(401, "unauthenticated");
    let levels: Vec<_> = node
        .replica
        .reads
        .lock()
        .unwrap()
        .iter()
        .map(|read| read.level)
        .collect();
    use quorate_service::replica::Level::{Linearizable, Present};
    assert_eq!(levels, [Present, Linearizable]);
}

/// Reads the stream to its end and returns the text.
async fn rest_of(mut body: Body) -> String {
    let mut text = String::new();
    while let Some(frame) = with_timeout(body.frame()).await {
        text.push_str(std::str::from_utf8(&frame.unwrap().into_data().unwrap()).unwrap());
    }
    text
}

#[tokio::test]
async fn an_open_stream_ends_with_its_session_without_an_event() {
    let node = node(false).await;
    let mut streams = Vec::new();
    let mut tokens = Vec::new();
    for _ in 0..3 {
        let token = sign_in(&node, "ann", PASSWORD).await;
        let headers = [("authorization", bearer(&token))];
        let headers = headers.each_ref().map(|(name, value)| (*name, value.as_str()));
        let opened = request("GET", "/v1/rooms/hall/stream", &headers, Body::empty());
        let response = node.router.clone().oneshot(opened).await.unwrap();
        assert_eq!(response.status(), StatusCode::OK);
        let mut body = response.into_body();
        let bookmark = with_timeout(body.frame()).await.unwrap().unwrap().into_data().unwrap();
        assert!(bookmark.starts_with(b"event: bookmark\n"), "{bookmark:?}");
        streams.push(body);
        tokens.push(token);
    }
    // Signing out ends that session's stream without an event. The other streams survive a profile change, and end when
    // their sessions expire.
    with_token(&node, &tokens[0], "DELETE", CURRENT, Value::Null)
        .await
        .expect(204);
    assert_eq!(rest_of(streams.remove(0)).await, "");
    let patch = Command::UpdateUser(UpdateUser {
        user: "ann".to_owned(),
        display_name: Patch::Set("Ann".to_owned()),
        email: Patch::Keep,
        password_hash: Patch::Keep,
        attributes: Patch::Keep,
        ..UpdateUser::default()
    });
    node.replica.apply_as_root([patch]);
    as_root(
        &node,
        "POST",
        "/v1/rooms/hall/messages",
        json!({"text": "for those who are left"}),
    )
    .await
    .expect(201);
    for stream in &mut streams {
        let message = with_timeout(stream.frame())
            .await
            .unwrap()
            .unwrap()
            .into_data()
            .unwrap();
        assert!(message.starts_with(b"event: message\n"), "{message:?}");
    }
    node.replica.advance(3_600_000);
    for stream in streams {
        assert_eq!(rest_of(stream).await, "");
    }
}

/// The stream ends with its session even while it is blocked on a slow reader.
#[tokio::test]
async fn a_stream_whose_reader_reads_nothing_ends_too() {
    let node = node(false).await;
    let token = sign_in(&node, "ann", PASSWORD).await;
    let text = "x".repeat(60_000);
    for _ in 0..20 {
        as_root(&node, "POST", "/v1/rooms/hall/messages", json!({ "text": text }))
            .await
            .expect(201);
    }
    let authorization = bearer(&token);
    let opened = request(
        "GET",
        "/v1/rooms/hall/stream?after=0",
        &[("authorization", &authorization)],
        Body::empty(),
    );
    let response = node.router.clone().oneshot(opened).await.unwrap();
    with_token(&node, &token, "DELETE", CURRENT, Value::Null)
        .await
        .expect(204);
    let received = rest_of(response.into_body()).await;
    assert!(!received.contains("slow_consumer"));
    assert!(received.matches("event: message\n").count() < 20);
}

/// A user lists their sessions and ends the session of a lost phone.
#[tokio::test]
async fn sessions_are_listed_and_ended_one_by_one() {
    let node = node(true).await;
    let phone = sign_in(&node, "ann", PASSWORD).await;
    let laptop = sign_in(&node, "ann", PASSWORD).await;
    let (phone, laptop) = (bearer(&phone), bearer(&laptop));
    let listed = node
        .send_empty("GET", SESSIONS, &[("authorization", &laptop)])
        .await
        .expect(200)
        .json();
    let all = listed["sessions"].as_array().unwrap();
    let current: Vec<_> = all
        .iter()
        .map(|session| session["current"].as_bool().unwrap())
        .collect();
    assert_eq!(current, [false, true]);
    let me = node
        .send_empty("GET", "/v1/me", &[("authorization", &laptop)])
        .await
        .expect(200)
        .json();
    assert_eq!((&me["user"], &me["session"]), (&json!("ann"), &all[1]["session"]));

    let lost = format!("{SESSIONS}/{}", all[0]["session"]);
    node.send_empty("DELETE", &lost, &[("authorization", &laptop)])
        .await
        .expect(204);
    node.send_empty("GET", "/v1/me", &[("authorization", &phone)])
        .await
        .problem(401, "unauthenticated");
    let left = node
        .send_empty("GET", SESSIONS, &[("authorization", &laptop)])
        .await
        .expect(200)
        .json();
    assert_eq!(left["sessions"].as_array().unwrap().len(), 1);
}
