//! Tests what forwards and reminders show, to whom, and for how long.

use quorate_state_machine::accounts::cleanup;
use quorate_state_machine::chat::messages::forwards::restoring::fingerprint;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::pruning::Pass;
use quorate_state_machine::{RoomId, SpaceId, TrimRoom, View};
use serde_json::{Value, json};

use crate::accounts::erasure::finish_erasures;
use crate::bus::changes::pluck;
use crate::chat::scheduled::send_due;
use crate::harness::{Node, Reply, ask};

const SHOWN: &str = "/v1/rooms/hall/messages/1/forwarded";
const ORIGINAL: &str = "/v1/rooms/den/messages/1";

pub(crate) async fn forward(node: &Node, who: &str, (room, seq): (&str, u64), to: &str) -> Reply {
    let body = json!({"original": {"room": room, "seq": seq}, "comment": {"text": "look"}});
    ask(node, who, "POST", &format!("/v1/rooms/{to}/forwards"), body).await
}

async fn call(node: &Node, who: &str, method: &str, path: &str) -> Reply {
    ask(node, who, method, path, Value::Null).await
}

async fn get(node: &Node, who: &str, path: &str) -> Value {
    call(node, who, "GET", path).await.expect(200).json()
}

/// Does the steps that a leader would propose, and returns the revisions of the messages in `hall`.
async fn revisions_after_cleanup(node: &Node) -> Vec<u64> {
    finish_erasures(node);
    while cleanup::is_due(&node.replica.state(), SpaceId::MAIN).unwrap() {
        let steps = cleanup::next_steps(&node.replica.state(), SpaceId::MAIN, 0).unwrap();
        node.replica.apply_as_root(steps);
    }
    let page = get(node, "bob", "/v1/rooms/hall/messages?limit=100").await;
    let messages = page["messages"].as_array().unwrap().iter();
    messages.map(|message| message["rev"].as_u64().unwrap()).collect()
}

fn is_each_later(before: &[u64], after: &[u64]) -> bool {
    before.len() == after.len() && before.iter().zip(after).all(|(before, after)| before < after)
}

/// Cy writes a message with a file in the private `den`, and ann forwards it to the public `hall`. Returns the file's path.
async fn forwarded() -> (Node, String) {
    let node = Node::with_fixtures().await;
    node.post("/v1/users", json!({"user": "cy"})).await.expect(201);
    call(&node, "root", "PUT", "/v1/rooms/den/members/cy").await;
    let file = ask(&node, "cy", "POST", "/v1/files?name=secret.txt", json!("tea")).await;
    let id = file.json()["id"].take();
    let message = json!({"text": "secret", "files": [id], "attributes": {"format": "markdown", "order": 7}});
    ask(&node, "cy", "POST", "/v1/rooms/den/messages", message)
        .await
        .expect(201);
    forward(&node, "ann", ("den", 1), "hall").await.expect(201);
    (node, format!("/v1/files/{}", id.as_str().unwrap()))
}

#[tokio::test]
async fn a_forward_shows_the_message_of_its_time_and_nothing_more() {
    let (node, file) = forwarded().await;
    let added = ask(&node, "cy", "POST", "/v1/files", json!("later")).await.json()["id"].take();
    let kept = file.rsplit('/').next();
    for text in ["secret", "second", "third"] {
        let edit = json!({"text": text, "files": [kept, added]});
        ask(&node, "cy", "PATCH", ORIGINAL, edit).await.expect(200);
        forward(&node, "ann", ("den", 1), "hall").await.expect(201);
    }
    let shown = get(&node, "bob", SHOWN).await;
    assert_eq!(pluck(&shown["messages"], "/text"), ["secret"]);
    assert_eq!(pluck(&shown["messages"][0]["files"], "/name"), ["secret.txt"]);
    assert_eq!(shown["messages"][0]["attributes"], json!({"format": "markdown"}));
    assert!(!shown.to_string().contains("den"), "{shown}");
    assert_eq!(get(&node, "ann", SHOWN).await["messages"][0]["room"], "den");
    for (seq, text) in [(2, "secret"), (3, "second"), (4, "third")] {
        let shown = get(&node, "bob", &format!("/v1/rooms/hall/messages/{seq}/forwarded")).await;
        assert_eq!(shown["messages"][0]["text"], text);
    }

    let page = get(&node, "bob", "/v1/rooms/hall/messages").await;
    assert_eq!(page["messages"][0]["text"], "look\n\n[Forwarded message]");
    assert_eq!(page["messages"][0]["forward"], true);
    assert!(!page.to_string().contains("secret"), "{page}");
    let through = format!("{file}?room=hall&seq=1");
    assert_eq!(get(&node, "bob", &through).await, "tea");
    let later = format!("/v1/files/{}?room=hall&seq=1", added.as_str().unwrap());
    for path in [&file, &later, ORIGINAL] {
        call(&node, "bob", "GET", path).await.expect(403);
    }
    let attached = json!({"text": "mine", "files": [kept]});
    ask(&node, "bob", "POST", "/v1/rooms/hall/messages", attached)
        .await
        .expect(422);
}

