//! Handles writes that RocksDB stalls because flushes or compactions are behind.
//!
//! Writes run on a runtime thread that also serves other tasks. Running every write as blocking work (`block_in_place`) would
//! cost two thread wake-ups each, so this is only done for writes that stall.

use rocksdb::{DB, Error, ErrorKind, WriteBatch, WriteOptions};

use crate::blocking::block_in_place;

/// Writes a batch, and waits if RocksDB stalls it. In that case the first attempt changes nothing, and `batch` is
/// called a second time.
pub(super) fn write(db: &DB, batch: impl Fn() -> WriteBatch) -> Result<(), Error> {
    match db.write_opt(batch(), &options(true)) {
        Err(error) if error.kind() == ErrorKind::Incomplete => {
            block_in_place(|| db.write_opt(batch(), &options(false)))
        }
        written => written,
    }
}

fn options(at_once: bool) -> WriteOptions {
    let mut options = WriteOptions::default();
    // The Raft log provides the durability.
    options.disable_wal(true);
    options.set_no_slowdown(at_once);
    options
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;
    use std::sync::mpsc;
    use std::time::{Duration, Instant};

    use rocksdb::compaction_filter::Decision;
    use rocksdb::{FlushOptions, Options};

    use super::*;

    const WAIT_MAX: Duration = Duration::from_secs(20);

    /// The write waits for a compaction, which waits for another task on a runtime with one worker.
    #[test]
    fn other_tasks_run_while_a_write_is_stalled() {
        let dir = tempfile::tempdir().unwrap();
        let (go_on, wait) = mpsc::channel::<()>();
        let wait = Mutex::new(wait);
        let mut db_options = Options::default();
        db_options.create_if_missing(true);
        db_options.set_level_zero_file_num_compaction_trigger(2);
        db_options.set_level_zero_slowdown_writes_trigger(2);
        db_options.set_level_zero_stop_writes_trigger(2);
        db_options.set_compaction_filter("waits", move |_, _, _| {
            // Continue when the sender is dropped, or after a time-out so that a failing test does not hang.
            let _ = wait.lock().unwrap().recv_timeout(WAIT_MAX);
            Decision::Keep
        });
        let db = DB::open(&db_options, dir.path()).unwrap();
        let row = |value: &'static str| {
            move || {
                let mut batch = WriteBatch::default();
                // Make the tables overlap. Otherwise RocksDB would move them unchanged and never call the filter.
                batch.put("a", value);
                batch.put("z", value);
                batch
            }
        };
        let mut flush = FlushOptions::default();
        flush.set_wait(true);
        for value in ["first", "second"] {
            write(&db, row(value)).unwrap();
            db.flush_opt(&flush).unwrap();
        }
        let refused = db.write_opt(row("third")(), &options(true)).unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::Incomplete);

        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .build()
            .unwrap();
        let db = std::sync::Arc::new(db);
        let writer = runtime.spawn({
            let db = db.clone();
            async move { write(&db, row("third")) }
        });
        let begun = Instant::now();
        runtime.spawn(async move { drop(go_on) });
        runtime.block_on(writer).unwrap().unwrap();
        assert!(begun.elapsed() < WAIT_MAX, "the other task had to wait for the write");
        assert_eq!(db.get("a").unwrap().unwrap(), b"third");
    }
}
