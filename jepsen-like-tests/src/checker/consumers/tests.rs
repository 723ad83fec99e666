use serde_json::{Value, json};

use super::*;
use crate::checker::testing::HistoryBuilder;
use crate::history::Kind;

const VISIBILITY_MS: u64 = 100;

/// Builds a history in which each operation takes 1 ms and the next starts 1 ms later.
#[derive(Default)]
struct Scenario {
    script: HistoryBuilder,
    now_ms: u64,
}

fn delivery(seq: u64, attempt: u64) -> Value {
    json!({ "id": format!("{seq}-{attempt}"), "attempt": attempt, "room": "r", "seq": seq, "text": format!("m{seq}") })
}

fn deliveries(these: &[(u64, u64)]) -> Value {
    these.iter().map(|(seq, attempt)| delivery(*seq, *attempt)).collect()
}

impl Scenario {
    /// Starts a history in which three messages were sent and the hook's receiver has accepted the first two.
    fn new() -> Self {
        let mut scenario = Self::default();
        for seq in 1..=3 {
            scenario.add(SEND, format!("m{seq}"), Kind::Ok).seq(seq);
        }
        scenario.hook(1, Kind::Fail).hook(1, Kind::Ok).hook(2, Kind::Ok);
        scenario
    }

    fn add(&mut self, f: &str, asked: impl Into<Value>, kind: Kind) -> &mut HistoryBuilder {
        self.now_ms += 2;
        let (process, ns) = (self.now_ms, self.now_ms * 1_000_000);
        self.script.begin(process, ns, f, "r").value(asked);
        self.script.end(process, ns + 1_000_000, kind)
    }

    /// Adds a delivery of these (seq, attempt) pairs.
    fn get(&mut self, these: &[(u64, u64)]) -> &mut Self {
        self.add(DELIVER, VISIBILITY_MS, Kind::Ok).value(deliveries(these));
        self
    }

    fn process(&mut self, these: &[(u64, u64)]) -> &mut Self {
        self.add(PROCESS, deliveries(these), Kind::Ok);
        self
    }

    fn reply(&mut self, f: &str, these: &[(u64, u64)]) -> &mut Self {
        let ids = these.iter().map(|(seq, attempt)| format!("{seq}-{attempt}"));
        self.add(f, Value::from_iter(ids), Kind::Ok);
        self
    }

    fn work(&mut self, these: &[(u64, u64)]) -> &mut Self {
        self.get(these).process(these).reply(ACK, these)
    }

    fn time_out(&mut self) -> &mut Self {
        self.now_ms += VISIBILITY_MS;
        self
    }

    fn hook(&mut self, seq: u64, kind: Kind) -> &mut Self {
        self.add(HOOK, delivery(seq, 0), kind);
        self
    }

    fn drain(&mut self, redelivered: u64, dead: u64) -> &mut Self {
        let counters = json!(Counters { redelivered, dead });
        self.add(DRAIN, Value::Null, Kind::Ok).value(counters);
        self
    }

    fn found(&self) -> Vec<String> {
        self.script.violation_kinds(&Consumers)
    }
}

/// Returns a valid history: one member dies during a batch, another nacks a batch, and an old leader repeats a hook
/// request.
fn good() -> Scenario {
    let mut scenario = Scenario::new();
    scenario.get(&[(1, 1), (2, 1)]).process(&[(1, 1)]).time_out();
    scenario.get(&[(1, 2)]).reply(NACK, &[(1, 2)]);
    scenario.work(&[(1, 3)]).work(&[(2, 2), (3, 1)]);
    scenario.hook(3, Kind::Ok).hook(1, Kind::Ok);
    scenario
}