#[tokio::test]
async fn only_a_reader_forwards_and_an_admin_is_none() {
    let (node, _) = forwarded().await;
    forward(&node, "bob", ("den", 1), "hall")
        .await
        .problem(403, "not_a_member");
    ask(&node, "root", "PATCH", "/v1/users/bob", json!({"role": "admin"}))
        .await
        .expect(200);
    forward(&node, "bob", ("den", 1), "hall")
        .await
        .problem(403, "not_a_member");
}

#[tokio::test]
async fn each_end_of_the_original_ends_its_forwards_with_their_files_links_and_reports() {
    for end in ["redact", "erase", "delete the room", "expire", "hide earlier texts"] {
        let (node, file) = forwarded().await;
        forward(&node, "bob", ("hall", 1), "hall").await.expect(201);
        let second = "/v1/rooms/hall/messages/2/forwarded";
        assert_eq!(get(&node, "bob", second).await["messages"][1]["text"], "secret");
        let link = call(&node, "bob", "POST", &format!("{file}/link?room=hall&seq=2")).await;
        let link = link.expect(200).json()["url"].as_str().unwrap().to_owned();
        node.get(&link).await.expect(200);
        let report = json!({"reason": "rude"});
        ask(&node, "bob", "POST", "/v1/rooms/hall/messages/1/reports", report).await;
        assert!(
            get(&node, "root", "/v1/reports")
                .await
                .to_string()
                .contains("secret.txt")
        );
        // One step of the cleanup does not reach so many.
        for _ in 0..40 {
            forward(&node, "ann", ("den", 1), "hall").await.expect(201);
        }
        let before = revisions_after_cleanup(&node).await;

        match end {
            "redact" => drop(call(&node, "cy", "DELETE", ORIGINAL).await.expect(204)),
            "erase" => drop(call(&node, "root", "DELETE", "/v1/users/cy?erase=true").await),
            "delete the room" => drop(call(&node, "root", "DELETE", "/v1/rooms/den").await),
            "expire" => {
                ask(
                    &node,
                    "root",
                    "PATCH",
                    "/v1/rooms/den",
                    json!({"retention": {"messages": 1}}),
                )
                .await;
                node.send_messages("den", &["newer"]).await;
                node.replica.apply_as_root([TrimRoom { room: RoomId(2) }.into()]);
            }
            _ => {
                ask(&node, "root", "PATCH", "/v1/policy", json!({"strict_deletion": true})).await;
                ask(&node, "cy", "PATCH", ORIGINAL, json!({"text": "harmless"})).await;
                assert_eq!(get(&node, "ann", SHOWN).await["messages"], json!([]));
            }
        }
        assert_eq!(
            get(&node, "bob", SHOWN).await,
            json!({"messages": [], "gone": true}),
            "{end}"
        );
        let rest = get(&node, "bob", second).await;
        assert_eq!(pluck(&rest["messages"], "/sender"), ["ann"], "{end}");
        for (who, path) in [("root", link), ("bob", format!("{file}?room=hall&seq=1"))] {
            assert!(call(&node, who, "GET", &path).await.status.is_client_error(), "{end}");
        }
        // Moderators keep earlier texts.
        let is_reported = get(&node, "root", "/v1/reports").await.to_string().contains("secret");
        assert_eq!(is_reported, end == "hide earlier texts", "{end}");
        // A report that comes after the end reveals nothing.
        let report = ask(
            &node,
            "ann",
            "POST",
            "/v1/rooms/hall/messages/2/reports",
            json!({"reason": "late"}),
        )
        .await;
        assert!(report.status.is_success(), "{end}");
        let all = get(&node, "root", "/v1/reports").await;
        let late = all["reports"]
            .as_array()
            .unwrap()
            .iter()
            .find(|it| it["reason"] == "late");
        assert!(!late.unwrap().to_string().contains("secret"), "{end}");
        let after = revisions_after_cleanup(&node).await;
        assert!(is_each_later(&before, &after), "{end}");
        if end == "hide earlier texts" {
            ask(&node, "cy", "PATCH", ORIGINAL, json!({"text": "again"})).await;
            assert_eq!(revisions_after_cleanup(&node).await, after);
        }
    }
}

