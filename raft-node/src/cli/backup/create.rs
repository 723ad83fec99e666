//! `quorate backup create`: makes one backup, or one at each interval.

use std::path::PathBuf;
use std::sync::Once;
use std::time::Duration;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::{Output, format_size};
use quorate_client::{Client, Level};
use raft_node::backup::single::create::{BackupCreator, BackupSummary, patient_client};
use raft_node::lifecycle::bootstrap_from_state::begin_new_epoch;

use super::{DestinationArgs, open, parse_interval};
use crate::cli::interrupt::or_interrupted;
use crate::cli::setup::local;

#[derive(Debug, clap::Args)]
pub(crate) struct Create {
    #[command(flatten)]
    stored: DestinationArgs,
    /// Keep running, and make a backup at this interval, such as 15m, 1h or 7d
    #[arg(long, value_name = "TIME", value_parser = parse_interval)]
    every: Option<Duration>,
    /// Tell the cluster that cron or another timer runs this command at this interval, such as 1d. The nodes then
    /// report the time of the last backup in their metrics, so that an alert can fire if backups stop. Not needed with
    /// --every
    #[arg(long, value_name = "TIME", value_parser = parse_interval, conflicts_with = "every")]
    scheduled: Option<Duration>,
    /// Keep the newest N complete backups of this cluster, and remove older ones once the new backup is verified. The
    /// command exits with 1 if a backup cannot be read or removed
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    keep: Option<u32>,
    /// The directory in which --keep temporarily unpacks the new backup to verify it. It needs space for the backup
    /// without its uploaded files [default: the system's temporary directory]
    #[arg(long, value_name = "DIR", requires = "keep")]
    work_dir: Option<PathBuf>,
    /// Back up one node's data even if a majority of the nodes is unavailable. The newest writes may be missing from
    /// the backup
    #[arg(long)]
    local: bool,
    /// Store each uploaded file once for all backups in this place, instead of once in each. --keep removes a file once
    /// no backup needs it. To copy a deduplicated backup, copy all of PLACE
    #[arg(long)]
    deduplicate: bool,
}

impl Create {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let (destination, key) = open(&self.stored.place, self.stored.key_file.as_deref(), output)?;
        destination.check_outside_data_dirs().await?;
        let is_plain = key.is_none();
        let schedule = self.every.or(self.scheduled);
        let maker = BackupCreator {
            schedule: schedule.map(|every| (self.stored.place.clone(), every)),
            client: patient_client(&client)?,
            destination,
            key,
            begin_epoch: begin_new_epoch,
            level: if self.local { Level::Local } else { Level::Linearizable },
            keep: self.keep,
            work_dir: self.work_dir.unwrap_or_else(std::env::temp_dir),
            deduplicates: self.deduplicate,
        };
        let warned = Once::new();
        let print = |made| {
            if is_plain {
                warned.call_once(|| warn_of_plain_text(output));
            }
            print(made, output)
        };
        // Keep making backups even if the output cannot be written.
        let report = |made: Result<BackupSummary, Failure>| {
            if let Err(failure) = made.and_then(print) {
                let _ = failure.report(output);
            }
        };
        let run = Box::pin(async {
            match self.every {
                Some(every) => maker.create_every(every, report, output).await,
                None => print(maker.create(output).await?),
            }
        });
        match self.keep {
            Some(_) => or_interrupted(run).await,
            None => run.await,
        }
    }
}

fn warn_of_plain_text(output: &Output) {
    // A setting that names no file may hold the key itself.
    let file = local::backup_key_file().filter(|file| file.exists());
    let file = file.map_or("FILE".to_owned(), |file| file.display().to_string());
    let text = format!(
        "the backup is not encrypted, and holds all messages, password hashes and secrets. To encrypt backups, add \
         --key-file {file}"
    );
    output.warn("not_encrypted", &text);
}

/// Prints the summary. Returns an error if a step after the backup failed.
fn print(mut made: BackupSummary, output: &Output) -> Result<(), Failure> {
    let printed = output.value(&made, || {
        let seconds = made.elapsed_ms as f64 / 1000.0;
        let files = made.new_file_bytes.map(format_size);
        let files = files.map_or(String::new(), |size| format!(", and {size} of new files,"));
        format!("{}: {}{files} in {seconds:.1} s", made.backup, format_size(made.bytes))
    });
    let last = made.failures.pop();
    for failure in made.failures {
        let _ = failure.report(output);
    }
    last.map_or(printed, Err)
}
