//! A member of the consumer group. It simulates a crash by dropping its batch, or by closing its connection while it
//! waits for one.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rand::RngExt;
use serde_json::json;

use super::{HighestSeqs, delivery};
use crate::checker::consumers::{ACK, DELIVER, Delivery, NACK, PROCESS};
use crate::history::{Entry, Kind};
use crate::http::{Call, Response};
use crate::workloads::RunContext;
use crate::workloads::client::{ATTEMPT_TIMEOUT, Client, Reply};

pub(super) const GROUP: &str = "workers";
pub(super) const PATH: &str = "/v1/consumers/workers";
const VISIBILITY_MS: u64 = 1000;
/// The largest `attempts_max` that a consumer group allows. The workload uses it so that the group never gives up on
/// delivering a change.
const ATTEMPTS_MAX: u64 = 1000;
const BATCH_MAX: u64 = 1000;
/// The maximum size of a small batch. One request in `SMALL_ONE_IN` asks for a small batch, so that the changes of one
/// room are split over several batches.
const SMALL_BATCH_MAX: u64 = 3;
const SMALL_ONE_IN: u32 = 4;
const WAIT: Duration = Duration::from_millis(500);
const THINK: Duration = Duration::from_millis(150);
/// One in this many batches is left unfinished: the member crashes or nacks the rest.
const UNFINISHED_ONE_IN: u32 = 8;
/// One in this many requests for a batch is cancelled within `DROPPED_WITHIN`.
const DROPPED_ONE_IN: u32 = 50;
const DROPPED_WITHIN: Duration = Duration::from_millis(20);

pub(super) fn create_group() -> Call {
    let settings = json!({ "events": ["message"], "visibility_ms": VISIBILITY_MS, "attempts_max": ATTEMPTS_MAX });
    Call::put(PATH, &settings)
}

pub(super) struct Member {
    client: Client,
    processed: Arc<HighestSeqs>,
}

/// A delivery's id and its message. The message is `None` if it belongs to another workload.
type Item = (String, Option<Delivery>);

impl Member {
    pub(super) fn new(stage: &Arc<RunContext>, number: u64, processed: Arc<HighestSeqs>) -> Self {
        let client = Client::new(stage, "member", number);
        Self { client, processed }
    }

    pub(super) async fn work(mut self) -> Result<()> {
        while !self.client.is_stopping() {
            let rng = &mut self.client.rng;
            let max = match rng.random_ratio(1, SMALL_ONE_IN) {
                true => rng.random_range(1..=SMALL_BATCH_MAX),
                false => BATCH_MAX,
            };
            let lifetime = match rng.random_ratio(1, DROPPED_ONE_IN) {
                true => DROPPED_WITHIN.mul_f64(rng.random_range(0.0..1.0)),
                false => Duration::MAX,
            };
            let batch = self.next(max, lifetime).await?;
            if self.client.rng.random_ratio(1, UNFINISHED_ONE_IN) {
                self.abandon_batch(&batch).await?;
            } else {
                self.process(&batch);
                self.reply(ACK, "ack", &batch).await?;
            }
            self.client.pause(THINK).await;
        }
        Ok(())
    }

    /// Fetches, processes and acknowledges one batch without crashing. Returns whether the batch was non-empty.
    pub(super) async fn finish_batch(&mut self) -> Result<bool> {
        let batch = self.next(BATCH_MAX, Duration::MAX).await?;
        self.process(&batch);
        self.reply(ACK, "ack", &batch).await?;
        Ok(!batch.is_empty())
    }

    async fn abandon_batch(&mut self, batch: &[Item]) -> Result<()> {
        let processed = self.client.rng.random_range(0..=batch.len());
        let acknowledged = self.client.rng.random_range(0..=processed);
        self.process(&batch[..processed]);
        self.reply(ACK, "ack", &batch[..acknowledged]).await?;
        if self.client.rng.random_ratio(1, 3) {
            self.reply(NACK, "nack", &batch[acknowledged..]).await?;
        }
        Ok(())
    }

