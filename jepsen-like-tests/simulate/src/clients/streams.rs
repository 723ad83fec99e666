//! The stream client. It sends and edits messages in one room, and follows that room with streams that it closes and
//! resumes.

use std::time::Duration;

use quorate_service::replica::{Level, Replica};
use quorate_state_machine::engine::apply::{Response, Sent};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::{
    Command, EditMessage, GetChanges, GetRoom, Position, RoomChange, RoomChangeBody, RoomChanges, RoomCursor, Seq,
    Topic,
};
use quorate_torture::checker::streams::{EDIT, Frame, READ, SEND, StreamStart};
use quorate_torture::history::Entry;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use super::rooms::send;
use super::stage::{ClientState, Operation};
use crate::node::{Core, lock};

pub(crate) const ROOM: &str = "feed";
/// The maximum number of changes that one query asks for.
const LIMIT: u32 = 16;
/// How long a connection lasts.
const LASTS_MS: std::ops::Range<u64> = 50..1500;

pub(super) async fn step(stage: &ClientState, core: &Core, rng: &mut ChaCha8Rng) {
    match rng.random_range(0..10) {
        0..4 => send_one(stage, core).await,
        4 => edit_one(stage, core, rng).await,
        _ => follow(stage, core, rng).await,
    }
}

fn entry(core: &Core, value: serde_json::Value) -> Entry {
    Entry {
        key: Some(ROOM.to_owned()),
        value: Some(value),
        node: Some(core.book.id),
        ..Entry::default()
    }
}

async fn send_one(stage: &ClientState, core: &Core) {
    let text = stage.new_name();
    let operation = stage.begin(SEND, entry(core, json!(text)));
    let sent = super::write(stage, core, send(ROOM, &text, true), None).await;
    match sent.map(|outcome| outcome.response) {
        Ok(Ok(Response::Sent(Sent { seq, rev, .. }))) => {
            operation.ok(Entry {
                seq: Some(seq.0),
                rev: Some(rev.0),
                ..Entry::default()
            });
            lock(&stage.streamed_seqs).push(seq.0);
        }
        Ok(Ok(other)) => stage.report_violation(format!("unexpected response to a send: {other:?}")),
        // The room does not exist yet.
        Ok(Err(_)) => operation.fail(Entry::default()),
        Err(_) => {}
    }
}

/// Edits a message whose send was acknowledged. For other messages, the checker would not know the text before the
/// edit.
async fn edit_one(stage: &ClientState, core: &Core, rng: &mut ChaCha8Rng) {
    let seq = {
        let streamed = lock(&stage.streamed_seqs);
        match streamed.len() {
            0 => return,
            all => streamed[rng.random_range(0..all)],
        }
    };
    let text = stage.new_name();
    let begun = Entry {
        seq: Some(seq),
        ..entry(core, json!(text))
    };
    let operation = stage.begin(EDIT, begun);
    let command = Command::EditMessage(EditMessage {
        room: ROOM.to_owned(),
        seq: Seq(seq),
        text,
        mentions: Since(None),
    });
    match super::write(stage, core, command, None)
        .await
        .map(|outcome| outcome.response)
    {
        Ok(Ok(Response::Message(message))) => operation.ok(Entry {
            rev: Some(message.rev.0),
            ..Entry::default()
        }),
        Ok(Ok(other)) => stage.report_violation(format!("unexpected response to an edit: {other:?}")),
        Ok(Err(_)) => operation.fail(Entry::default()),
        Err(_) => {}
    }
}

async fn last_seq(stage: &ClientState, core: &Core) -> Option<u64> {
    let room = GetRoom { room: ROOM.to_owned() };
    let room = super::read(stage, core, room, Level::Local).await.ok()?.ok()?;
    Some(room.last_seq.0)
}

/// The point at which a stream stopped.
#[derive(Debug, Clone, Copy)]
struct ResumePoint {
    position: Position,
    /// The seq of the last message delivered so far.
    after: u64,
    /// The revision of the last delivered item. `None` if that item was a message.
    rev: Option<u64>,
}

/// Streams the room twice: first from a random seq, then resuming after the last item that was delivered.
async fn follow(stage: &ClientState, core: &Core, rng: &mut ChaCha8Rng) {
    let Some(last) = last_seq(stage, core).await else {
        return;
    };
    let after = rng.random_range(0..=last);
    let until = |rng: &mut ChaCha8Rng| Instant::now() + Duration::from_millis(rng.random_range(LASTS_MS));
    let begin = Connection::begin(stage, core, StreamStart::Seq { after });
    let resume = begin
        .run(stage, core, RoomCursor::AfterSeq(Seq(after)), after, until(rng))
        .await;
    if let Some(ResumePoint { position, after, rev }) = resume {
        let begin = Connection::begin(stage, core, StreamStart::Id { after, rev });
        begin
            .run(stage, core, RoomCursor::After(position), after, until(rng))
            .await;
    }
}

/// One stream. When dropped, it records the delivered frames in the history, even if its node crashed.
struct Connection<'a> {
    operation: Option<Operation<'a>>,
    frames: Vec<Frame>,
}

impl<'a> Connection<'a> {
    fn begin(stage: &'a ClientState, core: &Core, begin: StreamStart) -> Self {
        Self {
            operation: Some(stage.begin(READ, entry(core, json!(begin)))),
            frames: Vec::new(),
        }
    }

    async fn run(
        mut self,
        stage: &ClientState,
        core: &Core,
        mut cursor: RoomCursor,
        mut after: u64,
        until: Instant,
    ) -> Option<ResumePoint> {
        let mut resume = None;
        let mut watcher = None;
        loop {
            let changes = GetChanges {
                room: ROOM.to_owned(),
                after: cursor,
                limit: LIMIT,
            };
            let Ok(Ok(RoomChanges {
                items,
                next,
                more,
                room,
            })) = super::read(stage, core, changes, Level::Local).await
            else {
                return resume;
            };
            for RoomChange { position, body } in &items {
                let frame = frame(position, body);
                if let Frame::Message { seq, .. } = frame {
                    after = seq;
                }
                let rev = match frame {
                    Frame::Message { .. } => None,
                    _ => Some(position.revision.0),
                };
                resume = Some(ResumePoint {
                    position: *position,
                    after,
                    rev,
                });
                self.frames.push(frame);
            }
            cursor = RoomCursor::After(next);
            if !more {
                self.frames.push(Frame::Bookmark { rev: next.revision.0 });
                // Subscribe before the next query, so that no change is missed in between.
                let watcher = watcher.get_or_insert_with(|| core.watch(Topic::Room(room)));
                if timeout_at(until, watcher.changed()).await.is_err() {
                    return resume;
                }
            }
        }
    }
}

impl Drop for Connection<'_> {
    fn drop(&mut self) {
        if let Some(operation) = self.operation.take() {
            operation.ok(Entry {
                value: Some(json!(self.frames)),
                ..Entry::default()
            });
        }
    }
}

fn frame(position: &Position, body: &RoomChangeBody) -> Frame {
    let rev = position.revision.0;
    match body {
        RoomChangeBody::Message(message) => Frame::Message {
            seq: message.seq.0,
            text: message.text.clone(),
        },
        RoomChangeBody::Edited(message) => Frame::Edit {
            seq: message.seq.0,
            rev,
            text: message.text.clone(),
        },
        RoomChangeBody::Redacted(message) => Frame::Redact {
            seq: message.seq.0,
            rev,
        },
        RoomChangeBody::Room(_) | RoomChangeBody::Event(_) => Frame::Other {
            name: "event".to_owned(),
            rev: Some(rev),
        },
    }
}
