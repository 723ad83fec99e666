//! A single query that matches all messages that one batch of changes deletes from the search index. Deleting thousands
//! of messages of a room costs no more than deleting one.

use std::collections::BTreeSet;
use std::sync::Arc;

use quorate_state_machine::{RoomId, Seq};
use tantivy::index::SegmentId;
use tantivy::query::{BitSetDocSet, ConstScorer, EmptyScorer, EnableScoring, Explanation, Query, Scorer, Weight};
use tantivy::schema::IndexRecordOption;
use tantivy::{BitSet, DocId, DocSet, Score, SegmentReader, TERMINATED, Term};

use crate::index::{COLUMNS, ROOM};
use crate::throttle::Throttle;

#[derive(Debug, Clone)]
pub(crate) struct DeleteQuery {
    pub(crate) rooms: Vec<RoomDeletions>,
    /// The new segments of the same commit. They have the new texts of edited messages.
    pub(crate) spared: Vec<SegmentId>,
    pub(crate) throttle: Arc<Throttle>,
}

#[derive(Debug, Clone)]
pub(crate) struct RoomDeletions {
    pub(crate) room: RoomId,
    pub(crate) below: Seq,
    pub(crate) seqs: BTreeSet<Seq>,
}

impl Query for DeleteQuery {
    fn weight(&self, _: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }
}

impl Weight for DeleteQuery {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        if self.spared.contains(&segment.segment_id()) {
            return Ok(Box::new(EmptyScorer));
        }
        let [_, seqs, ..] = COLUMNS;
        let (rooms, seqs) = (segment.inverted_index(ROOM)?, segment.fast_fields().u64(seqs)?);
        let mut found = BitSet::with_max_value(segment.max_doc());
        let (lowest, highest) = (Seq(seqs.min_value()), Seq(seqs.max_value()));
        for gone in &self.rooms {
            self.throttle.pause();
            if gone.below <= lowest && gone.seqs.range(lowest..=highest).next().is_none() {
                continue;
            }
            let room = Term::from_field_u64(ROOM, gone.room.0);
            let Some(mut messages) = rooms.read_postings(&room, IndexRecordOption::Basic)? else {
                continue;
            };
            while messages.doc() != TERMINATED {
                let seq = seqs.first(messages.doc()).map(Seq);
                if seq.is_some_and(|seq| seq < gone.below || gone.seqs.contains(&seq)) {
                    found.insert(messages.doc());
                }
                messages.advance();
            }
        }
        Ok(Box::new(ConstScorer::new(BitSetDocSet::from(found), boost)))
    }

    fn explain(&self, _: &SegmentReader, _: DocId) -> tantivy::Result<Explanation> {
        Ok(Explanation::new("gone", 1.0))
    }
}
