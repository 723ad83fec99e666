//! Tests that the general linearizability checker finds the same violations as the specialized register and room
//! checkers.

use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::json;

use super::*;
use crate::checker::register::{CAS, READ as READ_REGISTER, RegisterChecker, WRITE};
use crate::checker::testing::HistoryBuilder;
use crate::history::{DRAIN, Kind, READ, SEND};

fn windows(events: &[Event]) -> Findings {
    Windows.check(events).expect("the history can be judged")
}

#[test]
fn a_history_of_which_more_than_half_is_undecided_is_not_decided() {
    assert!(is_decided(0, 0) && is_decided(0, 1) && is_decided(2, 4));
    assert!(!is_decided(1, 1) && !is_decided(3, 5));
}

#[test]
fn a_concurrent_history_passes_and_a_stale_read_does_not() {
    let mut script = HistoryBuilder::default();
    script.begin(1, 0, WRITE, "k").value("a").end(1, 5, Kind::Ok).rev(1);
    script
        .begin(2, 6, WRITE, "k")
        .value("b")
        .begin(3, 7, READ_REGISTER, "k");
    script
        .end(3, 8, Kind::Ok)
        .value("a")
        .rev(1)
        .begin(3, 9, READ_REGISTER, "k");
    script
        .end(3, 10, Kind::Ok)
        .value("b")
        .rev(2)
        .end(2, 11, Kind::Ok)
        .rev(2);
    let judgement = windows(&script.events());
    assert_eq!((judgement.violations_total, judgement.counts["operations"]), (0, 4));
    script
        .begin(3, 12, READ_REGISTER, "k")
        .end(3, 13, Kind::Ok)
        .value("a")
        .rev(1);
    assert_eq!(windows(&script.events()).violations_total, 1);
}

#[test]
fn a_stale_read_of_a_room_is_found_also_windows_later() {
    let mut script = HistoryBuilder::default();
    let length = 3 * WINDOW_OPERATIONS as u64;
    let mut page = Vec::new();
    for n in 1..=length {
        let text = format!("m{n}");
        script.begin(n, 10 * n, SEND, "hall").value(text.as_str());
        // Some sends get no response but are still in the room.
        if n % 10 != 0 {
            script.end(n, 10 * n + 5, Kind::Ok).seq(n);
        }
        page.push((n, text));
    }
    let end = 10 * length + 10;
    script
        .begin(length + 1, end, READ, "hall")
        .end(length + 1, end + 1, Kind::Ok);
    script.value(json!(page[page.len() - 1..])).seq(length);
    let mut stale = script.clone();
    stale
        .begin(length + 2, end + 2, READ, "hall")
        .end(length + 2, end + 3, Kind::Ok);
    stale.value(json!(page[8..9])).seq(9);
    for script in [&mut script, &mut stale] {
        script
            .begin(length + 3, end + 4, DRAIN, "hall")
            .end(length + 3, end + 5, Kind::Ok);
        script.node(1).value(json!(page));
    }
    let judgement = windows(&script.events());
    assert_eq!(judgement.violations, Vec::<String>::new());
    assert!(judgement.counts["windows"] >= 3, "{judgement:?}");
    let found = windows(&stale.events());
    assert_eq!(found.violations_total, 1, "{found:?}");
}

/// One write hangs while many others complete. The search must not try every order of the operations it overlaps.
#[test]
fn a_write_that_is_answered_late_does_not_stop_the_search() {
    let mut script = HistoryBuilder::default();
    let length = 10 * WINDOW_OPERATIONS as u64;
    script.begin(1, 0, WRITE, "k").value("late");
    for n in 1..length {
        let (at, client) = (10 * n, 2 + n % 4);
        let rev = if n < length / 2 { n } else { n + 1 };
        script.begin(client, at, WRITE, "k").value(n.to_string());
        script.begin(10, at + 1, READ_REGISTER, "k");
        script.end(client, at + 35, Kind::Ok).rev(rev);
        script.end(10, at + 9, Kind::Ok).value(n.to_string()).rev(rev);
    }
    script.end(1, 10 * length + 100, Kind::Ok).rev(length / 2);
    let events = script.sorted();
    let judgement = windows(&events);
    assert_eq!(judgement.violations, Vec::<String>::new());
    let expected = (
        judgement.counts["operations"],
        judgement.counts["undecided windows"],
        judgement.counts["windows too long to search"],
    );
    assert_eq!(expected, (2 * length - 1, 0, 0));
    assert!(judgement.counts["windows"] >= 10, "{judgement:?}");
}

