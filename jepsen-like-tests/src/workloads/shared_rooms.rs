//! The common part of the workloads whose clients share rooms. Each such workload supplies only its way of writing.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use async_trait::async_trait;
use futures::FutureExt;
use futures::future::BoxFuture;
use rand::RngExt;
use serde_json::json;

use super::client::{Client, Reply};
use super::rooms::{ACTIVE_ROOMS, Rooms};
use super::{RunContext, Workload};
use crate::chat::{messages, page_of};
use crate::checker::{Checker, room};
use crate::history::{Entry, Kind, READ};
use crate::http::Call;

/// The pause between two operations, so that the clients leave CPU time for the nodes on the same machine.
const THINK: Duration = Duration::from_millis(3);
/// The maximum number of messages per read. It is small, because all of them are recorded in the history.
const PAGE_MAX: u64 = 6;

/// The part of a shared-rooms workload that differs between workloads.
#[async_trait]
pub(super) trait RoomWriter: Send + Sync + 'static {
    /// Returns the workload's name, which is also the prefix of its room names.
    fn name(&self) -> &'static str;

    fn description(&self) -> &'static str;

    /// Returns n such that one in n operations is a read, or 0 for no reads.
    fn read_one_in(&self) -> u32;

    /// Writes one or more messages to the room. Returns the seq of the last one, if it is known.
    async fn write(&self, client: &mut Client, room: &str) -> Result<Option<u64>>;
}

pub(super) struct SharedRooms<W> {
    writes: Arc<W>,
    rooms: Arc<Rooms>,
}

impl<W: RoomWriter> SharedRooms<W> {
    pub(super) fn new(writes: W) -> Self {
        Self {
            rooms: Rooms::new(writes.name()),
            writes: Arc::new(writes),
        }
    }
}

#[async_trait]
impl<W: RoomWriter> Workload for SharedRooms<W> {
    fn name(&self) -> &'static str {
        self.writes.name()
    }

    fn description(&self) -> &'static str {
        self.writes.description()
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        self.rooms.prepare(stage).await
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let client = |number| {
            let mut client = Client::new(stage, self.name(), number);
            // If all writers waited at a broken node, the whole cluster would seem to take no writes.
            client.avoids_faults = number == 1 && self.writes.read_one_in() == 0;
            work(client, self.writes.clone(), self.rooms.clone()).boxed()
        };
        (0..stage.clients).map(client).collect()
    }

    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        self.rooms.drain(stage).await
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(room::Rooms)]
    }
}

async fn work(mut client: Client, writes: Arc<impl RoomWriter>, rooms: Arc<Rooms>) -> Result<()> {
    while !client.is_stopping() {
        let lane = client.rng.random_range(0..ACTIVE_ROOMS);
        let room = rooms.room(lane);
        if writes.read_one_in() > 0 && client.rng.random_ratio(1, writes.read_one_in()) {
            read(&mut client, &room).await?;
        } else if let Some(seq) = writes.write(&mut client, &room).await? {
            rooms.rotate_if_full(&mut client, lane, &room, seq).await?;
        }
        tokio::time::sleep(THINK + client.stage.pause).await;
    }
    Ok(())
}

/// Reads the newest page of the room.
async fn read(client: &mut Client, room: &str) -> Result<()> {
    let node = client.node();
    let limit = client.rng.random_range(1..=PAGE_MAX);
    let entry = Entry::of(room, node);
    client.record(Kind::Invoke, READ, entry.clone());
    let call = Call::get(format!("{}?limit={limit}", messages(room)));
    match client.send(node, call).await? {
        Reply::Decided(answer) => {
            let level = answer.header("X-Quorate-Level");
            ensure!(
                level == Some("linearizable"),
                "node {node} served a linearizable read as {level:?}: {answer}"
            );
            let (page, seq) = page_of(&answer)?;
            let (value, seq) = (Some(json!(page)), Some(seq));
            client.record(Kind::Ok, READ, Entry { value, seq, ..entry });
        }
        Reply::NotApplied(error) | Reply::Unknown(error) => {
            // A read has no effect, so an unknown outcome counts as a failure.
            client.record_failure(READ, room, Reply::NotApplied(error));
            client.back_off().await;
        }
    }
    Ok(())
}
