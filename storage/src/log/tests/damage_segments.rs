//! Tests a segmented log on disk when it is closed, damaged, truncated or opened twice.

use std::fs;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;

use super::suite::{all, append, copy_tree, id, ids, no_failure, open, open_format_1, record, records, vote, wait};
use crate::error::OpenError;
use crate::log::{DiskLog, LogOptions, LogState, LogStore, Record};

fn segments(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir.join("log/segments")).unwrap();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}

/// Returns the last segment that has records, and the offset at which they end.
fn tail(dir: &Path) -> (PathBuf, usize) {
    let mut newest_first = segments(dir).into_iter().rev().filter_map(|path| {
        let bytes = fs::read(&path).unwrap();
        let end = bytes.iter().rposition(|byte| *byte != 0)? + 1;
        Some((path, end))
    });
    newest_first.next().expect("something was written")
}

fn flip_bit(path: &Path, at: usize) {
    let file = fs::File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at as u64).unwrap();
    file.write_all_at(&[byte[0] ^ 1], at as u64).unwrap();
}

fn clear(path: &Path, from: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[from..].fill(0);
    fs::write(path, bytes).unwrap();
}

/// Returns a closed log with entries 0..40 in several segments, each entry written separately, and a vote in term 3.
fn closed_log() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let log = open(dir.path()).unwrap();
    wait(|done| log.save_vote(vote(3), done)).unwrap();
    (0..40).for_each(|index| append(&log, vec![record(3, index)]).unwrap());
    drop(log);
    assert!(segments(dir.path()).len() > 2);
    dir
}

fn assert_lost(dir: &Path, what: &str) {
    // A second attempt must fail too.
    for _ in 0..2 {
        match open(dir).err() {
            Some(error @ OpenError::LostAcknowledgedData { .. }) => {
                let text = error.to_string();
                assert!(text.contains("must not vote"), "{what}: {text}");
            }
            Some(other) => panic!("{what}: refused for another reason: {other}"),
            None => panic!("{what}: not refused"),
        }
    }
}

#[test]
fn what_was_flushed_is_there_after_a_restart() {
    let dir = closed_log();
    for _ in 0..2 {
        let log = open(dir.path()).unwrap();
        assert_eq!(
            log.state(),
            LogState {
                last: Some(id(3, 39)),
                vote: Some(vote(3)),
                ..LogState::default()
            }
        );
        assert_eq!(log.read(0, 99, usize::MAX).unwrap(), records(3, 0..40));
    }
}

#[test]
fn every_flipped_bit_is_a_loss_or_harmless() {
    let dir = closed_log();
    let good = tempfile::tempdir().unwrap();
    copy_tree(dir.path(), good.path());
    for (n, path) in segments(good.path()).into_iter().enumerate() {
        let bytes = fs::read(&path).unwrap();
        let end = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        for at in (0..end).step_by(37) {
            let hurt = tempfile::tempdir().unwrap();
            copy_tree(good.path(), hurt.path());
            flip_bit(&segments(hurt.path())[n], at);
            assert_lost(hurt.path(), &format!("byte {at} of {}", path.display()));
        }
    }
}

#[test]
fn a_missing_segment_is_a_loss() {
    for n in 0..2 {
        let dir = closed_log();
        fs::remove_file(&segments(dir.path())[n]).unwrap();
        assert_lost(dir.path(), &format!("segment {n}"));
    }
    let dir = closed_log();
    fs::remove_file(tail(dir.path()).0).unwrap();
    assert_lost(dir.path(), "the last one");
    let dir = closed_log();
    fs::remove_dir_all(dir.path().join("log")).unwrap();
    assert_lost(dir.path(), "the directory");
}

/// A write that a crash tore was never acknowledged, so dropping it is not data loss.
#[test]
fn a_cut_write_above_the_mark_is_dropped_whole() {
    let dir = closed_log();
    let mark = fs::read(dir.path().join("log.mark")).unwrap();
    let log = open(dir.path()).unwrap();
    append(&log, records(3, 40..42)).unwrap();
    let before = tail(dir.path());
    append(&log, records(3, 42..45)).unwrap();
    drop(log);
    let (path, end) = tail(dir.path());
    let begin = if path == before.0 { before.1 } else { 0 };
    fs::write(dir.path().join("log.mark"), mark).unwrap();
    for at in (begin..end).rev().step_by(5) {
        clear(&path, at);
        let copy = tempfile::tempdir().unwrap();
        copy_tree(dir.path(), copy.path());
        let log = open(copy.path()).unwrap();
        assert_eq!(all(&log), ids(3, 0..42), "cut at {at}");
        // The remains of the torn write must not become part of the new log.
        append(&log, vec![record(4, 42)]).unwrap();
        drop(log);
        let log = open(copy.path()).unwrap();
        assert_eq!(all(&log), [ids(3, 0..42), ids(4, 42..43)].concat(), "cut at {at}");
    }
}

/// The disk may have stored a later part of a write but not an earlier one. The write that replaces the earlier part
/// may end exactly where the later part begins.
#[test]
fn the_rest_of_a_cut_write_never_comes_back() {
    let dir = tempfile::tempdir().unwrap();
    let log = open(dir.path()).unwrap();
    append(&log, records(1, 0..2)).unwrap();
    let mark = fs::read(dir.path().join("log.mark")).unwrap();
    let (path, end) = tail(dir.path());
    append(&log, records(1, 2..5)).unwrap();
    drop(log);
    fs::write(dir.path().join("log.mark"), mark).unwrap();
    flip_bit(&path, end + 20);
    let log = open(dir.path()).unwrap();
    assert_eq!(all(&log), ids(1, 0..2));
    // This entry has the same length as the damaged one.
    append(&log, vec![record(2, 2)]).unwrap();
    drop(log);
    let log = open(dir.path()).unwrap();
    assert_eq!(all(&log), [ids(1, 0..2), ids(2, 2..3)].concat());
}

