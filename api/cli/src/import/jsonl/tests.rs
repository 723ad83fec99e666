use super::*;

fn line(text: &str) -> TextLine {
    TextLine {
        text: text.to_owned(),
        replaced_bytes: 0,
        ended: true,
    }
}

fn message(seq: u64, text: &str, reply_to: Option<u64>) -> Message {
    Message {
        room: "r".into(),
        seq,
        rev: 9,
        sender: "ann".into(),
        sender_id: Some(1),
        sent_at: "2026-01-02T03:04:05.678Z".into(),
        kind: "text".into(),
        text: Some(text.into()),
        client_id: None,
        reply_to,
        thread: None,
        mentions: None,
        files: Vec::new(),
        count: 0,
        edited_at: None,
        streaming: None,
        interrupted: false,
        html: None,
        preview_rev: None,
        forward: false,
        assistant: None,
        buttons: Vec::new(),
        redacted_at: None,
        attributes: None,
    }
}

fn json(message: &Message) -> TextLine {
    line(&serde_json::to_string(message).expect("JSON"))
}

/// Returns a file with these messages, after its check pass.
fn file(messages: &[Message]) -> JsonLines {
    let mut file = JsonLines::new("f");
    for (number, message) in (1..).zip(messages) {
        file.check(number, &json(message)).expect("a message");
    }
    file
}

#[test]
fn the_html_and_an_apps_attributes_stay_apart() {
    let own = serde_json::json!({"matrix_html": "own", "link_preview": {"price": 12}});
    let copies = serde_json::json!({"matrix_html": "a", "link_preview": 9});
    for (html, attributes, expected) in [
        ("a", &copies, (None, serde_json::json!({"matrix_html": "a"}))),
        ("a", &own, (Some("a"), own.clone())),
        ("", &own, (Some(""), own.clone())),
    ] {
        let given = Message {
            html: Some(html.into()),
            preview_rev: Some(9),
            attributes: attributes.as_object().cloned(),
            ..message(1, "hi", None)
        };
        let mut file = file(std::slice::from_ref(&given));
        file.begin(0);
        let sent = file.message(1, &json(&given)).expect("a message");
        assert_eq!((sent.html.as_deref(), serde_json::json!(sent.attributes)), expected);
    }
}

#[test]
fn the_assistant_and_the_buttons_are_kept_unless_the_sender_is_erased() {
    let mut given = Message {
        assistant: Some("Tea".into()),
        buttons: vec![Button::new("yes", "Approve")],
        ..message(1, "hi", None)
    };
    let mut file = file(std::slice::from_ref(&given));
    let mut sent = file.message(1, &json(&given)).expect("a message");
    assert_eq!((&sent.assistant, &sent.buttons), (&given.assistant, &given.buttons));
    crate::import::senders::empty(&mut sent);
    assert_eq!((sent.assistant, sent.buttons), (None, Vec::new()));

    given.buttons.push(Button::new("yes", "Again"));
    assert!(parse(&json(&given)).is_err_and(|why| why.contains("used twice")));
    let foreign = r#"{"sender":"a","sent_at":"2026-01-02T03:04:05Z","text":"","assistant":true,"buttons":["x"]}"#;
    let sent = file.message(1, &line(foreign)).expect("a message");
    assert_eq!((sent.assistant, sent.buttons), (None, Vec::new()));
}

#[test]
fn an_unfinished_message_becomes_an_interrupted_one() {
    for (streaming, interrupted, expected) in [
        (None, false, false),
        (Some(false), false, false),
        (Some(false), true, true),
        (Some(true), false, true),
    ] {
        let given = Message {
            streaming,
            interrupted,
            ..message(1, "half", None)
        };
        let sent = file(std::slice::from_ref(&given)).message(1, &json(&given));
        assert_eq!(sent.expect("a message").interrupted, expected, "{given:?}");
    }
}

