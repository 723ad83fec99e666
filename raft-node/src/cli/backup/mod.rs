//! `quorate backup …`: the arguments and the output of the commands. The work is done in `raft_node::backup`.

mod choice;
mod create;
mod list;
mod now;
mod restore;
mod schedule;
mod verify;
mod wait;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Subcommand;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::Client;
use quorate_names::duration::{self, DAY, SECOND};
use raft_node::backup::cipher::Key;
use raft_node::backup::destination::Destination;
use raft_node::backup::restore::choice::Choice;
use raft_node::backup::restore::source::Source;
use raft_node::backup::single::folder;
use raft_node::lifecycle::bootstrap_from_state::begin_new_epoch;

use self::choice::ChoiceArgs;
pub(super) use self::choice::parse_until;
pub(super) use self::schedule::resume;
use super::setup::local;

const EXAMPLES: &str = "\
PLACE is where the backups are stored: a directory, or s3://BUCKET/PREFIX. For a bucket, set
AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION. For an S3-compatible store other than
Amazon's, also set AWS_ENDPOINT_URL.

Examples:
  quorate backup schedule s3://backups/chat            # the cluster backs itself up from now on
  quorate backup now                                   # store a full backup there, and test it
  quorate backup list s3://backups/chat                # which times can be restored
  quorate backup restore s3://backups/chat --key-file KEY --until latest --data-dir /var/lib/quorate
  quorate backup restore s3://backups/chat --key-file KEY --until 2026-01-31T13:04Z --room lobby
  quorate backup create /backup                        # back up once, while the cluster runs
  quorate backup create /backup --keep 7 --scheduled 1d      # from cron, once a day
  quorate backup verify /backup                        # check the newest backup for damage

On a machine of `quorate init` or `join`, the commands that read backups use the node's key.
To create a key for --key-file: (umask 077; openssl rand -hex 32 > /etc/quorate/backup-key)

Keep a copy of the key elsewhere. Without it, the backups cannot be read.";

const CREATE_HELP: &str = "\
--timeout does not limit the whole backup. Each request to the cluster may take 60 s longer than
--timeout, because a node must first write its state to disk. If a majority of the nodes is
unavailable, the command therefore gives up only after --timeout plus 60 s.";

const RESTORE_HELP: &str = "\
A restored backup starts a new cluster, which may have any number of nodes. `quorate init --restore
PLACE` does that in one command, and with --trial it runs a copy beside the real cluster.

If you start the nodes with settings of your own:
  1. Stop all nodes, and move their data directories away.
  2. On one machine, run: quorate backup restore PLACE --key-file FILE --data-dir DIR
     Leave out --key-file if the backup is not encrypted.
  3. Start all nodes with the same --initial-cluster. The other nodes must have empty data
     directories, and copy the data from the restored node. If the cluster does not start, the restored
     node logs which nodes are unreachable or not empty.
  4. Run `quorate doctor`, which lists what is still off.
After a restore, users must sign in again, programs need new keys (`quorate key`), and all locks are
free. Clients cannot resume their streams from before the restore, and must reload their rooms. If
PLACE has scheduled backups, users who were erased after the restored time are erased again. The
schedule of backups is paused until you run `quorate backup schedule` again. If strict_deletion is
on (see `quorate policy`), a restore from scheduled backups also leaves out what was deleted after
the restored time.

With --room, one room is restored into a running cluster. Try `quorate room undelete` first, which
loses nothing. --room restores the title, the join rule, the members who still exist, the bans, and
the messages with their authors and times. It does not restore reactions, receipts, pins, earlier
texts of edited messages, message checks (`quorate check`) or the retention setting. It refuses a
room that is encrypted. If the restore is interrupted, run the same command again to resume it.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub(crate) enum Backup {
    /// Make the cluster back itself up, so that you can restore to a chosen point in time
    #[command(after_help = schedule::HELP)]
    Schedule(schedule::Schedule),
    /// Show the schedule, and the age of the newest data that can be restored
    Status,
    /// Make the cluster store a base (a full backup) now, and test it by restoring it
    #[command(after_help = now::HELP)]
    Now,
    /// Make one backup of a running cluster. If the backup is interrupted, run the command again to resume it
    #[command(after_help = CREATE_HELP)]
    Create(create::Create),
    /// Check a backup for damage by reading all of it and verifying its checksums
    #[command(after_help = verify::HELP)]
    Verify(verify::Verify),
    /// List the backups in a directory or bucket, and the times that can be restored
    List(list::List),
    /// Restore a backup into a data directory for a new cluster, or restore one room into a running cluster
    #[command(after_help = RESTORE_HELP)]
    Restore(restore::Restore),
    /// End a schedule of backups, and stop the alerts about its missing backups
    Unschedule(schedule::Unschedule),
}

/// The location of the backups, and their encryption key.
#[derive(Debug, clap::Args)]
struct DestinationArgs {
    /// Where the backups are stored: a directory, or s3://BUCKET/PREFIX
    place: String,
    /// The file with the key that encrypts and decrypts the backups: 64 hexadecimal digits. On a machine of `quorate
    /// init` or `join`, the node's key is the default for reading. `backup create` encrypts only with this option
    #[arg(long, env = "QUORATE_BACKUP_KEY_FILE", value_name = "FILE")]
    key_file: Option<PathBuf>,
}

