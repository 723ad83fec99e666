use serde_json::{Value, json};

use super::*;
use crate::checker::testing::HistoryBuilder;
use crate::history::Kind;

/// Returns a history in which `a` and `b` are sent concurrently, and then `c` through `/v1`. The send of `r` is
/// refused, and that of `u` has an unknown outcome.
fn sends() -> HistoryBuilder {
    let mut script = HistoryBuilder::default();
    script.begin(1, 0, SEND, "room").value("a");
    script.begin(2, 1, SEND, "room").value("b");
    script.end(1, 2, Kind::Ok).value("$a").end(2, 3, Kind::Ok).value("$b");
    script.begin(1, 4, SEND, "room").value("c").end(1, 5, Kind::Ok);
    script.begin(1, 6, SEND, "room").value("r").end(1, 7, Kind::Fail);
    script.begin(1, 8, SEND, "room").value("u").end(1, 9, Kind::Info);
    script
}

/// Adds a sync that delivers an event for each word. The word is the event's id, and its first letter is the text.
fn sync(script: &mut HistoryBuilder, f: &str, client: &str, words: &str) {
    let event = |word: &str| json!({ "id": format!("${word}"), "text": word[..1] });
    let events: Vec<Value> = words.split_whitespace().map(event).collect();
    script.begin(3, 10, f, client).end(3, 10, Kind::Ok);
    script.value(json!({ "rooms": { "room": events }, "paged": 1 }));
}

/// Returns the kinds of violations if two clients get these timelines.
fn violations(first: &str, second: &str) -> Vec<String> {
    let mut script = sends();
    sync(&mut script, SYNC, "ada", first);
    sync(&mut script, DRAIN, "ada", "");
    sync(&mut script, DRAIN, "bob", second);
    let mut kinds = script.violation_kinds(&Matrix);
    kinds.dedup();
    kinds
}

#[test]
fn a_good_history_passes_and_is_counted() {
    let mut script = sends();
    sync(&mut script, SYNC, "ada", "b a");
    script.begin(3, 10, SYNC, "ada").end(3, 10, Kind::Fail);
    sync(&mut script, DRAIN, "ada", "c");
    let findings = Matrix.check(&script.events()).expect("the history is well-formed");
    assert_eq!(findings.violations, Vec::<String>::new());
    let expected = [
        ("acknowledged sends", 3),
        ("events from gaps", 1),
        ("refused sends", 1),
        ("sends of unknown outcome", 1),
        ("syncs", 2),
    ];
    assert_eq!(findings.counts.into_iter().collect::<Vec<_>>(), expected);
}

#[test]
fn a_send_of_unknown_outcome_may_appear_late() {
    assert_eq!(violations("a b c u", "a b c u"), Vec::<String>::new());
    assert_eq!(violations("a b c", "a b c u"), Vec::<String>::new());
}

#[test]
fn a_lost_event_is_found() {
    assert_eq!(violations("a c", "a b c"), ["lost"]);
    assert_eq!(violations("a b", "a b"), ["lost"]);
    assert_eq!(violations("", "a b c"), ["lost"]);
}

#[test]
fn a_skipped_event_of_unknown_outcome_is_found() {
    let mut script = sends();
    script.begin(2, 10, SEND, "room").value("d").end(2, 10, Kind::Ok);
    sync(&mut script, DRAIN, "ada", "a b c d");
    sync(&mut script, DRAIN, "bob", "a b c u d");
    assert_eq!(script.violation_kinds(&Matrix), ["lost"]);
}

#[test]
fn an_event_that_is_delivered_or_stored_twice_is_found() {
    assert_eq!(violations("a b b c", "a b c"), ["duplicated"]);
    assert_eq!(violations("a b c c2", "a b c c2"), ["duplicated"]);
}

#[test]
fn two_orders_are_found() {
    assert_eq!(violations("a b c", "b a c"), ["reordered"]);
}

#[test]
fn an_order_against_real_time_is_found() {
    assert_eq!(violations("a c b", "a c b"), ["reordered"]);
}

#[test]
fn an_invented_event_is_found() {
    assert_eq!(violations("a b x c", "a b c"), ["invented"]);
}

#[test]
fn a_refused_send_that_appears_is_found() {
    assert_eq!(violations("a b c r", "a b c r"), ["refused"]);
}

#[test]
fn an_event_with_two_ids_is_found() {
    assert_eq!(violations("a2 b c", "a2 b c"), ["wrong id"]);
    assert_eq!(violations("a b c", "a b c2"), ["wrong id"]);
}

#[test]
fn a_history_without_last_syncs_cannot_be_judged() {
    let mut script = sends();
    assert!(Matrix.check(&script.events()).is_err());
    sync(&mut script, SYNC, "ada", "a b c");
    assert!(Matrix.check(&script.events()).is_err());
}
