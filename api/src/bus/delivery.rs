//! Posts the deliveries of one hook, in order within a room and concurrently across rooms.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use http::StatusCode;
use quorate_service::outgoing::signature::Signer;
use quorate_service::outgoing::{Reserved, SendError};
use quorate_service::push::query_at_least;
use quorate_service::replica::Level;
use quorate_state_machine::Position;
use quorate_state_machine::bus::consumers::{Delivery, DeliveryId, Nack};
use quorate_state_machine::bus::hooks::RunningHook;
use quorate_state_machine::feeds::changes::{ChangeView, RenderForHook};
use tokio::sync::{Notify, Semaphore, SemaphorePermit};

use super::backoff::{self, Breaker, Pass};
use super::encode;
use crate::app::App;

/// The maximum number of concurrent requests per hook. Further requests wait.
const REQUESTS_MAX: usize = 32;
/// The maximum length of the failure reason that is stored with a delivery. A longer one is truncated.
const REASON_CHARS_MAX: usize = 200;

pub(super) struct HookSender {
    app: Arc<App>,
    pub(super) hook: RunningHook,
    signer: Signer,
    breaker: Breaker,
    /// A permit that lets this hook make one request outside the node-wide limit, so that other, slow hooks cannot
    /// starve it.
    reserved_permit: Semaphore,
    extra_permits: Semaphore,
    /// The lock is held only to update or take the `Report`, never across an await.
    report: Mutex<Report>,
    pub(super) reported: Notify,
}

/// The outcomes of a webhook's deliveries that its driver task has not collected yet.
#[derive(Default)]
pub(super) struct Report {
    pub(super) acks: Vec<DeliveryId>,
    pub(super) nacks: Vec<Nack>,
    pub(super) unsent: Vec<DeliveryId>,
    /// Whether the receiver responded with 410 Gone.
    pub(super) is_gone: bool,
}

struct Failure {
    /// The value of the metric's `outcome` label.
    outcome: &'static str,
    reason: String,
    retry_after: Option<Duration>,
}

const GONE: &str = "gone";

impl HookSender {
    pub(super) fn new(app: Arc<App>, hook: RunningHook) -> Self {
        Self {
            app,
            signer: Signer::new(&hook.endpoint.secret),
            hook,
            breaker: Breaker::new(),
            reserved_permit: Semaphore::new(1),
            extra_permits: Semaphore::new(REQUESTS_MAX - 1),
            report: Mutex::default(),
            reported: Notify::new(),
        }
    }

    pub(super) fn take_report(&self) -> Report {
        std::mem::take(&mut self.lock())
    }

    /// Posts one room's deliveries until the first failure, and reports an outcome for each of them.
    pub(super) async fn deliver(self: Arc<Self>, run: Vec<Delivery>, taken_at: Position) {
        for (n, delivery) in run.iter().enumerate() {
            let ids_from = |first: usize| run[first..].iter().map(|delivery| delivery.id);
            let (pass, _places, connection) = self.acquire().await;
            let Some(change) = self.content(delivery, taken_at).await else {
                return self.update_report(|report| report.unsent.extend(ids_from(n)));
            };
            // Boxed to keep the futures of the many waiting rooms small.
            let posted = Box::pin(self.post(connection, change)).await;
            pass.end(posted.is_ok());
            let outcome = posted.as_ref().map_or_else(|failure| failure.outcome, |()| "delivered");
            self.app.bus.hook_outcomes.with_label_values(&[outcome]).inc();
            let Err(failure) = posted else {
                self.update_report(|report| report.acks.push(delivery.id));
                continue;
            };
            tracing::debug!(hook = self.hook.hook, reason = failure.reason, "a hook request failed");
            return self.update_report(|report| {
                report.is_gone |= outcome == GONE;
                report.nacks.push(failure.nack(delivery));
                report.unsent.extend(ids_from(n + 1));
            });
        }
    }

    /// Waits for the circuit breaker, permits and a connection. The breaker is first, so that a hook holds no permits
    /// while it waits for the breaker.
    async fn acquire(
        &self,
    ) -> (
        Pass<'_>,
        [Option<SemaphorePermit<'_>>; 2],
        Result<Reserved<'_>, SendError>,
    ) {
        loop {
            let pass = self.breaker.pass().await;
            let shared = async {
                [
                    self.extra_permits.acquire().await.ok(),
                    self.app.bus.requests.acquire().await.ok(),
                ]
            };
            let permits = tokio::select! {
                biased;
                own = self.reserved_permit.acquire() => [own.ok(), None],
                both = shared => both,
            };
            // Waiting for a connection is not the receiver's fault, so it has no time limit.
            let connection = Box::pin(self.app.outgoing.reserve(&self.hook.endpoint.url)).await;
            if pass.is_valid() {
                return (pass, permits, connection);
            }
        }
    }

    /// Reads the change just before it is sent, because the message may have been redacted in the meantime.
    async fn content(&self, delivery: &Delivery, taken_at: Position) -> Option<ChangeView> {
        let (hook, item) = (&self.hook.hook, delivery.item);
        let shown = query_at_least(
            &self.app.replica,
            RenderForHook { hook, item },
            Level::Local,
            Some(taken_at),
        )
        .await;
        shown.ok()?
    }

    async fn post(&self, connection: Result<Reserved<'_>, SendError>, change: ChangeView) -> Result<(), Failure> {
        let connection = connection.map_err(Failure::unanswered)?;
        let now = self.app.replica.now();
        let id = format!("msg_{}_{}", self.hook.id, change.item.position).replace('.', "-");
        let body = encode::hook_event(change, now.as_millisecond().try_into().unwrap_or_default());
        let headers = self.signer.headers(&id, now.as_second(), &body);
        let answer = self.app.outgoing.post_to(connection, headers, body).await;
        let answer = answer.map_err(Failure::unanswered)?;
        if answer.status.is_success() {
            return Ok(());
        }
        Err(Failure {
            outcome: if answer.status == StatusCode::GONE {
                GONE
            } else {
                "refused"
            },
            reason: format!("the receiver answered {}", answer.status.as_u16()),
            retry_after: answer.retry_after,
        })
    }

    fn update_report(&self, add: impl FnOnce(&mut Report)) {
        add(&mut self.lock());
        self.reported.notify_one();
    }

    fn lock(&self) -> MutexGuard<'_, Report> {
        self.report.lock().expect("nothing panics while it holds the lock")
    }
}

impl Failure {
    fn unanswered(error: SendError) -> Self {
        let words = error.to_string();
        Self {
            outcome: match error {
                SendError::Forbidden => "forbidden",
                SendError::NotSent(_) => "unreachable",
                SendError::Unknown(_) => "unanswered",
            },
            // Remove control characters, because the store refuses them. They can occur if the error text quotes the
            // receiver's certificate.
            reason: words
                .chars()
                .filter(|c| !c.is_control())
                .take(REASON_CHARS_MAX)
                .collect(),
            retry_after: None,
        }
    }

    fn nack(self, delivery: &Delivery) -> Nack {
        let pause = backoff::pause(delivery.failures + 1, self.retry_after, rand::random());
        Nack {
            id: delivery.id,
            delay_ms: pause.as_millis() as u64,
            reason: Some(self.reason),
        }
    }
}
