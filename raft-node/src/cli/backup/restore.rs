//! `quorate backup restore`: restores a data directory for a new cluster, or one room into a running cluster.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::{StreamExt, stream};
use jiff::Timestamp;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::output::format_size;
use quorate_cli::terminal::progress::Progress;
use quorate_client::Client;
use quorate_state_machine::planted::Check;
use quorate_state_machine::{Fatal, VERSION_MAX};
use quorate_storage::files::FileDir;
use quorate_storage::node_dir::SeedDir;
use quorate_storage::state::{RocksState, StateOptions, StateStore, check_tables, create_from_checkpoint};
use quorate_storage::transfer::{FileEntry, PieceWriter, Pieces};
use raft_node::lifecycle::bootstrap_from_state::begin_new_epoch;
use serde::Serialize;

use super::contents::{self, ExtractTo, FileCounts};
use super::copy::PIECES_AT_ONCE;
use super::folder::Folder;
use super::{DestinationArgs, cluster_start_us, room};

#[derive(Debug, clap::Args)]
pub(crate) struct Restore {
    #[command(flatten)]
    stored: DestinationArgs,
    /// The name of the backup, as shown by `backup list` [default: the newest complete backup]
    backup: Option<String>,
    /// The data directory to restore into. It is created if it does not exist
    #[arg(long, value_name = "DIR", required_unless_present_any = ["room", "to", "work_dir"], conflicts_with = "room")]
    data_dir: Option<PathBuf>,
    /// Leave out uploaded files that are missing or damaged in the folder that deduplicated backups share
    #[arg(long, conflicts_with = "room")]
    skip_damaged_files: bool,
    /// Restore only this room, into the running cluster
    #[arg(long, value_name = "ROOM")]
    room: Option<String>,
    /// The name for the restored room. No existing room may have this name [default: its original name]
    #[arg(long, value_name = "NAME", requires = "room")]
    to: Option<String>,
    /// The directory in which the backup is temporarily unpacked for --room. It needs as much free space as the
    /// backup's size [default: the system's temporary directory]
    #[arg(long, value_name = "DIR", requires = "room")]
    work_dir: Option<PathBuf>,
}

#[derive(Debug, Serialize)]
struct Restored {
    backup: String,
    taken_at: String,
    data_dir: String,
    bytes: u64,
    #[serde(flatten)]
    contents: FileCounts,
}

impl Restore {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let (destination, key) = self.stored.open(output)?;
        let folder = Folder::open(&destination, key.as_ref(), self.backup.as_deref()).await;
        let folder = folder.map_err(|failure| self.stored.explain_not_found(failure))?;
        check_version(&folder)?;
        if let Some(room) = &self.room {
            let work_dir = self.work_dir.unwrap_or_else(std::env::temp_dir);
            return room::restore(&client, &folder, &work_dir, room, self.to.as_deref(), output).await;
        }
        let dir = self.data_dir.expect("clap requires --data-dir without --room");
        let contents = restore_data_dir(&folder, &dir, self.skip_damaged_files, output).await?;
        let restored = Restored {
            backup: folder.name.clone(),
            taken_at: folder.manifest.taken_at.clone(),
            data_dir: dir.display().to_string(),
            bytes: folder.manifest.bytes,
            contents,
        };
        output.value(&restored, || {
            format!(
                "{} ({}, taken at {}) is in {}{}\n{}",
                restored.backup,
                format_size(restored.bytes),
                restored.taken_at,
                restored.data_dir,
                restored.contents.warning(),
                next_steps(&restored.data_dir)
            )
        })
    }
}

/// Returns the instructions for starting a new cluster from the data directory `dir`.
pub(in crate::cli) fn next_steps(dir: &str) -> String {
    format!(
        "Now start this node with --data-dir {dir}, and the others the same way with empty data directories.\nThey get \
         the data from this one. Name only machines that you have now in --initial-cluster, and add more later."
    )
}

