//! Watches an object of which only the current state matters: a lock, an election or a service. Changes are not queued.
//! The state is read again whenever it may have changed, so a reader may miss intermediate states, but never the
//! latest.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use futures::future::BoxFuture;
use quorate_service::Service;
use quorate_service::replica::{Level, ReadOptions, ReplicaError, position_of};
use quorate_state_machine::{Caller, Code, Position, Topic, TypedQuery};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::{Call, ReadIntent, deadline_within};
use crate::streams::feed::outlet::{self, Outlet};
use crate::streams::feed::{self, End};
use crate::streams::sse;

/// The OpenAPI description of such a stream.
pub(crate) const DESCRIPTION: &str = "The response is a stream of Server-Sent Events. It sends the current state at \
    once, and again after each change. Intermediate states may be skipped. While nothing changes, the stream sends \
    an SSE comment line every 10 s.";

/// The delay before a stream retries a read that the node could not serve.
const RETRY_AFTER: Duration = Duration::from_millis(500);

/// Receives notifications that the watched object may have changed. Create it before the first read, so that no change
/// is missed.
pub(crate) struct Watch {
    hints: watch::Receiver<u64>,
    end: BoxFuture<'static, ()>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WakeReason {
    Hint,
    Time,
    /// The node is shutting down, or the caller's session has ended.
    End,
}

impl Watch {
    pub(crate) fn new(service: &Arc<Service>, caller: &Caller, topic: Topic) -> Self {
        let mut hints = service.replica.watch(topic);
        hints.mark_unchanged();
        Self {
            hints,
            end: feed::shutdown_or_revoked(service, caller),
        }
    }

    /// Waits until the topic may have changed, the time `until` is reached, the node shuts down or the session ends.
    /// Must not be called again after [`WakeReason::End`].
    pub(crate) async fn wait(&mut self, until: Instant) -> WakeReason {
        tokio::select! {
            biased;
            () = &mut self.end => WakeReason::End,
            () = tokio::time::sleep_until(until) => WakeReason::Time,
            hint = self.hints.changed() => hint.map_or(WakeReason::End, |()| WakeReason::Hint),
        }
    }
}

/// The object that a stream watches.
pub(crate) struct Subject<Q: TypedQuery> {
    pub(crate) topic: Topic,
    pub(crate) query: Q,
    /// The name of the stream's events.
    pub(crate) event: &'static str,
    /// Returns the revision and the JSON of a query result, given the time on the replicated clock.
    pub(crate) render: fn(Q::Answer, u64) -> (u64, Vec<u8>),
    /// The JSON to send while the object does not exist. `None` if the query always finds it.
    pub(crate) absent: Option<Vec<u8>>,
}

/// Streams the subject as Server-Sent Events: the current state at once, and again whenever its revision changes.
pub(crate) async fn stream<Q>(call: &Call, intent: ReadIntent, subject: Subject<Q>) -> Result<Response, Problem>
where
    Q: TypedQuery + Clone + Send + Sync + 'static,
    Q::Answer: Send,
{
    let (service, caller, level) = (Arc::clone(&call.app.service), intent.caller()?, intent.options.level);
    let permit = call.begin_stream().await?;
    let watch = Watch::new(&service, &caller, subject.topic);
    let (first, position) = match call.read(intent, subject.query.clone()).await {
        Ok(read) => (Some(read.answer), read.position),
        Err(problem) => match (problem.refusal_code(), problem.position()) {
            (Some(Code::NotFound), Some(position)) => (None, position),
            _ => return Err(problem),
        },
    };
    let (outlet, body, _) = outlet::channel(
        service.limits.slow_consumer_after,
        service.metrics.events_delivered.clone(),
    );
    let mut run = WatchStream {
        service,
        caller,
        level,
        subject,
        outlet,
        sent_rev: None,
        position,
    };
    tokio::spawn(async move {
        let _permit = permit;
        // No final event is needed, because a new stream starts with the current state.
        let Err(_end) = run.follow(watch, first).await;
    });
    Ok(reply::events(body).with_position(position))
}

struct WatchStream<Q: TypedQuery> {
    service: Arc<Service>,
    caller: Caller,
    /// The read level that the client requested.
    level: Level,
    subject: Subject<Q>,
    outlet: Outlet,
    /// The revision of the last event sent.
    sent_rev: Option<u64>,
    /// The position of the last state that was read.
    position: Position,
}

impl<Q: TypedQuery + Clone> WatchStream<Q> {
    async fn follow(&mut self, mut watch: Watch, first: Option<Q::Answer>) -> Result<Infallible, End> {
        self.emit(first).await?;
        let mut due = Instant::now() + self.service.limits.bookmark_interval;
        loop {
            let woken = tokio::select! {
                woken = watch.wait(due) => woken,
                () = self.outlet.closed() => return Err(End::Gone),
            };
            let level = match woken {
                WakeReason::Hint => Level::Local,
                // A keep-alive tells the client that the last event is still current, so read at the consistency level
                // that the client requested. If that is linearizable, a partitioned node sends no keep-alive.
                WakeReason::Time => self.level,
                WakeReason::End => return Err(End::Silent),
            };
            let read = tokio::select! {
                read = self.read(level) => read?,
                () = &mut watch.end => return Err(End::Silent),
            };
            let Some((answer, position)) = read else {
                due = Instant::now() + RETRY_AFTER;
                continue;
            };
            self.position = position;
            self.emit(answer).await?;
            if woken == WakeReason::Time {
                self.outlet.write(self.position, sse::keep_alive);
                self.outlet.flush().await?;
                due = Instant::now() + self.service.limits.bookmark_interval;
            }
        }
    }

    /// Reads the subject. Returns `Ok(None)` if this node cannot serve the read right now.
    async fn read(&self, level: Level) -> Result<Option<(Option<Q::Answer>, Position)>, End> {
        let options = ReadOptions {
            deadline: deadline_within(self.service.limits.request_timeout),
            level,
            min_position: Some(self.position),
        };
        let question = self.subject.query.clone();
        match self.service.replica.ask(self.caller.clone(), question, options).await {
            Ok(answered) => {
                let position = position_of(&answered);
                let answer = match answered.answer {
                    Ok(answer) => Some(answer),
                    Err(rejection) if rejection.code == Code::NotFound => None,
                    Err(_) => return Err(End::Silent),
                };
                Ok(Some((answer, position)))
            }
            Err(ReplicaError::ShuttingDown | ReplicaError::PositionExpired) => Err(End::Silent),
            Err(_) => Ok(None),
        }
    }

    async fn emit(&mut self, answer: Option<Q::Answer>) -> Result<(), End> {
        let (rev, data) = match answer {
            Some(answer) => (self.subject.render)(answer, self.service.replica.status().elapsed_ms),
            None => (0, self.subject.absent.clone().ok_or(End::Silent)?),
        };
        if self.sent_rev.replace(rev) != Some(rev) {
            let (event, position) = (self.subject.event, self.position);
            self.outlet.event(position, |frames| {
                sse::encoded_frame(frames, event, Some(position), &data)
            });
        }
        self.outlet.flush().await
    }
}
