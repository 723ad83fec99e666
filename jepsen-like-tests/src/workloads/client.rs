//! The client that all workloads use. It classifies responses for the history, and retries with an idempotency key.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::RunContext;
use crate::history::{Entry, Kind, Process};
use crate::http::{Call, NoResponse, Response};

/// The time-out of one attempt. A request that times out has an unknown outcome.
pub(super) const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
/// The extra time that a client waits for a response after the request's own time-out.
const MARGIN: Duration = Duration::from_millis(500);
/// How long a client avoids a node after a failed request, so that one paused node does not block all clients.
const AVOID_FOR: Duration = Duration::from_secs(2);
/// One in this many operations may go to an avoided node, because a broken node's responses need checking too.
const ANY_NODE_ONE_IN: u32 = 16;
/// The delay after a failed request, so that a cluster without a leader is not flooded. It is random, so that clients
/// do not all retry at once.
const BACK_OFF_MS: std::ops::Range<u64> = 20..100;
/// The delay between two attempts in `retry_until_status`.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// How long a workload's setup and its final reads wait for the cluster to be healthy.
pub(super) const HEALTHY_TIMEOUT: Duration = Duration::from_secs(30);

/// The meaning of a response, according to the API's documentation.
#[derive(Debug)]
pub(super) enum Reply {
    /// The request succeeded, or was refused because of the stored state. A retry with the same idempotency key would
    /// get the same result.
    Decided(Response),
    /// The request certainly had no effect.
    NotApplied(String),
    /// The request may have taken effect, or may still do so.
    Unknown(String),
}

/// Classifies a response. Returns an error if the response or the workload's request violates the API.
pub(super) fn classify(answer: Result<Response, NoResponse>) -> Result<Reply> {
    let answer = match answer {
        Ok(answer) => answer,
        Err(error @ NoResponse::NotSent(_)) => return Ok(Reply::NotApplied(error.to_string())),
        Err(error @ NoResponse::Unknown(_)) => return Ok(Reply::Unknown(error.to_string())),
    };
    let json = answer.json().unwrap_or_default();
    let outcome = json.get("outcome").and_then(Value::as_str);
    // An error of the Matrix API has no outcome. Its status says whether a write may have been applied.
    let outcome = outcome.or(json.get("errcode").map(|_| "not_applied"));
    match (answer.status, outcome) {
        (200 | 201 | 202 | 204, _) | (403 | 404 | 409 | 410 | 412 | 422, Some("not_applied")) => {
            Ok(Reply::Decided(answer))
        }
        (429 | 503 | 507, Some("not_applied")) => Ok(Reply::NotApplied(answer.to_string())),
        (500.., _) => Ok(Reply::Unknown(answer.to_string())),
        _ => bail!("unexpected response to this request: {answer}"),
    }
}

/// Returns whether the node recognised the request as a retry and did not apply it again. Such a response shows the
/// entity's current state, not its state right after the change.
pub(super) fn is_replayed(answer: &Response) -> bool {
    answer.header("Idempotency-Replayed") == Some("true")
}

/// Returns the seq that a sent message was given.
pub(super) fn seq_of(answer: &Response) -> Result<u64> {
    let seq = answer.json()?.get("seq").and_then(Value::as_u64);
    seq.with_context(|| format!("a message without its seq: {answer}"))
}

/// One client. Its operations are recorded in the history under its `process`.
pub(super) struct Client {
    pub(super) stage: Arc<RunContext>,
    pub(super) process: Process,
    pub(super) rng: ChaCha8Rng,
    /// The client's unique name, which is the prefix of its keys and texts.
    pub(super) name: String,
    /// Whether the client's session may end. Otherwise a 401 violates the API.
    pub(super) may_be_signed_out: bool,
    /// Whether the client prefers the nodes that no fault has reserved.
    pub(super) avoids_faults: bool,
    asked: u64,
    /// The nodes that recently failed a request, with the time until which each is avoided.
    avoided: BTreeMap<u64, Instant>,
}

impl Client {
    /// Creates a client. The pair of `kind` and `number` must be unique within the run.
    pub(super) fn new(stage: &Arc<RunContext>, kind: &str, number: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(stage.seed);
        let kind_salt = kind
            .bytes()
            .fold(0_u32, |sum, byte| sum.rotate_left(5) ^ u32::from(byte));
        rng.set_stream(u64::from(kind_salt) << 32 | number);
        Self {
            stage: stage.clone(),
            process: stage.history.new_client(),
            rng,
            name: format!("{kind}{number}"),
            may_be_signed_out: false,
            avoids_faults: false,
            asked: 0,
            avoided: BTreeMap::new(),
        }
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.stage.is_stopping()
    }

    /// Picks a random node, usually one that is not being avoided.
    pub(super) fn node(&mut self) -> u64 {
        let now = Instant::now();
        self.avoided.retain(|_, until| *until > now);
        let mut nodes = self.stage.cluster.ids();
        if self.avoids_faults {
            let healthy = self.stage.cluster.active_faults.unclaimed(nodes.clone());
            if !healthy.is_empty() {
                nodes = healthy;
            }
        }
        let any_serves = nodes.iter().any(|node| !self.avoided.contains_key(node));
        if any_serves && !self.rng.random_ratio(1, ANY_NODE_ONE_IN) {
            nodes.retain(|node| !self.avoided.contains_key(node));
        }
        nodes[self.rng.random_range(0..nodes.len())]
    }

