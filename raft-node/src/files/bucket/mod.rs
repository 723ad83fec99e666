//! Keeps file contents in a bucket, if the state says so (docs/adr/0027-files-in-a-bucket.md).
//!
//! | file | purpose |
//! |---|---|
//! | this one | looking objects up, and writing one |
//! | `checking` | checks a bucket before it is chosen, and regularly afterwards |
//! | `client` | the requests to the bucket, and the format of an object |
//! | `cache` | bounds the contents that this node keeps beside the bucket |
//! | `moving` | the leader brings all contents to their place |
//! | `deleting` | the leader deletes the objects that the state has released |

mod cache;
mod checking;
pub(super) mod client;
mod deleting;
mod moving;

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::TryStreamExt;
use quorate_service::replica::{ReplicaError, WriteOptions};
use quorate_state_machine::bucket_files::{
    self, Bucket, FileLocation, Object, ObjectStep, RecordObject, UPLOAD_MS_MAX,
};
use quorate_state_machine::chat::contents::{Content, Digest};
use quorate_state_machine::{Fatal, Revision, SpaceId, View, disk_erasure};
use quorate_storage::files::{BLOCK_BYTES, block_checksum};
use quorate_storage::state::StateStore;
use tokio::sync::Semaphore;

use self::client::{BucketClient, BucketError, parts};
use super::Files;
use super::reading::{Missing, Sources};
use super::upload::REPLICATE_TIMEOUT_MAX;
use crate::consensus::internal_command::{INTERNAL_REQUEST_ID, internal_command, is_skipped};

/// The maximum number of parts of 4 MiB that this node holds in memory to write them. Further ones wait.
const PARTS_MAX: usize = 16;
/// The time-out for committing a step of an object.
const RECORD_TIMEOUT: Duration = Duration::from_secs(10);
// The state must not give an upload up while a node still writes its object.
const _: () = assert!(2 * REPLICATE_TIMEOUT_MAX.as_millis() <= UPLOAD_MS_MAX as u128);

pub(super) struct BucketState {
    pub(super) client: BucketClient,
    parts: Semaphore,
    /// The value of `--files-cache-bytes`.
    cache_bytes: u64,
    /// How far the move is, while this node leads. The lock is held only to copy the text.
    progress: Mutex<String>,
}

impl BucketState {
    pub(super) fn new(client: BucketClient, cache_bytes: u64) -> Self {
        Self {
            client,
            parts: Semaphore::new(PARTS_MAX),
            cache_bytes,
            progress: Mutex::default(),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub(super) enum WriteError {
    #[error(transparent)]
    Missing(#[from] Missing),
    #[error(transparent)]
    Bucket(#[from] BucketError),
    #[error("the place of files has changed")]
    LocationChanged,
    #[error("{0}")]
    NotRecorded(String),
}

impl<S: StateStore> Files<S> {
    /// Returns the revision in which the latest erasure of the disks was prepared.
    pub(super) fn erasure_prepared_in(&self) -> Revision {
        let request = self
            .consensus
            .read_or_stop(|view| disk_erasure::current(view, SpaceId::MAIN));
        request.unwrap_or_default().prepared_in
    }

    pub(super) fn location(&self) -> FileLocation {
        let location = self
            .consensus
            .read_or_stop(|view| bucket_files::location(view, SpaceId::MAIN));
        location.unwrap_or_default()
    }

    pub(super) fn readable_object(&self, digest: Digest) -> Option<Object> {
        self.consensus
            .read_or_stop(|view| bucket_files::readable_object(view, SpaceId::MAIN, digest))?
    }

    /// Returns whether a file has this content, and the content is in the bucket that is the place.
    pub(super) fn is_in_bucket(&self, digest: Digest) -> bool {
        self.consensus.read_or_stop(|view| is_in_bucket(view, digest)) == Some(true)
    }

    /// Writes a content to the bucket, from this node's disk or from wherever it is.
    pub(super) async fn write_object(self: &Arc<Self>, content: Content, bucket: Bucket) -> Result<(), WriteError> {
        let object = Object::new(content, rand::random(), bucket);
        self.record(&object, ObjectStep::Begin).await?;
        let late = |_| BucketError::Unavailable(format!("it has not taken the file within {REPLICATE_TIMEOUT_MAX:?}"));
        let written = async {
            let parts = tokio::time::timeout(REPLICATE_TIMEOUT_MAX, self.write_parts(&object));
            parts.await.map_err(late)??;
            self.record(&object, ObjectStep::Written).await
        };
        let written = written.await;
        // After a failure of the bucket, a part may still arrive there. So the leader gives that object up only later.
        if matches!(written, Err(WriteError::Missing(_) | WriteError::LocationChanged)) {
            drop(self.record(&object, ObjectStep::GiveUp).await);
        }
        written
    }

    async fn write_parts(self: &Arc<Self>, object: &Object) -> Result<(), WriteError> {
        let content = object.content;
        for blocks in parts(object) {
            let _permit = self.bucket.parts.acquire().await;
            let range = blocks.start * BLOCK_BYTES..content.bytes.min(blocks.end * BLOCK_BYTES);
            let mut read = self.read_from(self.consensus.book.id, Sources::All, content, range, 2);
            let mut part = Vec::new();
            while let Some(block) = read.try_next().await? {
                part.extend_from_slice(&block);
                part.extend(block_checksum(&block, content.digest));
            }
            self.bucket.client.write_part(object, blocks.start, part.into()).await?;
        }
        Ok(())
    }

    async fn record(&self, object: &Object, step: ObjectStep) -> Result<(), WriteError> {
        let command = internal_command(RecordObject::new(object.clone(), step).into(), INTERNAL_REQUEST_ID);
        let options = WriteOptions {
            deadline: Instant::now() + RECORD_TIMEOUT,
            redirect: false,
        };
        let write = self.consensus.write(command, options);
        let not_recorded = |why: &str| Err(WriteError::NotRecorded(why.to_owned()));
        match write.await.map(|written| written.outcome) {
            Ok(outcome) if is_skipped(&outcome) => not_recorded("the command has failed"),
            Ok(outcome) => outcome.response.map(drop).map_err(|_| WriteError::LocationChanged),
            // Whatever became of this step, the upload itself has failed.
            Err(ReplicaError::CommitUnknown(_)) => not_recorded("the leader has not answered"),
            Err(error) => not_recorded(&error.to_string()),
        }
    }
}

/// Returns whether a file has this content, and the content is in the bucket that is the place.
pub(super) fn is_in_bucket(view: &dyn View, digest: Digest) -> Result<bool, Fatal> {
    let Some(object) = bucket_files::object(view, SpaceId::MAIN, digest)? else {
        return Ok(false);
    };
    Ok(bucket_files::location(view, SpaceId::MAIN)?.bucket == Some(object.bucket))
}
