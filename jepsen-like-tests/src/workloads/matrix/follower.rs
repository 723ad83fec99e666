//! A Matrix client that follows its rooms with `/sync`, and fills the gaps of limited timelines with `/messages`.

use std::time::Duration;

use anyhow::{Context, Result};
use rand::RngExt;
use serde_json::{Value, json};

use super::{API, Room};
use crate::checker::matrix::{DRAIN, Delivery, RoomEvent, SYNC};
use crate::history::{Entry, Kind};
use crate::http::{Call, encoded};
use crate::wait::Deadline;
use crate::workloads::client::{Client, HEALTHY_TIMEOUT, Reply};

/// The maximum pause between two syncs. It is long enough for more events than a timeline may have.
const THINK: Duration = Duration::from_millis(400);
/// How long a sync may wait for an event.
const POLL: Duration = Duration::from_millis(500);
/// The largest limit of a timeline, and of the first page of a gap. Each further page may be twice as long.
const LIMIT_MAX: u64 = 3;
const PAGE_MAX: u64 = 500;

pub(super) struct Follower {
    client: Client,
    user: String,
    rooms: Vec<Room>,
    /// The token of the last sync that was recorded as successful.
    since: Option<String>,
    /// The node that gets all requests of the drain. Until then, each request goes to a random node.
    drained_node: Option<u64>,
}

impl Follower {
    pub(super) fn new(client: Client, user: String, rooms: Vec<Room>) -> Self {
        Self {
            client,
            user,
            rooms,
            since: None,
            drained_node: None,
        }
    }

    pub(super) async fn follow(&mut self) -> Result<()> {
        while !self.client.is_stopping() {
            let wait = *self.client.pick(&[Duration::ZERO, POLL, POLL]);
            // After half of the syncs the next one follows at once, so that it has to wait for an event.
            if !self.sync(SYNC, wait).await? || self.client.rng.random_bool(0.5) {
                self.client.pause(THINK).await;
            }
        }
        Ok(())
    }

    /// Reads the remaining events from this node. A sync that does not wait shows the latest state.
    pub(super) async fn drain(&mut self, node: u64) -> Result<()> {
        self.drained_node = Some(node);
        let deadline = Deadline::new("the last sync succeeds", HEALTHY_TIMEOUT);
        while !self.sync(DRAIN, Duration::ZERO).await? {
            deadline.wait_or_fail(format!("node {node} fails")).await?;
        }
        Ok(())
    }

    /// Records one sync with its pages as the operation `f`. Returns `false` if a request failed. The next sync then
    /// starts from the same token.
    async fn sync(&mut self, f: &str, wait: Duration) -> Result<bool> {
        let (name, node) = (self.client.name.clone(), self.node());
        self.client.record(Kind::Invoke, f, Entry::of(&name, node));
        let Some(delivery) = self.receive(node, wait).await? else {
            let reply = Reply::NotApplied("the sync or one of its pages failed".to_owned());
            self.client.record_failure(f, &name, reply);
            return Ok(false);
        };
        let entry = Entry {
            value: Some(json!(delivery)),
            ..Entry::of(&name, node)
        };
        self.client.record(Kind::Ok, f, entry);
        Ok(true)
    }

    async fn receive(&mut self, node: u64, wait: Duration) -> Result<Option<Delivery>> {
        let limit = self.client.rng.random_range(1..=LIMIT_MAX);
        let filter = encoded(&json!({ "room": { "timeline": { "limit": limit } } }).to_string());
        let since = self.since_as("since");
        let path = format!("{API}/sync?timeout={}&filter={filter}{since}", wait.as_millis());
        let Some(answer) = self.get(node, path, wait).await? else {
            return Ok(None);
        };
        let mut delivery = Delivery::default();
        for room in self.rooms.clone() {
            let timeline = &answer["rooms"]["join"][room.id.as_str()]["timeline"];
            let mut events = Vec::new();
            if timeline["limited"] == true {
                let Some(gap) = self.gap(&room, token(&timeline["prev_batch"])?).await? else {
                    return Ok(None);
                };
                delivery.paged += gap.len() as u64;
                events = gap;
            }
            events.extend(with_text(&timeline["events"])?);
            if !events.is_empty() {
                delivery.rooms.insert(room.name, events);
            }
        }
        self.since = Some(token(&answer["next_batch"])?);
        Ok(Some(delivery))
    }

    /// Pages back from the token `from` to the previous sync. Returns the events oldest first.
    async fn gap(&mut self, room: &Room, mut from: String) -> Result<Option<Vec<RoomEvent>>> {
        let (id, to) = (encoded(&room.id), self.since_as("to"));
        let mut limit = self.client.rng.random_range(1..=LIMIT_MAX);
        let mut events = Vec::new();
        loop {
            let path = format!("{API}/rooms/{id}/messages?dir=b&limit={limit}&from={from}{to}");
            let node = self.node();
            let Some(page) = self.get(node, path, Duration::ZERO).await? else {
                return Ok(None);
            };
            events.extend(with_text(&page["chunk"])?);
            if page["end"].is_null() {
                events.reverse();
                return Ok(Some(events));
            }
            from = token(&page["end"])?;
            limit = PAGE_MAX.min(2 * limit);
        }
    }

    /// Returns the body of the response, or `None` if the node is unavailable.
    async fn get(&mut self, node: u64, path: String, wait: Duration) -> Result<Option<Value>> {
        let call = Call::get(path.clone()).as_user(&self.user);
        match self.client.send_with_wait(node, call, wait).await? {
            Reply::Decided(answer) => Ok(Some(answer.expect_status(200).context(path)?.json()?)),
            Reply::NotApplied(_) | Reply::Unknown(_) => Ok(None),
        }
    }

    fn node(&mut self) -> u64 {
        match self.drained_node {
            Some(node) => node,
            None => self.client.node(),
        }
    }

    /// Returns the token of the previous sync as a query parameter, or an empty text before the first sync.
    fn since_as(&self, parameter: &str) -> String {
        let since = self.since.as_ref();
        since.map(|since| format!("&{parameter}={since}")).unwrap_or_default()
    }
}

/// Returns a token of a response, percent-encoded.
pub(super) fn token(value: &Value) -> Result<String> {
    value.as_str().map(encoded).context("the response lacks a token")
}

/// Returns the events of the list that are not state events. All of them were sent with a text.
fn with_text(list: &Value) -> Result<Vec<RoomEvent>> {
    let events = list.as_array().into_iter().flatten();
    events
        .filter(|event| event["state_key"].is_null())
        .map(|event| {
            let found = event["event_id"].as_str().zip(event["content"]["body"].as_str());
            let (id, text) = found.with_context(|| format!("an event without an id or a text: {event}"))?;
            let (id, text) = (id.to_owned(), text.to_owned());
            Ok(RoomEvent { id, text })
        })
        .collect()
}
