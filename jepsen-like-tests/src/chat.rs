//! Sends and reads messages one operation at a time while a test injects faults, and records the history.
//! [`crate::load`] runs these operations continuously.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};

use crate::checker::room::{RoomVerdict, check};
use crate::cluster::Cluster;
use crate::history::{DRAIN, Entry, History, Kind, Process, READ, SEND};
use crate::http::{Call, NoResponse, Response, encoded};
use crate::wait::eventually;

/// The number of messages per read under load. The final reads of whole rooms use `DRAIN_PAGE`, the API's maximum.
const PAGE: u64 = 20;
const DRAIN_PAGE: u64 = 500;
/// The time-out for a node to catch up and serve the final reads after the faults.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);

/// A cluster, the rooms in use, and the history of operations on them.
#[derive(Debug)]
pub struct Chat {
    pub cluster: Arc<Cluster>,
    pub history: History,
    pub(crate) rooms: Vec<String>,
    /// A counter that makes every text unique.
    texts: AtomicU64,
    acknowledged: AtomicU64,
    /// The time of each acknowledgement, for computing the longest time without one. The mutex is held only briefly.
    acknowledged_at: Mutex<Vec<Instant>>,
    reads: AtomicU64,
}

/// The outcome of sending one message.
#[derive(Debug)]
pub enum SendOutcome {
    Committed {
        seq: u64,
        position: String,
    },
    /// Certainly not applied.
    Refused(Response),
    /// It may have been applied.
    Unknown(String),
    /// The node was not reached.
    NotSent(String),
}

impl Chat {
    /// Creates the rooms and starts a history.
    pub async fn begin(cluster: Arc<Cluster>, rooms: &[&str]) -> Result<Arc<Self>> {
        let first = *cluster.ids().first().context("a cluster has nodes")?;
        for room in rooms {
            cluster.create_room(first, room).await?;
        }
        let history = History::to_file(&cluster.folder().join("history.jsonl"))?;
        Ok(Arc::new(Self {
            cluster,
            history,
            rooms: rooms.iter().map(|room| (*room).to_owned()).collect(),
            texts: AtomicU64::new(0),
            acknowledged: AtomicU64::new(0),
            acknowledged_at: Mutex::new(Vec::new()),
            reads: AtomicU64::new(0),
        }))
    }

