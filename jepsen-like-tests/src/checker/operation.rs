//! Pairs the start and end events of a history into operations, and groups them by room. A history that cannot be
//! paired is an error, which makes the run inconclusive.

use std::collections::{BTreeMap, HashMap, HashSet};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;

use crate::history::{BATCH, DRAIN, Event, Kind, Process, READ, SEND};

/// The seqs and texts of a page of messages, or of a whole room.
pub type Page<'a> = Vec<(u64, &'a str)>;

/// One client operation: the events recorded before the request and after the response.
#[derive(Debug, Clone, Copy)]
pub struct Operation<'a> {
    pub start: &'a Event,
    /// `None` if no end was recorded. The operation may still have taken effect.
    pub end: Option<&'a Event>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Done,
    /// The operation certainly had no effect.
    Refused,
    /// The operation may have taken effect, or may do so later.
    Unknown,
}

impl Operation<'_> {
    pub fn outcome(&self) -> Outcome {
        match self.end.map(|end| end.kind) {
            Some(Kind::Ok) => Outcome::Done,
            Some(Kind::Fail) => Outcome::Refused,
            // `Invoke` cannot occur here, because `operations` never stores it as an end.
            Some(Kind::Info | Kind::Invoke) | None => Outcome::Unknown,
        }
    }
}

/// Returns the client operations of all workloads, ordered by start.
pub fn operations(events: &[Event]) -> Result<Vec<Operation<'_>>> {
    let mut all: Vec<Operation> = Vec::with_capacity(events.len() / 2);
    let mut open: HashMap<Process, usize> = HashMap::new();
    for event in events {
        match (event.process, event.kind) {
            (Process::Fault(_), _) => {}
            (process, Kind::Invoke) => {
                if let Some(before) = open.insert(process, all.len()) {
                    let before = all[before].start.index;
                    bail!(
                        "event {}: {process:?} begins an operation while its operation from event {before} has not ended",
                        event.index
                    );
                }
                all.push(Operation {
                    start: event,
                    end: None,
                });
            }
            (process, _) => {
                let index = open
                    .remove(&process)
                    .with_context(|| format!("event {} ends an operation that never began", event.index))?;
                let operation = &mut all[index];
                ensure!(
                    operation.start.f == event.f && operation.start.key == event.key,
                    "event {} does not match its process's open operation: the operation name or the key differs",
                    event.index
                );
                operation.end = Some(event);
            }
        }
    }
    Ok(all)
}

/// The send of one message, alone or as part of a batch.
#[derive(Debug, Clone)]
pub struct Send<'a> {
    /// The index of the start event, which identifies the operation in reports.
    pub index: u64,
    pub text: &'a str,
    pub outcome: Outcome,
    pub invoke_ns: u64,
    /// The time of the acknowledgement, if there was one.
    pub complete_ns: Option<u64>,
    /// The seq that the acknowledgement reported.
    pub seq: Option<u64>,
}

/// The messages of one request, which are applied atomically.
#[derive(Debug, Clone)]
pub struct Batch {
    pub index: u64,
    /// The indexes of the batch's messages in [`Room::sends`].
    pub indexes: std::ops::Range<usize>,
}

/// One successful linearizable read.
#[derive(Debug, Clone)]
pub struct Read<'a> {
    pub index: u64,
    pub invoke_ns: u64,
    pub complete_ns: u64,
    pub page: Page<'a>,
    /// The room's last seq according to the response, or 0 for an empty room.
    pub last_seq: u64,
}

/// The final contents of a room on one node.
#[derive(Debug, Clone)]
pub struct Drain<'a> {
    pub node: u64,
    pub has: RoomContents<'a>,
}

#[derive(Debug, Clone)]
pub enum RoomContents<'a> {
    Page(Page<'a>),
    /// The room has the same contents as on node `node`, whose messages are recorded in full.
    SameAs {
        node: u64,
        hash: &'a str,
    },
}

/// All operations on one room.
#[derive(Debug, Clone, Default)]
pub struct Room<'a> {
    pub sends: Vec<Send<'a>>,
    pub batches: Vec<Batch>,
    pub reads: Vec<Read<'a>>,
    pub drains: Vec<Drain<'a>>,
}

