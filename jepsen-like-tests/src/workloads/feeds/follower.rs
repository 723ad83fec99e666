//! A client that follows a user's feed of all their rooms, by streaming or long polling, and keeps switching nodes.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use rand::RngExt;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::checker::feeds::{DRAIN_ROOMS, FeedItem, OVERVIEW, READ};
use crate::history::{Entry, Kind};
use crate::http::{Call, Response};
use crate::stream::Event;
use crate::workloads::client::{ATTEMPT_TIMEOUT, Client, Reply, retry_until_status};

/// The maximum number of events read from one connection.
const EVENTS_MAX: usize = 60;
/// How long a stream may be silent before the client closes it, because its node may be paused.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// How long one request waits for an event.
const WAIT: Duration = Duration::from_millis(500);

pub(super) struct Follower {
    client: Client,
    user: String,
    /// The position in the feed after the last received event. `None` if the client must first get a new starting
    /// position from `/v1/overview`.
    pub(super) position: Option<String>,
    /// The positions of the events received on the last connection. The client sometimes resumes from one of them, to
    /// receive events again.
    earlier: Vec<String>,
}

/// The events from one connection or poll, and whether the position has expired.
struct Received {
    events: Vec<FeedItem>,
    is_expired: bool,
}

impl Follower {
    pub(super) fn new(client: Client, user: String, position: Option<String>) -> Self {
        Self {
            client,
            user,
            position,
            earlier: Vec::new(),
        }
    }

    pub(super) async fn follow(&mut self) -> Result<()> {
        while !self.client.is_stopping() {
            let node = self.client.node();
            let Some(position) = self.position.clone() else {
                if !self.fetch_overview(node).await? {
                    self.client.back_off().await;
                }
                continue;
            };
            // Sometimes rewind to an event that was already received.
            let position = match self.client.rng.random_range(0..100) {
                0..15 if !self.earlier.is_empty() => self.client.pick(&self.earlier).clone(),
                _ => position,
            };
            self.client.record(Kind::Invoke, READ, Entry::of(&self.user, node));
            let received = match self.client.rng.random_bool(0.7) {
                true => self.stream(node, &position).await?,
                false => self.sync(node, &position).await?,
            };
            match received {
                Ok(received) => self.record_received(node, received),
                Err(error) => {
                    self.client.record_failure(READ, &self.user, Reply::NotApplied(error));
                    self.client.back_off().await;
                }
            }
        }
        Ok(())
    }

    fn record_received(&mut self, node: u64, received: Received) {
        if received.is_expired {
            self.position = None;
        }
        let value = Some(json!(received.events));
        self.client.record(
            Kind::Ok,
            READ,
            Entry {
                value,
                ..Entry::of(&self.user, node)
            },
        );
    }

    /// Fetches `/v1/overview`, which returns the user's rooms and the position from which to read the feed. Returns
    /// `false` if the request failed.
    async fn fetch_overview(&mut self, node: u64) -> Result<bool> {
        self.client.record(Kind::Invoke, OVERVIEW, Entry::of(&self.user, node));
        match self
            .client
            .send(node, Call::get("/v1/overview").as_user(&self.user))
            .await?
        {
            Reply::Decided(answer) if answer.status == 200 => {
                let (rooms, position) = overview(&answer)?;
                (self.position, self.earlier) = (Some(position), Vec::new());
                let value = Some(json!(rooms));
                self.client.record(
                    Kind::Ok,
                    OVERVIEW,
                    Entry {
                        value,
                        ..Entry::of(&self.user, node)
                    },
                );
                Ok(true)
            }
            Reply::Decided(answer) => bail!("node {node} gave an unexpected response to GET /v1/overview: {answer}"),
            Reply::NotApplied(error) | Reply::Unknown(error) => {
                self.client
                    .record_failure(OVERVIEW, &self.user, Reply::NotApplied(error));
                Ok(false)
            }
        }
    }

    async fn stream(&mut self, node: u64, position: &str) -> Result<Result<Received, String>> {
        let call = Call::get(format!("/v1/stream?position={position}")).as_user(&self.user);
        let cluster = self.client.stage.cluster.clone();
        let opened = tokio::time::timeout(ATTEMPT_TIMEOUT, cluster.stream(node, call)).await;
        let mut stream = match opened {
            Ok(Ok(Ok(stream))) => stream,
            Ok(Ok(Err(refused))) => return self.refused(node, &refused),
            Ok(Err(error)) => {
                self.client.avoid(node);
                return Ok(Err(format!("{error:#}")));
            }
            Err(_) => {
                self.client.avoid(node);
                return Ok(Err(format!("the stream did not begin within {ATTEMPT_TIMEOUT:?}")));
            }
        };
        self.earlier.clear();
        let events_max = self.client.rng.random_range(1..=EVENTS_MAX);
        let mut events = Vec::new();
        while events.len() < events_max && !self.client.is_stopping() {
            let event = match stream.next(SILENCE_MAX).await {
                Ok(Some(event)) => event,
                // Stop if the node ends the stream, is gone, or stays silent.
                Ok(None) => break,
                Err(error) if is_disconnect(&error) => break,
                Err(error) => return Err(error),
            };
            let is_expired = event.name == "expired";
            let Event { name, id, data } = event;
            if is_expired || name == "slow_consumer" {
                return Ok(Ok(Received { events, is_expired }));
            }
            let position = id.with_context(|| format!("{name} has no position: {data}"))?;
            events.push(parse_event(name, data)?);
            self.advance_to(position);
        }
        Ok(Ok(Received {
            events,
            is_expired: false,
        }))
    }

