//! Gives each sender a share of an indexing step, so that one sender's texts do not hold up those of the others.
//!
//! A message beyond the share is deferred: the index gets a placeholder with its numeric fields and without its words.
//! A later step replaces the placeholder, as it does an edited message. Placeholders are committed and deleted like
//! other documents, so no separate queue is needed.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use quorate_state_machine::chat::search::{MessageId, Text};
use quorate_state_machine::{RoomId, Seq, UserId};
use tantivy::postings::Postings;
use tantivy::schema::IndexRecordOption;
use tantivy::{DocSet, Searcher, TERMINATED, Term};

use crate::index::{COLUMNS, WORDS};

/// Before this cluster version, a node may go back to a build that would never replace placeholders.
pub(crate) const VERSION: u32 = 6;
/// A sender's first share of one step, while a search waits or messages are deferred. Its bounds follow.
pub(crate) const FIRST_SHARE_BYTES: usize = 1 << 20;
const SHARE_BYTES_MIN: usize = 128 << 10;
const SHARE_BYTES_MAX: usize = 8 << 20;
/// A sender's share at other times. A full step of ordinary messages fits.
pub(crate) const IDLE_SHARE_BYTES: usize = 64 << 20;
/// The share grows while steps are faster than this, because few large steps cost less than many small ones.
const STEP_TIME: Duration = Duration::from_millis(300);
/// Searches wait for deferred messages only this long in each period. That covers short bursts.
const BURST_TIME: Duration = Duration::from_secs(1);
const BURST_PERIOD: Duration = Duration::from_secs(30);
/// The only word of a placeholder. No text has this word. Its position is the size of the message.
pub(crate) const MARKER: &str = "\0";

/// Returns the share for the step after one that took this long. On a busy node, even the first share can take longer
/// than a search waits. Only searches make it smaller than that, because small steps catch up slowly.
pub(crate) fn next_share(share: usize, took: Duration, has_search_waited: bool) -> usize {
    let next = match (took < STEP_TIME, has_search_waited) {
        (true, _) => share * 2,
        (false, true) => (share as f64 * STEP_TIME.div_duration_f64(took)) as usize,
        (false, false) => FIRST_SHARE_BYTES.clamp(share / 2, share * 2),
    };
    next.clamp(SHARE_BYTES_MIN, SHARE_BYTES_MAX)
}

/// The time that steps with deferred messages have taken in the current period.
#[derive(Default)]
pub(crate) struct Bursts {
    period_end: Option<Instant>,
    spent: Duration,
}

impl Bursts {
    pub(crate) fn count_step(&mut self, began: Instant, took: Duration) {
        if self.period_end.is_none_or(|end| end <= began) {
            (self.period_end, self.spent) = (Some(began + BURST_PERIOD), Duration::ZERO);
        }
        self.spent += took;
    }

    pub(crate) fn has_time_left(&self) -> bool {
        self.spent < BURST_TIME
    }
}

/// The bytes that each sender has in one step.
#[derive(Default)]
pub(crate) struct Usage(HashMap<UserId, usize>);

impl Usage {
    /// Counts a message, unless its sender has used up the share. Returns whether it was counted.
    pub(crate) fn admit(&mut self, sender: UserId, share: usize, bytes: impl FnOnce() -> usize) -> bool {
        let used = self.0.entry(sender).or_default();
        let is_admitted = *used < share;
        if is_admitted {
            *used += bytes();
        }
        is_admitted
    }
}

/// Returns the bytes that a message counts for. Its numeric fields count too, so no message is free.
pub(crate) fn size(message: &Text<'_>) -> usize {
    let content = message.text.map_or(0, str::len) + message.attributes.map_or(0, str::len);
    content + message.file_names.len() + COLUMNS.len() * size_of::<u64>()
}

pub(crate) fn marker() -> Term {
    Term::from_field_text(WORDS, MARKER)
}

/// Returns one share of each sender's deferred messages, at most `count_max` in all, and whether others are left.
pub(crate) fn select(searcher: &Searcher, share: usize, count_max: u64) -> tantivy::Result<(Vec<MessageId>, bool)> {
    let (mut selected, mut has_more) = (Vec::new(), false);
    let (mut usage, mut positions) = (Usage::default(), Vec::new());
    for segment in searcher.segment_readers() {
        let words = segment.inverted_index(WORDS)?;
        let Some(mut deferred) = words.read_postings(&marker(), IndexRecordOption::WithFreqsAndPositions)? else {
            continue;
        };
        let [rooms, seqs, senders, _] = COLUMNS.map(|name| segment.fast_fields().column_first_or_default::<u64>(name));
        let (rooms, seqs, senders) = (rooms?, seqs?, senders?);
        while deferred.doc() != TERMINATED {
            let doc = deferred.doc();
            let bytes = || {
                deferred.positions(&mut positions);
                positions[0] as usize
            };
            if !segment.is_deleted(doc) {
                if (selected.len() as u64) < count_max && usage.admit(UserId(senders.get_val(doc)), share, bytes) {
                    selected.push((RoomId(rooms.get_val(doc)), Seq(seqs.get_val(doc))));
                } else {
                    has_more = true;
                }
            }
            deferred.advance();
        }
    }
    Ok((selected, has_more))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_steps_get_small_only_while_searches_wait() {
        let next = |share, has_search_waited| next_share(share, STEP_TIME * 10, has_search_waited);
        assert_eq!(next(FIRST_SHARE_BYTES, true), SHARE_BYTES_MIN);
        assert_eq!(next(FIRST_SHARE_BYTES, false), FIRST_SHARE_BYTES);
        assert_eq!(next(SHARE_BYTES_MIN, false), 2 * SHARE_BYTES_MIN);
    }

    #[test]
    fn repeated_bursts_share_the_time_of_one_period() {
        let (mut bursts, start) = (Bursts::default(), Instant::now());
        for (after_s, has_time_left) in [(0, true), (5, false), (29, false), (30, true)] {
            bursts.count_step(start + Duration::from_secs(after_s), BURST_TIME / 2);
            assert_eq!(bursts.has_time_left(), has_time_left, "after {after_s} s");
        }
    }
}
