//! The calls for single tables that RocksDB has, but the `rocksdb` crate does not offer.
#![allow(unsafe_code)]

use std::cell::Cell;
use std::ffi::{CStr, CString, c_char, c_void};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::ptr::null_mut;

use librocksdb_sys as ffi;
use rocksdb::{AsRawPtr, DB};

/// Merges the tables, and those that they overlap down to `level`, into tables of about `table_bytes` on that level.
/// Returns `false` if another compaction has taken one of them.
pub(super) fn compact(db: &DB, tables: &[u64], level: i32, table_bytes: u64) -> io::Result<bool> {
    let names = tables.iter().map(|number| CString::new(format!("/{number:06}.sst")));
    let names = names.collect::<Result<Vec<_>, _>>()?;
    let pointers: Vec<_> = names.iter().map(|name| name.as_ptr()).collect();
    let mut error = null_mut();
    // SAFETY: the database, the names and the options outlive the call. RocksDB skips the results that are null.
    let compacted = unsafe {
        let options = ffi::rocksdb_compaction_options_create();
        ffi::rocksdb_compaction_options_set_output_file_size_limit(options, table_bytes);
        ffi::rocksdb_compact_files(
            db.as_raw_ptr(),
            options,
            pointers.as_ptr(),
            pointers.len(),
            level,
            0,
            null_mut(),
            null_mut(),
            null_mut(),
            &raw mut error,
        );
        ffi::rocksdb_compaction_options_destroy(options);
        take_error(error)
    };
    // A table that is gone, or has moved below `level`, is an invalid argument.
    let is_conflict = |text: String| text.starts_with("Operation aborted") || text.starts_with("Invalid argument");
    match compacted {
        Err(error) if is_conflict(error.to_string()) => Ok(false),
        compacted => compacted.map(|()| true),
    }
}

/// Writes a checkpoint of the present tables, without a flush.
pub(super) fn link_tables(db: &DB, dir: &Path) -> io::Result<()> {
    let dir = CString::new(dir.as_os_str().as_bytes())?;
    let mut error = null_mut();
    // SAFETY: the database and the path outlive the calls. The object is used only if it was created.
    unsafe {
        let checkpoint = ffi::rocksdb_checkpoint_object_create(db.as_raw_ptr(), &raw mut error);
        if !checkpoint.is_null() {
            ffi::rocksdb_checkpoint_create(checkpoint, dir.as_ptr(), u64::MAX, &raw mut error);
            ffi::rocksdb_checkpoint_object_destroy(checkpoint);
        }
        take_error(error)
    }
}

/// What a table says about itself.
#[derive(Clone, Copy)]
pub(super) struct Properties {
    /// The number of values and tombstones, including those of ranges.
    pub(super) entries: u64,
    pub(super) tombstones: u64,
    /// The size of the entries in the file, and without compression.
    pub(super) stored_bytes: u64,
    pub(super) plain_bytes: u64,
    pub(super) newest_sequence: u64,
}

/// Chooses the tables for [`Keys`] by their numbers.
pub(super) struct Choice<'a> {
    includes: &'a dyn Fn(u64) -> bool,
    /// The properties of the last included table that was reached.
    pub(super) reached: Cell<Option<Properties>>,
}

impl<'a> Choice<'a> {
    pub(super) fn new(includes: &'a dyn Fn(u64) -> bool) -> Self {
        let reached = Cell::new(None);
        Self { includes, reached }
    }
}