    /// Returns a new unique string, for use as a text, an idempotency key or a lock owner.
    pub(super) fn unique_name(&mut self) -> String {
        self.asked += 1;
        format!("{}-{}", self.name, self.asked)
    }

    pub(super) fn pick<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        &from[self.rng.random_range(0..from.len())]
    }

    pub(super) fn record(&mut self, kind: Kind, f: &str, entry: Entry) {
        self.stage.history.record(self.process, kind, f, entry);
        if kind == Kind::Info {
            // The operation may still take effect, so continue as a new process in the history.
            self.process = self.stage.history.new_client();
        }
    }

    /// Records the completion of an operation that failed or has an unknown outcome.
    pub(super) fn record_failure(&mut self, f: &str, key: &str, reply: Reply) {
        let (kind, error) = match reply {
            Reply::Decided(answer) => (Kind::Fail, answer.to_string()),
            Reply::NotApplied(error) => (Kind::Fail, error),
            Reply::Unknown(error) => (Kind::Info, error),
        };
        let (key, error) = (Some(key.to_owned()), Some(error));
        self.record(
            kind,
            f,
            Entry {
                key,
                error,
                ..Entry::default()
            },
        );
    }

    /// Avoids the node for a while.
    pub(super) fn avoid(&mut self, node: u64) {
        self.avoided.insert(node, Instant::now() + AVOID_FOR);
    }

    /// Sends the call to the node once, with the time-out [`ATTEMPT_TIMEOUT`].
    pub(super) async fn send(&mut self, node: u64, call: Call) -> Result<Reply> {
        self.send_with_wait(node, call, Duration::ZERO).await
    }

    /// Sends the call to the node once, with the time-out [`ATTEMPT_TIMEOUT`] plus `wait`.
    pub(super) async fn send_with_wait(&mut self, node: u64, call: Call, wait: Duration) -> Result<Reply> {
        let limit = ATTEMPT_TIMEOUT + wait + MARGIN;
        let sent = self.stage.cluster.send(node, call.timeout(ATTEMPT_TIMEOUT + wait));
        let answer = tokio::time::timeout(limit, sent).await;
        if !matches!(&answer, Ok(Ok(answer)) if answer.status < 500) {
            self.avoid(node);
        }
        match answer {
            Ok(Ok(answer)) if answer.status == 401 && self.may_be_signed_out => Ok(Reply::Decided(answer)),
            Ok(answer) => classify(answer),
            Err(_) => Ok(Reply::Unknown(format!("no answer within {limit:?}"))),
        }
    }

    /// Sends the call with an idempotency key, and retries on random nodes until the outcome is known or `wait +
    /// patience` has passed. Each attempt may take [`ATTEMPT_TIMEOUT`] plus `wait`.
    pub(super) async fn send_until_decided(
        &mut self,
        mut node: u64,
        call: Call,
        wait: Duration,
        timeout: Duration,
    ) -> Result<Reply> {
        let call = call.key(&self.unique_name());
        let until = Instant::now() + wait + timeout;
        let mut unknown = None;
        loop {
            match self.send_with_wait(node, call.clone(), wait).await? {
                Reply::Decided(answer) => return Ok(Reply::Decided(answer)),
                reply if Instant::now() >= until => {
                    return Ok(unknown.map_or(reply, Reply::Unknown));
                }
                Reply::NotApplied(_) => {}
                Reply::Unknown(error) => unknown = Some(error),
            }
            self.back_off().await;
            node = self.node();
        }
    }

    pub(super) async fn back_off(&mut self) {
        let wait = self.rng.random_range(BACK_OFF_MS);
        tokio::time::sleep(Duration::from_millis(wait)).await;
    }

    /// Sleeps for a random time of at most `up_to`, plus the run's own pause.
    pub(super) async fn pause(&mut self, up_to: Duration) {
        let pause = up_to.mul_f64(self.rng.random_range(0.0..1.0));
        tokio::time::sleep(pause + self.stage.pause).await;
    }
}

/// Returns the cluster's first node. Use this only while the cluster is healthy.
pub(super) fn first_node(stage: &RunContext) -> Result<u64> {
    stage.cluster.ids().first().copied().context("a cluster has nodes")
}

/// Retries the call until the response has this status, for at most `HEALTHY_TIMEOUT`. Use this only while no faults
/// are active.
pub(super) async fn retry_until_status(stage: &RunContext, node: u64, call: Call, status: u16) -> Result<Response> {
    let asked = format!("{} {}", call.method, call.path);
    let until = Instant::now() + HEALTHY_TIMEOUT;
    loop {
        let reason = match stage.cluster.send(node, call.clone()).await {
            Ok(answer) if answer.status == status => return Ok(answer),
            Ok(answer) => answer.to_string(),
            Err(error) => error.to_string(),
        };
        ensure!(
            Instant::now() < until,
            "the request {asked} did not get the expected status within {HEALTHY_TIMEOUT:?}; last result: \
             {reason}"
        );
        tokio::time::sleep(RETRY_DELAY).await;
    }
}
