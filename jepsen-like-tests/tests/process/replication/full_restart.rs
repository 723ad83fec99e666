//! All nodes are killed at once, as in a power failure. Every acknowledged write must survive.

use std::sync::Arc;
use std::time::Duration;

use quorate_torture::chat::{Chat, messages, page_of};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_killed_under_load_lose_nothing_acknowledged() {
    let cluster = Arc::new(Cluster::options().start().await.unwrap());
    let chat = Chat::begin(cluster.clone(), &["harbour", "hall"]).await.unwrap();
    let load = Load::start(&chat, &cluster.ids(), 8, 2);
    for _ in 0..2 {
        chat.wait_acknowledged(200, WAIT_LIMIT).await.unwrap();
        chat.history.fault("kill-all", None);
        cluster.kill_together(&cluster.ids()).await.unwrap();
        cluster.start_all().unwrap();
        cluster.wait_all_ready().await.unwrap();
        chat.history.fault("restarted", None);
    }
    chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();
    load.stop().await.unwrap();
    let verdict = chat.drain_and_check().await.unwrap();
    assert!(
        verdict.acknowledged >= 500 && verdict.reads >= 20,
        "too little happened: {verdict}"
    );
}

mod long {
    use super::*;

    /// A killed node loses the part of its state that was not on disk yet. It replays that part from the log once a leader
    /// has told it the commit index. Until then it must not serve reads.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_killed_node_never_shows_less_than_it_has_shown() {
        const SENDS: u64 = 40;
        let cluster = Cluster::options().start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        let local = || Call::get(format!("{}?level=local", messages("hall"))).timeout(Duration::from_millis(200));
        for round in 1..=3 {
            let mut position = String::new();
            for _ in 0..SENDS {
                let call = Call::post(messages("hall"), &json!({ "text": "x" }));
                position = cluster.expect(3, call, 201).await.unwrap().position().unwrap();
            }
            let all = local().min_position(&position).timeout(WAIT_LIMIT);
            let shown = cluster.expect(3, all, 200).await.unwrap();
            assert_eq!(page_of(&shown).unwrap().1, round * SENDS);
            cluster.kill_together(&cluster.ids()).await.unwrap();

            cluster.restart(3).unwrap();
            let alone = eventually("the node answers", WAIT_LIMIT, async || {
                cluster.send(3, local()).await.map_err(|error| error.to_string())
            });
            let alone = alone.await.unwrap();
            match alone.status {
                200 => assert_eq!(page_of(&alone).unwrap().1, round * SENDS, "{alone}"),
                _ => assert_eq!(alone.code(), "not_ready", "{alone}"),
            }
            cluster.restart(1).unwrap();
            cluster.restart(2).unwrap();
            cluster.wait_all_ready().await.unwrap();
            let shown = cluster.expect(3, local(), 200).await.unwrap();
            assert_eq!(page_of(&shown).unwrap().1, round * SENDS);
        }
    }

    /// A sender that does not know whether its message was stored retries after the restart.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_repeated_send_after_a_full_restart_is_the_same_message() {
        let cluster = Cluster::options().start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        let by_client_id = Call::post(messages("hall"), &json!({ "text": "once", "client_id": "c-1" }));
        let by_key = Call::post(messages("hall"), &json!({ "text": "only once" })).key("k-1");
        for (call, seq) in [(&by_client_id, 1), (&by_key, 2)] {
            let sent = cluster.expect(2, call.clone(), 201).await.unwrap();
            assert_eq!(sent.json().unwrap()["seq"], seq);
            assert_eq!(sent.header("Idempotency-Replayed"), None);
        }

        cluster.kill_together(&cluster.ids()).await.unwrap();
        cluster.start_all().unwrap();
        cluster.wait_all_ready().await.unwrap();

        for (call, seq) in [(&by_client_id, 1), (&by_key, 2)] {
            let again = cluster.expect(3, call.clone(), 201).await.unwrap();
            assert_eq!(again.json().unwrap()["seq"], seq);
            assert_eq!(again.header("Idempotency-Replayed"), Some("true"));
        }
        let other = Call::post(messages("hall"), &json!({ "text": "twice", "client_id": "c-1" }));
        cluster.expect(1, other, 422).await.unwrap();
        let page = cluster.expect(1, Call::get(messages("hall")), 200).await.unwrap();
        let (page, last_seq) = page_of(&page).unwrap();
        assert_eq!((page.len(), last_seq), (2, 2));
    }
}
