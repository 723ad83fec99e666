//! Lets root work in the directories of a node that runs as another user. New files then belong to that user, who could
//! otherwise no longer start the node.
//!
//! The process keeps root's rights, because it may have been given secrets that only root can read. The change applies
//! to the calling thread and to those that it starts later.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::unistd::geteuid;

use crate::keys::dir::NODE_CERTIFICATE;

/// The permission of all users to create files in a directory.
const WORLD_WRITABLE: u32 = 0o002;

/// Creates all further files for the user of the node in `dir`, which is a data directory, a directory of keys, or the
/// `--dir` of `quorate init`. Does nothing for any other directory. An error is a warning for the operator.
pub fn create_files_for_node_in(dir: &Path) -> Result<(), String> {
    let inner = || owner_in(&dir.join("data")).or_else(|| owner_in(&dir.join("keys")));
    let owner = private(dir).and_then(|_| owner_in(dir).or_else(inner));
    create_files_for(owner, dir)
}

/// Like [`create_files_for_node_in`], for a starting node, which may have no data yet.
pub(super) fn create_files_for_node(data_dir: &Path, keys_dir: Option<&Path>) -> Result<(), String> {
    let owner = owner_in(data_dir).or_else(|| owner_in(keys_dir?));
    create_files_for(owner.or_else(|| private(data_dir)), data_dir)
}

/// Returns the metadata of a file that the node has written. The directory itself may be a volume of another user.
fn owner_in(dir: &Path) -> Option<Metadata> {
    private(dir)?;
    let mut files = ["IDENTITY", NODE_CERTIFICATE].into_iter();
    files.find_map(|name| fs::symlink_metadata(dir.join(name)).ok())
}

/// Returns `None` for a directory such as /tmp, where anybody could add a file in order to get the node's secrets.
fn private(dir: &Path) -> Option<Metadata> {
    fs::metadata(dir).ok().filter(|dir| dir.mode() & WORLD_WRITABLE == 0)
}

fn create_files_for(owner: Option<Metadata>, dir: &Path) -> Result<(), String> {
    let Some(owner) = owner.filter(|owner| geteuid().is_root() && owner.uid() != 0) else {
        return Ok(());
    };
    set_owner_of_new_files(owner.uid(), owner.gid()).map_err(|error| {
        format!(
            "{} belongs to user {}, but new files will belong to root ({error}): give them to that user with `chown \
             -R` before the node starts as that user",
            dir.display(),
            owner.uid()
        )
    })
}

#[cfg(target_os = "linux")]
fn set_owner_of_new_files(user: u32, group: u32) -> io::Result<()> {
    use nix::libc::{PR_GET_SECUREBITS, PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP, c_int, c_ulong};
    use nix::unistd::{setfsgid, setfsuid};

    #[expect(unsafe_code, reason = "nix has no interface for the securebits")]
    let prctl = |option: c_int, bits: c_int| {
        let (bits, unused): (c_ulong, c_ulong) = (bits.cast_unsigned().into(), 0);
        // SAFETY: both options take only integers.
        nix::Error::result(unsafe { nix::libc::prctl(option, bits, unused, unused, unused) })
    };
    // Without this bit, the kernel would take root's access to files away.
    let before = prctl(PR_GET_SECUREBITS, 0)?;
    prctl(PR_SET_SECUREBITS, before | SECBIT_NO_SETUID_FIXUP)?;
    setfsgid(group.into());
    setfsuid(user.into());
    // The call reports no error. It returns the previous id, so a second call shows whether the first has worked.
    let is_set = setfsuid(user.into()).as_raw() == user;
    prctl(PR_SET_SECUREBITS, before)?;
    is_set.then_some(()).ok_or(io::ErrorKind::PermissionDenied.into())
}

#[cfg(not(target_os = "linux"))]
fn set_owner_of_new_files(_user: u32, _group: u32) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
