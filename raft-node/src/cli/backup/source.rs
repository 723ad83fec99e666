//! Chooses what a restore reads, and builds its state: one backup of `backup create`, or a moment of the scheduled ones.

use std::collections::HashSet;
use std::path::Path;
use std::sync::{Arc, Mutex};

use jiff::Timestamp;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::progress::Progress;
use quorate_state_machine::Position;
use quorate_state_machine::chat::contents::Content;
use quorate_storage::state::{RocksState, StateStore};
use raft_node::backup::cipher::Key;
use raft_node::backup::destination::Destination;
use raft_node::backup::repository::erasures::ErasedUsers;
use raft_node::backup::repository::restore::{Event, check_version, open_checkpoint};
use raft_node::backup::repository::timeline::{Base, Timeline, Until};
use raft_node::backup::repository::{Repository, blocking, format_ms, is_damage};
use raft_node::lifecycle::bootstrap_from_state::begin_new_epoch;
use serde::Serialize;

use super::contents::{self, ExtractTo, FileCounts};
use super::folder::{Folder, newest_taken_at};

#[derive(Debug, Default, clap::Args)]
pub(in crate::cli) struct Choice {
    /// The name of a backup that `backup create` has made, as shown by `backup list` [default: the newest that the
    /// place has]
    #[arg(conflicts_with_all = ["until", "cluster"])]
    backup: Option<String>,
    /// The moment of the scheduled backups to go to: a time such as 2026-01-31T14:04:00+01:00, a revision, or `latest`
    #[arg(long, value_name = "TIME", value_parser = parse_until)]
    until: Option<Until>,
    /// The id of the cluster, if the place has scheduled backups of several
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

pub(in crate::cli) struct Source<'a> {
    destination: &'a Arc<Destination>,
    pub(super) kind: Kind<'a>,
}

pub(super) enum Kind<'a> {
    Single(Box<Folder<'a>>),
    Scheduled(Box<Repository>, Timeline, Until),
}

/// A restored state, before its new epoch.
pub(in crate::cli) struct Built {
    pub(in crate::cli) state: RocksState,
    /// The time that the state shows.
    pub(in crate::cli) at_ms: u64,
    pub(super) revision: u64,
    base: Option<Base>,
}

/// What a restore has done about erased users.
#[derive(Debug, Default, Serialize)]
pub(in crate::cli) struct Erased {
    /// The ids of the users whom the restore has erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    erased_again: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) erasures_missing: Option<usize>,
    /// The time up to which the place lists erasures. Absent if it has no list.
    #[serde(skip_serializing_if = "Option::is_none")]
    erasures_listed_until: Option<String>,
}

impl Erased {
    pub(in crate::cli) fn describe(&self) -> String {
        let Some((ids, until)) = self.erased_again.as_ref().zip(self.erasures_listed_until.as_ref()) else {
            return "The place has no list of erased users. Erase again whoever was erased since.".to_owned();
        };
        let count = ids.len();
        let ids = if ids.is_empty() {
            String::new()
        } else {
            format!(", with the ids {ids:?}")
        };
        let missing = self.erasures_missing.map_or(String::new(), |missing| {
            format!(" That list has lost {missing} of its users: erase them again yourself.")
        });
        format!("Users erased again: {count}{ids}. The place lists erasures until {until}.{missing}")
    }
}

impl<'a> Source<'a> {
    pub(in crate::cli) async fn choose(
        destination: &'a Arc<Destination>,
        key: Option<&Key>,
        choice: &Choice,
    ) -> Result<Self, Failure> {
        let single = async || {
            let folder = Folder::open(destination, key, choice.backup.as_deref()).await?;
            check_version(&folder.name, folder.manifest.cluster_version)?;
            let kind = Kind::Single(Box::new(folder));
            Ok(Self { destination, kind })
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
                .filter_map(|(timeline, _)| Some(timeline.newest()?.complete_ms))
                .max();
            let is_newer = |time: Timestamp| Some(time.as_millisecond().unsigned_abs()) > newest_ms;
            if found.is_empty() || newest_taken_at(destination).await?.is_some_and(is_newer) {
                return single().await;
            }
        }
        let until = choice.until.unwrap_or(Until::Latest);
        let (timeline, repository) = pick(found, until, choice.cluster.as_deref())?;
        let kind = Kind::Scheduled(Box::new(repository.with_key(key)?), timeline, until);
        Ok(Self { destination, kind })
    }

