//! Isolates a run in its own network and mount namespaces, which the process enters by re-executing itself. Addresses,
//! packet filters and mounts created there are invisible outside. The kernel removes them when the last process inside
//! exits, however the run ends.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};

use super::command::{exists, run};

/// The environment variable that tells the re-executed process that it is inside. Its value is the process id, which
/// exec preserves and no child shares.
const INSIDE: &str = "QUORATE_TORTURE_INSIDE";
/// The directory for everything that a run creates. A tmpfs is mounted over it, so that namespace names, iptables locks
/// and mount points are private to the run.
const RUN_DIR: &str = "/run";
/// The directory in which the nodes' preloaded libraries keep shared memory, which they leave behind when killed.
const SHARED_MEMORY: &str = "/dev/shm";
/// The tools that faults need, and the Debian package of each.
const TOOLS: [(&str, &str); 8] = [
    ("unshare", "util-linux"),
    ("nsenter", "util-linux"),
    ("fsfreeze", "util-linux"),
    ("findmnt", "util-linux"),
    ("mount", "mount"),
    ("ip", "iproute2"),
    ("iptables", "iptables"),
    ("mkfs.ext4", "e2fsprogs"),
];

/// Proof that this process is inside the namespaces. Only one cluster at a time may run there.
#[derive(Debug, Clone)]
pub struct Isolation {
    folder: PathBuf,
}

impl Isolation {
    /// Returns the folder for a cluster's files and disk mounts. It exists until the namespaces' last process exits.
    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }
}

/// Re-executes this process inside new namespaces, with the same arguments and process id. When the new program calls
/// this function again, it returns the `Isolation`.
///
/// Call this before starting threads or child processes, because they do not move into the namespaces. If isolation is
/// not permitted, the error says why, and nothing has changed.
pub fn enter() -> Result<Isolation> {
    if std::env::var(INSIDE).is_ok_and(|id| id == std::process::id().to_string()) {
        return set_up();
    }
    permitted()?;
    let own = std::env::current_exe().context("failed to find the path of this executable")?;
    let failed = Command::new("unshare")
        .args(["--net", "--mount", "--propagation", "private", "--"])
        .arg(own)
        .args(std::env::args_os().skip(1))
        .env(INSIDE, std::process::id().to_string())
        .exec();
    Err(failed).context("failed to start again in a namespace")
}

/// Checks that this process may create namespaces and that the required tools are installed.
fn permitted() -> Result<()> {
    if let Some((tool, package)) = TOOLS.into_iter().find(|(tool, _)| !exists(tool)) {
        bail!("{tool} is missing (Debian package {package})");
    }
    if !nix::unistd::geteuid().is_root() {
        bail!("only root may make network namespaces and loop mounts");
    }
    let tried = Command::new("unshare")
        .args(["--net", "--mount", "--propagation", "private", "true"])
        .stdin(Stdio::null())
        .output()?;
    if !tried.status.success() {
        bail!(
            "cannot create namespaces: {}",
            String::from_utf8_lossy(&tried.stderr).trim()
        );
    }
    Ok(())
}

fn set_up() -> Result<Isolation> {
    let folder = Path::new(RUN_DIR).join("quorate-torture");
    // Skip the setup if an earlier call has done it.
    if !folder.is_dir() {
        for directory in [RUN_DIR, SHARED_MEMORY] {
            run("mount", &["-t", "tmpfs", "quorate-torture", directory])?;
        }
        std::fs::create_dir_all(Path::new(RUN_DIR).join("netns"))?;
        std::fs::create_dir_all(&folder)?;
        run("ip", &["link", "set", "lo", "up"])?;
    }
    Ok(Isolation { folder })
}

/// Runs the test called `name` in a child process inside the namespaces. Returns the `Isolation` in that child. Returns
/// `None` in the parent, after the child has passed or the test was skipped with a notice.
pub fn inside_test(name: &str) -> Option<Isolation> {
    const WANTED: &str = "QUORATE_TORTURE_TEST";
    if std::env::var(WANTED).is_ok_and(|wanted| wanted == name) {
        return Some(enter().expect("the parent process has checked that isolation is permitted"));
    }
    if let Err(why) = permitted() {
        eprintln!("SKIPPED {name}: {why:#}");
        return None;
    }
    let own = std::env::current_exe().expect("the test executable has a path");
    // A name that matches no test would run nothing and pass.
    let listed = std::process::Command::new(&own)
        .args([name, "--exact", "--list"])
        .output();
    let listed = listed.expect("a test can be started").stdout;
    assert!(listed.starts_with(name.as_bytes()), "there is no test named {name}");
    let status = super::process::killed_with_parent(own.as_os_str())
        .args([name, "--exact", "--nocapture", "--test-threads=1"])
        .env(WANTED, name)
        .status()
        .expect("a test can be started");
    assert!(status.success(), "{name}, in namespaces of its own: {status}");
    None
}
