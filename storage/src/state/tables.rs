//! Checks the tables of a checkpoint against their checksums.
//!
//! Reading all rows would not do: it skips filters and deleted ranges, and it may be answered from a cache.

use std::ffi::{CStr, CString};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use librocksdb_sys as ffi;
use quorate_state_machine::Fatal;

use super::damage::means_damage;
use super::{Applied, inspect_checkpoint};
use crate::{small_file, with_low_priority};

/// RocksDB's `RateLimiter::Mode::kReadsOnly` and `Env::IO_LOW`. Its C header has no names for them.
const LIMIT_READS: i32 = 0;
const PRIORITY_LOW: i32 = 0;
const PIN_ALL: i32 = ffi::rocksdb_block_based_k_all_pinning_tier as i32;
/// The rate limiter hands out its budget this often, so reads come in small bursts.
const REFILL_PERIOD_US: i64 = 10_000;
const READAHEAD_BYTES: usize = 256 << 10;

/// Reads every block of the checkpoint in `dir` from the disk, at `bytes_per_s` at most. Returns how far the checkpoint
/// is applied. Damage gives [`Fatal::Corrupt`]. To end the check early, remove `dir`.
pub fn check_tables(dir: &Path, bytes_per_s: u64) -> Result<Applied, Fatal> {
    let applied = inspect_checkpoint(dir, |_, applied| applied.clone())?;
    let path = CString::new(dir.as_os_str().as_bytes()).map_err(|error| Fatal::Io(error.to_string()))?;
    let bytes_per_s = i64::try_from(bytes_per_s).unwrap_or(i64::MAX).max(1 << 20);
    let verify = || verify_checksums(&path, small_file::supports_direct_io(dir), bytes_per_s);
    match with_low_priority(verify).map_err(|error| Fatal::Io(error.to_string()))? {
        Ok(()) => Ok(applied),
        Err(error) if means_damage(&error) => Err(Fatal::Corrupt(error)),
        Err(error) => Err(Fatal::Io(error)),
    }
}

/// Calls RocksDB's `VerifyChecksum`, which the `rocksdb` crate does not offer.
#[allow(unsafe_code)]
fn verify_checksums(dir: &CStr, is_direct: bool, bytes_per_s: i64) -> Result<(), String> {
    // SAFETY: each object is created here, used only by this thread, and destroyed once after its last use. The database
    // is used only if it was opened. `error` is null or a C string that RocksDB has allocated for the caller.
    // The options take over the filter policy, and copy the options of tables.
    unsafe {
        let limiter = ffi::rocksdb_ratelimiter_create_with_mode(bytes_per_s, REFILL_PERIOD_US, 10, LIMIT_READS, false);
        let options = ffi::rocksdb_options_create();
        ffi::rocksdb_options_set_ratelimiter(options, limiter);
        ffi::rocksdb_options_set_use_direct_reads(options, is_direct.into());
        ffi::rocksdb_options_set_max_open_files(options, 16);
        // `VerifyChecksum` skips the partitions of filters. Opening a table reads them if they are to be pinned.
        let tables = ffi::rocksdb_block_based_options_create();
        ffi::rocksdb_block_based_options_set_filter_policy(tables, ffi::rocksdb_filterpolicy_create_bloom_full(10.0));
        ffi::rocksdb_block_based_options_set_partition_pinning_tier(tables, PIN_ALL);
        ffi::rocksdb_options_set_block_based_table_factory(options, tables);
        ffi::rocksdb_block_based_options_destroy(tables);
        let reading = ffi::rocksdb_readoptions_create();
        ffi::rocksdb_readoptions_set_rate_limiter_priority(reading, PRIORITY_LOW);
        ffi::rocksdb_readoptions_set_readahead_size(reading, READAHEAD_BYTES);

        let mut error = std::ptr::null_mut();
        let db = ffi::rocksdb_open_for_read_only(options, dir.as_ptr(), 0, &raw mut error);
        if !db.is_null() {
            ffi::rocksdb_verify_checksum_with_options(db, reading, &raw mut error);
            ffi::rocksdb_close(db);
        }
        ffi::rocksdb_readoptions_destroy(reading);
        ffi::rocksdb_options_destroy(options);
        ffi::rocksdb_ratelimiter_destroy(limiter);
        if error.is_null() {
            return Ok(());
        }
        let text = CStr::from_ptr(error).to_string_lossy().into_owned();
        ffi::rocksdb_free(error.cast());
        Err(text)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use quorate_state_machine::Change;

    use super::*;
    use crate::state::{RocksState, StateOptions, StateStore};

    /// The end of a table, which has unused bytes that no checksum covers.
    const FOOTER_BYTES: usize = 53;

    #[test]
    fn a_flipped_bit_is_found_in_rows_filters_and_indexes() {
        let tmp = tempfile::tempdir().unwrap();
        let state = RocksState::open(&tmp.path().join("state"), StateOptions::default(), Arc::new(drop)).unwrap();
        let put = |number: u32| Change::Put {
            key: [[0, 0, 0, 1], number.to_be_bytes()].concat(),
            value: Vec::new(),
        };
        state.write((0..2000).map(put).collect(), &Applied::default()).unwrap();
        let dir = tmp.path().join("checkpoint");
        state.checkpoint(&dir).unwrap();
        assert_eq!(check_tables(&dir, u64::MAX).unwrap(), Applied::default());

        let files = std::fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().path());
        let table = files.max_by_key(|path| path.metadata().unwrap().len()).unwrap();
        let intact = std::fs::read(&table).unwrap();
        // The filter takes a twelfth of this table, so several of the flips hit it.
        for offset in (0..intact.len() - FOOTER_BYTES).rev().step_by(intact.len() / 40) {
            let mut damaged = intact.clone();
            damaged[offset] ^= 1;
            std::fs::write(&table, damaged).unwrap();
            let checked = check_tables(&dir, u64::MAX);
            assert!(
                matches!(checked, Err(Fatal::Corrupt(_))),
                "byte {offset} of {}: {checked:?}",
                intact.len()
            );
        }
    }
}