#[test]
fn optional_fields_are_kept() {
    let given = Message {
        client_id: Some("c".into()),
        reply_to: Some(1),
        attributes: serde_json::json!({"a": [1, {"b": null}]}).as_object().cloned(),
        kind: "notice".into(),
        ..message(2, "hi", None)
    };
    let mut file = file(&[message(1, "first", None), given.clone()]);
    file.begin(0);
    let sent = file.message(2, &json(&given)).expect("a message");
    assert_eq!(
        sent,
        BatchPost::from(BatchMessage {
            text: "hi".into(),
            client_id: Some("c".into()),
            kind: Some("notice".into()),
            reply_to: Some(1),
            attributes: given.attributes,
            sender: Some("ann".into()),
            sent_at: Some("2026-01-02T03:04:05.678Z".into()),
        })
    );
}

#[test]
fn attributes_may_be_as_large_as_in_a_message() {
    for (bytes, is_valid) in [(60_000, true), (70_000, false)] {
        let large = Message {
            attributes: serde_json::json!({"a": "x".repeat(bytes)}).as_object().cloned(),
            ..message(1, "", None)
        };
        assert_eq!(JsonLines::new("f").check(1, &json(&large)).is_ok(), is_valid);
    }
}

#[test]
fn a_redacted_message_keeps_its_place_with_an_empty_text() {
    let redacted = Message {
        text: None,
        redacted_at: Some("2026-01-03T00:00:00.000Z".into()),
        ..message(1, "", None)
    };
    let mut file = file(std::slice::from_ref(&redacted));
    file.begin(0);
    assert_eq!(file.message(1, &json(&redacted)).expect("a message").text, "");
}

#[test]
fn replies_are_mapped_to_the_new_seqs() {
    let messages = [
        message(11, "a", Some(3)),
        message(12, "b", Some(11)),
        message(14, "c", Some(12)),
    ];
    let mut file = file(&messages);
    file.begin(100);
    let replies: Vec<Option<u64>> = (1..)
        .zip(&messages)
        .map(|(number, message)| file.message(number, &json(message)).expect("a message").reply_to)
        .collect();
    assert_eq!(
        replies,
        [None, Some(101), Some(102)],
        "a reply to a message outside the file loses its reply_to"
    );
}

/// Returns how many lines count as already imported if the room's newest messages are `newest`.
fn done(file: &mut JsonLines, newest: &[Message]) -> u64 {
    assert!(file.scan_history(newest).is_break(), "one page is enough");
    assert_eq!(file.is_imported(1), file.done > 0);
    assert!(!file.is_imported(file.done + 1));
    file.done
}

#[test]
fn the_newest_messages_show_how_many_lines_are_imported() {
    let messages: Vec<Message> = (1..=9).map(|seq| message(seq, &format!("text {seq}"), None)).collect();
    let mut file = file(&messages);
    assert_eq!(done(&mut file, &[]), 0);
    assert_eq!(done(&mut file, &messages[..4]), 4);
    assert_eq!(done(&mut file, &messages[2..7]), 7, "the page is shorter than the file");
    let behind_others = [&[message(1, "other", None)], &messages[..2]].concat();
    assert_eq!(done(&mut file, &behind_others), 2);
    let others_since = [&messages[..4], &[message(5, "other", None)]].concat();
    assert_eq!(
        done(&mut file, &others_since),
        0,
        "only the batches' idempotency keys prevent duplicates here"
    );
    let redacted = Message {
        text: None,
        ..message(1, "", None)
    };
    let emptied = message(1, "", None);
    assert_eq!(fingerprint(&redacted).1, fingerprint(&emptied).1);
}

#[test]
fn lines_that_were_erased_or_edited_since_count_as_imported() {
    let at = |seq: u64| Message {
        sent_at: format!("2026-01-02T03:04:0{seq}.000Z"),
        client_id: Some(seq.to_string()),
        ..message(seq, "secret", None)
    };
    let later = Some("2026-02-01T00:00:00.000Z".to_owned());
    let erased = |seq| Message {
        sender: "(erased)".into(),
        text: None,
        client_id: Some("hash".into()),
        redacted_at: later.clone(),
        ..at(seq)
    };
    let edited = Message {
        text: Some("better".into()),
        edited_at: later.clone(),
        ..at(3)
    };
    let mut file = file(&[at(1), at(2), at(3), at(4), at(5)]);
    assert_eq!(done(&mut file, &[erased(1), at(2), edited, erased(4)]), 4);
    assert_eq!(done(&mut file, &[erased(7)]), 0, "a message of another time is no line");
    let of_another = Message {
        sender: "bob".into(),
        ..erased(1)
    };
    assert_eq!(done(&mut file, &[of_another]), 0, "nor is another sender's");
}

