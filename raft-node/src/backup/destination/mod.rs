//! The destination of backups: one interface to folders of files in either a directory or a bucket.

use bytes::Bytes;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;

use super::bucket::Bucket;
use super::directory::Directory;

pub(super) enum Destination {
    Directory(Directory),
    Bucket(Box<Bucket>),
}

impl Destination {
    /// Parses a path, `file://PATH` or `s3://BUCKET/PREFIX`. Does not access the destination.
    pub(super) fn parse(text: &str, output: &Output) -> Result<Self, Failure> {
        if text.trim().is_empty() || text == "file://" {
            return Err(Failure::Usage(
                "the backup location PLACE is empty: give a directory or s3://BUCKET/PREFIX".into(),
            ));
        }
        match text.split_once("://") {
            Some(("s3", rest)) => Ok(Self::Bucket(Box::new(Bucket::parse(rest, output)?))),
            Some(("file", path)) => Ok(Self::Directory(Directory::new(path))),
            Some((scheme, _)) => Err(Failure::Usage(format!(
                "{scheme}:// is not supported for backups: give a directory or s3://BUCKET/PREFIX"
            ))),
            // A backup that was meant for a bucket must not end up in a directory called `s3:`.
            None if text.starts_with("s3:") => Err(Failure::Usage("expected s3://BUCKET/PREFIX".into())),
            None => Ok(Self::Directory(Directory::new(text))),
        }
    }

    /// Returns a message that says so if the destination is a directory that does not exist.
    pub(super) fn absence(&self) -> Option<String> {
        match self {
            Destination::Directory(directory) => directory.absence(),
            Destination::Bucket(_) => None,
        }
    }

    /// Writes a file atomically.
    pub(super) async fn put(&self, path: &str, bytes: Bytes) -> Result<(), Failure> {
        match self {
            Destination::Directory(directory) => {
                // Write on a blocking thread, so that a slow mount does not stall the downloads from the node.
                let (directory, path) = (directory.clone(), path.to_owned());
                let put = tokio::task::spawn_blocking(move || directory.put(&path, &bytes));
                put.await.map_err(Failure::local)?
            }
            Destination::Bucket(bucket) => bucket.put(path, bytes).await,
        }
    }

    /// Reads a file. Returns `None` if it does not exist.
    pub(super) async fn get(&self, path: &str) -> Result<Option<Bytes>, Failure> {
        match self {
            Destination::Directory(directory) => directory.get(path),
            Destination::Bucket(bucket) => bucket.get(path).await,
        }
    }

    pub(super) async fn has(&self, path: &str) -> Result<bool, Failure> {
        match self {
            Destination::Directory(directory) => directory.has(path),
            Destination::Bucket(bucket) => bucket.has(path).await,
        }
    }

    /// Returns the sorted names of all folders.
    pub(super) async fn folders(&self) -> Result<Vec<String>, Failure> {
        let mut folders = match self {
            Destination::Directory(directory) => directory.folders()?,
            Destination::Bucket(bucket) => bucket.folders().await?,
        };
        folders.sort();
        Ok(folders)
    }

    /// Returns whether [`Destination::folders`] found this folder under the percent-encoded form of the bucket's
    /// prefix, which an earlier release used.
    pub(super) fn is_escaped(&self, folder: &str) -> bool {
        matches!(self, Destination::Bucket(bucket) if bucket.is_escaped(folder))
    }

    /// Returns the names of the files in a folder.
    pub(super) async fn files(&self, folder: &str) -> Result<Vec<String>, Failure> {
        match self {
            Destination::Directory(directory) => directory.files(folder),
            Destination::Bucket(bucket) => bucket.files(folder).await,
        }
    }

    /// Removes a file. A missing file is not an error.
    pub(super) async fn remove(&self, path: &str) -> Result<(), Failure> {
        match self {
            Destination::Directory(directory) => directory.remove(path),
            Destination::Bucket(bucket) => bucket.remove(path).await,
        }
    }

    /// Returns `Ok(failure)` if the failure affects only one backup, and an error if the entire destination is
    /// unreachable. Without this check, a caller that continues with the next backup would repeat the full wait for
    /// each one.
    pub(super) async fn fail_if_unreachable(&self, failure: Failure) -> Result<Failure, Failure> {
        if is_outage(&failure) {
            self.folders().await?;
        }
        Ok(failure)
    }

    /// Removes a folder. The file `first` is removed before the others, so that a partly removed backup does not look
    /// complete.
    pub(super) async fn remove_folder(&self, folder: &str, first: &str) -> Result<(), Failure> {
        let first = format!("{folder}/{first}");
        self.remove(&first).await?;
        // Stop if `first` survived. Removing the other files would leave a damaged backup that looks complete.
        if self.has(&first).await? {
            return Err(Failure::conflict(format!("{first} still exists after it was removed")));
        }
        for file in self.files(folder).await? {
            self.remove(&format!("{folder}/{file}")).await?;
        }
        match self {
            Destination::Directory(directory) => directory.remove_folder(folder),
            Destination::Bucket(bucket) => bucket.remove_marker(folder).await,
        }
    }
}

/// Returns whether a bucket request failed with a transient error and ran out of retries.
pub(super) fn is_outage(failure: &Failure) -> bool {
    matches!(failure, Failure::Detected(503, ..))
}
