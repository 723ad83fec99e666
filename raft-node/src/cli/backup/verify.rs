//! `quorate backup verify`: checks that a backup can be restored.

use std::path::PathBuf;
use std::time::Duration;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::{Output, format_size};
use quorate_client::Client;
use raft_node::backup::repository::is_damage;
use raft_node::backup::restore::source::Source;
use raft_node::backup::restore::verify::{mark_damage, prove};

use super::{ChoiceArgs, DestinationArgs, now};
use crate::cli::interrupt::or_interrupted;
use crate::cli::root_data;

/// How long the command tries to reach the cluster. It also runs where there is none.
const REPORT_TIMEOUT: Duration = Duration::from_secs(3);
const GAP: &str = "the newest writes cannot be restored";

pub(super) const HELP: &str = "\
If scheduled backups are damaged, the command leaves a mark in PLACE, and tells the cluster if it can
reach it as root. The cluster then stores a new base. `quorate doctor` reports the damage until that
base has passed a test.";

#[derive(Debug, clap::Args)]
pub(crate) struct Verify {
    #[command(flatten)]
    stored: DestinationArgs,
    #[command(flatten)]
    choice: ChoiceArgs,
    /// The directory in which the backup is temporarily unpacked. It needs space for the backup without its uploaded
    /// files [default: the system's temporary directory]
    #[arg(long, value_name = "DIR")]
    work_dir: Option<PathBuf>,
    /// Exit with 1 if the backup lacks uploaded files, even those that were lost before they were backed up
    #[arg(long)]
    require_all_files: bool,
}

impl Verify {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let source = self.stored.choose(self.choice, output).await?;
        let work_dir = self.work_dir.unwrap_or_else(std::env::temp_dir);
        let verified = or_interrupted(Box::pin(prove(&source, &work_dir, true, output))).await;
        let damage = match &verified {
            Ok(verified) => (verified.damaged_base.clone()).or(source.stops_at_gap().then(|| GAP.to_owned())),
            Err(failure) => is_damage(failure).then(|| failure.text()),
        };
        if let Some(reason) = damage {
            or_interrupted(Box::pin(report(&source, &reason, &client, output))).await?;
        }
        let verified = verified?;
        output.value(&verified, || {
            let until = verified
                .pieces
                .map_or(format!(" until {}", verified.taken_at), |_| String::new());
            let (size, warning) = (format_size(verified.bytes), verified.contents.warning());
            format!("{}: whole{until}, {size}{warning}", verified.backup)
        })?;
        if let lost @ 1.. = verified.contents.files_lost {
            let why = format!("a restore of {} would lack uploaded files: {lost}", verified.backup);
            if self.require_all_files {
                return Err(Failure::damaged(why));
            }
            let text = format!("{why}. With --require-all-files, this is an error");
            output.warn("files_lost", &text);
        }
        match source.stops_at_gap() {
            true => Err(Failure::damaged(GAP.to_owned())),
            false => Ok(()),
        }
    }
}

/// Tells the cluster of damage in its scheduled backups, both through the place and directly. Either is enough.
async fn report(source: &Source, reason: &str, client: &Client, output: &Output) -> Result<(), Failure> {
    let Some((damage, marked)) = mark_damage(source, reason).await else {
        return Ok(());
    };
    let client = client.with_times(REPORT_TIMEOUT, REPORT_TIMEOUT);
    let tell = async {
        if client.cluster().await?.cluster_id != damage.cluster_id {
            return Err(Failure::conflict("the backups are another cluster's".to_owned()));
        }
        root_data::require_root(&client, "report damage").await?;
        now::ask(&client, Some(damage.clone())).await
    };
    let text = match (tell.await, marked) {
        (Ok(()), _) => "the cluster was told of the damage, and stores a new base: see `quorate backup status`".into(),
        (_, Ok(())) => "the damage is marked in the place. If the cluster runs, it stores a new base within an hour, \
                        or at once after `quorate backup now`"
            .into(),
        (_, Err(failure)) => format!(
            "the cluster does not know of the damage ({}): run this command on one of its machines",
            failure.text()
        ),
    };
    output.warn("damage_found", &text);
    Ok(())
}
