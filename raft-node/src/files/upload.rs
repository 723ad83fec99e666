//! An upload goes to this node's disk, and the other nodes fetch it from there. So a slow client holds nothing on other
//! nodes, and a slow node holds no client up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{StreamExt, TryStreamExt};
use quorate_api::file_store::{Pieces, PutError};
use quorate_api::replica::ReplicaError;
use quorate_state_machine::contents::Content;
use quorate_storage::files::BLOCK_BYTES;
use quorate_storage::state::StateStore;
use tokio::time::{Instant, sleep, timeout};

use super::Files;
use super::copying::CopyError;
use crate::peers::files::{FileReply, FileRequest};
use crate::quorum::each_has_quorum;

/// The others have so long for their copies, and a second more for each MiB.
const SPREAD_MIN: Duration = Duration::from_secs(30);
pub(super) const SPREAD_MAX: Duration = Duration::from_mins(30);
/// A node that fails is asked again for so long: one broken connection should not cost a long upload.
const FAILING_MAX: Duration = Duration::from_secs(2);
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(50);

impl From<CopyError> for PutError {
    fn from(error: CopyError) -> Self {
        Self::Replica(match error {
            CopyError::DiskFull => ReplicaError::DiskFull,
            error => ReplicaError::NotReady(error.to_string()),
        })
    }
}

impl<S: StateStore> Files<S> {
    pub(super) async fn upload(self: &Arc<Self>, mut pieces: Pieces<'_>) -> Result<Content, PutError> {
        let mut writer = self.on_disk(|dir| dir.begin()).await.map_err(CopyError::from)?;
        // One buffer goes to the disk's thread and back. The connection's small pieces, freed there, would pile up in the
        // allocator: tens of MB for a GiB.
        let mut buffer = Vec::new();
        while let Some(piece) = pieces.try_next().await.map_err(PutError::Source)? {
            buffer.extend_from_slice(&piece);
            drop(piece);
            if buffer.len() as u64 >= BLOCK_BYTES {
                (writer, buffer) = self.write(writer, buffer).await?;
                buffer.clear();
            }
        }
        (writer, _) = self.write(writer, buffer).await?;
        // A node that was cut off must not count a majority among voters that have since been replaced.
        self.core.catch_up().await?;
        let content = self.finish(writer).await?;
        let within = SPREAD_MAX.min(SPREAD_MIN + Duration::from_secs(content.bytes >> 20));
        let late = |_| ReplicaError::NotReady(format!("no majority has copied the file within {within:?}"));
        timeout(within, self.spread(content)).await.map_err(late)??;
        Ok(content)
    }

    /// Returns when a majority has the content. The others go on by themselves.
    async fn spread(&self, content: Content) -> Result<(), ReplicaError> {
        let own = self.core.book.id;
        let mut asked = FuturesUnordered::new();
        for node in self.core.book.members().into_keys() {
            if node != own {
                asked.push(async move { (node, self.have_held(node, content).await) });
            }
        }
        let (mut holders, mut failures) = (BTreeSet::from([own]), BTreeMap::new());
        while !each_has_quorum(&self.voters(), |node| holders.contains(&node)) {
            match asked.next().await {
                Some((node, FileReply::Done)) => {
                    holders.insert(node);
                }
                Some((node, failure)) => {
                    failures.insert(node, failure);
                }
                None => {
                    tracing::warn!(?failures, "no majority has stored a file");
                    return Err(match failures.values().any(|failure| *failure == FileReply::DiskFull) {
                        true => ReplicaError::DiskFull,
                        false => ReplicaError::NotReady("no majority of the nodes has stored the file".to_owned()),
                    });
                }
            }
        }
        Ok(())
    }

    async fn have_held(&self, node: u64, content: Content) -> FileReply {
        let from = self.core.book.id;
        let mut first_failure = None;
        loop {
            let asked = Instant::now();
            match self.ask(node, FileRequest::Hold { content, from }).await {
                FileReply::NotYet => {}
                FileReply::Failed(_) if first_failure.get_or_insert(asked).elapsed() < FAILING_MAX => {}
                ended => return ended,
            }
            sleep(ASK_AGAIN_AFTER.saturating_sub(asked.elapsed())).await;
        }
    }
}
