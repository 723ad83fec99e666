//! `quorate backup list`: prints the backups in a destination, and the state of each.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use quorate_cli::cluster::backups::age;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::{Format, Output, escape_text, format_size};
use raft_node::backup::repository::timeline::Base;
use raft_node::backup::repository::{Repository, format_ms};
use serde::Serialize;

use super::folder::{State, in_order, state_of};
use super::parse_interval;
use raft_node::backup::destination::Destination;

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

const SCHEDULED_AGE_MAX: Duration = Duration::from_mins(10);
/// A day, and some time for a daily backup to finish.
const CREATED_AGE_MAX: Duration = Duration::from_hours(26);
/// A backup that is dated further in the future was made with a wrong clock, and says nothing about its age.
const AHEAD_MAX: Duration = Duration::from_mins(5);

#[derive(Debug, Serialize)]
struct Listed {
    backups: Vec<Entry>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    scheduled: Vec<Scheduled>,
}

/// The scheduled backups of one cluster under one key.
#[derive(Debug, Serialize)]
struct Scheduled {
    cluster_id: String,
    /// The first cluster in the line of restores that has led to this one.
    #[serde(skip)]
    origin: String,
    key_id: String,
    /// Oldest first. The log has a gap between two spans.
    restorable: Vec<Span>,
    bases: Vec<ListedBase>,
    /// Whether the log goes on after a gap, without a base yet.
    ends_with_gap: bool,
    /// Set while the uploaded files are behind the log.
    #[serde(skip_serializing_if = "Option::is_none")]
    files_until: Option<String>,
}

#[derive(Debug, Serialize)]
struct Span {
    from: String,
    until: String,
}

#[derive(Debug, Serialize)]
struct ListedBase {
    taken_at: String,
    revision: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    proven_at: Option<String>,
}

impl Scheduled {
    async fn read(repository: Repository) -> Result<Self, Failure> {
        let timeline = repository.timeline().await?;
        let span = |span: RangeInclusive<u64>| Span {
            from: format_ms(*span.start()),
            until: format_ms(*span.end()),
        };
        let base = |base: &Base| ListedBase {
            taken_at: format_ms(base.taken_ms),
            revision: base.revision,
            proven_at: base.proven_ms.map(format_ms),
        };
        Ok(Self {
            cluster_id: repository.identity.cluster_id,
            origin: repository.identity.origin,
            key_id: repository.identity.key_id,
            restorable: timeline.spans().into_iter().map(span).collect(),
            bases: timeline.bases.iter().map(base).collect(),
            ends_with_gap: timeline.ends_with_gap(),
            files_until: timeline.head.and_then(|head| head.lagging_uploads_ms).map(format_ms),
        })
    }

    fn describe(&self) -> String {
        let whose = format!(
            "scheduled backups of cluster {}, with key {}",
            self.cluster_id, self.key_id
        );
        let spans = self.restorable.iter();
        let spans: Vec<_> = spans
            .map(|it| format!("  any time from {} to {}", it.from, it.until))
            .collect();
        let mut lines = vec![escape_text(&whose), spans.join("\n  then the log has a gap\n")];
        if spans.is_empty() {
            lines[1] = "  nothing can be restored, because there is no base".to_owned();
        }
        lines.extend(
            self.ends_with_gap
                .then(|| "  then the log has a gap, and no new base yet".to_owned()),
        );
        lines.extend(
            self.files_until
                .iter()
                .map(|time| format!("  files that were uploaded after {time} may not be copied yet")),
        );
        let proven = self.bases.iter().filter_map(|base| base.proven_at.as_deref()).max();
        lines.push(format!(
            "  bases: {}; last proof: {}",
            self.bases.len(),
            proven.unwrap_or("none")
        ));
        lines.join("\n")
    }
}

#[derive(Debug, Serialize)]
struct Entry {
    backup: String,
    /// `whole`, `unfinished`, `damaged` or `unreadable`.
    state: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    taken_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    bytes: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster_id: Option<String>,
    encrypted: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    compared: Option<bool>,
}

