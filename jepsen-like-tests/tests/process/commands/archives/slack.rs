//! Tests the reader of Slack's exports, and with it the behaviour that all systems share.

use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use super::{Site, assert_mentions, list};
use crate::WAIT_LIMIT;

const TRANSCRIPT: &str = "\
crew (group) ines jon*
  00:00:11 jon: private chart.txt=north
  00:00:12 ines: [file: lost.png]
direct: (direct) ines* jon*
  00:00:20 ines: only us
direct: (group) ines jon kai
  00:00:21 kai: all three
quay (public) ines* jon kai
  00:00:01 jon: @jon has joined kind=system mentions=[jon]
  00:00:02 ines: Who rows? 🍵 attributes={edited_at:1970-01-01T00:00:09.000Z} jon+👍:oar:
  00:00:03 tide-bot: High tide | Height: 3 m
  00:00:04 jon: @ines I do thread=2 mentions=[ines]
  00:00:05 jon: first orphan
  00:00:06 ines: second orphan thread=5
";

/// Returns a message that was sent in this second of 1970.
fn message(second: u32, user: &str, text: &str, mut more: Value) -> Value {
    (more["ts"], more["user"], more["text"]) = (format!("{second}.000100").into(), user.into(), text.into());
    more
}

fn quay() -> Vec<Value> {
    let reactions = json!([{"name": "+1", "users": ["U2"]}, {"name": "oar", "users": ["U2"]}]);
    let first =
        json!({"thread_ts": "2.000100", "edited": {"ts": "9.000000"}, "reactions": reactions, "pinned_to": ["C1"]});
    vec![
        message(2, "U1", "Who rows? :tea:", first),
        message(1, "U2", "<@U2> has joined", json!({"subtype": "channel_join"})),
        json!({"ts": "3.000100", "subtype": "bot_message", "bot_id": "B1", "username": "Tide Bot",
               "attachments": [{"title": "High tide", "fields": [{"title": "Height", "value": "3 m"}]}]}),
        message(4, "U2", "<@U1> I do", json!({"thread_ts": "2.000100"})),
        message(5, "U2", "first orphan", json!({"thread_ts": "0.500000"})),
        message(6, "U1", "second orphan", json!({"thread_ts": "0.500000"})),
        message(7, "U1", "", json!({})),
    ]
}

async fn start(serve_args: &[&str]) -> Site {
    let site = Site::start("slack", serve_args).await;
    let ines = json!({"id": "U1", "name": "ines", "profile": {"real_name": "Inês Sá", "email": "ines@quay.test"}});
    let kai = json!({"id": "U3", "name": "kai", "is_restricted": true});
    site.write("users.json", json!([ines, {"id": "U2", "name": "jon"}, kai]));
    let all = ["U1", "U2", "U3"];
    site.write(
        "channels.json",
        json!([{"id": "C1", "name": "quay", "creator": "U1", "members": all}]),
    );
    site.write(
        "groups.json",
        json!([{"id": "G1", "name": "crew", "creator": "U2", "members": ["U1", "U2"]}]),
    );
    site.write("dms.json", json!([{"id": "D1", "members": ["U1", "U2"]}]));
    site.write("mpims.json", json!([{"id": "G2", "name": "mpdm-1", "members": all}]));
    site.write("quay/1970-01-01.json", json!(quay()));
    let chart = json!({"files": [{"id": "F1", "name": "chart.txt"}], "reactions": [{"name": "eyes", "users": ["U3"]}]});
    let lost = json!({"ts": "12.000100", "user": "U1", "files": [{"id": "F2", "name": "lost.png"}]});
    site.write(
        "crew/1970-01-01.json",
        json!([message(11, "U2", "private", chart), lost]),
    );
    site.write("__uploads/F1/chart.txt", "north");
    site.write("D1/1970-01-01.json", json!([message(20, "U1", "only us", json!({}))]));
    site.write(
        "mpdm-1/1970-01-01.json",
        json!([message(21, "U3", "all three", json!({}))]),
    );
    site
}

