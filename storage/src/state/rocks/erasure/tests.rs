use std::cell::RefCell;
use std::collections::BTreeMap;

use quorate_state_machine::Change;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::state::StateOptions;
use crate::state::rocks_options::copy_options;
use crate::state::tests::{applied, no_failure, put};
use crate::tests::files_with;

/// The state is small, so its tables are not compressed.
#[test]
fn deleted_rows_leave_the_tables_and_the_manifest_although_a_reader_saw_them() {
    [false, true].into_iter().for_each(check_with_reader);
}

fn check_with_reader(is_selective: bool) {
    let dir = tempfile::tempdir().unwrap();
    let open = || RocksState::open(dir.path(), StateOptions::default(), no_failure()).unwrap();
    let state = open();
    let mut rows = vec![put("kept", "SECRET value"), put("zz SECRET key", "")];
    rows.extend((0..200).map(|number| put(&format!("range {number}"), "SECRET in a range")));
    state.write(rows, &applied(1)).unwrap();
    state.erase_deleted(&|| false).unwrap();
    let reader = RefCell::new(Some(state.hash_later()));
    let deletions = vec![
        Change::DeleteRange {
            from: "range".into(),
            to: "rangf".into(),
        },
        Change::Delete {
            key: "zz SECRET key".into(),
        },
        put("kept", "new value"),
    ];
    state.write(deletions, &applied(2)).unwrap();
    let (hash, found) = (state.state_hash().unwrap(), files_with(dir.path(), "SECRET").join(" "));
    assert!(found.contains("MANIFEST") && found.contains(".sst"), "{found}");

    // The reader ends during the tenth pause of the erasure.
    let pauses = RefCell::new(0..10);
    let end_reader = || {
        if pauses.borrow_mut().next().is_none() {
            drop(reader.take());
        }
        false
    };
    let scratch = is_selective.then(|| dir.path().join("scratch"));
    state.erase(scratch.as_deref(), &end_reader).unwrap();
    assert_eq!(files_with(dir.path(), "SECRET"), [""; 0]);
    drop((reader, state));
    assert_eq!(open().state_hash().unwrap(), hash);
}

const TABLE_BYTES: u64 = 16 << 10;

/// Opens a state whose tables can be searched for text.
fn open_uncompressed(dir: &Path) -> RocksState {
    let state = RocksState::open(&dir.join("state"), StateOptions::default(), no_failure()).unwrap();
    let options = [("compression_per_level", "kNoCompression")];
    state.current().db.set_options(&options).unwrap();
    state
}

/// Flushes, and moves level 0 down to `level` unless RocksDB is compacting there.
fn sink(state: &RocksState, level: i32) {
    sink_into(TABLE_BYTES, state, level);
}

fn sink_into(table_bytes: u64, state: &RocksState, level: i32) {
    state.sync().unwrap();
    let current = state.current();
    let young = selective::list(&current.db)
        .unwrap()
        .into_iter()
        .filter(|table| table.level == 0);
    let young: Vec<u64> = young.map(|table| table.number).collect();
    raw::compact(&current.db, &young, level, table_bytes).unwrap();
}

/// Returns the bytes that were rewritten.
fn erase_selectively(state: &RocksState, dir: &Path) -> u64 {
    state
        .erase_into(TABLE_BYTES, Some(&dir.join("scratch")), &|| false)
        .unwrap()
}

/// Returns the numbers of all marks like `<mark 7>` in the files of `dir`.
fn marks_in(dir: &Path) -> BTreeSet<u32> {
    let mut marks = BTreeSet::new();
    for path in files_with(dir, "<mark ") {
        let bytes = std::fs::read(path).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let rests = text.split("<mark ").skip(1);
        marks.extend(rests.filter_map(|rest| rest.split_once('>')?.0.parse::<u32>().ok()));
    }
    marks
}

