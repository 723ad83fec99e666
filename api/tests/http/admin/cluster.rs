//! Tests the cluster administration routes: the calls that reach the replica, the responses, and permissions.

use std::time::{Duration, Instant};

use quorate_service::replica::{
    AdminError, ChangeKind, ChangeStep, MembershipChange, NewNode, NodeHash, ReplicaError, Verification,
};
use serde_json::{Value, json};

use crate::harness::{Node, Reply};
use crate::memory::AdminCall;

const NODES: &str = "/v1/cluster/nodes";
const TRANSFER: &str = "/v1/cluster/transfer";
const SNAPSHOT: &str = "/v1/cluster/snapshot";
const VERIFY: &str = "/v1/cluster/verify";

/// The cluster administration routes, each with a valid body.
const ROUTES: [(&str, &str, &str); 5] = [
    (
        "POST",
        NODES,
        r#"{"id":4,"client_url":"http://127.0.0.1:7104","peer_addr":"127.0.0.1:7204"}"#,
    ),
    ("DELETE", "/v1/cluster/nodes/2", ""),
    ("POST", TRANSFER, "{}"),
    ("POST", SNAPSHOT, "{}"),
    ("GET", VERIFY, ""),
];

fn node_four() -> Value {
    json!({"id": 4, "client_url": "http://127.0.0.1:7104", "peer_addr": "127.0.0.1:7204"})
}

fn asked(node: &Node) -> Vec<AdminCall> {
    let admin = node.replica.admin.lock().unwrap();
    admin.calls.iter().map(|(asked, _)| asked.clone()).collect()
}

fn fail_next(node: &Node, error: AdminError) {
    node.replica.admin.lock().unwrap().faults.push_back(error);
}

fn answer_verify(node: &Node, hashes: &[(u64, Result<u128, &str>, bool)]) {
    let nodes = hashes.iter().map(|(id, hash, differs)| NodeHash {
        id: *id,
        hash: hash.map_err(str::to_owned),
        differs: *differs,
    });
    node.replica.admin.lock().unwrap().verification = Some(Verification {
        index: 17,
        revision: 9,
        nodes: nodes.collect(),
    });
}

#[tokio::test]
async fn a_node_is_added_or_replaces_another() {
    let node = Node::new();
    let change = node.post(NODES, node_four()).await.expect(202).json();
    let wanted = json!({"kind": "add", "node": 4, "step": "catching_up", "detail": "applied 3 of 9 entries"});
    assert_eq!(change, wanted, "fields without a value are omitted");
    let mut body = node_four();
    body["replaces"] = json!(2);
    let change = node.post(NODES, body).await.expect(202).json();
    assert_eq!((&change["kind"], &change["replaces"]), (&json!("replace"), &json!(2)));
    let new = |replaces| {
        AdminCall::Add(NewNode {
            id: 4,
            client_url: "http://127.0.0.1:7104".to_owned(),
            peer_addr: "127.0.0.1:7204".to_owned(),
            replaces,
        })
    };
    assert_eq!(asked(&node), [new(None), new(Some(2))]);
}

#[tokio::test]
async fn a_node_is_removed() {
    let node = Node::new();
    let reply = node.send_empty("DELETE", "/v1/cluster/nodes/2", &[]).await.expect(204);
    assert!(reply.body.is_empty());
    // The API passes any number on to the cluster, even if no node has that id. It refuses only malformed ids.
    node.send_empty("DELETE", "/v1/cluster/nodes/0", &[]).await.expect(204);
    for path in ["/v1/cluster/nodes/two", "/v1/cluster/nodes/-1", "/v1/cluster/nodes/1.5"] {
        node.send_empty("DELETE", path, &[]).await.problem(400, "bad_request");
    }
    assert_eq!(asked(&node), [AdminCall::Remove(2), AdminCall::Remove(0)]);
}

#[tokio::test]
async fn leaders_are_preferred_and_the_choice_is_cleared() {
    let node = Node::new();
    for (nodes, status) in [(vec![1, 2], 204), (vec![0], 400), (vec![1; 17], 400), (vec![], 204)] {
        node.post("/v1/cluster/prefer", json!({"nodes": nodes}))
            .await
            .expect(status);
    }
    assert_eq!(asked(&node), [AdminCall::Prefer(vec![1, 2]), AdminCall::Prefer(vec![])]);
}

#[tokio::test]
async fn leadership_is_transferred_with_or_without_a_target() {
    let node = Node::new();
    let reply = node.post(TRANSFER, json!({"to": 2})).await.expect(200);
    assert_eq!(reply.json(), json!({"leader": 2}));
    for reply in [
        node.post(TRANSFER, json!({})).await,
        node.send_empty("POST", TRANSFER, &[]).await,
    ] {
        assert_eq!(reply.expect(200).json(), json!({"leader": 3}));
    }
    assert_eq!(
        asked(&node),
        [
            AdminCall::Transfer(Some(2)),
            AdminCall::Transfer(None),
            AdminCall::Transfer(None)
        ]
    );
}

