//! A file store that keeps the contents in memory.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Mutex;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt, stream};
use quorate_service::files::store::{FileStore, Pieces, PutError};
use quorate_service::replica::ReplicaError;
use quorate_state_machine::chat::contents::{Content, Digest};
use sha2::{Digest as _, Sha256};

#[derive(Default)]
pub(crate) struct MemoryFiles {
    pub(super) contents: Mutex<BTreeMap<Digest, Bytes>>,
    /// The error with which the next upload fails after its first piece.
    pub(super) put_fault: Mutex<Option<ReplicaError>>,
    /// The number of pieces after which the next download fails.
    pub(super) get_fault: Mutex<Option<usize>>,
    pub(super) requested_ranges: Mutex<Vec<Range<u64>>>,
}

impl FileStore for MemoryFiles {
    fn put<'a>(&'a self, mut bytes: Pieces<'a>) -> BoxFuture<'a, Result<Content, PutError>> {
        Box::pin(async move {
            let mut all = Vec::new();
            while let Some(piece) = bytes.try_next().await.map_err(PutError::Source)? {
                all.extend_from_slice(&piece);
                self.put_fault.lock().unwrap().take().map_or(Ok(()), Err)?;
            }
            let content = Content {
                digest: Digest(Sha256::digest(&all).into()),
                bytes: all.len() as u64,
            };
            self.contents.lock().unwrap().insert(content.digest, all.into());
            Ok(content)
        })
    }

    fn get(&self, content: Content, range: Range<u64>) -> BoxFuture<'_, Result<Pieces<'static>, ReplicaError>> {
        let part = self.contents.lock().unwrap()[&content.digest].slice(range.start as usize..range.end as usize);
        self.requested_ranges.lock().unwrap().push(range);
        let mut pieces: Vec<_> = part.chunks(64 << 10).map(|piece| Ok(part.slice_ref(piece))).collect();
        if let Some(good) = self.get_fault.lock().unwrap().take() {
            pieces[good] = Err(io::Error::other("damaged"));
        }
        Box::pin(async { Ok(stream::iter(pieces).boxed()) })
    }
}
