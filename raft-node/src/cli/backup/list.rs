//! `quorate backup list`: prints the backups in a destination, and the state of each.

use std::time::Duration;

use jiff::Timestamp;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::{Format, Output, escape_text, format_size};
use raft_node::backup::listing::{Entry, Scheduled, check_recent, list};

use super::{open, parse_interval};

#[derive(Debug, clap::Args)]
pub(crate) struct List {
    /// Where the backups are stored: a directory, or s3://BUCKET/PREFIX
    place: String,
    /// List only the backups of the cluster with this id
    #[arg(long, value_name = "ID")]
    cluster: Option<String>,
    /// Exit with 1 unless PLACE has a recent backup (see --within). If PLACE has backups from `backup schedule`, only
    /// those count, and each cluster that has stored them there must have a recent one. A restored cluster and the
    /// cluster that it came from count as one
    #[arg(long)]
    check: bool,
    /// What --check accepts as recent [default: 10m for scheduled backups, and 26h for those of `backup create`]
    #[arg(long, value_name = "TIME", requires = "check", value_parser = parse_interval)]
    within: Option<Duration>,
}

impl List {
    pub(crate) async fn run(self, output: &Output) -> Result<(), Failure> {
        let (destination, _) = open(&self.place, None, output)?;
        // This is no error, because the directory does not exist before the first backup.
        if let Some(why) = destination.absence() {
            output.warn("no_directory", &why);
        }
        let listed = list(&destination, self.cluster.as_deref()).await?;
        let is_table = output.format() == Format::Table;
        if !is_table || listed.scheduled.is_empty() || !listed.backups.is_empty() {
            output.table(&listed, &["backup", "state", "taken at", "size", "cluster", ""], || {
                listed.backups.iter().map(row).collect()
            })?;
        }
        for scheduled in listed.scheduled.iter().filter(|_| is_table) {
            output.value(&(), || describe(scheduled))?;
        }
        if self.check {
            check_recent(&listed, self.within, Timestamp::now())?;
        }
        let (failures, all) = (listed.failures, listed.backups.len());
        let hint = format!("{} of {all} backups cannot be read", failures.len());
        let first = failures.into_iter().next();
        first.map_or(Ok(()), |first| Err(first.with_hint(hint)))
    }
}

fn describe(scheduled: &Scheduled) -> String {
    let (cluster, key) = (&scheduled.cluster_id, &scheduled.key_id);
    let whose = format!("scheduled backups of cluster {cluster}, with key {key}");
    let spans = scheduled.restorable.iter();
    let spans = spans.map(|it| format!("  any time from {} to {}", it.from, it.until));
    let spans: Vec<_> = spans.collect();
    let mut lines = vec![escape_text(&whose), spans.join("\n  then the log has a gap\n")];
    if spans.is_empty() {
        lines[1] = "  nothing can be restored, because there is no base".to_owned();
    }
    if scheduled.ends_with_gap {
        lines.push("  then the log has a gap, and no new base yet".to_owned());
    }
    if let Some(time) = &scheduled.files_until {
        lines.push(format!("  files that were uploaded after {time} may not be copied yet"));
    }
    if let Some(earlier) = &scheduled.succeeds {
        let ids = escape_text(&earlier.cluster_ids.join(", "));
        lines.push(format!("  took over from cluster {ids} at {}", earlier.since));
    }
    if let Some(time) = &scheduled.damage_found_at {
        lines.push(format!(
            "  damage was found at {time}, and no new base has passed a proof"
        ));
    }
    let proofs = scheduled.bases.iter().filter_map(|base| base.proven_at.as_deref());
    let proven = proofs.max().unwrap_or("none");
    lines.push(format!("  bases: {}; last proof: {proven}", scheduled.bases.len()));
    lines.join("\n")
}

fn row(entry: &Entry) -> Vec<String> {
    let notes = [
        entry.encrypted.then_some("encrypted"),
        (entry.compared == Some(false)).then_some("not compared"),
    ];
    vec![
        entry.backup.clone(),
        entry.state.to_owned(),
        entry.taken_at.clone().unwrap_or_default(),
        entry.bytes.map(format_size).unwrap_or_default(),
        entry.cluster_id.clone().unwrap_or_default(),
        notes.into_iter().flatten().collect::<Vec<_>>().join(", "),
    ]
}
