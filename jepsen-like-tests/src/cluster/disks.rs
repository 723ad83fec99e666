//! Small disks for nodes: in-memory file systems (tmpfs) of a fixed size, which can fill up like real disks.
//!
//! They are mounted in a separate mount namespace that a keeper process holds open, so no mount is left behind however
//! a test ends. Only processes that enter the namespace see them.

use std::ffi::OsStr;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::{Child, Stdio};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

use super::process::{killed_with_parent, spawn};

/// The script of the process that keeps the mount namespace alive. It mounts the disks, prints `mounted`, and sleeps.
/// Its arguments are the size and then the folders.
const KEEPER: &str = r#"
size=$1; shift
for folder in "$@"; do mount -t tmpfs -o "size=$size" quorate-test "$folder" || exit 1; done
echo mounted
exec sleep infinity
"#;

#[derive(Debug)]
pub struct SmallDisks {
    keeper: Child,
    folder: TempDir,
    disks: u64,
    as_root: bool,
}

impl SmallDisks {
    /// Mounts a disk of `bytes` for each of the nodes 1 to `disks`. An error usually means that this process is not
    /// allowed to mount. The test should then print a notice and skip.
    pub fn mount(disks: u64, bytes: u64) -> Result<Self> {
        let folder = tempfile::Builder::new().prefix("quorate-disks-").tempdir()?;
        let as_root = std::fs::metadata("/proc/self")?.uid() == 0;
        let mut command = killed_with_parent(OsStr::new("unshare"));
        if !as_root {
            // An unprivileged user may mount a tmpfs inside a new user namespace, if the kernel allows it.
            command.args(["--user", "--map-root-user"]);
        }
        command.args(["--mount", "--propagation", "private", "sh", "-c", KEEPER, "sh"]);
        command.arg(bytes.to_string());
        for number in 1..=disks {
            let disk = folder.path().join(format!("disk-{number}"));
            std::fs::create_dir(&disk)?;
            command.arg(disk);
        }
        command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let keeper = spawn(command).context("failed to start unshare")?;
        let mut mounted = Self {
            keeper,
            folder,
            disks,
            as_root,
        };
        mounted.wait_mounted()?;
        Ok(mounted)
    }

    fn wait_mounted(&mut self) -> Result<()> {
        let (stdout, stderr) = (self.keeper.stdout.take(), self.keeper.stderr.take());
        let mut line = String::new();
        BufReader::new(stdout.context("it was piped")?).read_line(&mut line)?;
        if line != "mounted\n" {
            let mut why = String::new();
            stderr.context("it was piped")?.read_to_string(&mut why)?;
            anyhow::bail!("cannot mount a tmpfs: {}", why.trim());
        }
        Ok(())
    }

    /// Returns the data directory of node `id`, as seen from inside the namespace.
    pub(super) fn folder(&self, id: u64) -> Result<PathBuf> {
        ensure!((1..=self.disks).contains(&id), "there is no disk for node {id}");
        Ok(self.folder.path().join(format!("disk-{id}/node-{id}")))
    }

    /// Returns the data directory of node `id`, as seen from this process.
    pub fn from_outside(&self, id: u64) -> Result<PathBuf> {
        let inside = self.folder(id)?;
        let root = PathBuf::from(format!("/proc/{}/root", self.keeper.id()));
        Ok(root.join(inside.strip_prefix("/")?))
    }

    /// Returns a command prefix that runs a program inside the namespace.
    pub(super) fn enter(&self) -> Vec<String> {
        let mut words = vec!["nsenter".to_owned()];
        if !self.as_root {
            words.extend(["--user".to_owned(), "--preserve-credentials".to_owned()]);
        }
        words.extend([
            "--mount".to_owned(),
            format!("--target={}", self.keeper.id()),
            "--".to_owned(),
        ]);
        words
    }
}

impl Drop for SmallDisks {
    fn drop(&mut self) {
        // Both calls fail only if the process that holds the namespace open has already exited. The mounts disappear
        // with the namespace's last process.
        let _ = self.keeper.kill();
        let _ = self.keeper.wait();
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_small_disk_is_small_and_nobody_else_sees_it() {
        let disks = match SmallDisks::mount(2, 1 << 20) {
            Ok(disks) => disks,
            Err(why) => return eprintln!("SKIPPED a_small_disk_is_small_and_nobody_else_sees_it: {why:#}"),
        };
        let inside = disks.folder(2).expect("there are two");
        let enter = disks.enter();
        let written = Command::new(&enter[0])
            .args(&enter[1..])
            .args([
                "sh",
                "-c",
                "mkdir \"$1\" && head -c 2000000 /dev/zero > \"$1/file\"",
                "sh",
            ])
            .arg(&inside)
            .stderr(Stdio::null())
            .status()
            .expect("nsenter can be started");
        assert!(!written.success(), "two megabytes do not fit into one");
        assert!(!inside.exists());
        let seen = disks.from_outside(2).expect("there are two").join("file");
        let size = std::fs::metadata(seen).expect("it is there").len();
        assert!((500_000..=1 << 20).contains(&size), "{size}");
    }
}
