//! Under the policy `strict_deletion`, builds the newest state of the restored cluster and of each successor, and
//! repeats their deletions in the restored state.

use std::collections::BTreeMap;
use std::path::Path;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::status_line::StatusLine;
use quorate_state_machine::later_deletions::{earlier_fork, is_possible, is_purged, is_strict};
use quorate_state_machine::moderation::later_exclusions::LaterExclusions;
use quorate_state_machine::{Revision, RoomId};
use quorate_storage::state::{RocksState, StateStore};
use serde::Serialize;

use super::source::{Built, Source};
use super::{now_us, remove_if_present};
use crate::backup::repository::relatives::Relatives;
use crate::backup::repository::timeline::Until;
use crate::backup::repository::{Repository, blocking, deletions, format_ms, is_damage};

const FLAG_HINT: &str = "to restore what was deleted since, add --with-deleted";
const UNKNOWN: &str = "deletions_unknown";

#[derive(Debug, Default, Serialize)]
pub(super) struct Repeated {
    deleted_again: BTreeMap<&'static str, u64>,
    deletions_known_until: String,
    /// Only for the restore of one room, which leaves them out of its copy.
    #[serde(skip)]
    pub(super) exclusions: LaterExclusions,
}

impl Repeated {
    pub(super) fn count(&self) -> u64 {
        self.deleted_again.values().sum()
    }

    pub(super) fn describe(&self) -> String {
        let show = |(name, count): (&&str, &u64)| format!("{}: {count}", name.replace('_', " "));
        let counts = self.deleted_again.iter().map(show).collect::<Vec<_>>().join(", ");
        format!(
            "The policy has strict_deletion, so the deletions until {} are repeated ({}); {FLAG_HINT}.",
            self.deletions_known_until,
            if counts.is_empty() { "none" } else { &counts },
        )
    }
}

/// Repeats the later deletions if the policy asks for it, or `only` those inside one room. The new epoch must have begun.
/// The caller removes `work_dir`.
pub(super) async fn repeat(
    (source, built): (&Source, &Built),
    relatives: &Relatives,
    only: Option<RoomId>,
    work_dir: &Path,
    output: &Output,
) -> Result<Option<Repeated>, Failure> {
    if source.with_deleted {
        return Ok(None);
    }
    let repeated = async {
        let (mut repeated, restored) = (None::<Repeated>, Revision(built.revision));
        for repository in repositories_to_compare(source, built, relatives, output)? {
            let mut status = StatusLine::new(output.format());
            status.report("repeating the deletions that were made later; this can take as long as the restore");
            let warnings = (output, "later deletions are not repeated");
            let Some((later, until_ms)) = build_later(&repository, built, only, work_dir, warnings).await? else {
                warn_unused(&repository, "it has no later state", output);
                continue;
            };
            let fork = match repository.identity.cluster_id == source.cluster_id() {
                true => Ok(None),
                false => built
                    .state
                    .read_once(|view| later.read_once(|later| earlier_fork(view, later, restored))),
            };
            let fork = match fork.map_err(Failure::local)? {
                Some(revision) => build_fork(source, relatives, revision, &work_dir.join("fork")).await?,
                None => Some(built.state.clone()),
            };
            let Some(fork) = fork else {
                let why = "the place lacks the moment from which it was restored";
                warn_unused(&repository, why, output);
                continue;
            };
            let repeated = repeated.get_or_insert_default();
            if let Some(room) = only {
                let exclusions = &mut repeated.exclusions;
                let added = fork.read_once(|fork| later.read_once(|later| exclusions.add(fork, later, room)));
                added.map_err(Failure::local)?;
                let counts = [
                    ("members", exclusions.removed.len()),
                    ("banned_users", exclusions.bans.len()),
                ];
                let counts = counts.into_iter().filter(|(_, count)| *count > 0);
                repeated
                    .deleted_again
                    .extend(counts.map(|(name, count)| (name, count as u64)));
            }
            let state = built.state.clone();
            let counts = blocking(move || deletions::repeat(&state, &later, &fork, restored, only, now_us() / 1000));
            for (name, count) in counts.await? {
                *repeated.deleted_again.entry(name).or_default() += count;
            }
            repeated.deletions_known_until = format_ms(until_ms);
        }
        Ok::<_, Failure>(repeated)
    };
    let repeated = Box::pin(repeated).await;
    repeated.map_err(|failure| failure.with_hint(FLAG_HINT.to_owned()))
}