    /// Returns the number of messages acknowledged so far.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged.load(Ordering::Relaxed)
    }

    /// Returns the number of successful linearizable reads so far.
    pub fn reads(&self) -> u64 {
        self.reads.load(Ordering::Relaxed)
    }

    /// Waits until this many more messages have been acknowledged.
    pub async fn wait_acknowledged(&self, more: u64, within: Duration) -> Result<()> {
        let goal = self.acknowledged() + more;
        eventually("writes are acknowledged", within, async || {
            let now = self.acknowledged();
            if now >= goal {
                Ok(())
            } else {
                Err(format!("{now} of {goal}"))
            }
        })
        .await
    }

    /// Returns the longest time without an acknowledgement between `from` and the last acknowledgement.
    pub fn longest_gap(&self, from: Instant) -> Duration {
        let mut times = self
            .acknowledged_at
            .lock()
            .expect("no holder of this lock panics")
            .clone();
        times.retain(|time| *time >= from);
        times.push(from);
        times.sort();
        let gaps = times.windows(2).map(|pair| pair[1] - pair[0]);
        gaps.max().unwrap_or_default()
    }

    /// Sends a message with a unique text to the room through the node, without retrying.
    pub async fn send(&self, process: Process, node: u64, room: &str, timeout: Duration) -> SendOutcome {
        let text = format!("m{}", self.texts.fetch_add(1, Ordering::Relaxed));
        let named = |entry: Entry| Entry {
            key: Some(room.to_owned()),
            node: Some(node),
            ..entry
        };
        let begun = named(Entry {
            value: Some(json!(text)),
            ..Entry::default()
        });
        self.history.record(process, Kind::Invoke, SEND, begun);
        let call = Call::post(messages(room), &json!({ "text": text, "client_id": text })).timeout(timeout);
        let sent = classify(self.cluster.send(node, call).await);
        let (kind, entry) = match &sent {
            SendOutcome::Committed { seq, .. } => (
                Kind::Ok,
                Entry {
                    seq: Some(*seq),
                    ..Entry::default()
                },
            ),
            SendOutcome::Refused(answer) => (
                Kind::Fail,
                Entry {
                    error: Some(answer.to_string()),
                    ..Entry::default()
                },
            ),
            SendOutcome::NotSent(error) => (
                Kind::Fail,
                Entry {
                    error: Some(error.clone()),
                    ..Entry::default()
                },
            ),
            SendOutcome::Unknown(error) => (
                Kind::Info,
                Entry {
                    error: Some(error.clone()),
                    ..Entry::default()
                },
            ),
        };
        self.history.record(process, kind, SEND, named(entry));
        if let SendOutcome::Committed { .. } = sent {
            self.acknowledged.fetch_add(1, Ordering::Relaxed);
            self.acknowledged_at
                .lock()
                .expect("no holder of this lock panics")
                .push(Instant::now());
        }
        sent
    }

    /// Reads the room's newest page from the node, linearizably, and returns the response. An error response or a
    /// missing one reveals nothing about the room, so it is recorded as a failure.
    pub async fn read(
        &self,
        process: Process,
        node: u64,
        room: &str,
        timeout: Duration,
    ) -> Result<Response, NoResponse> {
        let named = |entry: Entry| Entry {
            key: Some(room.to_owned()),
            node: Some(node),
            ..entry
        };
        self.history
            .record(process, Kind::Invoke, READ, named(Entry::default()));
        let call = Call::get(format!("{}?limit={PAGE}", messages(room))).timeout(timeout);
        let answer = self.cluster.send(node, call).await;
        let page = answer.as_ref().ok().filter(|answer| answer.status == 200).map(page_of);
        match &page {
            Some(Ok((page, last_seq))) => {
                let entry = Entry {
                    value: Some(json!(page)),
                    seq: Some(*last_seq),
                    ..Entry::default()
                };
                self.history.record(process, Kind::Ok, READ, named(entry));
                self.reads.fetch_add(1, Ordering::Relaxed);
            }
            // A malformed page must fail the test.
            Some(Err(error)) => panic!("node {node} returned a malformed page: {error:#}"),
            None => {
                let error = match &answer {
                    Ok(answer) => answer.to_string(),
                    Err(error) => error.to_string(),
                };
                self.history.record(
                    process,
                    Kind::Fail,
                    READ,
                    named(Entry {
                        error: Some(error),
                        ..Entry::default()
                    }),
                );
            }
        }
        answer
    }

    /// Reads every room completely from every node, once the node has caught up. Then checks the history and makes the
    /// nodes compare their state hashes. Fails on any violation.
    pub async fn drain_and_check(&self) -> Result<RoomVerdict> {
        let nodes = self.cluster.ids();
        let first = *nodes.first().context("a cluster has nodes")?;
        let whole = eventually("a linearizable read is answered", DRAIN_TIMEOUT, async || {
            let answer = self
                .cluster
                .send(first, Call::get("/v1/rooms"))
                .await
                .map_err(|error| error.to_string())?;
            answer
                .expect_status(200)
                .and_then(|answer| answer.position())
                .map_err(|error| error.to_string())
        });
        let position = whole.await?;
        for room in &self.rooms {
            for node in &nodes {
                self.drain(*node, room, &position)
                    .await
                    .with_context(|| format!("draining {room} from node {node}"))?;
            }
        }
        let mut sum = RoomVerdict::default();
        for (room, verdict) in check(&self.history.events())? {
            ensure!(
                verdict.violations.is_empty(),
                "the consistency check failed for room {room}: {verdict}"
            );
            sum.add(&verdict);
        }
        self.cluster.verify().await?;
        println!("{sum}");
        Ok(sum)
    }

    async fn drain(&self, node: u64, room: &str, position: &str) -> Result<()> {
        let process = self.history.new_client();
        let key = Some(room.to_owned());
        self.history.record(
            process,
            Kind::Invoke,
            DRAIN,
            Entry {
                key: key.clone(),
                ..Entry::default()
            },
        );
        let entries = whole_room(&self.cluster, node, room, position).await?;
        let value = Some(json!(entries));
        let entry = Entry {
            key,
            value,
            node: Some(node),
            ..Entry::default()
        };
        self.history.record(process, Kind::Ok, DRAIN, entry);
        Ok(())
    }
}

