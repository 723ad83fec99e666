//! `quorate backup verify`: restores a backup into a temporary directory, to prove that a restore would work.

use std::path::{Path, PathBuf};

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::output::format_size;
use serde::Serialize;

use super::DestinationArgs;
use super::contents::{self, ExtractTo, FileCounts};
use super::folder::Folder;
use super::interrupt::or_interrupted;
use super::restore::{check_version, make_state, unpack};
use super::room::private_dir;

#[derive(Debug, clap::Args)]
pub(crate) struct Verify {
    #[command(flatten)]
    stored: DestinationArgs,
    /// The name of the backup, as shown by `backup list` [default: the newest complete backup]
    backup: Option<String>,
    /// The directory in which the backup is temporarily unpacked. It needs space for the backup without its uploaded
    /// files [default: the system's temporary directory]
    #[arg(long, value_name = "DIR")]
    work_dir: Option<PathBuf>,
}

#[derive(Debug, Serialize)]
struct Verified {
    backup: String,
    taken_at: String,
    pieces: u64,
    bytes: u64,
    encrypted: bool,
    #[serde(flatten)]
    contents: FileCounts,
}

impl Verify {
    pub(crate) async fn run(self, output: &Output) -> Result<(), Failure> {
        let (destination, key) = self.stored.open(output)?;
        let folder = Folder::open(&destination, key.as_ref(), self.backup.as_deref()).await;
        let folder = folder.map_err(|failure| self.stored.explain_not_found(failure))?;
        let manifest = &folder.manifest;
        let work_dir = self.work_dir.unwrap_or_else(std::env::temp_dir);
        let verified = Verified {
            backup: folder.name.clone(),
            taken_at: manifest.taken_at.clone(),
            pieces: folder.pieces(),
            bytes: manifest.bytes,
            contents: or_interrupted(Box::pin(prove(&folder, &work_dir, true))).await?,
            encrypted: manifest.encryption.is_some(),
        };
        output.value(&verified, || {
            format!(
                "{}: whole, {}{}",
                verified.backup,
                format_size(verified.bytes),
                verified.contents.warning()
            )
        })
    }
}

/// Takes the steps of a restore below `work_dir`. Uploaded files are only read, and only `with_files`.
///
/// The unpacked data is not encrypted. Call this inside [`or_interrupted`], so that a signal does not leave it behind.
pub(super) async fn prove(folder: &Folder<'_>, work_dir: &Path, with_files: bool) -> Result<FileCounts, Failure> {
    check_version(folder)?;
    let work = private_dir(work_dir)?;
    let checkpoint = work.path().join("checkpoint");
    unpack(folder, &checkpoint).await.map_err(|failure| match failure {
        Failure::Local(_) => failure.with_hint("--work-dir names another directory to unpack it in".to_owned()),
        failure => failure,
    })?;
    let (name, state) = (folder.name.clone(), work.path().join("state"));
    let made = tokio::task::spawn_blocking(move || make_state(&name, &checkpoint, &state, 0));
    made.await.map_err(Failure::local)??;
    drop(work);
    contents::read(folder, ExtractTo::Nowhere, |_| with_files).await
}