mod long {
    use super::*;

    /// Guards against quadratic run time: comparing all pairs of these operations would exceed the test's time-out.
    #[test]
    fn a_long_history_is_decided() {
        let mut script = HistoryBuilder::default();
        let rounds: u64 = if crate::is_long_run() { 500_000 } else { 100_000 };
        for n in 0..rounds {
            let (at, key) = (10 * n, if n % 2 == 0 { "k" } else { "l" });
            script
                .begin(1, at, WRITE, key)
                .value(n.to_string())
                .begin(2, at + 1, READ_REGISTER, key);
            script.end(1, at + 5, Kind::Ok).rev(n + 1);
            script.end(2, at + 6, Kind::Ok).value(n.to_string()).rev(n + 1);
        }
        let events = script.events();
        let judgement = windows(&events);
        assert_eq!(
            (judgement.violations_total, judgement.counts["operations"]),
            (0, 2 * rounds)
        );
    }
}

/// A client's request to the register, with the delays until it is applied and until the response arrives.
#[derive(Debug, Clone)]
struct Request {
    begin: u64,
    applied_after: u64,
    answered_after: u64,
    what: u8,
}

/// A corruption of the history, such as a wrong rev or wrong times for one operation.
#[derive(Debug, Clone)]
enum Corruption {
    None,
    Rev { which: usize, by: u64 },
    Later { which: usize, by: u64 },
    Swapped { which: usize, with: usize },
    NotRefused { which: usize },
}

#[derive(Debug, Clone)]
struct Recorded {
    invoke: u64,
    complete: Option<u64>,
    f: &'static str,
    asked: serde_json::Value,
    kind: Kind,
    answer: serde_json::Value,
    rev: u64,
}

/// Applies the requests to a correct register and returns the resulting operations.
fn execute(mut asked: Vec<Request>) -> Vec<Recorded> {
    asked.sort_by_key(|asked| asked.begin + asked.applied_after);
    let (mut rev, mut value) = (1, "begin".to_owned());
    let mut recorded = vec![Recorded {
        invoke: 0,
        complete: Some(1),
        f: WRITE,
        asked: json!(value),
        kind: Kind::Ok,
        answer: json!(null),
        rev,
    }];
    let mut revs = vec![1];
    for (
        n,
        Request {
            begin,
            applied_after,
            answered_after,
            what,
        },
    ) in asked.into_iter().enumerate()
    {
        let invoke = begin + 2;
        let complete = Some(invoke + applied_after + answered_after);
        let new = format!("v{n}");
        let mut this = Recorded {
            invoke,
            complete,
            f: READ_REGISTER,
            asked: json!(null),
            kind: Kind::Ok,
            answer: json!(value),
            rev,
        };
        if what >= 4 {
            let old = revs[usize::from(what) % revs.len()];
            let if_rev = if what % 2 == 0 { rev } else { old };
            let is_cas = what >= 7;
            this.f = if is_cas { CAS } else { WRITE };
            this.asked = if is_cas {
                json!({ "if_rev": if_rev, "value": new })
            } else {
                json!(new)
            };
            this.answer = json!(null);
            if is_cas && if_rev != rev {
                this.kind = Kind::Fail;
                this.rev = if_rev;
            } else {
                // Revs are shared by the whole store, so they may skip numbers.
                rev += 1 + u64::from(what % 3);
                value = new;
                revs.push(rev);
                this.rev = rev;
                if what == 6 {
                    this.complete = None;
                }
            }
        }
        let is_unknown = this.complete.is_none();
        recorded.push(this);
        if is_unknown {
            // Add a read that sees the write at once, because later requests can only use a rev that a client has seen.
            recorded.push(Recorded {
                invoke,
                complete,
                f: READ_REGISTER,
                asked: json!(null),
                kind: Kind::Ok,
                answer: json!(value),
                rev,
            });
        }
    }
    recorded
}

