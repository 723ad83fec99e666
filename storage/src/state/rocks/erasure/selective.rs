//! Finds the tables that hold deleted data, and rewrites those (docs/adr/0024-erasing-disks.md).
//!
//! A table is clean if it has no tombstone, no key twice, and no key that the next table or a lower level has too. It
//! then stays clean, because older values never appear there. If all tables are clean, none has deleted data.
//!
//! Each round examines a checkpoint, and compacts the other tables of the highest level that has any. Success needs a
//! round that finds only clean tables. So a poor choice of compactions costs time, but cannot leave data behind.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::PoisonError;
use std::time::{Duration, Instant};

use rocksdb::{DB, LiveFile};

use super::raw::{self, Choice, Keys, Properties};
use super::{Erasure, POLL_INTERVAL};
use crate::small_file;
use crate::state::StateStore;
use crate::state::rocks::RemoveOnDrop;
use crate::state::rocks_options::{BLOCK_BYTES, TABLES_MAX, copy_options};
use crate::state::throttle::COMPACT_FROM;

/// A level takes about ten rounds. After this many, the erasure rewrites everything.
const ROUNDS_MAX: usize = 64;
/// How long a round waits for RocksDB's own compactions, if one of them was in its way.
const CONFLICT_WAIT_MAX: Duration = Duration::from_secs(5);
/// How long RocksDB has to empty level 0. After that, the erasure merges what is left there.
const LEVEL_0_WAIT_MAX: Duration = Duration::from_secs(60);
/// The number of pieces that a table is cut into.
const PIECES: u64 = 4;
/// RocksDB cuts only between blocks. So the pieces of a table of a few blocks get blocks of this size.
const FINE_BLOCK_BYTES: usize = 64;
/// A merge takes no further table once it has this many, because other compactions may have to wait for it.
const MERGED_TABLES_MAX: usize = 32;
/// The keys between two pauses, which take a few tenths of a millisecond.
const STEP_KEYS: u64 = 256;

pub(super) struct Table {
    pub(super) number: u64,
    pub(super) level: i32,
    pub(super) bytes: u64,
    first: Vec<u8>,
    last: Vec<u8>,
}

/// Why a table is not clean.
#[derive(Clone, Copy)]
struct Finding {
    properties: Properties,
    /// The number of its tombstones, and of its keys that a lower level has too.
    hiding: u64,
}

struct Compaction {
    tables: Vec<u64>,
    level: i32,
    table_bytes: u64,
    has_fine_blocks: bool,
}

/// The level and the key range of each table that was cut. A piece with the same range cannot be cut further.
type Cuts = BTreeSet<(i32, Vec<u8>, Vec<u8>)>;

