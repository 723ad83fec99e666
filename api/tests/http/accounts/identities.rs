//! Tests signing in with a JSON Web Token from another system.

use std::time::{SystemTime, UNIX_EPOCH};

use jsonwebtoken::{EncodingKey, Header, encode};
use quorate_api::{Accounts, ApiConfig, Issuer, JwtAlgorithm, KeySource};
use serde_json::{Value, json};

use crate::harness::{Node, Reply};

pub(crate) const ISSUER: &str = "idp";
const SECRET: &[u8] = b"shared by the issuer and the nodes";

pub(crate) fn issuer() -> Issuer {
    Issuer {
        issuer: ISSUER.to_owned(),
        audience: vec!["chat".to_owned(), "other".to_owned()],
        keys: KeySource::Secret(SECRET.to_vec()),
        algorithms: vec![JwtAlgorithm::HS256],
        user_claim: None,
        display_name_claim: "name".to_owned(),
        picture_claim: "picture".to_owned(),
        create_users: true,
        session_ttl_ms: None,
    }
}

fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()
}

fn sign(claims: &Value, algorithm: JwtAlgorithm, secret: &[u8]) -> String {
    let key = EncodingKey::from_secret(secret).unwrap();
    encode(&Header::new(algorithm), claims, &key).unwrap()
}

fn claims(subject: &str) -> Value {
    json!({"iss": ISSUER, "aud": "chat", "sub": subject, "exp": now_s() + 3600})
}

/// Returns a valid token that expires in an hour.
pub(crate) fn jwt(subject: &str) -> String {
    sign(&claims(subject), JwtAlgorithm::HS256, SECRET)
}

fn node(issuer: Issuer) -> Node {
    let accounts = Accounts {
        issuers: vec![issuer],
        ..Accounts::default()
    };
    Node::with(ApiConfig {
        accounts,
        ..ApiConfig::default()
    })
}

async fn sign_in(node: &Node, jwt: &str) -> Reply {
    node.post("/v1/sessions", json!({"jwt": jwt, "device": "app"})).await
}

fn bearer(session: &Value) -> String {
    format!("Bearer {}", session["token"].as_str().unwrap())
}

#[tokio::test]
async fn a_token_signs_its_user_in_and_creates_the_user_once() {
    let node = node(issuer());
    node.post("/v1/users", json!({"user": "ada"})).await.expect(201);
    let mut of_ada = claims("17");
    of_ada["preferred_username"] = json!("ada");
    of_ada["name"] = json!("Ada Lovelace");
    of_ada["picture"] = json!("https://example.org/ada.png");
    let jwt = sign(&of_ada, JwtAlgorithm::HS256, SECRET);
    let first = sign_in(&node, &jwt).await.expect(201).json();
    // The name `ada` belongs to another user. The token gives no access to that account, so a new user is created.
    assert_eq!(first["user"], "ada-2");
    let again = sign_in(&node, &jwt).await.expect(201).json();
    assert_eq!(again["user"], "ada-2");
    let authorization = bearer(&again);
    let own = [("authorization", authorization.as_str())];
    let me = node.send_empty("GET", "/v1/me", &own).await.expect(200).json();
    assert_eq!(me["user"], "ada-2");
    let user = node.get("/v1/users/ada-2").await.json();
    assert_eq!(
        (&user["display_name"], &user["avatar"]),
        (&json!("Ada Lovelace"), &json!("https://example.org/ada.png"))
    );
    let identities = node
        .send_empty("GET", "/v1/users/ada-2/identities", &own)
        .await
        .expect(200);
    assert_eq!(
        identities.json()["identities"],
        json!([{"issuer": "idp", "subject": "17"}])
    );
}

#[tokio::test]
async fn a_new_token_lets_the_session_last_longer() {
    let node = node(issuer());
    let mut short = claims("ada");
    short["exp"] = json!(now_s() + 60);
    let session = sign_in(&node, &sign(&short, JwtAlgorithm::HS256, SECRET))
        .await
        .expect(201)
        .json();
    let authorization = bearer(&session);
    let headers = [("authorization", authorization.as_str())];
    let left = async || {
        let sessions = node
            .send_empty("GET", "/v1/sessions", &headers)
            .await
            .expect(200)
            .json();
        assert_eq!(sessions["sessions"].as_array().unwrap().len(), 1);
        sessions["sessions"][0]["expires_in_ms"].as_u64().unwrap()
    };
    assert!(left().await <= 60_000);
    let body = json!({"jwt": jwt("ada")}).to_string();
    let prolonged = node
        .send("POST", "/v1/sessions", &headers, body)
        .await
        .expect(201)
        .json();
    assert_eq!(prolonged["token"], session["token"]);
    assert!(left().await > 3_500_000);
}

