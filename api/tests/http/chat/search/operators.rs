//! Tests `from:`, `in:`, `has:` and the operators for days.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::json;

use super::{NOTHING, change, found, page};
use crate::harness::Node;

fn query(text: &str) -> String {
    let text = utf8_percent_encode(text, NON_ALPHANUMERIC);
    format!("{text}&operators=true&order=newest&time_zone=Asia/Tokyo")
}

async fn team() -> Node {
    let node = Node::with_fixtures().await;
    for (user, name) in [("cora.v", "Cora Valdés"), ("cora.w", "Cora Wu"), ("coral", "Reef")] {
        change(&node, "POST", "users", json!({"user": user, "display_name": name})).await;
    }
    for (room, title, members) in [("lp", "Launch plan", &["ann"][..]), ("board", "Secret plan", &[])] {
        let room = json!({"room": room, "kind": "group", "title": title, "members": members});
        change(&node, "POST", "rooms", room).await;
    }
    // The day in Tokyo changes between the first two.
    let messages = [
        ("cora.v", "2020-01-31T14:59:59Z", "tea at https://example.de"),
        ("cora.w", "2020-01-31T15:00:00Z", "tea, says the www"),
        ("ann", "2020-03-01T00:00:00Z", "from: the desk"),
    ];
    let messages = messages.map(|(sender, at, text)| json!({"sender": sender, "sent_at": at, "text": text}));
    change(
        &node,
        "POST",
        "rooms/lp/messages/batch",
        json!({ "messages": messages }),
    )
    .await;
    node
}

#[tokio::test]
async fn operators_filter_by_names_and_local_days() {
    let node = team().await;
    for (text, expected) in [
        ("from:@cora.v", &[1_u64][..]),
        ("tea From:\"cora valdes\"", &[1]),
        ("from:wu", &[2]),
        ("from:me", &[3]),
        ("sender:me channel:lp", &[3]),
        ("stream:lp --tea \"-says\"", &[2]),
        ("in:#lp", &[3, 2, 1]),
        ("in:“Launch plan” tea", &[2, 1]),
        ("in:plan has:link", &[1]),
        ("has:file", &[]),
        ("before:2020-02-01", &[1]),
        ("after:2020-01-31", &[3, 2]),
        ("on:2020-02 before:today", &[2]),
        ("after:2020", &[]),
        ("\"from: the\"", &[3]),
        ("https://example.de", &[1]),
    ] {
        let page = page(&node, "ann", &query(text)).await;
        let results = page["results"].as_array().unwrap().iter();
        let seqs = Vec::from_iter(results.map(|result| result["message"]["seq"].as_u64().unwrap()));
        assert_eq!(seqs, expected, "{text}");
    }
    assert_eq!(found(&node, "ann", "from:the").await, ["[from: the] desk"]);

    let as_ann = [("x-quorate-user", "ann")];
    let direct = node.send_empty("PUT", "/v1/direct/coral", &as_ann).await.json();
    assert_eq!(found(&node, "ann", &query("in:@reef tea")).await, NOTHING);
    node.send_messages(direct["room"].as_str().unwrap(), &["our tea"]).await;
    assert_eq!(found(&node, "ann", &query("in:@reef tea")).await, ["our [tea]"]);
}

#[tokio::test]
async fn has_link_finds_what_the_page_shows_as_a_link() {
    let node = Node::with_fixtures().await;
    let texts = ["example.de", "t.me/tea", "http://kettle", "notes.md", "ann@example.com"];
    node.send_messages("hall", &texts).await;
    let page = page(&node, "ann", &query("in:hall has:link")).await;
    let results = page["results"].as_array().unwrap().iter();
    let seqs = Vec::from_iter(results.map(|result| result["message"]["seq"].as_u64().unwrap()));
    assert_eq!(seqs, [3, 2, 1]);
}

#[tokio::test]
async fn a_wrong_operator_is_explained_and_shows_no_private_room() {
    let node = team().await;
    for (text, detail) in [
        ("from:cora", "from:@cora.v (Cora Valdés), from:@cora.w (Cora Wu)"),
        ("from:zed", "found nobody called \"zed\""),
        ("from: ann", "from: needs a person"),
        ("from:ann from:bob", "only one from:"),
        ("in:board", "found no room called \"board\""),
        ("in:secret", "found no room called \"secret\""),
        ("in:@bob", "no direct messages with bob"),
        ("has:wings", "file, image or link"),
        ("before:2020-02-30", "needs a date"),
        ("after:9999", "needs a date"),
        ("tea -from:ann", "cannot leave messages out"),
        ("tea -says", "cannot leave messages out"),
        ("tea is:thread", "is: is not possible"),
        ("with:@bob", "with: is not possible"),
        ("to:me", "to: is not possible"),
    ] {
        let path = format!("/v1/search?q={}", query(text));
        let reply = node.send_empty("GET", &path, &[("x-quorate-user", "ann")]).await;
        let problem = reply.expect(422).json();
        assert!(problem["detail"].as_str().unwrap().contains(detail), "{problem}");
    }
}

#[tokio::test]
async fn a_wrong_operator_has_fields_for_other_languages() {
    let node = team().await;
    for (text, reason, operator, value) in [
        ("from:@zed", "unknown_person", "from", "zed"),
        ("in:@zed", "unknown_person", "in", "zed"),
        ("channel:\"#no such\"", "unknown_room", "in", "no such"),
        ("in:@bob", "no_direct_chat", "in", "bob"),
        ("from:cora", "ambiguous", "from", "cora"),
        ("has:wings", "bad_value", "has", "wings"),
        ("on:", "bad_value", "on", ""),
        ("from:ann from:bob", "repeated", "from", "bob"),
        ("is:thread", "unsupported", "is", "thread"),
        ("tea -\"says\"", "negation", "-", "says"),
    ] {
        let path = format!("/v1/search?q={}", query(text));
        let reply = node.send_empty("GET", &path, &[("x-quorate-user", "ann")]).await;
        let mut expected = json!({"reason": reason, "operator": operator, "value": value});
        if reason == "ambiguous" {
            expected["choices"] = json!(["from:@cora.v (Cora Valdés)", "from:@cora.w (Cora Wu)"]);
        }
        assert_eq!(reply.expect(422).json()["search"], expected, "{text}");
    }
}
