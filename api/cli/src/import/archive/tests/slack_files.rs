//! Tests where the files, avatars and emoji of a Slack export are found.

use serde_json::{Value, json};

use super::{System, read, texts};
use crate::import::archive::model::{Emoji, Export};

/// Reads an export whose channel `quay` has this message. Each of the `others` holds 7 bytes.
fn export(message: &Value, others: &str, more: &[(&str, Value)]) -> Export {
    let mut files = vec![
        (
            "channels.json",
            json!([{"id": "C1", "name": "quay"}, {"id": "C2", "name": "emoji"}]),
        ),
        ("quay/1970-01-01.json", json!([message])),
    ];
    files.extend(others.split_whitespace().map(|path| (path, json!("north"))));
    files.extend_from_slice(more);
    read(System::Slack, &files).expect("the export is valid")
}

#[test]
fn a_file_is_found_by_its_id_or_by_its_name_and_size() {
    let found = |name: &str, size: u64, others: &str| {
        let message = json!({"ts": "1.0", "files": [{"id": "F0AAAA1111", "name": name, "size": size}]});
        let export = export(&message, others, &[]);
        let message = export.messages(&export.channels[0]).next().unwrap().unwrap();
        message.files[0].path.clone()
    };
    for path in [
        "__uploads/F0AAAA1111/other.txt",
        "attachments/F0AAAA1111-a.txt",
        "emoji/attachments/F0AAAA1111-a.txt",
        "files/F0AAAA1111/users.json",
        "F0AAAA1111_a.txt",
        "deep/er/F0AAAA1111.txt",
    ] {
        assert_eq!(found("a.txt", 9, path), path);
    }
    for path in [
        "files-pri/T1-F0AAAA1111/download/b",
        "a(F0AAAA1111).txt",
        "quay/files/a.txt",
        "a.txt",
    ] {
        assert_eq!([7, 9].map(|size| found("a.txt", size, path)), [path, ""]);
    }
    for others in [
        "__uploads/F0BBBB2222/a.txt",
        "attachments/F0BBBB2222-F0AAAA1111-a.txt",
        "emoji/files/a.txt",
        "one/a.txt two/a.txt",
    ] {
        assert_eq!(found("a.txt", 7, others), "", "{others}");
    }
    assert_eq!(
        found("a.txt", 7, "F0AAAA1111/a.txt F0AAAA1111/thumb.png"),
        "F0AAAA1111/a.txt"
    );
    assert_eq!(found("users.json", 7, "quay/files/users.json"), "quay/files/users.json");
}

#[test]
fn emoji_come_from_lists_and_from_folders() {
    let short = json!({"a": "https://a.test/a", "b": "alias:a", "c": "https://a.test/c"});
    let full = json!({"a": {"url": "https://a.test/a"}, "b": {"url": "https://a.test/a", "alias_for": "a"},
                      "c": {"url": "https://a.test/c"}});
    for list in [
        ("emoji.json", json!({"ok": true, "emoji": short})),
        ("index.json", short),
        ("x/index.json", full),
    ] {
        let export = export(&json!({}), "x/emojis/a.png x/emojis/d.GIF emoji/e.png", &[list]);
        let all = export.emoji.iter().map(|(name, emoji)| match emoji {
            Emoji::Picture(picture) => format!("{name}={}|{}", picture.path, picture.link),
            Emoji::Alias(original) => format!("{name}={original}"),
        });
        assert_eq!(
            Vec::from_iter(all).join(" "),
            "a=x/emojis/a.png|https://a.test/a b=a c=|https://a.test/c d=x/emojis/d.GIF|"
        );
    }
}

#[test]
fn only_own_pictures_are_avatars() {
    let users = json!([{"id": "U1", "profile": {"image_512": "default"}}, {"id": "U2"},
                       {"id": "U3", "profile": {"image_512": "own", "image_original": "large"}}]);
    let export = export(&json!({"user": "U1"}), "__avatars/U2/a.png", &[("users.json", users)]);
    let avatars = export.people.iter().map(|person| person.avatar.as_ref());
    let avatars = Vec::from_iter(avatars.map(|avatar| avatar.map(|file| format!("{}{}", file.path, file.link))));
    assert_eq!(avatars, [None, Some("__avatars/U2/a.png".into()), Some("own".into())]);
}

#[test]
fn no_message_shows_the_token_of_the_export() {
    let file = json!({"name": "Plan", "is_external": true, "url_private": "https://a.test/p?t=xoxe-1-2"});
    let message = json!({"ts": "1.0", "files": [file], "attachments": [{"image_url": "https://a.test/i?t=xoxe-1-2"}]});
    assert_eq!(
        texts(&export(&message, "", &[])).unwrap(),
        ["https://a.test/i\nhttps://a.test/p <Plan=>"]
    );
}

#[test]
fn rich_text_and_aliases_give_further_names_of_standard_emoji() {
    let emoji = json!({"type": "emoji", "name": "justice", "unicode": "2696-fe0f"});
    let blocks = json!([{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [emoji]}]}]);
    let message = json!({"ts": "1.0", "text": ":justice: :yes: :c: :lost:", "blocks": blocks,
                         "reactions": [{"name": "yes", "users": ["U1"]}]});
    let list = json!({"yes": "alias:yep", "yep": "alias:white_check_mark", "own": "https://a.test/a",
                      "other": "alias:own", "c": "alias:other", "circle": "alias:circle"});
    let mut export = export(&message, "", &[("emoji.json", list)]);
    export.resolve_emoji();
    assert_eq!(texts(&export).unwrap(), ["\u{2696}\u{fe0f} ✅ :c: :lost:"]);
    let message = export.messages(&export.channels[0]).next().unwrap().unwrap();
    assert_eq!(message.reactions[0].0, "✅");
    assert!(matches!(&export.emoji["c"], Emoji::Alias(original) if original == "own"));
    assert_eq!(Vec::from_iter(&export.unknown_emoji), ["lost"]);
}