    pub(in crate::cli) fn name(&self) -> &str {
        match &self.kind {
            Kind::Single(folder) => &folder.name,
            Kind::Scheduled(repository, ..) => &repository.folder,
        }
    }

    /// Returns the index of the last entry of the scheduled backups.
    pub(in crate::cli) fn last_index(&self) -> Option<u64> {
        match &self.kind {
            Kind::Single(_) => None,
            Kind::Scheduled(_, timeline, _) => timeline.newest().map(|chain| chain.last_index),
        }
    }

    /// Returns whether the newest writes are wanted, and a gap in the log comes before them.
    pub(super) fn stops_at_gap(&self) -> bool {
        matches!(&self.kind, Kind::Scheduled(_, timeline, Until::Latest) if timeline.ends_with_gap())
    }

    /// Creates the state in `state_dir`. The backup is unpacked in `work_dir`, on the same file system.
    pub(in crate::cli) async fn build(
        &self,
        work_dir: &Path,
        state_dir: &Path,
        output: &Output,
    ) -> Result<Built, Failure> {
        let (repository, timeline, until) = match &self.kind {
            Kind::Single(folder) => return build_single(folder, work_dir, state_dir).await,
            Kind::Scheduled(repository, timeline, until) => (repository, timeline, *until),
        };
        if self.stops_at_gap() {
            output.warn(
                "gap",
                "the place has later writes, but a gap in its log keeps them from being restored",
            );
        }
        let mut chains = timeline.chains_to(until).peekable();
        loop {
            let chain = chains
                .next()
                .expect("`pick` has found a chain, and only the last one fails");
            for dir in [work_dir, state_dir].into_iter().filter(|dir| dir.exists()) {
                std::fs::remove_dir_all(dir).map_err(Failure::local)?;
            }
            let shown = Mutex::new(Phases::default());
            let observe = |event| shown.lock().expect("nothing panics here").show(event);
            match Box::pin(repository.restore(&chain, until, (work_dir, state_dir), &observe)).await {
                // An earlier base needs the same log and more, so only damage in this base is worth another attempt.
                Err(failure @ Failure::Detected(..)) if is_damage(&failure) && chains.peek().is_some() => {
                    output.warn("damaged", &format!("{}: using an earlier base", failure.text()));
                }
                restored => {
                    let (state, reached) = restored?;
                    if matches!(until, Until::Time(ms) if chain.passes_twice(ms)) {
                        let (written, why) = (format_ms(reached.written_ms), "the cluster's clock was set back");
                        let why =
                            format!("{why}, so it showed that time twice. The last restored write is of {written}");
                        output.warn(
                            "clocks_differ",
                            &format!("{why}. For a later state, give --until a revision"),
                        );
                    }
                    let at_ms = match until {
                        Until::Time(ms) => ms,
                        Until::Latest => chain.complete_ms.max(reached.written_ms),
                        Until::Readable | Until::Revision(_) | Until::Entry(_) => reached.written_ms,
                    };
                    let (revision, base) = (reached.revision, Some(chain.base));
                    return Ok(Built {
                        state,
                        at_ms,
                        revision,
                        base,
                    });
                }
            }
        }
    }

