//! Writes, reads and deletes the objects of file contents in a bucket.
//!
//! An object is stored in parts, under the keys `PREFIX/CLUSTER_ID/DIGEST-ID.0`, `….1` and so on. A part holds up to
//! [`PART_BLOCKS`] blocks, each followed by its checksum. So one request reads and checks a block.
//!
//! The empty object `PREFIX/CLUSTER_ID.marker` shows a node that it has reached the right store. Without it, a node with a
//! wrong endpoint would write where no other node reads, and would take every file for lost.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use object_store::aws::AmazonS3;
use object_store::path::Path;
use object_store::{Error, ObjectStoreExt};
use prometheus::IntCounter;
use quorate_client::secret::redact;
use quorate_state_machine::bucket_files::{Bucket, Object};
use quorate_storage::files::{BLOCK_BYTES, SUM_BYTES, block_checksum, blocks};
use tokio::sync::Semaphore;

use crate::s3::{Settings, is_transient, reason, variables};

/// What follows the cluster's id in the key of the marker. Part of the stored format.
const MARKER: &str = ".marker";
/// The number of blocks in a part, which makes 4 MiB. Part of the stored format.
const PART_BLOCKS: u64 = 16;
/// The maximum number of requests at once. Further ones wait within their time-out.
const REQUESTS_MAX: usize = 64;
/// The maximum number of buckets whose clients are kept. Beyond it, all clients are built again.
const CLIENTS_MAX: usize = 8;
/// The time-outs of a request with all its attempts.
const WRITE_TIMEOUT: Duration = Duration::from_secs(60);
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// A read that has no answer after this time is made a second time, and the first answer counts.
const HEDGE_AFTER: Duration = Duration::from_secs(2);
/// The pauses before the further attempts of a request. They are short, because a user waits.
const RETRY_DELAYS: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(400)];

#[derive(Debug, Clone, thiserror::Error)]
pub(in crate::files) enum BucketError {
    #[error("the file is missing or damaged in the bucket")]
    Lost,
    #[error("the bucket cannot be used: {0}")]
    Unavailable(String),
}

pub(in crate::files) struct BucketClient {
    /// The client for each bucket, by name. The lock is held only for a look-up, never across an await.
    stores: Mutex<BTreeMap<String, AmazonS3>>,
    /// The parts of buckets in which this node has seen the marker, up to `CLIENTS_MAX`. The lock is held as above.
    marked: Mutex<BTreeSet<String>>,
    requests: Semaphore,
    errors: IntCounter,
}

/// Returns the blocks of each part of the object.
pub(super) fn parts(object: &Object) -> impl Iterator<Item = Range<u64>> + use<> {
    let blocks = blocks(object.content);
    (0..blocks.div_ceil(PART_BLOCKS)).map(move |part| part * PART_BLOCKS..blocks.min((part + 1) * PART_BLOCKS))
}

fn name_of_part(object: &Object, block: u64) -> String {
    format!("/{}-{:016x}.{}", object.content.digest, object.id, block / PART_BLOCKS)
}

fn name_of_probe(id: u64) -> String {
    format!("/check-{id:016x}")
}

/// Without a key, the client asks the machine's metadata service for one, and that failure looks like the bucket's.
pub(super) fn credentials_hint() -> &'static str {
    match variables().is_ok_and(|all| all.iter().any(|(name, _)| name == "AWS_ACCESS_KEY_ID")) {
        true => "",
        false => " (the node has no AWS_ACCESS_KEY_ID, so it needs a role from its machine)",
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no panic while the lock is held")
}

impl BucketClient {
    pub(in crate::files) fn new(errors: IntCounter) -> Self {
        Self {
            stores: Mutex::default(),
            marked: Mutex::default(),
            requests: Semaphore::new(REQUESTS_MAX),
            errors,
        }
    }

