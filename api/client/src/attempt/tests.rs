//! Tests of retries and failover against fake nodes.

use std::time::{Duration, Instant};

use serde_json::json as value;

use crate::testing::{FakeNode, Received, Reply, dead_url, json, problem};
use crate::wire::{BatchMessage, ChangeKind, ChangeStep, NewMessage, NewNode, NewSession, NewUser};
use crate::{Client, Error, Level, Options, PageFrom};

fn client(urls: &[&str]) -> Client {
    Client::new(urls, quick()).unwrap()
}

fn quick() -> Options {
    Options {
        deadline: Duration::from_secs(5),
        attempt: Duration::from_secs(1),
        ..Options::default()
    }
}

fn hello() -> NewMessage {
    NewMessage {
        text: "hello".into(),
        ..NewMessage::default()
    }
}

fn sent() -> Reply {
    let body = value!({"room": "r", "seq": 1, "rev": 9, "sent_at": "2026-01-01T00:00:00.000Z",
                       "sender": "root", "status": "committed"});
    json(201, body)
}

/// Adds the headers `X-Quorate-Node` and `X-Quorate-Leader` to a reply.
fn from_node(reply: Reply, node: u64, leader: &str) -> Reply {
    match reply {
        Reply::Whole(status, mut headers, body) => {
            headers.push(("X-Quorate-Node", node.to_string()));
            headers.push(("X-Quorate-Leader", leader.to_owned()));
            Reply::Whole(status, headers, body)
        }
        other => other,
    }
}

fn refused(status: u16, code: &str, outcome: &str) -> Reply {
    json(status, problem(status, code, outcome))
}

fn key(request: &Received) -> String {
    request.headers["idempotency-key"].clone()
}

#[tokio::test]
async fn a_dead_endpoint_is_passed_over() {
    let live = FakeNode::start(|_, _| sent()).await;
    let client = client(&[&dead_url().await, &live.url]);
    assert_eq!(client.send("r", &hello()).await.unwrap().seq, 1);
    client.send("r", &hello()).await.unwrap();
    let received = live.received();
    assert_eq!(received.len(), 2);
    assert_ne!(
        key(&received[0]),
        key(&received[1]),
        "each logical write has its own key"
    );
}

#[tokio::test]
async fn a_write_whose_connection_broke_is_repeated_with_the_same_key_and_body() {
    let broken = FakeNode::start(|_, _| Reply::Close).await;
    let live = FakeNode::start(|_, _| sent()).await;
    client(&[&broken.url, &live.url]).send("r", &hello()).await.unwrap();
    let (first, second) = (broken.received(), live.received());
    assert_eq!((first.len(), second.len()), (1, 1));
    assert_eq!(key(&first[0]), key(&second[0]));
    assert_eq!(first[0].body, second[0].body);
    assert_eq!(first[0].path, "/v1/rooms/r/messages");
    let asked: u64 = first[0].headers["request-timeout-ms"].parse().unwrap();
    assert!((900..=1000).contains(&asked), "{asked} ms");
}

#[tokio::test]
async fn a_504_is_repeated_with_the_same_key_and_settled_by_the_next_answer() {
    let node = FakeNode::start(|_, n| {
        if n == 0 {
            refused(504, "commit_unknown", "unknown")
        } else {
            sent()
        }
    })
    .await;
    client(&[&node.url]).send("r", &hello()).await.unwrap();
    let received = node.received();
    assert_eq!(received.len(), 2);
    assert_eq!(key(&received[0]), key(&received[1]));
}

#[tokio::test]
async fn a_503_is_retried_until_it_succeeds() {
    let node = FakeNode::start(|_, n| {
        if n < 3 {
            refused(503, "no_leader", "not_applied")
        } else {
            json(200, user())
        }
    })
    .await;
    assert_eq!(client(&[&node.url]).user("alice").await.unwrap().id, 7);
    assert_eq!(node.received().len(), 4);
}

