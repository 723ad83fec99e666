//! Stores backups in a local or mounted directory.

use std::fs::{self, DirBuilder, File};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use bytes::Bytes;
use quorate_cli::terminal::exit::Failure;
use tokio::sync::{Semaphore, oneshot};

use crate::backup::repository::{REQUESTS_AT_ONCE, SMALL_UPLOADS_AT_ONCE, TABLES_AT_ONCE};

/// The suffix of files that are still being written.
const PART: &str = ".part";
/// How long a node waits for one operation.
const NODE_TIMEOUT: Duration = Duration::from_secs(60);
/// The threads of a node that use directories. If a mount hangs they never end, and further operations time out.
/// Small uploads, large uploads and a base together leave some for the log.
static NODE_THREADS: Semaphore =
    Semaphore::const_new(SMALL_UPLOADS_AT_ONCE + 3 * REQUESTS_AT_ONCE + 2 * TABLES_AT_ONCE);

#[derive(Clone)]
pub struct Directory {
    root: PathBuf,
    is_for_node: bool,
}

impl Directory {
    pub(super) fn new(root: &str, is_for_node: bool) -> Self {
        let root = root.into();
        Self { root, is_for_node }
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    /// Runs an operation on another thread, so that a slow mount stalls nothing else.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        path: &str,
        operation: impl FnOnce(&Self, &str) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let (directory, path) = (self.clone(), path.to_owned());
        let work = move || operation(&directory, &path);
        if !self.is_for_node {
            return tokio::task::spawn_blocking(work).await.map_err(Failure::local)?;
        }
        // A node's exit would wait for a blocking thread of the runtime.
        let on_own_thread = async {
            let permit = NODE_THREADS.acquire().await.map_err(Failure::local)?;
            let (done, result) = oneshot::channel();
            let thread = std::thread::Builder::new().name("backup-io".to_owned());
            let spawned = thread.spawn(move || {
                quorate_storage::lower_thread_priority();
                drop((done.send(work()), permit));
            });
            spawned.map_err(Failure::local)?;
            result.await.map_err(Failure::local)?
        };
        let hangs = |_| Failure::unavailable(format!("the directory {} does not respond", self.root.display()));
        tokio::time::timeout(NODE_TIMEOUT, on_own_thread).await.map_err(hangs)?
    }

    /// Returns a message that says so if the directory does not exist.
    pub(super) fn absence(&self) -> Option<String> {
        matches!(self.root.try_exists(), Ok(false))
            .then(|| format!("the directory {} does not exist", self.root.display()))
    }

    pub(super) fn put(&self, path: &str, bytes: &[u8]) -> Result<(), Failure> {
        let path = self.root.join(path);
        let folder = path.parent().unwrap_or(&self.root);
        let write = || {
            // A backup contains every private room, so only its owner may read it. `tempfile` already creates files
            // with mode 0600.
            let is_new = !folder.is_dir();
            DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
            // Use a unique temporary name, because two processes may write the same piece.
            let mut part = tempfile::Builder::new().prefix(".").suffix(PART).tempfile_in(folder)?;
            part.write_all(bytes)?;
            part.as_file().sync_all()?;
            part.persist(&path).map_err(|error| error.error)?;
            let changed = folder.ancestors().take(if is_new { usize::MAX } else { 1 });
            let mut changed = changed.take_while(|dir| dir.starts_with(&self.root));
            changed.try_for_each(|dir| File::open(dir)?.sync_all())
        };
        write()
            .with_context(|| format!("failed to write {}", path.display()))
            .map_err(Failure::Local)
    }

    pub(super) fn get(&self, path: &str) -> Result<Option<Bytes>, Failure> {
        let path = self.root.join(path);
        match fs::read(&path) {
            Ok(bytes) => Ok(Some(bytes.into())),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(failed("read", &path, error)),
        }
    }

    pub(super) fn has(&self, path: &str) -> Result<bool, Failure> {
        let path = self.root.join(path);
        path.try_exists().map_err(|error| failed("look for", &path, error))
    }

    pub(super) fn folders(&self) -> Result<Vec<String>, Failure> {
        self.names(&self.root, true)
    }

    pub(super) fn files(&self, folder: &str) -> Result<Vec<String>, Failure> {
        self.names(&self.root.join(folder), false)
    }

    /// Lists the subdirectories of `dir` if `folders` is true, and its other entries otherwise.
    fn names(&self, dir: &Path, folders: bool) -> Result<Vec<String>, Failure> {
        let entries = match fs::read_dir(dir) {
            Ok(entries) => entries,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(failed("read", dir, error)),
        };
        let mut names = Vec::new();
        for entry in entries {
            let entry = entry.map_err(|error| failed("read", dir, error))?;
            let is_file = entry.file_type().is_ok_and(|kind| kind.is_file());
            if (!is_file && entry.path().is_dir()) == folders {
                names.push(entry.file_name().to_string_lossy().into_owned());
            }
        }
        Ok(names)
    }

    pub(super) fn remove(&self, path: &str) -> Result<(), Failure> {
        let path = self.root.join(path);
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(failed("remove", &path, error)),
            _ => Ok(()),
        }
    }

    pub(super) fn remove_unfinished_files(&self, folder: &str) -> Result<(), Failure> {
        for name in self.files(folder)?.iter().filter(|name| name.ends_with(PART)) {
            let path = format!("{folder}/{name}");
            let modified = fs::metadata(self.root.join(&path)).and_then(|file| file.modified());
            if modified.is_ok_and(|at| at.elapsed().is_ok_and(|age| age > 2 * NODE_TIMEOUT)) {
                self.remove(&path)?;
            }
        }
        Ok(())
    }

    pub(super) fn remove_folder(&self, folder: &str) -> Result<(), Failure> {
        let path = self.root.join(folder);
        match fs::remove_dir(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(failed("remove", &path, error)),
            _ => Ok(()),
        }
    }
}

fn failed(what: &str, path: &Path, error: std::io::Error) -> Failure {
    Failure::Local(anyhow::Error::new(error).context(format!("failed to {what} {}", path.display())))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn only_the_owner_reads_a_backup() {
        let tmp = tempfile::tempdir().expect("a directory");
        let root = tmp.path().join("backups");
        let directory = Directory::new(root.to_str().expect("UTF-8"), false);
        directory.put("b/piece", b"x").expect("it is written");
        for (path, mode) in [("", 0o700), ("b", 0o700), ("b/piece", 0o600)] {
            let found = fs::metadata(root.join(path)).expect("it is there").permissions();
            assert_eq!(found.mode() & 0o777, mode, "{path:?}");
        }
        assert_eq!(directory.files("b").expect("names"), ["piece"]);
    }
}
