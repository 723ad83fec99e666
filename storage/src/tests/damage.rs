//! Damages every file of a node's directory in several ways. The node must either refuse to open and name the damage,
//! or have all acknowledged data and return correct results.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use quorate_state_machine::{Change, View};

use crate::check_consistency;
use crate::log::tests::suite::{copy_tree, no_failure};
use crate::log::{DiskLog, LogId, LogOptions, LogState, LogStore, Record, Vote};
use crate::node_dir::NodeDir;
use crate::state::{Applied, RocksState, StateOptions, StateStore};

/// The entry up to which the state was synced and the log was then purged.
const PURGED: u64 = 219;
const LAST: u64 = 259;

fn id(index: u64) -> LogId {
    LogId {
        term: 3,
        leader: 1,
        index,
    }
}

/// Returns 1000 incompressible bytes that are determined by `seed`.
fn noise(seed: u64) -> Vec<u8> {
    (0..125u64)
        .flat_map(|at| xxhash_rust::xxh3::xxh3_64_with_seed(&at.to_be_bytes(), seed).to_be_bytes())
        .collect()
}

fn record(index: u64) -> Record {
    Record {
        id: id(index),
        payload: Bytes::from(noise(index)),
    }
}

/// Returns the changes of log entry `index`. Each entry adds a row and replaces another.
fn changes(index: u64) -> Vec<Change> {
    let put = |key: String, value| Change::Put {
        key: key.into_bytes(),
        value,
    };
    vec![
        put(format!("row {index:04}"), noise(index)),
        put("last".to_owned(), index.to_string().into_bytes()),
    ]
}

fn applied(index: u64) -> Applied {
    Applied {
        last: Some(id(index)),
        membership: b"members".to_vec(),
    }
}

type Rows = Vec<(Vec<u8>, Vec<u8>)>;

/// Returns the rows of the state after entry `index`.
fn rows_after(index: Option<u64>) -> Rows {
    let Some(index) = index else { return Vec::new() };
    let last = (b"last".to_vec(), index.to_string().into_bytes());
    let row = |index: u64| (format!("row {index:04}").into_bytes(), noise(index));
    std::iter::once(last).chain((0..=index).map(row)).collect()
}

fn vote() -> Vote {
    Vote {
        term: 3,
        leader: 1,
        committed: true,
    }
}

/// Opens the log with a tiny cache, so that entries are read from disk.
fn open_log(dir: &NodeDir) -> Result<DiskLog, crate::OpenError> {
    let options = LogOptions {
        cache_bytes_max: 300,
        segment_bytes: 4000,
        format_1: dir.is_format_1(),
        ..LogOptions::default()
    };
    DiskLog::open(&dir.log_dir(), options, no_failure())
}

fn open_state(dir: &NodeDir) -> Result<RocksState, crate::OpenError> {
    RocksState::open(&dir.state_dir(), StateOptions::default(), no_failure())
}

/// Creates the directory of a node that installed a snapshot at entry 99, purged its log up to `PURGED` and applied
/// `LAST`. Returns its store id. If `restarted` is set, the log has both tables and a write-ahead log.
fn make_node(path: &Path, restarted: bool) -> String {
    make_node_seen(path, restarted, |_, _| {})
}

/// Like `make_node`, but with a segmented log.
fn make_node_with_segments(path: &Path, restarted: bool) -> String {
    NodeDir::open(path, 1).unwrap().leave_format_1().unwrap();
    make_node(path, restarted)
}