#[test]
fn random_histories_leave_no_dead_row_and_keep_untouched_tables() {
    let seeds = if std::env::var_os("QUORATE_TEST_LONG").is_some() {
        40
    } else {
        1
    };
    (0..seeds).for_each(check_history);
}

fn check_history(seed: u64) {
    let (dir, mut rng) = (tempfile::tempdir().unwrap(), StdRng::seed_from_u64(seed));
    let mut state = open_uncompressed(dir.path());
    let key = |number: u32| format!("{number:04}<mark {number}>");
    let row = |number: u32, mark: u32| put(&key(number), &format!("<mark {mark}>{}", ".".repeat(1000)));
    let mut live: BTreeMap<u32, u32> = (0..600).step_by(2).map(|number| (number, 1000 + number)).collect();
    let rows = live.iter().map(|(number, mark)| row(*number, *mark));
    state.write(rows.collect(), &applied(1)).unwrap();
    sink(&state, 3);
    let untouched = files_with(dir.path(), "<mark 1500>").into_iter().max().unwrap();

    for mark in 2000..2080_u32 {
        let number: u32 = rng.random_range(0..300);
        let change = match rng.random_range(0..8_u32) {
            0 => {
                // The state's own write would delete so few rows one by one.
                let batch = || {
                    let mut batch = WriteBatch::default();
                    batch.delete_range(key(number), key(number + 20));
                    batch
                };
                stall::write(&state.current().db, batch).unwrap();
                live.retain(|other, _| !(number..number + 20).contains(other));
                None
            }
            1 | 2 => {
                live.remove(&number);
                Some(Change::Delete {
                    key: key(number).into(),
                })
            }
            _ => {
                live.insert(number, mark);
                Some(row(number, mark))
            }
        };
        state.write(change.into_iter().collect(), &applied(2)).unwrap();
        match rng.random_range(0..30_u32) {
            0 => state.sync().unwrap(),
            1 => {
                state.sync().unwrap();
                drop(state);
                state = open_uncompressed(dir.path());
            }
            2..5 => {
                // A reader makes one table keep two values of the key.
                let current = state.current();
                let _reader = current.db.snapshot();
                live.insert(number, mark + 1000);
                state.write(vec![row(number, mark + 1000)], &applied(2)).unwrap();
                sink(&state, rng.random_range(1..4));
            }
            _ => {}
        }
        if mark % 40 == 39 {
            let hash = state.state_hash().unwrap();
            erase_selectively(&state, dir.path());
            let allowed: BTreeSet<u32> = live.keys().chain(live.values()).copied().collect();
            let dead = &marks_in(dir.path()) - &allowed;
            assert!(dead.is_empty(), "seed {seed}: {dead:?}");
            assert_eq!(state.state_hash().unwrap(), hash, "seed {seed}");
            assert!(Path::new(&untouched).exists(), "seed {seed}");
        }
    }
}

#[test]
fn new_messages_in_all_rooms_and_two_redactions_rewrite_a_small_part() {
    let dir = tempfile::tempdir().unwrap();
    let state = open_uncompressed(dir.path());
    let message = |room: u32, seq: u32, text: &str| put(&format!("message {room:02} {seq:03}"), text);
    let old = (0..800_u32).map(|number| message(number % 40, number / 40, &format!("<mark {number}>{:2000}", "")));
    state.write(old.collect(), &applied(1)).unwrap();
    sink(&state, 3);
    let mut day: Vec<Change> = (800..1000_u32)
        .map(|number| message(number % 40, number / 40, "new"))
        .collect();
    day.extend([message(10, 19, "redacted"), message(30, 19, "redacted")]);
    state.write(day, &applied(2)).unwrap();

    let rewritten = erase_selectively(&state, dir.path());
    let kept: BTreeSet<u32> = (0..800).filter(|number| ![770, 790].contains(number)).collect();
    assert_eq!(marks_in(dir.path()), kept);
    let all = state.erase(None, &|| false).unwrap();
    assert!((1..all / 6).contains(&rewritten), "{rewritten} of {all}");
}

