//! The boundary between HTTP and the bytes of files, which lie beside the log. Who may read a file, and how long it is
//! kept, is decided by the state.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use quorate_state_machine::contents::Content;

use crate::replica::ReplicaError;

pub type SharedFileStore = Arc<dyn FileStore>;

/// Bytes of a file, in pieces of bounded size. An error ends them.
pub type Pieces<'a> = BoxStream<'a, io::Result<Bytes>>;

pub trait FileStore: Send + Sync + 'static {
    /// Returns when all bytes are synced on a majority of the nodes. They are removed again unless the state names them
    /// within an hour. The caller bounds size and time of `bytes`, by ending them with an error.
    fn put<'a>(&'a self, bytes: Pieces<'a>) -> BoxFuture<'a, Result<Content, PutError>>;

    /// A part of a content that the state names; `range` must lie inside it. What this node lacks, or finds damaged,
    /// comes from another node. No damaged byte is handed out. `NotReady`: no node that answers has the content.
    fn get(
        &self,
        content: Content,
        range: std::ops::Range<u64>,
    ) -> BoxFuture<'_, Result<Pieces<'static>, ReplicaError>>;
}

#[derive(Debug, thiserror::Error)]
pub enum PutError {
    /// The error that the bytes ended with.
    #[error(transparent)]
    Source(io::Error),
    /// `NotReady` (no majority), `DiskFull` or `Overloaded`.
    #[error(transparent)]
    Replica(#[from] ReplicaError),
}
