//! A seed: a data directory that holds the initial state of a new cluster, and belongs to no node or cluster yet.
//!
//! No node can use the directory while it is being filled. Afterwards, the first node that starts with it becomes its
//! owner.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::{DIR_MODE, Identity, NodeDir, create_private, load_identity, lock, save_identity};
use crate::error::OpenError;
use crate::log::{LogState, inspect_log};
use crate::small_file;
use crate::state::inspect_state;

/// The format version of a seed directory (the initial data of a new cluster). Older builds refuse to open this
/// version. Otherwise they would start a cluster in which only one node has the data.
pub(super) const VERSION: u64 = 3;

/// The node id that is stored in a seed directory (the initial data of a new cluster) until a node starts with it.
pub(super) const NO_OWNER: u64 = 0;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Seed {
    /// The directory is still being filled.
    Unfinished {
        from: String,
    },
    Complete {
        from: String,
    },
}

impl Seed {
    const UNFINISHED: &str = "unfinished ";
    const WHOLE: &str = "whole ";

    pub(super) fn to_line(&self) -> String {
        match self {
            Seed::Unfinished { from } => format!("{}{from}", Self::UNFINISHED),
            Seed::Complete { from } => format!("{}{from}", Self::WHOLE),
        }
    }

    pub(super) fn of_line(line: &str) -> Option<Self> {
        let unfinished = line
            .strip_prefix(Self::UNFINISHED)
            .map(|from| Seed::Unfinished { from: from.to_owned() });
        unfinished.or_else(|| {
            line.strip_prefix(Self::WHOLE)
                .map(|from| Seed::Complete { from: from.to_owned() })
        })
    }
}

/// A data directory that is being filled with the initial state of a new cluster, by a restore or a recovery.
#[derive(Debug)]
pub struct SeedDir {
    dir: PathBuf,
    identity: Identity,
    from: String,
    /// Whether this resumes an interrupted attempt with the same source.
    is_resumed: bool,
    _lock: File,
}

impl SeedDir {
    /// Starts filling `dir`, which must be empty, missing, or left by an interrupted attempt. `from` is a short
    /// description of the source.
    pub fn begin(dir: &Path, from: &str) -> Result<SeedDir, OpenError> {
        let from = from.replace(char::is_whitespace, " ");
        let failed = |error| OpenError::io(format!("prepare {}", dir.display()), error);
        create_private(dir).map_err(failed)?;
        let lock = lock(dir)?;
        let before = load_identity(dir)?;
        let is_resumed = match &before {
            Some(Identity {
                seed: Some(Seed::Unfinished { from: earlier }),
                ..
            }) => *earlier == from,
            Some(_) => return Err(OpenError::Occupied { dir: dir.to_owned() }),
            None if is_empty(dir).map_err(failed)? => false,
            None => return Err(OpenError::Occupied { dir: dir.to_owned() }),
        };
        // The directory may have existed. A volume that belongs to another user refuses this, and keeps its mode.
        let _ = fs::set_permissions(dir, fs::Permissions::from_mode(DIR_MODE));
        let identity = Identity {
            node_id: NO_OWNER,
            store_id: format!("{:032x}", rand::random::<u128>()),
            cluster_id: None,
            version: VERSION,
            seed: Some(Seed::Unfinished { from: from.clone() }),
            is_trial: false,
        };
        save_identity(dir, &identity).map_err(failed)?;
        let seed = SeedDir {
            dir: dir.to_owned(),
            identity,
            from,
            is_resumed,
            _lock: lock,
        };
        small_file::remove_tree(&seed.state_dir()).map_err(failed)?;
        if !is_resumed {
            small_file::remove_tree(&seed.incoming_dir()).map_err(failed)?;
            small_file::remove_tree(&seed.files_dir()).map_err(failed)?;
        }
        Ok(seed)
    }

    /// Makes the directory that of a trial, for good, once it is finished.
    #[doc(hidden)]
    pub fn mark_as_trial(&mut self) {
        self.identity.is_trial = true;
    }

    pub fn is_resumed(&self) -> bool {
        self.is_resumed
    }

    pub fn state_dir(&self) -> PathBuf {
        self.dir.join("state")
    }

    pub fn files_dir(&self) -> PathBuf {
        self.dir.join("files")
    }

    /// Returns the directory for the files that will become the state, on the same file system. Its contents survive an
    /// interrupted attempt.
    pub fn incoming_dir(&self) -> PathBuf {
        self.dir.join("incoming")
    }

