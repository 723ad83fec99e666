use serde_json::{Value, json};

use super::*;
use crate::checker::testing::HistoryBuilder;
use crate::history::Kind;

/// Adds one successful operation.
fn done(script: &mut HistoryBuilder, f: &str, key: &str, asked: Value, answered: Value) {
    let time = script.events().len() as u64;
    script
        .begin(1, time, f, key)
        .value(asked)
        .end(1, time + 1, Kind::Ok)
        .value(answered);
}

fn summary(read: u64, unread: u64, mentions: u64, last_seq: u64) -> Value {
    json!({"room": "tea", "joined_seq": 0, "last_seq": last_seq, "read": read, "unread": unread, "mentions": mentions,
           "last_message": {"count": last_seq}})
}

fn message(seq: u64, sender: &str, mentions: &[&str]) -> Value {
    json!({"event": "message", "room": "tea", "rev": 10 * seq, "seq": seq, "sender": sender, "text": format!("m{seq}"),
           "count": seq, "mentions": mentions})
}

/// Returns a history in which Ann follows the feed while Bob sends messages, mentions Ann and edits a message.
fn followed(events: Vec<Value>, last: Value) -> HistoryBuilder {
    let mut script = HistoryBuilder::default();
    done(&mut script, OVERVIEW, "ann", Value::Null, json!([summary(0, 0, 0, 0)]));
    done(&mut script, READ, "ann", Value::Null, json!(events));
    let mut messages = vec![
        message(1, "ann", &[]),
        message(2, "bob", &["ann"]),
        message(3, "bob", &[]),
    ];
    messages[2]["text"] = json!("better");
    done(&mut script, DRAIN, "tea", Value::Null, json!(messages));
    done(&mut script, DRAIN_ROOMS, "ann", Value::Null, json!([last]));
    script
}

fn events() -> Vec<Value> {
    let edit = json!({"event": "edit", "room": "tea", "rev": 40, "seq": 3, "text": "better"});
    vec![
        message(1, "ann", &[]),
        message(2, "bob", &["ann"]),
        message(3, "bob", &[]),
        edit,
    ]
}

/// Returns the kind of each violation: the text before the colon.
fn violations(script: &HistoryBuilder) -> Vec<String> {
    let judgement = Feeds.check(&script.events()).expect("the history is well-formed");
    let kind = |violation: &String| violation.split(':').next().unwrap_or_default().to_owned();
    judgement.violations.iter().map(kind).collect()
}

#[test]
fn a_feed_that_matches_the_overview_passes_even_with_duplicates() {
    let last = summary(1, 2, 1, 3);
    assert_eq!(violations(&followed(events(), last.clone())), Vec::<String>::new());
    let twice = [events(), events()].concat();
    assert_eq!(violations(&followed(twice, last)), Vec::<String>::new());
}

#[test]
fn a_missing_event_is_found() {
    let message = "not what the feed told";
    let last = || summary(1, 2, 1, 3);
    assert_eq!(violations(&followed(events()[..3].to_vec(), last())), [message]);
    assert_eq!(violations(&followed(events()[..2].to_vec(), last())), [message]);
    let mut gap = events();
    gap.remove(1);
    assert!(violations(&followed(gap, last())).contains(&"no such event can come".to_owned()));
}

#[test]
fn only_events_from_before_leaving_a_room_may_be_redelivered() {
    let after = |rev: u64| {
        let left = json!({"event": "left", "room": "tea", "rev": 45});
        let again = json!({"event": "edit", "room": "tea", "rev": rev, "seq": 3, "text": "better"});
        let mut script = followed([events(), vec![left, again]].concat(), summary(1, 2, 1, 3));
        done(&mut script, DRAIN_ROOMS, "ann", Value::Null, json!([]));
        violations(&script)
    };
    let message = "not what the feed told";
    assert_eq!(after(40), [message]);
    assert_eq!(after(50), ["no such event can come", message]);
}

#[test]
fn wrong_unread_counts_and_read_markers_are_found() {
    for wrong in [summary(1, 3, 1, 3), summary(1, 2, 0, 3), summary(2, 1, 0, 3)] {
        assert!(violations(&followed(events(), wrong)).contains(&"not what the room says".to_owned()));
    }
}

#[test]
fn an_event_delivered_during_a_ban_is_found() {
    let ban = |user: &str, from: u64, to: u64| {
        let mut script = followed(events(), summary(1, 2, 1, 3));
        done(&mut script, BAN, "tea", json!(user), json!([from, to]));
        violations(&script)
    };
    assert_eq!(ban("ann", 25, 35), ["told of a ban's room"]);
    assert_eq!(ban("ann", 40, 50), Vec::<String>::new());
    assert_eq!(ban("bob", 25, 35), Vec::<String>::new());
}