#[tokio::test]
async fn a_version_above_5_is_awaited_only_if_it_needs_no_operator() {
    for (needed, why, is_final) in [
        (
            6,
            "held back by `quorate upgrade hold` or `delay`, until `quorate upgrade finish`",
            true,
        ),
        (6, "held back by node 2 (its build supports 1 to 5)", true),
        (5, "held back by node 2 (its build supports 1 to 4)", false),
        (6, "held back by node 2 (it does not answer)", false),
        (6, "the version is being raised, so try again", false),
    ] {
        let mut body = problem(503, "not_ready", "not_applied");
        body["detail"] =
            format!("this request needs cluster version {needed}, and the cluster is at version 4: {why}").into();
        let node = FakeNode::start(move |_, n| if n == 0 { json(503, body.clone()) } else { sent() }).await;
        match client(&[&node.url]).send("r", &hello()).await {
            Ok(_) => assert!(!is_final, "{why}"),
            Err(error) => assert!(is_final && error.to_string().contains(why), "{error}"),
        }
    }
}

#[tokio::test]
async fn a_refusal_is_final() {
    for (status, code) in [
        (400, "bad_request"),
        (403, "forbidden"),
        (404, "not_found"),
        (409, "already_exists"),
        (422, "invalid"),
    ] {
        let node = FakeNode::start(move |_, _| refused(status, code, "not_applied")).await;
        let error = client(&[&node.url, &node.url]).send("r", &hello()).await.unwrap_err();
        assert_eq!(error.code(), Some(code));
        assert!(!error.outcome_unknown());
        assert_eq!(node.received().len(), 1, "{code} must not be retried");
    }
}

#[tokio::test]
async fn a_refusal_without_problem_json_is_a_refusal_too() {
    let node = FakeNode::start(|_, _| Reply::Whole(431, Vec::new(), "too many headers".into())).await;
    let error = client(&[&node.url]).user("alice").await.unwrap_err();
    assert_eq!(error.code(), Some("http_431"));
    assert!(error.to_string().contains("too many headers"), "{error}");
}

#[tokio::test]
async fn a_429_waits_as_long_as_it_was_told() {
    let node = FakeNode::start(|_, n| match n {
        0 => match refused(429, "overloaded", "not_applied") {
            Reply::Whole(status, mut headers, body) => {
                headers.push(("Retry-After", "1".into()));
                Reply::Whole(status, headers, body)
            }
            other => other,
        },
        _ => sent(),
    })
    .await;
    let other = FakeNode::start(|_, _| sent()).await;
    let began = Instant::now();
    client(&[&node.url, &other.url]).send("r", &hello()).await.unwrap();
    assert!(began.elapsed() >= Duration::from_secs(1), "{:?}", began.elapsed());
    assert_eq!(
        other.received().len(),
        0,
        "a 429 must not be evaded through another node"
    );
}

#[tokio::test]
async fn a_quota_that_ends_after_the_deadline_is_a_refusal() {
    let node = FakeNode::start(|_, _| {
        let mut body = crate::testing::problem(429, "rate_limited", "not_applied");
        body["cause"] = "quota".into();
        Reply::Whole(429, vec![("Retry-After", "86400".into())], body.to_string())
    })
    .await;
    let error = client(&[&node.url]).send("r", &hello()).await.unwrap_err();
    assert!(matches!(error, Error::Refused(_)), "{error:?}");
}

#[tokio::test]
async fn a_node_without_a_leader_is_asked_again_without_waiting_for_its_retry_after() {
    let node = FakeNode::start(|_, n| match n {
        0 => match refused(503, "no_leader", "not_applied") {
            Reply::Whole(status, mut headers, body) => {
                // This `Retry-After` ends later than the client's deadline.
                headers.push(("Retry-After", "60".into()));
                Reply::Whole(status, headers, body)
            }
            other => other,
        },
        _ => sent(),
    })
    .await;
    client(&[&node.url]).send("r", &hello()).await.unwrap();
    let sends = node.received().iter().filter(|asked| asked.path != "/livez").count();
    assert_eq!(sends, 2);
}

#[tokio::test]
async fn a_paused_node_causes_failover_with_the_same_key() {
    let paused = FakeNode::start(|_, _| Reply::Silence).await;
    let live = FakeNode::start(|_, _| sent()).await;
    let options = Options {
        attempt: Duration::from_secs(60),
        deadline: Duration::from_secs(60),
        ..Options::default()
    };
    let client = Client::new(&[&paused.url, &live.url], options).unwrap();
    let began = Instant::now();
    client.send("r", &hello()).await.unwrap();
    assert!(began.elapsed() < Duration::from_secs(10), "{:?}", began.elapsed());
    assert_eq!(key(&paused.received()[0]), key(&live.received()[0]));
}

