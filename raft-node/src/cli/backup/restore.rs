//! `quorate backup restore`: restores a data directory for a new cluster, or one room into a running cluster.

use std::io::Write;
use std::path::PathBuf;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::{Output, escape_text};
use quorate_client::Client;
use raft_node::backup::restore::{data_dir, inherited, room};

use super::{ChoiceArgs, DestinationArgs};
use crate::cli::interrupt::or_interrupted;
use crate::cli::setup::next_steps::next_steps;

#[derive(Debug, clap::Args)]
pub(crate) struct Restore {
    #[command(flatten)]
    stored: DestinationArgs,
    #[command(flatten)]
    choice: ChoiceArgs,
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

impl Restore {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        if self.room.is_none() && self.to.is_some() {
            let why = "--to names the room that --room restores: add --room, or leave --to out";
            return Err(Failure::Usage(why.to_owned()));
        }
        let mut source = self.stored.choose(self.choice, output).await?;
        source.with_deleted = self.with_deleted;
        if let Some(name) = &self.room {
            let work_dir = self.work_dir.unwrap_or_else(std::env::temp_dir);
            let to = self.to.as_deref().unwrap_or(name);
            room::check_name(&client, to).await?;
            let restoring = room::restore(&client, &source, &work_dir, name, to, &self.namesake, output);
            let restored = or_interrupted(Box::pin(restoring)).await?;
            for note in restored.notes {
                let _ = writeln!(std::io::stderr(), "quorate: {}", escape_text(&note));
            }
            return restored.printed;
        }
        let dir = self.data_dir.expect("clap requires --data-dir without --room");
        let restored = data_dir::restore(&source, &dir, self.skip_damaged_files, output).await?;
        if let Some(key_file) = &self.stored.key_file {
            inherited::note_key_path(&dir, key_file).map_err(Failure::local)?;
            data_dir::chown_to_dir_owner(&dir).map_err(Failure::local)?;
        }
        output.value(&restored, || {
            format!("{}\n{}", restored.describe(), next_steps(&restored.data_dir))
        })
    }
}
