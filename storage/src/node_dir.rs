//! A node's data directory: its owner, its lock and its layout.
//!
//! ```text
//! IDENTITY     node id, random store id, cluster id once known, whether it is a trial; never changes afterwards
//! LOCK         held as long as a process uses the directory
//! PEERS        what the node remembers of its peers; it can do without
//! ERASED       the last erasure of deleted data that the node has finished; without it, the node erases again
//! REFUSED      only if the node must never start again: why
//! KEY_PATH     only after a restore: where the file with the backup's key was
//! log/         the Raft log; log.mark beside it
//! state/       the applied state (RocksDB)
//! files/       the contents of users' files
//! tmp/         snapshots under way; emptied at each start, apart from a partly received one
//! search/      the search index; made again from the state if it is missing
//! incoming/    only while the directory is filled with a backup: see [`seed`]
//! ```
//!
//! `repair.rs` lists the files with which a node repairs itself.
//!
//! The store id distinguishes a wiped or swapped disk from the disk that voted before. Peers remember it, and reject a
//! different store id under the same node id.

mod notes;
mod repair;
mod seed;

use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

#[doc(hidden)]
pub use self::repair::{Quarantine, QuarantineCause, RepairHistory};
use self::seed::{NO_OWNER, Seed};
pub use self::seed::{OfflineDir, SeedDir};
use crate::error::OpenError;
#[doc(hidden)]
pub use crate::released::node_dir_names::*;
use crate::small_file;

/// Version 1 of the directory's layout and contents, in which the log is stored in RocksDB.
const VERSION_1: u64 = 1;
/// Version 2, in which the log may be stored in segments.
const VERSION: u64 = 2;
/// The version of a trial's directory. Older builds refuse it, because they would run it as a real cluster.
const VERSION_OF_TRIAL: u64 = 4;

/// Only its owner may enter a data directory.
const DIR_MODE: u32 = 0o700;

/// Longer cluster ids are rejected, so that the IDENTITY file stays readable.
const CLUSTER_ID_BYTES_MAX: usize = 128;

/// The node and cluster that a data directory belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    pub node_id: u64,
    /// 128 random bits as 32 hexadecimal digits, generated when the directory is created.
    pub store_id: String,
    /// `None` until the node has joined a cluster.
    pub cluster_id: Option<String>,
    version: u64,
    /// Set if the directory holds the initial state of a new cluster.
    seed: Option<Seed>,
    is_trial: bool,
}

/// An open, locked data directory. The lock is released when this value is dropped or the process exits.
#[derive(Debug)]
pub struct NodeDir {
    dir: PathBuf,
    /// Held only while a file is written. Nothing here is async, so it is never held across an await.
    identity: Mutex<Identity>,
    _lock: File,
}

impl NodeDir {
    /// Opens the directory of `node_id`, or initializes it if it is missing or empty. Clears `tmp/`.
    pub fn open(dir: &Path, node_id: u64) -> Result<NodeDir, OpenError> {
        let during = |what: &'static str| move |error| OpenError::io(format!("{what} {}", dir.display()), error);
        create_private(dir).map_err(during("create"))?;
        let lock = lock(dir)?;
        let identity = match load_identity(dir)? {
            Some(Identity {
                seed: Some(Seed::Unfinished { from }),
                ..
            }) => {
                return Err(OpenError::Unfinished {
                    dir: dir.to_owned(),
                    from,
                });
            }
            // The directory holds restored or recovered data for a new cluster, and belongs to no node yet. The first
            // node that starts with it becomes its owner.
            Some(identity) if identity.node_id == NO_OWNER => {
                let taken = Identity { node_id, ..identity };
                save_identity(dir, &taken).map_err(during("write the identity of"))?;
                taken
            }
            Some(identity) => identity,
            None => {
                // Giving a new identity to old data would hide that a disk was damaged.
                if dir.join("log").exists() || dir.join("state").exists() {
                    return Err(OpenError::corrupt(
                        dir.display().to_string(),
                        "it has data but no IDENTITY file",
                    ));
                }
                let identity = Identity {
                    node_id,
                    store_id: format!("{:032x}", rand::random::<u128>()),
                    cluster_id: None,
                    version: VERSION_1,
                    seed: None,
                    is_trial: false,
                };
                save_identity(dir, &identity).map_err(during("write the identity of"))?;
                identity
            }
        };
        if identity.node_id != node_id {
            return Err(OpenError::OtherNode {
                dir: dir.to_owned(),
                found: identity.node_id,
                expected: node_id,
            });
        }
        clear_tmp(&dir.join("tmp")).map_err(during("clean tmp/ of"))?;
        small_file::sync_dir(dir).map_err(during("sync"))?;
        Ok(NodeDir {
            dir: dir.to_owned(),
            identity: Mutex::new(identity),
            _lock: lock,
        })
    }

