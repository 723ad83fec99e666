//! The `consumers` workload: messages are delivered to a consumer group whose members crash, and to hooks whose
//! receiver fails half the time.
//!
//! The group gets the messages of all rooms. Its members acknowledge those of other workloads, but do not record them
//! in the history. Each room has its own hook, because a hook that backs off could never keep up with the other
//! workloads' rooms.

mod hooks;
mod member;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use futures::FutureExt;
use futures::future::BoxFuture;
use rand::RngExt;
use serde_json::{Value, json};

use self::hooks::Hooks;
use self::member::{GROUP, Member, PATH};
use super::client::{ATTEMPT_TIMEOUT, Client, HEALTHY_TIMEOUT, Reply, first_node, retry_until_status, seq_of};
use super::{RunContext, Workload};
use crate::chat::messages;
use crate::checker::Checker;
use crate::checker::consumers::{Consumers as ConsumerChecker, Counters, DRAIN, Delivery, SEND};
use crate::history::{Entry, Kind};
use crate::http::Call;

const ROOMS: [&str; 6] = ["queue-0", "queue-1", "queue-2", "queue-3", "queue-4", "queue-5"];
const SENDERS: u64 = 3;
const MEMBERS: u64 = 3;
/// The maximum number of messages in a burst. Bursts ensure that members get batches of several messages.
const BURST_MAX: u64 = 5;
/// The maximum pause between bursts of messages. It results in about two messages a second per room. A hook can keep up
/// with that: it delivers about six a second even if it backs off half the time.
const THINK: Duration = Duration::from_millis(1500);

#[derive(Debug, Default)]
pub struct Consumers {
    sent: Arc<HighestSeqs>,
    processed: Arc<HighestSeqs>,
    hooks: OnceLock<Hooks>,
}

/// The highest message sequence number seen in each room. Used only to decide when to stop waiting for deliveries at
/// the end of a run.
#[derive(Debug, Default)]
struct HighestSeqs(Mutex<BTreeMap<String, u64>>);

impl HighestSeqs {
    fn observe(&self, room: &str, seq: u64) {
        let mut rooms = self.0.lock().expect("no holder of this lock panics");
        let highest = rooms.entry(room.to_owned()).or_default();
        *highest = seq.max(*highest);
    }

    fn of(&self, room: &str) -> u64 {
        let rooms = self.0.lock().expect("no holder of this lock panics");
        rooms.get(room).copied().unwrap_or_default()
    }

    /// Returns the number of messages by which `self` is behind `goal`.
    fn lag_behind(&self, goal: &Self) -> u64 {
        ROOMS
            .iter()
            .map(|room| goal.of(room).saturating_sub(self.of(room)))
            .sum()
    }
}

#[async_trait]
impl Workload for Consumers {
    fn name(&self) -> &'static str {
        "consumers"
    }

    fn description(&self) -> &'static str {
        "three members of a group that crash while processing, and hooks whose receiver fails half the time"
    }

    fn needs_receiver(&self) -> bool {
        true
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        let node = first_node(stage)?;
        for room in ROOMS {
            stage.cluster.create_room(node, room).await?;
        }
        // Retry, because a new cluster of version 0.2.0 or earlier refuses consumer groups for a moment after it is ready.
        retry_until_status(stage, node, member::create_group(), 200).await?;
        let hooks = Hooks::create(stage).await?;
        self.hooks.set(hooks).ok().context("the workload was already prepared")
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let sender = |number| send_bursts(Client::new(stage, "producer", number), self.sent.clone()).boxed();
        let member = |number| Member::new(stage, number, self.processed.clone()).work().boxed();
        (0..SENDERS).map(sender).chain((0..MEMBERS).map(member)).collect()
    }

    /// Consumes until all sent messages have arrived or deliveries stop. The checker reports any that are missing.
    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        let mut last = Member::new(stage, MEMBERS, self.processed.clone());
        let mut came = Instant::now();
        while self.processed.lag_behind(&self.sent) > 0 && came.elapsed() < HEALTHY_TIMEOUT {
            if last.finish_batch().await? {
                came = Instant::now();
            }
        }
        let hooks = self.hooks.get().context("the workload was not prepared")?;
        hooks.wait_for(&self.sent).await?;

        let (mut client, node) = (Client::new(stage, "consumer-end", 0), first_node(stage)?);
        let entry = Entry::of(GROUP, node);
        client.record(Kind::Invoke, DRAIN, entry.clone());
        let answer = retry_until_status(stage, node, Call::get(PATH), 200).await?;
        let counters: Counters =
            serde_json::from_slice(&answer.body).with_context(|| format!("not a group: {answer}"))?;
        let value = Some(json!(counters));
        client.record(Kind::Ok, DRAIN, Entry { value, ..entry });
        Ok(())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(ConsumerChecker)]
    }
}

async fn send_bursts(mut client: Client, sent: Arc<HighestSeqs>) -> Result<()> {
    while !client.is_stopping() {
        let room = *client.pick(&ROOMS);
        for _ in 0..client.rng.random_range(1..=BURST_MAX) {
            let (node, text) = (client.node(), client.unique_name());
            let (entry, value) = (Entry::of(room, node), Some(json!(text)));
            client.record(Kind::Invoke, SEND, Entry { value, ..entry.clone() });
            let call = Call::post(messages(room), &json!({ "text": text }));
            match client
                .send_until_decided(node, call, Duration::ZERO, ATTEMPT_TIMEOUT)
                .await?
            {
                Reply::Decided(answer) if answer.status == 201 => {
                    let seq = seq_of(&answer)?;
                    client.record(
                        Kind::Ok,
                        SEND,
                        Entry {
                            seq: Some(seq),
                            ..entry
                        },
                    );
                    sent.observe(room, seq);
                }
                Reply::Decided(answer) => bail!("unexpected response to a message sent to a public room: {answer}"),
                reply => {
                    client.record_failure(SEND, room, reply);
                    break;
                }
            }
        }
        client.pause(THINK).await;
    }
    Ok(())
}

/// Extracts the message from a change. Returns `None` if its room belongs to another workload.
fn delivery(id: &str, attempt: u64, change: &Value) -> Result<Option<Delivery>> {
    let missing = |what| format!("a message without {what}: {change}");
    let room = change["room"].as_str().with_context(|| missing("room"))?;
    if !ROOMS.contains(&room) {
        return Ok(None);
    }
    Ok(Some(Delivery {
        id: id.to_owned(),
        attempt,
        room: room.to_owned(),
        seq: change["data"]["seq"].as_u64().with_context(|| missing("seq"))?,
        text: change["data"]["text"]
            .as_str()
            .with_context(|| missing("text"))?
            .to_owned(),
    }))
}
