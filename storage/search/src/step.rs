//! One step of the index towards the state: a stretch of the journal and, while it is built, a stretch of all messages.
//!
//! Texts are read as they are now, which may be later than the step's end. That does no harm: the journal names each such
//! change again, and the message is then taken out and put in once more.

use std::ops::Range;

use quorate_state_machine::query::Standing;
use quorate_state_machine::search::{MessageId, Stale, first_kept, texts};
use quorate_state_machine::{Revision, RoomId, Seq};
use serde::{Deserialize, Serialize};

use crate::gone::{Gone, GoneOfRoom};
use crate::handle::{Failure, Shared};
use crate::index::Batch;
use crate::writer::Writer;

/// An index of another format is built again. Raise it when words or fields change.
const FORMAT: u32 = 1;
/// Messages that are read from one view, 16 MiB at most. The node's shutdown waits for one such read.
const READ_AT_ONCE: u64 = 256;
const END: MessageId = (RoomId(u64::MAX), Seq(u64::MAX));

/// What the index holds: the messages up to `revision` that lie before `unread`. It is stored with each commit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Mark {
    format: u32,
    owner: String,
    pub(crate) epoch: u32,
    pub(crate) revision: u64,
    /// Room and seq. None: the index is built.
    unread: Option<(u64, u64)>,
}

impl Mark {
    pub(crate) fn empty(owner: &str, now: &Standing) -> Self {
        Self {
            format: FORMAT,
            owner: owner.to_owned(),
            epoch: now.epoch.0,
            revision: now.revision.0,
            unread: Some((0, 0)),
        }
    }

    /// It may be ahead of the state, which applies the same entries again after a crash.
    pub(crate) fn fits(&self, owner: &str, now: &Standing) -> bool {
        (self.format, self.owner.as_str(), self.epoch) == (FORMAT, owner, now.epoch.0)
    }

    pub(crate) fn is_built(&self) -> bool {
        self.unread.is_none()
    }
}

/// Moves the mark on, and leaves the commit to the caller.
pub(crate) fn step(shared: &Shared, writer: &mut Writer, mark: &mut Mark, towards: Revision) -> Result<(), Failure> {
    let (space, count_max) = (shared.options.space, shared.options.step_messages);
    let mut stale = Stale {
        through: Revision(mark.revision),
        ..Stale::default()
    };
    while stale.through < towards && stale.count < count_max {
        if !shared.read(|view| stale.read_on(view, space, count_max))? {
            return Err(Failure::Unusable("the journal does not reach back to it".to_owned()));
        }
    }

    let mut gone = Vec::new();
    for (&room, stale) in &stale.rooms {
        let below = match stale.may_be_cut {
            true => shared.read(|view| first_kept(view, space, room))?,
            false => Seq(1),
        };
        if below > Seq(1) || !stale.rewritten.is_empty() {
            let seqs = stale.rewritten.clone();
            gone.push(GoneOfRoom { room, below, seqs });
        }
    }
    writer.remove(Gone(gone))?;

    let unread = mark.unread.map_or(END, |(room, seq)| (RoomId(room), Seq(seq)));
    let mut copier = Copier {
        shared,
        writer,
        through: stale.through,
        batch: Batch::default(),
    };
    for (room, stale) in stale.rooms {
        let rewritten = stale.rewritten.into_iter().map(|seq| seq..Seq(seq.0 + 1));
        for seqs in rewritten.chain(stale.sent) {
            copier.copy((room, seqs.start)..unread.min((room, seqs.end)), u64::MAX)?;
        }
    }
    mark.unread = copier.copy(unread..END, count_max)?.map(|(room, seq)| (room.0, seq.0));
    mark.revision = stale.through.0;
    Ok(copier.writer.add(copier.batch)?)
}

struct Copier<'a> {
    shared: &'a Shared,
    writer: &'a mut Writer,
    /// Later messages come with a later step.
    through: Revision,
    batch: Batch,
}

impl Copier<'_> {
    /// Returns where to go on, if the range may have more than `left` messages.
    fn copy(&mut self, mut range: Range<MessageId>, mut left: u64) -> Result<Option<MessageId>, Failure> {
        let (shared, through) = (self.shared, self.through);
        while left > 0 {
            let limit = left.min(READ_AT_ONCE);
            left -= limit;
            let next = shared.read(|view| {
                texts(view, shared.options.space, range.clone(), limit as usize, &mut |text| {
                    if text.created <= through {
                        self.batch.add(text);
                    }
                })
            })?;
            if self.batch.documents.len() as u64 >= READ_AT_ONCE {
                self.writer.add(std::mem::take(&mut self.batch))?;
            }
            let Some(next) = next else { return Ok(None) };
            range.start = next;
        }
        Ok(Some(range.start))
    }
}