impl List {
    pub(crate) async fn run(self, output: &Output) -> Result<(), Failure> {
        let destination = Arc::new(Destination::parse(&self.place, output)?);
        // This is no error, because the directory does not exist before the first backup.
        if let Some(why) = destination.absence() {
            output.warn("no_directory", &why);
        }
        let (mut backups, mut failures) = (Vec::new(), Vec::new());
        for name in in_order(&destination).await? {
            let (state, manifest) = match state_of(&destination, &name).await? {
                State::Complete(manifest) => ("whole", Some(*manifest)),
                // Some stores still list a folder after all its files were removed.
                State::Unfinished if destination.files(&name).await?.is_empty() => continue,
                State::Unfinished => ("unfinished", None),
                State::Damaged(_) => ("damaged", None),
                State::Unreadable(failure) => {
                    failures.push(failure);
                    ("unreadable", None)
                }
            };
            backups.push(Entry {
                backup: name,
                state,
                encrypted: manifest.as_ref().is_some_and(|manifest| manifest.encryption.is_some()),
                compared: manifest.as_ref().and_then(|manifest| manifest.compared),
                taken_at: manifest.as_ref().map(|manifest| manifest.taken_at.clone()),
                bytes: manifest.as_ref().map(|manifest| manifest.bytes),
                cluster_id: manifest.map(|manifest| manifest.cluster_id),
            });
        }
        let mut scheduled = Vec::new();
        for repository in Repository::all(&destination).await? {
            if self
                .cluster
                .as_ref()
                .is_none_or(|id| *id == repository.identity.cluster_id)
            {
                scheduled.push(Scheduled::read(repository).await?);
            }
        }
        backups.retain(|it| self.cluster.is_none() || it.cluster_id == self.cluster);
        let listed = Listed { backups, scheduled };
        let is_table = output.format() == Format::Table;
        if !is_table || listed.scheduled.is_empty() || !listed.backups.is_empty() {
            output.table(&listed, &["backup", "state", "taken at", "size", "cluster", ""], || {
                listed.backups.iter().map(row).collect()
            })?;
        }
        for scheduled in listed.scheduled.iter().filter(|_| is_table) {
            output.value(&(), || scheduled.describe())?;
        }
        if self.check {
            check_recent(&listed, self.within, Timestamp::now())?;
        }
        let hint = format!("{} of {} backups cannot be read", failures.len(), listed.backups.len());
        failures
            .into_iter()
            .next()
            .map_or(Ok(()), |first| Err(first.with_hint(hint)))
    }
}

fn check_recent(listed: &Listed, within: Option<Duration>, now: Timestamp) -> Result<(), Failure> {
    let check = |times: Vec<&String>, age_max: Duration, what: &str| {
        let times = times.iter().filter_map(|time| time.parse::<Timestamp>().ok());
        let has_any = times.clone().next().is_some();
        let newest = times.filter(|time| *time <= now + AHEAD_MAX).max();
        match newest.map(|time| Duration::try_from(now.duration_since(time)).unwrap_or_default()) {
            Some(newest) if newest <= within.unwrap_or(age_max) => Ok(()),
            Some(newest) => Err(Failure::unhealthy(format!(
                "there is no recent {what}: the newest time that can be restored is {} old",
                age(newest.as_secs())
            ))),
            None if has_any => Err(Failure::not_found(format!(
                "the newest {what} is dated in the future: check the clocks of the nodes and of this machine"
            ))),
            None => Err(Failure::not_found(format!("there is no {what} that can be restored"))),
        }
    };
    if listed.scheduled.is_empty() {
        let times = listed.backups.iter().filter_map(|it| it.taken_at.as_ref());
        return check(times.collect(), CREATED_AGE_MAX, "backup");
    }
    // A restored cluster stands in for its predecessor.
    listed.scheduled.iter().try_for_each(|own| {
        let related = listed.scheduled.iter().filter(|it| it.origin == own.origin);
        let times = related.filter_map(|it| it.files_until.iter().chain([&it.restorable.last()?.until]).min());
        let what = format!("scheduled backup of the cluster {}", own.cluster_id);
        check(times.collect(), SCHEDULED_AGE_MAX, &what)
    })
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
