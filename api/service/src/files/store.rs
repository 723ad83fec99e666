//! The interface between the HTTP API and the storage of file contents, which are kept outside the log. The state
//! decides who may read a file and how long it is kept.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use quorate_state_machine::Code;
use quorate_state_machine::bucket_files::Bucket;
use quorate_state_machine::chat::contents::Content;

use crate::error::{Error, Kind};
use crate::replica::ReplicaError;

pub type SharedFileStore = Arc<dyn FileStore>;

/// A file's bytes, in pieces of bounded size. An error ends the stream.
pub type Pieces<'a> = BoxStream<'a, io::Result<Bytes>>;

pub trait FileStore: Send + Sync + 'static {
    /// Stores the bytes and returns once they are synced on a majority of the nodes, or in the bucket. They are removed unless the state
    /// refers to them soon: see [`Self::confirm`]. The caller limits the size and duration of `bytes` by ending the
    /// stream with an error.
    fn put<'a>(&'a self, bytes: Pieces<'a>) -> BoxFuture<'a, Result<Content, PutError>>;

    /// Must be called once the state refers to bytes that [`Self::put`] has stored. It stores them again if the nodes
    /// may have erased them in between. The default does nothing.
    fn confirm(&self, _content: Content) -> BoxFuture<'_, Result<(), ReplicaError>> {
        Box::pin(async { Ok(()) })
    }

    /// Returns the cluster's part of the bucket at `url`, or why the nodes cannot keep files there. By default they
    /// cannot.
    fn check_bucket<'a>(&'a self, _url: &'a str) -> BoxFuture<'a, Result<Bucket, String>> {
        Box::pin(async { Err("this store cannot keep files in a bucket".to_owned()) })
    }

    /// Returns how far the files have moved to their place, in words. By default that is unknown.
    fn move_progress(&self) -> BoxFuture<'_, Option<String>> {
        Box::pin(async { None })
    }

    /// Reads `range`, which must be in bounds, from the bytes of a file that the state refers to. Missing or damaged
    /// data is fetched from another node; damaged bytes are never returned. Fails with `NotReady` if no reachable node
    /// has the file. If it is certain that no node has it, the first piece is an error of the kind `NotFound`.
    fn get(
        &self,
        content: Content,
        range: std::ops::Range<u64>,
    ) -> BoxFuture<'_, Result<Pieces<'static>, ReplicaError>>;
}

/// Reads a range of a file. It waits for the first piece, so that a failure can still be the status of the response.
pub(super) async fn read(
    store: &dyn FileStore,
    content: Content,
    range: std::ops::Range<u64>,
) -> Result<Pieces<'static>, Error> {
    let pieces = store.get(content, range).await;
    let mut rest = pieces.map_err(|error| Error::from_replica(error, true, ""))?;
    match rest.try_next().await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(Error::new(
            Kind::Refused(Code::NotFound),
            "the file's content is lost: no node has an intact copy of it",
        )),
        first => Ok(stream::iter(first.transpose()).chain(rest).boxed()),
    }
}

#[derive(Debug, thiserror::Error)]
pub enum PutError {
    /// The error that ended the input stream.
    #[error(transparent)]
    Source(io::Error),
    /// `NotReady` (no majority), `DiskFull` or `Overloaded`.
    #[error(transparent)]
    Replica(#[from] ReplicaError),
}