#[tokio::test]
async fn a_repeated_import_keeps_the_format_of_each_message() {
    let site = Site::start("slack", &[]).await;
    site.write("channels.json", json!([{"id": "C1", "name": "quay"}]));
    site.write("quay/1970-01-01.json", json!([message(1, "U1", "*new*", json!({}))]));
    site.import(&[]).await;
    // An earlier version stored this.
    let old = json!({"text": "*old* db8:💯1", "client_id": "slack:2.000100", "sender": "u1",
                     "sent_at": "1970-01-01T00:00:02.000Z"});
    site.call(
        Call::post("/v1/rooms/quay/messages/batch", &json!({"messages": [old]})),
        201,
    )
    .await;

    let edited = |second, text| message(second, "U1", text, json!({"edited": {"ts": "9.0"}}));
    site.write(
        "quay/1970-01-01.json",
        json!([edited(1, "2*3*4"), edited(2, "*old* db8::100:1")]),
    );
    assert_mentions(&site.import(&[]).await.0, &["edits 1/1/0"]);
    assert_mentions(
        &site.transcript().await,
        &["u1: 2\\*3\\*4 attributes={format:markdown}\n", "u1: *old* db8:💯1\n"],
    );
}

#[tokio::test]
async fn channels_are_named_by_their_rooms_and_a_large_conversation_is_a_private_room() {
    let site = Site::start("slack", &[]).await;
    site.call(Call::post("/v1/rooms", &json!({"room": "dock", "kind": "public"})), 201)
        .await;
    let channels = json!([{"id": "C1", "name": "quay"}, {"id": "C2", "name": "dock"}]);
    site.write("channels.json", channels);
    let ten = Vec::from_iter((0..10).map(|number| format!("U{number}")));
    site.write("mpims.json", json!([{"id": "G1", "members": ten}]));
    site.write("G1/1970-01-01.json", json!([message(9, "U1", "ten", json!({}))]));
    let messages = [
        message(1, "U1", "<!channel> see <#C2|old>, <#C9|gone>", json!({})),
        message(2, "U1", "*see <#C2>* `<#C1> <!everyone>`", json!({})),
        message(3, "U1", "<!everyone>", json!({"thread_ts": "1.000100"})),
    ];
    site.write("quay/1970-01-01.json", json!(messages));
    site.import(&[]).await;
    let expected = [
        "chat- (group) u0 u1 u2",
        "u1: @channel see #dock-2, #gone mentions=room attributes={room_links:[dock-2]}\n",
        "u1: **see #dock-2** `#quay @everyone` attributes={format:markdown,room_links:[dock-2]}\n",
        "u1: @everyone thread=1\n",
    ];
    assert_mentions(&site.transcript().await, &expected);
}

#[tokio::test]
async fn an_export_is_imported_once_and_a_dry_run_predicts_it() {
    let site = start(&[]).await;
    let dry = site.import(&["--dry-run"]).await;
    assert_eq!(site.transcript().await, "");
    assert_eq!(site.get("/v1/users").await["users"], json!([]));

    let (totals, lines) = site.import(&[]).await;
    assert_eq!(
        totals,
        "people 4/0/0, rooms 4/0/0, members 5/0/0, messages 10/0/1, threads 2/0/0, edits 1/0/0, reactions 2/0/1, \
         pins 1/0/0, files 1/0/1, emoji 0/0/1"
    );
    assert_eq!(totals, dry.0);
    let left_out = [
        "message 7.000100 in quay: it has no text",
        "file lost.png of message 12.000100 in crew: the export does not contain it",
        "reaction 👀 of kai to message 11.000100 in crew: the user is not a member",
    ];
    assert_mentions(&lines, &left_out);
    assert_mentions(&dry.1, &left_out);
    assert_eq!(site.transcript().await, TRANSCRIPT);
    let ines = site.get("/v1/users/ines").await;
    assert_eq!([&ines["display_name"], &ines["email"]], ["Inês Sá", "ines@quay.test"]);
    assert_eq!(site.get("/v1/users/kai").await["guest"], true);
    assert_eq!(site.get("/v1/rooms/quay/pins").await["pins"][0]["message"]["seq"], 2);
    assert_eq!(site.get("/v1/sessions?user=jon").await["sessions"], json!([]));

    assert_eq!(
        site.import(&[]).await.0,
        "people 0/4/0, rooms 0/4/0, members 0/5/0, messages 0/10/1, threads 0/2/0, edits 0/1/0, reactions 0/2/1, \
         pins 0/1/0, files 0/1/1, emoji 0/0/1"
    );
    assert_eq!(site.transcript().await, TRANSCRIPT);

    // A redacted message is also found by the hash of its client id, so its file is not uploaded again.
    let strict = Call::new(Method::PATCH, "/v1/policy").json(&json!({"strict_deletion": true}));
    site.call(strict, 200).await;
    site.call(Call::delete("/v1/rooms/crew/messages/1"), 204).await;
    assert_mentions(&site.import(&[]).await.0, &["messages 0/10/1", "files 0/0/1"]);
}

