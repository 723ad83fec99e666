//! Creates a hook for each room, and runs the receiver, which records each request in the history.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use hyper::body::Bytes;
use hyper::{Request, StatusCode};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::{HighestSeqs, ROOMS, delivery};
use crate::checker::consumers::HOOK;
use crate::history::{Entry, History, Kind};
use crate::http::Call;
use crate::receiver::Receiver;
use crate::workloads::RunContext;
use crate::workloads::client::{first_node, retry_until_status};

/// The maximum number of consecutive requests for one room that the receiver refuses. The receiver refuses half of all
/// requests. If it decided each one independently, some delivery in a long run would fail ten times in a row, and block
/// its room for minutes.
const REFUSALS_MAX: u32 = 2;
/// How long the final wait for deliveries continues without a newly accepted one before it gives up. Faults may have
/// made a hook back off for a while.
const SILENCE_MAX: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug)]
pub(super) struct Hooks {
    state: Arc<ReceiverState>,
    _receiver: Receiver,
}

/// The receiver's state.
#[derive(Debug)]
struct ReceiverState {
    history: Arc<History>,
    /// The random number generator, and the remaining refusals for each room. Locked for one draw.
    rng: Mutex<(ChaCha8Rng, BTreeMap<String, u32>)>,
    accepted: HighestSeqs,
    /// The error of the first request that violated the API.
    first_error: OnceLock<String>,
}

impl Hooks {
    pub(super) async fn create(stage: &RunContext) -> Result<Self> {
        let state = Arc::new(ReceiverState {
            history: stage.history.clone(),
            rng: Mutex::new((ChaCha8Rng::seed_from_u64(stage.seed), BTreeMap::new())),
            accepted: HighestSeqs::default(),
            first_error: OnceLock::new(),
        });
        let shared = state.clone();
        let answer = move |request: Request<Bytes>| {
            shared.answer(&request).unwrap_or_else(|error| {
                shared.first_error.get_or_init(|| format!("{error:#}"));
                StatusCode::BAD_REQUEST
            })
        };
        let receiver = Receiver::start(stage.cluster.receiver_address(), answer).await?;
        for room in ROOMS {
            let hook = json!({ "url": receiver.url(), "room": room, "events": ["message"] });
            retry_until_status(
                stage,
                first_node(stage)?,
                Call::put(format!("/v1/hooks/{room}"), &hook),
                200,
            )
            .await?;
        }
        Ok(Self {
            state,
            _receiver: receiver,
        })
    }

    /// Waits until the receiver has accepted all sent messages, or nothing new has arrived for `SILENCE_MAX`.
    pub(super) async fn wait_for(&self, sent: &HighestSeqs) -> Result<()> {
        let (mut lacked, mut since) = (u64::MAX, Instant::now());
        while lacked > 0 && since.elapsed() < SILENCE_MAX {
            if let Some(first_error) = self.state.first_error.get() {
                bail!("invalid hook request: {first_error}");
            }
            let lacks = self.state.accepted.lag_behind(sent);
            if lacks < lacked {
                (lacked, since) = (lacks, Instant::now());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }
}

impl ReceiverState {
    fn answer(&self, request: &Request<Bytes>) -> Result<StatusCode> {
        let id = request.headers().get("webhook-id").context("no webhook-id")?.to_str()?;
        let change = serde_json::from_slice(request.body()).context("not JSON")?;
        let delivery = delivery(id, 0, &change)?.with_context(|| format!("unexpected room: {change}"))?;
        let is_accepted = self.accepts(&delivery.room);
        let (process, value) = (self.history.new_client(), Some(json!(delivery)));
        let entry = Entry {
            key: Some(delivery.room.clone()),
            ..Entry::default()
        };
        self.history
            .record(process, Kind::Invoke, HOOK, Entry { value, ..entry.clone() });
        if !is_accepted {
            self.history.record(process, Kind::Fail, HOOK, entry);
            return Ok(StatusCode::INTERNAL_SERVER_ERROR);
        }
        self.history.record(process, Kind::Ok, HOOK, entry);
        self.accepted.observe(&delivery.room, delivery.seq);
        Ok(StatusCode::NO_CONTENT)
    }

    fn accepts(&self, room: &str) -> bool {
        let (rng, refusals) = &mut *self.rng.lock().expect("no holder of this lock panics");
        let left = refusals.entry(room.to_owned()).or_default();
        let accepts = *left == 0;
        *left = if accepts {
            rng.random_range(0..=REFUSALS_MAX)
        } else {
            *left - 1
        };
        accepts
    }
}