    /// Writes the part that begins with block `first`. `part` holds its blocks with their checksums.
    pub(super) async fn write_part(&self, object: &Object, first: u64, part: Bytes) -> Result<(), BucketError> {
        self.check_marker_once(&object.bucket).await?;
        self.put(&object.bucket, &name_of_part(object, first), part).await
    }

    pub(in crate::files) async fn read_block(&self, object: &Object, block: u64) -> Result<Bytes, BucketError> {
        let start = block % PART_BLOCKS * (BLOCK_BYTES + SUM_BYTES);
        let length = BLOCK_BYTES.min(object.content.bytes - block * BLOCK_BYTES);
        let range = start..start + length + SUM_BYTES;
        let bytes = self.get(&object.bucket, &name_of_part(object, block), range).await?;
        let mut bytes = bytes.unwrap_or_default();
        let checksum = bytes.split_off(bytes.len().min(length as usize));
        if *checksum != block_checksum(&bytes, object.content.digest) {
            self.check_marker(&object.bucket).await?;
            self.errors.inc();
            return Err(BucketError::Lost);
        }
        Ok(bytes)
    }

    pub(super) async fn delete(&self, object: &Object) -> Result<(), BucketError> {
        for part in parts(object) {
            self.remove(&object.bucket, &name_of_part(object, part.start)).await?;
        }
        Ok(())
    }

    pub(super) async fn write_marker(&self, bucket: &Bucket) -> Result<(), BucketError> {
        self.put(bucket, MARKER, Bytes::new()).await
    }

    pub(super) async fn check_marker(&self, bucket: &Bucket) -> Result<(), BucketError> {
        if self.has(bucket, MARKER).await? {
            return Ok(());
        }
        Err(self.unavailable(&format!(
            "this node does not find {}/{}{MARKER}: check its AWS_ENDPOINT_URL, and that the bucket exists. If the \
             object was deleted, create it again, empty",
            bucket.url, bucket.cluster_id
        )))
    }

    pub(super) async fn check_marker_once(&self, bucket: &Bucket) -> Result<(), BucketError> {
        let name = format!("{}/{}", bucket.url, bucket.cluster_id);
        if !lock(&self.marked).contains(&name) {
            self.check_marker(bucket).await?;
            let mut marked = lock(&self.marked);
            if marked.len() == CLIENTS_MAX {
                marked.clear();
            }
            marked.insert(name);
        }
        Ok(())
    }

    /// Writes the object by which the other nodes see that they reach the same store.
    pub(super) async fn write_probe(&self, bucket: &Bucket, id: u64) -> Result<(), BucketError> {
        self.put(bucket, &name_of_probe(id), Bytes::new()).await
    }

    pub(super) async fn remove_probe(&self, bucket: &Bucket, id: u64) -> Result<(), BucketError> {
        self.remove(bucket, &name_of_probe(id)).await
    }

    /// Checks that this node can write, read and delete in the bucket, and finds the `probe` there.
    pub(super) async fn check(&self, bucket: &Bucket, probe: u64) -> Result<(), BucketError> {
        let (name, bytes) = (name_of_probe(rand::random()), Bytes::from_static(b"quorate"));
        self.put(bucket, &name, bytes.clone()).await?;
        let read = self.get(bucket, &name, 1..bytes.len() as u64).await;
        self.remove(bucket, &name).await?;
        if read? != Some(bytes.slice(1..)) {
            return Err(self.unavailable("it returns other bytes than it got"));
        }
        if !self.has(bucket, &name_of_probe(probe)).await? {
            let why = "it lacks what another node has just written: compare the nodes' AWS_ENDPOINT_URL";
            return Err(self.unavailable(why));
        }
        // Without the right to list, S3 answers 403 for a missing object. A lost file would then stop moves and backups.
        let absent = self.get(bucket, "/absent", 0..1).await;
        absent.map(drop).map_err(|error| match error {
            BucketError::Unavailable(why) => BucketError::Unavailable(format!(
                "for a missing object it answers \"{why}\" instead of NoSuchKey: allow listing (s3:ListBucket)"
            )),
            lost => lost,
        })
    }

