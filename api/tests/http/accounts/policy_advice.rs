//! Tests the values for a company, and the advice that leads to them.

use std::time::{SystemTime, UNIX_EPOCH};

use quorate_state_machine::engine::memory::Memory;
use quorate_state_machine::engine::version::RaiseVersion;
use serde_json::{Value, json};
use totp_rs::{Builder, Secret};

use crate::harness::{Node, ask};

const ADVICE: &str = "/v1/policy/advice";

async fn advice(node: &Node) -> Value {
    node.get(ADVICE).await.expect(200).json()
}

fn names(all: &Value) -> Vec<&str> {
    let entries = all["advice"].as_array().unwrap().iter();
    entries.map(|it| it["name"].as_str().unwrap()).collect()
}

async fn change(node: &Node, patch: &Value) -> Value {
    let changed = ask(node, "root", "PATCH", "/v1/policy", patch.clone()).await;
    changed.expect(200).json()
}

async fn follow_advice(node: &Node) -> Value {
    change(node, &advice(node).await["patch"]).await
}

#[tokio::test]
async fn each_advice_ends_by_its_own_patch() {
    let node = Node::new();
    let all = advice(&node).await;
    assert_eq!((names(&all).len(), &all["rev"]), (15, &json!(0)));
    for (done, one) in all["advice"].as_array().unwrap().iter().enumerate() {
        change(&node, &one["patch"]).await;
        assert_eq!(names(&advice(&node).await), names(&all)[done + 1..]);
    }
    assert_eq!(advice(&node).await["patch"], json!({}));
}

#[tokio::test]
async fn the_values_for_a_company_loosen_nothing() {
    let node = Node::new();
    let tighter = json!({"preset": "community", "password_chars_min": 20, "login_vouches_s": 60});
    let before = change(&node, &tighter).await;
    let after = follow_advice(&node).await;
    for field in ["users", "guests", "password_chars_min", "login_vouches_s"] {
        assert_eq!(after[field], before[field], "{field}");
    }
    assert_eq!(after["self_erasure"], "ask_admin");
    // A preset leaves the newer fields alone, and they can be turned off.
    assert_eq!(change(&node, &json!({"preset": "team"})).await["login_vouches_s"], 60);
    let off = change(&node, &json!({"self_erasure": "off", "login_vouches_s": null})).await;
    assert_eq!((off.get("self_erasure"), off.get("login_vouches_s")), (None, None));
}

#[tokio::test]
async fn colleagues_find_and_add_each_other() {
    let node = Node::new();
    follow_advice(&node).await;
    for user in ["ann", "bob"] {
        node.post("/v1/users", json!({"user": user})).await.expect(201);
    }
    let listed = ask(&node, "ann", "GET", "/v1/users", Value::Null).await.expect(200);
    assert_eq!(listed.json()["users"].as_array().unwrap().len(), 2);
    let den = json!({"room": "den", "kind": "group"});
    ask(&node, "ann", "POST", "/v1/rooms", den).await.expect(201);
    let added = ask(&node, "ann", "PUT", "/v1/rooms/den/members/bob", Value::Null).await;
    added.expect(201);
}

#[tokio::test]
async fn the_first_admin_needs_a_long_password_and_can_add_the_required_factor() {
    let node = Node::new();
    node.post("/v1/users", json!({"user": "admin"})).await.expect(201);
    let promoted = ask(&node, "root", "PATCH", "/v1/users/admin", json!({"role": "admin"})).await;
    promoted.expect(200);
    let token = node.post("/v1/users/admin/password-reset", json!({})).await.json()["token"].clone();
    follow_advice(&node).await;
    for (password, status) in [("a", 422), ("correct horse", 204)] {
        let body = json!({"token": token, "password": password}).to_string();
        let set = node.send("PUT", "/v1/users/admin/password", &[], body).await;
        set.expect(status);
    }
    let sign_in = json!({"user": "admin", "password": "correct horse"});
    let session = node.post("/v1/sessions", sign_in).await.expect(201).json();
    let bearer = format!("Bearer {}", session["token"].as_str().unwrap());
    let headers = [("authorization", bearer.as_str())];
    let send = async |method: &str, path: &str, body: Value| node.send(method, path, &headers, body.to_string()).await;
    send("PATCH", "/v1/users/admin", json!({"user": "ada"}))
        .await
        .expect(200);
    node.send_empty("GET", ADVICE, &headers).await.expect(403);

    let confirmed = send("POST", "/v1/me/confirmation", json!({"password": "correct horse"})).await;
    confirmed.expect(204);
    let setup = send("POST", "/v1/me/totp/begin", json!({})).await.expect(200).json();
    let secret = setup["secret"].as_str().unwrap();
    let app = Builder::new().with_secret(Secret::try_from_base32(secret).unwrap());
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let code = app.build().unwrap().generate(now_s).to_string();
    let added = send("PUT", "/v1/me/totp", json!({"secret": secret, "code": code})).await;
    added.expect(200);
    node.send_empty("GET", ADVICE, &headers).await.expect(200);
}

#[tokio::test]
async fn dismissed_advice_is_not_followed_until_it_is_restored() {
    let node = Node::new();
    let mark = async |body: Value| ask(&node, "root", "PATCH", ADVICE, body).await.expect(204);
    mark(json!({"dismiss": ["users.locks"]})).await;
    assert_eq!(follow_advice(&node).await["users"]["locks"], true);
    let left = advice(&node).await;
    assert_eq!((names(&left), &left["patch"]), (vec!["users.locks"], &json!({})));
    assert_eq!(left["advice"][0]["dismissed"], true);
    mark(json!({"restore": ["users.locks"]})).await;
    assert_eq!(advice(&node).await["patch"], json!({"users": {"locks": false}}));
}

#[tokio::test]
async fn an_older_cluster_is_advised_only_what_it_can_store() {
    let node = Node::new();
    node.replica.set_state(&Memory::new().snapshot());
    node.replica.apply_as_root([RaiseVersion { to: 6 }.into()]);
    let policy = follow_advice(&node).await;
    assert_eq!(
        (&policy["strict_grants"], policy.get("self_erasure")),
        (&json!(true), None)
    );
    node.replica.apply_as_root([RaiseVersion { to: 7 }.into()]);
    assert_eq!(
        names(&advice(&node).await),
        ["login_vouches_s", "self_erasure", "refuse_clear_text"]
    );
}