fn corrupt(recorded: &mut [Recorded], corruption: &Corruption) {
    let count = recorded.len();
    match corruption {
        Corruption::None => {}
        Corruption::Rev { which, by } => recorded[which % count].rev += by,
        Corruption::Later { which, by } => {
            let this = &mut recorded[which % count];
            this.invoke += by;
            this.complete = this.complete.map(|complete| complete + by);
        }
        Corruption::Swapped { which, with } => {
            let (a, b) = (recorded[which % count].clone(), recorded[with % count].clone());
            if a.f == READ_REGISTER && b.f == READ_REGISTER {
                (recorded[which % count].answer, recorded[which % count].rev) = (b.answer, b.rev);
                (recorded[with % count].answer, recorded[with % count].rev) = (a.answer, a.rev);
            }
        }
        Corruption::NotRefused { which } => {
            let current = recorded.iter().map(|this| this.rev).max().unwrap_or_default();
            let this = &mut recorded[which % count];
            if this.kind == Kind::Fail {
                (this.asked["if_rev"], this.rev) = (json!(current), current);
            }
        }
    }
}

fn script(recorded: &[Recorded]) -> Vec<Event> {
    let mut script = HistoryBuilder::default();
    for (process, this) in recorded.iter().enumerate() {
        let process = process as u64;
        // Starts get even times and ends get odd times, to avoid ties. The register checker treats operations with tied
        // times as concurrent, whereas the general checker would follow the order of the events.
        script.begin(process, 2 * this.invoke, this.f, "k");
        if !this.asked.is_null() {
            script.value(this.asked.clone());
        }
        if let Some(complete) = this.complete {
            script.end(process, 2 * complete + 1, this.kind).rev(this.rev);
            if !this.answer.is_null() {
                script.value(this.answer.clone());
            }
        }
    }
    script.sorted()
}

fn asked() -> impl Strategy<Value = Request> {
    (0_u64..60, 0_u64..12, 1_u64..12, 0_u8..12).prop_map(|(begin, applied_after, answered_after, what)| Request {
        begin,
        applied_after,
        answered_after,
        what,
    })
}

fn corruptions() -> impl Strategy<Value = Corruption> {
    prop_oneof![
        Just(Corruption::None),
        (any::<usize>(), 1_u64..4).prop_map(|(which, by)| Corruption::Rev { which, by }),
        (any::<usize>(), 1_u64..40).prop_map(|(which, by)| Corruption::Later { which, by }),
        (any::<usize>(), any::<usize>()).prop_map(|(which, with)| Corruption::Swapped { which, with }),
        any::<usize>().prop_map(|which| Corruption::NotRefused { which }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_search_agrees_with_the_sweep(asked in vec(asked(), 1..14), corruption in corruptions()) {
        let mut recorded = execute(asked);
        corrupt(&mut recorded, &corruption);
        let events = script(&recorded);
        let swept = RegisterChecker.check(&events).expect("the history can be judged");
        let searched = windows(&events);
        prop_assert_eq!(
            swept.violations_total == 0,
            searched.violations_total == 0,
            "{:?}\n{:?}\n{:#?}", swept, searched, events
        );
        if matches!(corruption, Corruption::None) {
            prop_assert_eq!(swept.violations_total, 0, "{:?}\n{:#?}", swept, events);
        }
    }
}