#[tokio::test]
async fn a_silent_leader_is_left_after_one_probe_only_if_it_was_replaced() {
    for (named, probes) in [("3", 1), ("2", 2), ("1", 2)] {
        let old = FakeNode::start(|_, n| match n {
            0 => from_node(sent(), 1, "1"),
            _ => Reply::Silence,
        })
        .await;
        let other = FakeNode::start(move |_, _| from_node(sent(), 2, named)).await;
        let client = client(&[&old.url, &other.url]).with_times(Duration::from_secs(60), Duration::from_secs(60));
        for _ in 0..2 {
            client.send("r", &hello()).await.unwrap();
        }
        let received = old.received();
        assert_eq!(received.iter().filter(|asked| asked.path == "/livez").count(), probes);
        assert_eq!(key(&received[1]), key(other.received().last().unwrap()));
    }
}

/// Without the successor, the long poll would go on to fail its readiness checks, and the stream would wait for an hour.
#[tokio::test]
async fn a_long_poll_and_a_stream_leave_a_silent_leader_that_was_replaced() {
    let hour = Duration::from_secs(3600);
    for is_stream in [false, true] {
        let old = FakeNode::start(|request, n| match n {
            0 => from_node(sent(), 1, "1"),
            1 if request.path.ends_with("/stream") => Reply::Open(Vec::new()),
            _ => Reply::Silence,
        })
        .await;
        let other = FakeNode::start(|request, _| match request.path.ends_with("/stream") {
            true => Reply::Open(vec!["event: bookmark\ndata: {}\n\n".to_owned()]),
            false => from_node(sent(), 2, "3"),
        })
        .await;
        let options = Options {
            stream_idle: hour,
            ..Options::default()
        };
        let client = Client::new(&[&old.url, &other.url], options).unwrap();
        client.send("r", &hello()).await.unwrap();
        if is_stream {
            let mut feed = client.feed(None).unwrap();
            let next = tokio::time::timeout(Duration::from_secs(30), feed.next()).await;
            next.expect("the stream has moved").unwrap();
        } else {
            let mut poll = super::Request::read("/v1/changes".to_owned());
            poll.wait = hour;
            client.execute(&poll).await.unwrap();
            let received = old.received();
            assert!(received.iter().filter(|asked| asked.path == "/readyz").count() < 3);
        }
    }
}

#[tokio::test]
async fn a_busy_node_that_answers_probes_gets_the_full_attempt_time() {
    let busy = FakeNode::start(|request, _| match request.path.as_str() {
        "/livez" => refused(404, "not_found", "not_applied"),
        _ => Reply::Silence,
    })
    .await;
    let live = FakeNode::start(|_, _| sent()).await;
    let began = Instant::now();
    client(&[&busy.url, &live.url]).send("r", &hello()).await.unwrap();
    assert!(began.elapsed() >= Duration::from_secs(1), "{:?}", began.elapsed());
    let probes = busy.received().iter().filter(|asked| asked.path == "/livez").count();
    assert!(probes >= 2, "{probes}");
}

#[tokio::test]
async fn a_full_disk_is_reported_long_before_the_deadline() {
    let full = FakeNode::start(|_, _| refused(507, "disk_full", "not_applied")).await;
    let options = Options {
        deadline: Duration::from_secs(60),
        ..quick()
    };
    let client = Client::new(&[&full.url], options).unwrap();
    let begun = Instant::now();
    let Err(Error::Unavailable { problem, .. }) = client.send("r", &hello()).await else {
        panic!("a full disk must give Unavailable");
    };
    assert_eq!(problem.unwrap().code, "disk_full");
    assert!(full.received().len() > 1, "a full disk is retried briefly");
    assert!(begun.elapsed() < Duration::from_secs(30), "{:?}", begun.elapsed());
}

