//! Finds the backup or the moment that the arguments of a restore name.

use std::sync::Arc;

use jiff::Timestamp;
use quorate_cli::terminal::exit::Failure;
use quorate_state_machine::Position;
use raft_node::backup::cipher::Key;
use raft_node::backup::destination::Destination;
use raft_node::backup::repository::restore::check_version;
use raft_node::backup::repository::timeline::{Timeline, Until};
use raft_node::backup::repository::{Repository, format_ms};

use super::folder::{Folder, newest_taken_at};
use super::source::{Kind, Source};

#[derive(Debug, Default, clap::Args)]
pub(in crate::cli) struct Choice {
    /// The name of a backup that `backup create` has made, as shown by `backup list` [default: the newest data in
    /// PLACE, which may come from scheduled backups]
    #[arg(conflicts_with_all = ["until", "cluster"])]
    backup: Option<String>,
    /// For scheduled backups, the point to restore or verify: a time such as 2026-01-31T14:04:00+01:00, a revision (the
    /// number of a change to the store), or `latest`
    #[arg(long, value_name = "TIME", value_parser = parse_until)]
    until: Option<Until>,
    /// The id of the cluster, if PLACE holds scheduled backups of several clusters
    #[arg(long, value_name = "ID")]
    cluster: Option<String>,
}

impl Choice {
    pub(super) fn named(backup: &str) -> Self {
        Self {
            backup: Some(backup.to_owned()),
            ..Self::default()
        }
    }

    pub(in crate::cli) fn readable_of(cluster: String) -> Self {
        Self {
            backup: None,
            until: Some(Until::Readable),
            cluster: Some(cluster),
        }
    }
}

fn parse_until(text: &str) -> Result<Until, String> {
    let text = text.trim();
    let revision = text
        .parse()
        .ok()
        .or_else(|| Some(text.parse::<Position>().ok()?.revision.0));
    let time = text.replace(" UTC", "Z").parse::<Timestamp>().ok();
    match (
        revision,
        time.and_then(|time| u64::try_from(time.as_millisecond()).ok()),
    ) {
        _ if text.eq_ignore_ascii_case("latest") => Ok(Until::Latest),
        (Some(revision), _) => Ok(Until::Revision(revision)),
        (_, Some(ms)) => Ok(Until::Time(ms)),
        _ => Err(
            "expected `latest`, a revision, or a date and time with its zone, such as 2026-01-31T13:04:00Z or \
                  2026-01-31T14:04+01:00"
                .to_owned(),
        ),
    }
}

impl<'a> Source<'a> {
    pub(in crate::cli) async fn choose(
        destination: &'a Arc<Destination>,
        key: Option<&Key>,
        choice: &Choice,
    ) -> Result<Self, Failure> {
        let source = |kind| Self {
            destination,
            kind,
            key: key.cloned(),
            with_deleted: false,
        };
        let single = async || {
            let folder = Folder::open(destination, key, choice.backup.as_deref()).await?;
            check_version(&folder.name, folder.manifest.cluster_version)?;
            let kind = Kind::Single(Box::new(folder));
            Ok(source(kind))
        };
        if choice.backup.is_some() || destination.absence().is_some() {
            return single().await;
        }
        let mut found = Vec::new();
        for repository in Repository::all(destination).await? {
            if choice
                .cluster
                .as_ref()
                .is_none_or(|id| *id == repository.identity.cluster_id)
            {
                found.push((repository.timeline().await?, repository));
            }
        }
        found.retain(|(timeline, _)| !timeline.bases.is_empty());
        if choice.until.is_none() && choice.cluster.is_none() {
            let newest_ms = found
                .iter()
                .filter_map(|(timeline, _)| Some(timeline.newest()?.newest_ms()))
                .max();
            let is_newer = |time: Timestamp| Some(time.as_millisecond().unsigned_abs()) > newest_ms;
            if found.is_empty() || newest_taken_at(destination).await?.is_some_and(is_newer) {
                return single().await;
            }
        }
        let until = choice.until.unwrap_or(Until::Latest);
        let (timeline, repository) = pick(found, until, choice.cluster.as_deref())?;
        let kind = Kind::Scheduled(Box::new(repository.with_key(key)?), timeline, until);
        Ok(source(kind))
    }
}

/// Picks the repository that reaches `until`. A restored cluster has another one than its predecessor.
fn pick(
    mut found: Vec<(Timeline, Repository)>,
    until: Until,
    cluster: Option<&str>,
) -> Result<(Timeline, Repository), Failure> {
    let several = |found: &[(Timeline, Repository)]| {
        let ids: Vec<_> = found.iter().map(|(_, it)| it.identity.cluster_id.as_str()).collect();
        let ids = ids.join(", ");
        Failure::Usage(format!(
            "the place has backups of several clusters: add --cluster with one of {ids}"
        ))
    };
    let Some((_, first)) = found.first() else {
        let of = cluster.map_or(String::new(), |id| format!(" of the cluster {id}"));
        return Err(Failure::not_found(format!(
            "the place has no base of scheduled backups{of}: check PLACE with `quorate backup list`. A backup of \
             `backup create` is restored without --until and --cluster"
        )));
    };
    if found.iter().any(|(_, it)| it.identity.origin != first.identity.origin) {
        return Err(several(&found));
    }
    let spans = found.iter().flat_map(|(timeline, _)| timeline.spans());
    let spans = spans.map(|span| format!("from {} to {}", format_ms(*span.start()), format_ms(*span.end())));
    let spans = spans.collect::<Vec<_>>().join(", and ");
    found.retain(|(timeline, _)| timeline.chains_to(until).next().is_some());
    // Two clusters have a time in common if a trial restore was given a schedule beside the real cluster.
    let lifetime = |timeline: &Timeline| {
        (
            timeline.bases[0].taken_ms,
            timeline.newest().map_or(0, |it| it.newest_ms()),
        )
    };
    let newest = found.iter().max_by_key(|(timeline, _)| lifetime(timeline).1);
    let rivals = |(timeline, other): &(Timeline, Repository)| {
        newest.is_some_and(|(own, it)| {
            other.identity.cluster_id != it.identity.cluster_id && lifetime(timeline).1 >= lifetime(own).0
        })
    };
    if !matches!(until, Until::Revision(_)) && found.iter().any(rivals) {
        return Err(several(&found));
    }
    let rank = |timeline: &Timeline| {
        timeline
            .chains_to(until)
            .next()
            .map(|it| (it.base.revision, it.newest_ms()))
    };
    found
        .into_iter()
        .max_by_key(|(timeline, _)| rank(timeline))
        .ok_or_else(|| {
            Failure::not_found(format!(
                "the backups do not have that moment. They have the times {spans}; `--until latest` takes the newest"
            ))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_read_as_people_type_it_but_never_in_a_guessed_zone() {
        for text in [
            "1970-01-01T00:01:00Z",
            "1970-01-01 01:01+01:00",
            " 1970-01-01 00:01:00 UTC",
        ] {
            assert_eq!(parse_until(text), Ok(Until::Time(60_000)), "{text}");
        }
        assert_eq!(
            [parse_until("7"), parse_until("1.1.7")],
            [Ok(Until::Revision(7)), Ok(Until::Revision(7))]
        );
        assert_eq!(parse_until("Latest"), Ok(Until::Latest));
        for text in ["14:04", "2026-01-31T14:04", "2026-01-31", "-1", ""] {
            assert!(
                parse_until(text).is_err_and(|why| why.contains("with its zone")),
                "{text}"
            );
        }
    }
}
