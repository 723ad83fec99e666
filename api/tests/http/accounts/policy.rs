//! Tests what the HTTP layer adds to the policy: its JSON, the length of passwords, and the responses for a used quota
//! and for an invitation in place of a membership. `table::rights` tests who may use which route.

use quorate_api::ApiConfig;
use serde_json::{Value, json};

use crate::harness::{Node, ask};
use crate::streams::room_stream::Stream;

/// Returns a node with this policy, and with the users ann and bob.
async fn node_with(policy: Value) -> Node {
    let node = Node::new();
    ask(&node, "root", "PATCH", "/v1/policy", policy).await.expect(200);
    for user in ["ann", "bob"] {
        node.post("/v1/users", json!({"user": user})).await.expect(201);
    }
    node
}

#[tokio::test]
async fn every_right_that_is_shown_can_be_set() {
    let community = node_with(json!({"preset": "community"})).await;
    let wanted = ask(&community, "root", "GET", "/v1/policy", Value::Null).await.json();
    assert_eq!(
        (&wanted["preset"], &wanted["users"]["rooms_per_day"]),
        (&json!("community"), &json!(20))
    );

    let node = node_with(json!({"users": wanted["users"]})).await;
    let custom = ask(&node, "root", "GET", "/v1/policy", Value::Null).await.json();
    assert_eq!((&custom["preset"], &custom["users"]), (&Value::Null, &wanted["users"]));
    let patch = json!({"users": {"rooms_per_day": null}});
    let unlimited = ask(&node, "root", "PATCH", "/v1/policy", patch).await.json();
    assert_eq!(unlimited["users"].get("rooms_per_day"), None);
    assert_eq!(unlimited["users"]["invitations_per_day"], 50);
}

#[tokio::test]
async fn no_route_sets_a_password_that_is_too_short() {
    let node = node_with(json!({"password_chars_min": 4})).await;
    let token = node.post("/v1/users/bob/password-reset", json!({})).await.json()["token"].clone();
    // The first has four code points and five bytes, but only three characters.
    for (password, is_long_enough) in [("abe\u{301}", false), ("abcd", true)] {
        for (method, path, body) in [
            ("POST", "/v1/users", json!({"user": "cy", "password": password})),
            ("PATCH", "/v1/users/ann", json!({"password": password})),
            (
                "PUT",
                "/v1/users/bob/password",
                json!({"token": token, "password": password}),
            ),
        ] {
            let reply = ask(&node, "root", method, path, body).await;
            if is_long_enough {
                assert!(reply.status.is_success(), "{method} {path}: {reply:?}");
            } else {
                reply.problem(422, "invalid");
            }
        }
    }
}

#[tokio::test]
async fn a_used_quota_says_how_long_to_wait() {
    let node = node_with(json!({"users": {"rooms_per_day": 1}})).await;
    let create = async |room: &str| {
        ask(
            &node,
            "ann",
            "POST",
            "/v1/rooms",
            json!({"room": room, "kind": "group"}),
        )
        .await
    };
    create("one").await.expect(201);
    node.replica.advance(400_000);
    let refused = create("two").await;
    assert_eq!(refused.headers["retry-after"], "86000");
    assert_eq!(refused.json()["cause"], "quota");
    refused.problem(429, "rate_limited");
    node.replica.advance(86_000_000);
    create("two").await.expect(201);
}

#[tokio::test]
async fn a_user_who_may_not_add_members_invites_them() {
    let node = node_with(json!({"preset": "community"})).await;
    let den = json!({"room": "den", "kind": "group"});
    ask(&node, "ann", "POST", "/v1/rooms", den).await.expect(201);
    let put = async |who| ask(&node, who, "PUT", "/v1/rooms/den/members/bob", Value::Null).await;
    let invited = put("ann").await;
    assert_eq!(
        (invited.status.as_u16(), &invited.json()["invited"]),
        (202, &json!(true))
    );
    let joined = put("bob").await;
    assert_eq!((joined.status.as_u16(), joined.json().get("invited")), (201, None));
}

#[tokio::test]
async fn a_guest_who_is_removed_is_not_told_that_the_room_was_deleted() {
    let node = node_with(json!({})).await;
    ask(&node, "root", "PATCH", "/v1/users/bob", json!({"guest": true}))
        .await
        .expect(200);
    let den = json!({"room": "den", "kind": "group", "members": ["bob"]});
    ask(&node, "ann", "POST", "/v1/rooms", den).await.expect(201);
    let mut stream = Stream::open(&node, "/v1/rooms/den/stream", &[("x-quorate-user", "bob")]).await;
    stream.expect("bookmark").await;
    ask(&node, "ann", "DELETE", "/v1/rooms/den/members/bob", Value::Null)
        .await
        .expect(204);
    while let Some(event) = stream.next().await {
        assert_eq!(event.event, "member", "{event:?}");
    }
}

#[tokio::test]
async fn a_photo_loses_its_location_under_community() {
    let photo = |latitude: &str| {
        [
            b"\xff\xd8\xff\xe1",
            format!("<d e:GPSLatitude='{latitude}'/>").as_bytes(),
        ]
        .concat()
    };
    for (preset, stored) in [("team", "48,51N"), ("community", "      ")] {
        let node = node_with(json!({"preset": preset})).await;
        let uploaded = node
            .send("POST", "/v1/files", &[("x-quorate-user", "ann")], photo("48,51N"))
            .await;
        let path = format!("/v1/files/{}", uploaded.expect(201).json()["id"].as_str().unwrap());
        assert_eq!(node.get(&path).await.body, photo(stored));
    }
}

#[tokio::test]
async fn a_sign_up_under_community_cannot_pass_for_another_user_or_the_staff() {
    let open = node_with(json!({"preset": "community"})).await;
    let mut config = ApiConfig::default();
    (config.accounts.enforced, config.accounts.sign_up_open) = (true, true);
    let node = Node::with_replica(open.replica.clone(), config);
    let sign_up = async |user: &str, shown: &str| {
        let body = json!({"user": user, "display_name": shown, "password": "correct horse"});
        node.post("/v1/users", body).await
    };
    for (user, shown) in [("b0b", "Bo"), ("\u{430}nn", "An"), ("Admin", "Ad"), ("cy", "[Support]")] {
        sign_up(user, shown).await.problem(422, "invalid");
    }
    sign_up("bob", "Bob").await.problem(409, "already_exists");
    // Display names need not be unique.
    sign_up("cy", "ann").await.expect(201);
    // Admins are free of the policy.
    open.post("/v1/users", json!({"user": "support"})).await.expect(201);
    let team = json!({"preset": "team"});
    ask(&open, "root", "PATCH", "/v1/policy", team).await.expect(200);
    sign_up("b0b", "Admin").await.expect(201);
}