#[tokio::test]
async fn the_deadline_holds_and_says_that_nothing_was_applied() {
    let node = FakeNode::start(|_, _| refused(503, "no_leader", "not_applied")).await;
    let options = Options {
        deadline: Duration::from_micros(399_999),
        ..quick()
    };
    let client = Client::new(&[&node.url, &dead_url().await], options).unwrap();
    let began = Instant::now();
    let error = client.send("r", &hello()).await.unwrap_err();
    assert!(began.elapsed() < Duration::from_secs(2), "{:?}", began.elapsed());
    assert!(
        matches!(&error, Error::Unavailable { detail, .. } if detail.starts_with("no result in 0.4 s: ")),
        "{error:?}"
    );
    let received = node.received();
    assert!(received.len() > 2, "several attempts, not one");
    assert!(received.len() < 40, "no tight loop: {}", received.len());
    assert!(received.iter().all(|request| key(request) == key(&received[0])));
}

#[tokio::test]
async fn the_deadline_cuts_off_a_silent_node_and_the_outcome_is_unknown() {
    let node = FakeNode::start(|_, _| Reply::Silence).await;
    let options = Options {
        deadline: Duration::from_millis(300),
        ..quick()
    };
    let client = Client::new(&[&node.url], options).unwrap();
    let began = Instant::now();
    let error = client
        .with_key("chosen")
        .unwrap()
        .send("r", &hello())
        .await
        .unwrap_err();
    assert!(began.elapsed() < Duration::from_millis(1200), "{:?}", began.elapsed());
    assert!(
        matches!(&error, Error::OutcomeUnknown { key: Some(key), .. } if key == "chosen"),
        "{error:?}"
    );
    assert!(
        matches!(client.user("alice").await.unwrap_err(), Error::Unavailable { .. }),
        "a read never has an unknown outcome"
    );
}

/// A read whose response was lost has changed nothing, so the response to its retry is final.
#[tokio::test]
async fn a_read_that_is_refused_after_a_broken_connection_is_refused() {
    let node = FakeNode::start(|_, n| match n {
        0 => Reply::Close,
        _ => refused(404, "not_found", "not_applied"),
    })
    .await;
    let error = client(&[&node.url]).user("nobody").await.unwrap_err();
    assert_eq!(error.code(), Some("not_found"), "{error:?}");
}

#[tokio::test]
async fn a_retry_refused_before_the_key_lookup_leaves_the_outcome_unknown() {
    for (status, code, settled) in [(401, "unauthenticated", false), (409, "conflict", true)] {
        let node = FakeNode::start(move |_, n| {
            if n == 0 {
                Reply::Close
            } else {
                refused(status, code, "not_applied")
            }
        })
        .await;
        let error = client(&[&node.url]).send("r", &hello()).await.unwrap_err();
        assert_eq!(error.outcome_unknown(), !settled, "{error:?}");
    }
}

