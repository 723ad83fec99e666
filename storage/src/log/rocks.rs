//! Writes batches to a format 1 log in RocksDB.

use std::io;
use std::sync::Arc;

use rocksdb::{WriteBatch, WriteOptions};

use super::marked::Backend;
use super::queue::{Batch, Op};
use super::record::{self, Meta};
use super::store::Store;

pub(super) struct RocksWriter {
    store: Arc<Store>,
    scratch: Vec<u8>,
}

impl Backend for RocksWriter {
    fn write(&mut self, batch: &Batch, sync: bool) -> io::Result<()> {
        let writes = self.encode(batch);
        let mut options = WriteOptions::default();
        options.set_sync(sync);
        self.store.db.write_opt(writes, &options).map_err(io::Error::other)?;
        self.drop_purged_files(batch);
        Ok(())
    }
}

impl RocksWriter {
    pub(super) fn new(store: Arc<Store>) -> Self {
        Self {
            store,
            scratch: Vec::new(),
        }
    }

    fn encode(&mut self, batch: &Batch) -> WriteBatch {
        let group = self.store.group;
        let meta = self.store.meta();
        let mut writes = WriteBatch::default();
        for op in &batch.ops {
            match op {
                Op::Append(records) => {
                    for record in records {
                        let key = record::record_key(group, record.id.index);
                        record::encode_record(&key, record, &mut self.scratch);
                        writes.put(key, &self.scratch);
                    }
                }
                Op::Vote(vote) => {
                    let key = record::meta_key(group, Meta::Vote);
                    writes.put_cf(meta, key, record::encode_vote(&key, vote));
                }
                Op::Truncate { from, .. } => {
                    writes.delete_range(record::record_key(group, *from).to_vec(), record::records_end(group));
                }
                Op::Purge(upto) => {
                    let key = record::meta_key(group, Meta::Purged);
                    writes.put_cf(meta, key, record::encode_log_id(&key, upto));
                    writes.delete_range(record::record_key(group, 0), record::record_key(group, upto.index + 1));
                }
                Op::NewSegment | Op::Noop => {}
            }
        }
        if let Some(committed) = batch.committed {
            let key = record::meta_key(group, Meta::Committed);
            match committed {
                Some(id) => writes.put_cf(meta, key, record::encode_log_id(&key, &id)),
                None => writes.delete_cf(meta, key),
            }
        }
        // Do not keep the buffer of a large entry forever.
        self.scratch.shrink_to(1 << 20);
        writes
    }

    /// Deletes fully purged table files immediately, without waiting for a compaction. This can make older versions of
    /// purged entries reappear. That is harmless, because all reads begin after the purge marker.
    fn drop_purged_files(&self, batch: &Batch) {
        for op in &batch.ops {
            if let Op::Purge(upto) = op {
                let (from, to) = (
                    record::record_key(self.store.group, 0),
                    record::record_key(self.store.group, upto.index),
                );
                if let Err(error) = self.store.db.delete_file_in_range(from, to) {
                    tracing::warn!(%error, "failed to drop purged files of the log; a compaction will drop them");
                }
            }
        }
    }
}
