//! Each block of a content comes from any node that has it sound. So a content survives even if every copy is damaged,
//! as long as it is in different blocks.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{self, BoxStream, FuturesUnordered};
use futures::{FutureExt, StreamExt};
use quorate_state_machine::contents::Content;
use quorate_storage::files::BLOCK_BYTES;
use quorate_storage::state::StateStore;

use super::Files;
use crate::peers::files::{FileReply, FileRequest};

/// If a node has not answered by then, the next one is asked beside it.
const ASK_NEXT_AFTER: Duration = Duration::from_millis(500);

/// No node gave a block.
#[derive(Debug, Clone, thiserror::Error)]
#[error("no node that answers has this file whole")]
pub(super) struct Missing {
    /// These said that they lack it. The others may have it.
    pub(super) lacking: BTreeSet<u64>,
}

impl<S: StateStore> Files<S> {
    /// A part of a content, one block in memory at a time.
    pub(super) fn read(
        self: &Arc<Self>,
        content: Content,
        range: Range<u64>,
    ) -> BoxStream<'static, Result<Bytes, Missing>> {
        self.read_from(self.core.book.id, content, range, 1)
    }

    /// The same with `first` as the node that is asked first, and so many blocks on their way.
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

    /// `source` is asked first, and becomes the node that gave the block.
    async fn block(&self, content: Content, block: u64, source: &AtomicU64) -> Result<Bytes, Missing> {
        let first = source.load(Ordering::Relaxed);
        let others = self.core.book.members().into_keys().filter(|node| *node != first);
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
                Ok(Some((node, reply))) => tracing::debug!(node, ?reply, "a node gave no block of a file"),
                Ok(None) => return Err(Missing { lacking }),
                Err(_) => {}
            }
        }
    }

    pub(super) async fn read_here(&self, content: Content, block: u64) -> FileReply {
        match self.on_disk(move |dir| dir.read(content, block)).await {
            Ok(Some(bytes)) => FileReply::Block(bytes),
            Ok(None) => {
                self.completeness.doubt();
                FileReply::Lacking
            }
            Err(error) => FileReply::Failed(error.to_string()),
        }
    }
}