/// Returns all messages of the room on this node as `(seq, text)`, once the node has reached `position`.
pub async fn whole_room(cluster: &Cluster, node: u64, room: &str, position: &str) -> Result<Vec<(u64, String)>> {
    let mut entries: Vec<(u64, String)> = Vec::new();
    loop {
        let after = entries.last().map_or(0, |(seq, _)| *seq);
        let path = format!("{}?level=local&after={after}&limit={DRAIN_PAGE}", messages(room));
        let call = Call::get(path).min_position(position).timeout(DRAIN_TIMEOUT);
        let answer = cluster.expect(node, call, 200).await?;
        let (page, _) = page_of(&answer)?;
        let more = answer
            .json()?
            .get("more_after")
            .and_then(Value::as_bool)
            .context("a page without more_after")?;
        ensure!(
            !more || !page.is_empty(),
            "the node returned an empty page that says there is more to read: {answer}"
        );
        entries.extend(page);
        if !more {
            return Ok(entries);
        }
    }
}

/// Returns the path of a room's messages.
pub fn messages(room: &str) -> String {
    format!("/v1/rooms/{}/messages", encoded(room))
}

/// Adds about `bytes` bytes of messages (rounded down to whole batches) with texts that compress poorly. `seed` selects
/// the texts and must not be 0.
pub async fn fill(cluster: &Cluster, via: u64, room: &str, bytes: u64, seed: u64) -> Result<()> {
    const TEXT_BYTES: u64 = 4 << 10;
    const BATCH: u64 = 64;
    let mut state = seed;
    let mut text = || {
        let mut text = String::new();
        while (text.len() as u64) < TEXT_BYTES {
            // Marsaglia's xorshift, so that every run gets the same texts.
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            text.extend(state.to_be_bytes().map(|byte| char::from(b' ' + byte % 95)));
        }
        json!({ "text": text })
    };
    for _ in 0..bytes / (TEXT_BYTES * BATCH) {
        let batch: Vec<Value> = (0..BATCH).map(|_| text()).collect();
        let call = Call::post(format!("{}/batch", messages(room)), &json!({ "messages": batch }));
        cluster.expect(via, call, 201).await?;
    }
    Ok(())
}

/// Returns the seqs and texts of a page, and its `last_seq`.
pub fn page_of(answer: &Response) -> Result<(Vec<(u64, String)>, u64)> {
    let json = answer.json()?;
    let shown = json
        .get("messages")
        .and_then(Value::as_array)
        .context("a page without messages")?;
    let entry = |message: &Value| {
        let seq = message
            .get("seq")
            .and_then(Value::as_u64)
            .context("a message without seq")?;
        let text = message
            .get("text")
            .and_then(Value::as_str)
            .context("a message without text")?;
        Ok((seq, text.to_owned()))
    };
    let page: Vec<(u64, String)> = shown.iter().map(entry).collect::<Result<_>>()?;
    let last_seq = json
        .get("last_seq")
        .and_then(Value::as_u64)
        .context("a page without last_seq")?;
    Ok((page, last_seq))
}

/// Classifies the response to a write. Its `outcome` field decides, as the API documents. A response that cannot be
/// interpreted counts as an unknown outcome.
fn classify(answer: Result<Response, NoResponse>) -> SendOutcome {
    let answer = match answer {
        Ok(answer) => answer,
        Err(error @ NoResponse::NotSent(_)) => return SendOutcome::NotSent(error.to_string()),
        Err(error @ NoResponse::Unknown(_)) => return SendOutcome::Unknown(error.to_string()),
    };
    let json = answer.json().unwrap_or_default();
    let seq = json.get("seq").and_then(Value::as_u64);
    match (answer.status, seq, json.get("outcome").and_then(Value::as_str)) {
        (201, Some(seq), _) => match answer.position() {
            Ok(position) => SendOutcome::Committed { seq, position },
            Err(error) => SendOutcome::Unknown(format!("{error:#}")),
        },
        (_, _, Some("not_applied")) => SendOutcome::Refused(answer),
        _ => SendOutcome::Unknown(answer.to_string()),
    }
}

/// Checks that `seqs` is exactly 1 to `last`, in order and without duplicates.
pub fn ensure_consecutive(seqs: &[u64], last: u64) -> Result<()> {
    let mut seen = HashSet::new();
    for (index, seq) in seqs.iter().enumerate() {
        if !seen.insert(*seq) {
            bail!("seq {seq} arrived twice (index {index})");
        }
        ensure!(
            *seq == index as u64 + 1,
            "expected seq {} at index {index}, got {seq}",
            index + 1
        );
    }
    ensure!(
        seqs.len() as u64 == last,
        "{} messages arrived, {last} were sent",
        seqs.len()
    );
    Ok(())
}
