//! Tests the reader of Telegram Desktop's JSON.

use serde_json::{Value, json};

use super::{Site, assert_mentions};

/// Returns a message that was sent in the second `id` of 2021.
fn message(id: u32, (from_id, from): (&str, &str), text: Value, mut more: Value) -> Value {
    (more["id"], more["from_id"], more["from"], more["text"]) = (id.into(), from_id.into(), from.into(), text);
    more["date_unixtime"] = (1_609_459_200 + id).to_string().into();
    more
}

#[tokio::test]
async fn namesakes_stay_two_people_and_a_new_export_continues_an_old_one() {
    let site = Site::start("telegram", &[]).await;
    let old = json!({"id": 1, "date": "2021-01-01T01:00:01", "edited": "1970-01-01T01:00:00", "from": "Sam",
                     "from_id": (1_u64 << 32) + 31, "text": "bass"});
    let chat = json!({"name": "Sea Choir", "type": "private_supergroup", "id": (2_u64 << 32) + 7, "messages": [old]});
    site.write("result.json", chat);
    site.import(&["--time-zone", "Europe/Berlin"]).await;

    let (bass, alto, ines) = (("user31", "Sam"), ("user32", "Sam"), ("user11", "Ines"));
    let rich = json!([{"type": "mention_name", "text": "Sam", "user_id": 32}, " see ",
                      {"type": "text_link", "text": "this", "href": "https://quay.test"}]);
    let reactions = json!([{"emoji": "🍵", "count": 1, "recent": [{"from": "Sam", "from_id": "user31"}]}]);
    let poll = json!({"question": "When?", "answers": [{"text": "now", "voters": 2}]});
    let messages = [
        message(1, bass, "bass".into(), json!({})),
        message(
            2,
            alto,
            "alto".into(),
            json!({"reply_to_message_id": 1, "reactions": reactions}),
        ),
        json!({"id": 3, "type": "service", "date_unixtime": "1609459203", "actor": "Ines", "actor_id": "user11",
               "action": "topic_created", "title": "Songs", "text": ""}),
        message(
            4,
            ines,
            rich,
            json!({"reply_to_message_id": 3, "photo": "photos/1.jpg"}),
        ),
        message(5, alto, "".into(), json!({"reply_to_message_id": 4, "poll": poll})),
        message(
            6,
            bass,
            "".into(),
            json!({"file": "(File not included.)", "file_name": "song.ogg",
                   "inline_bot_buttons": [[{"type": "url", "text": "Play", "data": "https://quay.test"}]]}),
        ),
    ];
    let choir = json!({"name": "Sea Choir", "type": "private_supergroup", "id": 7, "messages": messages});
    let direct = json!({"name": "Sam", "type": "personal_chat", "id": 32, "messages": [message(7, ines, "hi".into(), json!({}))]});
    let tides = json!({"name": "Tides", "type": "public_channel", "id": 8, "messages": []});
    let owner = json!({"user_id": 11, "first_name": "Ines"});
    // Telegram writes the owner before the chats.
    let chats = json!({"list": [choir, direct, tides]});
    site.write(
        "result.json",
        format!(r#"{{"personal_information": {owner}, "chats": {chats}}}"#),
    );
    site.write("photos/1.jpg", "picture");
    assert_mentions(
        &site.import(&[]).await.0,
        &["people 2/1/0", "messages 6/1/0", "threads 1/0/0"],
    );
    assert_eq!(
        site.transcript().await,
        "\
direct: (direct) ines* sam-2*
  00:00:07 ines: hi
sea-choir (group) ines sam sam-2
  00:00:01 sam: bass
  00:00:02 sam-2: alto reply_to=1 sam+🍵
  00:00:03 ines: topic created: Songs kind=system
  00:00:04 ines: @sam-2 see [this](https://quay.test) thread=3 mentions=[sam-2] attributes={format:markdown} 1.jpg=picture
  00:00:05 sam-2: When? | - now (2) thread=3 reply_to=4
  00:00:06 sam: [Play https://quay.test] | [file: song.ogg]
tides (public) ines
"
    );
}