pub(super) fn warn_unscheduled(output: &Output) {
    let why = "the place has no scheduled backups, so no deletion is repeated";
    output.warn(UNKNOWN, why);
}

fn warn_unused(repository: &Repository, why: &str, output: &Output) {
    let folder = &repository.folder;
    output.warn(UNKNOWN, &format!("the deletions in {folder} are not repeated: {why}"));
}

/// Returns the scheduled backups that are later, if the policy was strict at the restored moment or at their end.
fn repositories_to_compare(
    source: &Source,
    built: &Built,
    relatives: &Relatives,
    output: &Output,
) -> Result<Vec<Repository>, Failure> {
    let mut later = Vec::new();
    if !relatives.is_strict() && !built.state.read_once(is_strict).map_err(Failure::local)? {
        return Ok(later);
    }
    if !built.state.read_once(is_possible).map_err(Failure::local)? {
        let why = "the backup is older than cluster version 5, so no deletion is repeated";
        output.warn(UNKNOWN, why);
        return Ok(later);
    }
    if relatives.0.is_empty() {
        warn_unscheduled(output);
    }
    for related in &relatives.0 {
        match related.repository.clone().with_key(source.key.as_ref()) {
            Ok(_) if related.is_own && source.is_newest() => {}
            Ok(opened) if related.is_own => later.push(opened),
            _ if related.until_ms <= built.at_ms => {}
            Ok(opened) if related.is_successor && !related.has_base => {
                warn_unused(&opened, "it ended before its first full backup", output)
            }
            Ok(opened) if related.is_successor => later.push(opened),
            Ok(opened) => warn_unused(&opened, "it ran beside another cluster, and may be a trial", output),
            Err(_) => warn_unused(&related.repository, "it has another key", output),
        }
    }
    Ok(later)
}

/// Builds the state at this revision, which only one of the related clusters can have made.
async fn build_fork(
    source: &Source,
    relatives: &Relatives,
    Revision(revision): Revision,
    dir: &Path,
) -> Result<Option<RocksState>, Failure> {
    let (until, work_dir, state_dir) = (Until::Revision(revision), dir.join("base"), dir.join("state"));
    for related in relatives.0.iter().rev() {
        let Ok(repository) = related.repository.clone().with_key(source.key.as_ref()) else {
            continue;
        };
        let timeline = repository.timeline().await?;
        for chain in timeline.chains_to(until) {
            remove_if_present(dir)?;
            match Box::pin(repository.restore(&chain, until, (&work_dir, &state_dir), &|_| {})).await {
                Err(failure) if is_damage(&failure) => {}
                Err(Failure::Detected(404, ..)) => break,
                restored => return Ok(Some(restored?.0)),
            }
        }
    }
    Ok(None)
}

/// Builds the newest readable state, or the last one that has the room `only`. Returns it with the time of its last write.
/// A warning about a gap ends with `consequence`.
pub(super) async fn build_later(
    repository: &Repository,
    built: &Built,
    only: Option<RoomId>,
    dir: &Path,
    (output, consequence): (&Output, &str),
) -> Result<Option<(RocksState, u64)>, Failure> {
    let until = only.map_or(Until::Readable, |room| Until::Purge((room, built.revision)));
    let timeline = repository.timeline().await?;
    let (work_dir, state_dir) = (dir.join("base"), dir.join("state"));
    for base in timeline.bases.iter().rev() {
        remove_if_present(dir)?;
        let chain = timeline.chain(*base);
        let restored = Box::pin(repository.restore(&chain, until, (&work_dir, &state_dir), &|_| {})).await;
        let (state, reached) = match restored {
            Err(failure) if is_damage(&failure) => continue,
            restored => restored?,
        };
        // An earlier state lacks things that nobody has deleted.
        if reached.revision < built.revision {
            break;
        }
        let lacks_room = only.map_or(Ok(false), |room| state.read_once(|view| is_purged(view, room)));
        if lacks_room.map_err(Failure::local)? {
            continue;
        }
        let last = state.applied().map_err(Failure::local)?.last.map(|id| id.index);
        if !reached.is_at_goal && (last < timeline.newest().map(|it| it.last_index) || timeline.ends_with_gap()) {
            let time = format_ms(reached.written_ms);
            let why = format!("the log has a gap or damage after {time}, so {consequence}");
            output.warn(UNKNOWN, &why);
        }
        return Ok(Some((state, reached.written_ms)));
    }
    Ok(None)
}
