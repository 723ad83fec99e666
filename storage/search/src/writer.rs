//! Writes changes to the index and merges its segments. tantivy's writer and its threads exist only while there is
//! work.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use tantivy::index::{SegmentComponent, SegmentId, SegmentMeta};
use tantivy::indexer::{IndexWriterOptions, LogMergePolicy, MergePolicy, NoMergePolicy};
use tantivy::{FutureResult, IndexWriter};

use crate::deletions::{DeleteQuery, RoomDeletions};
use crate::index::{Batch, Index};
use crate::segment::NewSegment;

/// The memory use at which a segment is written to disk. A full step of messages with 256 bytes fits.
const SEGMENT_MEMORY_BYTES: usize = 96 << 20;
const WRITER_IDLE_TIMEOUT: Duration = Duration::from_secs(2);
/// Segments with so many messages are not merged with others, so the largest segments have about twice as many. The
/// limit exists because a redaction rewrites its whole segment, and because a search may overrun its deadline by the
/// time that one segment takes.
const MERGED_MESSAGES_MAX: usize = 750_000;
/// A step counts as full if it has more messages than this, as it does above 3,000 sends a second. Merging such segments
/// costs about as much as writing them, so that waits until the index has more than `SEGMENTS_WANTED`. Each segment
/// needs open files, and time in each search.
const FULL_STEP_MESSAGES: usize = 30_000;
const SEGMENTS_WANTED: usize = 64;
const SEGMENTS_PER_MERGE: usize = 8;
/// The size limit of a small merge. One small and one large merge may run at once, so that small segments do not pile
/// up behind a long merge.
const SMALL_MERGE_MESSAGES: u64 = 20_000;

pub(crate) struct Writer {
    pub(crate) index: Arc<Index>,
    open: Option<IndexWriter>,
    used: Instant,
    /// The uncommitted changes: messages in memory, messages in files, and deletions.
    building: NewSegment,
    written: Vec<SegmentMeta>,
    gone: Vec<RoomDeletions>,
    /// The segments as of the last commit or merge.
    segments: Vec<SegmentMeta>,
    pub(crate) disk_bytes: u64,
    merges: Vec<Merge>,
    /// Segments that must be rewritten to remove the words of deleted messages.
    unscrubbed: Vec<SegmentId>,
    /// When segments were last rewritten to remove the words of deleted messages. `None` at startup, so that restarts
    /// do not postpone that work.
    scrubbed: Option<Instant>,
    /// Set to remove the words of all deleted messages now. `maintain` clears it when that is done.
    pub(crate) erasure: Option<Erasure>,
}

/// The stages of an erasure. Merges start only during `Rewriting`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Erasure {
    /// The running merges must end first, because they may copy messages that were deleted after they began.
    AwaitingMerges,
    Rewriting,
    /// The old files can be deleted as soon as no merge is running.
    RemovingFiles,
}

struct Merge {
    segments: Vec<SegmentId>,
    is_small: bool,
    done: FutureResult<Option<SegmentMeta>>,
}

impl Writer {
    pub(crate) fn new(index: Arc<Index>) -> tantivy::Result<Self> {
        Ok(Self {
            open: None,
            used: Instant::now(),
            building: NewSegment::default(),
            written: Vec::new(),
            gone: Vec::new(),
            segments: index.inner.searchable_segment_metas()?,
            disk_bytes: index.folder.bytes(),
            merges: Vec::new(),
            unscrubbed: Vec::new(),
            scrubbed: None,
            erasure: None,
            index,
        })
    }

    pub(crate) fn messages(&self) -> u64 {
        self.segments.iter().map(|segment| u64::from(segment.num_docs())).sum()
    }

    pub(crate) fn has_changes(&self) -> bool {
        !(self.building.is_empty() && self.written.is_empty() && self.gone.is_empty())
    }

    /// Deletes the messages in `gone`. Messages that the next commit adds are not affected.
    pub(crate) fn remove(&mut self, gone: Vec<RoomDeletions>) {
        self.gone.extend(gone);
    }

    pub(crate) fn add(&mut self, batch: Batch) -> tantivy::Result<()> {
        let throttle = self.index.folder.throttle();
        for message in batch.messages {
            throttle.pause();
            self.building.add(message);
            if self.building.memory_bytes() >= SEGMENT_MEMORY_BYTES {
                self.write_segment()?;
            }
        }
        Ok(())
    }

    fn write_segment(&mut self) -> tantivy::Result<()> {
        if !self.building.is_empty() {
            self.written
                .push(std::mem::take(&mut self.building).write(&self.index)?);
        }
        Ok(())
    }

    /// Commits the changes together with `mark`, the progress of the index.
    pub(crate) fn commit(&mut self, mark: &str) -> tantivy::Result<()> {
        self.write_segment()?;
        let query = DeleteQuery {
            rooms: std::mem::take(&mut self.gone),
            spared: self.written.iter().map(SegmentMeta::id).collect(),
            throttle: self.index.folder.throttle(),
        };
        if !query.rooms.is_empty() {
            self.open()?.delete_query(Box::new(query))?;
        }
        for segment in std::mem::take(&mut self.written) {
            self.open()?.add_segment(segment)?;
        }
        let mut commit = self.open()?.prepare_commit()?;
        commit.set_payload(mark);
        commit.commit()?;
        self.reload_segments()
    }

