//! What a node does with the answers of push services, and that all its requests go through the operator's proxy.

use std::sync::{Arc, Mutex};

use hyper::Response;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;

use super::browser::Browser;
use super::{listen, run};
use crate::WAIT_LIMIT;

/// Starts one node on which ann is a member of the room `tea`.
async fn start(args: &[&str]) -> Cluster {
    let args = [args, &["--outgoing-allow", "127.0.0.1"]].concat();
    let cluster = Cluster::options().nodes(1).serve_args(&args).start().await.unwrap();
    run(&cluster, &["room", "create", "tea"]).await;
    run(&cluster, &["user", "create", "ann"]).await;
    run(&cluster, &["room", "join", "tea", "--as", "ann"]).await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refusal_is_logged_once_and_a_throttled_mention_is_sent_again() {
    let urgencies = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&urgencies);
    let origin = listen(move |request| {
        let mut seen = seen.lock().unwrap();
        let (status, body) = match request.uri().path() {
            "/refusing-secret" => (403, r#"{"reason":"BadJwtToken"}"#),
            _ => {
                seen.push(request.headers()["urgency"].clone());
                (if seen.len() == 1 { 406 } else { 201 }, "")
            }
        };
        Response::builder().status(status).body(body.to_owned()).ok()
    })
    .await;
    let cluster = start(&["--push-contact", "mailto:ops@chat.internal"]).await;
    let mut subscription = Browser::subscribe("").await.subscription();
    for name in ["refusing", "throttling"] {
        subscription["endpoint"] = format!("{origin}/{name}-secret").into();
        let call = Call::put(
            format!("/v1/me/devices/{name}/push"),
            &json!({ "web_push": subscription }),
        );
        cluster.expect(1, call.as_user("ann"), 204).await.unwrap();
    }
    let send = Call::post("/v1/rooms/tea/messages", &json!({ "text": "a", "mentions": ["ann"] }));
    for _ in 0..3 {
        cluster.expect(1, send.clone(), 201).await.unwrap();
    }
    for outcome in ["refused", "sent"] {
        let sample = format!("quorate_notifications_total{{outcome=\"{outcome}\"}}");
        let is_three = async || match cluster.metric(1, &sample).await {
            Ok(3.0) => Ok(()),
            other => Err(format!("{other:?}")),
        };
        eventually(&sample, WAIT_LIMIT, is_three).await.unwrap();
    }
    assert_eq!(*urgencies.lock().unwrap(), ["high"; 4]);
    cluster.terminate(1, WAIT_LIMIT).await.unwrap();
    let log = cluster.node(1).process().log_since(0);
    assert_eq!(log.matches("403 BadJwtToken").count(), 1, "{log}");
    assert!(
        log.contains("chat.internal has no public domain") && !log.contains("-secret"),
        "{log}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notifications_hooks_and_checks_go_through_the_proxy() {
    let receiver = listen(|request| panic!("{} did not go through the proxy", request.uri())).await;
    let asked = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&asked);
    let proxy = listen(move |request| {
        assert_eq!(request.headers()["proxy-authorization"], "Basic b3BzOmh1bnRlcjI=");
        seen.lock().unwrap().push(request.uri().to_string());
        Some(Response::new(r#"{"action":"allow"}"#.to_owned()))
    })
    .await;
    let cluster = start(&["--outgoing-proxy", &proxy.replace("//", "//ops:hunter2@")]).await;
    let urls = ["check", "hook", "phone"].map(|path| format!("{receiver}/{path}"));
    run(&cluster, &["user", "create", "bob"]).await;
    run(&cluster, &["room", "join", "tea", "--as", "bob"]).await;
    run(
        &cluster,
        &["check", "put", "c", "--url", &urls[0], "--on-failure", "allow"],
    )
    .await;
    cluster
        .expect(1, Call::put("/v1/hooks/h", &json!({ "url": urls[1] })), 200)
        .await
        .unwrap();
    run(&cluster, &["notify", "add", "phone", "--url", &urls[2], "--as", "ann"]).await;
    let send = Call::post("/v1/rooms/tea/messages", &json!({ "text": "a", "mentions": ["ann"] }));
    cluster.expect(1, send.as_user("bob"), 201).await.unwrap();
    let all = async || match asked.lock().unwrap().clone() {
        asked if urls.iter().all(|url| asked.contains(url)) => Ok(()),
        asked => Err(format!("{asked:?}")),
    };
    eventually("the proxy gets all three", WAIT_LIMIT, all).await.unwrap();
    assert!(!cluster.node(1).process().log_since(0).contains("hunter2"));
}