async fn restore_data_dir(
    folder: &Folder<'_>,
    dir: &Path,
    skips_damaged: bool,
    output: &Output,
) -> Result<FileCounts, Failure> {
    if dir.exists() && !dir.is_dir() {
        let why = anyhow::anyhow!("--data-dir: {} is not a directory", dir.display());
        return Err(Failure::Local(why));
    }
    let taken_at = folder.manifest.taken_at.parse::<Timestamp>().unwrap_or_default();
    let begins_us = cluster_start_us(u64::try_from(taken_at.as_millisecond()).unwrap_or_default(), output);
    let seed = SeedDir::begin(dir, &format!("the backup {}", folder.name)).map_err(|error| match error {
        error @ quorate_storage::OpenError::Occupied { .. } => Failure::Usage(error.to_string()),
        error => Failure::local(error),
    })?;
    let checkpoint = seed.incoming_dir().join("state");
    unpack(folder, &checkpoint).await?;
    let files = FileDir::open(&seed.files_dir()).map_err(Failure::local)?;
    let into = ExtractTo::Node {
        dir: &files,
        skips_damaged,
    };
    let counted = contents::read(folder, into, |_| true).await?;
    make_state(&folder.name, &checkpoint, &seed.state_dir(), begins_us)?;
    seed.finish().map_err(Failure::local)?;
    chown_to_dir_owner(dir).map_err(Failure::local)?;
    Ok(counted)
}

pub(super) fn check_version(folder: &Folder<'_>) -> Result<(), Failure> {
    match folder.manifest.cluster_version {
        ..=VERSION_MAX => Ok(()),
        version => Err(Failure::Usage(format!(
            "{} has cluster version {version}, but this program supports only up to {VERSION_MAX}: use a newer one",
            folder.name
        ))),
    }
}

/// Checks the unpacked `checkpoint`, and makes it the first state of a new cluster.
pub(super) fn make_state(name: &str, checkpoint: &Path, state_dir: &Path, begins_us: u64) -> Result<(), Failure> {
    if !Check::RestoredTables.is_off() {
        check_tables(checkpoint, u64::MAX).map_err(|error| match error {
            Fatal::Corrupt(why) => Failure::damaged(format!("the backup {name} was taken from damaged data: {why}")),
            error => Failure::local(error),
        })?;
    }
    create_from_checkpoint(state_dir, checkpoint).map_err(Failure::local)?;
    let on_fatal = Arc::new(|reason: String| tracing::error!(%reason, "fatal error in the restored database"));
    let state = RocksState::open(state_dir, StateOptions::default(), on_fatal).map_err(Failure::local)?;
    // Hashing also decompresses every block.
    state.state_hash().map_err(Failure::local)?;
    begin_new_epoch(&state, begins_us).map(drop).map_err(Failure::Local)
}

/// Unpacks the backup's state files into `dir`. Pieces from an earlier attempt are kept if their digests match.
pub(super) async fn unpack(folder: &Folder<'_>, dir: &Path) -> Result<(), Failure> {
    let manifest = &folder.manifest;
    let files = manifest.state_files().map(|file| FileEntry {
        name: file.name.clone(),
        bytes: file.bytes,
    });
    let pieces = Pieces::new(files.collect(), manifest.piece_bytes).map_err(Failure::local)?;
    let count = folder.state_pieces()?;
    let writer = PieceWriter::begin(dir, pieces.clone()).map_err(Failure::local)?;
    let mut progress = Progress::counting("MiB", &folder.name, manifest.bytes >> 20, 0);
    let fetch = |piece| {
        let is_there = writer
            .stored(piece - 1)
            .is_some_and(|bytes| folder.is_piece(piece, &bytes));
        async move {
            (
                piece,
                if is_there {
                    None
                } else {
                    Some(folder.piece(piece).await)
                },
            )
        }
    };
    let mut fetched = stream::iter(1..=count).map(fetch).buffered(PIECES_AT_ONCE);
    while let Some((piece, bytes)) = fetched.next().await {
        if let Some(mut bytes) = bytes.transpose()? {
            // The last piece of the state also contains the start of the uploaded files. Cut that off.
            bytes.truncate(pieces.bytes_of(piece - 1) as usize);
            writer.write(piece - 1, &bytes).map_err(Failure::local)?;
        }
        progress.set_position((piece * manifest.piece_bytes).min(manifest.bytes) >> 20);
        // Yield, so that a signal can interrupt the command here.
        tokio::task::yield_now().await;
    }
    drop(fetched);
    writer.finish().map_err(Failure::local)
}

/// If running as root, gives everything in `dir` to the owner of `dir`. Root often restores for a service that runs as
/// another user.
pub(in crate::cli) fn chown_to_dir_owner(dir: &Path) -> std::io::Result<()> {
    use std::os::unix::fs::{MetadataExt, chown};
    let owner = std::fs::metadata(dir)?;
    if !nix::unistd::geteuid().is_root() || owner.uid() == 0 {
        return Ok(());
    }
    let mut dirs = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        for entry in std::fs::read_dir(dir)? {
            let entry = entry?;
            chown(entry.path(), Some(owner.uid()), Some(owner.gid()))?;
            if entry.file_type()?.is_dir() {
                dirs.push(entry.path());
            }
        }
    }
    Ok(())
}