    /// Returns whether `dir` has no data. A directory that this user may not enter may have some.
    #[doc(hidden)]
    pub fn has_no_data_in(dir: &Path) -> bool {
        fs::metadata(identity_path(dir)).is_err_and(|error| error.kind() != io::ErrorKind::PermissionDenied)
    }

    /// Returns whether this user lacks the permission to lock `dir`. Takes no lock and changes nothing.
    #[doc(hidden)]
    pub fn is_denied_in(dir: &Path) -> bool {
        let opened = File::options().write(true).open(dir.join("LOCK"));
        opened.is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
    }

    /// Returns the id of the node that owns `dir`, or `None` if it cannot be read. Takes no lock and changes nothing.
    pub fn node_id_in(dir: &Path) -> Option<u64> {
        small_file::read(&identity_path(dir)).ok()??.get("node")?.parse().ok()
    }

    /// Returns the id of the cluster that `dir` belongs to. Takes no lock.
    #[doc(hidden)]
    pub fn cluster_id_in(dir: &Path) -> Option<String> {
        load_identity(dir).ok()??.cluster_id
    }

    /// Returns whether `dir` holds restored or recovered data, with which a new cluster begins. Takes no lock.
    #[doc(hidden)]
    pub fn has_seed_in(dir: &Path) -> bool {
        matches!(load_identity(dir), Ok(Some(Identity { seed: Some(_), .. })))
    }

    /// Returns whether `dir` holds what an interrupted restore or recovery has left. Takes no lock.
    #[doc(hidden)]
    pub fn has_unfinished_seed_in(dir: &Path) -> bool {
        let seed = load_identity(dir).ok().flatten().and_then(|identity| identity.seed);
        matches!(seed, Some(Seed::Unfinished { .. }))
    }

    /// Returns whether `dir` holds a trial: a restored copy that must never reach anything outside itself. Takes no lock.
    #[doc(hidden)]
    pub fn is_trial_in(dir: &Path) -> bool {
        matches!(load_identity(dir), Ok(Some(Identity { is_trial: true, .. })))
    }

    pub fn identity(&self) -> Identity {
        self.lock_identity().clone()
    }

    /// Durably binds the directory to a cluster. The binding is permanent: setting the same id again does nothing, and
    /// a different id fails with [`OpenError::OtherCluster`].
    pub fn set_cluster_id(&self, id: &str) -> Result<(), OpenError> {
        let what = || format!("write the cluster id of {}", self.dir.display());
        if id.is_empty() || id.len() > CLUSTER_ID_BYTES_MAX || !id.bytes().all(|b| b.is_ascii_graphic()) {
            let error = format!("{id:?} is not 1 to {CLUSTER_ID_BYTES_MAX} visible ASCII characters");
            return Err(OpenError::io(
                what(),
                io::Error::new(io::ErrorKind::InvalidInput, error),
            ));
        }
        let mut identity = self.lock_identity();
        match &identity.cluster_id {
            Some(found) if found == id => Ok(()),
            Some(found) => Err(OpenError::OtherCluster {
                dir: self.dir.clone(),
                found: found.clone(),
                expected: id.to_owned(),
            }),
            None => {
                let bound = Identity {
                    cluster_id: Some(id.to_owned()),
                    ..identity.clone()
                };
                save_identity(&self.dir, &bound).map_err(|error| OpenError::io(what(), error))?;
                *identity = bound;
                Ok(())
            }
        }
    }

    /// Returns whether the directory is still at version 1, in which case the log may have to stay in RocksDB.
    pub fn is_format_1(&self) -> bool {
        self.lock_identity().version == VERSION_1
    }

    /// Upgrades the directory to version 2. Builds that only know format 1 refuse to open it afterwards.
    pub fn leave_format_1(&self) -> Result<(), OpenError> {
        let mut identity = self.lock_identity();
        if identity.version < VERSION {
            let left = Identity {
                version: VERSION,
                ..identity.clone()
            };
            save_identity(&self.dir, &left)
                .map_err(|error| OpenError::io(format!("write the version of {}", self.dir.display()), error))?;
            *identity = left;
        }
        Ok(())
    }

    pub fn path(&self) -> &Path {
        &self.dir
    }

    pub fn log_dir(&self) -> PathBuf {
        self.dir.join("log")
    }

    pub fn search_dir(&self) -> PathBuf {
        self.dir.join("search")
    }

    pub fn state_dir(&self) -> PathBuf {
        self.dir.join("state")
    }

