//! Tests that this build reads all data of a format 1 build with the same meaning, whichever format it writes itself.
//! README.md in `tests/format-1` explains how the files were made.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use quorate_state_machine::engine::codec::Kind;
use quorate_state_machine::{Envelope, MemoryView, Outcome, PackedEntry};

use crate::scripts::{assert_same, diff_against_file, run};
use crate::show;
use crate::world::World;

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/format-1").join(name)
}

fn text(name: &str) -> String {
    std::fs::read_to_string(file(name)).unwrap()
}

/// Returns the state built from the recorded rows.
fn stored() -> World {
    let pair = |line: &str| {
        let (key, value) = line.split_once(' ').unwrap();
        (hex::decode(key).unwrap(), hex::decode(value).unwrap())
    };
    let rows: MemoryView = text("rows.txt").lines().map(pair).collect();
    World::from_memory(rows.restore())
}

/// Returns the log entries that hold commands, each with its log id.
fn entries() -> Vec<(String, Vec<u8>)> {
    let entry = |line: &str| {
        let (id, payload) = line.split_once(' ').unwrap();
        (id.to_owned(), hex::decode(payload).unwrap())
    };
    let holds_commands = |(_, payload): &(String, Vec<u8>)| payload.first() == Some(&(Kind::PACKED_ENTRY.tag));
    text("log.txt").lines().map(entry).filter(holds_commands).collect()
}

fn envelopes(packed: &PackedEntry<'_>) -> Vec<Envelope> {
    let decoded = packed.commands.iter().map(|bytes| Envelope::decode(bytes).unwrap());
    decoded.collect()
}

/// Runs the script `answers.txt`, which makes every kind of query and then applies further commands.
fn answers(world: World) -> String {
    run(&text("answers.txt"), world)
}

#[test]
fn rows_answer_as_they_did() {
    assert_same(&diff_against_file(&file("answers.txt"), &answers(stored())));
}

#[test]
fn commands_do_what_they_did() {
    let mut world = World::default();
    let mut text = String::new();
    for (id, payload) in entries() {
        let packed = PackedEntry::decode(&payload).unwrap();
        writeln!(text, "{id} at={}", packed.meta.elapsed_ms).unwrap();
        for outcome in world.entry(packed.meta, &envelopes(&packed)) {
            for line in show::outcome(&outcome, false) {
                writeln!(text, "  {line}").unwrap();
            }
        }
    }
    let differences =
        diff_against_file(&file("applied.txt"), &text) + &diff_against_file(&file("answers.txt"), &answers(world));
    assert_same(&differences);
}

/// A command that is repeated with its idempotency key is answered from the row that the old build stored.
#[test]
fn old_idempotency_keys_are_replayed() {
    let mut text = String::new();
    for (_, payload) in entries() {
        let packed = PackedEntry::decode(&payload).unwrap();
        for envelope in envelopes(&packed) {
            let Some(idempotency) = &envelope.idempotency else {
                continue;
            };
            let outcome = stored().apply(packed.meta, &envelope);
            writeln!(
                text,
                "{}: {}",
                idempotency.key,
                show::outcome(&outcome, false).join("; ")
            )
            .unwrap();
        }
    }
    assert_same(&diff_against_file(&file("keys.txt"), &text));
}

/// Decodes the outcomes that a leader of the old build would send to a follower of this build.
#[test]
fn outcomes_decode_as_recorded() {
    let mut output = String::new();
    for line in text("outcomes.txt").lines().filter(|line| !line.starts_with(' ')) {
        let outcome = Outcome::decode(&hex::decode(line).unwrap()).unwrap();
        writeln!(output, "{line}\n  {}", show::outcome(&outcome, false).join("; ")).unwrap();
    }
    assert_same(&diff_against_file(&file("outcomes.txt"), &output));
}
