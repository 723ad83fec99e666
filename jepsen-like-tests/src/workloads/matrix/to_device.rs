//! The `matrix-to-device` workload: clients send to-device messages, and devices get them with `/sync`. Every request
//! goes to a random node.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use futures::future::BoxFuture;
use rand::RngExt;
use serde_json::{Value, json};

use super::devices::{Device, create_user};
use super::follower::token;
use super::{API, RESEND_ONE_IN, send_until_known};
use crate::checker::Checker;
use crate::checker::matrix::to_device::{DRAIN, SEND, SYNC, ToDevice};
use crate::history::{Entry, Kind};
use crate::http::Call;
use crate::wait::Deadline;
use crate::workloads::client::{Client, HEALTHY_TIMEOUT, Reply};
use crate::workloads::{RunContext, Workload};

const SENDERS: u64 = 3;
const RECIPIENTS: u64 = 3;
/// The maximum pause between two requests of a client.
const THINK: Duration = Duration::from_millis(500);
/// How long a sync may wait for a message.
const POLL: Duration = Duration::from_millis(500);
/// The API's limit on the messages in one response.
const MESSAGES_MAX: usize = 100;
/// The first device syncs only after one in this many pauses, so that its messages often exceed that limit.
const SLOW_ONE_IN: u32 = 80;
/// One in this many responses is discarded, as if it had been lost. The next sync must have its messages again.
const DISCARD_ONE_IN: u32 = 8;

#[derive(Default)]
pub struct MatrixToDevice {
    /// The devices that send, and those that receive.
    devices: OnceLock<(Vec<Device>, Vec<Device>)>,
    /// The recipients that have stopped. The drain continues their syncs. The lock is never held across an await.
    stopped: Arc<Mutex<Vec<Recipient>>>,
}

#[async_trait]
impl Workload for MatrixToDevice {
    fn name(&self) -> &'static str {
        "matrix-to-device"
    }

    fn description(&self) -> &'static str {
        "Matrix clients that send to-device messages with transaction ids, and devices that get them with /sync"
    }

    fn needs_accounts(&self) -> bool {
        true
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        let senders = create_user(stage, "device-sender", SENDERS).await?;
        let recipients = create_user(stage, "device-recipient", RECIPIENTS).await?;
        let is_first = self.devices.set((senders, recipients)).is_ok();
        ensure!(is_first, "the workload was prepared twice");
        Ok(())
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        let (senders, recipients) = self.devices.get().expect("the workload is prepared");
        let mut clients: Vec<BoxFuture<'static, Result<()>>> = Vec::new();
        for (number, sender) in (0..).zip(senders.clone()) {
            let (mut client, recipients) = (Client::new(stage, "device-sender", number), recipients.clone());
            clients.push(Box::pin(async move {
                while !client.is_stopping() {
                    send(&mut client, &sender, &recipients).await?;
                    client.pause(THINK).await;
                }
                Ok(())
            }));
        }
        for (number, device) in (0..).zip(recipients.clone()) {
            let mut recipient = Recipient {
                client: Client::new(stage, "device-recipient", number),
                device,
                since: None,
            };
            let stopped = self.stopped.clone();
            clients.push(Box::pin(async move {
                recipient.follow(if number == 0 { SLOW_ONE_IN } else { 1 }).await?;
                stopped.lock().expect("no holder of this lock panics").push(recipient);
                Ok(())
            }));
        }
        clients
    }

    async fn drain(&self, _: &Arc<RunContext>) -> Result<()> {
        let recipients = std::mem::take(&mut *self.stopped.lock().expect("no holder of this lock panics"));
        for mut recipient in recipients {
            let deadline = Deadline::new("a device has all its messages", HEALTHY_TIMEOUT);
            // A sync that does not wait shows the latest state.
            while recipient.sync(DRAIN, Duration::ZERO).await? != Some(0) {
                deadline.wait_or_fail("the sync failed, or got a message").await?;
            }
        }
        Ok(())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(ToDevice)]
    }
}