    pub fn files_dir(&self) -> PathBuf {
        self.dir.join("files")
    }

    /// Returns the directory for incoming and outgoing snapshots. It is on the same file system as `state/`, so files
    /// can be hard-linked and renamed.
    pub fn tmp_dir(&self) -> PathBuf {
        self.dir.join("tmp")
    }

    /// Returns the free space that is available to the node on this file system.
    pub fn free_bytes(&self) -> io::Result<u64> {
        let stat = nix::sys::statvfs::statvfs(&self.dir)?;
        Ok(stat.blocks_available().saturating_mul(stat.fragment_size()))
    }

    /// Returns the size of the files below `tmp/` that have no other hard link. A snapshot shares its files with the
    /// state until the state rewrites them.
    pub fn unshared_tmp_bytes(&self) -> u64 {
        small_file::unshared_bytes(&self.tmp_dir())
    }

    fn lock_identity(&self) -> MutexGuard<'_, Identity> {
        self.identity.lock().expect("no one panics while holding the identity")
    }
}

/// Creates a data directory if it is missing. Its parents get the usual mode, so that a later owner can reach it.
fn create_private(dir: &Path) -> io::Result<()> {
    if let Some(parent) = dir.parent() {
        fs::create_dir_all(parent)?;
    }
    fs::DirBuilder::new().recursive(true).mode(DIR_MODE).create(dir)
}

fn clear_tmp(tmp: &Path) -> io::Result<()> {
    fs::create_dir_all(tmp)?;
    for entry in fs::read_dir(tmp)? {
        let path = entry?.path();
        if !path.is_dir() {
            fs::remove_file(path)?;
        } else if path.extension() != Some(crate::transfer::RECEIVED_EXTENSION.as_ref()) {
            small_file::remove_tree(&path)?;
        }
    }
    Ok(())
}

fn lock(dir: &Path) -> Result<File, OpenError> {
    let path = dir.join("LOCK");
    let file = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path)
        .map_err(|error| OpenError::io(format!("open {}", path.display()), error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(OpenError::Locked { dir: dir.to_owned() }),
        Err(TryLockError::Error(error)) => Err(OpenError::io(format!("lock {}", path.display()), error)),
    }
}

fn identity_path(dir: &Path) -> PathBuf {
    dir.join("IDENTITY")
}

fn load_identity(dir: &Path) -> Result<Option<Identity>, OpenError> {
    let path = identity_path(dir);
    let corrupt = |reason: String| OpenError::corrupt(path.display().to_string(), reason);
    let lines = match small_file::load(&path) {
        Err(error) if error.kind() == io::ErrorKind::InvalidData => return Err(corrupt(error.to_string())),
        Err(error) => return Err(OpenError::io(format!("read {}", path.display()), error)),
        Ok(None) => return Ok(None),
        Ok(Some(lines)) => lines,
    };
    let line = |name: &str| {
        lines
            .get(name)
            .ok_or_else(|| corrupt(format!("the line for `{name}` is missing")))
    };
    let number = |name: &str| {
        line(name)?
            .parse::<u64>()
            .map_err(|error| corrupt(format!("the line for `{name}` has no valid number: {error}")))
    };
    let version = number("version")?;
    let is_trial = lines.contains_key("trial");
    if version > seed::VERSION && !(is_trial && version == VERSION_OF_TRIAL) {
        return Err(OpenError::TooNew {
            what: dir.display().to_string(),
            found: version,
            supported: seed::VERSION,
        });
    }
    let seed = match lines.get("seed") {
        Some(line) => {
            Some(Seed::of_line(line).ok_or_else(|| corrupt(format!("the line for `seed` is invalid: {line:?}")))?)
        }
        None => None,
    };
    Ok(Some(Identity {
        node_id: number("node")?,
        store_id: line("store")?.clone(),
        cluster_id: lines.get("cluster").cloned(),
        version,
        seed,
        is_trial,
    }))
}

