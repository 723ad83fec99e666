//! The changes that a stream may deliver, derived from the writers' operations and the room's final contents.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use anyhow::{Context, Result};

use super::{EDIT, Page, SEND};
use crate::checker::operation::Outcome;
use crate::checker::pairs::Pair;

#[derive(Debug, Default)]
pub(super) struct ExpectedChanges {
    /// Every text that a message may have had, by seq.
    texts: HashMap<u64, HashSet<String>>,
    /// Messages that were redacted, or may have been.
    redacted: BTreeSet<u64>,
    /// Messages that were edited, or may have been.
    edited: BTreeSet<u64>,
    /// The event index and rev of each acknowledged send, by seq.
    sends: BTreeMap<u64, (u64, u64)>,
    /// The seq of each acknowledged send, by rev.
    send_revs: BTreeMap<u64, u64>,
    /// The seq and event index of each acknowledged edit, by rev.
    edits: BTreeMap<u64, (u64, u64)>,
    last_seq: u64,
}

impl ExpectedChanges {
    pub(super) fn add(&mut self, pair: &Pair<'_>) -> Result<()> {
        let seq_of = |event: Option<&crate::history::Event>| event.and_then(|event| event.seq).context("no seq");
        let (outcome, is_done) = (pair.outcome(), pair.outcome() == Outcome::Done);
        if outcome == Outcome::Refused {
            return Ok(());
        }
        match pair.f() {
            // A send of unknown outcome is added later by `add_final_contents`, if it is in the room.
            SEND if !is_done => {}
            SEND => {
                let (seq, rev) = (seq_of(pair.end)?, pair.rev()?);
                self.texts.entry(seq).or_default().insert(pair.request_value()?);
                self.sends.insert(seq, (pair.index(), rev));
                self.send_revs.insert(rev, seq);
            }
            EDIT => {
                let seq = seq_of(Some(pair.start))?;
                self.texts.entry(seq).or_default().insert(pair.request_value()?);
                self.edited.insert(seq);
                if is_done {
                    self.edits.insert(pair.rev()?, (seq, pair.index()));
                }
            }
            _ => {
                self.redacted.insert(seq_of(Some(pair.start))?);
            }
        }
        Ok(())
    }

    /// Adds the room's final contents.
    pub(super) fn add_final_contents(&mut self, page: &Page) {
        for (seq, text) in page {
            self.texts.entry(*seq).or_default().extend(text.clone());
        }
        self.last_seq = page.last().map_or(0, |(seq, _)| *seq);
    }

    pub(super) fn last_seq(&self) -> u64 {
        self.last_seq
    }

    /// Returns the seq and event index of every acknowledged send.
    pub(super) fn acknowledged(&self) -> impl Iterator<Item = (u64, u64)> {
        self.sends.iter().map(|(seq, (index, _))| (*seq, *index))
    }

    /// Returns whether the message may have had this text at some time. `None` stands for a redacted message.
    pub(super) fn may_have_text(&self, seq: u64, text: Option<&str>) -> bool {
        match text {
            Some(text) => self.texts.get(&seq).is_some_and(|texts| texts.contains(text)),
            None => self.redacted.contains(&seq),
        }
    }

    pub(super) fn may_be_edited(&self, seq: u64) -> bool {
        self.edited.contains(&seq)
    }

    pub(super) fn may_be_redacted(&self, seq: u64) -> bool {
        self.redacted.contains(&seq)
    }

    /// Returns the rev at which the message was sent, if the send was acknowledged.
    pub(super) fn sent_at(&self, seq: u64) -> Option<u64> {
        self.sends.get(&seq).map(|(_, rev)| *rev)
    }

    /// Returns the seq of the last acknowledged send at or before this rev.
    pub(super) fn last_sent_by(&self, rev: u64) -> Option<u64> {
        // Seqs and revs grow together.
        self.send_revs.range(..=rev).next_back().map(|(_, seq)| *seq)
    }

    /// Returns the rev and event index of each acknowledged edit after `from`, up to and including `to`.
    pub(super) fn edits_between(&self, from: u64, to: u64) -> impl Iterator<Item = (u64, u64)> {
        let edits = (from < to).then(|| self.edits.range(from + 1..=to));
        edits.into_iter().flatten().map(|(rev, (_, index))| (*rev, *index))
    }
}
