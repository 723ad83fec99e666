//! Serves a client's WebSocket. Many requests can be in flight on one connection. Responses are sent as the requests
//! finish, and each carries the id that the client gave its request.
//!
//! Each socket runs in a single task. Requests that arrive together are proposed together, and responses that are ready
//! together are written together. When the number or size of the requests in progress reaches its limit, the node stops
//! reading the socket. TCP backpressure then slows the client, so sending too fast causes no error. Requests have the
//! same effects and refusals as over HTTP ([`session`], [`crate::http::sending`]).
//!
//! - `handshake`: the upgrade from HTTP.
//! - `frame`: the parsing of requests.
//! - `transport`: reading and writing frames, with time-outs. `counting` and `framing` watch the bytes below it.
//! - `feed`: the events that a client follows alongside its requests.
//! - `close_reason`: the reasons for closing a socket.

mod close_reason;
mod counting;
mod feed;
mod frame;
mod framing;
mod handshake;
mod session;
mod transport;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::StreamExt;
use futures::future::{BoxFuture, OptionFuture};
use futures::stream::FuturesUnordered;
use hyper::upgrade::OnUpgrade;
use quorate_service::admission::concurrency::Permit;
use quorate_service::auth::revocation::session_ended;
use tokio::time::Instant;

use crate::streams::feed::shutdown;
use close_reason::CloseReason;
use feed::{FeedStep, NextStep, PendingFrame};
use session::Admitted;
use transport::{Event, Transport};

pub(crate) use handshake::{Handshake, check_origin, copy_subprotocol_token};
pub(crate) use session::SocketSession;

const ROUTE: &str = quorate_client::wire::OPEN_SOCKET.path;

/// The limit for the bytes of requests in progress on one socket, as a multiple of the maximum body size. Without it,
/// every request in flight could have the maximum size. The frame that crosses the limit is still read.
const IN_FLIGHT_BODIES_MAX: usize = 2;

impl SocketSession {
    /// Serves the socket until it closes. `permit` counts the socket under the node's limit on WebSockets.
    pub(crate) async fn serve(self, upgrade: OnUpgrade, permit: Permit, withdrawn: Option<BoxFuture<'static, ()>>) {
        let _permit = permit;
        let upgraded = match upgrade.await {
            Ok(upgraded) => upgraded,
            Err(error) => {
                tracing::debug!(%error, request_id = self.request_id, "failed to upgrade a connection to a WebSocket");
                return;
            }
        };
        let (app, request_id) = (Arc::clone(&self.app), self.request_id.clone());
        let mut transport = Transport::new(Arc::clone(&app.service), self.rate_key.clone(), upgraded);
        let end = Arc::new(self).run(&mut transport, withdrawn).await;
        tracing::debug!(request_id, ?end, "closing a WebSocket");
        if let Some(label) = end.label() {
            app.metrics.connections_cut.with_label_values(&[label]).inc();
        }
        if end == CloseReason::SlowConsumer {
            app.metrics.slow_consumers.inc();
        }
        // Boxed, so that an open socket does not carry this future's memory.
        Box::pin(transport.close(&end)).await;
    }

    async fn run(self: Arc<Self>, transport: &mut Transport, withdrawn: Option<BoxFuture<'static, ()>>) -> CloseReason {
        let limits = &self.app.limits;
        let bytes_max = IN_FLIGHT_BODIES_MAX * limits.body_bytes_max;
        let mut bytes = 0;
        // The futures are boxed, because even an empty set allocates the size of one.
        let mut at_work = FuturesUnordered::new();
        // `begins` is the future that starts a newly requested feed. `next_step` waits for the next events of the current
        // feed, which keeps running until the new feed replaces it.
        let mut begins: OptionFuture<NextStep> = None.into();
        let mut is_beginning = false;
        let mut next_step: OptionFuture<NextStep> = None.into();
        let mut untold: VecDeque<PendingFrame> = VecDeque::new();
        let mut shutdown = shutdown(&self.app);
        let mut cut_off = std::pin::pin!(self.app.cut_off());
        let mut revoked = match withdrawn {
            Some(withdrawn) => withdrawn.map(|()| CloseReason::Revoked).boxed(),
            None => session_ended(&self.app, &self.caller)
                .map(CloseReason::of_refusal)
                .boxed(),
        };
        transport.send_response(&self.hello());
        let end = loop {
            while transport.has_capacity()
                && let Some((frame, share)) = untold.pop_front()
            {
                transport.send_text(frame, share);
            }
            let may_read = at_work.len() < limits.socket_in_flight_max && bytes < bytes_max;
            tokio::select! {
                biased;
                () = &mut shutdown => break CloseReason::ShuttingDown,
                () = &mut cut_off => break CloseReason::CutOff,
                reason = &mut revoked => break reason,
                // Queue finished responses first, then read available frames. When there are neither, `line.event`
                // flushes the queued responses together.
                Some(answered) = at_work.next(), if transport.has_capacity() => {
                    let session::FinishedRequest { answer, bytes: done } = answered;
                    bytes -= done;
                    transport.send_response(&answer);
                }
                Some(FeedStep { frames, feed: active_feed }) = &mut begins => {
                    untold.extend(frames);
                    (begins, is_beginning) = (None.into(), false);
                    if let Some(followed) = active_feed {
                        next_step = Some(Arc::clone(&self).continue_feed(followed)).into();
                    }
                }
                Some(FeedStep { frames, feed: active_feed }) = &mut next_step, if untold.is_empty() => {
                    untold.extend(frames);
                    next_step = active_feed.map(|followed| Arc::clone(&self).continue_feed(followed)).into();
                }
                event = transport.next_event(may_read) => match event {
                    Event::Text(text) => match Box::pin(self.admit(&text)).await {
                        Admitted::Work(work) => {
                            bytes += work.bytes;
                            at_work.push(Box::pin(Arc::clone(&self).perform(work)));
                        }
                        Admitted::Answer(answer) => transport.send_response(&answer),
                        Admitted::Follow { id, .. } if is_beginning => transport.send_response(&self.refuse_second_follow(id)),
                        Admitted::Follow { id, request } => {
                            is_beginning = true;
                            begins = Some(Arc::clone(&self).begin_feed(id, request)).into();
                        }
                    },
                    Event::Binary => transport.send_response(&self.refuse_binary()),
                    Event::Nothing => {}
                    Event::End(end) => break end,
                },
            }
        };
        if !end.waits_for_responses() {
            return end;
        }
        // Stop reading, but answer the requests in progress. Leave part of the grace period for the close frame.
        let until = Instant::now() + drain_timeout(limits.shutdown_grace);
        while !(at_work.is_empty() && transport.is_flushed()) {
            tokio::select! {
                biased;
                Some(answered) = at_work.next(), if transport.has_capacity() => transport.send_response(&answered.answer),
                event = transport.next_event(false) => if let Event::End(worse) = event { return worse },
                () = tokio::time::sleep_until(until) => break,
            }
        }
        end
    }
}

fn drain_timeout(grace: Duration) -> Duration {
    grace / 2
}
