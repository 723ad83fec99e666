//! `quorate backup restore`: restores a data directory for a new cluster, or one room into a running cluster.

use std::path::{Path, PathBuf};

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::output::format_size;
use quorate_client::Client;
use quorate_storage::files::FileDir;
use quorate_storage::node_dir::SeedDir;
use raft_node::backup::repository::format_ms;
use serde::Serialize;

use super::choice::Choice;
use super::contents::{ExtractTo, FileCounts};
use super::source::{Built, Erased, Source};
use super::{DestinationArgs, cluster_start_us, deletions, room};

#[derive(Debug, clap::Args)]
pub(crate) struct Restore {
    #[command(flatten)]
    stored: DestinationArgs,
    #[command(flatten)]
    choice: Choice,
    /// The data directory to restore into. It is created if it does not exist
    #[arg(long, value_name = "DIR", required_unless_present_any = ["room", "to", "work_dir"], conflicts_with = "room")]
    data_dir: Option<PathBuf>,
    /// Leave out uploaded files that are missing or damaged in the backup. This works only for scheduled or
    /// deduplicated backups
    #[arg(long, conflicts_with = "room")]
    skip_damaged_files: bool,
    /// Bring back what was deleted after the restored point in time, even if strict_deletion is on (see
    /// `quorate policy`). Erased users stay erased
    #[arg(long)]
    with_deleted: bool,
    /// Restore only this room, into the running cluster
    #[arg(long, value_name = "ROOM")]
    room: Option<String>,
    /// The name for the restored room. No existing room may have this name [default: its original name]
    #[arg(long, value_name = "NAME", requires = "room")]
    to: Option<String>,
    /// With --room, restore the messages of the deleted user NAME. By default, they come back empty if a later user of
    /// the same name was erased. Use this only if the two are different people. May be repeated
    #[arg(long, value_name = "NAME", requires = "room", conflicts_with = "data_dir")]
    namesake: Vec<String>,
    /// The directory in which the backup is temporarily unpacked for --room. It needs as much free space as the
    /// backup's size [default: the system's temporary directory]
    #[arg(long, value_name = "DIR", requires = "room")]
    work_dir: Option<PathBuf>,
}

#[derive(Debug, Serialize)]
struct Restored {
    backup: String,
    taken_at: String,
    revision: u64,
    data_dir: String,
    bytes: u64,
    #[serde(flatten)]
    contents: FileCounts,
    #[serde(flatten)]
    erased: Erased,
}

impl Restore {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        if self.room.is_none() && self.to.is_some() {
            let why = "--to names the room that --room restores: add --room, or leave --to out";
            return Err(Failure::Usage(why.to_owned()));
        }
        let (destination, key) = self.stored.open(output)?;
        let source = Source::choose(&destination, key.as_ref(), &self.choice).await;
        let mut source = source.map_err(|failure| self.stored.explain_not_found(failure))?;
        source.with_deleted = self.with_deleted;
        if let Some(room) = &self.room {
            let work_dir = self.work_dir.unwrap_or_else(std::env::temp_dir);
            return room::restore(
                &client,
                &source,
                &work_dir,
                room,
                self.to.as_deref(),
                &self.namesake,
                output,
            )
            .await;
        }
        let dir = self.data_dir.expect("clap requires --data-dir without --room");
        let seed = begin_seed(&dir, &format!("the backup {}", source.name()))?;
        let (work_dir, state_dir) = (seed.incoming_dir().join("state"), seed.state_dir());
        let built = source.build(&work_dir, &state_dir, output).await?;
        let (at_ms, revision, bytes) = (built.at_ms, built.revision, built.bytes(&source, &built.contents()?));
        let is_single = built.base().is_none();
        let (contents, erased) = finish_seed(seed, (&source, built), self.skip_damaged_files, output).await?;
        chown_to_dir_owner(&dir).map_err(Failure::local)?;
        let restored = Restored {
            backup: source.name().to_owned(),
            taken_at: format_ms(at_ms),
            revision,
            data_dir: dir.display().to_string(),
            bytes,
            contents,
            erased,
        };
        output.value(&restored, || {
            let moment = match is_single {
                true => format!("taken at {}", restored.taken_at),
                false => format!("as of {}, revision {revision}", restored.taken_at),
            };
            format!(
                "{} ({}, {moment}) is in {}{}\n{}\n{}",
                restored.backup,
                format_size(restored.bytes),
                restored.data_dir,
                restored.contents.warning(),
                restored.erased.describe(),
                next_steps(&restored.data_dir)
            )
        })
    }
}

/// Returns the instructions for starting a new cluster from the data directory `dir`.
pub(in crate::cli) fn next_steps(dir: &str) -> String {
    format!(
        "Now start the new cluster. The other nodes begin with empty data directories, and get the data from this one.\n\
         - If the cluster was made with `quorate init`, follow step 3 of `quorate backup restore --help`.\n\
         - Otherwise start this node with --data-dir {dir}, and then the others.\n  \
         Name only machines that you have now in --initial-cluster, and add more later."
    )
}

/// Begins to fill the data directory `dir`.
pub(in crate::cli) fn begin_seed(dir: &Path, from: &str) -> Result<SeedDir, Failure> {
    if dir.exists() && !dir.is_dir() {
        let why = anyhow::anyhow!("--data-dir: {} is not a directory", dir.display());
        return Err(Failure::Local(why));
    }
    SeedDir::begin(dir, from).map_err(|error| match error {
        error @ quorate_storage::OpenError::Occupied { .. } => Failure::Usage(error.to_string()),
        error => Failure::local(error),
    })
}

/// Begins a new cluster in the state, adds its uploaded files, and completes the data directory.
pub(in crate::cli) async fn finish_seed(
    seed: SeedDir,
    (source, built): (&Source<'_>, Built),
    skips_damaged: bool,
    output: &Output,
) -> Result<(FileCounts, Erased), Failure> {
    let (mut erased, relatives) = source
        .begin_cluster(&built, cluster_start_us(built.at_ms, output))
        .await?;
    let work_dir = seed.incoming_dir().join("later");
    erased.deletions = deletions::repeat((source, &built), &relatives, None, &work_dir, output).await?;
    let dir = &FileDir::open(&seed.files_dir()).map_err(Failure::local)?;
    let into = ExtractTo::Node { dir, skips_damaged };
    let counted = source.read_files(built.base(), built.contents()?, into).await?;
    drop(built);
    seed.finish().map_err(Failure::local)?;
    Ok((counted, erased))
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
