//! The POINTER file, which names the directory below `state/` that holds the current state.
//!
//! Each installed snapshot gets its own directory (`gen-N`). An installation takes effect when POINTER is atomically
//! replaced. Any other generation found at startup is left over from a crash.

use std::io;
use std::path::{Path, PathBuf};

use crate::error::OpenError;
use crate::log::LogId;
use crate::small_file;

const VERSION: u64 = 1;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Pointer {
    pub(super) generation: u64,
    /// The last log id of the snapshot that this generation started from. `None` for the first generation.
    pub(super) installed: Option<LogId>,
}

impl Pointer {
    pub(super) const FIRST: Pointer = Pointer {
        generation: 1,
        installed: None,
    };

    pub(super) fn dir(&self, state_dir: &Path) -> PathBuf {
        state_dir.join(format!("gen-{}", self.generation))
    }

    /// Reads the pointer. Returns `None` if the file does not exist.
    pub(super) fn load(state_dir: &Path) -> Result<Option<Pointer>, OpenError> {
        let path = path(state_dir);
        let corrupt = |reason: String| OpenError::corrupt(path.display().to_string(), reason);
        let lines = match small_file::load(&path) {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => return Err(corrupt(error.to_string())),
            Err(error) => return Err(OpenError::io(format!("read {}", path.display()), error)),
            Ok(None) => return Ok(None),
            Ok(Some(lines)) => lines,
        };
        let number = |name: &str| lines.get(name).and_then(|text| text.parse::<u64>().ok());
        let version = number("version").ok_or_else(|| corrupt("it has no version".to_owned()))?;
        if version > VERSION {
            return Err(OpenError::TooNew {
                what: path.display().to_string(),
                found: version,
                supported: VERSION,
            });
        }
        let generation = number("generation").ok_or_else(|| corrupt("it has no valid `generation` line".to_owned()))?;
        let installed = match lines.get("installed").map(|text| parse_log_id(text)) {
            None => None,
            Some(Some(id)) => Some(id),
            Some(None) => return Err(corrupt("it has an invalid `installed` line".to_owned())),
        };
        Ok(Some(Pointer { generation, installed }))
    }

    /// Fails if the file is missing or damaged on the disk.
    pub(super) fn check(state_dir: &Path) -> io::Result<()> {
        small_file::check(&path(state_dir))
    }

    /// Returns whether `state_dir` must once have had a POINTER file. That is the case if it holds any generation but
    /// the first, because only the first is created before the POINTER file.
    pub(super) fn must_have_existed(state_dir: &Path) -> io::Result<bool> {
        for entry in std::fs::read_dir(state_dir)? {
            let path = entry?.path();
            if is_generation(&path) && path != Self::FIRST.dir(state_dir) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Writes the pointer durably.
    pub(super) fn save(&self, state_dir: &Path) -> io::Result<()> {
        let mut lines = vec![
            ("version", VERSION.to_string()),
            ("generation", self.generation.to_string()),
        ];
        if let Some(id) = self.installed {
            lines.push(("installed", id.to_string()));
        }
        small_file::replace(&path(state_dir), &lines)
    }

    /// Removes all other generations.
    pub(super) fn clean(&self, state_dir: &Path) -> io::Result<()> {
        for entry in std::fs::read_dir(state_dir)? {
            let path = entry?.path();
            if is_generation(&path) && path != self.dir(state_dir) {
                tracing::info!(dir = %path.display(), "removing a state that was replaced or never finished");
                small_file::remove_tree(&path)?;
            }
        }
        small_file::sync_dir(state_dir)
    }
}

pub(super) fn is_generation(path: &Path) -> bool {
    path.file_name()
        .is_some_and(|name| name.to_string_lossy().starts_with("gen-"))
}

fn path(state_dir: &Path) -> PathBuf {
    state_dir.join("POINTER")
}

/// Parses the output of [`LogId`]'s `Display`.
fn parse_log_id(text: &str) -> Option<LogId> {
    let mut numbers = text.split('-').map(|part| part.parse::<u64>().ok());
    let id = LogId {
        term: numbers.next()??,
        leader: numbers.next()??,
        index: numbers.next()??,
    };
    numbers.next().is_none().then_some(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_saved_is_loaded() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(Pointer::load(dir.path()).unwrap(), None);
        for installed in [
            None,
            Some(LogId {
                term: 3,
                leader: 1,
                index: 12,
            }),
        ] {
            let pointer = Pointer {
                generation: 7,
                installed,
            };
            pointer.save(dir.path()).unwrap();
            assert_eq!(Pointer::load(dir.path()).unwrap(), Some(pointer));
        }
        // Files written by older builds must stay readable, so this format must never change.
        let golden = "version 1\ngeneration 7\ninstalled 3-1-12\ncrc32 13c700cf\n";
        assert_eq!(std::fs::read_to_string(path(dir.path())).unwrap(), golden);
        std::fs::write(path(dir.path()), "generation 9").unwrap();
        assert!(matches!(Pointer::load(dir.path()), Err(OpenError::Corrupt { .. })));
    }
}