#[test]
fn a_good_history_passes_and_is_counted() {
    let events = good().drain(3, 0).script.events();
    let judgement = Consumers.check(&events).expect("the history is well-formed");
    assert_eq!(judgement.violations, [""; 0]);
    let expected = [
        ("acknowledged sends", 3),
        ("drained groups", 1),
        ("hook requests accepted again", 1),
        ("messages processed again", 1),
        ("redeliveries", 3),
        ("refused hook requests", 1),
    ];
    assert_eq!(Vec::from_iter(judgement.counts), expected);
}

#[test]
fn a_missing_last_message_is_found() {
    let (two, all) = ([(1, 1), (2, 1)], [(1, 1), (2, 1), (3, 1)]);
    let found = Scenario::new().work(&two).hook(3, Kind::Ok).drain(0, 0).found();
    assert_eq!(found, ["never handled"]);
    let found = Scenario::new().work(&all).hook(3, Kind::Fail).drain(0, 0).found();
    assert_eq!(found, ["never handled"]);
}

#[test]
fn a_message_that_overtakes_another_is_found() {
    assert_eq!(
        Scenario::new().work(&[(1, 1), (3, 1)]).found(),
        ["out of order", "skipped"]
    );
    assert_eq!(Scenario::new().work(&[(2, 1)]).found(), ["out of order", "skipped"]);
    // The member processed message 1 but died before the ack, so the group should not have delivered message 2 yet. The
    // order of processing is still correct, so that is the only violation.
    let mut scenario = Scenario::new();
    scenario.get(&[(1, 1)]).process(&[(1, 1)]).time_out().work(&[(2, 1)]);
    assert_eq!(scenario.found(), ["skipped"]);

    let mut scenario = Scenario::new();
    scenario.add(SEND, "m4", Kind::Info);
    assert_eq!(
        scenario.hook(3, Kind::Fail).hook(4, Kind::Fail).found(),
        ["out of order"]
    );
}

#[test]
fn a_message_that_nobody_sent_is_found() {
    for (kind, found) in [(Kind::Info, &[][..]), (Kind::Fail, &["not sent"][..])] {
        let mut scenario = good();
        scenario.add(SEND, "m4", kind);
        assert_eq!(scenario.work(&[(4, 1)]).found(), found);
    }
    let (mut scenario, mut other) = (Scenario::new(), delivery(3, 0));
    other["text"] = json!("m1");
    scenario.add(HOOK, other, Kind::Ok);
    assert_eq!(scenario.found(), ["not sent"]);
}

#[test]
fn a_room_has_one_holder_until_its_visibility_ends() {
    assert_eq!(Scenario::new().get(&[(1, 1)]).get(&[(1, 2)]).found(), ["two holders"]);
    let mut scenario = Scenario::new();
    scenario.get(&[(1, 1), (2, 1)]).reply(ACK, &[(1, 1)]).get(&[(2, 2)]);
    assert_eq!(scenario.found(), ["two holders"]);
}

#[test]
fn only_an_acknowledgement_in_time_counts() {
    assert_eq!(
        Scenario::new().work(&[(1, 1)]).get(&[(1, 2)]).found(),
        ["acknowledgement lost"]
    );
    let mut late = Scenario::new();
    late.get(&[(1, 1)]).time_out().reply(ACK, &[(1, 1)]).get(&[(1, 2)]);
    assert_eq!(late.found(), [""; 0]);
}

#[test]
fn wrong_counts_and_ids_are_found() {
    assert_eq!(good().drain(2, 0).found(), ["not counted"]);
    assert_eq!(good().drain(3, 1).found(), ["dead letters"]);
    let found = Scenario::new().get(&[(1, 1)]).time_out().get(&[(1, 1)]).found();
    assert_eq!(found, ["id used twice", "wrong attempt"]);
    for (seq, id) in [(2, "new"), (3, "1-0")] {
        let (mut scenario, mut request) = (Scenario::new(), delivery(seq, 0));
        request["id"] = json!(id);
        scenario.add(HOOK, request, Kind::Ok);
        assert_eq!(scenario.found(), ["wrong webhook-id"]);
    }
}
