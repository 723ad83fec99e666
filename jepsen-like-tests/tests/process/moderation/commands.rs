//! An admin uses the commands of moderation. Suspensions end and erasures finish even if the leader is killed.

use std::time::Duration;

use hyper::{Method, StatusCode};
use jiff::Timestamp;
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::receiver::Receiver;
use quorate_torture::uploads::{download, upload};
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use super::{add_user, ask, items, run, say, start, text};
use crate::WAIT_LIMIT;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_commands_of_moderation_take_effect_on_every_node() {
    let cluster = start().await;
    check_messages(&cluster).await;
    restrict_a_room(&cluster).await;
    dismiss_a_report(&cluster).await;
    export_and_delete_a_file(&cluster).await;
    undo_deletions(&cluster).await;
    suspend(&cluster).await;
}

async fn undelete_the_room_of_an_erased_user(cluster: &Cluster) {
    let policy = |is_strict: bool| Call::new(Method::PATCH, "/v1/policy").json(&json!({"strict_deletion": is_strict}));
    add_user(cluster, "eve").await;
    let create = Call::post(
        "/v1/rooms",
        &json!({"room": "attic", "kind": "group", "members": ["ben"]}),
    );
    let attic = ask(cluster, 1, create.as_user("eve"), 201).await;
    let taken = format!("room-{}", attic["id"]);
    run(cluster, &format!("room create {taken} --kind group")).await;
    run(cluster, "room delete attic").await;
    ask(cluster, 1, policy(true), 200).await;
    ask(cluster, 1, Call::new(Method::DELETE, "/v1/users/eve?erase=true"), 202).await;
    assert!(
        run(cluster, "room undelete attic")
            .await
            .contains(&format!("{taken}-2"))
    );
    ask(cluster, 1, policy(false), 200).await;
}

async fn undo_deletions(cluster: &Cluster) {
    add_user(cluster, "ben").await;
    run(cluster, "room create plans --kind group --member ben").await;
    ask(cluster, 1, say("plans", "picnic"), 201).await;
    // This read fills the node's cache, whose messages name the room.
    ask(cluster, 2, Call::get(messages("plans")), 200).await;
    run(cluster, "room delete plans").await;
    run(cluster, "user delete ben").await;
    assert!(!run(cluster, "search picnic").await.contains("plans"));
    assert!(run(cluster, "undo list").await.contains("plans"));

    run(cluster, "room undelete plans --name ideas").await;
    run(cluster, "user undelete ben").await;
    assert_eq!(
        ask(cluster, 2, Call::get(messages("ideas")), 200).await["messages"][0]["room"],
        "ideas"
    );
    assert!(run(cluster, "room members ideas").await.contains("ben"));
    assert!(run(cluster, "search picnic").await.contains("ideas"));

    undelete_the_room_of_an_erased_user(cluster).await;

    run(cluster, "room delete ideas").await;
    run(cluster, "undo time 100ms").await;
    let is_final = async || {
        let listed = ask(cluster, 3, Call::get("/v1/deletions"), 200).await;
        items(&listed, "deletions").is_empty().then_some(()).ok_or(listed)
    };
    eventually("the leader makes the deletion final", WAIT_LIMIT, is_final)
        .await
        .unwrap();
}

async fn check_messages(cluster: &Cluster) {
    let filter = Receiver::start_with_bodies(cluster.receiver_address(), |request| {
        let request: Value = serde_json::from_slice(request.body()).unwrap();
        let answer = match text(&request["messages"][0], "text") {
            "buy pills" => json!({ "action": "refuse", "reason": "no advertising" }),
            "darn" => json!({ "action": "replace", "texts": ["d**n"] }),
            _ => return (StatusCode::INTERNAL_SERVER_ERROR, String::new()),
        };
        (StatusCode::OK, answer.to_string())
    });
    let filter = filter.await.unwrap();
    let put = format!("check put spam --url {} --wait 3s --on-failure refuse", filter.url());
    assert!(run(cluster, &put).await.starts_with("whsec_"));
    assert!(run(cluster, "check list").await.contains(filter.url()));
    let follower = cluster.others(cluster.leader().await.unwrap())[0];
    // A follower asks the checks that it has applied. This read waits until it has.
    ask(cluster, follower, Call::get("/v1/checks"), 200).await;
    let send = async |text, status| ask(cluster, follower, say("hall", text).as_user("ann"), status).await;
    assert!(text(&send("buy pills", 403).await, "detail").contains("no advertising"));
    send("the check fails", 503).await;
    send("darn", 201).await;
    run(cluster, "check delete spam").await;
    send("buy pills", 201).await;
    let page = ask(cluster, follower, Call::get(messages("hall")), 200).await;
    let texts: Vec<&str> = items(&page, "messages").iter().map(|one| text(one, "text")).collect();
    assert_eq!(texts, ["d**n", "buy pills"]);
}

async fn restrict_a_room(cluster: &Cluster) {
    cluster.create_room(1, "news").await.unwrap();
    let send = async |node, status| ask(cluster, node, say("news", "hello").as_user("ann"), status).await;
    run(cluster, "room update news --send moderators").await;
    assert_eq!(send(1, 403).await["cause"], "read_only");
    run(cluster, "room update news --send all --slow 1h").await;
    send(2, 201).await;
    assert_eq!(send(3, 429).await["cause"], "slow_mode");
}

