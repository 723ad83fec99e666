//! Restores a backup into a temporary directory, to prove that a restore would work.

use std::path::Path;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use serde::Serialize;

use super::contents::{ExtractTo, FileCounts};
use super::source::{Kind, Source};
use super::{now_us, private_dir};
use crate::backup::repository::format_ms;
use crate::backup::requests::Damage;

/// A longer description of damage is cut.
const REASON_CHARS_MAX: usize = 500;

#[derive(Debug, Serialize)]
pub struct Verified {
    pub backup: String,
    pub taken_at: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pieces: Option<u64>,
    pub bytes: u64,
    encrypted: bool,
    #[serde(flatten)]
    pub contents: FileCounts,
    /// Set if the restore needed an earlier base, because the closest one is damaged.
    #[serde(skip)]
    pub damaged_base: Option<String>,
}

/// Takes the steps of a restore below `work_dir`. Uploaded files are only read, and only `with_files`.
///
/// The unpacked data is not encrypted. On a signal, the caller must drop the future, which removes that data.
pub async fn prove(source: &Source, work_dir: &Path, with_files: bool, output: &Output) -> Result<Verified, Failure> {
    let work = private_dir(work_dir)?;
    let (checkpoint, state) = (work.path().join("checkpoint"), work.path().join("state"));
    let built = source.build(&checkpoint, &state, output).await;
    let built = built.map_err(|failure| match failure {
        Failure::Local(_) => failure.with_hint("--work-dir names another directory to unpack it in".to_owned()),
        failure => failure,
    })?;
    let wanted = if with_files { built.contents()? } else { Vec::new() };
    let (base, at_ms, bytes) = (built.base, built.at_ms, built.bytes(source, &wanted));
    let (erased, _) = source.begin_cluster(&built, now_us()).await?;
    if let Some(missing) = erased.erasures_missing.filter(|_| base.is_some()) {
        return Err(Failure::damaged(format!(
            "the list of erased users at the place has lost {missing} of them"
        )));
    }
    drop((built, work));
    let (folder, closest) = match &source.kind {
        Kind::Single(folder) => (Some(folder), None),
        Kind::Scheduled(_, timeline, until) => (None, timeline.chains_to(*until).next().map(|chain| chain.base)),
    };
    let skipped = closest.filter(|_| closest != base);
    Ok(Verified {
        backup: source.name().to_owned(),
        taken_at: format_ms(at_ms),
        pieces: folder.map(|folder| folder.pieces()),
        bytes,
        encrypted: folder.is_none_or(|folder| folder.manifest.encryption.is_some()),
        contents: source.read_files(base, wanted, ExtractTo::Nowhere).await?,
        damaged_base: skipped.map(|base| format!("the base of {} is damaged", format_ms(base.taken_ms))),
    })
}

/// Marks damage in scheduled backups at their place, where their cluster finds it. Returns `None` for a single backup.
pub async fn mark_damage(source: &Source, reason: &str) -> Option<(Damage, Result<(), Failure>)> {
    let Kind::Scheduled(repository, ..) = &source.kind else {
        return None;
    };
    let damage = Damage {
        cluster_id: repository.identity.cluster_id.clone(),
        found_ms: now_us() / 1000,
        reason: reason.chars().take(REASON_CHARS_MAX).collect(),
    };
    let marked = repository.put_damage(damage.found_ms).await;
    Some((damage, marked))
}
