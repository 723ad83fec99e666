use serde_json::json;

use super::*;
use crate::checker::testing::HistoryBuilder;
use crate::history::Kind;

const ADMIN: u64 = 1;

/// Adds a send whose text is its time, and whose seq is its time too.
fn send(script: &mut HistoryBuilder, user: &str, time: u64, refusal: Option<Refusal>) {
    let process = 100 + time;
    script.begin(process, time, SEND, user).value(time.to_string());
    match refusal {
        None => script.end(process, time + 2, Kind::Ok).seq(time),
        Some(refusal) => script.end(process, time + 2, Kind::Fail).value(json!(refusal)),
    };
}

/// ann is suspended from 10–15 to 30–35. bob, whose id is 7, is erased at 50–55.
fn good() -> (HistoryBuilder, FinalState) {
    let mut script = HistoryBuilder::default();
    script.begin(ADMIN, 10, SUSPEND, "ann").end(ADMIN, 15, Kind::Ok);
    script.begin(ADMIN, 30, LIFT, "ann").end(ADMIN, 35, Kind::Ok);
    script.begin(ADMIN, 50, ERASE, "bob").value(7).end(ADMIN, 55, Kind::Ok);
    // A request that overlaps a change may have either outcome.
    for time in [1, 14, 29, 40] {
        send(&mut script, "ann", time, None);
    }
    for time in [9, 20, 34] {
        send(&mut script, "ann", time, Some(Refusal::Suspended));
    }
    for time in [21, 54] {
        send(&mut script, "bob", time, None);
    }
    for time in [49, 60] {
        send(&mut script, "bob", time, Some(Refusal::SignedOut));
    }
    let state = FinalState {
        erased: [7].into(),
        texts: [1, 14, 29, 40].map(|time| (time.to_string(), time)).into(),
        names: ["ann".to_owned()].into(),
    };
    (script, state)
}

fn check(change: impl FnOnce(&mut HistoryBuilder, &mut FinalState)) -> Findings {
    let (mut script, mut state) = good();
    change(&mut script, &mut state);
    script
        .begin(2, 90, DRAIN, "room")
        .end(2, 91, Kind::Ok)
        .value(json!(state));
    Moderation.check(&script.sorted()).expect("the history is well-formed")
}

#[track_caller]
fn assert_found(kind: &str, change: impl FnOnce(&mut HistoryBuilder, &mut FinalState)) {
    let violations = check(change).violations;
    let kinds: Vec<_> = violations.iter().filter_map(|one| one.split(':').next()).collect();
    assert_eq!(kinds, [kind], "{violations:?}");
}

#[test]
fn a_good_history_passes_and_is_counted() {
    let findings = check(|_, _| {});
    assert_eq!(findings.violations, Vec::<String>::new());
    let counts = [
        (WHILE_SUSPENDED, 1),
        (AFTER_ERASURE, 1),
        (AFTER_LIFT, 1),
        (ERASED, 2),
        (KEPT, 4),
    ];
    assert_eq!(findings.counts, counts.into());
}

#[test]
fn a_request_that_succeeds_after_a_suspension_or_an_erasure_is_found() {
    for (user, time) in [("ann", 16), ("ann", 27), ("bob", 56)] {
        assert_found("not locked out", |script, _| {
            script.begin(3, time, READ, user).end(3, time + 2, Kind::Ok);
        });
    }
    assert_found("not locked out", |script, _| send(script, "bob", 70, None));
}

#[test]
fn a_refusal_without_a_cause_is_found() {
    for (user, time, refusal) in [
        ("ann", 7, Refusal::Suspended),
        ("ann", 36, Refusal::Suspended),
        ("ann", 22, Refusal::SignedOut),
        ("bob", 22, Refusal::Suspended),
        ("bob", 47, Refusal::SignedOut),
    ] {
        assert_found("locked out without a cause", |script, _| {
            send(script, user, time, Some(refusal))
        });
    }
}

#[test]
fn an_incomplete_erasure_is_found() {
    assert_found("unfinished", |_, state| state.erased.clear());
    assert_found("name left", |_, state| state.names.extend(["bob".to_owned()]));
    assert_found("text left", |_, state| state.texts.extend([("21".to_owned(), 21)]));
}

#[test]
fn a_wrong_message_of_another_user_is_found() {
    assert_found("lost", |_, state| state.texts.retain(|text, _| text != "40"));
    assert_found("lost", |_, state| state.texts.extend([("40".to_owned(), 41)]));
    assert_found("refused but stored", |_, state| {
        state.texts.extend([("20".to_owned(), 20)])
    });
}

#[test]
fn a_change_with_an_unknown_outcome_allows_both_results() {
    for (f, refusal) in [(SUSPEND, Refusal::Suspended), (ERASE, Refusal::SignedOut)] {
        let findings = check(|script, _| {
            script.begin(3, 70, f, "ann").end(3, 71, Kind::Info);
            script.begin(4, 72, READ, "ann").end(4, 73, Kind::Ok);
            send(script, "ann", 80, Some(refusal));
        });
        assert_eq!(findings.violations, Vec::<String>::new(), "{f}");
    }
}

#[test]
fn a_history_without_a_final_state_cannot_be_judged() {
    assert!(Moderation.check(&good().0.sorted()).is_err());
}
