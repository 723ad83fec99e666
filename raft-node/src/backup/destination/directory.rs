//! Stores backups in a local or mounted directory.

use std::fs::{self, DirBuilder, File};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use bytes::Bytes;
use quorate_cli::terminal::exit::Failure;

/// The suffix of files that are still being written.
const PART: &str = ".part";

#[derive(Clone)]
pub(super) struct Directory {
    root: PathBuf,
}

impl Directory {
    pub(super) fn new(root: &str) -> Self {
        Self { root: root.into() }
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
            DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
            // Use a unique temporary name, because two processes may write the same piece.
            let mut part = tempfile::Builder::new().prefix(".").suffix(PART).tempfile_in(folder)?;
            part.write_all(bytes)?;
            part.as_file().sync_all()?;
            part.persist(&path).map_err(|error| error.error)?;
            File::open(folder)?.sync_all()?;
            // Sync the root too, because the folder itself may be new.
            File::open(&self.root)?.sync_all()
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
            if entry.path().is_dir() == folders {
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
        let directory = Directory::new(root.to_str().expect("UTF-8"));
        directory.put("b/piece", b"x").expect("it is written");
        for (path, mode) in [("", 0o700), ("b", 0o700), ("b/piece", 0o600)] {
            let found = fs::metadata(root.join(path)).expect("it is there").permissions();
            assert_eq!(found.mode() & 0o777, mode, "{path:?}");
        }
        assert_eq!(directory.files("b").expect("names"), ["piece"]);
    }
}
