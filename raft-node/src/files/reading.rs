//! Reads each block of an uploaded file from any node that has that block intact. So a file survives even if every copy
//! is damaged, as long as the damage is in different blocks.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{self, BoxStream, FuturesUnordered};
use futures::{FutureExt, StreamExt};
use quorate_state_machine::chat::contents::Content;
use quorate_storage::files::BLOCK_BYTES;
use quorate_storage::state::StateStore;

use super::Files;
use crate::peers::files::{FileReply, FileRequest};

/// If a node has not answered within this time, the next node is asked in parallel.
const ASK_NEXT_AFTER: Duration = Duration::from_millis(500);

/// The error when no node returned a block.
#[derive(Debug, Clone, thiserror::Error)]
#[error("no reachable node has an intact copy of this file")]
pub(super) struct Missing {
    /// The nodes that reported that they lack the block. The other nodes may have it.
    pub(super) lacking: BTreeSet<u64>,
}

impl<S: StateStore> Files<S> {
    /// Streams a byte range of an uploaded file, with one block in memory at a time.
    pub(super) fn read(
        self: &Arc<Self>,
        content: Content,
        range: Range<u64>,
    ) -> BoxStream<'static, Result<Bytes, Missing>> {
        self.read_from(self.core.book.id, content, range, 1)
    }

    /// Streams a byte range of an uploaded file, with up to `at_once` blocks in flight. Node `first` is asked before
    /// the others.
    pub(super) fn read_from(
        self: &Arc<Self>,
        first: u64,
        content: Content,
        range: Range<u64>,
        at_once: usize,
    ) -> BoxStream<'static, Result<Bytes, Missing>> {
        if range.is_empty() {
            return stream::empty().boxed();
        }
        let Range { start, end } = range;
        let (files, source) = (self.clone(), Arc::new(AtomicU64::new(first)));
        let part = move |block: u64| {
            let (files, source) = (files.clone(), source.clone());
            async move {
                let bytes = files.block(content, block, &source).await?;
                let within = |at: u64| at.saturating_sub(block * BLOCK_BYTES).min(bytes.len() as u64) as usize;
                Ok(bytes.slice(within(start)..within(end)))
            }
            .boxed()
        };
        let blocks = start / BLOCK_BYTES..end.div_ceil(BLOCK_BYTES);
        stream::iter(blocks).map(part).buffered(at_once).boxed()
    }

    /// Fetches one block. Asks the node in `source` first, and sets `source` to the node that returned the block.
    async fn block(&self, content: Content, block: u64, source: &AtomicU64) -> Result<Bytes, Missing> {
        let first = source.load(Ordering::Relaxed);
        let book = &self.core.book;
        let others = book.voting_ids().into_iter().chain(book.replica_ids());
        let others = others.filter(|node| *node != first);
        let mut nodes = [first].into_iter().chain(others).collect::<Vec<_>>().into_iter();
        let mut asked = FuturesUnordered::new();
        let mut lacking = BTreeSet::new();
        loop {
            if let Some(node) = nodes.next() {
                asked.push(async move {
                    match node == self.core.book.id {
                        true => (node, self.read_here(content, block).await),
                        false => (node, self.ask(node, FileRequest::Read { content, block }).await),
                    }
                });
            }
            match tokio::time::timeout(ASK_NEXT_AFTER, asked.next()).await {
                Ok(Some((node, FileReply::Block(bytes)))) => {
                    source.store(node, Ordering::Relaxed);
                    return Ok(bytes.into());
                }
                Ok(Some((node, FileReply::Lacking))) => {
                    lacking.insert(node);
                }
                Ok(Some((node, reply))) => tracing::debug!(node, ?reply, "failed to get a file block from a node"),
                Ok(None) => return Err(Missing { lacking }),
                Err(_) => {}
            }
        }
    }

    pub(super) async fn read_here(&self, content: Content, block: u64) -> FileReply {
        match self.on_disk(move |dir| dir.read(content, block)).await {
            Ok(Some(bytes)) => FileReply::Block(bytes),
            Ok(None) => {
                self.completeness.request_rescan();
                FileReply::Lacking
            }
            Err(error) => FileReply::Failed(error.to_string()),
        }
    }
}