#[tokio::test]
async fn a_deleted_file_and_a_redaction_are_edits_of_the_forward() {
    let (node, file) = forwarded().await;
    forward(&node, "bob", ("hall", 1), "hall").await.expect(201);
    let with_file = revisions_after_cleanup(&node).await;
    call(&node, "cy", "DELETE", &file).await.expect(204);
    assert_eq!(get(&node, "bob", SHOWN).await["messages"][0].get("files"), None);
    assert!(is_each_later(&with_file, &revisions_after_cleanup(&node).await));
    let before = get(&node, "bob", "/v1/rooms/hall/messages").await["messages"][0].take();
    call(&node, "cy", "DELETE", ORIGINAL).await.expect(204);
    revisions_after_cleanup(&node).await;
    let after = get(&node, "bob", "/v1/rooms/hall/messages").await["messages"][0].take();
    assert!(after["rev"].as_u64() > before["rev"].as_u64());
    assert_eq!((&after["text"], after.get("edited_at")), (&before["text"], None));
}

#[tokio::test]
async fn a_forward_is_edited_when_the_room_of_its_original_comes_back() {
    let (node, _) = forwarded().await;
    call(&node, "root", "DELETE", "/v1/rooms/den").await.expect(204);
    let before = revisions_after_cleanup(&node).await;
    let deletion = get(&node, "root", "/v1/deletions").await["deletions"][0]["deletion"].take();
    let path = format!("/v1/deletions/{deletion}/undelete");
    ask(&node, "root", "POST", &path, json!({})).await.expect(204);
    assert!(is_each_later(&before, &revisions_after_cleanup(&node).await));
    assert_eq!(get(&node, "bob", SHOWN).await["messages"][0]["text"], "secret");
}

#[tokio::test]
async fn an_original_forgets_only_the_forwards_that_are_gone() {
    let (node, _) = forwarded().await;
    forward(&node, "ann", ("den", 1), "hall").await.expect(201);
    let first = "/v1/rooms/hall/messages/1";
    call(&node, "ann", "DELETE", first).await.expect(204);
    let step = Pass::default().step(&node.replica.state(), SpaceId::MAIN, 0).unwrap();
    node.replica.apply_as_root([step.unwrap().into()]);
    let rows = node.replica.state().scan(&[], &[0xff; 16], false, usize::MAX).unwrap();
    let listed = rows.iter().filter_map(|(key, _)| match Key::decode(key)?.1 {
        Key::ForwardOf(entry) => Some(entry.forward.0),
        _ => None,
    });
    assert_eq!(Vec::from_iter(listed), [2]);
}

#[tokio::test]
async fn an_edit_keeps_the_last_line_of_a_forward() {
    let (node, _) = forwarded().await;
    for (text, stored) in [
        ("see", "see\n\n[Forwarded message]"),
        ("this\n\n[Forwarded message]", "this\n\n[Forwarded message]"),
        ("", "[Forwarded message]"),
    ] {
        let edit = json!({"text": text});
        let edited = ask(&node, "ann", "PATCH", "/v1/rooms/hall/messages/1", edit).await;
        assert_eq!(edited.expect(200).json()["text"], stored);
    }
}

#[tokio::test]
async fn a_report_keeps_the_words_of_somebody_who_forwards_their_own() {
    let (node, _) = forwarded().await;
    forward(&node, "cy", ("den", 1), "hall").await.expect(201);
    let report = json!({"reason": "rude"});
    ask(&node, "bob", "POST", "/v1/rooms/hall/messages/2/reports", report).await;
    call(&node, "cy", "DELETE", ORIGINAL).await.expect(204);
    assert!(get(&node, "root", "/v1/reports").await.to_string().contains("secret"));
}

