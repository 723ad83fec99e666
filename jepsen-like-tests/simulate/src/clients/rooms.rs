//! The room client. It sends messages, retries sends and reads rooms.

use quorate_service::replica::Level;
use quorate_state_machine::engine::apply::{Response, Sent};
use quorate_state_machine::engine::query;
use quorate_state_machine::{
    Caller, Command, GetPage, Idempotency, Message, NewMessage, Outcome, Page, PageBounds, Query, SendMessages, Seq,
    SpaceId,
};
use quorate_storage::state::{MemoryState, StateStore};
use quorate_torture::history::{Entry, Kind, Process, READ, SEND};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::stage::ClientState;
use crate::node::{Core, lock};

pub(crate) const ROOMS: [&str; 2] = ["general", "random"];
const PAGE: u32 = 20;
/// The page size for reading a whole room. This is the largest that a query allows.
const WHOLE_PAGE: u32 = 500;
/// The maximum number of sends of unknown outcome that wait for a retry. When the queue is full, the oldest is dropped
/// and its outcome stays unknown.
const UNFINISHED_MAX: usize = 64;
/// The maximum number of acknowledged sends that are remembered, so that some can be repeated.
const ACKNOWLEDGED_MAX: usize = 256;

/// A send whose outcome is not known yet. A client on any node may retry it.
pub(super) struct PendingSend {
    process: Process,
    room: &'static str,
    text: String,
}

#[derive(Clone)]
pub(super) struct AcknowledgedSend {
    room: &'static str,
    text: String,
    seq: u64,
}

pub(super) async fn step(stage: &ClientState, core: &Core, rng: &mut ChaCha8Rng) {
    let room = ROOMS[rng.random_range(0..ROOMS.len())];
    match rng.random_range(0..100) {
        0..40 => send_new(stage, core, room).await,
        40..55 => send_queued(stage, core).await,
        55..60 => send_again(stage, core, rng).await,
        _ => read(stage, core, room).await,
    }
}

async fn send_new(stage: &ClientState, core: &Core, room: &'static str) {
    let text = stage.new_name();
    let begun = Entry {
        key: Some(room.to_owned()),
        value: Some(json!(text)),
        node: Some(core.book.id),
        ..Entry::default()
    };
    let process = stage.begin(SEND, begun).process;
    // Queue the send first, so that another node's client retries it if this node crashes.
    queue_send(stage, PendingSend { process, room, text });
    send_queued(stage, core).await;
}

fn queue_send(stage: &ClientState, send: PendingSend) {
    let mut unfinished = lock(&stage.unfinished);
    if unfinished.len() >= UNFINISHED_MAX {
        unfinished.pop_front();
    }
    unfinished.push_back(send);
}

/// Attempts the most recently queued unfinished send.
async fn send_queued(stage: &ClientState, core: &Core) {
    let taken = lock(&stage.unfinished).pop_back();
    let Some(send) = taken else { return };
    let (process, room, text) = (send.process, send.room, send.text.clone());
    let requeue = RequeueOnDrop {
        stage,
        send: Some(send),
    };
    let named = |entry: Entry| Entry {
        key: Some(room.to_owned()),
        node: Some(core.book.id),
        ..entry
    };
    match send_once(stage, core, room, &text)
        .await
        .map(|outcome| outcome.response)
    {
        Ok(Ok(Response::Sent(Sent { seq, .. }))) => {
            requeue.disarm();
            let entry = Entry {
                seq: Some(seq.0),
                ..Entry::default()
            };
            stage.history.record(process, Kind::Ok, SEND, named(entry));
            let mut acknowledged = lock(&stage.acknowledged);
            if acknowledged.len() >= ACKNOWLEDGED_MAX {
                acknowledged.pop_front();
            }
            acknowledged.push_back(AcknowledgedSend { room, text, seq: seq.0 });
        }
        // The room does not exist yet.
        Ok(Err(_)) => {
            requeue.disarm();
            stage.history.record(process, Kind::Fail, SEND, named(Entry::default()));
        }
        Ok(Ok(other)) => stage.report_violation(format!("unexpected response to a send: {other:?}")),
        // Dropping `requeue` queues the send for a retry.
        Err(_) => {}
    }
}