#[tokio::test]
async fn nothing_is_sent_if_the_export_is_damaged_or_a_private_channel_would_be_public() {
    let site = start(&[]).await;
    let public = site.run(None, &["--public", "crew"]).await;
    site.write("quay/1970-01-02.json", "[{\"ts\": ");
    let damaged = site.run(None, &[]).await;
    assert_eq!(
        (public.code, damaged.code),
        (Some(2), Some(2)),
        "{public:?} {damaged:?}"
    );
    assert_mentions(&damaged.stderr, &["quay/1970-01-02.json", "incomplete"]);
    assert_eq!(site.get("/v1/users").await["users"], json!([]));
}

mod long {
    use super::*;

    #[tokio::test]
    async fn people_who_left_are_suspended_and_channels_are_archived_once() {
        let site = Site::start("slack", &[]).await;
        let users =
            json!([{"id": "U1", "name": "ines", "deleted": false}, {"id": "U2", "name": "jon", "deleted": true}]);
        site.write("users.json", users);
        let topic = json!({"value": "tides &amp; <https://a.test|maps> by <@U1>"});
        let old = json!({"id": "C1", "name": "old", "is_archived": true, "topic": topic});
        site.write(
            "channels.json",
            json!([old, {"id": "C2", "name": "live", "is_archived": false}]),
        );
        // The history comes in two exports.
        for day in [1, 2] {
            site.write(
                &format!("old/1970-01-0{day}.json"),
                json!([message(day, "U2", "bye", json!({}))]),
            );
            assert_mentions(&site.import(&[]).await.0, &["messages 1/"]);
            assert_eq!(site.get("/v1/rooms/old").await["archived"], true);
            assert_eq!(site.get("/v1/suspensions").await["suspensions"][0]["user"], "jon");
        }
        for (change, count) in [
            (json!({"edited": {"ts": "9.0"}}), "edits 1/0/0"),
            (
                json!({"reactions": [{"name": "tea", "users": ["U1"]}]}),
                "reactions 1/0/0",
            ),
        ] {
            site.write("old/1970-01-02.json", json!([message(2, "U2", "farewell", change)]));
            assert_mentions(&site.import(&[]).await.0, &[count]);
            assert_eq!(site.get("/v1/rooms/old").await["archived"], true);
        }

        // Ines and the room `live` are in use here when Slack closes them.
        site.call(Call::delete("/v1/rooms/old/archive"), 204).await;
        site.call(Call::delete("/v1/users/jon/suspension"), 204).await;
        site.cluster.sign_in(1, "ines").await.unwrap();
        site.call(Call::post("/v1/rooms/live/messages", &json!({"text": "hi"})), 201)
            .await;
        site.write(
            "users.json",
            json!([{"id": "U1", "deleted": true}, {"id": "U2", "deleted": true}]),
        );
        site.write(
            "channels.json",
            json!([old, {"id": "C2", "name": "live", "is_archived": true}]),
        );
        assert_mentions(
            &site.import(&[]).await.1,
            &["but is signed in here", "but its room live is not"],
        );
        assert_eq!(site.get("/v1/suspensions").await["suspensions"], json!([]));
        assert_ne!(site.get("/v1/rooms/old").await["archived"], true);

        let topic = &site.get("/v1/rooms/old").await["attributes"]["topic"];
        assert_eq!(topic, "tides & maps (https://a.test) by @ines");
    }

