//! Tests that a transaction either has the same effect as its operations run in order, or has no effect.

use std::cell::Cell;

use proptest::prelude::*;
use quorate_state_machine::bus::txn::{CONDITIONS_MAX, OPERATIONS_MAX};
use quorate_state_machine::engine::apply::Response;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::{Code, EntryMeta, Envelope, Outcome, Transact};

use crate::bus::{run, world};
use crate::scripts::envelope;
use crate::world::{World, root, seeded};

const SETUP: [&str; 11] = [
    "create-user shop",
    "update-user shop role=service",
    "create-user ada",
    "@shop create-room tea group",
    "@shop send tea first",
    "@shop put-record stock a 0 ttl=100",
    "lock l x ttl=100",
    "share l y wait=1000",
    "share l z wait=1000",
    "stand e x ttl=100",
    "keep-audit 1 1.1.0",
];

const OPERATIONS: [&str; 27] = [
    "put-record stock a 1",
    "put-record stock b 2 ttl=500",
    "delete-record stock a",
    "send tea hello",
    "send tea once client_id=c",
    "send cake hello",
    "batch tea many",
    "edit tea 1 other",
    "redact tea 2",
    "react tea 1 yes",
    "pin tea 1",
    "report tea 1 why",
    "create-room cake public",
    "update-room tea title=Tea",
    "put-member tea ada",
    "ban tea ada",
    "direct ada",
    "update-user shop name=store",
    "put-data k value=1",
    "share l s",
    "lock m s",
    "break l why",
    "register s a h:1",
    "register s a h:2",
    "stand e a",
    "stand e b",
    "withdraw e a",
];

const META: EntryMeta = EntryMeta {
    elapsed_ms: 200,
    wall_ms: 7,
};

fn rows(world: &World, is_left_out: impl Fn(Key<'_>) -> bool) -> Vec<(String, Vec<u8>)> {
    let view = world.memory.snapshot();
    let rows = view.iter().map(|(key, value)| (Key::decode(key).unwrap().1, value));
    let rows = rows.filter(|(key, _)| !is_left_out(*key));
    rows.map(|(key, value)| (format!("{key:?}"), value.to_vec())).collect()
}

/// Compares the transaction with its operations run separately. Returns whether it succeeded.
fn check(start: &World, operations: &[&str]) -> bool {
    let alone: Vec<Envelope> = operations
        .iter()
        .map(|line| envelope(&format!("@shop {line}")))
        .collect();
    let (mut one_by_one, mut at_once) = (start.clone(), start.clone());
    let outcomes = one_by_one.entry(META, &alone);
    let line = format!("@shop txn | {}", operations.join(" | "));
    let outcome = at_once.apply(META, &envelope(&line));

    let mut answers = Vec::new();
    for (index, Outcome { response, .. }) in outcomes.iter().enumerate() {
        match response {
            Ok(answer) => answers.push(answer.clone()),
            Err(alone) => {
                let refused = outcome.response.unwrap_err();
                let detail = format!("then[{index}]: {}", alone.detail);
                assert_eq!((refused.code, refused.detail), (alone.code, detail));
                assert!(at_once.memory == start.memory && outcome.events.is_empty() && outcome.topics.is_empty());
                return false;
            }
        }
    }
    let Ok(Response::Transacted(done)) = &outcome.response else {
        panic!("{outcome:?}");
    };
    assert_eq!(done.results, answers);
    let last = outcomes.last().unwrap().revision;
    assert_eq!((done.rev, outcome.revision), (last, last));
    let topics: Vec<_> = outcomes.iter().flat_map(|outcome| outcome.topics.clone()).collect();
    assert_eq!(outcome.topics, topics);
    // All rows must match, including feeds, the journal of changes and audit records. The exception is the row with the
    // clock: if nothing changes, a transaction still stores the clock, but separate commands do not.
    let is_clock =
        |key: Key<'_>| matches!(key, Key::System(_)) && outcome.touched.is_empty() && outcome.events.is_empty();
    assert_eq!(rows(&at_once, is_clock), rows(&one_by_one, is_clock));

    let (mut keyed, again) = (start.clone(), envelope(&format!("{line} key=k")));
    let first = keyed.apply(META, &again);
    let kept = keyed.memory.clone();
    let second = keyed.apply(META, &again);
    assert!(second.replayed && second.revision == first.revision && keyed.memory == kept);
    let Ok(Response::Transacted(replayed)) = second.response else {
        panic!("{second:?}");
    };
    assert_eq!((replayed.rev, replayed.results.len()), (done.rev, answers.len()));
    for (again, first) in replayed.results.iter().zip(&answers) {
        match first {
            // A retry of these operations returns the entity's current state, so compare only the kind of response.
            Response::User(_)
            | Response::Room(_)
            | Response::Message(_)
            | Response::Election(_)
            | Response::Direct(_) => {
                assert_eq!(std::mem::discriminant(again), std::mem::discriminant(first));
            }
            Response::Sent(sent) => assert!(matches!(again, Response::Sent(again) if again.seq == sent.seq)),
            Response::LockHeld(held) => {
                assert!(matches!(again, Response::LockHeld(again) if again.token == held.token))
            }
            _ => assert_eq!(again, first),
        }
    }
    true
}

#[test]
fn a_transaction_applies_all_operations_in_order_or_none() {
    let mut start = world();
    for line in SETUP {
        run(&mut start, 0, line).response.unwrap();
    }
    let (done, refused) = (Cell::new(0), Cell::new(0));
    let operations = prop::collection::vec(prop::sample::select(&OPERATIONS[..]), 1..10);
    seeded(400, operations, |operations| {
        let counter = if check(&start, &operations) { &done } else { &refused };
        counter.set(counter.get() + 1);
    });
    assert!(done.get() > 100 && refused.get() > 100, "{done:?} {refused:?}");
}

#[test]
fn the_size_of_a_transaction_is_limited() {
    for (part, max) in [("if user ada", CONDITIONS_MAX), ("put-record a b 1", OPERATIONS_MAX)] {
        let answer = |times| run(&mut world(), 0, &format!("txn{}", format!(" | {part}").repeat(times))).response;
        answer(max).unwrap();
        assert_eq!(answer(max + 1).unwrap_err().code, Code::BadRequest);
    }
    let mut world = world();
    run(&mut world, 0, "create-room tea public").response.unwrap();
    let mut send = |batches: [usize; 2]| {
        let then = batches.map(|times| envelope(&format!("batch tea x times={times}")).command);
        let txn = Transact {
            conditions: Vec::new(),
            then: then.into(),
            otherwise: Vec::new(),
        };
        world.apply(META, &root(txn.into())).response
    };
    send([500, 500]).unwrap();
    assert_eq!(send([500, 501]).unwrap_err().code, Code::BadRequest);
}
