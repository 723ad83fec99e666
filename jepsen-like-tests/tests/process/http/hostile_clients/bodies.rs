//! Eight clients send the leader maximum-size bodies of the JSON that is most expensive to parse. A normal client is
//! served throughout, no election happens, and the leader's memory rises by at most 512 MiB.

use std::time::{Duration, Instant};

use futures::future::join_all;
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::is_long_run;
use reqwest::Method;
use serde_json::json;

use super::{PAUSE, status_bytes};

const BODY_BYTES: usize = (4 << 20) - 1000;
const RISE_BYTES_MAX: u64 = 512 << 20;
/// The longest time-out that a request may set, so that no request times out on a slow machine.
const TIMEOUT: Duration = Duration::from_secs(60);

fn repeated(element: &str, bytes: usize) -> String {
    format!("[{}]", vec![element; bytes / (element.len() + 1)].join(","))
}

/// Returns the most expensive calls, each with the status that it gets unless the node is overloaded.
fn worst_calls() -> Vec<(Call, u16)> {
    let tiny = |bytes| format!(r#"{{"a":{}}}"#, repeated(r#"{"":0}"#, bytes));
    let (huge, list) = (tiny(BODY_BYTES), repeated(r#""""#, BODY_BYTES));
    let message = format!(r#"{{"text":"","attributes":{}}}"#, tiny(65_000));
    let batch = format!(r#"{{"messages":{}}}"#, repeated(&message, BODY_BYTES));
    let step = format!(r#"{{"method":"PUT","path":"/v1/records/a/b","body":{{"value":{huge}}}}}"#);
    let call = |method, path: &str, body: String| {
        let call = Call::new(method, path).raw("application/json", body.into_bytes());
        call.timeout(TIMEOUT)
    };
    let user = call(
        Method::POST,
        "/v1/users",
        format!(r#"{{"user":"u","attributes":{huge}}}"#),
    );
    let room = format!(r#"{{"room":"r","kind":"group","members":{list}}}"#);
    vec![
        (call(Method::POST, "/v1/rooms/flood/messages/batch", batch), 201),
        (user.clone().as_user("nobody"), 401),
        (user, 413),
        (call(Method::POST, "/v1/rooms", room), 413),
        (call(Method::POST, "/v1/txn", format!(r#"{{"then":[{step}]}}"#)), 413),
        (
            call(
                Method::PUT,
                "/v1/me/devices/d/push",
                format!(r#"{{"web_push":{huge}}}"#),
            ),
            400,
        ),
        (
            call(Method::POST, "/v1/consumers/g/ack", format!(r#"{{"ids":{list}}}"#)),
            400,
        ),
        (Call::get("/v1/rooms/flood/messages?limit=500").timeout(TIMEOUT), 200),
    ]
}

/// The long run lasts a minute and uses the default election time-outs. The quick run sends each body once and uses
/// longer time-outs, to tolerate a busy machine.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_worst_bodies_cost_no_election_and_little_memory() {
    let long_timeouts = ["--election-timeout-min-ms", "3000", "--election-timeout-max-ms", "4000"];
    let (flags, duration) = match is_long_run() {
        true => (&[][..], Duration::from_secs(60)),
        false => (&long_timeouts[..], Duration::ZERO),
    };
    let calls = worst_calls();
    // The default follows the machine's memory, and can alone exceed the bound.
    let cache = ["--block-cache-bytes", "50331648"];
    let cluster = Cluster::options()
        .serve_args(flags)
        .serve_args(&cache)
        .start()
        .await
        .unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    cluster.create_room(1, "flood").await.unwrap();
    let leader = cluster.leader().await.unwrap();
    let send = async || {
        let call = Call::post(messages("hall"), &json!({"text": "still here"})).timeout(TIMEOUT);
        let answer = cluster.expect(leader, call, 201).await.unwrap();
        answer.header("X-Quorate-Term").unwrap().to_owned()
    };
    let (term, before) = (send().await, status_bytes(&cluster, leader, "VmRSS:"));

    let end = Instant::now() + duration;
    let hostile = calls.iter().map(async |(call, status)| {
        loop {
            let answer = cluster.send(leader, call.clone()).await.unwrap();
            assert!([*status, 429].contains(&answer.status), "{}: {answer}", call.path);
            if Instant::now() >= end {
                return;
            }
        }
    });
    let normal = async {
        loop {
            assert_eq!(send().await, term);
            let page = Call::get(format!("{}?limit=10", messages("hall"))).timeout(TIMEOUT);
            cluster.expect(leader, page, 200).await.unwrap();
            tokio::time::sleep(PAUSE).await;
        }
    };
    tokio::select! {
        _ = join_all(hostile) => {}
        () = normal => unreachable!("the normal client never stops"),
    }
    assert_eq!(send().await, term);
    let rise = status_bytes(&cluster, leader, "VmHWM:").saturating_sub(before);
    println!("the leader's memory rose by {} MiB", rise >> 20);
    assert!(rise <= RISE_BYTES_MAX, "{rise} bytes");
}