    fn advance_to(&mut self, position: String) {
        self.earlier.push(position.clone());
        self.position = Some(position);
    }

    async fn sync(&mut self, node: u64, position: &str) -> Result<Result<Received, String>> {
        let wait_ms = WAIT.as_millis();
        let call = Call::get(format!("/v1/sync?position={position}&wait_ms={wait_ms}")).as_user(&self.user);
        match self.client.send_with_wait(node, call, WAIT).await? {
            Reply::Decided(answer) if answer.status == 200 => {
                let (events, _) = self.parse_sync(&answer)?;
                Ok(Ok(Received {
                    events,
                    is_expired: false,
                }))
            }
            Reply::Decided(answer) => self.refused(node, &answer),
            Reply::NotApplied(error) | Reply::Unknown(error) => Ok(Err(error)),
        }
    }

    /// Parses a sync response and advances the position. Returns the events and whether more are available.
    fn parse_sync(&mut self, answer: &Response) -> Result<(Vec<FeedItem>, bool)> {
        let mut json = answer.json()?;
        let mut events = Vec::new();
        self.earlier.clear();
        for event in take::<Vec<Value>>(&mut json, "events")? {
            let mut event = event;
            let (name, position) = (take(&mut event, "event")?, take(&mut event, "position")?);
            events.push(parse_event(name, take(&mut event, "data")?)?);
            self.advance_to(position);
        }
        self.position = Some(take(&mut json, "position")?);
        Ok((events, take(&mut json, "more")?))
    }

    fn refused(&mut self, node: u64, refused: &Response) -> Result<Result<Received, String>> {
        ensure!(
            matches!(refused.status, 410 | 429 | 503),
            "node {node} refuses the feed of {}: {refused}",
            self.user
        );
        if refused.status == 410 {
            self.position = None;
        }
        Ok(Err(refused.to_string()))
    }

    /// Reads the feed up to the position `end` from a healthy node. Then records that node's `/v1/overview` response
    /// (the user's rooms) in the history.
    pub(super) async fn drain_to(&mut self, node: u64, end: &str) -> Result<()> {
        while self.position.is_none() {
            self.fetch_overview(node).await?;
        }
        loop {
            let position = self.position.clone().context("the overview sets a position")?;
            let call = Call::get(format!("/v1/sync?position={position}")).as_user(&self.user);
            self.client.record(Kind::Invoke, READ, Entry::of(&self.user, node));
            let answer = retry_until_status(&self.client.stage, node, call.min_position(end), 200).await?;
            let (events, more) = self.parse_sync(&answer)?;
            self.record_received(
                node,
                Received {
                    events,
                    is_expired: false,
                },
            );
            if !more {
                break;
            }
        }
        self.client
            .record(Kind::Invoke, DRAIN_ROOMS, Entry::of(&self.user, node));
        let call = Call::get("/v1/overview").as_user(&self.user).min_position(end);
        let (rooms, _) = overview(&retry_until_status(&self.client.stage, node, call, 200).await?)?;
        let value = Some(json!(rooms));
        self.client.record(
            Kind::Ok,
            DRAIN_ROOMS,
            Entry {
                value,
                ..Entry::of(&self.user, node)
            },
        );
        Ok(())
    }
}

fn take<T: DeserializeOwned>(json: &mut Value, field: &str) -> Result<T> {
    let found = json.get_mut(field).with_context(|| format!("no {field}"))?;
    Ok(serde_json::from_value(found.take())?)
}

fn overview(answer: &Response) -> Result<(Vec<FeedItem>, String)> {
    let mut json = answer.json()?;
    Ok((take(&mut json, "rooms")?, take(&mut json, "position")?))
}

fn parse_event(event: String, data: Value) -> Result<FeedItem> {
    let parsed: FeedItem = serde_json::from_value(data.clone()).with_context(|| format!("{event}: {data}"))?;
    Ok(FeedItem { event, ..parsed })
}

/// Returns whether the error is a broken or silent connection, rather than malformed data.
fn is_disconnect(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| cause.is::<reqwest::Error>()) || error.to_string().starts_with("no event within")
}
