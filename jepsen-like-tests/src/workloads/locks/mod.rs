//! The lock workloads: clients acquire, renew, lose and release a few locks, and increment counters while holding them.
//! In `locks`, fencing tokens guard the counters. In `locks-unfenced` nothing guards them, so that workload is expected
//! to lose updates.

mod contender;
mod fence;
mod holder;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use futures::future::BoxFuture;
use reqwest::Method;
use serde_json::{Value, json};

use self::contender::Contender;
use self::fence::Fence;
use super::client::{ATTEMPT_TIMEOUT, Client, Reply, retry_until_status};
use super::{RunContext, Workload};
use crate::checker::Checker;
use crate::checker::locks::{DRAIN as DRAIN_LOCK, LockChecker};
use crate::checker::updates::{DRAIN as DRAIN_COUNTER, Updates};
use crate::history::{Entry, Kind};
use crate::http::{Call, Response, encoded};

/// The parameters of a lock workload.
#[derive(Debug, Clone, Copy)]
pub(super) struct LockParams {
    /// The prefix of the workload's lock names, which its counter names also contain.
    name: &'static str,
    locks: u64,
    contenders: u64,
    /// The ttls from which each attempt picks one. The same applies to `waits_ms`.
    ttls_ms: &'static [u64],
    waits_ms: &'static [u64],
    /// Whether writes carry the fencing token.
    is_fenced: bool,
    /// The probability that a client pauses for longer than the ttl between reading and writing, as in a long garbage
    /// collection.
    long_pause_probability: f64,
}

const FENCED: LockParams = LockParams {
    name: "lock",
    locks: 3,
    contenders: 6,
    // The ttls are short, so that locks expire during a run. 2 s is longer than an election.
    ttls_ms: &[500, 1000, 2000],
    waits_ms: &[0, 400, 3000],
    is_fenced: true,
    long_pause_probability: 0.08,
};

const UNFENCED: LockParams = LockParams {
    name: "unfenced",
    locks: 1,
    contenders: 3,
    ttls_ms: &[300],
    waits_ms: &[3000],
    is_fenced: false,
    long_pause_probability: 0.3,
};

/// How long the final check after the faults waits to acquire a lock. It covers the longest ttl plus an election.
const DRAIN_WAIT: Duration = Duration::from_secs(20);

/// The lock workload whose writes are guarded by fencing tokens.
#[derive(Debug, Clone, Copy, Default)]
pub struct Locks;

/// The control workload, whose writes carry no token. It must lose updates, or the test is too weak to find such
/// losses.
#[derive(Debug, Clone, Copy, Default)]
pub struct UnfencedLocks;

#[async_trait]
impl Workload for Locks {
    fn name(&self) -> &'static str {
        "locks"
    }

    fn description(&self) -> &'static str {
        "contenders for a few locks that renew, release, are cancelled or paused, and count under If-Lock"
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        prepare(FENCED, stage).await
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        clients(FENCED, stage)
    }

    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        drain(FENCED, stage).await
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(LockChecker), Box::new(Updates)]
    }
}

#[async_trait]
impl Workload for UnfencedLocks {
    fn name(&self) -> &'static str {
        "locks-unfenced"
    }

    fn description(&self) -> &'static str {
        "a control that must fail: holders that are paused beyond the ttl, and counters without fencing"
    }

    async fn prepare(&self, stage: &Arc<RunContext>) -> Result<()> {
        prepare(UNFENCED, stage).await
    }

    fn clients(&self, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
        clients(UNFENCED, stage)
    }

    async fn drain(&self, stage: &Arc<RunContext>) -> Result<()> {
        drain(UNFENCED, stage).await
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(LockChecker), Box::new(Updates)]
    }
}

fn lock(params: &LockParams, number: u64) -> String {
    format!("{}-{number}", params.name)
}

/// Returns the name of the counter that the lock protects.
fn counter(lock: &str) -> String {
    format!("counter-{lock}")
}

fn counter_path(counter: &str) -> String {
    format!("/v1/users/{}", encoded(counter))
}

fn lock_path(lock: &str) -> String {
    format!("/v1/locks/{}", encoded(lock))
}

/// Returns the counter's value from a response.
fn counter_value(answer: &Response) -> Result<u64> {
    let user = answer.json()?;
    let shown = user.get("display_name").and_then(Value::as_str);
    let shown = shown.with_context(|| format!("a counter without a value: {answer}"))?;
    shown
        .parse()
        .with_context(|| format!("the counter is not a number: {answer}"))
}

async fn prepare(params: LockParams, stage: &Arc<RunContext>) -> Result<()> {
    let mut client = Client::new(stage, &format!("{}-begin", params.name), 0);
    for lock in (0..params.locks).map(|number| lock(&params, number)) {
        let (node, key) = (client.node(), format!("begin-{lock}"));
        let call = Call::post("/v1/users", &json!({ "user": counter(&lock), "display_name": "0" }));
        retry_until_status(stage, node, call.key(&key), 201).await?;
    }
    Ok(())
}

fn clients(params: LockParams, stage: &Arc<RunContext>) -> Vec<BoxFuture<'static, Result<()>>> {
    let fence = Arc::new(Fence::default());
    let mut clients: Vec<BoxFuture<'static, Result<()>>> = Vec::new();
    for number in 0..params.contenders {
        let client = Client::new(stage, params.name, number);
        let contender = Contender {
            client,
            params,
            fence: fence.clone(),
        };
        clients.push(Box::pin(contender.work()));
    }
    if params.is_fenced {
        let onlooker = Client::new(stage, "onlooker", 0);
        clients.push(Box::pin(contender::observe(onlooker, params)));
    }
    clients
}

/// Checks that each lock can be acquired after the faults, and reads each counter's final value.
async fn drain(params: LockParams, stage: &Arc<RunContext>) -> Result<()> {
    for number in 0..params.locks {
        let lock = lock(&params, number);
        let mut client = Client::new(stage, &format!("{}-end", params.name), number);
        let node = client.node();
        let entry = |key: &str| Entry {
            key: Some(key.to_owned()),
            node: Some(node),
            ..Entry::default()
        };
        client.record(Kind::Invoke, DRAIN_LOCK, entry(&lock));
        let wait_ms = u64::try_from(DRAIN_WAIT.as_millis())?;
        let ask = json!({ "owner": client.unique_name(), "ttl_ms": 500, "wait_ms": wait_ms });
        let call = Call::put(lock_path(&lock), &ask);
        match client
            .send_until_decided(node, call, DRAIN_WAIT, ATTEMPT_TIMEOUT)
            .await?
        {
            Reply::Decided(answer) if answer.status == 200 => {
                let token = answer
                    .json()?
                    .get("token")
                    .and_then(Value::as_u64)
                    .context("a grant without a token")?;
                client.record(Kind::Ok, DRAIN_LOCK, entry(&lock));
                let release = Call::new(Method::DELETE, format!("{}?token={token}", lock_path(&lock)));
                client
                    .send_until_decided(node, release, Duration::ZERO, ATTEMPT_TIMEOUT)
                    .await?;
            }
            reply => client.record_failure(DRAIN_LOCK, &lock, reply),
        }
        let counter = counter(&lock);
        client.record(Kind::Invoke, DRAIN_COUNTER, entry(&counter));
        let answer = retry_until_status(stage, node, Call::get(counter_path(&counter)), 200).await?;
        let value = Some(json!(counter_value(&answer)?));
        client.record(
            Kind::Ok,
            DRAIN_COUNTER,
            Entry {
                value,
                ..entry(&counter)
            },
        );
    }
    Ok(())
}
