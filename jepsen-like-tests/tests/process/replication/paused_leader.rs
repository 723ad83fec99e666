//! A leader is paused for longer than an election takes, and resumes believing that it still leads.

use std::sync::Arc;

use quorate_torture::chat::{Chat, SendOutcome};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;

use crate::WAIT_LIMIT;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_leader_steps_down_when_it_wakes_up() {
    let cluster = Arc::new(Cluster::options().start().await.unwrap());
    let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
    let old = cluster.leader().await.unwrap();
    let others = cluster.others(old);
    let load = Load::start(&chat, &others, 4, 2);
    // These clients have requests in flight when the old leader is paused and when it resumes.
    let load_on_old = Load::start(&chat, &[old], 4, 2);
    chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();

    let term_before = term(&cluster, old).await;
    chat.history.fault("pause", Some(old));
    cluster.pause(old).unwrap();
    // Requests that arrive during the pause are the first that the old leader handles when it resumes.
    let asleep = tokio::spawn({
        let chat = chat.clone();
        async move {
            let process = chat.history.new_client();
            chat.send(process, old, "hall", WAIT_LIMIT).await
        }
    });
    let asked = tokio::spawn({
        let chat = chat.clone();
        async move {
            let process = chat.history.new_client();
            chat.read(process, old, "hall", WAIT_LIMIT).await
        }
    });
    cluster.leader_after(old).await.unwrap();
    chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();

    chat.history.fault("resume", Some(old));
    cluster.resume(old).unwrap();
    // The old leader must serve reads again soon. The checker verifies its responses at the end.
    let process = chat.history.new_client();
    eventually("the old leader answers a linearizable read", WAIT_LIMIT, async || {
        let read = chat
            .read(process, old, "hall", WAIT_LIMIT)
            .await
            .map_err(|error| error.to_string())?;
        if read.status == 200 {
            Ok(())
        } else {
            Err(read.to_string())
        }
    })
    .await
    .unwrap();
    let sent = asleep.await.unwrap();
    assert!(
        !matches!(sent, SendOutcome::NotSent(_)),
        "its socket was open all the time: {sent:?}"
    );
    asked.await.unwrap().unwrap();
    assert!(
        term(&cluster, old).await > term_before,
        "the old leader has stepped down from its old term"
    );
    chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();
    load.stop().await.unwrap();
    load_on_old.stop().await.unwrap();
    let verdict = chat.drain_and_check().await.unwrap();
    assert!(
        verdict.acknowledged >= 300 && verdict.reads >= 50,
        "too little happened: {verdict}"
    );
}

/// Returns the node's current term.
async fn term(cluster: &Cluster, id: u64) -> u64 {
    let answer = cluster.expect(id, Call::get("/livez"), 200).await.unwrap();
    answer.header("X-Quorate-Term").unwrap().parse().unwrap()
}