#[test]
fn an_old_value_goes_although_it_is_in_the_next_table_of_the_same_level() {
    let dir = tempfile::tempdir().unwrap();
    let state = open_uncompressed(dir.path());
    // RocksDB itself would clean tables that have nothing below them.
    state.write(vec![put("a", ""), put("z", "")], &applied(1)).unwrap();
    sink(&state, 3);
    state.write(vec![put("message", "<mark 1>")], &applied(2)).unwrap();
    let current = state.current();
    let reader = current.db.snapshot();
    state.write(vec![put("message", "<mark 2>")], &applied(3)).unwrap();
    sink_into(0, &state, 2);
    drop(reader);
    let tables = selective::list(&current.db).unwrap();
    let entries = tables.iter().filter(|table| table.level == 2).count();
    assert_eq!(
        entries, 4,
        "each value of the message and of `Applied` has its own table"
    );

    erase_selectively(&state, dir.path());
    assert_eq!(marks_in(dir.path()), BTreeSet::from([2]));
}

fn row_key(number: u32) -> String {
    format!("row {number:03}")
}

fn marked(mark: u32) -> String {
    format!("<mark {mark}>{:1000}", "")
}

/// Opens a state with 150 rows on level 3. Also returns the path below `dir` of the table with the last row.
fn open_with_history(dir: &Path) -> (RocksState, PathBuf) {
    let state = open_uncompressed(dir);
    let rows = (0..150).map(|number| put(&row_key(number), &marked(number)));
    state.write(rows.collect(), &applied(1)).unwrap();
    sink(&state, 3);
    let last = PathBuf::from(files_with(dir, "<mark 149>").into_iter().max().unwrap());
    (state, last.strip_prefix(dir).unwrap().to_owned())
}

#[test]
fn new_rows_at_both_ends_of_the_history_get_separate_tables() {
    let dir = tempfile::tempdir().unwrap();
    let (state, _) = open_with_history(dir.path());
    for key in ["row 000 new", "row 148 new"] {
        state.write(vec![put(key, "")], &applied(2)).unwrap();
        state.sync().unwrap();
    }
    let current = state.current();
    current.set_table_bytes(TABLE_BYTES).unwrap();
    let erasure = Erasure {
        state: &state,
        current: &current,
        is_exiting: &|| false,
        rewritten_bytes: Cell::new(0),
    };
    erasure.empty_level_0(TABLE_BYTES).unwrap();
    let tables = selective::list(&current.db).unwrap();
    assert_eq!([tables[0].level, tables[1].level], [1, 1]);
    assert!(erasure.rewritten_bytes.get() > 0);

    let copy = dir.path().join("copy");
    state.checkpoint(&copy).unwrap();
    assert_eq!(files_with(&copy, "level0_file_num_compaction_trigger=1\n"), [""; 0]);
}

type Files = BTreeMap<PathBuf, Vec<u8>>;

fn read_files(dir: &Path) -> io::Result<Files> {
    let mut files = Files::new();
    for path in paths_in(dir)? {
        if path.is_dir() {
            files.extend(read_files(&path)?);
        } else {
            let bytes = std::fs::read(&path)?;
            files.insert(path, bytes);
        }
    }
    Ok(files)
}

/// Returns what `kill -9` would leave in `dir`. RocksDB's threads go on, so two readings must agree.
fn files_after_a_crash(dir: &Path) -> Files {
    loop {
        if let (Ok(first), Ok(second)) = (read_files(dir), read_files(dir))
            && first == second
        {
            return first;
        }
    }
}

