//! The leader dies while a hook's receiver is failing. The next leader delivers the rest, in order and with the same
//! ids.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use hyper::body::Bytes;
use hyper::{Request, StatusCode};
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::receiver::Receiver;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;

const ROOMS: [&str; 3] = ["tea", "coffee", "water"];
const HOOK: &str = "/v1/hooks/crm";

#[derive(Default)]
struct ReceiverState {
    is_failing: bool,
    /// Each request, and whether it was accepted.
    requests: Vec<(Request<Bytes>, bool)>,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_leader_takes_a_hook_over() {
    let cluster = Cluster::options().receiver(true).start().await.unwrap();
    let state = Arc::new(Mutex::new(ReceiverState::default()));
    let shared = state.clone();
    let answer = move |request| {
        let ReceiverState { is_failing, requests } = &mut *shared.lock().unwrap();
        requests.push((request, !*is_failing));
        if *is_failing {
            StatusCode::SERVICE_UNAVAILABLE
        } else {
            StatusCode::OK
        }
    };
    let receiver = Receiver::start(cluster.receiver_address(), answer).await.unwrap();
    for room in ROOMS {
        cluster.create_room(1, room).await.unwrap();
    }
    let hook = Call::put(HOOK, &json!({ "url": receiver.url(), "events": ["message"] }));
    let hook = cluster.expect(1, hook, 200).await.unwrap().json().unwrap();
    let old = cluster.leader().await.unwrap();
    let follower = cluster.others(old)[0];

    send(&cluster, follower, 2).await;
    wait_for(&state, 2, true).await;
    wait_idle(&cluster, follower).await;
    state.lock().unwrap().is_failing = true;
    send(&cluster, follower, 3).await;
    wait_for(&state, 3, false).await;
    cluster.kill(old).await.unwrap();
    let killed = Instant::now();
    state.lock().unwrap().is_failing = false;
    // The new leader must resume delivery without a new write.
    wait_for(&state, 5, true).await;
    println!("taken over and delivered after {:.0?}", killed.elapsed());
    send(&cluster, follower, 1).await;
    wait_for(&state, 6, true).await;
    wait_idle(&cluster, follower).await;

    let mut accepted: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    let mut ids = BTreeMap::new();
    for (request, is_accepted) in &state.lock().unwrap().requests {
        let (id, (room, seq)) = (signed_id(request, hook["secret"].as_str().unwrap()), message(request));
        assert_eq!(*ids.entry((room.clone(), seq)).or_insert(id.clone()), id);
        if *is_accepted {
            accepted.entry(room).or_default().push(seq);
        }
    }
    for room in ROOMS {
        // Allow duplicates, because the receiver may have accepted the old leader's last request after that leader
        // died.
        let mut seqs = accepted[room].clone();
        seqs.dedup();
        assert_eq!(seqs, [1, 2, 3, 4, 5, 6], "{room}");
    }
}

/// Sends `count` messages to each room.
async fn send(cluster: &Cluster, node: u64, count: usize) {
    for room in ROOMS.repeat(count) {
        let call = Call::post(messages(room), &json!({ "text": "hello" }));
        cluster.expect(node, call, 201).await.unwrap();
    }
}

/// Waits until the receiver has accepted this seq of every room, or has refused it if `is_accepted` is false.
async fn wait_for(state: &Mutex<ReceiverState>, seq: u64, is_accepted: bool) {
    let came = async || {
        let state = state.lock().unwrap();
        let alike = state.requests.iter().filter(|(_, accepted)| *accepted == is_accepted);
        let seen: Vec<(String, u64)> = alike.map(|(request, _)| message(request)).collect();
        match ROOMS.iter().all(|room| seen.contains(&((*room).to_owned(), seq))) {
            true => Ok(()),
            false => Err(format!("no {seq} in {seen:?}")),
        }
    };
    eventually("the receiver gets the requests", WAIT_LIMIT, came)
        .await
        .unwrap();
}

/// Waits until the store has recorded all deliveries as done.
async fn wait_idle(cluster: &Cluster, node: u64) {
    let is_idle = async || {
        let hook = cluster.expect(node, Call::get(HOOK), 200).await?.json()?;
        anyhow::ensure!(hook["pending"] == 0 && hook["dead"] == 0, "{hook}");
        Ok(())
    };
    eventually("nothing is pending", WAIT_LIMIT, is_idle).await.unwrap();
}

fn message(request: &Request<Bytes>) -> (String, u64) {
    let change: Value = serde_json::from_slice(request.body()).unwrap();
    (
        change["room"].as_str().unwrap().to_owned(),
        change["data"]["seq"].as_u64().unwrap(),
    )
}

/// Verifies the request's signature as the Standard Webhooks specification defines it, and returns the `webhook-id`.
fn signed_id(request: &Request<Bytes>, secret: &str) -> String {
    let header = |name: &str| request.headers()[name].to_str().unwrap();
    let key = BASE64.decode(secret.strip_prefix("whsec_").unwrap()).unwrap();
    let (id, timestamp) = (header("webhook-id"), header("webhook-timestamp"));
    let signed = [format!("{id}.{timestamp}.").as_bytes(), request.body()].concat();
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), &signed);
    assert_eq!(header("webhook-signature"), format!("v1,{}", BASE64.encode(signature)));
    id.to_owned()
}