/// Like `make_node`, but calls `look` after the snapshot is installed at entry 99 and, unless `restarted`, after the
/// last entry.
fn make_node_seen(path: &Path, restarted: bool, look: impl Fn(&NodeDir, u64)) -> String {
    let dir = NodeDir::open(path, 1).unwrap();
    dir.set_cluster_id("c1").unwrap();
    let done = || Box::new(|result: std::io::Result<()>| result.unwrap());
    let advance = |log: &DiskLog, state: &RocksState, entries: std::ops::RangeInclusive<u64>| {
        for index in entries {
            log.append(vec![record(index)], done());
            state.write(changes(index), &applied(index)).unwrap();
        }
    };
    let (log, state) = (open_log(&dir).unwrap(), open_state(&dir).unwrap());
    log.save_vote(vote(), done());
    advance(&log, &state, 0..=99);
    let checkpoint = dir.tmp_dir().join("snapshot");
    state.checkpoint(&checkpoint).unwrap();
    state.install(&checkpoint).unwrap();
    look(&dir, 99);
    advance(&log, &state, 100..=PURGED);
    state.sync().unwrap();
    log.purge(id(PURGED), done());
    log.save_committed(Some(id(PURGED)));
    if !restarted {
        advance(&log, &state, PURGED + 1..=LAST);
        look(&dir, LAST);
        return dir.identity().store_id;
    }
    advance(&log, &state, PURGED + 1..=LAST - 20);
    drop((log, state));
    // Reopening flushes RocksDB's write-ahead log into tables.
    let (log, state) = (open_log(&dir).unwrap(), open_state(&dir).unwrap());
    advance(&log, &state, LAST - 19..=LAST);
    dir.identity().store_id
}

/// The result of starting a node.
#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Complete,
    /// The state ends at this index, and the log has the later entries.
    Behind(Option<u64>),
    Refused(String),
    /// The node opens but returns wrong data.
    WrongData(String),
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outcome::Complete => write!(f, "complete"),
            Outcome::Behind(at) => write!(f, "behind, at {at:?}"),
            Outcome::Refused(reason) => write!(f, "refused: {reason}"),
            Outcome::WrongData(how) => write!(f, "LYING: {how}"),
        }
    }
}

/// Opens the node's stores as at startup, and reads everything.
fn start(path: &Path, store_id: &str) -> Outcome {
    read_all(path, store_id).unwrap_or_else(Outcome::Refused)
}

fn read_all(path: &Path, store_id: &str) -> Result<Outcome, String> {
    let text = |error: &dyn fmt::Display| error.to_string();
    let dir = NodeDir::open(path, 1).map_err(|error| text(&error))?;
    let identity = dir.identity();
    if (identity.store_id.as_str(), identity.cluster_id.as_deref()) != (store_id, Some("c1")) {
        return Ok(Outcome::WrongData(format!("{identity:?}")));
    }
    let log = open_log(&dir).map_err(|error| text(&error))?;
    let state = open_state(&dir).map_err(|error| text(&error))?;
    let at = state.applied().map_err(|error| text(&error))?;
    check_consistency(&dir, &log.state(), at.last, state.installed()).map_err(|error| text(&error))?;

    let expected = LogState {
        purged: Some(id(PURGED)),
        last: Some(id(LAST)),
        committed: Some(id(PURGED)),
        vote: Some(vote()),
    };
    if log.state() != expected {
        return Ok(Outcome::WrongData(format!("{:?}", log.state())));
    }
    let records = log.read(0, u64::MAX, usize::MAX).map_err(|error| text(&error))?;
    if records != (PURGED + 1..=LAST).map(record).collect::<Vec<_>>() {
        return Ok(Outcome::WrongData("other entries".to_owned()));
    }
    let at = at.last.map(|last| last.index);
    let scan = |view: &dyn View| view.scan(&[], &[0xff], false, usize::MAX);
    let rows = state.read(scan).map_err(|error| text(&error))?;
    if rows != rows_after(at) {
        return Ok(Outcome::WrongData(format!("other rows after {at:?}")));
    }
    state.state_hash().map_err(|error| text(&error))?;
    if at == Some(LAST) {
        return Ok(Outcome::Complete);
    }
    // Apply the missing entries again.
    for index in at.map_or(0, |at| at + 1)..=LAST {
        state
            .write(changes(index), &applied(index))
            .map_err(|error| text(&error))?;
    }
    assert!(
        state.read(scan).map_err(|error| text(&error))? == rows_after(Some(LAST)),
        "wrong rows"
    );
    Ok(Outcome::Behind(at))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    FlippedBit,
    Halved,
    /// The last bytes are missing, as after a write that never reached the disk.
    Torn,
    Deleted,
}