/// Groups the room operations by room, ordered by start. Ignores other operations, and reads of keys that are not
/// rooms.
pub fn by_room(events: &[Event]) -> Result<BTreeMap<&str, Room<'_>>> {
    let all = operations(events)?;
    let is_room = |operation: &&Operation| matches!(operation.start.f.as_str(), SEND | BATCH | DRAIN);
    let names: HashSet<&str> = all
        .iter()
        .filter(is_room)
        .filter_map(|operation| operation.start.key.as_deref())
        .collect();
    let mut rooms: HashMap<&str, Room> = HashMap::new();
    for operation in &all {
        let begun = operation.start;
        if !matches!(begun.f.as_str(), SEND | BATCH | DRAIN | READ) {
            continue;
        }
        let name = begun
            .key
            .as_deref()
            .with_context(|| format!("event {} names no room", begun.index))?;
        if names.contains(name) {
            add(rooms.entry(name).or_default(), operation).with_context(|| format!("event {}", begun.index))?;
        }
    }
    Ok(rooms.into_iter().collect())
}

fn add<'a>(room: &mut Room<'a>, operation: &Operation<'a>) -> Result<()> {
    let outcome = operation.outcome();
    let begun = operation.start;
    let answered = operation.end.filter(|_| outcome == Outcome::Done);
    let (index, invoke_ns) = (begun.index, begun.time_ns);
    let send = |text, seq| Send {
        index,
        text,
        outcome,
        invoke_ns,
        complete_ns: answered.map(|end| end.time_ns),
        seq,
    };
    match (begun.f.as_str(), answered) {
        (SEND, answered) => {
            let text = begun.value.as_ref().and_then(Value::as_str);
            let seq = answered.map(|end| end.seq.context("an acknowledged send without its seq"));
            let text = text.context("a send without its text")?;
            room.sends.push(send(text, seq.transpose()?));
        }
        (BATCH, answered) => {
            let texts = begun.value.as_ref().and_then(Value::as_array);
            let texts = texts.context("a batch without its texts")?;
            let seqs = match answered {
                None => vec![None; texts.len()],
                Some(end) => {
                    let seqs = end.value.as_ref().and_then(Value::as_array);
                    let seqs = seqs.context("an acknowledged batch without its seqs")?;
                    seqs.iter().map(Value::as_u64).collect()
                }
            };
            ensure!(seqs.len() == texts.len(), "a batch must have one seq per message");
            let first = room.sends.len();
            for (text, seq) in texts.iter().zip(seqs) {
                let text = text.as_str().context("a text in a batch is not a string")?;
                ensure!(
                    answered.is_none() || seq.is_some(),
                    "the history has an acknowledged message without its seq"
                );
                room.sends.push(send(text, seq));
            }
            room.batches.push(Batch {
                index,
                indexes: first..room.sends.len(),
            });
        }
        (READ, Some(end)) => {
            let last_seq = end.seq.context("a read without the room's last seq")?;
            room.reads.push(Read {
                index,
                invoke_ns,
                complete_ns: end.time_ns,
                page: page(end)?,
                last_seq,
            });
        }
        (DRAIN, Some(end)) => {
            let node = end.node.context("a drain without its node")?;
            let has = match end.value.as_ref().and_then(Value::as_object) {
                None => RoomContents::Page(page(end)?),
                Some(same) => RoomContents::SameAs {
                    node: same
                        .get("same_as")
                        .and_then(Value::as_u64)
                        .context("a drain without a node id in same_as")?,
                    hash: same
                        .get("hash")
                        .and_then(Value::as_str)
                        .context("a room without its hash")?,
                },
            };
            room.drains.push(Drain { node, has });
        }
        // A failed read reveals nothing.
        _ => {}
    }
    Ok(())
}

fn page(end: &Event) -> Result<Page<'_>> {
    let value = end.value.as_ref().and_then(Value::as_array);
    let entries = value.context("an answered read without its page")?;

    entries
        .iter()
        .map(|shown| unpack(shown).context("a page entry must be [seq, text]"))
        .collect()
}

fn unpack(entry: &Value) -> Option<(u64, &str)> {
    match entry.as_array()?.as_slice() {
        [seq, text] => Some((seq.as_u64()?, text.as_str()?)),
        _ => None,
    }
}

/// Hashes a room's seqs and texts (64-bit FNV-1a), for comparison by people and tools. The harness itself compares
/// rooms by their messages.
pub fn hash_of<'a>(page: impl IntoIterator<Item = (u64, &'a str)>) -> String {
    let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
    let mut eat = |byte: u8| hash = (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    for (seq, text) in page {
        seq.to_le_bytes().into_iter().for_each(&mut eat);
        // 0xff never occurs in UTF-8, so it ends the text unambiguously.
        text.bytes().chain([0xff]).for_each(&mut eat);
    }
    format!("{hash:016x}")
}