#[tokio::test]
async fn invalid_and_foreign_tokens_are_refused() {
    let node = node(Issuer {
        create_users: false,
        ..issuer()
    });
    let changed = |field: &str, value: Value| {
        let mut claims = claims("ada");
        claims[field] = value;
        sign(&claims, JwtAlgorithm::HS256, SECRET)
    };
    let without = |field: &str| {
        let mut claims = claims("ada");
        claims.as_object_mut().unwrap().remove(field);
        sign(&claims, JwtAlgorithm::HS256, SECRET)
    };
    let good = jwt("ada");
    let (head, _) = good.rsplit_once('.').unwrap();
    let of_another = jwt("eve");
    let signature = of_another.rsplit_once('.').unwrap().1;
    // {"alg":"none","typ":"JWT"}
    let none = format!(
        "eyJhbGciOiJub25lIiwidHlwIjoiSldUIn0.{}.",
        head.split_once('.').unwrap().1
    );
    for (jwt, why) in [
        (good.clone(), "no user is linked to its identity"),
        (changed("exp", json!(now_s() - 60)), "expired"),
        (changed("nbf", json!(now_s() + 600)), "not valid yet"),
        (changed("aud", json!("elsewhere")), "different audience"),
        (changed("iss", json!("evil")), "no such issuer"),
        (changed("sub", json!("")), "subject"),
        (without("exp"), "no `exp`"),
        (without("aud"), "no `aud`"),
        (without("sub"), "no `sub`"),
        (without("iss"), "no such issuer"),
        (
            sign(&claims("ada"), JwtAlgorithm::HS256, b"another secret, as long as it"),
            "signature",
        ),
        (sign(&claims("ada"), JwtAlgorithm::HS512, SECRET), "do not allow"),
        (format!("{head}.{signature}"), "signature"),
        (none, "not a valid JSON Web Token"),
        ("a.b.c".to_owned(), "not a valid JSON Web Token"),
        ("hello".to_owned(), "not a valid JSON Web Token"),
    ] {
        let refused = sign_in(&node, &jwt).await;
        let problem = refused.problem(401, "unauthenticated");
        let detail = problem["detail"].as_str().unwrap();
        assert!(detail.contains(why), "{why}: {detail}");
    }
    assert!(
        node.get("/v1/users").await.json()["users"]
            .as_array()
            .unwrap()
            .is_empty()
    );
}

/// An existing user links an identity by proving both: the account as the caller, and the identity with its token.
#[tokio::test]
async fn a_user_links_and_unlinks_their_own_identity() {
    let node = node(issuer());
    node.post("/v1/users", json!({"user": "ada"})).await.expect(201);
    let own = [("x-quorate-user", "ada")];
    let body = json!({"jwt": jwt("17")}).to_string();
    node.send("POST", "/v1/users/ada/identities", &own, body)
        .await
        .expect(204);
    assert_eq!(sign_in(&node, &jwt("17")).await.expect(201).json()["user"], "ada");
    let unlink = "/v1/users/ada/identities?issuer=idp&subject=17";
    node.send_empty("DELETE", unlink, &own).await.expect(204);
    assert_eq!(sign_in(&node, &jwt("17")).await.expect(201).json()["user"], "17");
}

#[tokio::test]
async fn any_claim_becomes_a_name_that_a_user_can_have() {
    let node = node(issuer());
    let long = "é".repeat(100);
    for (n, (wanted, name)) in [
        ("Ada Lovelace", "Ada-Lovelace".to_owned()),
        (" a / b\t", "a-b".to_owned()),
        ("e\u{301}va", "éva".to_owned()),
        ("root", "root-4".to_owned()),
        ("a\u{200b}b", "user".to_owned()),
        ("", "user-6".to_owned()),
        (&long, "é".repeat(64)),
        ("张三", "张三".to_owned()),
        ("<img onerror=alert(1)>", "<img-onerror=alert(1)>".to_owned()),
    ]
    .into_iter()
    .enumerate()
    {
        let mut claims = claims(&format!("s-{n}"));
        claims["preferred_username"] = json!(wanted);
        let session = sign_in(&node, &sign(&claims, JwtAlgorithm::HS256, SECRET))
            .await
            .expect(201);
        assert_eq!(session.json()["user"], json!(name), "{wanted:?}");
    }
}
