//! Deletes, undeletes and erases in rounds during an upgrade, so that one build undoes what another has deleted. These
//! commands walk all kinds of rows, so they show whether two builds store the same bytes.

use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;
use crate::chat::edits::send_until_status;

#[derive(Default)]
pub(super) struct Deletions {
    rounds: u64,
}

impl Deletions {
    /// Undeletes the room and the user of the previous round, and erases that user. Then deletes a new room and user.
    pub(super) async fn next_round(&mut self, cluster: &Cluster) {
        if self.rounds > 0 {
            undelete_and_erase(cluster, &format!("deleted-{}", self.rounds)).await;
        }
        self.rounds += 1;
        create_and_delete(cluster, &format!("deleted-{}", self.rounds)).await;
    }
}

async fn create_and_delete(cluster: &Cluster, name: &str) {
    let room = json!({ "room": name, "kind": "group", "members": [name] });
    let say = Call::post(messages(name), &json!({ "text": "keep this" })).as_user(name);
    let calls = [
        (Call::post("/v1/users", &json!({ "user": name })), 201),
        (Call::post("/v1/rooms", &room), 201),
        (say, 201),
        (Call::delete(format!("/v1/rooms/{name}")), 204),
        (Call::delete(format!("/v1/users/{name}")), 204),
    ];
    for (number, (call, status)) in calls.into_iter().enumerate() {
        send_until_status(cluster, &call.key(&format!("{name}-{number}")), status).await;
    }
    wait_until(cluster, "/v1/undo", |undo| undo["running"] == false).await;
}

async fn undelete_and_erase(cluster: &Cluster, name: &str) {
    let listed = get(cluster, "/v1/deletions").await;
    let deletions = listed["deletions"].as_array().unwrap();
    assert_eq!(deletions.len(), 2, "{listed}");
    for deletion in deletions.iter().rev() {
        let path = format!("/v1/deletions/{}/undelete", deletion["deletion"]);
        send_until_status(cluster, &Call::post(&path, &json!({})).key(&path), 204).await;
        wait_until(cluster, "/v1/undo", |undo| undo["running"] == false).await;
    }
    let read = send_until_status(cluster, &Call::get(messages(name)).as_user(name), 200).await;
    assert_eq!(read.json().unwrap()["messages"][0]["text"], "keep this");

    let erase = Call::delete(format!("/v1/users/{name}?erase=true")).key(&format!("{name}-erase"));
    send_until_status(cluster, &erase, 202).await;
    let is_done = |erasure: &Value| erasure.get("done_at").is_some();
    wait_until(cluster, "/v1/erasures", |list| {
        list["erasures"].as_array().unwrap().iter().all(is_done)
    })
    .await;
    let erased = get(cluster, &messages(name)).await;
    assert!(!erased.to_string().contains("keep this"), "{erased}");
}

async fn wait_until(cluster: &Cluster, path: &str, holds: impl Fn(&Value) -> bool) {
    let check = async || match get(cluster, path).await {
        answer if holds(&answer) => Ok(()),
        answer => Err(answer),
    };
    eventually(path, WAIT_LIMIT, check).await.unwrap();
}

async fn get(cluster: &Cluster, path: &str) -> Value {
    send_until_status(cluster, &Call::get(path), 200).await.json().unwrap()
}
