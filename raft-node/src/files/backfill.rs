//! Fetches the uploaded file contents that the state references and this node lacks: those that it missed while it was
//! down, or all of them on a new node. Neither the log nor snapshots carry file contents, so a change of voters waits
//! until they are copied.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::stream::{self, FuturesUnordered};
use futures::{FutureExt, StreamExt};
use quorate_state_machine::Revision;
use quorate_storage::state::StateStore;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use super::copying::CopyError;
use super::reading::Missing;
use super::{Files, REPLY_TIMEOUT};
use crate::node::NodeCore;
use crate::peers::files::{FileReply, FileRequest};
use crate::peers::frame::{Purpose, Request};
use crate::raft::quorum::{each_has_quorum, has_quorum};

/// How often the state is checked for newly uploaded files.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The number of file contents that this task copies in parallel. It is far below the node's limit on running copies,
/// because replicating new uploads needs the rest.
const COPIES_AT_ONCE: usize = 8;
/// The minimum pause after a full scan of the uploaded files. The pause is `RESCAN_PAUSE_FACTOR` times as long as the
/// scan took, up to `RESCAN_PAUSE_MAX`.
const RESCAN_PAUSE_MIN: Duration = Duration::from_secs(2);
const RESCAN_PAUSE_MAX: Duration = Duration::from_mins(5);
const RESCAN_PAUSE_FACTOR: u32 = 3;

#[derive(Default)]
pub(super) struct Completeness {
    /// The revision up to which this node is complete: every file content that the state referenced at this revision is
    /// either stored here or counts as lost.
    through: watch::Sender<Revision>,
    /// Set when a read found that the content of an uploaded file is missing on this node.
    needs_rescan: AtomicBool,
    wake: Notify,
}

impl Completeness {
    /// Requests a new scan of all uploaded files, to fetch those that this node lacks.
    pub(super) fn request_rescan(&self) {
        self.needs_rescan.store(true, Ordering::Relaxed);
    }

    pub(super) async fn wait_until_complete(&self, revision: Revision) -> FileReply {
        self.wake.notify_one();
        let mut through = self.through.subscribe();
        match through.wait_for(|through| *through >= revision).await {
            Ok(_) => FileReply::Done,
            Err(_) => FileReply::NotYet,
        }
    }
}

/// The progress of a scan over the uploaded files that the state references, oldest first. The scan continues as new
/// files are added.
#[derive(Default)]
struct Scan {
    after: Revision,
    missing: u32,
    /// The error of the last copy that failed.
    reason: String,
    /// Whether a copy failed for a file content that does not count as lost, so that a later attempt may still fetch
    /// it.
    is_behind: bool,
    /// The nodes that may still have a file content that counts as lost, because they have not reported that they lack
    /// it. This matters after a restore, when one node has the only copies.
    silent: BTreeSet<u64>,
}

impl<S: StateStore> Files<S> {
    pub(super) async fn run_backfill(self: Arc<Self>) {
        let completeness = &self.completeness;
        let (mut walk, mut rested) = (Scan::default(), Instant::now());
        loop {
            let began = Instant::now();
            let is_again = self.any_answers(&walk.silent).await
                || began >= rested && (completeness.needs_rescan.swap(false, Ordering::Relaxed) || walk.missing > 0);
            if is_again {
                walk = Scan::default();
                completeness.through.send_replace(Revision(0));
            }
            let revision = self.core.applied.borrow().revision;
            if revision > *completeness.through.borrow() {
                match self.continue_scan(&mut walk).await {
                    Ok(()) if walk.is_behind => {}
                    Ok(()) => {
                        completeness.through.send_replace(revision);
                    }
                    Err(error) => tracing::warn!(%error, "failed to look for missing files"),
                }
            }
            if i64::from(walk.missing) > self.missing.get() {
                tracing::warn!(
                    files = walk.missing,
                    reason = walk.reason,
                    "uploaded files are missing here: this node could not copy them from the other nodes"
                );
            }
            self.missing.set(walk.missing.into());
            if is_again {
                rested =
                    Instant::now() + (began.elapsed() * RESCAN_PAUSE_FACTOR).clamp(RESCAN_PAUSE_MIN, RESCAN_PAUSE_MAX);
            }
            // Wait for the next check, or until the leader asks whether this node has all files.
            let _ = timeout(POLL_INTERVAL, completeness.wake.notified()).await;
        }
    }

