//! A recorded log: some thousand entries that reach every command, refusal and limit, and the state hash that they
//! give at each cluster version. All nodes of a cluster must make the same bytes of the same log, also while two
//! builds run side by side. So a change of a rule, a limit, a stored text or a library's character tables that
//! alters a byte fails here.
//!
//! `tests/recorded` has the entries as they lie in a log, a chapter a file, and `hashes.txt`. Each chapter begins
//! with an empty state. `UPDATE_RECORDED=1` adds chapters (of new scripts, or whose file was deleted) and writes the
//! hashes of cluster versions that no release has.

mod bulk;
mod chapters;
mod lines;

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};

use quorate_state_machine::limits::{DEDUP_RECORDS_MAX, LOCKS_MAX};
use quorate_state_machine::names::valid_name;
use quorate_state_machine::view::Change;
use quorate_state_machine::{
    Command, EntryMeta, Envelope, Memory, RaiseVersion, Rejection, VERSION_MAX, VERSION_MIN, fields, state_hash,
};

use crate::random::Entry;
use crate::world::{World, root};

/// The newest cluster version that a release has. Hashes up to here never change.
const RELEASED: u32 = 4;

const WHAT_TO_DO: &str = "
The same log now makes another state, so nodes of two builds would differ during an upgrade.
- If you did not mean to change what is stored, undo it. Look at limits, texts of refusals, and new versions of crates.
- If you did, let the new rule begin with a new cluster version (storage/state-machine/src/version.rs), and leave the
  older versions as they were.
- For a cluster version that no release has yet, UPDATE_RECORDED=1 writes down the new hashes.";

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

/// Every command is in the log, and is done at least once.
#[test]
fn the_recorded_log_reaches_every_command() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded");
    let mut done: BTreeMap<String, usize> = BTreeMap::new();
    for (_, entries) in read(&folder) {
        run(&entries, VERSION_MAX, &mut |command, accepted| {
            let name = format!("{command:?}");
            let name = name.split([' ', '{', '(']).next().unwrap_or_default().to_owned();
            *done.entry(name).or_default() += usize::from(accepted);
        });
    }
    let missing: Vec<&String> = done
        .iter()
        .filter(|(_, count)| **count == 0)
        .map(|(name, _)| name)
        .collect();
    assert!(missing.is_empty(), "never done: {missing:?}");
    assert_eq!(done.len(), COMMANDS, "commands in the log: {:?}", done.keys());
}

/// How many there are. A new one belongs into the log: write a script for it.
const COMMANDS: usize = 72;

/// What names and other fields may hold, for every character there is; and the limits that only millions of rows reach.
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
    run(entries, version, &mut |_, _| {}).hash()
}

/// The state after the entries at a cluster version. What would raise it further is left out.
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