/// Returns a send to the retry queue when dropped, which also happens if the node crashes.
struct RequeueOnDrop<'a> {
    stage: &'a ClientState,
    send: Option<PendingSend>,
}

impl RequeueOnDrop<'_> {
    fn disarm(mut self) {
        self.send = None;
    }
}

impl Drop for RequeueOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(send) = self.send.take() {
            queue_send(self.stage, send);
        }
    }
}

/// Repeats an acknowledged send and checks that the original response is replayed.
async fn send_again(stage: &ClientState, core: &Core, rng: &mut ChaCha8Rng) {
    let chosen = {
        let acknowledged = lock(&stage.acknowledged);
        match acknowledged.len() {
            0 => return,
            all => acknowledged[rng.random_range(0..all)].clone(),
        }
    };
    let AcknowledgedSend { room, text, seq } = chosen;
    let Ok(outcome) = send_once(stage, core, room, &text).await else {
        return;
    };
    match outcome.response {
        Ok(Response::Sent(Sent { seq: again, .. })) if again.0 == seq && outcome.replayed => {}
        other => stage.report_violation(format!(
            "{text} was acknowledged at seq {seq} of {room}; repeating it returned {other:?} (replayed: {})",
            outcome.replayed
        )),
    }
}

async fn read(stage: &ClientState, core: &Core, room: &'static str) {
    let begun = Entry {
        key: Some(room.to_owned()),
        node: Some(core.book.id),
        ..Entry::default()
    };
    let operation = stage.begin(READ, begun);
    let mut messages = Vec::new();
    let page = page(room, Page::Newest, PAGE, &mut messages);
    match super::read(stage, core, page, Level::Linearizable).await {
        Ok(Ok(PageBounds { last_seq, .. })) => {
            let shown: Vec<_> = messages.iter().map(|message| (message.seq.0, &message.text)).collect();
            operation.ok(Entry {
                value: Some(json!(shown)),
                seq: Some(last_seq.0),
                ..Entry::default()
            });
        }
        // A failed read reveals nothing about the room.
        _ => operation.fail(Entry::default()),
    }
}

fn page<'a>(room: &str, from: Page, limit: u32, messages: &'a mut Vec<Message>) -> GetPage<'a> {
    GetPage {
        room: room.to_owned(),
        from,
        limit,
        sink: messages,
    }
}

/// Makes one attempt at a send. Retries of the same text are deduplicated: by an idempotency key for half of the texts,
/// by `client_id` for the other half.
async fn send_once(
    stage: &ClientState,
    core: &Core,
    room: &str,
    text: &str,
) -> Result<Outcome, quorate_service::replica::ReplicaError> {
    let by_key = text.bytes().last().is_some_and(|digit| digit % 2 == 0);
    let key = by_key.then(|| Idempotency {
        key: text.to_owned(),
        fingerprint: 0,
    });
    super::write(stage, core, send(room, text, !by_key), key).await
}

pub(super) fn send(room: &str, text: &str, with_client_id: bool) -> Command {
    let message = NewMessage {
        text: text.to_owned(),
        client_id: with_client_id.then(|| text.to_owned()),
        kind: None,
        reply_to: None,
        attributes: None,
        sender: None,
        sent_at_ms: None,
        ..NewMessage::default()
    };
    Command::SendMessages(SendMessages {
        room: room.to_owned(),
        messages: vec![message],
        batch: false,
    })
}

/// Returns the seq and text of every message of the room in a node's state.
pub(crate) fn all_messages(state: &MemoryState, room: &str) -> Vec<(u64, Option<String>)> {
    let mut all: Vec<(u64, Option<String>)> = Vec::new();
    loop {
        let after = Page::After(Seq(all.last().map_or(0, |(seq, _)| *seq)));
        let mut messages = Vec::new();
        let mut asked = Query {
            space: SpaceId::MAIN,
            caller: Caller::Root,
            question: page(room, after, WHOLE_PAGE, &mut messages),
        };
        let answered = state.read(|view| query::query(view, &mut asked));
        let Ok(ends) = answered.expect("a state in memory can be read").answer else {
            return all;
        };
        all.extend(messages.into_iter().map(|message| (message.seq.0, message.text)));
        if !ends.more_after {
            return all;
        }
    }
}