#[test]
fn after_a_crash_in_the_middle_no_row_is_lost_and_the_next_erasure_finishes() {
    let dir = tempfile::tempdir().unwrap();
    let (state, untouched) = open_with_history(dir.path());
    let key = row_key(70).into();
    let changes = vec![put(&row_key(5), "edited"), Change::Delete { key }];
    state.write(changes, &applied(2)).unwrap();
    state.sync().unwrap();
    let (hash, crashes) = (state.state_hash().unwrap(), RefCell::new(Vec::<Files>::new()));
    let record = || {
        crashes.borrow_mut().push(files_after_a_crash(dir.path()));
        false
    };
    let scratch = dir.path().join("scratch");
    state.erase_into(TABLE_BYTES, Some(&scratch), &record).unwrap();

    let mut crashes = crashes.into_inner();
    crashes.dedup();
    if std::env::var_os("QUORATE_TEST_LONG").is_none() {
        // The first of these leaves a checkpoint with the old rows. The second is during the removal of old files.
        let has_checkpoint = |files: &Files| files.keys().any(|path| path.starts_with(&scratch));
        let early = crashes.iter().position(has_checkpoint).unwrap();
        crashes = vec![crashes[early].clone(), crashes.pop().unwrap()];
    }
    let kept: BTreeSet<u32> = (0..150).filter(|number| ![5, 70].contains(number)).collect();
    for files in crashes {
        let copy = tempfile::tempdir().unwrap();
        for (path, bytes) in files {
            let path = copy.path().join(path.strip_prefix(dir.path()).unwrap());
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, bytes).unwrap();
        }
        let state = open_uncompressed(copy.path());
        erase_selectively(&state, copy.path());
        assert_eq!(marks_in(copy.path()), kept);
        assert_eq!(state.state_hash().unwrap(), hash);
        assert!(copy.path().join(&untouched).exists());
    }
}

/// Release 1623fa55 has the same RocksDB. It writes tables of 64 MiB, and compacts by ranges.
#[test]
fn rows_that_an_older_release_wrote_and_deleted_between_two_erasures_go() {
    let dir = tempfile::tempdir().unwrap();
    let (state, untouched) = open_with_history(dir.path());
    erase_selectively(&state, dir.path());
    let generation = state.current().removal.dir.clone();
    drop(state);

    let mut options = copy_options();
    options.set_target_file_size_base(64 << 20);
    options.set_compression_per_level(&[rocksdb::DBCompressionType::None]);
    let older = rocksdb::DB::open(&options, generation).unwrap();
    let write = |fill: &dyn Fn(&mut WriteBatch)| {
        let mut batch = WriteBatch::default();
        fill(&mut batch);
        older.write_without_wal(batch).unwrap();
        older.flush().unwrap();
    };
    write(&|batch| (0..70).for_each(|number| batch.put(row_key(number), marked(1000 + number))));
    older.compact_range(Some(row_key(0)), Some(row_key(70)));
    write(&|batch| {
        batch.delete_range(row_key(0), row_key(10));
        batch.delete(row_key(68));
        batch.put(row_key(69), "edited");
    });
    drop(older);
    assert!(marks_in(dir.path()).is_superset(&BTreeSet::from([1000, 1068, 1069])));

    let state = open_uncompressed(dir.path());
    let hash = state.state_hash().unwrap();
    erase_selectively(&state, dir.path());
    let kept: BTreeSet<u32> = (70..150).chain(1010..1068).collect();
    assert_eq!(marks_in(dir.path()), kept);
    assert_eq!(state.state_hash().unwrap(), hash);
    assert!(dir.path().join(untouched).exists());
}

#[test]
fn tables_grow_with_the_state_without_an_erasure() {
    let dir = tempfile::tempdir().unwrap();
    let (state, copy) = (open_uncompressed(dir.path()), dir.path().join("copy"));
    let sparse = std::fs::File::create(dir.path().join("state/sparse")).unwrap();
    sparse.set_len(15 << 30).unwrap();
    state.checkpoint(&copy).unwrap();
    assert_eq!(files_with(&copy, "target_file_size_base=4194304").len(), 1);
}
