//! Reports damage at the place until a new base has passed a proof. The marks there keep this across restarts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use futures::{StreamExt, TryStreamExt, stream};
use quorate_cli::terminal::exit::Failure;
use quorate_state_machine::chat::contents::Content;

use super::worker::Worker;
use crate::backup::repository::{REQUESTS_AT_ONCE, format_ms, is_damage};
use crate::peers::backups::Step;

/// The number of findings that a worker knows of at once. It reads further marks when these are mended.
const FINDINGS_MAX: usize = 64;

/// Each finding is named by its time.
#[derive(Default)]
pub(super) struct Findings {
    /// The findings that are not mended, each with its cause if this node knows it.
    open: BTreeMap<u64, Option<String>>,
    /// The findings that were mended last. A listing that was under way may still name them.
    mended: BTreeSet<u64>,
}

impl Worker<'_> {
    pub(super) fn open_findings(&self) -> BTreeSet<u64> {
        self.findings().open.keys().copied().collect()
    }

    /// Takes note of the marks at the place.
    pub(super) async fn read_findings(&self) -> Result<(), Failure> {
        for found_ms in self.repository.damage().await? {
            self.note(found_ms, None);
        }
        Ok(())
    }

    /// Takes note of damage, and marks it at the place.
    pub(super) async fn add_finding(&self, found_ms: u64, reason: String) {
        if self.note(found_ms, Some(reason))
            && let Err(failure) = self.repository.put_damage(found_ms).await
        {
            tracing::warn!(reason = failure.text(), "failed to mark damage in the backups");
        }
    }

    /// Returns `false` if the finding is mended already, or if there are too many.
    fn note(&self, found_ms: u64, reason: Option<String>) -> bool {
        let mut findings = self.findings();
        if findings.mended.contains(&found_ms) || findings.open.len() >= FINDINGS_MAX {
            return false;
        }
        if !findings.open.contains_key(&found_ms) {
            self.may_lack_erased.store(true, Ordering::Relaxed);
        }
        let known = findings.open.entry(found_ms).or_default();
        *known = reason.or(known.take());
        drop(findings);
        self.report(Step::Proof, self.check_findings());
        true
    }

    /// Ends the findings for which a new base has passed its proof. Fails if others are open.
    pub(super) async fn mend(&self, mended: &BTreeSet<u64>) -> Result<(), Failure> {
        for found_ms in mended {
            self.repository.remove_damage(*found_ms).await?;
        }
        if !mended.is_empty() {
            let mut findings = self.findings();
            findings.open.retain(|found_ms, _| !mended.contains(found_ms));
            findings.mended.clone_from(mended);
        }
        self.check_findings()
    }

    fn check_findings(&self) -> Result<(), Failure> {
        let findings = self.findings();
        let Some((found_ms, reason)) = findings.open.first_key_value() else {
            return Ok(());
        };
        let reason = reason.as_ref().map_or(String::new(), |reason| format!(": {reason}"));
        Err(Failure::damaged(format!(
            "no new base has passed a proof since damage was found at {}{reason}",
            format_ms(*found_ms)
        )))
    }

    /// Reads stored contents, so that the next base stores the damaged ones again.
    pub(super) async fn find_damaged(&self, contents: Vec<Content>) -> Result<(), Failure> {
        let read = |content| async move {
            match self.repository.read_content(content, |_| Ok(())).await {
                Err(failure) if is_damage(&failure) => {
                    tracing::warn!(reason = failure.text(), "storing a content of the backups again");
                    self.damaged().insert(self.repository.name_of(content));
                    Ok(())
                }
                read => read,
            }
        };
        let reads = stream::iter(contents).map(read).buffer_unordered(REQUESTS_AT_ONCE);
        reads.try_collect().await
    }
}
