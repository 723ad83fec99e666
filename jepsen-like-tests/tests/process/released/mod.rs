//! This build opens the data of each released build, and takes over its cluster node by node (docs/COMPATIBILITY.md).
//!
//! The data comes from two places, as `data-COMMIT.tar.xz`:
//! - `jepsen-like-tests/released/golden` has small archives, so a fresh clone tests all formats. Each was made once, by
//!   `jepsen-like-tests/released/record.py BINARY ARCHIVE` with the binary of that commit, and never changes.
//! - The folder that `QUORATE_TEST_RELEASED` names has further ones, and the binaries as `quorate-COMMIT.xz`. Without
//!   the variable the tests that need it are skipped; with it, a missing file fails them.
//!
//! The data does not expire with the date. Sessions, locks and idempotency keys count the time that the cluster has
//! run. The journal is trimmed by the wall clock, so the tests raise `--journal-age-max-s`. Undo and scheduled messages
//! also follow the wall clock, so the nodes on data of format 4 get the date of the recording.

mod accounts_and_matrix;
mod answers;
mod builds;
mod commands;
mod data;
mod deletions;
mod regular;
mod rolling;
mod undo_and_schedules;

use std::path::{Path, PathBuf};
use std::process::Command;

use quorate_torture::cli;
use quorate_torture::http::Call;
use tempfile::TempDir;

const RELEASED: &str = "QUORATE_TEST_RELEASED";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Release {
    commit: &'static str,
    cluster_version: u64,
}

const FORMAT_1: Release = Release {
    commit: "328aa7f",
    cluster_version: 3,
};
const FORMAT_2: Release = Release {
    commit: "c424683",
    cluster_version: 4,
};
const FORMAT_3: Release = Release {
    commit: "1623fa55",
    cluster_version: 5,
};
const FORMAT_4: Release = Release {
    commit: "709bae26",
    cluster_version: 6,
};

/// Returns the folder of the data archives that are checked into the repository.
fn golden() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("released/golden")
}

/// Returns the folder that `QUORATE_TEST_RELEASED` names. If the variable is not set, prints that the running test is
/// skipped and returns `None`.
fn provided() -> Option<PathBuf> {
    let folder = std::env::var_os(RELEASED).map(PathBuf::from);
    if folder.is_none() {
        // The test harness names each thread after its test.
        let thread = std::thread::current();
        let test = thread.name().unwrap_or("released");
        println!("SKIPPED {test}: {RELEASED} names no folder with the released builds");
    }
    folder
}

/// Runs a command of this program, which must succeed, and returns its output.
async fn printed(binary: &Path, args: &[&str]) -> String {
    let ran = cli::run(cli::command(binary, args), crate::WAIT_LIMIT).await.unwrap();
    assert_eq!(ran.code, Some(0), "{args:?}: {ran:?}");
    ran.stdout
}

/// A temporary folder with files of a release.
struct Unpacked(TempDir);

impl Unpacked {
    /// Unpacks the release's data archive into the subfolder `data` of a new temporary folder.
    fn data(release: Release, from: &Path) -> Self {
        Self::with(
            r#"tar -xJf "$1""#,
            &from.join(format!("data-{}.tar.xz", release.commit)),
        )
    }

    /// Unpacks the release's binary as the file `quorate` in a new temporary folder.
    fn binary(release: Release, from: &Path) -> Self {
        let script = r#"xz -dc "$1" >quorate; chmod +x quorate; ./quorate --version >/dev/null"#;
        Self::with(script, &from.join(format!("quorate-{}.xz", release.commit)))
    }

    fn with(script: &str, file: &Path) -> Self {
        let (folder, file) = (tempfile::tempdir().unwrap(), std::path::absolute(file).unwrap());
        let mut shell = Command::new("sh");
        shell.args(["-ec", script, "sh"]).arg(&file).current_dir(folder.path());
        let is_unpacked = shell.status().unwrap().success();
        assert!(is_unpacked, "failed to use {} (needs tar and xz)", file.display());
        Self(folder)
    }

    fn join(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }
}

fn by(token: &str, call: Call) -> Call {
    call.header("Authorization", format!("Bearer {token}"))
}
