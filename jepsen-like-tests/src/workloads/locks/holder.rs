//! The actions of a client that holds a lock: it renews the lock, increments its counter, and writes to the fenced
//! resource. Finally it releases the lock or lets it expire.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use rand::RngExt;
use reqwest::Method;
use serde_json::{Value, json};

use super::fence::Fence;
use super::{LockParams, counter, counter_path, counter_value, lock_path};
use crate::checker::locks::{FENCE, LOST, RELEASE, RENEW, TokenRequest};
use crate::checker::updates::{ADD, Added, Addition};
use crate::history::{Entry, Kind};
use crate::http::{Call, Response, encoded};
use crate::workloads::client::{ATTEMPT_TIMEOUT, Client, Reply};

/// The maximum number of actions while holding a lock.
const ACTIONS_MAX: u64 = 4;
/// The probability that a lock is left to expire instead of being released.
const ABANDON_PROBABILITY: f64 = 0.25;
/// The length of a long pause, as a multiple of the ttl.
const LONG_PAUSE: f64 = 1.6;

pub(super) struct Hold<'a> {
    pub(super) client: &'a mut Client,
    pub(super) params: LockParams,
    pub(super) fence: &'a Fence,
    pub(super) lock: &'a str,
    pub(super) token: u64,
    pub(super) ttl: Duration,
}

/// Whether the holder may continue after an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Next {
    Continue,
    /// The holder must stop writing, because an earlier request with an unknown outcome may still take effect.
    Release,
    Lost,
}

impl Hold<'_> {
    pub(super) async fn work(mut self) -> Result<()> {
        let actions = self.client.rng.random_range(1..=ACTIONS_MAX);
        let mut next = Next::Continue;
        for _ in 0..actions {
            next = match self.client.rng.random_range(0..10) {
                0..3 => self.renew().await?,
                3..5 => self.write_to_fence(),
                _ => self.add().await?,
            };
            if next != Next::Continue {
                break;
            }
        }
        if next != Next::Lost && !self.client.rng.random_bool(ABANDON_PROBABILITY) {
            self.release().await?;
        }
        Ok(())
    }

    fn entry(&self, key: &str, node: u64) -> Entry {
        Entry {
            key: Some(key.to_owned()),
            node: Some(node),
            ..Entry::default()
        }
    }

    async fn renew(&mut self) -> Result<Next> {
        let (node, token) = (self.client.node(), self.token);
        // Without a ttl, the lock is renewed with its previous ttl.
        let ttl_ms = self
            .client
            .rng
            .random_bool(0.5)
            .then(|| u64::try_from(self.ttl.as_millis()))
            .transpose()?;
        let under = TokenRequest { token, ttl_ms };
        let entry = self.entry(self.lock, node);
        let value = Some(json!(under));
        self.client
            .record(Kind::Invoke, RENEW, Entry { value, ..entry.clone() });
        let call = Call::post(format!("{}/renew", lock_path(self.lock)), &json!(under));
        // Renew without an idempotency key, as the API's documentation advises.
        let reply = self.client.send(node, call).await?;
        self.end(RENEW, entry, reply, 200, |_| Ok((None, None)))
    }

    async fn release(&mut self) -> Result<()> {
        let (node, token) = (self.client.node(), self.token);
        let entry = self.entry(self.lock, node);
        let value = Some(json!(TokenRequest { token, ttl_ms: None }));
        self.client
            .record(Kind::Invoke, RELEASE, Entry { value, ..entry.clone() });
        let call = Call::new(Method::DELETE, format!("{}?token={token}", lock_path(self.lock)));
        let reply = self
            .client
            .send_until_decided(node, call, Duration::ZERO, ATTEMPT_TIMEOUT)
            .await?;
        self.end(RELEASE, entry, reply, 204, |_| Ok((None, None)))?;
        Ok(())
    }

    /// Reads the counter, and sets it to one more.
    async fn add(&mut self) -> Result<Next> {
        let (node, token, is_fenced) = (self.client.node(), self.token, self.params.is_fenced);
        let counter = counter(self.lock);
        let lock = self.lock.to_owned();
        let entry = self.entry(&counter, node);
        let value = Some(json!(Addition { lock, token, is_fenced }));
        self.client.record(Kind::Invoke, ADD, Entry { value, ..entry.clone() });
        let read = match self.client.send(node, Call::get(counter_path(&counter))).await? {
            Reply::Decided(answer) if answer.status == 200 => answer,
            Reply::Decided(answer) => bail!("failed to read an existing counter: {answer}"),
            // Only the read failed, so nothing was written.
            Reply::NotApplied(error) | Reply::Unknown(error) => {
                self.client.record_failure(ADD, &counter, Reply::NotApplied(error));
                return Ok(Next::Continue);
            }
        };
        let from = counter_value(&read)?;
        if self.client.rng.random_bool(self.params.long_pause_probability) {
            tokio::time::sleep(self.ttl.mul_f64(LONG_PAUSE)).await;
        }
        let body = json!({ "display_name": (from + 1).to_string() });
        let mut call = Call::new(Method::PATCH, counter_path(&counter)).json(&body);
        if is_fenced {
            call = call.header("If-Lock", format!("{};token={token}", encoded(self.lock)));
        }
        let reply = self
            .client
            .send_until_decided(node, call, Duration::ZERO, ATTEMPT_TIMEOUT)
            .await?;
        self.end(ADD, entry, reply, 200, |answer| {
            let rev = answer.json()?.get("rev").and_then(Value::as_u64);
            let rev = rev.with_context(|| format!("no rev: {answer}"))?;
            // The response to a retried write shows the counter's current state. If another write has changed the
            // counter since, the revision of this write is unknown.
            let rev = (counter_value(answer)? == from + 1).then_some(rev);
            Ok((Some(json!(Added { from })), rev))
        })
    }

    fn write_to_fence(&mut self) -> Next {
        let token = self.token;
        let entry = Entry {
            key: Some(self.lock.to_owned()),
            ..Entry::default()
        };
        let value = Some(json!(TokenRequest { token, ttl_ms: None }));
        self.client
            .record(Kind::Invoke, FENCE, Entry { value, ..entry.clone() });
        let seq = self.fence.write(self.lock, token);
        let kind = if seq.is_some() { Kind::Ok } else { Kind::Fail };
        self.client.record(kind, FENCE, Entry { seq, ..entry });
        if seq.is_some() { Next::Continue } else { Next::Lost }
    }

    /// Records the completion of an operation, and returns whether the holder may continue.
    fn end(
        &mut self,
        f: &str,
        entry: Entry,
        reply: Reply,
        status: u16,
        done: impl FnOnce(&Response) -> Result<(Option<Value>, Option<u64>)>,
    ) -> Result<Next> {
        match reply {
            Reply::Decided(answer) if answer.status == status => {
                let (value, rev) = done(&answer)?;
                self.client.record(Kind::Ok, f, Entry { value, rev, ..entry });
                Ok(Next::Continue)
            }
            Reply::Decided(answer) if answer.status == 412 && answer.code() == "lock_lost" => {
                let (value, error) = (Some(json!(LOST)), Some(answer.to_string()));
                self.client.record(Kind::Fail, f, Entry { value, error, ..entry });
                Ok(Next::Lost)
            }
            Reply::Decided(answer) => bail!("{f}: {answer}"),
            reply => {
                let next = if matches!(reply, Reply::Unknown(_)) {
                    Next::Release
                } else {
                    Next::Continue
                };
                self.client
                    .record_failure(f, entry.key.as_deref().unwrap_or_default(), reply);
                Ok(next)
            }
        }
    }
}
