//! Batches the acknowledgements that one caller sends for one consumer group. Each request is answered after its batch
//! commits.
//!
//! The pause between two batches also slows down a consumer that is up to date, so that it receives several changes at
//! a time.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use quorate_service::error::Kind;
use quorate_service::replica::{Level, WriteOptions, deadline_with_slack};
use quorate_state_machine::bus::consumers::{AckDeliveries, Late, PENDING_MAX, SettleDeliveries};
use quorate_state_machine::engine::version::{BOTS, GetVersion};
use quorate_state_machine::{Caller, Conditions, Envelope, Position};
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
    command: AckDeliveries,
    /// For each request, the number of its ids in `command`, and where its answer goes.
    answers: Vec<(usize, oneshot::Sender<Acked>)>,
}

/// The position of the commit, and the number of a request's ids that were late.
type Acked = Result<(Position, usize), Problem>;

/// Acknowledges deliveries as part of a batch.
pub(crate) async fn ack(call: &Call, intent: WriteIntent, command: AckDeliveries) -> Acked {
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
        answers: vec![(command.ids.len(), answer)],
        command,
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
    if batch.envelope.conditions != Conditions::default() || batch.command.ids.is_empty() {
        return Some(batch);
    }
    let mut waiting = app.bus.acks.lock();
    let is_full = waiting.len() >= BATCHES_MAX;
    match waiting.get_mut(key) {
        Some(Some(next)) if next.command.ids.len() + batch.command.ids.len() > PENDING_MAX => return Some(batch),
        Some(Some(next)) => {
            next.command.ids.extend(batch.command.ids);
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
    let Batch {
        mut envelope,
        options,
        command,
        answers,
    } = batch;
    let version = app.query(
        &key.path_and_query,
        &Caller::Root,
        GetVersion::default(),
        Level::Local,
        options.deadline,
    );
    // An older cluster cannot tell which deliveries are late.
    envelope.command = match version.await {
        Ok(Ok(version)) if version >= BOTS => command.clone().into(),
        _ => SettleDeliveries {
            queue: command.queue,
            acks: command.ids.clone(),
            nacks: Vec::new(),
            unsent: Vec::new(),
        }
        .into(),
    };
    let committed = app.propose(envelope, options, &key.path_and_query).await;
    let committed = committed.map_err(Problem::from).map(|committed| {
        let late = Late::try_from(committed.result).unwrap_or_default();
        (committed.position, BTreeSet::from_iter(late.ids))
    });
    let mut ids = command.ids.as_slice();
    for (count, waiting) in answers {
        let own = ids.split_off(..count).unwrap_or_default();
        let answer = match &committed {
            Ok((position, late)) => Ok((*position, own.iter().filter(|id| late.contains(id)).count())),
            Err(problem) => Err(problem.clone()),
        };
        // The request may have been dropped.
        let _ = waiting.send(answer);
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