    /// Fetches the next batch. Returns an empty one if the request fails or takes longer than `lifetime`.
    async fn next(&mut self, max: u64, lifetime: Duration) -> Result<Vec<Item>> {
        let node = self.client.node();
        let (entry, value) = (Entry::of(GROUP, node), Some(json!(VISIBILITY_MS)));
        self.client
            .record(Kind::Invoke, DELIVER, Entry { value, ..entry.clone() });
        let wanted = json!({ "max": max, "wait_ms": WAIT.as_millis() as u64 });
        let request =
            self.client
                .send_until_decided(node, Call::post(format!("{PATH}/next"), &wanted), WAIT, ATTEMPT_TIMEOUT);
        let reply = tokio::time::timeout(lifetime, request).await;
        match reply.unwrap_or_else(|_| Ok(Reply::Unknown("the member died".to_owned())))? {
            Reply::Decided(answer) => {
                let batch = items(&answer).with_context(|| format!("next is answered with {answer}"))?;
                ensure!(
                    batch.len() as u64 <= max,
                    "the response has more than the {max} deliveries that were requested: {answer}"
                );
                let value = Some(json!(own(&batch)));
                self.client.record(Kind::Ok, DELIVER, Entry { value, ..entry });
                Ok(batch)
            }
            reply => {
                self.client.record_failure(DELIVER, GROUP, reply);
                Ok(Vec::new())
            }
        }
    }

    fn process(&mut self, batch: &[Item]) {
        let deliveries = own(batch);
        if deliveries.is_empty() {
            return;
        }
        let entry = Entry {
            key: Some(GROUP.to_owned()),
            ..Entry::default()
        };
        let value = Some(json!(deliveries));
        self.client
            .record(Kind::Invoke, PROCESS, Entry { value, ..entry.clone() });
        self.client.record(Kind::Ok, PROCESS, entry);
        for delivery in deliveries {
            self.processed.observe(&delivery.room, delivery.seq);
        }
    }

    /// Sends an ack or a nack, without retrying. If it is lost, the group must deliver the changes again.
    async fn reply(&mut self, f: &str, verb: &str, batch: &[Item]) -> Result<()> {
        if batch.is_empty() {
            return Ok(());
        }
        let node = self.client.node();
        let own_ids: Vec<&String> = own(batch).iter().map(|delivery| &delivery.id).collect();
        let (entry, value) = (Entry::of(GROUP, node), Some(json!(own_ids)));
        self.client.record(Kind::Invoke, f, Entry { value, ..entry.clone() });
        let ids: Vec<&String> = batch.iter().map(|(id, _)| id).collect();
        let call = Call::post(format!("{PATH}/{verb}"), &json!({ "ids": ids }));
        match self.client.send(node, call).await? {
            Reply::Decided(answer) => {
                answer.expect_status(204).context(verb.to_owned())?;
                self.client.record(Kind::Ok, f, entry);
            }
            reply => self.client.record_failure(f, GROUP, reply),
        }
        Ok(())
    }
}

fn items(answer: &Response) -> Result<Vec<Item>> {
    let json = answer.json()?;
    ensure!(
        json["lost"].is_null(),
        "the consumer group has lost changes: they expired before they were delivered"
    );
    let mut batch = Vec::new();
    for change in json["deliveries"].as_array().context("no deliveries")? {
        ensure!(
            change["event"] == "message",
            "the consumer group subscribed only to messages, but received {change}"
        );
        let id = change["id"].as_str().context("no id")?;
        let attempt = change["attempt"].as_u64().context("no attempt")?;
        batch.push((id.to_owned(), delivery(id, attempt, change)?));
    }
    Ok(batch)
}

fn own(batch: &[Item]) -> Vec<&Delivery> {
    batch.iter().filter_map(|(_, delivery)| delivery.as_ref()).collect()
}