    /// Makes the state the first one of a new cluster, and erases the users whom the place lists as erased.
    pub(in crate::cli) async fn begin_cluster(&self, built: &Built, begins_us: u64) -> Result<Erased, Failure> {
        let cluster_id = match &self.kind {
            Kind::Single(folder) => &folder.manifest.cluster_id,
            Kind::Scheduled(repository, ..) => &repository.identity.cluster_id,
        };
        let listed = ErasedUsers::read(self.destination, cluster_id).await?;
        let (state, base_ms) = (
            built.state.clone(),
            built.base.map_or(built.at_ms, |base| base.taken_ms),
        );
        blocking(move || {
            begin_new_epoch(&state, begins_us).map_err(Failure::Local)?;
            let Some(listed) = listed else {
                return Ok(Erased::default());
            };
            Ok(Erased {
                erased_again: Some(listed.erase_from(&state, base_ms, begins_us / 1000)?),
                erasures_missing: Some(listed.missing).filter(|missing| *missing > 0),
                erasures_listed_until: Some(format_ms(listed.listed_ms)),
            })
        })
        .await
    }

    /// Checks the uploaded files that are `wanted` against their digests, and stores the intact ones in `into`.
    pub(in crate::cli) async fn read_files(
        &self,
        base: Option<Base>,
        wanted: Vec<Content>,
        into: ExtractTo<'_>,
    ) -> Result<FileCounts, Failure> {
        match &self.kind {
            Kind::Single(folder) => {
                let digests: HashSet<_> = wanted.iter().map(|content| content.digest).collect();
                contents::read(folder, into, |content| digests.contains(&content.digest)).await
            }
            Kind::Scheduled(repository, ..) => contents::read_scheduled(repository, base, wanted, into).await,
        }
    }
}

impl Built {
    /// Returns the size of the backup, or for the scheduled ones that of the state and these contents.
    pub(super) fn bytes(&self, source: &Source<'_>, contents: &[Content]) -> u64 {
        match &source.kind {
            Kind::Single(folder) => folder.manifest.bytes,
            Kind::Scheduled(..) => self.state.stats().disk_bytes + contents.iter().map(|it| it.bytes).sum::<u64>(),
        }
    }

    pub(in crate::cli) fn base(&self) -> Option<Base> {
        self.base
    }

    /// Returns the contents of all uploaded files.
    pub(in crate::cli) fn contents(&self) -> Result<Vec<Content>, Failure> {
        let all = self.state.read_once(raft_node::files::all_referenced);
        all.map_err(Failure::local)
    }
}

async fn build_single(folder: &Folder<'_>, work_dir: &Path, state_dir: &Path) -> Result<Built, Failure> {
    folder.unpack(work_dir).await?;
    let (name, work_dir, state_dir) = (folder.name.clone(), work_dir.to_owned(), state_dir.to_owned());
    let state = blocking(move || {
        let state = open_checkpoint(&name, &work_dir, &state_dir)?;
        // Hashing also decompresses every block.
        state.state_hash().map_err(Failure::local).map(|_| state)
    });
    let taken_at = folder.manifest.taken_at.parse::<Timestamp>().unwrap_or_default();
    Ok(Built {
        state: state.await?,
        at_ms: u64::try_from(taken_at.as_millisecond()).unwrap_or_default(),
        revision: folder.manifest.epoch_and_revision().unwrap_or_default().1,
        base: None,
    })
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
            timeline.newest().map_or(0, |it| it.complete_ms),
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
            .map(|it| (it.base.revision, it.complete_ms))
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

/// Shows the two phases of a restore, one after the other.
#[derive(Default)]
struct Phases(Option<(&'static str, Progress)>);

impl Phases {
    fn show(&mut self, event: Event) {
        let (what, unit, done, total) = match event {
            Event::Unpacked(done, total) => ("base", "MiB", done >> 20, total >> 20),
            Event::Applied(done, total) => ("log", "segments", done, total),
            Event::Damaged(_) => return,
        };
        self.0.take_if(|(shown, _)| *shown != what);
        let new = || (what, Progress::counting(unit, what, total, 0));
        self.0.get_or_insert_with(new).1.set_position(done);
    }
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