async fn dismiss_a_report(cluster: &Cluster) {
    let report = Call::post("/v1/rooms/hall/messages/2/reports", &json!({ "reason": "advertising" }));
    ask(cluster, 1, report.as_user("ann"), 202).await;
    assert!(run(cluster, "moderate reports --room hall").await.contains("buy pills"));
    let open = ask(cluster, 2, Call::get("/v1/reports"), 200).await;
    run(
        cluster,
        &format!("moderate dismiss hall {}", open["reports"][0]["report"]),
    )
    .await;
    assert!(!run(cluster, "moderate reports --room hall").await.contains("buy pills"));
}

async fn export_and_delete_a_file(cluster: &Cluster) {
    let file = ask(cluster, 1, upload(b"a menu").as_user("ann"), 201).await;
    let id = text(&file, "id");
    let send = Call::post(messages("hall"), &json!({ "text": "", "files": [id] }));
    let seq = ask(cluster, 2, send.as_user("ann"), 201).await["seq"].clone();

    let path = cluster.folder().join("ann.zip");
    run(cluster, &format!("user export ann --zip {}", path.display())).await;
    let zip = std::fs::read(path).unwrap();
    // A zip begins with the header of an entry, and ends with a record of 22 bytes. Names are not compressed.
    assert!(zip.starts_with(b"PK\x03\x04") && zip[zip.len() - 22..].starts_with(b"PK\x05\x06"));
    assert!(String::from_utf8_lossy(&zip).contains(id), "the file is missing");

    run(cluster, &format!("file delete {id}")).await;
    for node in cluster.ids() {
        ask(cluster, node, download(id).as_user("ann"), 404).await;
        let message = ask(cluster, node, Call::get(format!("{}/{seq}", messages("hall"))), 200).await;
        assert_eq!(message["files"][0]["removed"], true, "{message}");
    }
}

async fn suspend(cluster: &Cluster) {
    let hello = say("hall", "hello").as_user("ann");
    run(cluster, "user suspend ann --reason advertising").await;
    assert!(run(cluster, "user suspensions").await.contains("advertising"));
    for node in cluster.ids() {
        assert_eq!(ask(cluster, node, hello.clone(), 403).await["cause"], "suspended");
    }
    run(cluster, "user unsuspend ann").await;
    for node in cluster.ids() {
        ask(cluster, node, hello.clone(), 201).await;
    }

    let old = cluster.leader().await.unwrap();
    let until = Timestamp::now() + Duration::from_secs(5);
    run(cluster, &format!("user suspend ann --reason again --until {until:.3}")).await;
    cluster.kill(old).await.unwrap();
    let new = cluster.leader_after(old).await.unwrap();
    let send = async || cluster.expect(new, hello.clone(), 201).await;
    eventually("the new leader lifts the suspension", WAIT_LIMIT, send)
        .await
        .unwrap();
    assert!(Timestamp::now() >= until, "the suspension ended before {until}");
    assert!(!run(cluster, "user suspensions").await.contains("ann"));
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_erasure_survives_a_killed_leader() {
        const ROOMS: usize = 10;
        const EACH: usize = 300;
        let cluster = start().await;
        add_user(&cluster, "mallory").await;
        let rooms: Vec<String> = (0..ROOMS).map(|number| format!("room-{number}")).collect();
        for room in &rooms {
            let public = json!({ "room": room, "kind": "public", "members": ["mallory"] });
            ask(&cluster, 1, Call::post("/v1/rooms", &public), 201).await;
            let batch = json!({ "messages": vec![json!({ "text": "buy pills" }); EACH] });
            let batch = Call::post(format!("{}/batch", messages(room)), &batch);
            ask(&cluster, 1, batch.as_user("mallory"), 201).await;
            ask(&cluster, 1, say(room, "no thanks").as_user("ann"), 201).await;
        }

        let old = cluster.leader().await.unwrap();
        let Some(mut hold) = cluster.arm_or_skip(old, "erasure-step").await.unwrap() else {
            return;
        };
        let kill = async {
            let erasure = async || ask(&cluster, old, Call::get("/v1/erasures"), 200).await["erasures"][0].take();
            hold.wait_reached().await.unwrap();
            while erasure().await["messages"] == 0 {
                hold.advance().await.unwrap();
            }
            assert!(erasure().await["done_at"].is_null());
            cluster.kill(old).await.unwrap();
            hold.release();
            cluster.leader_after(old).await.unwrap();
            cluster.restart(old).unwrap();
        };
        let (printed, ()) = tokio::join!(run(&cluster, "user erase mallory"), kill);
        assert!(
            printed.contains(&format!("erased: {} messages", ROOMS * EACH)),
            "{printed}"
        );
        let listed = run(&cluster, "user erasures").await;
        assert!(listed.contains(&format!("{} messages", ROOMS * EACH)), "{listed}");
        assert!(!listed.contains("mallory") && !listed.contains("running"), "{listed}");

        cluster.wait_all_ready().await.unwrap();
        for room in &rooms {
            let page = ask(&cluster, old, Call::get(format!("{}?limit=500", messages(room))), 200).await;
            let (of_ann, of_mallory) = items(&page, "messages").split_last().unwrap();
            assert_eq!((text(of_ann, "text"), of_mallory.len()), ("no thanks", EACH));
            for message in of_mallory {
                assert!(
                    message["text"].is_null() && message["sender"] == "(erased)",
                    "{message}"
                );
            }
        }
        cluster.verify().await.unwrap();
    }
}