    async fn continue_scan(self: &Arc<Self>, walk: &mut Scan) -> io::Result<()> {
        loop {
            let page = self.referenced_after(walk.after).await?;
            let Some(&(last, _)) = page.last() else { return Ok(()) };
            let contents = page.into_iter().map(|(_, content)| content).collect::<Vec<_>>();
            let lacking: Vec<_> = self
                .on_disk(|dir| Ok(contents.into_iter().filter(|content| !dir.has(*content)).collect()))
                .await?;
            let from = self.first_source().unwrap_or(self.core.book.id);
            let copies: Vec<_> = lacking
                .into_iter()
                .map(|content| self.copy(content, from).boxed())
                .collect();
            let mut copies = stream::iter(copies).buffer_unordered(COPIES_AT_ONCE);
            while let Some(copied) = copies.next().await {
                if let Err(error) = copied {
                    self.record_failure(walk, &error);
                }
            }
            walk.after = last;
        }
    }

    /// Returns the node to ask first for a content. That is the leader, which is known to be reachable. Read replicas
    /// spread over the voters instead, because there may be many of them.
    fn first_source(&self) -> Option<u64> {
        let (book, pool) = (&self.core.book, &self.core.pool);
        let mut voters = book.voting_ids();
        voters.retain(|id| book.is_replica(book.id) && pool.is_connected(*id, Purpose::Control));
        let turn = book.id.checked_rem(voters.len() as u64);
        turn.map(|turn| voters[turn as usize]).or(self.core.leader_hint())
    }

    /// Records a failed copy. A file content that a majority of the voters lacks counts as lost. Later scans still try
    /// to fetch it, but it does not make this node incomplete, because that would prevent dead nodes from being
    /// replaced.
    fn record_failure(&self, walk: &mut Scan, error: &CopyError) {
        walk.missing = walk.missing.saturating_add(1);
        walk.reason = error.to_string();
        match error {
            CopyError::Missing(Missing { lacking })
                if each_has_quorum(&self.voters(), |node| lacking.contains(&node)) =>
            {
                let members = self.core.book.voting_ids().into_iter();
                walk.silent.extend(members.filter(|node| !lacking.contains(node)));
            }
            _ => walk.is_behind = true,
        }
    }

    async fn any_answers(&self, nodes: &BTreeSet<u64>) -> bool {
        for &node in nodes {
            if self
                .core
                .pool
                .call(node, Purpose::Files, Request::Status, POLL_INTERVAL)
                .await
                .is_ok()
            {
                return true;
            }
        }
        false
    }
}

impl<S: StateStore> NodeCore<S> {
    /// Returns whether a majority of `voters` has all files.
    pub(crate) async fn have_all_files(&self, voters: &BTreeSet<u64>) -> bool {
        let Some(revision) = self.newest_file() else {
            return true;
        };
        let Some(files) = &self.file_storage() else {
            return false;
        };
        let request = FileRequest::HasAll { revision };
        let mut asked = FuturesUnordered::new();
        for &node in voters {
            asked.push(async move {
                match node == self.book.id {
                    true => (node, files.answer(request).await),
                    false => (node, files.ask(node, request).await),
                }
            });
        }
        let mut complete = BTreeSet::new();
        while let Ok(Some((node, reply))) = timeout(2 * REPLY_TIMEOUT, asked.next()).await {
            complete.extend((reply == FileReply::Done).then_some(node));
            if has_quorum(voters, |node| complete.contains(&node)) {
                return true;
            }
        }
        false
    }
}
