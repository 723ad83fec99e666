//! Lets root work in the directories of a node that runs as another user. New files then belong to that user, who could
//! otherwise no longer start the node.
//!
//! The process then writes only where that user may write, because the user could have put a symbolic link into those
//! directories. It can still read secrets that are only root's. The change applies to the calling thread and to those
//! that it starts later.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;

use nix::unistd::geteuid;

use crate::keys::dir::NODE_CERTIFICATE;

const IDENTITY: &str = "IDENTITY";
/// The permissions of the group and of other users.
const NOT_OWNER: u32 = 0o077;

/// Creates all further files for the user of the node in `dir`, which is a directory of keys or the `--dir` of
/// `quorate init`. Does nothing for any other directory. An error is a warning for the operator.
pub fn create_files_for_node_in(dir: &Path) -> Result<(), String> {
    let files = [dir.join(NODE_CERTIFICATE), dir.join("data").join(IDENTITY)];
    let mut files = files.iter().filter_map(|file| fs::symlink_metadata(file).ok());
    let is_nodes = |dir: &Metadata| files.any(|file| file.uid() == dir.uid());
    let owner = fs::metadata(dir).ok().filter(is_nodes);
    of_other_user(owner).map_or(Ok(()), |owner| create_files_for(&owner, dir))
}

/// Like [`create_files_for_node_in`], for a starting node.
pub(super) fn create_files_for_node(data_dir: &Path) -> Result<(), String> {
    let Some(owner) = of_other_user(owner_of_data(data_dir)) else {
        return Ok(());
    };
    // Each start writes to the state. If root has done so before, the user could not open it.
    if has_file_of_root(&data_dir.join("state"), 2) {
        return Err(warning(data_dir, &owner, "the node has run as root before"));
    }
    create_files_for(&owner, data_dir)
}

/// Gives the directory `new`, which root has just made, to the user of the node in `data_dir`.
pub fn give_to_node_in(data_dir: &Path, new: &Path) -> io::Result<()> {
    match of_other_user(owner_of_data(data_dir)) {
        Some(owner) if fs::metadata(new)?.uid() == 0 => give_away(&new.canonicalize()?, &owner),
        _ => Ok(()),
    }
}

/// Changes a directory after its contents, so that its new owner cannot exchange them meanwhile.
fn give_away(path: &Path, owner: &Metadata) -> io::Result<()> {
    if fs::symlink_metadata(path)?.is_dir() {
        fs::read_dir(path)?.try_for_each(|entry| give_away(&entry?.path(), owner))?;
    }
    lchown(path, Some(owner.uid()), Some(owner.gid()))
}

/// Prefers a file that the node has written, because the directory may be a volume of another user. An empty directory
/// counts only if it is private, as the package makes it.
fn owner_of_data(dir: &Path) -> Option<Metadata> {
    let private = || fs::metadata(dir).ok().filter(|dir| dir.mode() & NOT_OWNER == 0);
    fs::symlink_metadata(dir.join(IDENTITY)).ok().or_else(private)
}

fn of_other_user(owner: Option<Metadata>) -> Option<Metadata> {
    owner.filter(|owner| geteuid().is_root() && owner.uid() != 0)
}

fn has_file_of_root(path: &Path, depth: u32) -> bool {
    let mut below = fs::read_dir(path).into_iter().flatten().flatten();
    fs::symlink_metadata(path).is_ok_and(|found| found.uid() == 0)
        || depth > 0 && below.any(|entry| has_file_of_root(&entry.path(), depth - 1))
}

fn create_files_for(owner: &Metadata, dir: &Path) -> Result<(), String> {
    write_as(owner.uid(), owner.gid()).map_err(|error| warning(dir, owner, &error.to_string()))
}

fn warning(dir: &Path, owner: &Metadata, why: &str) -> String {
    format!(
        "{} belongs to user {}, but new files will belong to root ({why}): give them to that user with `chown -R` \
         before the node starts as that user",
        dir.display(),
        owner.uid()
    )
}

#[cfg(target_os = "linux")]
fn write_as(user: u32, group: u32) -> io::Result<()> {
    use nix::libc::{SYS_capget, SYS_capset, c_long};
    use nix::unistd::{setfsgid, setfsuid};

    const CAPABILITY_VERSION_3: u32 = 0x2008_0522;
    const CAP_DAC_READ_SEARCH: u32 = 1 << 2;
    /// The index of the first 32 effective capabilities.
    const EFFECTIVE: usize = 0;

    #[expect(unsafe_code, reason = "nix has no interface for capabilities")]
    let call = |number: c_long, sets: &mut [u32; 6]| {
        let mut header = [CAPABILITY_VERSION_3, 0];
        // SAFETY: `capget` and `capset` take a header of two 32-bit words, and in this version six words of data.
        nix::Error::result(unsafe { nix::libc::syscall(number, header.as_mut_ptr(), sets.as_mut_ptr()) })
    };
    let mut sets = [0; 6];
    call(SYS_capget, &mut sets)?;
    if sets[EFFECTIVE] & CAP_DAC_READ_SEARCH == 0 {
        return Err(io::Error::other("root lacks the capability CAP_DAC_READ_SEARCH"));
    }
    // With this call, the kernel takes away all of root's rights to files. It reports no error, but returns the
    // previous id, so a second call shows whether the first has worked.
    setfsuid(user.into());
    if setfsuid(user.into()).as_raw() != user {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    setfsgid(group.into());
    call(SYS_capget, &mut sets)?;
    sets[EFFECTIVE] |= CAP_DAC_READ_SEARCH;
    call(SYS_capset, &mut sets)?;
    Ok(())
}

#[cfg(not(target_os = "linux"))]
fn write_as(_user: u32, _group: u32) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
