//! What retention does to threads. From cluster version 5 on, a thread stays until its last reply is removed, and a
//! redacted stand-in replaces its root message. Below that version, it is removed with its root message.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::accounts::erased::ERASED_NAME;
use crate::chat::messages::KIND_DEFAULT;
use crate::chat::uncounted::Uncounted;
use crate::engine::prelude::*;
use crate::engine::version::FOLLOWED_THREADS;
use crate::entity::Message;
use crate::lists::keys;

/// What a thread keeps of a root message that retention has removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(super) struct RemovedRoot {
    rev: Revision,
    removed_at_ms: u64,
    sent_at_ms: u64,
}

impl RemovedRoot {
    /// Returns a redacted message that names no sender.
    pub(super) fn stand_in(self, room: String, seq: Seq) -> Message {
        Message {
            room,
            seq,
            rev: self.rev,
            sender: ERASED_NAME.to_owned(),
            sent_at_ms: self.sent_at_ms,
            kind: KIND_DEFAULT.to_owned(),
            text: None,
            client_id: None,
            reply_to: None,
            attributes: None,
            edited_at_ms: None,
            redacted_at_ms: Some(self.removed_at_ms),
            sender_id: Since(None),
            thread: Since(None),
            mentions: Since(None),
            count: Since(0),
            files: Since(Vec::new()),
            streaming: Since::default(),
            has_edited_extras: Since(false),
            is_forward: Since(false),
            assistant: Since(None),
            buttons: Since::default(),
            node_data: Since(None),
        }
    }
}

/// Updates the threads before the messages `removed` are deleted. `replies` has the seqs of the replies among them,
/// by thread.
pub(crate) fn trim<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    removed: Range<Seq>,
    replies: &BTreeMap<Seq, Vec<Seq>>,
) -> Result<(), Fatal> {
    let mut threads: BTreeSet<Seq> = replies.keys().copied().collect();
    let [from, to] = [removed.start, removed.end].map(|seq| at::Thread { room, seq }.encode(context.space));
    for (key, _) in context.state.scan(&from, &to, false, usize::MAX)? {
        threads.insert(at::Thread::decode(&key)?.seq);
    }
    // The ranges of root messages whose threads end. They also cover followed messages that never got a reply.
    let mut ended = Vec::new();
    let mut next = removed.start;
    for thread in threads {
        let key = at::Thread { room, seq: thread };
        let Some(mut row) = context.read().row(key)? else {
            continue;
        };
        if context.version < FOLLOWED_THREADS || row.last_seq < removed.end {
            let seq = row.last_seq;
            context.delete(at::LastAnswer { room, seq });
            if thread < removed.start {
                ended.push(thread..Seq(thread.0 + 1));
            }
            continue;
        }
        if thread >= removed.start {
            row.removed_root = Since(Some(RemovedRoot {
                rev: context.rev,
                removed_at_ms: context.wall_ms,
                sent_at_ms: context
                    .read()
                    .unrestricted()
                    .require(at::Message { room, seq: thread })?
                    .sent_at_ms,
            }));
            ended.push(next..thread);
            next = Seq(thread.0 + 1);
        }
        for &seq in replies.get(&thread).into_iter().flatten() {
            context.delete(at::Answer { room, thread, seq });
            row.removed.0 += 1;
        }
        Uncounted::in_thread(room, thread).trim(context, row.removed.0)?;
        context.put(key, &row);
    }
    ended.push(next..removed.end);
    for Range { start, end } in ended {
        for range in keys::of_threads(context.space, room, start, end) {
            context.delete_rows(range)?;
        }
    }
    Ok(())
}