impl DestinationArgs {
    async fn choose(&self, choice: ChoiceArgs, output: &Output) -> Result<Source, Failure> {
        let source = find(&self.place, self.key_file.as_deref(), &choice.into(), output).await;
        source.map_err(|failure| self.explain_not_found(failure))
    }

    /// Adds a hint to a failure to find a backup if PLACE is the folder of one backup.
    fn explain_not_found(&self, failure: Failure) -> Failure {
        let path = self.place.trim_end_matches('/');
        let (parent, name) = path.rsplit_once('/').unwrap_or((".", path));
        match failure {
            Failure::Detected(404, ..) if folder::time_of(name).is_some() => failure.with_hint(format!(
                "PLACE is the folder of one backup, so give its name separately: {parent}/ {name}"
            )),
            failure => failure,
        }
    }
}

impl Backup {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        match self {
            Backup::Schedule(schedule) => schedule.run(client, output).await,
            Backup::Status => schedule::show_status(client, output).await,
            Backup::Now => Box::pin(now::run(client, output)).await,
            Backup::Create(create) => Box::pin(create.run(client, output)).await,
            Backup::Verify(verify) => Box::pin(verify.run(client, output)).await,
            Backup::List(list) => list.run(output).await,
            Backup::Restore(restore) => Box::pin(restore.run(client, output)).await,
            Backup::Unschedule(unschedule) => unschedule.run(client).await,
        }
    }
}

pub(super) fn open(
    place: &str,
    key_file: Option<&Path>,
    output: &Output,
) -> Result<(Arc<Destination>, Option<Key>), Failure> {
    let key = key_file.map(|path| Key::read("--key-file", path)).transpose()?;
    Ok((Arc::new(Destination::parse(place, output)?), key))
}

/// Finds a backup to read. Without `key_file`, it is opened with the key of this machine's node, or else with none.
pub(super) async fn find(
    place: &str,
    key_file: Option<&Path>,
    choice: &Choice,
    output: &Output,
) -> Result<Source, Failure> {
    let with = async |key_file: Option<&Path>| {
        let (destination, key) = open(place, key_file, output)?;
        Box::pin(Source::choose(&destination, key.as_ref(), choice, begin_new_epoch)).await
    };
    let Some(own) = key_file.is_none().then(local::backup_key_file).flatten() else {
        return with(key_file).await;
    };
    match with(Some(&own)).await {
        // A backup that is not encrypted is refused with a key.
        Err(Failure::Usage(why)) => with(None).await.map_err(|failure| match failure {
            Failure::Usage(other) if other != why => {
                // A setting that names no file may hold the key itself.
                let name = match own.exists() {
                    true => own.display().to_string(),
                    false => "the node's backup_key_file".to_owned(),
                };
                Failure::Usage(why).with_hint(format!("the default of --key-file is {name} here"))
            }
            failure => failure,
        }),
        found => found,
    }
}

/// Parses the interval between backups.
fn parse_interval(text: &str) -> Result<Duration, String> {
    duration::parse_with_unit(text, SECOND..=DAY * 366)
}

#[cfg(test)]
mod tests {
    use quorate_cli::terminal::output::format_size;

    use super::*;

    #[test]
    fn intervals_are_from_a_second_to_a_year() {
        assert_eq!(parse_interval("1s"), Ok(SECOND));
        assert_eq!(parse_interval("366d"), Ok(DAY * 366));
        assert!(parse_interval("999ms").is_err() && parse_interval("367d").is_err());
    }

    #[test]
    fn the_folder_of_one_backup_as_place_gets_a_hint() {
        let explained = |path: &str| {
            let stored = DestinationArgs {
                place: path.to_owned(),
                key_file: None,
            };
            stored.explain_not_found(Failure::not_found(String::new()))
        };
        let failure = explained("bk/quorate-20260101T000000Z/");
        assert!(matches!(failure, Failure::WithHint { hint, .. } if hint.ends_with(" bk/ quorate-20260101T000000Z")));
        assert!(matches!(explained("bk/daily"), Failure::Detected(404, ..)));
    }

    #[test]
    fn sizes_are_short() {
        assert_eq!(format_size(7), "7 bytes");
        assert_eq!(format_size(1536), "1.5 KiB");
        assert_eq!(format_size(5 << 40), "5.0 TiB");
    }
}
