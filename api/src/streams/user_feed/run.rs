//! Delivers a subscription over HTTP, as an event stream or as a single response.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use bytes::{Bytes, BytesMut};
use futures::future::BoxFuture;
use quorate_service::admission::concurrency::Permit;
use quorate_service::sync::hub::{EncodedEvent, FeedError};
use quorate_state_machine::Position;
use tokio::time::Instant;

use super::encode;
use super::subscription::{Batch, NextBatch, Start, Subscription};
use crate::app::App;
use crate::streams::feed::outlet::{self, Outlet};
use crate::streams::feed::{End, shutdown_or_revoked};
use crate::streams::sse;

/// Starts the stream and returns its body. Fails if the reader has no access or its position has expired. `permit`
/// counts against [`crate::Limits::streams_max`] while the stream runs.
pub(crate) async fn stream(app: &Arc<App>, start: Start, permit: Permit) -> Result<Body, FeedError> {
    let begun = start.position;
    let (subscription, missed) = Subscription::begin(Arc::clone(app), start).await?;
    let mut missed = missed.unwrap_or_default();
    missed.events.extend(subscription.presence_events());
    let (outlet, body, last) = outlet::channel(app.limits.slow_consumer_after, app.metrics.events_delivered.clone());
    tokio::spawn(async move {
        let _permit = permit;
        let mut run = Run {
            outlet,
            subscription,
            bookmarked: Instant::now(),
        };
        // Begin with a `bookmark` event, so that the reader has a position to resume from even if no other event
        // follows.
        run.bookmark(begun);
        let Err(end) = run.follow(missed).await;
        if let Some(frame) = run.final_frame(end) {
            // Ignore a failed send, which means that the reader has disconnected.
            let _ = last.send(frame);
        }
    });
    Ok(body)
}

/// Returns the missed events, or waits until `until` for new ones. If `missed` is `None`, the first read may take until
/// `deadline`.
pub(crate) async fn poll(
    subscription: &mut Subscription,
    missed: Option<Batch>,
    until: Instant,
    deadline: Instant,
) -> Result<Batch, FeedError> {
    let mut ended = shutdown_or_revoked(&subscription.app.service, &subscription.caller);
    let mut batch = match missed {
        Some(missed) => missed,
        None => tokio::select! {
            missed = subscription.large_step() => missed?,
            // On time-out, return an empty batch. The response then says that more events are available, so the client
            // asks again.
            () = tokio::time::sleep_until(until.max(deadline)) => return Ok(Batch::default()),
            () = &mut ended => return Ok(Batch::default()),
        },
    };
    while batch.events.is_empty() && Instant::now() < until {
        let heard = tokio::select! {
            heard = subscription.next_by(until) => heard,
            () = &mut ended => break,
        };
        // On an error, just end the poll. The client's next request gets the same error.
        let Ok(NextBatch { batch: heard, .. }) = heard else {
            break;
        };
        batch = heard;
    }
    batch.events.extend(subscription.presence_events());
    Ok(batch)
}

struct Run {
    subscription: Subscription,
    bookmarked: Instant,
    outlet: Outlet,
}

impl Run {
    async fn follow(&mut self, missed: Batch) -> Result<Infallible, End> {
        let app = Arc::clone(&self.subscription.app);
        let mut ended = shutdown_or_revoked(&app.service, &self.subscription.caller);
        let mut batch = missed;
        loop {
            self.outlet.count_against(batch.share);
            for written in batch.events {
                self.outlet.event(written.position, |frames| {
                    sse::encoded_frame(frames, written.event, Some(written.position), &written.data);
                });
                if self.outlet.is_full() {
                    self.flush(&mut ended).await?;
                }
            }
            self.flush(&mut ended).await?;
            self.outlet.count_against(None);
            let due = self.bookmarked + app.limits.bookmark_interval;
            let heard = tokio::select! {
                heard = self.subscription.next_by(due) => heard?,
                () = &mut ended => return Err(End::Silent),
                () = self.outlet.closed() => return Err(End::Gone),
            };
            batch = heard.batch;
            if heard.is_bookmark_due && batch.events.is_empty() {
                self.bookmark(self.subscription.position());
            }
        }
    }

    async fn flush(&mut self, ended: &mut BoxFuture<'static, ()>) -> Result<(), End> {
        tokio::select! {
            biased;
            () = ended => Err(End::Silent),
            flushed = self.outlet.flush() => flushed,
        }
    }

    fn bookmark(&mut self, position: Position) {
        let EncodedEvent { event, data, .. } = encode::bookmark(position);
        self.outlet.write(position, |frames| {
            sse::encoded_frame(frames, event, Some(position), &data)
        });
        self.bookmarked = Instant::now();
    }

    /// Returns the final frame that explains why the stream ends, if that reason has one.
    fn final_frame(&self, end: End) -> Option<Bytes> {
        let mut frame = BytesMut::new();
        match end {
            End::Slow => {
                self.subscription.app.metrics.slow_consumers.inc();
                sse::feed_slow_consumer(&mut frame, self.outlet.sent());
            }
            End::Expired(state) => {
                let EncodedEvent { event, data, .. } = encode::expired(state);
                sse::encoded_frame(&mut frame, event, None, &data);
            }
            End::Silent | End::Gone | End::Deleted(_) => return None,
        }
        Some(frame.freeze())
    }
}