/// Sends a message to one of the devices, or with `*` to all. Its text is also the transaction id.
async fn send(client: &mut Client, sender: &Device, recipients: &[Device]) -> Result<()> {
    let (node, text, one) = (client.node(), client.unique_name(), client.pick(recipients));
    let (named, devices): (&str, Vec<&String>) = match client.rng.random_bool(0.5) {
        true => (&one.id, vec![&one.id]),
        false => ("*", recipients.iter().map(|device| &device.id).collect()),
    };
    let body = json!({ "messages": { &one.user_id: { named: { "text": text } } } });
    let call = Call::put(format!("{API}/sendToDevice/test.torture.note/{text}"), &body).token(&sender.token);
    let entry = Entry {
        value: Some(json!(devices)),
        ..Entry::of(&text, node)
    };
    client.record(Kind::Invoke, SEND, entry);
    match send_until_known(client, node, &call).await? {
        (node, Reply::Decided(answer)) => {
            answer.expect_status(200).with_context(|| format!("sending {text}"))?;
            client.record(Kind::Ok, SEND, Entry::of(&text, node));
        }
        (_, reply) => {
            client.record_failure(SEND, &text, reply);
            return Ok(());
        }
    }
    if client.rng.random_ratio(1, RESEND_ONE_IN) {
        // The pause lets a device get and acknowledge the message first.
        client.pause(THINK).await;
        let node = client.node();
        if let Reply::Decided(again) = client.send(node, call).await? {
            again.expect_status(200).with_context(|| format!("repeating {text}"))?;
        }
    }
    Ok(())
}

struct Recipient {
    client: Client,
    device: Device,
    /// The token of the last sync that was recorded as successful.
    since: Option<String>,
}

impl Recipient {
    async fn follow(&mut self, sync_one_in: u32) -> Result<()> {
        let mut has_more = false;
        while !self.client.is_stopping() {
            if has_more || self.client.rng.random_ratio(1, sync_one_in) {
                let wait = *self.client.pick(&[Duration::ZERO, POLL, POLL]);
                has_more = self.sync(SYNC, wait).await?.is_none_or(|count| count >= MESSAGES_MAX);
            }
            self.client.pause(THINK).await;
        }
        Ok(())
    }

    /// Records one sync as the operation `f`. Returns the number of messages, or `None` if the sync failed. The next
    /// sync then starts from the same token.
    async fn sync(&mut self, f: &str, wait: Duration) -> Result<Option<usize>> {
        let (client, id) = (&mut self.client, &self.device.id);
        let since = self.since.as_ref().map(|since| format!("&since={since}"));
        let path = format!("{API}/sync?timeout={}{}", wait.as_millis(), since.unwrap_or_default());
        let (node, call) = (client.node(), Call::get(path).token(&self.device.token));
        client.record(Kind::Invoke, f, Entry::of(id, node));
        let is_discarded = client.rng.random_ratio(1, DISCARD_ONE_IN);
        let received = match client.send_with_wait(node, call, wait).await? {
            Reply::Decided(_) if is_discarded => Err("the response was discarded".to_owned()),
            Reply::Decided(answer) => Ok(answer.expect_status(200).context("syncing")?.json()?),
            Reply::NotApplied(error) | Reply::Unknown(error) => Err(error),
        };
        let answer = match received {
            Ok(answer) => answer,
            Err(error) => {
                client.record_failure(f, id, Reply::NotApplied(error));
                return Ok(None);
            }
        };
        let events = answer["to_device"]["events"].as_array().into_iter().flatten();
        let texts: Vec<&Value> = events.map(|event| &event["content"]["text"]).collect();
        let entry = Entry {
            value: Some(json!(texts)),
            ..Entry::of(id, node)
        };
        client.record(Kind::Ok, f, entry);
        self.since = Some(token(&answer["next_batch"])?);
        Ok(Some(texts.len()))
    }
}