    /// Marks the directory as completely filled, so that a node may start with it. The state must already be durable.
    pub fn finish(self) -> Result<(), OpenError> {
        let failed = |error| OpenError::io(format!("finish {}", self.dir.display()), error);
        small_file::remove_tree(&self.incoming_dir()).map_err(failed)?;
        let whole = Identity {
            seed: Some(Seed::Complete {
                from: self.from.clone(),
            }),
            ..self.identity.clone()
        };
        save_identity(&self.dir, &whole).map_err(failed)
    }
}

/// Returns whether `dir` is empty, apart from `lost+found` and the lock file of an earlier attempt.
fn is_empty(dir: &Path) -> std::io::Result<bool> {
    for entry in fs::read_dir(dir)? {
        let name = entry?.file_name();
        if name != "LOCK" && name != "lost+found" {
            return Ok(false);
        }
    }
    Ok(true)
}

impl NodeDir {
    /// Returns a description of where the directory's restored or recovered data came from. Returns `None` if the
    /// directory is not waiting to start a new cluster.
    pub fn seed(&self) -> Option<String> {
        match &self.lock_identity().seed {
            Some(Seed::Complete { from } | Seed::Unfinished { from }) => Some(from.clone()),
            None => None,
        }
    }

    /// Deletes the log of an earlier attempt to bootstrap the cluster. This is safe because none of it was
    /// acknowledged.
    pub fn clear_log_of_seed(&self) -> Result<(), OpenError> {
        let failed = |error| OpenError::io(format!("clear the log in {}", self.dir.display()), error);
        assert!(self.seed().is_some(), "only the log of a seed may be removed");
        small_file::remove_tree(&self.log_dir()).map_err(failed)?;
        match fs::remove_file(small_file::with_suffix(&self.log_dir(), ".mark")) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(failed(error)),
            _ => Ok(()),
        }
    }

    /// Turns a directory with the initial data of a new cluster (a seed) into an ordinary node directory, once the
    /// cluster is bootstrapped.
    pub fn leave_seed(&self, cluster_id: &str) -> Result<(), OpenError> {
        let mut identity = self.lock_identity();
        let left = Identity {
            version: super::VERSION,
            seed: None,
            cluster_id: Some(cluster_id.to_owned()),
            ..identity.clone()
        };
        save_identity(&self.dir, &left)
            .map_err(|error| OpenError::io(format!("write the cluster id of {}", self.dir.display()), error))?;
        *identity = left;
        Ok(())
    }
}

/// The locked directory of a stopped node. The node cannot start while this value exists.
#[derive(Debug)]
pub struct OfflineDir {
    dir: PathBuf,
    pub identity: Identity,
    _lock: File,
}

impl OfflineDir {
    /// Locks `dir`. Returns `None` if it has no identity, which means that no node has ever used it.
    pub fn hold(dir: &Path) -> Result<Option<OfflineDir>, OpenError> {
        if NodeDir::has_no_data_in(dir) {
            return Ok(None);
        }
        let lock = lock(dir)?;
        let Some(identity) = load_identity(dir)? else {
            return Ok(None);
        };
        Ok(Some(OfflineDir {
            dir: dir.to_owned(),
            identity,
            _lock: lock,
        }))
    }

    /// Deletes the stores and the identity if the node has never stored an entry or a vote, so that a node with any id
    /// can use the directory. Returns `false` and changes nothing if it has data.
    pub fn clear_if_empty(self) -> Result<bool, OpenError> {
        let log = inspect_log(&self.log_dir(), 0, &mut |_| {})?;
        let applied = inspect_state(&self.state_dir(), |_, applied| applied.last)?.flatten();
        if self.identity.seed.is_some() || log.state != LogState::default() || applied.is_some() {
            return Ok(false);
        }
        drop(log);
        let clear = || {
            match fs::remove_file(self.dir.join("log.mark")) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
            small_file::remove_tree(&self.log_dir())?;
            small_file::remove_tree(&self.state_dir())?;
            // Delete the identity last, because a directory with data but no identity cannot be opened.
            small_file::sync_dir(&self.dir)?;
            fs::remove_file(self.dir.join("IDENTITY"))
        };
        clear().map_err(|error| OpenError::io(format!("empty {}", self.dir.display()), error))?;
        Ok(true)
    }

    pub fn files_dir(&self) -> PathBuf {
        self.dir.join("files")
    }

    pub fn log_dir(&self) -> PathBuf {
        self.dir.join("log")
    }