#[tokio::test]
async fn a_snapshot_is_begun() {
    let node = Node::new();
    for reply in [
        node.post(SNAPSHOT, json!({})).await,
        node.send_empty("POST", SNAPSHOT, &[]).await,
    ] {
        assert_eq!(reply.expect(202).json(), json!({}));
    }
    assert_eq!(asked(&node), [AdminCall::Snapshot, AdminCall::Snapshot]);
}

#[tokio::test]
async fn states_are_compared() {
    let node = Node::new();
    answer_verify(&node, &[(1, Ok(0xab), false), (2, Ok(0xab), false)]);
    let reply = node.get(VERIFY).await.expect(200);
    assert_eq!(reply.header("x-quorate-level"), "linearizable");
    let hash = "000000000000000000000000000000ab";
    let same = |id: u64| json!({"id": id, "hash": hash, "differs": false});
    assert_eq!(
        reply.json(),
        json!({"index": 17, "revision": 9, "agree": true, "nodes": [same(1), same(2)]})
    );

    answer_verify(
        &node,
        &[(1, Ok(0xab), false), (2, Ok(u128::MAX), true), (3, Ok(0xab), false)],
    );
    let verification = node.get(VERIFY).await.expect(200).json();
    assert_eq!(verification["agree"], false);
    assert_eq!(
        verification["nodes"][1],
        json!({"id": 2, "hash": "f".repeat(32), "differs": true})
    );

    // If a node does not report its state hash, `agree` is false, wherever that node is in the list.
    for silent in [0, 2] {
        let mut nodes = vec![(1, Ok(7), false), (2, Ok(7), false)];
        nodes.insert(silent, (3, Err("it does not answer"), false));
        answer_verify(&node, &nodes);
        let verification = node.get(VERIFY).await.expect(200).json();
        assert_eq!(verification["agree"], false);
        let wanted = json!({"id": 3, "error": "it does not answer", "differs": false});
        assert_eq!(verification["nodes"][silent], wanted);
    }
    // A tie: no hash has a majority, so no node is marked as differing, but `agree` is still false.
    answer_verify(&node, &[(1, Ok(1), false), (2, Ok(2), false)]);
    assert_eq!(node.get(VERIFY).await.json()["agree"], false);
}

#[tokio::test]
async fn changes_are_shown_to_everybody() {
    let node = Node::with_fixtures().await;
    let change = |kind, node, replaces, step| MembershipChange {
        kind,
        node,
        replaces,
        step,
        detail: "d".to_owned(),
    };
    node.replica.admin.lock().unwrap().changes = vec![
        change(ChangeKind::Add, 4, None, ChangeStep::Contacting),
        change(ChangeKind::Replace, 5, Some(1), ChangeStep::Promoting),
        change(ChangeKind::Remove, 2, None, ChangeStep::Done),
        change(ChangeKind::Add, 6, None, ChangeStep::Failed),
    ];
    let reply = node
        .send_empty("GET", "/v1/cluster", &[("x-quorate-user", "ann")])
        .await
        .expect(200);
    let shown = |kind: &str, node: u64, step: &str| json!({"kind": kind, "node": node, "step": step, "detail": "d"});
    let mut replace = shown("replace", 5, "promoting");
    replace["replaces"] = json!(1);
    assert_eq!(
        reply.json()["changes"],
        json!([
            shown("add", 4, "contacting"),
            replace,
            shown("remove", 2, "done"),
            shown("add", 6, "failed")
        ])
    );
}

#[tokio::test]
async fn invalid_bodies_are_refused() {
    let node = Node::new();
    let with = |field: &str, value: Value| {
        let mut body = node_four();
        body[field] = value;
        body
    };
    for body in [
        json!({}),
        json!([]),
        json!({"id": 4}),
        with("colour", json!("red")),
        with("id", json!(0)),
        with("id", json!(1_u64 << 53)),
        with("id", json!("4")),
        with("id", json!(1.5)),
        with("id", json!(-1)),
        with("replaces", json!(null)),
        with("replaces", json!(0)),
        with("replaces", json!(1_u64 << 53)),
        with("replaces", json!(4)),
        with("client_url", json!("")),
        with("client_url", json!("127.0.0.1:7104")),
        with("client_url", json!("https://127.0.0.1")),
        with("client_url", json!("http://127.0.0.1")),
        with("client_url", json!("http://127.0.0.1:7104/")),
        with("client_url", json!("http://127.0.0.1:7104/v1")),
        with("client_url", json!("http://127.0.0.1:0")),
        with("client_url", json!("http://127.0.0.1:7204")),
        with("peer_addr", json!("")),
        with("peer_addr", json!("127.0.0.1")),
        with("peer_addr", json!("127.0.0.1:70000")),
        with("peer_addr", json!("http://127.0.0.1:7204")),
        with("peer_addr", json!(7204)),
    ] {
        let problem = node.post(NODES, body).await.problem(400, "bad_request");
        assert_eq!(problem["outcome"], "not_applied");
    }
    for body in [
        json!({"to": 0}),
        json!({"to": 1_u64 << 53}),
        json!({"to": "2"}),
        json!({"to": null}),
        json!({"from": 1}),
        json!([]),
    ] {
        node.post(TRANSFER, body).await.problem(400, "bad_request");
    }
    for body in [json!({"node": 1}), json!([]), json!(null)] {
        node.post(SNAPSHOT, body).await.problem(400, "bad_request");
    }
    assert_eq!(asked(&node), [], "no refused request reaches the cluster");
    node.post(NODES, with("id", json!((1_u64 << 53) - 1))).await.expect(202);
    node.post(NODES, with("peer_addr", json!("[::1]:7204")))
        .await
        .expect(202);
}

