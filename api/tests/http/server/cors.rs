//! Tests CORS: which origins may send requests from a browser and read the responses.

use axum::body::Body;
use http::{HeaderMap, StatusCode};
use quorate_api::{Accounts, ApiConfig, RootToken};
use tower::ServiceExt;

use crate::harness::{Node, request};

const APP: &str = "https://app.example.org";
const TOKEN: &str = "0123456789abcdef0123456789abcdef";

fn node(enforced: bool) -> Node {
    let accounts = Accounts {
        enforced,
        root_token: Some(RootToken::new(TOKEN).unwrap()),
        cors_origins: vec![APP.to_owned()],
        ..Accounts::default()
    };
    Node::with(ApiConfig {
        accounts,
        ..ApiConfig::default()
    })
}

/// Calls the router directly. `Node` would reject a preflight request, which is not in the OpenAPI document.
async fn asked(node: &Node, method: &str, headers: &[(&str, &str)]) -> (StatusCode, HeaderMap) {
    let request = request(method, "/v1/users", headers, Body::empty());
    let answer = node.router.clone().oneshot(request).await.unwrap();
    (answer.status(), answer.headers().clone())
}

#[tokio::test]
async fn an_allowed_origin_may_send_requests_and_read_responses() {
    let node = node(true);
    let preflight = [
        ("origin", APP),
        ("access-control-request-method", "PATCH"),
        (
            "access-control-request-headers",
            "authorization,content-type,idempotency-key",
        ),
    ];
    let (status, headers) = asked(&node, "OPTIONS", &preflight).await;
    assert_eq!(status, 200);
    assert_eq!(headers["access-control-allow-origin"], APP);
    assert!(
        headers["access-control-allow-methods"]
            .to_str()
            .unwrap()
            .contains("PATCH")
    );
    let allowed = headers["access-control-allow-headers"].to_str().unwrap();
    assert!(allowed.contains("authorization") && allowed.contains("idempotency-key"));

    let bearer = format!("Bearer {TOKEN}");
    let (status, headers) = asked(&node, "GET", &[("origin", APP), ("authorization", &bearer)]).await;
    assert_eq!(
        (status, &headers["access-control-allow-origin"]),
        (StatusCode::OK, &APP.parse().unwrap())
    );
    let exposed = headers["access-control-expose-headers"].to_str().unwrap();
    assert!(exposed.contains("x-quorate-position") && exposed.contains("retry-after"));
    // The page may also read error responses.
    let (status, headers) = asked(&node, "GET", &[("origin", APP)]).await;
    assert_eq!(
        (status, &headers["access-control-allow-origin"]),
        (StatusCode::UNAUTHORIZED, &APP.parse().unwrap())
    );
}

#[tokio::test]
async fn the_origins_of_the_clusters_nodes_are_allowed() {
    let node = node(true);
    for origin in ["http://127.0.0.1:7102", "http://localhost:7101"] {
        let (_, headers) = asked(&node, "GET", &[("origin", origin)]).await;
        assert_eq!(headers["access-control-allow-origin"], origin);
    }
}

#[tokio::test]
async fn other_origins_are_not_allowed() {
    for (enforced, origin) in [
        (true, "http://localhost:7109"),
        (true, "http://localhost.evil.example:7101"),
        (false, "http://127.0.0.1:7101"),
        (true, "https://evil.example"),
        (true, "https://app.example.org.evil.example"),
        (true, "http://app.example.org"),
        (true, "null"),
        (false, APP),
    ] {
        let node = node(enforced);
        for method in ["OPTIONS", "GET"] {
            let headers = [("origin", origin), ("access-control-request-method", "GET")];
            let (_, headers) = asked(&node, method, &headers).await;
            assert!(
                !headers.contains_key("access-control-allow-origin"),
                "{method} {origin}"
            );
        }
    }
}