impl Damage {
    fn inflict(self, file: &Path) {
        let mut bytes = fs::read(file).unwrap();
        match self {
            Damage::FlippedBit => {
                let middle = bytes.len() / 2;
                bytes[middle] ^= 1;
                fs::write(file, bytes).unwrap();
            }
            Damage::Halved => fs::write(file, &bytes[..bytes.len() / 2]).unwrap(),
            Damage::Torn => fs::write(file, &bytes[..bytes.len() - bytes.len().min(7)]).unwrap(),
            Damage::Deleted => fs::remove_file(file).unwrap(),
        }
    }
}

/// The expected outcome for a node with a damaged file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Expected {
    BeRefused,
    BeComplete,
    /// The node may be refused or may open, but must not return wrong data.
    NotLie,
}

/// Returns the expected outcome. `file` is relative to the node's directory.
fn must(file: &str, damage: Damage) -> Expected {
    use Damage::{FlippedBit, Torn};
    let name = file.rsplit('/').next().unwrap_or(file);
    match (name, damage) {
        ("IDENTITY", _) if file == "IDENTITY" => Expected::BeRefused,
        // `log.mark` records how far the log was synced. It has two slots, and one intact slot is enough. Without the
        // file, a loss of log entries could not be detected, but no data is lost.
        ("log.mark", _) => Expected::BeComplete,
        ("POINTER" | "CURRENT", _) => Expected::BeRefused,
        // RocksDB recreates these files or does not need them.
        ("LOCK" | "LOG" | "IDENTITY", _) => Expected::BeComplete,
        (name, _) if name.starts_with("OPTIONS-") || name.starts_with("LOG.old.") => Expected::BeComplete,
        // If the end of its manifest is missing, RocksDB assumes that the last change to its set of tables was never
        // completed.
        (name, Torn) if name.starts_with("MANIFEST-") => Expected::NotLie,
        (name, _) if name.starts_with("MANIFEST-") => Expected::BeRefused,
        // The flipped bit may be in a part that is never read.
        (name, FlippedBit) if name.ends_with(".sst") => Expected::NotLie,
        (name, _) if name.ends_with(".sst") => Expected::BeRefused,
        // The file may be an obsolete one whose writes are already in tables.
        (name, _) if name.ends_with(".log") => Expected::NotLie,
        _ => panic!("what is {file}?"),
    }
}

/// Returns the relative paths of all non-empty files below `dir`.
fn files(dir: &Path) -> Vec<PathBuf> {
    fn collect(dir: &Path, root: &Path, out: &mut Vec<PathBuf>) {
        for entry in fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            match path.is_dir() {
                true => collect(&path, root, out),
                false if fs::metadata(&path).unwrap().len() == 0 => {}
                false => out.push(path.strip_prefix(root).unwrap().to_owned()),
            }
        }
    }
    let mut out = Vec::new();
    collect(dir, dir, &mut out);
    out.sort();
    out
}

/// Damages each file that `choose` selects, one at a time. The report of the results must contain each of `kinds`, so
/// that the test notices if a kind of file disappears.
fn damage_each(choose: impl Fn(&str) -> bool, kinds: &[&str]) {
    damage_each_of(make_node, choose, kinds);
}

