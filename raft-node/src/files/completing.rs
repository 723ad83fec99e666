//! Every node gets every content that its state names: those that it missed while it was away, and all of them if it is
//! new. Neither log nor snapshot carries them, so a change of the voters waits for them.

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
use super::{ANSWER_WITHIN, Files};
use crate::node::NodeCore;
use crate::peers::files::{FileReply, FileRequest};
use crate::peers::frame::{Purpose, Request};
use crate::quorum::{each_has_quorum, has_quorum};

/// How often the state is asked for new contents.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Far fewer than a node copies at most: uploads need the rest.
const COPIES_AT_ONCE: usize = 8;
/// After a look at all contents, the next one waits at least so long, and `REST_TIMES` as long as it took.
const REST_MIN: Duration = Duration::from_secs(2);
const REST_MAX: Duration = Duration::from_mins(5);
const REST_TIMES: u32 = 3;

#[derive(Default)]
pub(super) struct Completeness {
    /// All contents that the state named at this revision are here, or lost.
    through: watch::Sender<Revision>,
    /// Some content was not found.
    is_doubted: AtomicBool,
    wake: Notify,
}

impl Completeness {
    /// Has all contents looked at again.
    pub(super) fn doubt(&self) {
        self.is_doubted.store(true, Ordering::Relaxed);
    }

    pub(super) async fn reach(&self, revision: Revision) -> FileReply {
        self.wake.notify_one();
        let mut through = self.through.subscribe();
        match through.wait_for(|through| *through >= revision).await {
            Ok(_) => FileReply::Done,
            Err(_) => FileReply::NotYet,
        }
    }
}

/// A walk through the contents, from the oldest on. It goes on as new ones come.
#[derive(Default)]
struct Walk {
    after: Revision,
    missing: u32,
    /// Why the last of them could not be copied.
    reason: String,
    /// One of them is not lost: waiting may bring it.
    is_behind: bool,
    /// These may have what counts as lost. After a restore one node has the only copies.
    silent: BTreeSet<u64>,
}

impl<S: StateStore> Files<S> {
    pub(super) async fn keep_complete(self: Arc<Self>) {
        let completeness = &self.completeness;
        let (mut walk, mut rested) = (Walk::default(), Instant::now());
        loop {
            let began = Instant::now();
            let is_again = self.any_answers(&walk.silent).await
                || began >= rested && (completeness.is_doubted.swap(false, Ordering::Relaxed) || walk.missing > 0);
            if is_again {
                walk = Walk::default();
                completeness.through.send_replace(Revision(0));
            }
            let revision = self.core.applied.borrow().revision;
            if revision > *completeness.through.borrow() {
                match self.walk_on(&mut walk).await {
                    Ok(()) if walk.is_behind => {}
                    Ok(()) => {
                        completeness.through.send_replace(revision);
                    }
                    Err(error) => tracing::warn!(%error, "failed to look for missing files"),
                }
            }
            if i64::from(walk.missing) > self.missing.get() {
                tracing::warn!(files = walk.missing, reason = walk.reason, "files are missing here");
            }
            self.missing.set(walk.missing.into());
            if is_again {
                rested = Instant::now() + (began.elapsed() * REST_TIMES).clamp(REST_MIN, REST_MAX);
            }
            // The time is up, or the leader asks.
            let _ = timeout(LOOK_EVERY, completeness.wake.notified()).await;
        }
    }

    async fn walk_on(self: &Arc<Self>, walk: &mut Walk) -> io::Result<()> {
        loop {
            let page = self.named_after(walk.after).await?;
            let Some(&(last, _)) = page.last() else { return Ok(()) };
            let contents = page.into_iter().map(|(_, content)| content).collect::<Vec<_>>();
            let lacking: Vec<_> = self
                .on_disk(|dir| Ok(contents.into_iter().filter(|content| !dir.has(*content)).collect()))
                .await?;
            // The leader is the one node that is known to answer.
            let from = self.core.leader_hint().unwrap_or(self.core.book.id);
            let copies: Vec<_> = lacking
                .into_iter()
                .map(|content| self.copy(content, from).boxed())
                .collect();
            let mut copies = stream::iter(copies).buffer_unordered(COPIES_AT_ONCE);
            while let Some(copied) = copies.next().await {
                if let Err(error) = copied {
                    self.note(walk, &error);
                }
            }
            walk.after = last;
        }
    }

    /// A content that a majority lacks counts as lost. It is still asked for, but must not keep dead nodes from being
    /// replaced.
    fn note(&self, walk: &mut Walk, error: &CopyError) {
        walk.missing = walk.missing.saturating_add(1);
        walk.reason = error.to_string();
        match error {
            CopyError::Missing(Missing { lacking })
                if each_has_quorum(&self.voters(), |node| lacking.contains(&node)) =>
            {
                let members = self.core.book.members().into_keys();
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
                .call(node, Purpose::Files, Request::Status, LOOK_EVERY)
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
    /// Whether a majority of these nodes has all files.
    pub(crate) async fn have_all_files(&self, voters: &BTreeSet<u64>) -> bool {
        let Some(revision) = self.newest_file() else {
            return true;
        };
        let Some(files) = &self.own_files() else { return false };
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
        while let Ok(Some((node, reply))) = timeout(2 * ANSWER_WITHIN, asked.next()).await {
            complete.extend((reply == FileReply::Done).then_some(node));
            if has_quorum(voters, |node| complete.contains(&node)) {
                return true;
            }
        }
        false
    }
}