#[tokio::test]
async fn writes_go_straight_to_a_leader_whose_url_was_learnt_from_the_cluster() {
    let leader = FakeNode::start(|_, _| from_node(sent(), 3, "3")).await;
    let leader_url = leader.url.clone();
    let follower = FakeNode::start(move |request, _| {
        if request.path != "/v1/cluster" {
            return from_node(sent(), 1, "3");
        }
        let node = |id: u64, url: &str| {
            value!({"id": id, "client_url": url, "peer_addr": "p", "role": "voter", "state": "follower",
                    "last_log": 1, "applied": 1, "lag": 0})
        };
        let nodes = [node(1, "http://127.0.0.1:1"), node(3, &leader_url)];
        json(
            200,
            value!({"cluster_id": "c", "version": 1, "nodes": nodes, "leader": 3, "term": 1,
                          "failures_tolerated": 1, "changes": []}),
        )
    })
    .await;
    let client = client(&[&follower.url]);
    client.send("r", &hello()).await.unwrap();
    // The URLs are fetched in the background. Until then, writes go through the follower.
    let learnt = async {
        while client.endpoints().len() < 2 {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(5), learnt).await.unwrap();
    client.send("r", &hello()).await.unwrap();
    assert_eq!(leader.received().len(), 1, "the second write went to the leader");
    client.user("alice").await.unwrap_err();
    assert_eq!(follower.received().last().unwrap().method, "GET", "reads do not move");

    drop(leader);
    client.send("r", &hello()).await.unwrap();
    let last = follower.received().pop().unwrap();
    assert_eq!(last.method, "POST", "writes avoid a dead leader");
}

#[tokio::test]
async fn a_root_token_that_only_the_leader_refuses_is_tried_at_another_node() {
    for (token, is_sent) in [("root-token", true), ("qst_session", false)] {
        let leader = FakeNode::start(|_, _| from_node(refused(401, "unauthenticated", "not_applied"), 2, "2")).await;
        let follower = FakeNode::start(|_, _| from_node(sent(), 1, "2")).await;
        let client = client(&[&follower.url, &leader.url]);
        let client = client.with_token(Some(token)).unwrap();
        let (node, leader_id) = (Some(2), Some(Some(2)));
        (client.shared.route()).record_hints(
            1,
            crate::route::Hints {
                node,
                leader: leader_id,
                list_tag: None,
            },
        );
        assert_eq!(client.send("r", &hello()).await.is_ok(), is_sent, "{token}");
        assert_eq!(leader.received().len(), 1, "{token}");
    }
}

#[tokio::test]
async fn requests_match_the_api() {
    let node = FakeNode::start(|request, _| match (request.method.as_str(), request.path.as_str()) {
        ("DELETE", _) => Reply::Whole(204, Vec::new(), String::new()),
        ("GET", path) if path.contains("/messages?") => json(
            200,
            value!({"messages": [], "first_seq": 0, "last_seq": 0, "more_before": false, "more_after": false}),
        ),
        ("GET", _) => json(200, value!({"users": []})),
        (_, path) if path.ends_with("batch") => json(
            201,
            value!({"room": "r", "first_seq": 1, "last_seq": 1, "seqs": [1], "rev": 2}),
        ),
        _ => json(201, user()),
    })
    .await;
    let options = Options {
        token: Some("t".into()),
        ..quick()
    };
    let client = Client::new(&[&node.url], options)
        .unwrap()
        .acting_as(Some("张三"))
        .unwrap();
    client
        .create_user(&NewUser {
            user: "[a]|b".into(),
            ..NewUser::default()
        })
        .await
        .unwrap();
    client.delete_user("[a]|b").await.unwrap();
    client.users(500, Some("c/1")).await.unwrap();
    client
        .history("张三", &PageFrom::Around(5), 7, Level::Local)
        .await
        .unwrap();
    client
        .history("r", &PageFrom::Newest, 50, Level::Linearizable)
        .await
        .unwrap();
    client.update_user("a", &value!({"email": null})).await.unwrap();
    let batch = vec![BatchMessage {
        text: "x".into(),
        ..BatchMessage::default()
    }];
    client.send_batch("r", batch).await.unwrap();

    let received = node.received();
    let lines: Vec<String> = received
        .iter()
        .map(|request| format!("{} {}", request.method, request.path))
        .collect();
    assert_eq!(
        lines,
        [
            "POST /v1/users",
            "DELETE /v1/users/%5Ba%5D%7Cb",
            "GET /v1/users?limit=500&cursor=c%2F1",
            "GET /v1/rooms/%E5%BC%A0%E4%B8%89/messages?around=5&limit=7&level=local",
            "GET /v1/rooms/r/messages?limit=50",
            "PATCH /v1/users/a",
            "POST /v1/rooms/r/messages/batch",
        ]
    );
    assert_eq!(received[0].body, r#"{"user":"[a]|b"}"#);
    assert_eq!(received[5].body, r#"{"email":null}"#);
    assert_eq!(received[6].body, r#"{"messages":[{"text":"x"}]}"#);
    for request in &received {
        assert_eq!(request.headers["x-quorate-user"], "%E5%BC%A0%E4%B8%89");
        assert_eq!(request.headers["authorization"], "Bearer t");
        assert_eq!(request.headers.contains_key("idempotency-key"), request.method != "GET");
    }
}

/// Cluster changes have no idempotency key, so the node evaluates each retry separately.
#[tokio::test]
async fn admin_requests_match_the_api() {
    let node = FakeNode::start(|request, _| match (request.method.as_str(), request.path.as_str()) {
        ("DELETE", _) => Reply::Whole(204, Vec::new(), String::new()),
        (_, "/v1/cluster/nodes") => json(
            202,
            value!({"kind": "replace", "node": 4, "replaces": 1, "step": "catching_up", "detail": "d"}),
        ),
        (_, "/v1/cluster/transfer") => json(200, value!({"leader": 2})),
        (_, "/v1/cluster/snapshot") => from_node(json(202, value!({})), 1, "2"),
        (_, "/v1/cluster/verify") => json(
            200,
            value!({"index": 7, "revision": 5, "agree": false, "nodes": [
                {"id": 1, "hash": "ab", "differs": true}, {"id": 2, "error": "silent", "differs": false}]}),
        ),
        (_, "/v1/cluster") => from_node(json(200, cluster_of(1, "http://elsewhere:1")), 1, "1"),
        other => panic!("{other:?}"),
    })
    .await;
    let client = client(&[&node.url]);
    let new = NewNode {
        id: 4,
        client_url: "http://h:1".into(),
        peer_addr: "h:2".into(),
        replaces: Some(1),
    };
    let change = client.add_node(&new).await.unwrap();
    assert_eq!(
        (change.kind, change.node, change.replaces, change.step),
        (ChangeKind::Replace, 4, Some(1), ChangeStep::CatchingUp)
    );
    client.remove_node(3).await.unwrap();
    assert_eq!(client.transfer(None).await.unwrap(), 2);
    assert_eq!(client.transfer(Some(2)).await.unwrap(), 2);
    assert!(
        matches!(client.snapshot(1).await, Err(Error::Invalid(_))),
        "not learnt yet"
    );
    client.cluster().await.unwrap();
    client.snapshot(1).await.unwrap();
    let verification = client.verify().await.unwrap();
    assert!(!verification.agree && verification.nodes[0].differs);
    assert_eq!(verification.nodes[1].error.as_deref(), Some("silent"));

    let received = node.received();
    let lines: Vec<String> = received
        .iter()
        .map(|request| format!("{} {} {}", request.method, request.path, request.body))
        .collect();
    assert_eq!(
        lines,
        [
            r#"POST /v1/cluster/nodes {"id":4,"client_url":"http://h:1","peer_addr":"h:2","replaces":1}"#,
            "DELETE /v1/cluster/nodes/3 ",
            "POST /v1/cluster/transfer {}",
            r#"POST /v1/cluster/transfer {"to":2}"#,
            "GET /v1/cluster ",
            "POST /v1/cluster/snapshot ",
            "GET /v1/cluster/verify ",
        ]
    );
    for request in &received {
        assert!(!request.headers.contains_key("idempotency-key"), "{}", request.path);
    }
}

#[tokio::test]
async fn a_removal_whose_answer_was_lost_is_done_when_the_node_is_gone() {
    for (uncertain, done) in [(true, true), (false, false)] {
        let node = FakeNode::start(move |_, n| match n {
            0 if uncertain => refused(504, "commit_unknown", "unknown"),
            _ => refused(404, "not_found", "not_applied"),
        })
        .await;
        let removed = client(&[&node.url]).remove_node(3).await;
        assert_eq!(removed.is_ok(), done, "{removed:?}");
    }
    // A retry of a write with an idempotency key gets the first attempt's result, so a 404 is a real refusal.
    let node = FakeNode::start(|_, n| match n {
        0 => refused(504, "commit_unknown", "unknown"),
        _ => refused(404, "not_found", "not_applied"),
    })
    .await;
    let error = client(&[&node.url]).delete_user("a").await.unwrap_err();
    assert_eq!(error.code(), Some("not_found"));
}

#[tokio::test]
async fn a_change_without_a_key_is_not_settled_by_a_refused_repetition() {
    let node = FakeNode::start(|_, n| match n {
        0 => Reply::Close,
        _ => refused(409, "conflict", "not_applied"),
    })
    .await;
    let error = client(&[&node.url]).transfer(None).await.unwrap_err();
    assert!(matches!(error, Error::OutcomeUnknown { key: None, .. }), "{error:?}");
    assert!(error.to_string().ends_with("(safe to repeat)"), "{error}");
    let error = client(&[&node.url]).transfer(None).await.unwrap_err();
    assert_eq!(error.code(), Some("conflict"), "refusing a first attempt is final");
}

#[tokio::test]
async fn an_error_response_is_preferred_to_connection_errors() {
    let quickly = Options {
        deadline: Duration::from_millis(300),
        ..quick()
    };
    let node = FakeNode::start(|_, _| refused(503, "no_leader", "not_applied")).await;
    let dead = [dead_url().await, dead_url().await];
    for urls in [
        [node.url.as_str(), &dead[0], &dead[1]],
        [&dead[0], &node.url, &dead[1]],
        [&dead[0], &dead[1], &node.url],
    ] {
        let client = || Client::new(&urls, quickly.clone()).unwrap();
        for error in [
            client().user("alice").await.unwrap_err(),
            client().send("r", &hello()).await.unwrap_err(),
        ] {
            let Error::Unavailable { detail, problem } = &error else {
                panic!("{error:?}");
            };
            assert_eq!(problem.as_ref().unwrap().code, "no_leader");
            assert!(detail.contains("why (503 no_leader)"), "{detail}");
        }
    }
    // An attempt cut short by the deadline does not replace the node's earlier error.
    let slow = FakeNode::start(|_, n| match n {
        0 => refused(503, "no_leader", "not_applied"),
        _ => Reply::Silence,
    })
    .await;
    let client = Client::new(&[&slow.url], quickly.clone()).unwrap();
    let error = client.user("alice").await.unwrap_err();
    assert!(error.to_string().contains("no_leader"), "{error}");
    // If the node then dies, the connection error replaces its earlier error.
    let dying = FakeNode::start(|_, n| match n {
        0 => refused(503, "no_leader", "not_applied"),
        _ => Reply::Close,
    })
    .await;
    let client = Client::new(&[&dying.url], quickly).unwrap();
    let error = client.user("alice").await.unwrap_err();
    assert!(
        matches!(&error, Error::Unavailable { problem: None, detail } if detail.contains("connection failed")),
        "{error:?}"
    );
}

#[tokio::test]
async fn a_malformed_response_gives_bad_response() {
    let node = FakeNode::start(|_, _| Reply::Whole(200, Vec::new(), "<html>".into())).await;
    let client = client(&[&node.url]);
    let read = client.user("alice").await.unwrap_err();
    assert!(matches!(read, Error::BadResponse { write: false, .. }), "{read:?}");
    assert!(
        client.send("r", &hello()).await.unwrap_err().outcome_unknown(),
        "it may have been applied"
    );
    let moved = FakeNode::start(|_, _| Reply::Whole(307, vec![("Location", "http://x".into())], String::new())).await;
    let error = self::client(&[&moved.url]).user("alice").await.unwrap_err();
    assert!(matches!(error, Error::BadResponse { .. }), "{error:?}");
}

#[tokio::test]
async fn a_maintenance_page_is_no_success_and_another_node_is_tried() {
    let page = || Reply::Whole(200, vec![("Content-Type", "text/html".into())], "<html>".into());
    let replies: [fn() -> Reply; 3] = [
        page,
        || Reply::Whole(200, Vec::new(), "OK".into()),
        || json(200, value!({"status": "maintenance"})),
    ];
    for reply in replies {
        let proxy = FakeNode::start(move |_, _| reply()).await;
        let error = client(&[&proxy.url]).redact("r", 7).await.unwrap_err();
        assert!(matches!(error, Error::BadResponse { write: true, .. }), "{error:?}");

        let node = FakeNode::start(|_, _| Reply::Whole(204, Vec::new(), String::new())).await;
        client(&[&proxy.url, &node.url]).redact("r", 7).await.unwrap();
        // A slow answer also causes health checks, which have no key.
        let last_key = |at: &FakeNode| key(at.received().iter().rfind(|it| it.method == "DELETE").unwrap());
        assert_eq!(last_key(&node), last_key(&proxy));
    }
    let proxy = FakeNode::start(move |_, _| page()).await;
    let hurried = client(&[&proxy.url]).with_deadline(Instant::now() + Duration::from_millis(200));
    let error = hurried.feed(None).unwrap().next().await.unwrap_err();
    assert!(matches!(error, Error::Unavailable { .. }), "{error:?}");
}

#[tokio::test]
async fn edits_and_redactions_are_repeated_under_their_key() {
    let message = value!({"room": "r", "seq": 7, "rev": 9, "sender": "alice", "kind": "text", "text": "b",
                          "sent_at": "2026-01-01T00:00:00.000Z", "edited_at": "2026-01-01T00:00:01.000Z"});
    let node = FakeNode::start(move |request, n| match (n % 2, request.method.as_str()) {
        (0, _) => Reply::Close,
        (_, "PATCH") => json(200, message.clone()),
        _ => Reply::Whole(204, Vec::new(), String::new()),
    })
    .await;
    let client = client(&[&node.url]);
    assert_eq!(client.edit("r", 7, "b").await.unwrap().text.as_deref(), Some("b"));
    client.redact("r", 7).await.unwrap();
    let received = node.received();
    let asked: Vec<_> = received
        .iter()
        .map(|it| (it.method.as_str(), it.path.as_str(), it.body.as_str()))
        .collect();
    let path = "/v1/rooms/r/messages/7";
    let (edit, redact) = (("PATCH", path, r#"{"text":"b"}"#), ("DELETE", path, ""));
    assert_eq!(asked, [edit, edit, redact, redact]);
    let key = |n: usize| &received[n].headers["idempotency-key"];
    assert!(key(0) == key(1) && key(2) == key(3) && key(0) != key(2));
}

#[tokio::test]
async fn readiness_is_asked_of_each_node_once() {
    let ready = FakeNode::start(|_, _| Reply::Whole(200, Vec::new(), "ready".into())).await;
    let starting = FakeNode::start(|_, _| refused(503, "not_ready", "not_applied")).await;
    let answers = client(&[&ready.url, &starting.url, &dead_url().await]).readyz().await;
    let states: Vec<bool> = answers.iter().map(|answer| answer.ready.is_ok()).collect();
    assert_eq!(states, [true, false, false]);
    assert_eq!(starting.received().len(), 1);
}

fn cluster_of(id: u64, url: &str) -> serde_json::Value {
    let node = value!({"id": id, "client_url": url, "peer_addr": "p", "role": "voter", "state": "leader",
                       "last_log": 1, "applied": 1, "lag": 0});
    value!({"cluster_id": "c", "version": 1, "nodes": [node], "leader": id, "term": 1, "failures_tolerated": 0,
            "changes": []})
}

fn user() -> serde_json::Value {
    value!({"user": "alice", "id": 7, "display_name": "Alice", "created_at": "2026-01-01T00:00:00.000Z", "rev": 1})
}

#[tokio::test]
async fn signing_in_and_out_take_no_key() {
    let node = FakeNode::start(|request, _| match request.method.as_str() {
        "POST" => json(
            201,
            value!({"token": "qst_1", "expires_at": "2026-01-01T00:00:00.000Z", "user": "ann"}),
        ),
        _ => Reply::Whole(204, Vec::new(), String::new()),
    })
    .await;
    let client = client(&[&node.url]);
    let session = NewSession {
        user: "ann".to_owned(),
        password: "secret".to_owned(),
        device: None,
    };
    assert!(!format!("{session:?}").contains("secret"));
    let signed_in = client.sign_in(&session).await.unwrap();
    assert_eq!((signed_in.token.as_str(), signed_in.user.as_str()), ("qst_1", "ann"));
    assert!(!format!("{signed_in:?}").contains("qst_1"));
    client
        .with_token(Some(&signed_in.token))
        .unwrap()
        .sign_out()
        .await
        .unwrap();

    let received = node.received();
    assert_eq!(received[0].body, r#"{"user":"ann","password":"secret"}"#);
    assert_eq!(received[0].path, "/v1/sessions");
    assert_eq!(
        (received[1].method.as_str(), received[1].path.as_str()),
        ("DELETE", "/v1/sessions/current")
    );
    assert_eq!(received[1].headers["authorization"], "Bearer qst_1");
    assert!(
        received
            .iter()
            .all(|request| !request.headers.contains_key("idempotency-key"))
    );
}

/// If the first sign-out was applied, the token is invalid and the retry gets 401.
#[tokio::test]
async fn a_sign_out_whose_answer_was_lost_is_settled_by_the_401_after_it() {
    for lost in [true, false] {
        let node = FakeNode::start(move |_, n| match n {
            0 if lost => Reply::Close,
            _ => refused(401, "unauthenticated", "not_applied"),
        })
        .await;
        let ended = client(&[&node.url]).sign_out().await;
        assert_eq!(ended.is_ok(), lost, "{ended:?}");
    }
    // For other writes, a 401 on a retry does not mean success.
    let node = FakeNode::start(|_, n| match n {
        0 => Reply::Close,
        _ => refused(401, "unauthenticated", "not_applied"),
    })
    .await;
    assert!(client(&[&node.url]).remove_node(3).await.is_err());
}
