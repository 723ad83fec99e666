//! Tests on a real cluster that a request waits for its steps, and that a nearly full total is reported.

use futures::StreamExt;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;

use super::{add_user, ask, items, start, text};
use crate::WAIT_LIMIT;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_name_is_free_and_the_rooms_have_owners_when_a_deletion_is_answered() {
        let cluster = &start().await;
        let token = &add_user(cluster, "bob").await;
        let create = async |number| {
            let room = json!({ "room": format!("r{number}"), "kind": "group", "members": ["ann"] });
            ask(cluster, 1, Call::post("/v1/rooms", &room).token(token), 201).await;
        };
        futures::stream::iter(0..300).for_each_concurrent(8, create).await;

        ask(cluster, 2, Call::delete("/v1/users/bob"), 204).await;
        let members = ask(cluster, 3, Call::get("/v1/rooms/r99/members"), 200).await;
        let members = items(&members, "members").iter();
        let members: Vec<_> = members.map(|it| (text(it, "user"), text(it, "role"))).collect();
        assert_eq!(members, [("ann", "owner")]);
        add_user(cluster, "bob").await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_doctor_reports_a_total_before_it_is_full() {
        let cluster = &start().await;
        let create = async |number| {
            let group = Call::put(format!("/v1/consumers/g{number}"), &json!({}));
            ask(cluster, 1, group, 200).await;
        };
        futures::stream::iter(0..800).for_each_concurrent(8, create).await;
        eventually("the doctor reports the groups", WAIT_LIMIT, async || {
            let answer = ask(cluster, 1, Call::get("/v1/cluster/doctor"), 200).await;
            let is_it = |it: &serde_json::Value| text(it, "problem").contains("800 consumer groups");
            items(&answer, "findings")
                .iter()
                .any(is_it)
                .then_some(())
                .ok_or(answer.to_string())
        })
        .await
        .unwrap();
    }
}