#[test]
fn a_file_that_repeats_itself_is_not_taken_for_done() {
    let messages: Vec<Message> = (1..)
        .zip(["x", "y", "x", "x", "y", "x"])
        .map(|(seq, text)| message(seq, text, None))
        .collect();
    let mut file = file(&messages);
    for lines in 1..=6 {
        assert_eq!(done(&mut file, &messages[..lines]), lines as u64, "{lines} of 6");
    }
    // The room's last messages, "y" and "x", also match lines 2 and 3 of the file. But line 1 does not precede them in
    // the room, so only the final "x" counts, as line 1.
    let others = [message(1, "other", None), message(2, "y", None), message(3, "x", None)];
    assert_eq!(done(&mut file, &others), 1);
}

#[test]
fn a_line_needs_only_sender_time_and_text() {
    let lines = [
        r#"{"sender": "kim", "sent_at": "2024-02-29T07:15:00+01:00", "text": "high tide"}"#,
        r#"{"sender": "lee", "sent_at": "2024-02-29T06:16:00.5Z", "text": "yes", "reply_to": 1, "mood": {}}"#,
    ];
    let mut file = JsonLines::new("f");
    for (number, text) in (1..).zip(lines) {
        file.check(number, &line(text)).expect("a message");
    }
    // The store returns times in UTC with milliseconds, and lines are recognised by that form.
    let there = Message {
        sender: "kim".into(),
        sender_id: Some(1),
        sent_at: "2024-02-29T06:15:00.000Z".into(),
        ..message(1, "high tide", None)
    };
    assert_eq!(done(&mut file, &[there]), 1);
    file.begin(41);
    let sent = file.message(2, &line(lines[1])).expect("a message");
    assert_eq!(
        (sent.reply_to, sent.sent_at.as_deref(), sent.kind.as_deref()),
        (Some(41), Some("2024-02-29T06:16:00.500Z"), Some("text"))
    );
}

#[test]
fn an_invalid_line_is_refused_with_the_reason() {
    let good = serde_json::to_string(&message(1, "x", None)).expect("JSON");
    for (text, word) in [
        (String::new(), "EOF"),
        ("{".into(), "column 1"),
        ("[]".into(), "is not a valid message"),
        (good.replace("\"text\":\"x\"", "\"texts\":1"), "missing field `text`"),
        (good.replace("\"sender\"", "\"user\""), "missing field `sender`"),
        (good.replace(".678Z", ""), "+01:00"),
        (good.replace("2026", "1969"), "since 1970"),
        (good.replace("\"ann\"", "\"a b\""), "sender"),
        (good.replace("2026-01-02T", "2026-13-02T"), "sent_at"),
        (
            good.replace("\"text\":\"x\"", &format!("\"text\":\"{}\"", "x".repeat(65537))),
            "65536 bytes",
        ),
        (good.replace("\"kind\":\"text\"", "\"kind\":\"\""), "kind"),
    ] {
        let why = JsonLines::new("f").check(1, &line(&text)).expect_err(&text);
        assert!(why.contains(word), "{why}");
    }
    let mut file = JsonLines::new("f");
    file.check(1, &line(&good)).expect("a message");
    let why = file.check(2, &line(&good)).expect_err("the same seq again");
    assert!(why.contains("is not greater than"), "{why}");
    let replaced = TextLine {
        text: good,
        replaced_bytes: 1,
        ended: true,
    };
    let why = JsonLines::new("f").check(1, &replaced).expect_err("no text");
    assert!(why.contains("is not valid in its encoding"), "{why}");
}
