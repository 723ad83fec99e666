//! Tests that this build opens the data directories of format 1 nodes and finds the same contents.
//!
//! `whole` has its log from the first entry on. `from-snapshot` began with a snapshot, so its log starts later, but it
//! has the same rows. The expected entries and rows are text files in the state machine's tests, which check their
//! meaning.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use quorate_state_machine::View;
use quorate_storage::check_consistency;
use quorate_storage::log::{DiskLog, LogId, LogOptions, LogStore, Record};
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::{RocksState, StateOptions, StateStore};
use tempfile::TempDir;

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/format-1")
}

/// Returns the directory of the fixtures that are shared with the state machine's tests.
fn shared_fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("state-machine/tests/format-1")
}

/// A node's stores, opened as at start-up. They are opened from a copy, because opening writes to them.
struct Opened {
    dir: NodeDir,
    log: DiskLog,
    state: RocksState,
    _copy: TempDir,
}

impl Opened {
    fn new(name: &str, node_id: u64) -> Self {
        let copy = tempfile::tempdir().unwrap();
        let data = copy.path().join(name);
        let copied = Command::new("cp")
            .arg("-r")
            .arg(folder().join(name))
            .arg(&data)
            .status();
        assert!(copied.unwrap().success());
        let dir = NodeDir::open(&data, node_id).unwrap();
        let log = DiskLog::open(&dir.log_dir(), LogOptions::default(), Arc::new(|why| panic!("{why}"))).unwrap();
        let state = RocksState::open(
            &dir.state_dir(),
            StateOptions::default(),
            Arc::new(|why| panic!("{why}")),
        );
        let state = state.unwrap();
        check_consistency(&dir, &log.state(), state.applied().unwrap().last, state.installed()).unwrap();
        Self {
            dir,
            log,
            state,
            _copy: copy,
        }
    }

    fn records(&self) -> Vec<Record> {
        let state = self.log.state();
        let (first, last) = (state.purged.map_or(0, |id| id.index + 1), state.last.unwrap().index);
        self.log.read(first, last + 1, usize::MAX).unwrap()
    }

    /// Returns the node's identity, vote, log ids and state hash as text.
    fn summary(&self) -> String {
        let shown = |id: Option<LogId>| id.map_or("none".to_owned(), |id| id.to_string());
        let (identity, log) = (self.dir.identity(), self.log.state());
        let vote = log.vote.unwrap();
        let committed = if vote.committed { " committed" } else { "" };
        let (applied, installed) = (self.state.applied().unwrap().last, self.state.installed());
        let mut out = format!("node {}\nstore {}\n", identity.node_id, identity.store_id);
        writeln!(out, "cluster {}", identity.cluster_id.unwrap()).unwrap();
        writeln!(out, "vote {}-{}{committed}", vote.term, vote.leader).unwrap();
        for (name, id) in [
            ("log purged", log.purged),
            ("log last", log.last),
            ("log committed", log.committed),
            ("state applied", applied),
            ("state installed", installed),
        ] {
            writeln!(out, "{name} {}", shown(id)).unwrap();
        }
        writeln!(out, "state hash {:032x}", self.state.state_hash().unwrap()).unwrap();
        out
    }

    fn entries(&self) -> String {
        let line = |record: &Record| format!("{} {}\n", record.id, hex::encode(&record.payload));
        self.records().iter().map(line).collect()
    }

    fn rows(&self) -> String {
        let pairs = self
            .state
            .read(|view: &dyn View| view.scan(&[], &[0xff], false, usize::MAX).unwrap());
        let line = |(key, value): &(Vec<u8>, Vec<u8>)| format!("{} {}\n", hex::encode(key), hex::encode(value));
        pairs.iter().map(line).collect()
    }
}

/// Asserts that the file contains `found`. `UPDATE_SCRIPTS=1` writes the file instead, to record a new format.
fn assert_file_eq(file: &Path, found: &str) {
    if std::env::var_os("UPDATE_SCRIPTS").is_some() {
        return std::fs::write(file, found).unwrap();
    }
    let expected = std::fs::read_to_string(file).unwrap();
    for (number, (expected, found)) in expected.lines().zip(found.lines()).enumerate() {
        assert_eq!(expected, found, "{}, line {}", file.display(), number + 1);
    }
    assert_eq!(expected.lines().count(), found.lines().count(), "{}", file.display());
}

#[test]
fn a_directory_opens_with_its_whole_log() {
    let opened = Opened::new("whole", 1);
    assert_file_eq(&folder().join("whole.txt"), &opened.summary());
    assert_file_eq(&shared_fixtures().join("log.txt"), &opened.entries());
    assert_file_eq(&shared_fixtures().join("rows.txt"), &opened.rows());
}

#[test]
fn a_directory_opens_that_began_with_a_snapshot() {
    let opened = Opened::new("from-snapshot", 5);
    assert_file_eq(&folder().join("from-snapshot.txt"), &opened.summary());
    assert_file_eq(&shared_fixtures().join("rows.txt"), &opened.rows());
}