#[tokio::test]
async fn ordinary_and_unknown_users_cannot_administer_the_cluster() {
    let node = Node::with_fixtures().await;
    let user = |name| [("x-quorate-user", name)];
    for (method, path, body) in ROUTES {
        node.send(method, path, &user("ann"), body)
            .await
            .problem(403, "forbidden");
        node.send(method, path, &user("eve"), body)
            .await
            .problem(401, "unauthenticated");
        node.send(method, path, &[("authorization", "Bearer x")], body)
            .await
            .problem(401, "unauthenticated");
    }
    // The node in the path is looked up before the caller's permission is checked.
    node.send_empty("DELETE", "/v1/cluster/nodes/9", &user("ann"))
        .await
        .problem(404, "not_found");
    assert_eq!(asked(&node), [], "no refused request reaches the cluster");
    // A caller that sends the user name `root` wants to be the administrator, so the error explains how to do that.
    let problem = node
        .send_empty("DELETE", "/v1/cluster/nodes/2", &user("root"))
        .await
        .problem(401, "unauthenticated");
    let detail = problem["detail"].as_str().unwrap();
    assert!(detail.contains("omit the X-Quorate-User header"), "{detail}");
    for path in ["/v1/rooms/hall", "/v1/rooms/hall/stream"] {
        let problem = node
            .send_empty("GET", path, &user("root"))
            .await
            .problem(401, "unauthenticated");
        assert_eq!(problem["detail"], detail, "the same everywhere");
    }
}

#[tokio::test]
async fn the_order_of_the_checks() {
    let node = Node::with_fixtures().await;
    let eve = ("x-quorate-user", "eve");
    let header = ("request-timeout-ms", "soon");
    let plain = ("content-type", "text/plain");
    node.send("PUT", NODES, &[plain, header, eve], "{")
        .await
        .problem(405, "method_not_allowed");
    node.send("POST", NODES, &[plain, header, eve], "{")
        .await
        .problem(415, "unsupported_media_type");
    node.send("POST", NODES, &[eve], "x".repeat((4 << 20) + 1))
        .await
        .problem(413, "too_large");
    for (method, path, body) in ROUTES {
        node.send(method, path, &[header, eve], body)
            .await
            .problem(400, "bad_request");
        let query = format!("{path}?colour=1");
        node.send(method, &query, &[eve], body)
            .await
            .problem(400, "bad_request");
    }
    // The permission check (403) and the cluster's own refusals follow all the checks above.
    fail_next(&node, AdminError::Conflict("busy".to_owned()));
    node.send("POST", NODES, &[("x-quorate-user", "ann")], node_four().to_string())
        .await
        .problem(403, "forbidden");
    node.post(NODES, node_four()).await.problem(409, "conflict");
}

#[tokio::test]
async fn condition_headers_are_refused_and_idempotency_keys_ignored() {
    let node = Node::new();
    for (method, path, body) in ROUTES {
        for (name, value) in [
            ("if-match", "\"7\""),
            ("if-none-match", "*"),
            ("if-none-match", "\"7\""),
            ("if-lock", "l;token=1"),
        ] {
            let problem = node
                .send(method, path, &[(name, value)], body)
                .await
                .problem(400, "bad_request");
            let detail = problem["detail"].as_str().unwrap();
            assert!(detail.contains(name), "{method} {path}: {detail}");
        }
        node.send(method, path, &[("idempotency-key", "a b")], body)
            .await
            .problem(400, "bad_request");
    }
    assert_eq!(asked(&node), []);
    // An idempotency key is accepted but ignored, so the same key works for a different request.
    let key = [("idempotency-key", "k")];
    for (to, leader) in [(2, 2), (3, 3)] {
        let reply = node
            .send("POST", TRANSFER, &key, json!({ "to": to }).to_string())
            .await
            .expect(200);
        assert_eq!(reply.json()["leader"], leader);
        assert_eq!(reply.header("idempotency-replayed"), "");
    }
}

