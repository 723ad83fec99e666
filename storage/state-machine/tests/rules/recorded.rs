//! Replays a recorded log and compares the state hash at each cluster version with the recorded hash. The log has a few
//! thousand entries, which cover every command, and most limits. All nodes must produce the same bytes from the same
//! log, even while two builds run side by side. So this test fails if a change to a rule, a limit, a stored text or a
//! library's character tables alters a stored byte.
//!
//! `tests/recorded` holds the encoded entries, one file per chapter, and `hashes.txt`. Each chapter begins with an
//! empty state. `UPDATE_RECORDED=1` records missing chapters (for new scripts or deleted files) and writes the hashes
//! of unreleased cluster versions.

mod bulk;
mod chapters;
mod lines;
mod unicode;

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::{Path, PathBuf};

use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::engine::view::Change;
use quorate_state_machine::limits::{DEDUP_RECORDS_MAX, LOCKS_MAX};
use quorate_state_machine::names::valid_name;
use quorate_state_machine::{
    Command, EntryMeta, Envelope, Memory, RaiseVersion, Rejection, VERSION_MAX, VERSION_MIN, fields, state_hash,
};

use crate::random::Entry;
use crate::world::{World, root};

/// The newest cluster version whose rules are final. The hashes up to and including this version must never change.
const RELEASED: u32 = 6;

const WHAT_TO_DO: &str = "
The same log now produces a different state, so nodes of two builds would differ during an upgrade.
- If you did not mean to change what is stored, undo it. Check limits, refusal texts and updated crates.
- If you did, apply the new rule only from a new cluster version (storage/state-machine/src/engine/version.rs), and
  leave the older versions as they were.
- For an unreleased cluster version, UPDATE_RECORDED=1 records the new hashes.";

#[test]
fn the_recorded_log_makes_the_same_state() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded");
    let update = std::env::var_os("UPDATE_RECORDED").is_some();
    if update {
        for (name, entries) in chapters::record() {
            let path = folder.join(name).with_extension("log");
            if !path.exists() {
                std::fs::write(path, lines::write(&entries)).unwrap();
            }
        }
    }
    let mut found = format!("tables 0 {:032x}\n", tables());
    for (name, entries) in read(&folder).into_iter().chain(bulk::chapters()) {
        for version in VERSION_MIN..=VERSION_MAX {
            writeln!(found, "{name} {version} {:032x}", hash(&entries, version)).unwrap();
        }
    }
    let path = folder.join("hashes.txt");
    let recorded = std::fs::read_to_string(&path).unwrap();
    let may_change = |line: &str| update && line.split(' ').nth(1).unwrap().parse::<u32>().unwrap() > RELEASED;
    let differences: Vec<&str> = recorded
        .lines()
        .filter(|line| !may_change(line) && !found.lines().any(|now| now == *line))
        .collect();
    assert!(
        differences.is_empty(),
        "these chapters (name, cluster version, hash) are no longer as recorded:\n{}\n{WHAT_TO_DO}",
        differences.join("\n")
    );
    if update {
        std::fs::write(path, found).unwrap();
    } else {
        assert_eq!(found, recorded, "new chapters need UPDATE_RECORDED=1");
    }
}

/// Every kind of command must be in the log and succeed at least once.
#[test]
fn the_recorded_log_reaches_every_command() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded");
    let mut missing: BTreeSet<&str> = Command::NAMES.iter().copied().collect();
    for (_, entries) in read(&folder) {
        run(&entries, VERSION_MAX, &mut |command, accepted| {
            if accepted {
                missing.remove(format!("{command:?}").split('(').next().unwrap());
            }
        });
    }
    assert!(
        missing.is_empty(),
        "these commands never succeed in the recorded log: {missing:?}. Write a script for them \
         (docs/ADDING.md), and run the tests with UPDATE_RECORDED=1."
    );
}

/// Hashes which characters are allowed in names and other fields, and the limits that take millions of rows to reach.
fn tables() -> u128 {
    type Check = fn(&str) -> Result<(), Rejection>;
    let checks: [(&str, Check); 7] = [
        ("names", valid_name),
        ("display_name", fields::display_name),
        ("email", |text| fields::email(&format!("{text}@b"))),
        ("title", fields::title),
        ("kind", fields::kind),
        ("owner", fields::lock_owner),
        ("device", fields::device),
    ];
    let table = |check: Check| {
        let allowed = |c: char| 1 + u8::from(check(&format!("a{c}b")).is_ok());
        (0..=char::MAX as u32)
            .map(|code| char::from_u32(code).map_or(0, allowed))
            .collect()
    };
    let mut rows = checks.map(|(name, check)| (name, table(check))).to_vec();
    rows.push(("limits", format!("{LOCKS_MAX} {DEDUP_RECORDS_MAX}").into_bytes()));
    let mut memory = Memory::new();
    memory.write(
        rows.into_iter()
            .map(|(name, value)| Change::Put {
                key: name.as_bytes().to_vec(),
                value,
            })
            .collect(),
    );
    state_hash(&memory).unwrap()
}

pub(crate) fn read(folder: &Path) -> Vec<(String, Vec<Entry>)> {
    let mut files: Vec<PathBuf> = std::fs::read_dir(folder)
        .unwrap()
        .map(|file| file.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "log"))
        .collect();
    files.sort();
    let chapter = |path: PathBuf| {
        let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
        (name, lines::read(&std::fs::read_to_string(path).unwrap()))
    };
    files.into_iter().map(chapter).collect()
}

fn hash(entries: &[Entry], version: u32) -> u128 {
    let world = run(entries, version, &mut |_, _| {});
    assert_no_early_matrix_rows(&world);
    world.hash()
}

/// Checks that a state without the Matrix API has none of its rows.
fn assert_no_early_matrix_rows(world: &World) {
    let view = world.memory.snapshot();
    let keys = || view.iter().map(|(key, _)| Key::decode(key).unwrap().1);
    if !keys().any(|key| matches!(key, Key::Matrix(_))) {
        assert_eq!(keys().find(Key::needs_matrix), None);
    }
}

/// Returns the state after applying the entries at a cluster version. Skips commands that would raise the version
/// further.
fn run(entries: &[Entry], version: u32, look: &mut dyn FnMut(&Command, bool)) -> World {
    let mut world = World::default();
    if version > VERSION_MIN {
        let raise = root(Command::RaiseVersion(RaiseVersion { to: version }));
        let outcome = world.apply(EntryMeta::default(), &raise);
        look(&raise.command, outcome.response.is_ok());
    }
    let raises =
        |envelope: &Envelope| matches!(envelope.command, Command::RaiseVersion(RaiseVersion { to }) if to > version);
    for (meta, commands) in entries {
        let commands: Vec<Envelope> = commands.iter().filter(|envelope| !raises(envelope)).cloned().collect();
        let outcomes = world.entry(*meta, &commands);
        for (envelope, outcome) in commands.iter().zip(outcomes) {
            look(&envelope.command, outcome.response.is_ok());
        }
    }
    world
}