fn save_identity(dir: &Path, identity: &Identity) -> io::Result<()> {
    let version = match identity.is_trial {
        true => VERSION_OF_TRIAL,
        false => identity.version,
    };
    let mut lines = vec![
        ("version", version.to_string()),
        ("node", identity.node_id.to_string()),
        ("store", identity.store_id.clone()),
    ];
    if let Some(cluster) = &identity.cluster_id {
        lines.push(("cluster", cluster.clone()));
    }
    if let Some(seed) = &identity.seed {
        lines.push(("seed", seed.to_line()));
    }
    if identity.is_trial {
        lines.push(("trial", "yes".to_owned()));
    }
    small_file::replace(&identity_path(dir), &lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_identity_stays() {
        let dir = tempfile::tempdir().unwrap();
        let opened = NodeDir::open(dir.path(), 3).unwrap();
        let first = opened.identity();
        assert_eq!((first.node_id, first.store_id.len(), &first.cluster_id), (3, 32, &None));
        opened.set_cluster_id("c1").unwrap();
        opened.set_cluster_id("c1").unwrap();
        assert!(matches!(
            opened.set_cluster_id("c2"),
            Err(OpenError::OtherCluster { .. })
        ));
        assert!(opened.set_cluster_id("two words").is_err());
        drop(opened);
        let again = NodeDir::open(dir.path(), 3).unwrap().identity();
        assert_eq!(
            again,
            Identity {
                cluster_id: Some("c1".into()),
                ..first
            }
        );
    }

    /// Files written by older builds must stay readable, so this format must never change.
    #[test]
    fn golden_identity() {
        let dir = tempfile::tempdir().unwrap();
        let text = "cluster c1\nnode 7\nstore 000000000000000000000000000000ff\nversion 1\n";
        let sealed = format!("{text}crc32 {:08x}\n", crc32fast::hash(text.as_bytes()));
        assert!(sealed.ends_with("crc32 512ffdfc\n"), "{sealed}");
        fs::write(identity_path(dir.path()), sealed).unwrap();
        let identity = NodeDir::open(dir.path(), 7).unwrap().identity();
        let store_id = "000000000000000000000000000000ff".to_owned();
        assert_eq!(
            identity,
            Identity {
                node_id: 7,
                store_id,
                cluster_id: Some("c1".to_owned()),
                version: 1,
                seed: None,
                is_trial: false,
            }
        );
    }

    #[test]
    fn the_version_upgrade_is_permanent() {
        let dir = tempfile::tempdir().unwrap();
        let opened = NodeDir::open(dir.path(), 1).unwrap();
        let before = opened.identity();
        opened.leave_format_1().unwrap();
        opened.set_cluster_id("c").unwrap();
        drop(opened);
        let after = NodeDir::open(dir.path(), 1).unwrap().identity();
        assert_eq!((after.version, after.store_id), (2, before.store_id));
    }

    #[test]
    fn two_directories_have_two_store_ids() {
        let (a, b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let id = |dir: &Path| NodeDir::open(dir, 1).unwrap().identity().store_id;
        assert_ne!(id(a.path()), id(b.path()));
    }

    #[test]
    fn two_openers_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        let opened = NodeDir::open(dir.path(), 1).unwrap();
        assert!(matches!(NodeDir::open(dir.path(), 1), Err(OpenError::Locked { .. })));
        drop(opened);
        NodeDir::open(dir.path(), 1).unwrap();
    }

    #[test]
    fn a_directory_of_another_node_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        drop(NodeDir::open(dir.path(), 1).unwrap());
        let error = NodeDir::open(dir.path(), 2).unwrap_err();
        assert!(
            matches!(
                error,
                OpenError::OtherNode {
                    found: 1,
                    expected: 2,
                    ..
                }
            ),
            "{error}"
        );
    }

    #[test]
    fn a_newer_layout_and_a_damaged_identity_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        drop(NodeDir::open(dir.path(), 1).unwrap());
        let lines = [
            ("version", "4".to_owned()),
            ("node", "1".to_owned()),
            ("store", "0".to_owned()),
        ];
        small_file::replace(&identity_path(dir.path()), &lines).unwrap();
        assert!(matches!(
            NodeDir::open(dir.path(), 1),
            Err(OpenError::TooNew { found: 4, .. })
        ));
        fs::write(identity_path(dir.path()), "version 1\n").unwrap();
        assert!(matches!(NodeDir::open(dir.path(), 1), Err(OpenError::Corrupt { .. })));
    }

    #[test]
    fn data_without_an_identity_is_not_adopted() {
        let dir = tempfile::tempdir().unwrap();
        drop(NodeDir::open(dir.path(), 1).unwrap());
        fs::create_dir(dir.path().join("log")).unwrap();
        fs::remove_file(identity_path(dir.path())).unwrap();
        assert!(matches!(NodeDir::open(dir.path(), 1), Err(OpenError::Corrupt { .. })));
    }

    #[test]
    fn leftovers_in_tmp_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        let opened = NodeDir::open(dir.path(), 1).unwrap();
        fs::create_dir(opened.tmp_dir().join("half")).unwrap();
        fs::write(opened.tmp_dir().join("half/file"), "x").unwrap();
        assert!(opened.free_bytes().unwrap() > 0);
        drop(opened);
        let opened = NodeDir::open(dir.path(), 1).unwrap();
        assert_eq!(fs::read_dir(opened.tmp_dir()).unwrap().count(), 0);
    }
}