    pub fn state_dir(&self) -> PathBuf {
        self.dir.join("state")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_complete_seed_belongs_to_the_first_node_that_opens_it() {
        let tmp = tempfile::tempdir().unwrap();
        let dir = tmp.path().join("new");
        let seed = SeedDir::begin(&dir, "a backup").unwrap();
        assert!(!seed.is_resumed());
        fs::create_dir(seed.incoming_dir()).unwrap();
        fs::create_dir(seed.state_dir()).unwrap();
        assert!(matches!(NodeDir::open(&dir, 2), Err(OpenError::Locked { .. })));
        drop(seed);
        let error = NodeDir::open(&dir, 2).unwrap_err();
        assert!(
            matches!(&error, OpenError::Unfinished { from, .. } if from == "a backup"),
            "{error}"
        );

        let seed = SeedDir::begin(&dir, "a backup").unwrap();
        assert!(seed.is_resumed() && seed.incoming_dir().exists() && !seed.state_dir().exists());
        drop(seed);
        let seed = SeedDir::begin(&dir, "another").unwrap();
        assert!(!seed.is_resumed() && !seed.incoming_dir().exists());
        seed.finish().unwrap();
        assert!(matches!(
            SeedDir::begin(&dir, "another"),
            Err(OpenError::Occupied { .. })
        ));

        let node = NodeDir::open(&dir, 2).unwrap();
        assert_eq!(node.seed().as_deref(), Some("another"));
        let store_id = node.identity().store_id;
        drop(node);
        assert!(matches!(
            NodeDir::open(&dir, 1),
            Err(OpenError::OtherNode { found: 2, .. })
        ));
        let node = NodeDir::open(&dir, 2).unwrap();
        fs::create_dir(node.log_dir()).unwrap();
        node.clear_log_of_seed().unwrap();
        assert!(!node.log_dir().exists());
        node.leave_seed("c").unwrap();
        drop(node);
        let node = NodeDir::open(&dir, 2).unwrap();
        assert_eq!((node.seed(), node.identity().cluster_id.as_deref()), (None, Some("c")));
        assert_eq!(node.identity().store_id, store_id);
    }

    #[test]
    fn a_trial_stays_one_and_older_builds_refuse_it() {
        let tmp = tempfile::tempdir().unwrap();
        let mut seed = SeedDir::begin(tmp.path(), "a backup").unwrap();
        seed.mark_as_trial();
        assert!(NodeDir::has_unfinished_seed_in(tmp.path()));
        seed.finish().unwrap();
        assert!(!NodeDir::has_unfinished_seed_in(tmp.path()));
        let node = NodeDir::open(tmp.path(), 1).unwrap();
        node.leave_seed("c").unwrap();
        node.leave_format_1().unwrap();
        assert!(NodeDir::is_trial_in(tmp.path()));
        assert!(load_identity(tmp.path()).unwrap().unwrap().version > VERSION);
    }

    #[test]
    fn a_directory_with_data_cannot_become_a_seed() {
        let tmp = tempfile::tempdir().unwrap();
        drop(NodeDir::open(&tmp.path().join("node"), 1).unwrap());
        fs::create_dir(tmp.path().join("mount")).unwrap();
        fs::create_dir(tmp.path().join("mount/lost+found")).unwrap();
        fs::create_dir(tmp.path().join("other")).unwrap();
        fs::write(tmp.path().join("other/file"), "x").unwrap();
        let begin = |name: &str| SeedDir::begin(&tmp.path().join(name), "a backup");
        assert!(matches!(begin("node"), Err(OpenError::Occupied { .. })));
        assert!(matches!(begin("other"), Err(OpenError::Occupied { .. })));
        begin("mount").unwrap();
        begin("parent/new").unwrap();
        let mode = |name: &str| tmp.path().join(name).metadata().unwrap().permissions().mode() & 0o777;
        assert_eq!(["node", "mount", "parent/new"].map(mode), [0o700; 3]);
        assert_eq!(["other", "parent"].map(mode), [mode("mount/lost+found"); 2]);
    }

    #[test]
    fn an_offline_directory_is_locked() {
        let tmp = tempfile::tempdir().unwrap();
        assert!(OfflineDir::hold(&tmp.path().join("missing")).unwrap().is_none());
        assert!(OfflineDir::hold(tmp.path()).unwrap().is_none());
        let node = NodeDir::open(tmp.path(), 4).unwrap();
        assert!(matches!(OfflineDir::hold(tmp.path()), Err(OpenError::Locked { .. })));
        drop(node);
        let held = OfflineDir::hold(tmp.path()).unwrap().unwrap();
        assert_eq!(held.identity.node_id, 4);
        assert!(matches!(NodeDir::open(tmp.path(), 4), Err(OpenError::Locked { .. })));
    }
}
