//! Checks that this build opens the data directories, the single backup and the scheduled backups of format 4. That data
//! adds stays, an invite link, a scheduled message, a deleted room and a send with a `client_id` to that of format 3.

use std::path::Path;

use jiff::Timestamp;
use quorate_torture::chat::messages;
use quorate_torture::cluster::SkewedClock;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use super::accounts_and_matrix::Opened;
use super::data::{Recorded, options, restore};
use super::{FORMAT_4, Unpacked, golden};
use crate::WAIT_LIMIT;

/// A recording ends within this time after its `middle`.
const RECORDING_S: i64 = 3600;

#[tokio::test]
async fn golden_data_of_format_4_opens_whole() {
    opens_whole(&golden()).await;
}

#[tokio::test]
async fn the_golden_scheduled_backups_of_format_4_restore_to_their_end() {
    restores(&golden(), "place", &["--until", "latest"], &[]).await;
}

mod long {
    use super::super::provided;
    use super::*;

    #[tokio::test]
    async fn the_golden_single_backup_of_format_4_restores() {
        restores(&golden(), "backup", &[], &[]).await;
    }

    #[tokio::test]
    async fn the_golden_scheduled_backups_of_format_4_restore_to_a_time() {
        restores_to_the_middle(&golden()).await;
    }

    #[tokio::test]
    async fn provided_data_of_format_4_opens_whole() {
        let Some(folder) = provided() else { return };
        opens_whole(&folder).await;
    }

    #[tokio::test]
    async fn the_provided_scheduled_backups_of_format_4_restore_to_their_end() {
        let Some(folder) = provided() else { return };
        // These paths show the last message of `long`, which was sent after the last backup.
        let later = ["/v1/rooms?", "/v1/overview", "/v1/rooms/long/messages?"];
        restores(&folder, "place", &["--until", "latest"], &later).await;
    }

    #[tokio::test]
    async fn the_provided_scheduled_backups_of_format_4_restore_to_a_time() {
        let Some(folder) = provided() else { return };
        restores_to_the_middle(&folder).await;
    }

    async fn restores_to_the_middle(from: &Path) {
        let unpacked = Unpacked::data(FORMAT_4, from);
        let recorded = Recorded::read(&unpacked);
        let data = restore(&unpacked, "place", &["--until", recorded.text("middle")]).await;
        let Some(opened) = start(&unpacked, &data).await else {
            return;
        };
        for id in opened.cluster.ids() {
            let newest = newest(&opened, id, "long").await;
            assert_eq!(
                (&newest["text"], &newest["seq"]),
                (&json!("once"), &recorded.0["keyed"])
            );
            opened.ask(id, "root", Call::get("/v1/rooms/stays"), 404).await;
            opened.ask(id, "root", Call::get("/v1/users/gone"), 404).await;
        }
        opened.cluster.verify().await.unwrap();
    }
}

async fn opens_whole(from: &Path) {
    let unpacked = Unpacked::data(FORMAT_4, from);
    let Some(opened) = start(&unpacked, &unpacked.join("data")).await else {
        return;
    };
    opened.check_reads().await;
    // From here on, the data of version 6 is changed by the rules of the newest version.
    opened.check_writes().await;
    check_repeated_send(&opened).await;
    check_undelete(&opened).await;
    check_invite_link(&opened).await;
    check_scheduled_message(&opened).await;
    opened.cluster.verify().await.unwrap();
}

async fn restores(from: &Path, destination: &str, flags: &[&str], later: &[&str]) {
    let unpacked = Unpacked::data(FORMAT_4, from);
    let data = restore(&unpacked, destination, flags).await;
    let Some(mut opened) = start(&unpacked, &data).await else {
        return;
    };
    opened.check_restored(later).await;
    let old = Call::get(format!(
        "{}?after={}&limit=1",
        messages("long"),
        opened.recorded.0["keyed"]
    ));
    assert_eq!(
        opened.ask(1, "bo", old, 200).await["messages"][0]["text"],
        "after the middle"
    );
    opened.check_writes().await;
    check_repeated_send(&opened).await;
    check_undelete(&opened).await;
    opened.cluster.verify().await.unwrap();
}

