//! The list of a checkpoint's files.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::Path;

use bincode::{Decode, Encode};

/// The maximum number of files in a manifest. Tables grow with the state, so a manifest with more is damaged or
/// malicious.
const FILES_MAX: usize = 1 << 16;
/// The maximum total size of a manifest's files: 4 TiB.
const BYTES_MAX: u64 = 4 << 40;
/// The maximum length of a file name. RocksDB's file names have about 20 characters.
const NAME_BYTES_MAX: usize = 100;

/// The files of a checkpoint, in the order in which they are sent.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct Manifest {
    pub files: Vec<FileEntry>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct FileEntry {
    pub name: String,
    pub bytes: u64,
}

impl Manifest {
    /// Lists the files in `dir` with their current sizes, sorted by name. The directory must not change afterwards.
    pub fn of(dir: &Path) -> io::Result<Manifest> {
        let mut files = Vec::new();
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            let shown = entry.path();
            let name = entry
                .file_name()
                .into_string()
                .map_err(|name| refused(format!("{name:?} in {} is not a checkpoint file", dir.display())))?;
            if is_excluded(&name) {
                continue;
            }
            let metadata = entry.metadata()?;
            if !metadata.is_file() {
                return Err(refused(format!("{} is not a regular file", shown.display())));
            }
            files.push(FileEntry {
                name,
                bytes: metadata.len(),
            });
        }
        files.sort_by(|a, b| a.name.cmp(&b.name));
        let manifest = Manifest { files };
        manifest.check()?;
        Ok(manifest)
    }

    pub fn total_bytes(&self) -> u64 {
        self.files
            .iter()
            .fold(0, |total, file| total.saturating_add(file.bytes))
    }

    /// Rejects a manifest that no valid sender would produce. A manifest arrives over the network, and its names are
    /// used as file names.
    pub(super) fn check(&self) -> io::Result<()> {
        if self.files.is_empty() {
            return Err(refused(
                "the manifest names no files, but a snapshot or backup needs at least one".to_owned(),
            ));
        }
        if self.files.len() > FILES_MAX {
            return Err(refused(format!(
                "the manifest names {} files, at most {FILES_MAX} are allowed",
                self.files.len()
            )));
        }
        let mut seen = BTreeSet::new();
        for FileEntry { name, .. } in &self.files {
            if !is_plain(name) {
                return Err(refused(format!(
                    "the manifest names {name:?}, which is not a plain file name"
                )));
            }
            if is_excluded(name) {
                return Err(refused(format!(
                    "the manifest names {name:?}, which is never sent as part of a snapshot"
                )));
            }
            if !seen.insert(name.as_str()) {
                return Err(refused(format!("the manifest names {name:?} twice")));
            }
        }
        let total = self.total_bytes();
        if total > BYTES_MAX {
            return Err(refused(format!(
                "the manifest totals {total} bytes, at most {BYTES_MAX} are allowed"
            )));
        }
        Ok(())
    }

    /// Returns a checksum that identifies the manifest. It is part of every chunk's checksum.
    #[doc(hidden)]
    pub fn checksum(&self) -> u32 {
        let mut hasher = crc32fast::Hasher::new();
        for FileEntry { name, bytes } in &self.files {
            hasher.update(&(name.len() as u64).to_be_bytes());
            hasher.update(name.as_bytes());
            hasher.update(&bytes.to_be_bytes());
        }
        hasher.finalize()
    }
}

/// Returns whether RocksDB recreates this file whenever it opens a directory: its lock, and its text logs (LOG, and
/// LOG.old.* from earlier runs).
fn is_excluded(name: &str) -> bool {
    name == "LOCK" || name == "LOG" || name.starts_with("LOG.old.")
}

/// Returns whether `name` is a safe file name, such as `MANIFEST-000005` or `000012.sst`. It must not be able to escape
/// the directory, be hidden, or name a directory.
fn is_plain(name: &str) -> bool {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_');
    !name.is_empty() && name.len() <= NAME_BYTES_MAX && !name.starts_with('.') && name.bytes().all(plain)
}

pub(super) fn refused(reason: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}
