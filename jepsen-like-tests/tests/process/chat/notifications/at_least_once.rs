//! A device that asks for its notifications at least once gets all of them, although leaders are killed while they send.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hyper::Response;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use super::{listen, run};
use crate::WAIT_LIMIT;

const KILLS: u64 = 5;
const PER_LEADER: u64 = 100;
/// The time that an election, the delay of notifications and a hundred requests may take.
const LIMIT: Duration = Duration::from_secs(60);

#[derive(Default)]
struct Phone {
    /// The ids under which each seq was accepted.
    accepted: BTreeMap<u64, BTreeSet<String>>,
    /// The phone neither accepts nor answers the notifications from this seq on.
    hangs_from: u64,
    is_hanging: bool,
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn five_hundred_notifications_arrive_through_five_killed_leaders() {
        let phone = Arc::new(Mutex::new(Phone::default()));
        let shared = Arc::clone(&phone);
        let url = listen(move |request| {
            let notification: Value = serde_json::from_slice(request.body()).unwrap();
            let (seq, id) = (notification["seq"].as_u64().unwrap(), notification["id"].to_string());
            let mut phone = shared.lock().unwrap();
            if seq >= phone.hangs_from {
                phone.is_hanging = true;
                return None;
            }
            phone.accepted.entry(seq).or_default().insert(id);
            Some(Response::new(String::new()))
        })
        .await;
        let args = ["--outgoing-allow", "127.0.0.1"];
        let cluster = Cluster::options().serve_args(&args).start().await.unwrap();
        run(&cluster, &["room", "create", "tea"]).await;
        run(&cluster, &["user", "create", "ann"]).await;
        run(&cluster, &["room", "join", "tea", "--as", "ann"]).await;
        run(
            &cluster,
            &[
                "notify",
                "add",
                "phone",
                "--url",
                &url,
                "--at-least-once",
                "--as",
                "ann",
            ],
        )
        .await;
        assert!(
            run(&cluster, &["notify", "list", "--as", "ann"])
                .await
                .contains("at least once")
        );

        for round in 0..KILLS {
            // Each leader dies in the middle of a request, with further notifications claimed and waiting.
            let hang_from = |seq| {
                let mut phone = phone.lock().unwrap();
                (phone.hangs_from, phone.is_hanging) = (seq, false);
            };
            hang_from(round * PER_LEADER + 10 + 15 * round);
            let messages = vec![json!({ "text": "tea?", "mentions": ["ann"] }); PER_LEADER as usize];
            let send = Call::post("/v1/rooms/tea/messages/batch", &json!({ "messages": messages }));
            let send = send.key(&format!("round-{round}"));
            let sent = async || cluster.expect(cluster.leader().await?, send.clone(), 201).await;
            eventually("the batch is sent", WAIT_LIMIT, sent).await.unwrap();
            let hangs = async || phone.lock().unwrap().is_hanging.then_some(()).ok_or("no request hangs");
            eventually("the leader is sending", LIMIT, hangs).await.unwrap();
            let leader = cluster.leader().await.unwrap();
            cluster.kill(leader).await.unwrap();
            hang_from(u64::MAX);
            cluster.leader_after(leader).await.unwrap();
            cluster.restart(leader).unwrap();
            cluster.wait_all_ready().await.unwrap();
        }

        let all = async || {
            let phone = phone.lock().unwrap();
            let missing = (1..=KILLS * PER_LEADER).filter(|seq| !phone.accepted.contains_key(seq));
            match missing.collect::<Vec<_>>() {
                missing if missing.is_empty() => Ok(phone.accepted.clone()),
                missing => Err(format!("missing: {missing:?}")),
            }
        };
        let accepted = eventually("all notifications arrive", LIMIT, all).await.unwrap();
        assert!(
            accepted.values().all(|ids| ids.len() == 1),
            "a repetition has another id"
        );
        assert_eq!(accepted.values().flatten().collect::<BTreeSet<_>>().len(), 500);
        cluster.verify().await.unwrap();
    }
}