unsafe extern "C" fn choose(choice: *mut c_void, table: *const ffi::rocksdb_table_properties_t) -> u8 {
    // SAFETY: `Keys` borrows the choice. RocksDB calls this on the thread that moves the iterator, for an open table.
    unsafe {
        let choice = &*choice.cast::<Choice<'_>>();
        let is_included = (choice.includes)(ffi::rocksdb_table_properties_orig_file_number(table));
        if is_included {
            choice.reached.set(Some(Properties {
                entries: ffi::rocksdb_table_properties_num_entries(table),
                tombstones: ffi::rocksdb_table_properties_num_deletions(table),
                stored_bytes: ffi::rocksdb_table_properties_data_size(table),
                plain_bytes: ffi::rocksdb_table_properties_raw_key_size(table)
                    + ffi::rocksdb_table_properties_raw_value_size(table),
                newest_sequence: ffi::rocksdb_table_properties_key_largest_seqno(table),
            }));
        }
        is_included.into()
    }
}

/// The keys that a database would have with only some of its tables, and without its deletions of ranges.
pub(super) struct Keys<'a> {
    iterator: *mut ffi::rocksdb_iterator_t,
    options: *mut ffi::rocksdb_readoptions_t,
    _borrowed: (&'a DB, &'a Choice<'a>, &'a [u8]),
}

impl<'a> Keys<'a> {
    /// Starts at `from`, and ends before `to`.
    pub(super) fn new(db: &'a DB, choice: &'a Choice<'a>, from: &[u8], to: &'a [u8]) -> Self {
        // SAFETY: the result borrows all that RocksDB keeps pointers to.
        let mut keys = unsafe {
            let options = ffi::rocksdb_readoptions_create();
            let state = std::ptr::from_ref(choice).cast_mut().cast();
            ffi::rocksdb_readoptions_set_table_filter(options, state, None, Some(choose));
            // RocksDB would also apply those of the tables that are left out.
            ffi::rocksdb_readoptions_set_ignore_range_deletions(options, 1);
            ffi::rocksdb_readoptions_set_iterate_upper_bound(options, to.as_ptr().cast(), to.len());
            Self {
                iterator: ffi::rocksdb_create_iterator(db.as_raw_ptr(), options),
                options,
                _borrowed: (db, choice, to),
            }
        };
        keys.seek(from);
        keys
    }

    pub(super) fn seek(&mut self, key: &[u8]) {
        // SAFETY: the iterator lives as long as `self`, and copies the key.
        unsafe { ffi::rocksdb_iter_seek(self.iterator, key.as_ptr().cast(), key.len()) }
    }

    pub(super) fn advance(&mut self) {
        // SAFETY: the iterator lives as long as `self`, and moves only if it is at a key.
        unsafe {
            if ffi::rocksdb_iter_valid(self.iterator) != 0 {
                ffi::rocksdb_iter_next(self.iterator);
            }
        }
    }

    /// Returns the current key, or `None` at the end.
    pub(super) fn key(&self) -> io::Result<Option<&[u8]>> {
        let (mut error, mut length) = (null_mut(), 0);
        // SAFETY: the key of a valid iterator stays until the iterator moves, which the borrow prevents.
        unsafe {
            if ffi::rocksdb_iter_valid(self.iterator) == 0 {
                ffi::rocksdb_iter_get_error(self.iterator, &raw mut error);
                return take_error(error).map(|()| None);
            }
            let key = ffi::rocksdb_iter_key(self.iterator, &raw mut length);
            Ok(Some(std::slice::from_raw_parts(key.cast::<u8>(), length)))
        }
    }
}

impl Drop for Keys<'_> {
    fn drop(&mut self) {
        // SAFETY: `self` owns both. The iterator points into the options, so it goes first.
        unsafe {
            ffi::rocksdb_iter_destroy(self.iterator);
            ffi::rocksdb_readoptions_destroy(self.options);
        }
    }
}

/// # Safety
///
/// `error` is null, or a C string that RocksDB has allocated for the caller.
unsafe fn take_error(error: *mut c_char) -> io::Result<()> {
    if error.is_null() {
        return Ok(());
    }
    // SAFETY: the text is copied before it is freed.
    unsafe {
        let text = CStr::from_ptr(error).to_string_lossy().into_owned();
        ffi::rocksdb_free(error.cast());
        Err(io::Error::other(text))
    }
}
