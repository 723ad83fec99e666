//! Delivers a notification that another protocol has built to a push gateway. It shares the queues, the checks of
//! addresses and the metrics of the native notifications.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use quorate_state_machine::UserId;
use reqwest::Url;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use super::delivery::{BACKOFF_MAX, FRESH_FOR, GIVE_UP_AFTER, INITIAL_BACKOFF};
use super::queues::Ticket;
use super::{LOG_TARGET, Push, PushError};
use crate::metrics::GaugeGuard;
use crate::outgoing::SendError;
use crate::replica::Level;

const RESPONSE_BYTES_MAX: usize = 16 << 10;

/// One notification for one device. A gateway recognizes a repeated one, so every failure is retried.
pub trait GatewayRequest: Send + Sync {
    /// Reads the JSON for one attempt. Returns `None` if the notification is no longer due.
    fn body(&self, level: Level) -> BoxFuture<'_, Result<Option<Vec<u8>>, PushError>>;

    /// Removes the device if the body of a successful response rejects it, and returns whether it does.
    fn remove_if_rejected<'a>(&'a self, response: &'a [u8]) -> BoxFuture<'a, bool>;
}

struct Delivery {
    push: Arc<Push>,
    user: UserId,
    url: String,
    origin: String,
    request: Box<dyn GatewayRequest>,
    began: Instant,
}

impl Push {
    /// Starts a delivery, unless the queues are full.
    pub fn deliver_to_gateway(
        self: &Arc<Self>,
        user: UserId,
        url: String,
        request: Box<dyn GatewayRequest>,
    ) -> Option<JoinHandle<()>> {
        let origin = Url::parse(&url).map_or(String::new(), |url| url.origin().ascii_serialization());
        let Some(ticket) = self.lanes.enqueue(user, &origin, &url) else {
            self.count("dropped");
            return None;
        };
        let (push, began) = (Arc::clone(self), Instant::now());
        let delivery = Delivery {
            push,
            user,
            url,
            origin,
            request,
            began,
        };
        Some(self.tasks.spawn(async move {
            let _pending = GaugeGuard::new(&delivery.push.pending);
            let outcome = timeout(GIVE_UP_AFTER, delivery.run(ticket)).await;
            delivery.push.count(outcome.unwrap_or("expired"));
        }))
    }
}

impl Delivery {
    /// Returns the outcome's label for the metric.
    async fn run(&self, mut ticket: Ticket) -> &'static str {
        ticket.wait_for_previous().await;
        let mut pause = INITIAL_BACKOFF;
        loop {
            let permits = ticket.acquire_permits().await;
            // Box the attempt, so that the futures of the many waiting deliveries stay small.
            match Box::pin(self.attempt()).await {
                Ok(outcome) => return outcome,
                Err(asked) => pause = pause.max(asked.unwrap_or_default().min(GIVE_UP_AFTER)),
            }
            drop(permits);
            sleep(pause).await;
            pause = (pause * 2).min(BACKOFF_MAX);
        }
    }

    /// Returns the outcome, or else the pause that the gateway has asked for.
    async fn attempt(&self) -> Result<&'static str, Option<Duration>> {
        let Self { push, user, origin, .. } = self;
        // This node may have been cut off from the cluster since the delivery began.
        let level = if self.began.elapsed() < FRESH_FOR {
            Level::Local
        } else {
            Level::Linearizable
        };
        let body = self.request.body(level).await.map_err(|error| {
            tracing::debug!(target: LOG_TARGET, %error, "a notification is delayed by an error");
            None
        })?;
        let Some(body) = body else { return Ok("silent") };
        let headers = HeaderMap::from_iter([(header::CONTENT_TYPE, HeaderValue::from_static("application/json"))]);
        let sent = push
            .outgoing
            .request(Method::POST, &self.url, headers, body, RESPONSE_BYTES_MAX)
            .await;
        let (head, body) = match sent.inspect_err(|error| push.failures.report(*user, origin, &error.to_string())) {
            Ok(response) => response,
            Err(SendError::Forbidden) => return Ok("forbidden"),
            Err(_) => return Err(None),
        };
        if head.status.is_success() {
            return Ok(if self.request.remove_if_rejected(&body).await {
                "gone"
            } else {
                "sent"
            });
        }
        push.failures.report(*user, origin, head.status.as_str());
        match head.status {
            StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS => Err(head.retry_after),
            status if status.is_server_error() => Err(head.retry_after),
            _ => Ok("refused"),
        }
    }
}