/// If the torn write was the first of a segment, the segment's file is prepared again and cleared completely.
#[test]
fn the_rest_of_a_segment_s_first_write_never_comes_back() {
    let dir = tempfile::tempdir().unwrap();
    let log = open(dir.path()).unwrap();
    append(&log, records(1, 0..10)).unwrap();
    let mark = fs::read(dir.path().join("log.mark")).unwrap();
    let before = tail(dir.path());
    append(&log, records(1, 10..25)).unwrap();
    drop(log);
    let (path, _) = tail(dir.path());
    assert_ne!(path, before.0);
    fs::write(dir.path().join("log.mark"), mark).unwrap();
    flip_bit(&path, 3);
    let log = open(dir.path()).unwrap();
    assert_eq!(all(&log), ids(1, 0..10));
    drop(log);
    let bytes = fs::read(&path).unwrap();
    assert!(bytes.iter().all(|byte| *byte == 0), "the file was cleared");
}

#[test]
fn a_truncation_lowers_the_mark_legitimately() {
    let dir = closed_log();
    let log = open(dir.path()).unwrap();
    wait(|done| log.truncate_after(Some(4), done)).unwrap();
    drop(log);
    assert_eq!(open(dir.path()).unwrap().state().last, Some(id(3, 4)));
}

#[test]
fn two_openers_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let log = open(dir.path()).unwrap();
    let error = open(dir.path()).err().expect("refused");
    assert!(matches!(error, OpenError::Locked { .. }), "{error}");
    drop(log);
    open(dir.path()).unwrap();
}

fn large(index: u64) -> Record {
    Record {
        id: id(1, index),
        payload: Bytes::from(vec![7; 8 << 10]),
    }
}

/// Purged files are reused, so the log's disk usage does not grow beyond its peak.
#[test]
fn a_purged_log_takes_no_more_space_as_it_goes_on() {
    let dir = tempfile::tempdir().unwrap();
    let options = LogOptions {
        segment_bytes: 256 << 10,
        cache_bytes_max: 0,
        ..LogOptions::default()
    };
    let log = DiskLog::open(&dir.path().join("log"), options, no_failure()).unwrap();
    let mut most = 0;
    for round in 0..10 {
        let (from, to) = (round * 200, (round + 1) * 200);
        for first in (from..to).step_by(20) {
            append(&log, (first..first + 20).map(large).collect()).unwrap();
        }
        match round {
            0..3 => most = log.stats().disk_bytes,
            _ => assert!(
                log.stats().disk_bytes <= most + (1 << 20),
                "{} > {most}",
                log.stats().disk_bytes
            ),
        }
        wait(|done| log.purge(id(1, to - 50), done)).unwrap();
        assert_eq!(all(&log), ids(1, to - 49..to));
    }
    drop(log);
    assert_eq!(all(&open(dir.path()).unwrap()), ids(1, 1951..2000));
}

/// A single entry may be larger than a file.
#[test]
fn an_entry_larger_than_a_segment_is_kept() {
    let dir = tempfile::tempdir().unwrap();
    let log = open(dir.path()).unwrap();
    append(&log, (0..3).map(large).collect()).unwrap();
    append(&log, vec![large(3)]).unwrap();
    drop(log);
    let log = open(dir.path()).unwrap();
    assert_eq!(
        log.read(0, 9, usize::MAX).unwrap(),
        (0..4).map(large).collect::<Vec<_>>()
    );
}

#[test]
fn damage_that_is_found_later_is_never_a_wrong_answer() {
    let dir = closed_log();
    let log = open(dir.path()).unwrap();
    let first = &segments(dir.path())[0];
    flip_bit(first, 300);
    let error = log.read(0, 10, usize::MAX).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::InvalidData, "{error}");
}

/// Recreates the files that a crash leaves at each step of a conversion.
#[test]
fn an_interrupted_conversion_is_begun_anew() {
    let dir = tempfile::tempdir().unwrap();
    let log = open_format_1(dir.path()).unwrap();
    append(&log, records(1, 0..20)).unwrap();
    drop(log);
    let converted = tempfile::tempdir().unwrap();
    copy_tree(dir.path(), converted.path());
    drop(open(converted.path()).unwrap());
    assert!(!converted.path().join("log/CURRENT").exists(), "the old one is gone");

    let half = tempfile::tempdir().unwrap();
    copy_tree(dir.path(), half.path());
    copy_tree(
        &converted.path().join("log/segments"),
        &half.path().join("log/converting"),
    );
    fs::remove_file(&segments(converted.path())[0]).unwrap();
    assert_eq!(all(&open(half.path()).unwrap()), ids(1, 0..20));

    let renamed = tempfile::tempdir().unwrap();
    copy_tree(dir.path(), renamed.path());
    copy_tree(&half.path().join("log/segments"), &renamed.path().join("log/segments"));
    fs::remove_file(renamed.path().join("log/CURRENT")).unwrap();
    assert_eq!(all(&open(renamed.path()).unwrap()), ids(1, 0..20));
    assert!(!renamed.path().join("log/IDENTITY").exists());
}