#[tokio::test]
async fn refusals_of_the_cluster() {
    let node = Node::new();
    let replica = |error: ReplicaError| AdminError::Replica(error);
    for (method, path, body) in ROUTES {
        for (error, status, code) in [
            (AdminError::NotFound("why".to_owned()), 404, "not_found"),
            (AdminError::AlreadyExists("why".to_owned()), 409, "already_exists"),
            (AdminError::Conflict("why".to_owned()), 409, "conflict"),
            (AdminError::Invalid("why".to_owned()), 422, "invalid"),
        ] {
            fail_next(&node, error);
            let problem = node.send(method, path, &[], body).await.problem(status, code);
            assert_eq!(
                (&problem["detail"], &problem["outcome"]),
                (&json!("why"), &json!("not_applied"))
            );
            assert_eq!(problem["retryable"], false);
        }
        for (error, status, code) in [
            (ReplicaError::NoLeader, 503, "no_leader"),
            (ReplicaError::NotReady("why".to_owned()), 503, "not_ready"),
            (ReplicaError::ShuttingDown, 503, "shutting_down"),
            (ReplicaError::Overloaded("why".to_owned()), 429, "overloaded"),
            (ReplicaError::DiskFull, 507, "disk_full"),
        ] {
            fail_next(&node, replica(error));
            let reply = node.send(method, path, &[], body).await;
            assert_eq!(reply.header("retry-after"), if status == 507 { "" } else { "1" });
            assert_eq!(reply.problem(status, code)["outcome"], "not_applied");
        }
        fail_next(&node, replica(ReplicaError::CommitUnknown("why".to_owned())));
        assert_unknown_outcome(method, node.send(method, path, &[], body).await);
    }
}

/// Asserts the error for an unknown outcome: a change may or may not have been applied, and a read can be retried.
#[track_caller]
fn assert_unknown_outcome(method: &str, reply: Reply) {
    if method == "GET" {
        assert_eq!(reply.problem(503, "not_ready")["outcome"], "not_applied");
    } else {
        assert_eq!(reply.problem(504, "commit_unknown")["outcome"], "unknown");
    }
}

#[tokio::test]
async fn time_outs_are_passed_to_the_cluster_and_also_enforced_by_the_api() {
    let node = Node::new();
    answer_verify(&node, &[(1, Ok(1), false)]);
    let begun = Instant::now();
    for (method, path, body) in ROUTES {
        let reply = node.send(method, path, &[("request-timeout-ms", "60000")], body).await;
        assert!(reply.status.is_success(), "{reply:?}");
    }
    let deadlines: Vec<Instant> = {
        let admin = node.replica.admin.lock().unwrap();
        admin.calls.iter().filter_map(|(_, deadline)| *deadline).collect()
    };
    assert_eq!(deadlines.len(), 4, "starting a snapshot has no deadline");
    let expected = begun + Duration::from_secs(59)..Instant::now() + Duration::from_secs(60);
    for deadline in deadlines {
        assert!(expected.contains(&deadline));
    }
    node.replica.hold(true);
    for (method, path, body) in ROUTES {
        assert_unknown_outcome(
            method,
            node.send(method, path, &[("request-timeout-ms", "1")], body).await,
        );
    }
    node.replica.hold(false);
}

#[tokio::test]
async fn redirects_lead_to_the_leader() {
    let node = Node::new();
    let redirectable = &ROUTES[..3];
    let with = |path: &str| format!("{path}?redirect=true");
    for (method, path, body) in redirectable {
        let reply = node.send(method, &with(path), &[], *body).await;
        assert!(reply.status.is_success(), "the leader does it itself: {reply:?}");
    }
    let done = asked(&node).len();
    node.replica.set_status(|status| status.leader = Some(2));
    for (method, path, body) in redirectable {
        let reply = node.send(method, &with(path), &[], *body).await.expect(307);
        assert_eq!(
            reply.header("location"),
            format!("http://127.0.0.1:7102{path}?redirect=true")
        );
    }
    assert_eq!(
        asked(&node).len(),
        done,
        "a redirected request does not reach the cluster"
    );
    // The node does not redirect if the request lacks `?redirect=true`, or if the leader's URL is unknown.
    node.post(TRANSFER, json!({})).await.expect(200);
    node.replica.set_status(|status| status.leader = Some(9));
    node.post(&with(TRANSFER), json!({})).await.expect(200);
    // Any node can serve these routes, so they refuse `?redirect=true`.
    for (method, path, body) in &ROUTES[3..] {
        node.send(method, &with(path), &[], *body)
            .await
            .problem(400, "bad_request");
    }
}
