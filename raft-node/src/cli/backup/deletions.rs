//! Under the policy `strict_deletion`, builds the newest state that the place has, and repeats its deletions in a restored one.

use std::collections::BTreeMap;
use std::path::Path;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_state_machine::later_deletions::{is_possible, is_purged, is_strict};
use quorate_state_machine::{Revision, RoomId};
use quorate_storage::state::{RocksState, StateStore};
use raft_node::backup::repository::timeline::Until;
use raft_node::backup::repository::{Repository, blocking, deletions, format_ms, is_damage};
use serde::Serialize;

use super::now_us;
use super::source::{Built, Kind, Source};

const FLAG_HINT: &str = "to restore what was deleted since, add --with-deleted";
const UNKNOWN: &str = "deletions_unknown";

#[derive(Debug, Serialize)]
pub(super) struct Repeated {
    deleted_again: BTreeMap<&'static str, u64>,
    deletions_known_until: String,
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
    (source, built): (&Source<'_>, &Built),
    only: Option<RoomId>,
    work_dir: &Path,
    output: &Output,
) -> Result<Option<Repeated>, Failure> {
    if source.with_deleted {
        return Ok(None);
    }
    let repeated = async {
        let Some(repository) = repository_to_compare(source, built, output).await? else {
            return Ok(None);
        };
        let Some((later, until_ms)) = build_later(&repository, built, only, work_dir, output).await? else {
            output.warn(UNKNOWN, "the place has no later state, so no deletion is repeated");
            return Ok(None);
        };
        let (state, restored) = (built.state.clone(), Revision(built.revision));
        let counts = blocking(move || deletions::repeat(&state, &later, restored, only, now_us() / 1000));
        Ok::<_, Failure>(Some(Repeated {
            deleted_again: counts.await?,
            deletions_known_until: format_ms(until_ms),
        }))
    };
    let repeated = Box::pin(repeated).await;
    repeated.map_err(|failure| failure.with_hint(FLAG_HINT.to_owned()))
}

/// Returns the scheduled backups of the restored cluster, if its policy was strict at the restored moment or at their end.
async fn repository_to_compare(
    source: &Source<'_>,
    built: &Built,
    output: &Output,
) -> Result<Option<Repository>, Failure> {
    let all = Repository::all(source.destination).await?;
    let is_own = |it: &Repository| it.identity.cluster_id == source.cluster_id();
    let origin = all.iter().find(|it| is_own(it)).map(|it| &it.identity.origin);
    let was_strict = built.state.read_once(is_strict).map_err(Failure::local)?;
    let (mut own, mut others, mut last_policy) = (None, Vec::new(), None);
    for related in all.iter().filter(|it| Some(&it.identity.origin) == origin) {
        let head = related.head().await?;
        let own_head = head.filter(|_| is_own(related));
        last_policy = last_policy.max(own_head.map(|head| (head.complete_ms, head.strict_deletion)));
        match related.clone().with_key(source.key.as_ref()) {
            Ok(opened) if is_own(related) => own = Some(opened),
            // What another cluster lacks may be newer than the moment from which that one was restored.
            _ if head.is_some_and(|head| head.complete_ms > built.at_ms) => others.push(&related.folder),
            _ => {}
        }
    }
    if !was_strict && !matches!(last_policy, Some((_, true))) {
        return Ok(None);
    }
    if !built.state.read_once(is_possible).map_err(Failure::local)? {
        output.warn(
            UNKNOWN,
            "the backup is older than cluster version 5, so no deletion is repeated",
        );
        return Ok(None);
    }
    if origin.is_none() {
        output.warn(
            UNKNOWN,
            "the place has no scheduled backups, so no deletion is repeated",
        );
    }
    for folder in others {
        let why = format!("the deletions in {folder} are not repeated: it has another key, or is of another cluster");
        output.warn(UNKNOWN, &why);
    }
    // A recovery is as new as the backups, or newer.
    Ok(own.filter(|_| !matches!(source.kind, Kind::Scheduled(_, _, Until::Latest | Until::Readable))))
}

/// Builds the newest readable state, or the last one that has the room `only`. Returns it with the time of its last write.
async fn build_later(
    repository: &Repository,
    built: &Built,
    only: Option<RoomId>,
    dir: &Path,
    output: &Output,
) -> Result<Option<(RocksState, u64)>, Failure> {
    let (timeline, until) = (repository.timeline().await?, only.map_or(Until::Readable, Until::Purge));
    let (work_dir, state_dir) = (dir.join("base"), dir.join("state"));
    for base in timeline.bases.iter().rev() {
        if dir.exists() {
            std::fs::remove_dir_all(dir).map_err(Failure::local)?;
        }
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
            let why = format!("the log has a gap or damage after {time}, so later deletions are not repeated");
            output.warn(UNKNOWN, &why);
        }
        return Ok(Some((state, reached.written_ms)));
    }
    Ok(None)
}