#[tokio::test]
async fn a_forward_leaves_the_unread_messages_of_its_room_unread() {
    let (node, _) = forwarded().await;
    call(&node, "root", "PUT", "/v1/rooms/den/members/bob").await;
    let mention = json!({"text": "ann?", "mentions": ["ann"]});
    let sent = ask(&node, "bob", "POST", "/v1/rooms/den/messages", mention).await;
    sent.expect(201);
    let counts = async || {
        let overview = get(&node, "ann", "/v1/overview").await;
        let mut rooms = overview["rooms"].as_array().unwrap().iter();
        let den = rooms.find(|it| it["room"] == "den").unwrap();
        json!([den["unread"], den["mentions"]])
    };
    assert_eq!(counts().await, json!([2, 1]));
    forward(&node, "ann", ("hall", 1), "den").await.expect(201);
    assert_eq!(counts().await, json!([2, 1]));
}

#[tokio::test]
async fn a_reminder_shows_its_message_only_if_the_user_still_reads_it() {
    for stays in [true, false] {
        let (node, _) = forwarded().await;
        let about = json!({"room": "den", "seq": 1});
        let body = json!({"remind_at": "2026-01-04T00:00:00Z", "about": about});
        ask(&node, "bob", "PUT", "/v1/me/reminders/a", body.clone())
            .await
            .expect(403);
        ask(&node, "ann", "PUT", "/v1/me/reminders/a", body).await.expect(204);
        assert_eq!(
            pluck(&get(&node, "ann", "/v1/me/reminders").await["reminders"], "/about"),
            [about]
        );
        if !stays {
            call(&node, "root", "DELETE", "/v1/rooms/den/members/ann")
                .await
                .expect(204);
        }
        assert_eq!(send_due(&node).await, json!([]));
        assert_eq!(
            get(&node, "ann", "/v1/rooms/direct:1:1/messages/1/concern").await["concern"],
            "reminder"
        );
        let shown = get(&node, "ann", "/v1/rooms/direct:1:1/messages/1/forwarded").await;
        assert_eq!(
            pluck(&shown["messages"], "/room"),
            Vec::from_iter(stays.then_some("den"))
        );
        let again = json!({"remind_at": "2026-02-04T00:00:00Z", "about": {"room": "direct:1:1", "seq": 1}});
        ask(&node, "ann", "PUT", "/v1/me/reminders/b", again).await.expect(204);
        let listed = get(&node, "ann", "/v1/me/reminders").await;
        let expected = if stays { "den" } else { "direct:1:1" };
        assert_eq!(pluck(&listed["reminders"], "/about/room"), [expected]);
    }
}

#[tokio::test]
async fn a_restored_forward_shows_only_what_the_caller_knows() {
    let (node, _) = forwarded().await;
    let of = |message: &Value| {
        let sent_at: jiff::Timestamp = message["sent_at"].as_str().unwrap().parse().unwrap();
        fingerprint(sent_at.as_millisecond() as u64, message["text"].as_str().unwrap())
    };
    let original = get(&node, "cy", ORIGINAL).await;
    node.send_messages("hall", &["look"]).await;
    let copy = "/v1/rooms/hall/messages/2";
    let (comment, path) = (get(&node, "bob", copy).await, format!("{copy}/restore-forward"));
    ask(&node, "cy", "PATCH", ORIGINAL, json!({"text": "later"}))
        .await
        .expect(200);
    let restore = async |who: &str, known: &[String]| {
        let body = json!({"original": {"room": "den", "seq": 1}, "text_rev": original["rev"], "known": known});
        ask(&node, who, "POST", &path, body).await
    };
    restore("root", &[of(&comment)]).await.expect(409);
    restore("root", &[of(&original)]).await.expect(409);
    assert_eq!(get(&node, "bob", copy).await, comment);
    restore("ann", &[of(&comment), of(&original)]).await.expect(403);
    restore("root", &[of(&comment), of(&original)]).await.expect(204);
    assert_eq!(get(&node, "bob", copy).await["forward"], true);
    let shown = get(&node, "bob", &format!("{copy}/forwarded")).await;
    assert_eq!(pluck(&shown["messages"], "/text"), ["secret"]);
    assert!(!shown.to_string().contains("secret.txt"), "{shown}");

    let before = revisions_after_cleanup(&node).await;
    call(&node, "cy", "DELETE", ORIGINAL).await.expect(204);
    assert!(is_each_later(&before, &revisions_after_cleanup(&node).await));
    let shown = get(&node, "bob", &format!("{copy}/forwarded")).await;
    assert_eq!(shown, json!({"messages": [], "gone": true}));
}