/// Starts nodes whose wall clocks stand just after the recording. They get no backup key, so they write nothing to the
/// recorded place. Without libfaketime, prints that the test is skipped and returns `None`.
async fn start(unpacked: &Unpacked, data: &Path) -> Option<Opened> {
    let middle: Timestamp = Recorded::read(unpacked).text("middle").parse().unwrap();
    let offset_s = middle.as_second() + RECORDING_S - Timestamp::now().as_second();
    let Some(clock) = SkewedClock::off_by(&format!("{offset_s:+}")) else {
        println!("SKIPPED released::undo_and_schedules: libfaketime is not installed (Debian: faketime)");
        return None;
    };
    // A shorter time would make the recorded deletions final sooner.
    let options = options(data).serve_args(&["--erase-within", "365d"]);
    let options = (1..=3).fold(options, |options, id| options.skewed_clock(id, clock.clone()));
    Some(Opened::start(unpacked, options, offset_s).await)
}

async fn check_repeated_send(opened: &Opened) {
    for id in opened.cluster.ids() {
        let again = Call::post(messages("long"), &json!({ "text": "once", "client_id": "once" }));
        assert_eq!(
            opened.ask(id, "ada", again, 201).await["seq"],
            opened.recorded.0["keyed"]
        );
    }
}

/// The room `binned` comes back with its members and messages.
async fn check_undelete(opened: &Opened) {
    opened.ask(1, "root", Call::get("/v1/rooms/binned"), 404).await;
    let listed = opened.ask(1, "root", Call::get("/v1/deletions"), 200).await;
    let deletions = listed["deletions"].as_array().unwrap();
    assert_eq!(deletions[0]["name"], "binned", "{listed}");
    for deletion in deletions {
        let undelete = Call::post(format!("/v1/deletions/{}/undelete", deletion["deletion"]), &json!({}));
        opened.ask(2, "root", undelete, 204).await;
        let path = format!(
            "/v1/{}s/{}",
            deletion["kind"].as_str().unwrap(),
            deletion["name"].as_str().unwrap()
        );
        assert_eq!(opened.ask(3, "root", Call::get(path), 200).await["id"], deletion["id"]);
    }
    for id in opened.cluster.ids() {
        let read = opened.ask(id, "ada", Call::get(messages("binned")), 200).await;
        assert_eq!(read["messages"][0]["sender"], "ada", "node {id}: {read}");
    }
}

async fn check_invite_link(opened: &Opened) {
    let token = &opened.recorded.0["link"]["token"];
    let account = json!({ "token": token, "user": "newcomer", "password": "password-newcomer" });
    opened
        .ask(2, "root", Call::post("/v1/invite-links/sign-up", &account), 204)
        .await;
    let listed = opened.ask(3, "root", Call::get("/v1/invite-links"), 200).await;
    assert_eq!(listed["links"][0]["uses"], 1, "{listed}");
}

/// The recorded message is sent when its time is changed to now, and then leaves the list.
async fn check_scheduled_message(opened: &Opened) {
    let now = json!({ "room": "long", "message": { "text": "next winter" } });
    opened
        .ask(1, "ada", Call::put("/v1/me/scheduled/winter", &now), 204)
        .await;
    let is_sent = async || match newest(opened, 2, "long").await {
        message if message["client_id"] == "winter" => Ok(()),
        message => Err(message),
    };
    eventually("the scheduled message is sent", WAIT_LIMIT, is_sent)
        .await
        .unwrap();
    let listed = opened.ask(3, "ada", Call::get("/v1/me/scheduled"), 200).await;
    assert_eq!(listed["scheduled"], json!([]));
}

async fn newest(opened: &Opened, id: u64, room: &str) -> Value {
    let page = Call::get(format!("{}?limit=1", messages(room)));
    opened.ask(id, "root", page, 200).await["messages"][0].take()
}
