//! Manages the rooms that a workload's clients share. When a room has a few thousand messages, the clients move to a
//! new one, so that no room is too long to be read completely at the end.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use futures::future::join_all;
use serde_json::json;

use super::RunContext;
use super::client::{Client, Reply};
use crate::chat::whole_room;
use crate::checker::operation::hash_of;
use crate::history::{DRAIN, Entry, Kind};
use crate::http::Call;

/// The number of messages at which clients move to the next room.
const ROOM_MESSAGES: u64 = 2000;
/// The number of rooms in use at the same time. Each room has several clients, and each client uses several rooms.
pub(super) const ACTIVE_ROOMS: usize = 4;
/// The time-out for a healthy cluster to serve one linearizable read.
const POSITION_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The rooms of one workload.
#[derive(Debug)]
pub(super) struct Rooms {
    prefix: &'static str,
    lanes: [RoomSequence; ACTIVE_ROOMS],
}

/// A sequence of rooms, of which one is in use at a time.
#[derive(Debug, Default)]
struct RoomSequence {
    /// The number of the room in use.
    current: AtomicU64,
    /// Set while one client creates the next room. The other clients keep using the current one.
    switching: AtomicBool,
}

impl Rooms {
    /// Creates the set. `prefix` starts each room's name, and must be unique to the workload.
    pub(super) fn new(prefix: &'static str) -> Arc<Self> {
        Arc::new(Self {
            prefix,
            lanes: Default::default(),
        })
    }

    fn name(&self, lane: usize, number: u64) -> String {
        format!("{}-{lane}-{number}", self.prefix)
    }

    /// Returns the room that is currently in use in the sequence of rooms with the index `lane`.
    pub(super) fn room(&self, lane: usize) -> String {
        self.name(lane, self.lanes[lane].current.load(Ordering::Acquire))
    }

    pub(super) async fn prepare(&self, stage: &RunContext) -> Result<()> {
        let first = *stage.cluster.ids().first().context("a cluster has nodes")?;
        for lane in 0..ACTIVE_ROOMS {
            stage.cluster.create_room(first, &self.room(lane)).await?;
        }
        Ok(())
    }

    /// Moves the sequence of rooms with the index `lane` to a new room, if the message number `seq` shows that `room`
    /// is full. If the new room cannot be created, the next client tries again.
    pub(super) async fn rotate_if_full(&self, client: &mut Client, lane: usize, room: &str, seq: u64) -> Result<()> {
        let RoomSequence { current, switching } = &self.lanes[lane];
        if seq < ROOM_MESSAGES || self.room(lane) != room || switching.swap(true, Ordering::AcqRel) {
            return Ok(());
        }
        let next = current.load(Ordering::Acquire) + 1;
        let made = self.make(client, &self.name(lane, next)).await;
        // Another client may have switched rooms between the first check and the setting of the flag.
        if matches!(made, Ok(true)) && self.room(lane) == room {
            current.store(next, Ordering::Release);
        }
        switching.store(false, Ordering::Release);
        made.map(drop)
    }

    /// Creates the room and returns whether that succeeded. The idempotency key lets any client repeat the request.
    async fn make(&self, client: &mut Client, room: &str) -> Result<bool> {
        let body = json!({ "room": room, "kind": "public" });
        let call = Call::post("/v1/rooms", &body).key(&format!("make-{room}"));
        let node = client.node();
        Ok(matches!(client.send(node, call).await?, Reply::Decided(answer) if answer.status == 201))
    }

    /// Returns every room that has been used.
    fn used(&self) -> Vec<String> {
        let lanes = self.lanes.iter().enumerate();
        let used = lanes.flat_map(|(lane, rooms)| {
            let last = rooms.current.load(Ordering::Acquire);
            (0..=last).map(move |number| self.name(lane, number))
        });
        used.collect()
    }

    /// Reads every room completely from every node, once the node has caught up.
    pub(super) async fn drain(&self, stage: &RunContext) -> Result<()> {
        let nodes = stage.cluster.ids();
        let position = position(stage).await?;
        for room in self.used() {
            let mut reads = Vec::new();
            for node in &nodes {
                reads.push(whole_room(&stage.cluster, *node, &room, &position));
            }
            let mut seen: BTreeMap<u64, Vec<(u64, String)>> = BTreeMap::new();
            for (node, read) in nodes.iter().zip(join_all(reads).await) {
                let page = read.with_context(|| format!("draining {room} from node {node}"))?;
                record_drain(stage, *node, &room, page, &mut seen);
            }
        }
        Ok(())
    }
}

/// Records one node's copy of a room in the history. If an earlier node had the same content, only that node's id and a
/// hash are recorded.
fn record_drain(
    stage: &RunContext,
    node: u64,
    room: &str,
    page: Vec<(u64, String)>,
    seen: &mut BTreeMap<u64, Vec<(u64, String)>>,
) {
    let process = stage.history.new_client();
    let key = Some(room.to_owned());
    let begun = Entry {
        key: key.clone(),
        ..Entry::default()
    };
    stage.history.record(process, Kind::Invoke, DRAIN, begun);
    let same = seen.iter().find(|(_, other)| **other == page).map(|(node, _)| *node);
    let value = match same {
        Some(same_as) => {
            let hash = hash_of(page.iter().map(|(seq, text)| (*seq, text.as_str())));
            json!({ "same_as": same_as, "hash": hash })
        }
        None => json!(page),
    };
    let entry = Entry {
        key,
        value: Some(value),
        node: Some(node),
        ..Entry::default()
    };
    stage.history.record(process, Kind::Ok, DRAIN, entry);
    if same.is_none() {
        seen.insert(node, page);
    }
}

/// Returns a position in the store's history that is at or after all acknowledged writes.
async fn position(stage: &RunContext) -> Result<String> {
    let first = *stage.cluster.ids().first().context("a cluster has nodes")?;
    let until = Instant::now() + POSITION_TIMEOUT;
    let answer = loop {
        let answer = stage.cluster.send(first, Call::get("/v1/rooms?limit=1")).await;
        match answer {
            Ok(answer) if answer.status == 200 => break answer,
            other if Instant::now() > until => bail!("no linearizable read succeeded in time; last result: {other:?}"),
            _ => tokio::time::sleep(RETRY_DELAY).await,
        }
    };
    let level = answer.header("X-Quorate-Level");
    ensure!(
        level == Some("linearizable"),
        "expected a linearizable read, but the response has level {level:?}: {answer}"
    );
    answer.position()
}