    async fn put(&self, bucket: &Bucket, name: &str, bytes: Bytes) -> Result<(), BucketError> {
        let (store, key) = self.locate(bucket, name)?;
        let put = self.request(WRITE_TIMEOUT, || store.put(&key, bytes.clone().into()));
        match put.await? {
            Some(_) => Ok(()),
            None => Err(self.unavailable("it does not exist")),
        }
    }

    async fn get(&self, bucket: &Bucket, name: &str, range: Range<u64>) -> Result<Option<Bytes>, BucketError> {
        let (store, key) = self.locate(bucket, name)?;
        let read = || store.get_range(&key, range.clone());
        let hedged = || async {
            tokio::select! {
                first = read() => first,
                second = tokio::time::sleep(HEDGE_AFTER).then(|()| read()) => second,
            }
        };
        self.request(READ_TIMEOUT, hedged).await
    }

    async fn has(&self, bucket: &Bucket, name: &str) -> Result<bool, BucketError> {
        let (store, key) = self.locate(bucket, name)?;
        Ok(self.request(READ_TIMEOUT, || store.get(&key)).await?.is_some())
    }

    async fn remove(&self, bucket: &Bucket, name: &str) -> Result<(), BucketError> {
        let (store, key) = self.locate(bucket, name)?;
        self.request(READ_TIMEOUT, || store.delete(&key)).await.map(drop)
    }

    /// Returns the client and the key of an object. `name` is what follows the cluster's id in the key.
    fn locate(&self, bucket: &Bucket, name: &str) -> Result<(AmazonS3, Path), BucketError> {
        quorate_service::trial::check().map_err(BucketError::Unavailable)?;
        let path = bucket.url.trim_start_matches("s3://");
        let (bucket_name, prefix) = path.split_once('/').unwrap_or((path, ""));
        let key = Path::parse(format!("{prefix}/{}{name}", bucket.cluster_id));
        let key = key.map_err(|error| self.unavailable(&error.to_string()))?;
        let mut stores = lock(&self.stores);
        if !stores.contains_key(bucket_name) {
            let settings = Settings::of_process(bucket_name);
            let settings = settings.map_err(|why| self.unavailable(&format!("in the node's environment, {why}")))?;
            if stores.len() == CLIENTS_MAX {
                stores.clear();
            }
            stores.insert(bucket_name.to_owned(), settings.store);
        }
        Ok((stores[bucket_name].clone(), key))
    }

    /// Makes a request, and repeats it after a transient failure. Returns `None` if the object does not exist, or is
    /// too short.
    async fn request<T, F>(&self, within: Duration, attempt: impl Fn() -> F) -> Result<Option<T>, BucketError>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let attempts = async {
            let _permit = self.requests.acquire().await;
            for delay in RETRY_DELAYS {
                match attempt().await {
                    Err(error) if is_transient(&error) => tokio::time::sleep(delay).await,
                    ended => return ended,
                }
            }
            attempt().await
        };
        match tokio::time::timeout(within, Box::pin(attempts)).await {
            Ok(Ok(answer)) => Ok(Some(answer)),
            // Any other 404 may come from a proxy, and must not make a file count as lost.
            Ok(Err(error @ Error::NotFound { .. })) if reason(&error).contains("NoSuchKey") => Ok(None),
            Ok(Err(error)) if reason(&error).contains("InvalidRange") => Ok(None),
            Ok(Err(error)) => Err(self.unavailable(&format!("{}{}", reason(&error), credentials_hint()))),
            Err(_) => Err(self.unavailable(&format!("it has not answered within {within:?}{}", credentials_hint()))),
        }
    }

    fn unavailable(&self, why: &str) -> BucketError {
        self.errors.inc();
        BucketError::Unavailable(redact(why).to_string())
    }
}