    /// Collects finished merges, starts new ones, and closes the writer if it is idle. Call this between commits.
    pub(crate) fn maintain(
        &mut self,
        scrub_every: Duration,
        has_room_for: impl Fn(u64) -> bool,
    ) -> tantivy::Result<()> {
        for mut merge in std::mem::take(&mut self.merges) {
            match Pin::new(&mut merge.done).poll(&mut Context::from_waker(Waker::noop())) {
                Poll::Pending => self.merges.push(merge),
                Poll::Ready(merged) => {
                    self.reload_segments()?;
                    // tantivy drops a segment whose last message is deleted, even during a merge. That merge then
                    // fails, which is harmless.
                    let is_there = |id: &SegmentId| self.segments.iter().any(|segment| segment.id() == *id);
                    if merge.segments.iter().all(is_there) {
                        merged?;
                    }
                }
            }
        }
        if self.erasure == Some(Erasure::AwaitingMerges) && self.merges.is_empty() {
            (self.erasure, self.scrubbed) = (Some(Erasure::Rewriting), None);
        }
        if self.scrubbed.is_none_or(|at| at.elapsed() >= scrub_every) {
            let stained = self.segments.iter().filter(|segment| segment.has_deletes());
            self.unscrubbed = stained.map(SegmentMeta::id).collect();
            self.scrubbed = Some(Instant::now());
        }
        let is_scrubbed = |segment: &SegmentMeta| !self.unscrubbed.contains(&segment.id());
        if self.erasure == Some(Erasure::Rewriting) && self.segments.iter().all(is_scrubbed) {
            self.erasure = Some(Erasure::RemovingFiles);
        }
        if self.erasure == Some(Erasure::RemovingFiles) && self.merges.is_empty() {
            (self.erasure, self.open) = (None, None);
            self.remove_unused()?;
        }
        if self.erasure.is_some_and(|stage| stage != Erasure::Rewriting) {
            return Ok(());
        }
        let stored: u64 = self.segments.iter().map(|segment| u64::from(segment.max_doc())).sum();
        for of in self.merge_candidates() {
            let parts = self.segments.iter().filter(|segment| of.contains(&segment.id()));
            let messages: u64 = parts.map(|segment| u64::from(segment.num_docs())).sum();
            let is_small = messages <= SMALL_MERGE_MESSAGES;
            let is_free = self.merges.iter().all(|merge| merge.is_small != is_small);
            if is_free
                && !of.iter().any(|id| self.is_merging(*id))
                && has_room_for(self.disk_bytes.div_ceil(stored.max(1)) * messages)
            {
                let done = self.open()?.merge(&of);
                self.merges.push(Merge {
                    segments: of,
                    is_small,
                    done,
                });
            }
        }
        if self.merges.is_empty() && self.used.elapsed() >= WRITER_IDLE_TIMEOUT && self.open.take().is_some() {
            self.remove_unused()?;
        }
        Ok(())
    }

    fn remove_unused(&mut self) -> tantivy::Result<()> {
        self.index.remove_unused()?;
        self.disk_bytes = self.index.folder.bytes();
        Ok(())
    }

    fn merge_candidates(&self) -> Vec<Vec<SegmentId>> {
        let mut idle = self.segments.clone();
        idle.retain(|segment| !self.is_merging(segment.id()));
        let mut policy = LogMergePolicy::default();
        policy.set_max_docs_before_merge(FULL_STEP_MESSAGES);
        policy.set_min_num_segments(SEGMENTS_PER_MERGE);
        // Keep the smallest merge level small. A search triggers a commit of only a few messages, and merging that tiny
        // segment must not rewrite thousands of messages each time.
        policy.set_min_layer_size(100);
        policy.set_level_log_size(2.0);
        let alike = policy.compute_merge_candidates(&idle).into_iter().map(|merge| merge.0);
        let stained = idle
            .iter()
            .map(SegmentMeta::id)
            .filter(|id| self.unscrubbed.contains(id));
        alike
            .chain(stained.map(|id| vec![id]))
            .chain(self.oldest_full_steps(&idle))
            .collect()
    }

    /// Recent messages are redacted most often, so their segments stay small for longest.
    fn oldest_full_steps(&self, idle: &[SegmentMeta]) -> Option<Vec<SegmentId>> {
        if self.segments.len() <= SEGMENTS_WANTED {
            return None;
        }
        let sizes = FULL_STEP_MESSAGES + 1..MERGED_MESSAGES_MAX;
        let mut full = Vec::from_iter(
            idle.iter()
                .filter(|segment| sizes.contains(&(segment.num_docs() as usize))),
        );
        let folder = &self.index.folder;
        full.sort_by_cached_key(|segment| folder.written_at(&segment.relative_path(SegmentComponent::Terms)));
        let mut messages = 0_usize;
        let last = full.iter().position(|segment| {
            messages += segment.num_docs() as usize;
            messages >= MERGED_MESSAGES_MAX
        })?;
        Some(full[..=last].iter().map(|segment| segment.id()).collect())
    }

