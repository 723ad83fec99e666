//! Converts a Raft log that is stored in RocksDB (format 1) to segment files, once, at node startup.
//!
//! The new log is built next to the old one and replaces it with a single rename, so a crash always leaves one of the
//! two intact.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use super::cache::Budget;
use super::disk_log::SEGMENTS;
use super::marked::Backend;
use super::queue::{Batch, Op, Recovered};
use super::segments::{self, Segments};
use super::store::Store;
use super::{LogId, LogOptions};
use crate::error::OpenError;
use crate::hold_points::HoldPoint;
use crate::small_file;

const TEMP_DIR: &str = "converting";
/// The number of bytes copied at a time.
const PIECE_BYTES: usize = 8 << 20;
/// The disk space that must remain free while both logs exist.
const FREE_BYTES_MIN: u64 = 256 << 20;
const PROGRESS_LOG_INTERVAL: Duration = Duration::from_secs(2);

/// Converts the log in `store`. Returns `false` and leaves the log unchanged if there is not enough disk space.
pub(super) fn convert(dir: &Path, store: &Store, log: &Recovered, options: &LogOptions) -> Result<bool, OpenError> {
    let failed = |error| OpenError::io(format!("convert the log in {}", dir.display()), error);
    let beside = dir.join(TEMP_DIR);
    small_file::remove_tree(&beside).map_err(failed)?;
    let needed = small_file::tree_bytes(dir) + FREE_BYTES_MIN;
    let stat = nix::sys::statvfs::statvfs(dir).map_err(|error| failed(error.into()))?;
    let free = stat.blocks_available().saturating_mul(stat.fragment_size());
    if free < needed {
        tracing::warn!(
            free,
            needed,
            "the log stays in its old format: there is not enough disk space to convert it"
        );
        return Ok(false);
    }
    copy(&beside, store, log, options).map_err(failed)?;
    std::fs::rename(&beside, dir.join(SEGMENTS)).map_err(failed)?;
    small_file::sync_dir(dir).map_err(failed)?;
    HoldPoint::LogConverted.reach_blocking();
    Ok(true)
}

fn copy(beside: &Path, store: &Store, log: &Recovered, options: &LogOptions) -> io::Result<()> {
    let empty = segments::replay(beside, options).map_err(io::Error::other)?;
    let (_, mut writer, _) = Segments::start(beside, options, empty, None)?;
    let state = log.state;
    let mut write = |ops: Vec<Op>, end: Option<LogId>| writer.write(&Batch::of(ops, end), true);
    if let Some(purged) = state.purged {
        write(vec![Op::Purge(purged)], Some(purged))?;
    }
    let (begun, mut said) = (Instant::now(), Instant::now());
    let mut next = log.first;
    while next < log.next {
        let records = store.read(next, log.next, &mut Budget::new(PIECE_BYTES))?;
        let Some(last) = records.last().map(|record| record.id) else {
            return Err(io::Error::other(format!("log entry {next} cannot be read")));
        };
        next = last.index + 1;
        write(vec![Op::Append(records)], Some(last))?;
        HoldPoint::LogConverting.reach_blocking();
        if said.elapsed() >= PROGRESS_LOG_INTERVAL {
            said = Instant::now();
            let percent = (next - log.first) * 100 / (log.next - log.first);
            tracing::info!(percent, "converting the log to its new format");
        }
    }
    let votes = state.vote.map(Op::Vote).into_iter().collect();
    let mut rest = Batch::of(votes, state.last);
    rest.committed = Some(state.committed);
    writer.write(&rest, true)?;
    tracing::info!(
        entries = log.next - log.first,
        ms = begun.elapsed().as_millis(),
        "the log has its new format"
    );
    Ok(())
}