fn damage_each_of(make: fn(&Path, bool) -> String, choose: impl Fn(&str) -> bool, kinds: &[&str]) {
    let tmp = tempfile::tempdir().unwrap();
    let (good, node) = (tmp.path().join("good"), tmp.path().join("node"));
    let store_id = make(&good, true);
    copy_tree(&good, &node);
    assert_eq!(start(&node, &store_id), Outcome::Complete);
    let mut table = String::new();
    let mut failed = false;
    for file in files(&good) {
        let name = file.to_str().unwrap();
        if !choose(name) {
            continue;
        }
        for damage in [Damage::FlippedBit, Damage::Halved, Damage::Torn, Damage::Deleted] {
            fs::remove_dir_all(&node).unwrap();
            copy_tree(&good, &node);
            damage.inflict(&node.join(&file));
            let found = start(&node, &store_id);
            let right = match (must(name, damage), &found) {
                (Expected::BeRefused | Expected::NotLie, Outcome::Refused(reason)) => {
                    reason.contains(&*node.to_string_lossy())
                }
                (Expected::BeComplete, found) => *found == Outcome::Complete,
                (Expected::NotLie, Outcome::Complete | Outcome::Behind(_)) => true,
                (Expected::NotLie, Outcome::WrongData(_)) | (Expected::BeRefused, _) => false,
            };
            failed |= !right;
            let verdict = if right { "right" } else { "WRONG" };
            table.push_str(&format!("{verdict} {name} {damage:?}: {found}\n"));
        }
    }
    assert!(!failed, "{table}");
    for kind in kinds {
        assert!(table.contains(kind), "there is no {kind} in\n{table}");
    }
}

#[test]
fn damage_to_the_log_is_never_a_wrong_answer() {
    let kinds = [
        "log/CURRENT",
        "log/MANIFEST-",
        ".sst",
        ".log Halved: refused",
        ".sst FlippedBit: refused",
    ];
    damage_each(|file| file.starts_with("log/"), &kinds);
}

#[test]
fn damage_to_segments_is_never_a_wrong_answer() {
    let kinds = [
        "log/segments/",
        ".log FlippedBit: refused",
        ".log Halved: refused",
        ".log Deleted: refused",
    ];
    damage_each_of(make_node_with_segments, |file| file.starts_with("log/"), &kinds);
}

#[test]
fn damage_to_the_state_is_never_a_wrong_answer() {
    let kinds = [
        "state/gen-2/CURRENT",
        "state/gen-2/MANIFEST-",
        "state/POINTER",
        ".sst FlippedBit: refused",
    ];
    damage_each(|file| file.starts_with("state/"), &kinds);
}

/// RocksDB would loop forever on a write-ahead log record of such a kind, so the node would neither start nor exit.
#[test]
fn a_record_of_a_kind_that_is_never_written_is_refused() {
    let tmp = tempfile::tempdir().unwrap();
    let (good, node) = (tmp.path().join("good"), tmp.path().join("node"));
    let store_id = make_node(&good, true);
    let mut damaged = 0;
    for file in files(&good) {
        let name = file.to_str().unwrap();
        if !name.contains("/MANIFEST-") && !name.ends_with(".log") {
            continue;
        }
        let mut bytes = fs::read(good.join(&file)).unwrap();
        // A record begins with a 4-byte checksum, its length and its kind. If the log's writer batched everything into
        // one record, there is no second one.
        let second = 7 + usize::from(u16::from_le_bytes([bytes[4], bytes[5]]));
        let at = if second < bytes.len() { second } else { 0 };
        assert_eq!(bytes[at + 6], 1, "a whole record in {name}");
        bytes[at + 6] ^= 4;
        if node.exists() {
            fs::remove_dir_all(&node).unwrap();
        }
        copy_tree(&good, &node);
        fs::write(node.join(&file), bytes).unwrap();
        for _ in 0..2 {
            match start(&node, &store_id) {
                Outcome::Refused(reason) => assert!(
                    reason.contains(&format!("{name} is damaged: the record at byte {at} is of kind 5")),
                    "{reason}"
                ),
                found => panic!("{name}: {found}"),
            }
        }
        damaged += 1;
    }
    assert!(
        damaged >= 3,
        "a MANIFEST and a log of RocksDB's in the log, a MANIFEST in the state"
    );
}

