//! Checks the frames that one stream connection delivered.

use std::collections::BTreeSet;

use super::expected::ExpectedChanges;
use super::{Frame, StreamStart};
use crate::checker::Findings;

/// The progress of one connection.
struct Progress {
    /// The seq of the last delivered message.
    seq: u64,
    /// The rev that all further changes must exceed. `None` while it is unknown.
    rev: Option<u64>,
    /// The connection must deliver every edit after this rev. It is the rev of the `Last-Event-ID`, or, if the
    /// connection began by replaying old messages, the rev of its first bookmark.
    complete_from: Option<u64>,
    edits: BTreeSet<u64>,
    bookmark: Option<u64>,
}

pub(super) fn check_connection(
    room: &str,
    index: u64,
    begin: &StreamStart,
    frames: &[Frame],
    expected: &ExpectedChanges,
    judgement: &mut Findings,
) {
    let start = match begin {
        StreamStart::Seq { .. } => None,
        StreamStart::Id { after, rev } => rev.or_else(|| expected.sent_at(*after)),
    };
    let mut progress = Progress {
        seq: begin.after(),
        rev: start,
        complete_from: start,
        edits: BTreeSet::new(),
        bookmark: None,
    };
    for frame in frames {
        let position = match frame {
            Frame::Message { seq, .. } => expected.sent_at(*seq),
            Frame::Edit { rev, .. } | Frame::Redact { rev, .. } => Some(*rev),
            Frame::Bookmark { .. } | Frame::Other { .. } => None,
        };
        if let Some(rev) = position {
            if progress.bookmark.is_some_and(|bookmark| rev <= bookmark) {
                judgement.report_violation(format_args!(
                    "behind a bookmark: the connection of event {index} to {room} delivered rev {rev} after a bookmark \
                     had confirmed all changes up to rev {}",
                    progress.bookmark.unwrap_or_default()
                ));
            } else if progress.rev.is_some_and(|before| rev <= before) {
                judgement.report_violation(format_args!(
                    "out of order: the connection of event {index} to {room} delivered rev {rev} after rev {}",
                    progress.rev.unwrap_or_default()
                ));
            }
            progress.rev = progress.rev.max(Some(rev));
        }
        match frame {
            Frame::Message { seq, text } => message(room, index, *seq, text.as_deref(), &mut progress, expected, judgement),
            Frame::Edit { seq, rev, text } => {
                progress.edits.insert(*rev);
                let is_asked = expected.may_be_edited(*seq) && expected.may_have_text(*seq, text.as_deref());
                if !is_asked {
                    judgement.report_violation(format_args!(
                        "phantom: the connection of event {index} to {room} delivered an edit of seq {seq} to {text:?} \
                         that nobody asked for"
                    ));
                }
            }
            Frame::Redact { seq, .. } if !expected.may_be_redacted(*seq) => judgement.report_violation(format_args!(
                "phantom: the connection of event {index} to {room} delivered a redaction of seq {seq} that nobody asked for"
            )),
            Frame::Bookmark { rev } => {
                bookmark(room, index, *rev, &mut progress, expected, judgement);
            }
            Frame::Redact { .. } | Frame::Other { .. } => {}
        }
    }
    // Changes arrive in rev order, so every edit up to the last delivered rev must have been delivered.
    if let (Some(from), Some(to)) = (progress.complete_from, progress.rev.max(progress.bookmark)) {
        for (rev, asked) in expected.edits_between(from, to) {
            if !progress.edits.contains(&rev) {
                judgement.report_violation(format_args!(
                    "edit left out: the connection of event {index} to {room} passed rev {rev} without the edit of \
                     event {asked}"
                ));
            }
        }
    }
}

fn message(
    room: &str,
    index: u64,
    seq: u64,
    text: Option<&str>,
    progress: &mut Progress,
    expected: &ExpectedChanges,
    judgement: &mut Findings,
) {
    let after = progress.seq;
    if seq <= after {
        judgement.report_violation(format_args!(
            "duplicate: the connection of event {index} to {room} delivered seq {seq} after seq {after}"
        ));
    } else if seq > after + 1 {
        judgement.report_violation(format_args!(
            "gap: the connection of event {index} to {room} delivered seq {seq} after seq {after}"
        ));
    }
    progress.seq = after.max(seq);
    if seq > expected.last_seq() {
        judgement.report_violation(format_args!(
            "vanished: the connection of event {index} to {room} delivered seq {seq}, and the room ends at {}",
            expected.last_seq()
        ));
    } else if !expected.may_have_text(seq, text) {
        judgement.report_violation(format_args!(
            "wrong text: the connection of event {index} to {room} delivered seq {seq} as {text:?}"
        ));
    }
}

fn bookmark(
    room: &str,
    index: u64,
    rev: u64,
    progress: &mut Progress,
    expected: &ExpectedChanges,
    judgement: &mut Findings,
) {
    if let Some(sent) = expected.last_sent_by(rev)
        && sent > progress.seq
    {
        judgement.report_violation(format_args!(
            "bookmark too far: the connection of event {index} to {room} has a bookmark of rev {rev}, by which seq {sent} \
             was sent, and had delivered up to seq {}",
            progress.seq
        ));
    }
    progress.bookmark = progress.bookmark.max(Some(rev));
    progress.complete_from.get_or_insert(rev);
}