    #[tokio::test]
    async fn what_was_deleted_comes_back_only_on_purpose() {
        let site = start(&[]).await;
        site.import(&[]).await;
        site.cluster.sign_in(1, "jon").await.unwrap();
        let unreact = Call::delete("/v1/rooms/quay/messages/2/reactions/%3Aoar%3A");
        site.call(unreact.as_user("jon"), 204).await;
        for path in ["/v1/rooms/quay/messages/2/pin", "/v1/rooms/crew", "/v1/users/tide-bot"] {
            site.call(Call::delete(path), 204).await;
        }
        let before = site.transcript().await;
        let (totals, lines) = site.import(&[]).await;
        assert_mentions(
            &totals,
            &["people 0/3/1", "rooms 0/3/1", "reactions 0/1/1", "pins 0/0/1"],
        );
        assert_mentions(&lines, &["channel crew: its room was deleted (see --recreate)"]);
        assert_eq!(site.transcript().await, before);
        assert_mentions(
            &site.import(&["--recreate", "crew"]).await.0,
            &["people 0/3/1", "rooms 1/3/0"],
        );

        // The only owner has left the channel.
        site.write("groups.json", json!([{"id": "G1", "name": "crew", "members": ["U1"]}]));
        assert_mentions(&site.import(&[]).await.1, &["the export may be older"]);
        let later = json!([message(13, "U1", "later", json!({}))]);
        site.write("crew/1970-01-02.json", later);
        site.import(&[]).await;
        assert_mentions(&site.transcript().await, &["crew (group) ines*\n"]);
    }

    #[tokio::test]
    async fn two_imports_at_once_make_each_user_once_and_later_ones_name_what_they_do_not_change() {
        let site = start(&[]).await;
        tokio::join!(site.import(&[]), site.import(&[]));
        assert_eq!(site.transcript().await, TRANSCRIPT);
        assert_eq!(list(&site.get("/v1/users").await["users"]).len(), 4);

        site.write("groups.json", json!([{"id": "G1", "name": "crew", "members": ["U2"]}]));
        site.write("more.zip", "");
        site.write("dock/1970-01-01.json", json!([message(30, "U1", "hi", json!({}))]));
        assert_mentions(
            &site.import(&["--dry-run"]).await.1,
            &[
                "ines is not in channel crew",
                "skipped more.zip",
                "names the folder dock/",
            ],
        );
    }