#[test]
fn damage_to_the_node_s_own_files_is_never_a_wrong_answer() {
    damage_each(|file| !file.contains('/'), &["IDENTITY", "log.mark"]);
}

/// A killed process loses the part of its state that was only in memory.
#[test]
fn a_state_that_has_lost_what_was_not_synced_is_rebuilt() {
    let tmp = tempfile::tempdir().unwrap();
    let (node, killed) = (tmp.path().join("node"), tmp.path().join("killed"));
    let store_id = make_node_seen(&node, false, |dir, at| {
        if at == LAST {
            copy_tree(&dir.state_dir(), &killed);
        }
    });
    fs::remove_dir_all(node.join("state")).unwrap();
    fs::rename(killed, node.join("state")).unwrap();
    assert_eq!(start(&node, &store_id), Outcome::Behind(Some(PURGED)));
    assert_eq!(start(&node, &store_id), Outcome::Complete, "it was closed since");
}

/// The state is an intact but older copy.
#[test]
fn a_state_that_has_lost_what_was_synced_is_refused() {
    let tmp = tempfile::tempdir().unwrap();
    let (node, older) = (tmp.path().join("node"), tmp.path().join("older"));
    let store_id = make_node_seen(&node, false, |dir, at| {
        if at == 99 {
            copy_tree(&dir.state_dir(), &older);
        }
    });
    fs::remove_dir_all(node.join("state")).unwrap();
    fs::rename(older, node.join("state")).unwrap();
    for _ in 0..2 {
        match start(&node, &store_id) {
            Outcome::Refused(reason) => {
                assert!(
                    reason.contains("/state has lost data: it has entries up to 3-1-99"),
                    "{reason}"
                );
                assert!(reason.contains("up to 3-1-219"), "{reason}");
            }
            found => panic!("{found}"),
        }
    }
}

/// Here the state's directory is missing entirely.
#[test]
fn a_missing_state_is_only_rebuilt_from_a_whole_log() {
    let tmp = tempfile::tempdir().unwrap();
    let store_id = make_node(&tmp.path().join("node"), true);
    let node = tmp.path().join("node");
    fs::remove_dir_all(node.join("state")).unwrap();
    // The first attempt creates an empty state, which the second attempt must not accept either.
    for _ in 0..2 {
        match start(&node, &store_id) {
            Outcome::Refused(reason) => {
                assert!(reason.contains("/state has lost data: it has nothing"), "{reason}");
                assert!(reason.contains("up to 3-1-219"), "{reason}");
            }
            found => panic!("{found}"),
        }
    }
    let whole = tmp.path().join("whole");
    let dir = NodeDir::open(&whole, 1).unwrap();
    let log = open_log(&dir).unwrap();
    for index in 0..=LAST {
        log.append(vec![record(index)], Box::new(|result| result.unwrap()));
    }
    log.close();
    let state = open_state(&dir).unwrap();
    let at = state.applied().unwrap().last;
    check_consistency(&dir, &log.state(), at, state.installed()).unwrap();
}

#[test]
fn a_missing_log_is_refused_with_and_without_its_mark() {
    for mark in [true, false] {
        let tmp = tempfile::tempdir().unwrap();
        let store_id = make_node(tmp.path(), true);
        fs::remove_dir_all(tmp.path().join("log")).unwrap();
        if !mark {
            fs::remove_file(tmp.path().join("log.mark")).unwrap();
        }
        for _ in 0..2 {
            match start(tmp.path(), &store_id) {
                Outcome::Refused(reason) => assert!(reason.contains("/log has lost acknowledged data"), "{reason}"),
                found => panic!("{found}"),
            }
        }
    }
}