impl Erasure<'_> {
    /// Fails if there are too many tables, or if new writes keep coming in between.
    pub(super) fn clean_tables(&self, scratch: &Path, table_bytes: u64) -> io::Result<()> {
        let mut clean = self.current.clean_tables.lock().unwrap_or_else(PoisonError::into_inner);
        self.state.sync().map_err(io::Error::other)?;
        self.empty_level_0(table_bytes)?;
        self.wait_for_readers()?;
        let (mut findings, mut cuts) = (BTreeMap::new(), Cuts::new());
        for _ in 0..ROUNDS_MAX {
            let tables = self.inspect_tables(scratch, &mut clean, &mut findings)?;
            let Some(highest) = tables.iter().find(|table| !clean.contains(&table.number)) else {
                *clean = tables.iter().map(|table| table.number).collect();
                return Ok(());
            };
            if tables.len() as u64 > TABLES_MAX {
                return Err(io::Error::other("the state has too many tables"));
            }
            self.run(plan(&tables, highest.level, &findings, &mut cuts, table_bytes))?;
        }
        Err(io::Error::other("tables with deleted data keep appearing"))
    }

    /// Afterwards, level 0 has only writes that are newer than the erasure.
    pub(super) fn empty_level_0(&self, table_bytes: u64) -> io::Result<()> {
        let (db, before) = (&self.current.db, list(&self.current.db)?);
        // Only RocksDB's own compactions end a table where it would span lower ones. A table with new messages of
        // two rooms spans the history of the second, which is then rewritten when level 1 overflows.
        if before.iter().any(|table| table.level > 1) {
            let waited = compact_level_0_from(db, 1).and_then(|()| self.wait_for_level_0());
            let restored = compact_level_0_from(db, COMPACT_FROM);
            waited.and(restored)?;
            self.count_rewritten(&before)?;
        }
        for _ in 0..ROUNDS_MAX {
            let young = list(db)?.into_iter().filter(|table| table.level == 0);
            let merge = Compaction {
                tables: young.map(|table| table.number).collect(),
                level: 1,
                table_bytes,
                has_fine_blocks: false,
            };
            if merge.tables.is_empty() || self.run(vec![merge])? {
                return Ok(());
            }
        }
        Err(io::Error::other("other compactions keep level 0 busy"))
    }

    fn wait_for_level_0(&self) -> io::Result<()> {
        let (db, until) = (&self.current.db, Instant::now() + LEVEL_0_WAIT_MAX);
        let has_tables = || matches!(db.property_int_value("rocksdb.num-files-at-level0"), Ok(Some(1..)));
        while has_tables() && Instant::now() < until {
            self.pause(POLL_INTERVAL)?;
        }
        Ok(())
    }

    /// Returns the tables from level 1 on, and adds each new one to `clean` or `findings`.
    fn inspect_tables(
        &self,
        scratch: &Path,
        clean: &mut BTreeSet<u64>,
        findings: &mut BTreeMap<u64, Finding>,
    ) -> io::Result<Vec<Table>> {
        small_file::remove_tree(scratch)?;
        scratch.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        let _cleanup = RemoveOnDrop(scratch);
        raw::link_tables(&self.current.db, scratch)?;
        let copy = DB::open_for_read_only(&copy_options(), scratch, false).map_err(io::Error::other)?;
        let mut tables = list(&copy)?;
        let levels: BTreeMap<u64, i32> = tables.iter().map(|table| (table.number, table.level)).collect();
        tables.retain(|table| table.level > 0);
        for (index, table) in tables.iter().enumerate() {
            if clean.contains(&table.number) || findings.contains_key(&table.number) {
                continue;
            }
            if let Some(finding) = self.examine(&copy, table, tables.get(index + 1), &levels)? {
                findings.insert(table.number, finding);
            } else {
                clean.insert(table.number);
            }
        }
        Ok(tables)
    }

    /// Returns `None` if the table is clean.
    fn examine(
        &self,
        copy: &DB,
        table: &Table,
        next: Option<&Table>,
        levels: &BTreeMap<u64, i32>,
    ) -> io::Result<Option<Finding>> {
        self.check_interruption()?;
        let end = [table.last.as_slice(), &[0]].concat();
        let is_own = |number: u64| number == table.number;
        let is_lower = |number: u64| levels.get(&number).is_none_or(|level| *level > table.level);
        let (own_table, lower_tables) = (Choice::new(&is_own), Choice::new(&is_lower));
        let mut own = Keys::new(copy, &own_table, &table.first, &end);
        own.key()?;
        let Some(properties) = own_table.reached.get() else {
            return Err(io::Error::other(format!("RocksDB did not read table {}", table.number)));
        };
        // A compaction resets the sequence number of a value if nothing older is left.
        if properties.newest_sequence == 0 && properties.tombstones == 0 {
            return Ok(None);
        }
        let mut lower = Keys::new(copy, &lower_tables, &table.first, &end);
        let (mut keys, mut hiding, mut began) = (0_u64, properties.tombstones, Instant::now());
        while let Some(key) = own.key()? {
            if lower.key()?.is_some_and(|other| other < key) {
                lower.seek(key);
            }
            hiding += u64::from(lower.key()? == Some(key));
            keys += 1;
            own.advance();
            if keys.is_multiple_of(STEP_KEYS) {
                self.state
                    .pause(began.elapsed(), &self.current.removal.replaced)
                    .map_err(|_| io::ErrorKind::Interrupted)?;
                began = Instant::now();
            }
        }
        // A table can end between two values of a key. RocksDB then compacts it together with the next one.
        let is_split = next.is_some_and(|next| next.level == table.level && next.first == table.last);
        Ok((hiding > 0 || is_split || keys != properties.entries).then_some(Finding { properties, hiding }))
    }

    /// Returns `false` if one of RocksDB's own compactions was in the way.
    fn run(&self, compactions: Vec<Compaction>) -> io::Result<bool> {
        let db = &self.current.db;
        let run_all = |has_fine_blocks: bool| -> io::Result<bool> {
            let mut is_done = true;
            for next in compactions
                .iter()
                .filter(|next| next.has_fine_blocks == has_fine_blocks)
            {
                is_done &= raw::compact(db, &next.tables, next.level, next.table_bytes)?;
            }
            Ok(is_done)
        };
        let is_done = self.compacting(|| {
            let is_done = run_all(false)?;
            if !compactions.iter().any(|next| next.has_fine_blocks) {
                return Ok(is_done);
            }
            let fine = set_block_bytes(db, FINE_BLOCK_BYTES).and_then(|()| run_all(true));
            set_block_bytes(db, BLOCK_BYTES)?;
            Ok(fine? && is_done)
        })?;
        let until = Instant::now() + CONFLICT_WAIT_MAX;
        let is_busy = || matches!(db.property_int_value("rocksdb.num-running-compactions"), Ok(Some(1..)));
        while !is_done && is_busy() && Instant::now() < until {
            self.pause(POLL_INTERVAL)?;
        }
        Ok(is_done)
    }
}

