//! Tests that a repeated import of Slack adds the files, avatars and emoji that were missing, and nothing that was deleted.

use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};

use quorate_torture::cli;
use quorate_torture::http::Call;
use quorate_torture::receiver::Receiver;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use super::{IMPORT_TIMEOUT, PICTURE, Site, assert_mentions, list, text};

/// Stands for Slack. Returns the paths of its requests too.
async fn start_slack() -> (Receiver, Arc<Mutex<Vec<String>>>) {
    let paths = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&paths);
    let server = Receiver::start_with_bodies(Ipv4Addr::LOCALHOST.into(), move |request| {
        let (path, headers) = (request.uri().path(), request.headers());
        seen.lock().unwrap().push(path.to_owned());
        let has_token = headers
            .get("authorization")
            .is_some_and(|value| value == "Bearer xoxp-1");
        let picture = format!("http://{}/picture", headers["host"].to_str().unwrap());
        let emoji = json!({"oar": picture, "paddle": "alias:oar", "sail": picture, "yay": "alias:tada"});
        let body = match path {
            "/picture" => PICTURE.to_owned(),
            "/api/emoji.list" if has_token => json!({"ok": true, "emoji": emoji}).to_string(),
            "/files-pri/closed" if !has_token => "<!DOCTYPE html>Sign in".to_owned(),
            _ => "north".to_owned(),
        };
        (StatusCode::OK, body)
    });
    (server.await.unwrap(), paths)
}

mod long {
    use super::*;

    #[tokio::test]
    async fn later_imports_add_what_was_missing_but_not_what_was_deleted() {
        let (site, (slack, paths)) = (Site::start("slack", &[]).await, start_slack().await);
        let url = slack.url();
        let user = |id, name| json!({"id": id, "name": name, "profile": {"image_original": format!("{url}picture")}});
        site.write("users.json", json!([user("U1", "ines"), user("U2", "jon")]));
        site.write("channels.json", json!([]));
        site.write(
            "groups.json",
            json!([{"id": "G1", "name": "crew", "members": ["U1", "U2"]}]),
        );
        let message = |second: u32, text: &str, names: &str| {
            let files = names.split(' ').map(|name| {
                json!({"id": format!("F{name}"), "name": name, "size": 5,
                       "url_private": format!("{url}files-pri/{name}?t=xoxe-2")})
            });
            json!({"ts": format!("{second}.0"), "user": "U1", "text": text, "files": Vec::from_iter(files)})
        };
        let mut messages = [
            message(1, "*one*", "_a_ closed"),
            message(2, "two", "deleted b"),
            message(3, "three", "redacted"),
            message(4, "four", "taken c"),
        ];
        messages[0]["reactions"] = json!([{"name": "oar", "users": ["U2"]}]);
        site.write("crew/1970-01-01.json", json!(messages));
        site.write("attachments/Fdeleted-x", "south");
        site.write("attachments/Ftaken-x", "south");
        site.write("attachments/Fb-x", "<html>Sign in");

        let import = ["import", "slack", site.export.to_str().unwrap()];
        let first = cli::run(site.cluster.cli(&import), IMPORT_TIMEOUT).await.unwrap();
        let summary = [
            "files left out: 4, because the export has only a link to it\n  Import again with --download",
            "files left out: 1, because the export has a sign-in page in its place\n",
            "avatars left out: 2",
            "emoji left out: 1, because the export has no list of custom emoji\n",
        ];
        assert_mentions(&first.stdout, &summary);

        let patch = |path: &str, body: Value| Call::new(Method::PATCH, path).json(&body);
        let deleted = &site.get("/v1/rooms/crew/messages/2").await["files"][0]["id"];
        site.call(Call::delete(format!("/v1/files/{}", text(deleted))), 204)
            .await;
        site.call(Call::delete("/v1/rooms/crew/messages/3"), 204).await;
        let edit = json!({"text": "mine\n[file: c]", "files": []});
        site.call(patch("/v1/rooms/crew/messages/4", edit), 200).await;

        let flags = ["--download", "--slack-url", url, "--download-allow", "127.0.0.1"];
        let mut dry = site.cluster.cli(&[&import[..], &flags, &["--dry-run"]].concat());
        dry.env("SLACK_TOKEN", "xoxp-1");
        let dry = cli::run(dry, IMPORT_TIMEOUT).await.unwrap().stdout;
        let dry = Vec::from_iter(dry.split_whitespace()).join(" ");
        assert_mentions(&dry, &["files 4 1 1 avatars 2 0 0 emoji 3 1 0"]);
        assert_eq!(*paths.lock().unwrap(), ["/api/emoji.list"]);

        let token = site.cluster.folder().join("slack-token");
        let download = async |content: &str| {
            std::fs::write(&token, content).unwrap();
            let flags = [&flags[..], &["--slack-token-file", token.to_str().unwrap()]].concat();
            let (totals, lines) = site.import(&flags).await;
            assert!(!lines.contains("xox"), "{lines}");
            (totals, lines)
        };
        let (totals, lines) = download("xoxp-revoked").await;
        assert_mentions(&totals, &["files 3/1/2, avatars 2/0/0, emoji 0/0/1"]);
        assert_mentions(
            &lines,
            &["file closed of message 1.0 in crew: its link needs a sign-in"],
        );
        let avatar = &site.get("/v1/users/jon").await["avatar"];
        site.call(Call::get(format!("/v1/files/{}", text(avatar))), 200).await;
        site.call(patch("/v1/users/jon", json!({"avatar": null})), 200).await;

        assert_mentions(
            &download("xoxp-1").await.0,
            &["files 1/3/2, avatars 0/1/1, emoji 3/1/0"],
        );
        site.call(Call::delete("/v1/emoji/oar"), 204).await;
        paths.lock().unwrap().clear();

        // A later edit in Slack brings back no placeholder of a deleted file.
        (messages[1]["text"], messages[1]["edited"]) = ("second".into(), json!({"ts": "9.0"}));
        site.write("crew/1970-01-01.json", json!(messages));
        for edits in ["edits 1/0/0", "edits 0/1/0"] {
            assert_mentions(
                &download("xoxp-1").await.0,
                &[edits, "files 0/4/2, avatars 0/1/1, emoji 0/2/2"],
            );
        }
        assert_eq!(*paths.lock().unwrap(), ["/api/emoji.list"; 2]);
        assert_eq!(
            site.transcript().await,
            "\
crew (group) ines jon
  00:00:01 ines: **one** attributes={format:markdown} _a_=north closed=north jon+:oar:
  00:00:02 ines: second b=north
  00:00:03 ines:\x20
  00:00:04 ines: mine c=north
"
        );
        assert_eq!(site.get("/v1/users/jon").await["avatar"], Value::Null);
        let emoji = site.get("/v1/emoji").await;
        assert!(
            list(&emoji["emoji"]).iter().map(|emoji| &emoji["name"]).eq(["sail"]),
            "{emoji}"
        );
    }
}
