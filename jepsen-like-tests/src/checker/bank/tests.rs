use serde_json::{Value, json};

use super::*;
use crate::checker::testing::HistoryBuilder;
use crate::history::Kind;

/// Returns a history with two accounts of 10 each, and three transfers from a to b: `done` (3), `refused` (1) and
/// `unknown` (2).
fn bank() -> HistoryBuilder {
    let mut script = HistoryBuilder::default();
    script.begin(0, 0, OPEN, "bank").value(json!({ "a": 10, "b": 10 }));
    script.end(0, 0, Kind::Ok);
    for (name, amount, kind) in [
        ("done", 3, Kind::Ok),
        ("refused", 1, Kind::Fail),
        ("unknown", 2, Kind::Info),
    ] {
        let transfer = json!({ "from": "a", "to": "b", "amount": amount });
        script.begin(1, 0, TRANSFER, name).value(transfer).end(1, 0, kind);
    }
    see(&mut script, READ, json!({ "a": 7, "b": 13 }));
    script
}

fn see(script: &mut HistoryBuilder, f: &str, value: Value) {
    script.begin(0, 0, f, "bank").end(0, 0, Kind::Ok).value(value);
}

fn ending(ledger: &[&str], a: i64, b: i64) -> HistoryBuilder {
    let mut script = bank();
    see(&mut script, DRAIN, json!({ "a": a, "b": b }));
    see(&mut script, LEDGER, json!(ledger));
    script
}

#[test]
fn a_transfer_of_unknown_outcome_may_be_made_or_not() {
    for script in [ending(&["done"], 7, 13), ending(&["done", "unknown"], 5, 15)] {
        let judgement = Bank.check(&script.events()).expect("the history is well-formed");
        assert_eq!(judgement.violations, [""; 0]);
        assert!(judgement.counts.values().all(|count| *count == 1), "{judgement:?}");
    }
}

#[test]
fn a_read_of_half_a_transfer_or_without_an_account_is_found() {
    for seen in [json!({ "a": 7, "b": 10 }), json!({ "b": 20 })] {
        let mut script = bank();
        see(&mut script, READ, seen);
        assert_eq!(script.violation_kinds(&Bank), ["wrong total"]);
    }
    assert_eq!(
        ending(&["done"], 7, 10).violation_kinds(&Bank),
        ["wrong total", "wrong balances"]
    );
}

#[test]
fn the_ledger_reveals_errors_that_keep_the_total() {
    for (script, found) in [
        (ending(&[], 10, 10), "lost"),
        (ending(&["done", "refused"], 6, 14), "refused but made"),
        (ending(&["done", "other"], 7, 13), "never asked for"),
        // In the first case below, a transfer was applied twice. In the second, a transfer was applied without its
        // ledger entry.
        (ending(&["done"], 4, 16), "wrong balances"),
        (ending(&["done"], 5, 15), "wrong balances"),
    ] {
        assert_eq!(script.violation_kinds(&Bank), [found]);
    }
}

#[test]
fn a_history_without_the_first_balances_cannot_be_judged() {
    assert!(Bank.check(&bank().events()[2..]).is_err());
}
