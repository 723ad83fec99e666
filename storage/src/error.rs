//! The reasons why a store cannot be opened. Each variant calls for a different action by the operator.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorate_state_machine::Fatal;

/// Called once, with a description, when the disk fails so that durability can no longer be guaranteed, above all on an
/// fsync error. The node must then exit. It is unknown how much of the failed write the kernel kept, so a retry could
/// acknowledge data that is not on disk.
pub type FatalHook = Arc<dyn Fn(String) + Send + Sync>;

/// A data directory, a log or a state that must not be used.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process has it open.
    #[error("{dir} is in use by another process", dir = .dir.display())]
    Locked { dir: PathBuf },

    /// The directory was made for another node.
    #[error("{dir} belongs to node {found}, not to node {expected}", dir = .dir.display())]
    OtherNode { dir: PathBuf, found: u64, expected: u64 },

    /// The directory was made in another cluster.
    #[error("{dir} belongs to cluster {found}, not to cluster {expected}", dir = .dir.display())]
    OtherCluster {
        dir: PathBuf,
        found: String,
        expected: String,
    },

    /// The directory is not empty, and a backup is never restored over existing data.
    #[error(
        "{dir} is not empty: choose an empty directory, or move its contents elsewhere \
         (do not delete them before the new cluster runs)",
        dir = .dir.display()
    )]
    Occupied { dir: PathBuf },

    /// A command that was filling the directory, such as a restore, was interrupted.
    #[error("{dir} is only half filled with {from}, because a restore or recovery was interrupted: repeat \
     the command that filled it", dir = .dir.display())]
    Unfinished { dir: PathBuf, from: String },

    /// The data was written by a newer build.
    #[error("{what} has version {found}, this program reads up to version {supported}: use a newer build")]
    TooNew { what: String, found: u64, supported: u64 },

    /// The disk has lost data that it had confirmed as synced. If this node voted, it could elect a leader that lacks
    /// committed entries, or vote twice in one term (Raft, sections 5.4 and 5.2).
    #[error(
        "{log} has lost acknowledged data: {marked} was on disk, but {found} was found; \
         this node must not vote again, replace it by a node with a new id and an empty directory",
        log = .log.display()
    )]
    LostAcknowledgedData {
        log: PathBuf,
        marked: String,
        found: String,
    },

    /// The state lacks entries that cannot be applied again, because the log no longer has them.
    #[error(
        "{state} has lost data: it has {applied}, and the log no longer has the entries up to {purged}; \
         replace this node by a node with a new id and an empty directory",
        state = .state.display()
    )]
    StateBehindLog {
        state: PathBuf,
        applied: String,
        purged: String,
    },

    /// The data is damaged in a way that only the disk can have caused.
    #[error("{what} is damaged: {reason}")]
    Corrupt { what: String, reason: String },

    #[error("failed to {what}: {source}")]
    Io {
        what: String,
        #[source]
        source: std::io::Error,
    },
}

impl OpenError {
    /// Creates an IO error. `what` is the action that failed, worded to follow "failed to …".
    pub(crate) fn io(what: impl Into<String>, source: std::io::Error) -> Self {
        Self::Io {
            what: what.into(),
            source,
        }
    }

    pub(crate) fn corrupt(what: impl Into<String>, reason: impl ToString) -> Self {
        Self::Corrupt {
            what: what.into(),
            reason: reason.to_string(),
        }
    }

    /// Classifies an error that RocksDB returned while opening `dir`.
    pub(crate) fn rocks(dir: &Path, error: rocksdb::Error) -> Self {
        let text = error.to_string();
        // RocksDB reports a held LOCK file as an IO error, so only the text identifies it.
        if text.contains("lock hold by current process") || text.contains("While lock file") {
            return Self::Locked { dir: dir.to_owned() };
        }
        match error.kind() {
            _ if is_denied(&text) => Self::io(format!("open {}", dir.display()), std::io::Error::other(text)),
            // RocksDB reports a missing file that its manifest lists either as an IO error or as "Invalid argument: …
            // does not exist". Both mean damage, not a failed system call.
            rocksdb::ErrorKind::IOError if !text.contains("No such file") => {
                Self::io(format!("open {}", dir.display()), std::io::Error::other(text))
            }
            _ => Self::corrupt(dir.display().to_string(), text),
        }
    }
}

/// Returns whether the system did not let RocksDB open a file. RocksDB may call that corruption, although the file is
/// intact.
pub(crate) fn is_denied(error: &str) -> bool {
    error.contains("Too many open files") || error.contains("Permission denied")
}

impl From<OpenError> for Fatal {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::Corrupt { what, reason } => Self::Corrupt(format!("{what}: {reason}")),
            error => Self::Io(error.to_string()),
        }
    }
}