    pub(crate) fn has_merges(&self) -> bool {
        !self.merges.is_empty()
    }

    fn is_merging(&self, id: SegmentId) -> bool {
        self.merges.iter().any(|merge| merge.segments.contains(&id))
    }

    fn reload_segments(&mut self) -> tantivy::Result<()> {
        self.index.drop_searcher();
        self.segments = self.index.inner.searchable_segment_metas()?;
        self.disk_bytes = self.index.folder.bytes();
        Ok(())
    }

    fn open(&mut self) -> tantivy::Result<&mut IndexWriter> {
        self.used = Instant::now();
        let writer = match self.open.take() {
            Some(writer) => writer,
            None => {
                let options = IndexWriterOptions::builder().num_merge_threads(2);
                let writer: IndexWriter = self.index.inner.writer_with_options(options.build())?;
                writer.set_merge_policy(Box::new(NoMergePolicy));
                // tantivy gives the first operation the same opstamp (operation number) as the last commit, so a merge
                // would treat that operation as committed. Use up that opstamp with an empty operation.
                writer.run([])?;
                writer
            }
        };
        Ok(self.open.insert(writer))
    }
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::{RoomId, Seq};
    use tantivy::Term;

    use super::*;
    use crate::Options;
    use crate::directory::IndexDirectory;
    use crate::index::{Content, Message, WORDS};

    #[test]
    fn full_steps_are_merged_only_when_the_index_has_many_segments() {
        let dir = tempfile::tempdir().unwrap();
        let index = Arc::new(Index::open(IndexDirectory::open(dir.path(), Arc::default()).unwrap()).unwrap());
        let messages = Options::new(dir.path().to_owned(), String::new()).behind_changes_max as u32;
        let full_step = || index.inner.new_segment_meta(SegmentId::generate_random(), messages);
        let mut writer = Writer::new(index.clone()).unwrap();
        writer.segments.resize_with(SEGMENTS_WANTED, full_step);
        assert!(writer.merge_candidates().is_empty());
        writer.segments.push(full_step());
        assert_eq!(writer.merge_candidates().concat().len(), SEGMENTS_PER_MERGE);
    }

    #[test]
    fn fifty_million_messages_of_a_busy_node_need_few_segments_and_one_merge_each() {
        let dir = tempfile::tempdir().unwrap();
        let index = Arc::new(Index::open(IndexDirectory::open(dir.path(), Arc::default()).unwrap()).unwrap());
        let segment = |messages: u32| index.inner.new_segment_meta(SegmentId::generate_random(), messages);
        for step in [32_000_u32, 60_000, 100_000] {
            let mut writer = Writer::new(index.clone()).unwrap();
            let mut rewritten = 0;
            for _ in 0..50_000_000 / step {
                writer.segments.push(segment(step));
                while let Some(merged) = writer.merge_candidates().pop() {
                    let before = writer.messages();
                    writer.segments.retain(|segment| !merged.contains(&segment.id()));
                    let messages = before - writer.messages();
                    writer.segments.push(segment(messages as u32));
                    rewritten += messages;
                }
            }
            assert!(rewritten <= writer.messages(), "{step}: {rewritten}");
            assert!(writer.segments.len() <= 80, "{step}: {}", writer.segments.len());
        }
    }

    #[test]
    fn edits_during_merges_keep_each_message_once_and_an_erasure_removes_the_old_words() {
        let dir = tempfile::tempdir().unwrap();
        let index = Arc::new(Index::open(IndexDirectory::open(dir.path(), Arc::default()).unwrap()).unwrap());
        let mut writer = Writer::new(index.clone()).unwrap();
        let message = |seq: u64, text: &str| Message {
            numbers: [1, seq, 1, seq],
            content: Content::Full {
                text: text.to_owned(),
                file_names: String::new(),
                tags: Box::default(),
            },
        };
        for seq in 2..=20_u64 {
            writer.remove(vec![RoomDeletions {
                room: RoomId(1),
                below: Seq(1),
                seqs: [Seq(seq - 1)].into(),
            }]);
            let messages = vec![message(seq - 1, "edited"), message(seq, "draft")];
            writer.add(Batch { messages }).unwrap();
            writer.commit("").unwrap();
            assert_eq!(writer.messages(), seq);
            writer.maintain(Duration::MAX, |_| true).unwrap();
        }
        writer.erasure = Some(Erasure::AwaitingMerges);
        let deadline = Instant::now() + Duration::from_secs(60);
        while writer.erasure.is_some() {
            assert!(Instant::now() < deadline);
            writer.maintain(Duration::MAX, |_| true).unwrap();
            std::thread::sleep(Duration::from_millis(1));
        }
        // This also counts deleted messages whose words are still in the files.
        let searcher = index.searcher().unwrap();
        let stored = |word: &str| searcher.doc_freq(&Term::from_field_text(WORDS, word)).unwrap();
        assert_eq!((stored("edited"), stored("draft")), (19, 1));
    }
}