/// Returns the next compactions for the tables of `level` that are not clean.
///
/// A merge rewrites all lower tables in a table's key range. So a table with a wide range is first cut into pieces, of
/// which most are clean. The merges wait for all cuts, so that they rewrite each lower table once.
fn plan(
    tables: &[Table],
    level: i32,
    findings: &BTreeMap<u64, Finding>,
    earlier: &mut Cuts,
    table_bytes: u64,
) -> Vec<Compaction> {
    let (mut cuts, mut merges) = (Vec::new(), Vec::<Compaction>::new());
    for table in tables.iter().filter(|table| table.level == level) {
        let Some(&Finding { properties, hiding }) = findings.get(&table.number) else {
            continue;
        };
        let overlaps = |other: &&Table| other.first <= table.last && table.first <= other.last;
        let mut lower: Vec<&Table> = tables.iter().filter(overlaps).collect();
        // A deleted range can tie neighbours together, and RocksDB then compacts them only as one.
        let is_alone = lower.iter().filter(|other| other.level == level).count() == 1;
        lower.retain(|other| other.level > level && hiding > 0);
        let target = lower.first().map_or(level, |other| other.level);
        lower.retain(|other| other.level == target);

        let is_narrow = lower.len() <= if hiding < 2 * PIECES { 1 } else { 2 };
        let is_cheap = lower.iter().map(|other| other.bytes).sum::<u64>() <= 2 * table.bytes;
        if !is_narrow && !is_cheap && is_alone && earlier.insert((level, table.first.clone(), table.last.clone())) {
            cuts.push(cut(table, properties));
            continue;
        }
        let mut numbers: Vec<u64> = lower.iter().map(|other| other.number).collect();
        numbers.push(table.number);
        match merges.last_mut() {
            Some(merge)
                if merge.tables.contains(&numbers[0])
                    && (lower.len() == 1 || merge.tables.len() < MERGED_TABLES_MAX) =>
            {
                merge.tables.extend(&numbers[1..]);
            }
            _ => merges.push(Compaction {
                tables: numbers,
                level: target,
                // A full table that gains a few rows should stay one table.
                table_bytes: table_bytes + table_bytes / 4,
                has_fine_blocks: false,
            }),
        }
    }
    if cuts.is_empty() { merges } else { cuts }
}

fn cut(table: &Table, properties: Properties) -> Compaction {
    let has_fine_blocks = properties.plain_bytes <= PIECES * BLOCK_BYTES as u64;
    let bytes = match has_fine_blocks {
        // Each key gets its own table.
        _ if properties.entries <= 2 * PIECES => 0,
        true => properties.plain_bytes,
        false => properties.stored_bytes,
    };
    Compaction {
        tables: vec![table.number],
        level: table.level,
        table_bytes: bytes / PIECES,
        has_fine_blocks,
    }
}

fn compact_level_0_from(db: &DB, tables: u64) -> io::Result<()> {
    let tables = tables.to_string();
    let options = [("level0_file_num_compaction_trigger", tables.as_str())];
    db.set_options(&options).map_err(io::Error::other)
}

/// RocksDB starts no compaction of its own while the size is unusual, because small blocks do not compress.
fn set_block_bytes(db: &DB, bytes: usize) -> io::Result<()> {
    let (tables, is_unusual) = (format!("{{block_size={bytes}}}"), (bytes != BLOCK_BYTES).to_string());
    let options = [
        ("block_based_table_factory", tables.as_str()),
        ("disable_auto_compactions", is_unusual.as_str()),
    ];
    db.set_options(&options).map_err(io::Error::other)
}

/// Returns the tables in use, sorted by level and key.
pub(super) fn list(db: &DB) -> io::Result<Vec<Table>> {
    let table = |file: LiveFile| -> io::Result<Table> {
        let number = file.name.trim_start_matches('/').trim_end_matches(".sst");
        Ok(Table {
            number: number.parse::<u64>().map_err(io::Error::other)?,
            level: file.level,
            bytes: file.size as u64,
            first: file.start_key.unwrap_or_default(),
            last: file.end_key.unwrap_or_default(),
        })
    };
    let files = db.live_files().map_err(io::Error::other)?;
    let mut tables = files.into_iter().map(table).collect::<io::Result<Vec<_>>>()?;
    tables.sort_by(|one, other| (one.level, &one.first).cmp(&(other.level, &other.first)));
    Ok(tables)
}