    #[tokio::test]
    async fn a_newer_export_adds_what_is_new_and_undoes_no_change() {
        let site = start(&[]).await;
        site.import(&[]).await;
        let patch = |path: &str, body: Value| Call::new(Method::PATCH, path).json(&body);
        site.call(patch("/v1/users/jon", json!({"user": "jonas"})), 200).await;
        site.call(Call::delete("/v1/rooms/crew/members/ines"), 204).await;
        site.call(Call::delete("/v1/rooms/quay/messages/3"), 204).await;
        site.call(Call::delete("/v1/users/kai?erase=true"), 202).await;
        eventually("the erasure ends", WAIT_LIMIT, async || {
            let is_done = site.get("/v1/erasures").await["erasures"][0]["done_at"].is_string();
            if is_done { Ok(()) } else { Err("it is running") }
        })
        .await
        .unwrap();

        let mut messages = quay();
        messages[3]["reactions"] = json!([{"name": "tada", "users": ["U1"]}]);
        (messages[4]["text"], messages[4]["edited"]) = ("edited there".into(), json!({"ts": "50.000000"}));
        messages.push(message(8, "U2", "late answer", json!({"thread_ts": "2.000100"})));
        site.write("quay/1970-01-01.json", json!(messages));
        let (totals, lines) = site.import(&[]).await;
        assert_mentions(
            &totals,
            &["people 0/3/1", "messages 1/9/2", "edits 1/1/0", "reactions 1/2/1"],
        );
        assert_mentions(&lines, &["message 21.000100 in mpdm-1: an admin has erased the user"]);
        let transcript = site.transcript().await;
        let expected = [
            "crew (group) jonas*\n",
            "tide-bot: \n",
            "ines+🎉\n",
            "jon: edited there\n",
        ];
        assert_mentions(&transcript, &expected);
        assert!(transcript.ends_with("jonas: late answer thread=2\n"), "{transcript}");
        assert!(
            !transcript.contains("all three") && !transcript.contains("kai:"),
            "{transcript}"
        );

        site.call(patch("/v1/rooms/quay/messages/5", json!({"text": "edited here"})), 200)
            .await;
        site.import(&[]).await;
        assert_eq!(
            site.transcript().await,
            transcript.replace("edited there", "edited here")
        );

        let hidden = json!([{"id": "C1", "name": "quay", "is_private": true}]);
        site.write("channels.json", hidden);
        assert_mentions(
            &site.import(&[]).await.1,
            &["channel quay: the channel has become private"],
        );

        let (totals, lines) = site.import(&["--source", "other", "--dry-run"]).await;
        assert_mentions(&totals, &["people 3/0/1"]);
        assert_mentions(&lines, &["person U3: an admin has erased a user of that name"]);
        let namesake = ["--source", "other", "--dry-run", "--namesake", "U3"];
        assert_mentions(&site.import(&namesake).await.0, &["people 4/0/0"]);
    }

    #[tokio::test]
    async fn users_and_rooms_that_have_a_name_first_get_nothing_unless_merged() {
        for (flags, crew, users) in [(&[][..], "ines-2 jon*", 5), (&["--merge-users"], "ines jon*", 4)] {
            let site = start(&[]).await;
            site.call(Call::post("/v1/users", &json!({"user": "ines"})), 201).await;
            site.call(Call::post("/v1/rooms", &json!({"room": "crew", "kind": "public"})), 201)
                .await;
            assert_mentions(&site.import(flags).await.1, &["channel crew becomes room crew-2"]);
            assert_mentions(
                &site.transcript().await,
                &[&format!("crew (public)\ncrew-2 (group) {crew}\n")],
            );
            assert_eq!(list(&site.get("/v1/users").await["users"]).len(), users);
        }
    }

    /// The admin's quota of files stops the import in its third channel.
    #[tokio::test]
    async fn an_interrupted_import_resumes_and_the_admin_is_in_no_private_room() {
        let site = start(&["--file-quota", "2"]).await;
        let password = json!({"user": "admin", "password": "low water mark"});
        site.call(Call::post("/v1/users", &password), 201).await;
        let session = site.cluster.expect(1, Call::post("/v1/sessions", &password), 201).await;
        let session = session.unwrap().json().unwrap();
        let token = session["token"].as_str();
        assert_mentions(&site.run(token, &[]).await.stderr, &["only root and admins"]);

        let promote = Call::new(Method::PATCH, "/v1/users/admin").json(&json!({"role": "admin"}));
        site.call(promote, 200).await;
        let stopped = site.run(token, &[]).await;
        assert_eq!(stopped.code, Some(1), "{stopped:?}");
        assert_mentions(&stopped.stderr, &["again to resume"]);
        assert_mentions(&site.import(&[]).await.0, &["messages 3/7/1", "files 1/0/1"]);
        let expected = TRANSCRIPT.replace("(public)", "(public) admin*");
        assert_eq!(site.transcript().await, expected);
    }
}
