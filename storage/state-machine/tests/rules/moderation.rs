//! Tests of suspensions, erasures, exports, undo, checks and look-alike names that a script cannot hold.

mod large;
mod large_rooms;
mod later_exclusions;
mod low_disk;
mod owners;
pub(crate) mod random;
mod restored_removal;
mod steps;
pub(crate) mod undo;

use std::collections::BTreeSet;

use quorate_state_machine::accounts::cleanup::{self, ContinueCleanup};
use quorate_state_machine::accounts::erasure;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::moderation::suspensions;
use quorate_state_machine::{Command, EntryMeta, Envelope, SpaceId};

use crate::world::{World, root};
use crate::{indexes, scripts};

/// Returns the next step of an erasure, as the leader would propose it at `now_ms`.
pub(crate) fn erasure_step(world: &World, now_ms: u64) -> Option<Envelope> {
    let step = erasure::next_step(&world.memory, SpaceId::MAIN, now_ms).unwrap();
    step.map(|step| root(step.into()))
}

/// Returns the next step of a cleanup, or else of an erasure.
pub(crate) fn leader_step(world: &World, now_ms: u64) -> Option<Envelope> {
    let is_due = cleanup::is_due(&world.memory, SpaceId::MAIN).unwrap()
        || suspensions::is_expiry_due(&world.memory, SpaceId::MAIN, now_ms).unwrap();
    match is_due {
        true => Some(root(ContinueCleanup::default().into())),
        false => erasure_step(world, now_ms).or_else(|| {
            let steps = cleanup::next_steps(&world.memory, SpaceId::MAIN, now_ms).unwrap();
            steps
                .into_iter()
                .find(|step| matches!(step, Command::LapseLogin(_)))
                .map(root)
        }),
    }
}

/// Does the leader's steps, and returns how many there were.
pub(crate) fn finish(world: &mut World, now_ms: u64) -> usize {
    let mut steps = 0;
    while let Some(step) = leader_step(world, now_ms) {
        world.apply(at(now_ms), &step).response.unwrap();
        steps += 1;
        assert!(steps < 1000, "the work does not end");
    }
    steps
}

pub(crate) fn at(now_ms: u64) -> EntryMeta {
    EntryMeta {
        elapsed_ms: now_ms,
        wall_ms: now_ms,
    }
}

/// Returns the types of the rows that have `text` in their key or their value.
pub(crate) fn rows_with(world: &World, text: &str) -> BTreeSet<String> {
    let has_text = |bytes: &[u8]| bytes.windows(text.len()).any(|window| window == text.as_bytes());
    let type_of = |key: &[u8]| {
        let key = format!("{:?}", Key::decode(key).unwrap().1);
        key.split(' ').next().unwrap().to_owned()
    };
    let view = world.memory.snapshot();
    let rows = view.iter().filter(|(key, value)| has_text(key) || has_text(value));
    rows.map(|(key, _)| type_of(key)).collect()
}

/// The script shows the same, but `UPDATE_SCRIPTS` cannot change this test.
#[test]
fn no_row_holds_a_mark_of_an_erased_user() {
    let script = std::fs::read_to_string(scripts::folder().join("erasure_marks.txt")).unwrap();
    let mut world = World::default();
    for (meta, envelope) in scripts::commands(&script) {
        if matches!(envelope.command, Command::CloseReport(_)) {
            assert_eq!(rows_with(&world, "marked"), BTreeSet::from(["Report".to_owned()]));
        }
        world.apply(meta, &envelope);
        indexes::check(&world);
    }
    assert_eq!(rows_with(&world, "marked"), BTreeSet::new());
}
