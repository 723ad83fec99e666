//! Batches the acknowledgements that one caller sends for one consumer group. Each request is answered after its batch
//! commits.
//!
//! The pause between two batches also slows down a consumer that is up to date, so that it receives several changes at
//! a time.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use quorate_service::error::Kind;
use quorate_service::replica::{WriteOptions, deadline_with_slack};
use quorate_state_machine::bus::consumers::{PENDING_MAX, SettleDeliveries};
use quorate_state_machine::{Conditions, Envelope, Position};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout_at};

use super::scope_of;
use crate::app::App;
use crate::http::problem::Problem;
use crate::http::request::{Call, WriteIntent};

/// The pause between one command's result and the next command. The first acknowledgement after an idle period does not
/// wait.
const BATCH_INTERVAL: Duration = Duration::from_millis(50);
/// The maximum number of (caller, group) pairs being batched. Beyond it, or when a batch is full, each request is
/// proposed separately.
const BATCHES_MAX: usize = 4096;

#[derive(Clone, PartialEq, Eq, Hash)]
struct Key {
    caller: String,
    /// The request's path and query are part of the key, because the path names the consumer group and the query says
    /// whether a follower should redirect to the leader.
    path_and_query: String,
}

#[derive(Default)]
pub(super) struct Acks {
    /// The next batch for each key. A key is present while its task is running. The mutex is held only briefly, never
    /// across an await.
    waiting: Mutex<HashMap<Key, Option<Batch>>>,
}

struct Batch {
    /// The envelope of the batch's first request.
    envelope: Envelope,
    options: WriteOptions,
    command: SettleDeliveries,
    answers: Vec<oneshot::Sender<Result<Position, Problem>>>,
}

/// Acknowledges deliveries as part of a batch. `command` must contain only `acks`.
pub(crate) async fn ack(call: &Call, intent: WriteIntent, command: SettleDeliveries) -> Result<Position, Problem> {
    let (context, terms) = intent.into_context(call)?;
    let (envelope, options) = terms.into_envelope(&context, command.clone().into());
    let key = Key {
        caller: scope_of(&envelope.caller),
        path_and_query: call.path_and_query().to_owned(),
    };
    let (answer, answered) = oneshot::channel();
    let batch = Batch {
        envelope,
        options,
        command,
        answers: vec![answer],
    };
    if let Some(alone) = add_to_batch(&call.app, &key, batch) {
        propose(&call.app, &key, alone).await;
    }
    match timeout_at(deadline_with_slack(options.deadline), answered).await {
        Ok(Ok(answer)) => answer,
        _ => Err(Problem::new(
            Kind::CommitUnknown,
            "the outcome is not known: no answer in time",
        )),
    }
}

/// Merges the batch into the pending one for `key`. Returns the batch if it must be proposed separately.
fn add_to_batch(app: &Arc<App>, key: &Key, batch: Batch) -> Option<Batch> {
    // Do not batch a request with conditions, because they must apply only to that request. Do not batch a request
    // without delivery ids either, because it would not count towards the size limit, so a batch could hold any number
    // of such requests.
    if batch.envelope.conditions != Conditions::default() || batch.command.acks.is_empty() {
        return Some(batch);
    }
    let mut waiting = app.bus.acks.lock();
    let is_full = waiting.len() >= BATCHES_MAX;
    match waiting.get_mut(key) {
        Some(Some(next)) if next.command.acks.len() + batch.command.acks.len() > PENDING_MAX => return Some(batch),
        Some(Some(next)) => {
            next.command.acks.extend(batch.command.acks);
            next.answers.extend(batch.answers);
            next.options.deadline = next.options.deadline.max(batch.options.deadline);
        }
        Some(next) => *next = Some(batch),
        None if is_full => return Some(batch),
        None => {
            waiting.insert(key.clone(), Some(batch));
            // Use a separate task, because this request may be dropped while others wait for the same command.
            tokio::spawn(propose_all(Arc::clone(app), key.clone()));
        }
    }
    None
}

async fn propose_all(app: Arc<App>, key: Key) {
    while let Some(batch) = app.bus.acks.take(&key) {
        propose(&app, &key, batch).await;
        sleep(BATCH_INTERVAL).await;
    }
}

async fn propose(app: &App, key: &Key, batch: Batch) {
    let envelope = Envelope {
        command: batch.command.into(),
        ..batch.envelope
    };
    let committed = app.propose(envelope, batch.options, &key.path_and_query).await;
    let answer = committed.map(|committed| committed.position).map_err(Problem::from);
    for waiting in batch.answers {
        // The request may have been dropped.
        let _ = waiting.send(answer.clone());
    }
}

impl Acks {
    /// Takes the pending batch. If there is none, removes the key, and its task must exit.
    fn take(&self, key: &Key) -> Option<Batch> {
        let mut waiting = self.lock();
        let batch = waiting.get_mut(key)?.take();
        if batch.is_none() {
            waiting.remove(key);
        }
        batch
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Key, Option<Batch>>> {
        self.waiting.lock().expect("nothing panics while it holds the lock")
    }
}
