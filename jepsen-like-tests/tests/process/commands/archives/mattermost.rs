//! Tests the reader of Mattermost's exports.

use serde_json::{Value, json};

use super::{PICTURE, Site, assert_mentions};

mod long {
    use super::*;

    #[tokio::test]
    async fn teams_replies_hooks_and_direct_posts_are_imported_once() {
        let site = Site::start("mattermost", &[]).await;
        let channel = |team, name, kind| ("channel", json!({"team": team, "name": name, "type": kind}));
        let teams = |roles| json!([{"name": "sea", "channels": [{"name": "quay"}, {"name": "crew", "roles": roles}]}]);
        let post = |channel: &str, user: &str, time: u64, text: &str, mut more: Value| {
            (more["team"], more["channel"], more["user"]) = ("sea".into(), channel.into(), user.into());
            (more["create_at"], more["message"]) = (time.into(), text.into());
            ("post", more)
        };
        let thread = json!({"replies": [{"user": "jon", "create_at": 1000, "message": "early reply"}],
                            "reactions": [{"user": "jon", "emoji_name": "+1"}], "edit_at": 9000});
        let hook = json!({"props": {"override_username": "tides", "attachments": [{"text": "High tide"}]}});
        let files = json!({"attachments": [{"path": "2024/chart.txt"}, {"path": "../../secret.txt"}], "replies": null});
        let lines = [
            ("version", json!(1)),
            ("team", json!({"name": "sea", "allow_open_invite": true})),
            ("team", json!({"name": "land"})),
            channel("sea", "quay", "O"),
            channel("sea", "crew", "P"),
            channel("land", "quay", "O"),
            (
                "user",
                json!({"username": "ines.s", "teams": teams("channel_admin channel_user")}),
            ),
            (
                "user",
                json!({"username": "jon", "teams": teams("channel_user"), "profile_image": "a.gif"}),
            ),
            ("emoji", json!({"name": "oar", "image": "a.gif"})),
            post("quay", "ines.s", 3000, "", hook),
            post("quay", "jon", 2000, "Ask @ines.s. Not a@jon or @nobody", thread),
            post("quay", "jon", 2000, "same millisecond in ~crew, ~none", json!({})),
            post("crew", "jon", 4000, "chart", files),
            (
                "direct_post",
                json!({"channel_members": ["jon", "ines.s"], "user": "jon", "create_at": 5000, "message": "hi"}),
            ),
        ];
        let lines = lines.map(|(kind, value)| format!("{}\r\n", json!({"type": kind, kind: value})));
        site.write("import.jsonl", lines.concat());
        site.write("data/2024/chart.txt", "north");
        site.write("data/a.gif", PICTURE);
        site.write("../secret.txt", "secret");
        assert_mentions(&site.import(&[]).await.1, &["secret.txt", "leads outside the export"]);
        assert_mentions(
            &site.import(&[]).await.0,
            &["messages 0/6/0", "avatars 0/1/0, emoji 0/1/0"],
        );
        assert_eq!(
            site.transcript().await,
            "\
direct: (direct) ines.s* jon*
  00:00:05 jon: hi
land-quay (group)
sea-crew (group) ines.s* jon
  00:00:04 jon: chart | [file: secret.txt] chart.txt=north
sea-quay (public) ines.s jon
  00:00:02 jon: Ask @ines.s. Not a@jon or @nobody mentions=[ines.s] attributes={edited_at:1970-01-01T00:00:09.000Z} jon+👍
  00:00:01 jon: early reply thread=1
  00:00:02 jon: same millisecond in #sea-crew, ~none attributes={room_links:[sea-crew]}
  00:00:03 tides: High tide
"
        );
    }
}
