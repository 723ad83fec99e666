//! The HTTP server. It accepts a limited number of connections, serves HTTP/1.1 and HTTP/2 on them, closes stalled
//! connections, and lets requests finish at shutdown.

mod connection;
pub(crate) mod cors;
mod event_stream;
#[doc(hidden)]
pub mod metrics;
mod slots;
mod stall;
pub mod tls;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Poll;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::response::IntoResponse;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt, TryFutureExt};
use http::{StatusCode, Version, header};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use quorate_service::Service;
use quorate_service::admission::client_address::{self, RemoteAddr};
use quorate_service::admission::concurrency::ReservedConnection;
use quorate_service::config::{ApiConfig, Limits};
use quorate_service::metrics::GaugeGuard;
use quorate_service::replica::SharedReplica;
use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::Instant;
use tokio_util::either::Either;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::Service as _;

use crate::app::App;
use crate::routes;
use crate::server::connection::{Activity, WatchedBody, WatchedStream};
use crate::server::event_stream::SharedSocket;
use crate::server::slots::{Slot, Slots};
use crate::server::stall::StallTimeout;
use crate::server::tls::ServerTls;
use crate::server::tls::acceptor::ClientStream;

/// The delay before accepting again when the process has run out of file descriptors. Nothing signals when a descriptor
/// becomes free, so the server has to poll.
const ACCEPT_RETRY_AFTER: Duration = Duration::from_millis(50);
/// The connections that are accepted before other tasks get a turn. When another node dies, its clients wait in the
/// kernel's backlog, so that their handshakes do not delay Raft's heartbeats.
const ACCEPTS_PER_TURN: usize = 4;
/// Beyond the limit, a further sixteenth of the connections, up to this number, may ask for `PROBE_PATHS`.
const PROBES_MAX: usize = 32;
const PROBE_PATHS: [&str; 4] = ["/livez", "/readyz", "/leader", "/metrics"];
/// How long such a connection stays open.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// The maximum number of concurrent requests on one HTTP/2 connection. Further requests wait at the client. The limit
/// is high because a proxy carries the event streams of many users over one connection.
const HTTP2_STREAMS_MAX: u32 = 256;
/// The HTTP/2 flow-control windows: how many unread body bytes a peer may send per request and per connection.
///
/// Bodies are read as they arrive, so these bytes are buffered only briefly. In theory, 256 KiB on each of 16,000
/// connections would be 4 GiB. That would need 16,000 requests in progress, which the concurrency limits do not allow.
/// With a round trip of 300 ms, a 4 MiB body still arrives in 10 s of the allowed 20 s.
const HTTP2_STREAM_WINDOW: u32 = 128 << 10;
const HTTP2_CONNECTION_WINDOW: u32 = 256 << 10;
/// The maximum number of bytes of one response that h2 buffers for the peer. The rest counts against the response
/// budget (`quorate_service::admission::response_budget`).
const HTTP2_SEND_BYTES_MAX: usize = 64 << 10;
/// The lowest maximum frame size that HTTP/2 allows. A higher one would only make buffers larger.
const HTTP2_FRAME_BYTES_MAX: u32 = 16 << 10;
/// The limits for requests that the peer resets before they are accepted (rapid reset, CVE-2023-44487), and for
/// requests that h2 resets because of the peer's errors (RUSTSEC-2024-0003). Exceeding either closes the connection.
const HTTP2_PENDING_RESETS_MAX: usize = 20;
const HTTP2_ERROR_RESETS_MAX: usize = 128;
/// The interval between pings on an idle HTTP/2 connection, and also the time-out for the reply.
const HTTP2_PING: Duration = Duration::from_secs(20);

/// The response sent to a connection over the limit, before anything is read from it.
const TOO_MANY_CONNECTIONS: &[u8] =
    b"HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";

/// Serves the API until `shutdown` completes. Then stops accepting connections, ends the streams, gives running
/// requests up to [`Limits::shutdown_grace`] to finish, and returns.
///
/// # Errors
/// Currently never fails. An error on a connection closes only that connection.
pub async fn serve(
    listener: TcpListener,
    replica: SharedReplica,
    config: ApiConfig,
    shutdown: impl Future<Output = ()>,
) -> io::Result<()> {
    let service = Service::start(replica, config);
    serve_with(listener, None, service, Router::new(), shutdown).await
}

/// Serves the API over TLS. The handshake has the same time-out as the headers of a request.
///
/// # Errors
/// The same as for [`serve`].
pub async fn serve_tls(
    listener: TcpListener,
    tls: ServerTls,
    replica: SharedReplica,
    config: ApiConfig,
    shutdown: impl Future<Output = ()>,
) -> io::Result<()> {
    let service = Service::start(replica, config);
    serve_with(listener, Some(tls), service, Router::new(), shutdown).await
}

/// Serves the API and `other_routes`, the routes of other protocols, on one listener.
///
/// The limits and time-outs of connections apply to all routes. The middleware of `/v1` does not, so the other routes
/// must use `service` themselves for authentication, admission and the audit.
///
/// # Errors
/// The same as for [`serve`].
///
/// # Panics
/// Panics if `other_routes` has a route of this API or a top-level fallback, or if `service` has been served before.
pub async fn serve_with(
    listener: TcpListener,
    tls: Option<ServerTls>,
    service: Arc<Service>,
    other_routes: Router,
    shutdown: impl Future<Output = ()>,
) -> io::Result<()> {
    let app = App::new(service);
    let server = Arc::new(Server {
        // Without `with_state`, axum builds a route's service and its layers anew for each request.
        router: routes::build(Arc::clone(&app)).merge(other_routes).with_state(()),
        slots: Slots::new(app.limits.connections_max),
        probe_slots: Slots::new((app.limits.connections_max / 16).min(PROBES_MAX)),
        connections: TaskTracker::new(),
        force_close: CancellationToken::new(),
        tls,
        app,
    });
    let mut shutdown = std::pin::pin!(shutdown);
    for turn in (1..=ACCEPTS_PER_TURN).cycle() {
        if turn == ACCEPTS_PER_TURN {
            tokio::task::yield_now().await;
        }
        tokio::select! {
            biased;
            () = &mut shutdown => break,
            accepted = listener.accept() => match accepted {
                Ok((socket, peer)) => server.accept(socket, peer),
                Err(error) => {
                    tracing::warn!(%error, "failed to accept a connection");
                    tokio::time::sleep(ACCEPT_RETRY_AFTER).await;
                }
            },
        }
    }
    drop(listener);
    server.close().await;
    Ok(())
}

/// Returns TCP keep-alive settings that probe after 15 s of silence and close the connection 15 s later.
fn keep_alive() -> TcpKeepalive {
    let every = Duration::from_secs(5);
    TcpKeepalive::new()
        .with_time(Duration::from_secs(15))
        .with_interval(every)
        .with_retries(3)
}

/// Sets `TCP_USER_TIMEOUT`, so that a lost client of a user feed is detected within 45 s.
///
/// TCP sends no keep-alive probes while data, such as one of the feed's periodic `bookmark` events, is unacknowledged.
/// Without this time-out, the feed of a phone that lost its network would stay open for 15 minutes. A user with an open
/// feed gets no push notifications.
fn set_user_timeout(_socket: &TcpStream) {
    #[cfg(target_os = "linux")]
    if let Err(error) = SockRef::from(_socket).set_tcp_user_timeout(Some(Duration::from_secs(45))) {
        tracing::debug!(%error, "failed to set TCP_USER_TIMEOUT");
    }
}

struct Server {
    app: Arc<App>,
    router: Router,
    slots: Arc<Slots>,
    probe_slots: Arc<Slots>,
    connections: TaskTracker,
    /// Closes the connections that are still open after the shutdown grace period.
    force_close: CancellationToken,
    tls: Option<ServerTls>,
}

impl Server {
    fn accept(self: &Arc<Self>, socket: TcpStream, peer: SocketAddr) {
        let address = peer.ip().to_canonical();
        let network = client_address::network(Some(address));
        let is_proxy = client_address::is_trusted(address, &self.app.accounts.trusted_proxies);
        let Some(slot) = self.slots.take((!is_proxy).then_some(network), &self.force_close) else {
            return self.accept_probe(socket, peer, network);
        };
        for _ in 0..usize::from(slot.has_displaced) + slot.idle_closed {
            self.count_cut("displaced");
        }
        // Keep-alive detects clients that disappear silently during a long poll or a stream.
        if let Err(error) = SockRef::from(&socket).set_tcp_keepalive(&keep_alive()) {
            tracing::debug!(%error, %peer, "failed to set TCP keep-alive");
        }
        // Send responses without delay, because they are small and the client is waiting for them.
        if let Err(error) = socket.set_nodelay(true) {
            tracing::debug!(%error, %peer, "failed to set TCP_NODELAY");
        }
        let server = Arc::clone(self);
        self.connections.spawn(async move {
            let _counted = GaugeGuard::new(&server.app.metrics.connections);
            let served = async {
                // Boxed, so that this large state is freed when a WebSocket or an event stream takes over.
                if let Some(rest) = Box::pin(server.serve_http(socket, peer, &slot)).await {
                    let _in_use = Arc::clone(&slot.in_use);
                    rest.await;
                }
            };
            tokio::select! {
                biased;
                () = served => {}
                () = when_woken(slot.wait_for_end()) => {}
            }
            drop(slot);
        });
    }

    /// Lets a connection over the limit ask for health and metrics. Its other requests get 503.
    fn accept_probe(self: &Arc<Self>, socket: TcpStream, peer: SocketAddr, network: IpAddr) {
        self.count_cut("too_many");
        let Some(slot) = self.probe_slots.take_from_any(Some(network), &self.force_close) else {
            // Best effort, without waiting: the response fits into the empty socket buffer. A TLS client could not read
            // it, so skip it if TLS is required.
            if self.tls.as_ref().is_none_or(|tls| tls.is_optional()) {
                let _ = socket.try_write(TOO_MANY_CONNECTIONS);
            }
            return;
        };
        let server = Arc::clone(self);
        self.connections.spawn(async move {
            let served = tokio::time::timeout(PROBE_TIMEOUT, Box::pin(server.serve_probe(socket, peer)));
            slot.close.run_until_cancelled(served).await;
            drop(slot);
        });
    }

    async fn serve_probe(&self, socket: TcpStream, peer: SocketAddr) -> Option<()> {
        let stream = self.secure(StallTimeout::new(socket, PROBE_TIMEOUT)).await?;
        let router = self.router.clone();
        let handler = service_fn(move |mut request: http::Request<hyper::body::Incoming>| {
            let mut router = router.clone();
            async move {
                if !PROBE_PATHS.contains(&request.uri().path()) {
                    return Ok((StatusCode::SERVICE_UNAVAILABLE, [(header::RETRY_AFTER, "1")]).into_response());
                }
                request.extensions_mut().insert(RemoteAddr(peer));
                router.call(request.map(Body::new)).await
            }
        });
        let mut builder = protocols(&self.app.limits);
        builder.http1().keep_alive(false);
        builder.serve_connection(TokioIo::new(stream), handler).await.ok()
    }

    async fn close(&self) {
        self.app.closing.cancel();
        self.connections.close();
        if tokio::time::timeout(self.app.limits.shutdown_grace, self.connections.wait())
            .await
            .is_err()
        {
            tracing::warn!(
                connections = self.connections.len(),
                "closing connections that did not finish in time"
            );
            self.force_close.cancel();
            self.connections.wait().await;
        }
        tokio::join!(self.app.finish(), self.app.bus.finish(), self.app.renewals.finish());
    }

    fn count_cut(&self, reason: &str) {
        self.app.metrics.connections_cut.with_label_values(&[reason]).inc();
    }

    /// Runs the TLS handshake, if there is one. Returns `None` if the connection must be closed.
    async fn secure(&self, socket: StallTimeout<TcpStream>) -> Option<ClientStream> {
        let Some(tls) = &self.tls else {
            return Some(Either::Left(socket));
        };
        let handshake = tokio::time::timeout(self.app.limits.header_read_timeout, tls.accept(socket));
        let reason = match self.app.closing.run_until_cancelled(handshake).await? {
            Ok(Ok(stream)) => return Some(stream),
            Ok(Err(refused)) => refused.0,
            Err(_) => "tls_timeout",
        };
        self.count_cut(reason);
        None
    }

    /// Serves the requests on a connection. Returns the future that goes on to serve it as a WebSocket or an event
    /// stream, if there is one.
    async fn serve_http(
        self: &Arc<Self>,
        socket: TcpStream,
        peer: SocketAddr,
        slot: &Slot,
    ) -> Option<BoxFuture<'static, ()>> {
        let limits = &self.app.limits;
        let mut socket = StallTimeout::new(socket, limits.write_stall_timeout);
        let socket_setup = socket.callback();
        let socket = SharedSocket::new(self.secure(socket).await?);
        let (activity, upgrade) = (Activity::new(), Upgrade::default());
        let handler = {
            let (server, socket) = (Arc::clone(self), socket.clone());
            let (activity, upgrade) = (Arc::clone(&activity), upgrade.clone());
            let (has_displaced, in_use) = (slot.has_displaced, Arc::downgrade(&slot.in_use));
            let has_had_request = Arc::clone(&slot.has_had_request);
            service_fn(move |request: http::Request<hyper::body::Incoming>| {
                let (active, in_use) = (activity.request(), in_use.upgrade());
                has_had_request.store(true, Ordering::Relaxed);
                if request.uri().path() == "/v1/stream" {
                    socket_setup.get_or_init(|| set_user_timeout);
                }
                let mut request = request.map(Body::new);
                request.extensions_mut().insert(RemoteAddr(peer));
                request.extensions_mut().insert(upgrade.clone());
                if request.version() < Version::HTTP_2 && !has_displaced && server.slots.is_reserve_in_use() {
                    request.extensions_mut().insert(ReservedConnection::default());
                }
                let socket = (request.version() == Version::HTTP_11).then(|| socket.clone());
                // A router is always ready, so there is no need to call `poll_ready`.
                server.router.clone().call(request).map_ok(|answer| {
                    let answer = match socket {
                        Some(socket) => socket.divert_events(answer),
                        None => answer,
                    };
                    answer.map(|body| WatchedBody {
                        body,
                        _active: active,
                        _in_use: in_use,
                    })
                })
            })
        };
        let builder = protocols(limits);
        let io = TokioIo::new(WatchedStream::new(socket.clone(), Arc::clone(&activity)));
        let mut connection = std::pin::pin!(builder.serve_connection_with_upgrades(io, handler));
        let mut is_closing = false;
        loop {
            let served = std::future::poll_fn(|cx| match connection.as_mut().poll(cx) {
                Poll::Ready(ended) => Poll::Ready(ended.map(|()| None)),
                Poll::Pending => socket
                    .take_events()
                    .map_or(Poll::Pending, |events| Poll::Ready(Ok(Some(events)))),
            });
            tokio::select! {
                served = served => return match served {
                    Ok(None) => upgrade.take(),
                    Ok(Some(events)) => Some(socket.clone().write_events(events).map(drop).boxed()),
                    Err(error) => {
                        if let Some(reason) = activity.flooded() {
                            self.count_cut(reason);
                        }
                        tracing::debug!(%error, %peer, "a connection failed");
                        None
                    }
                },
                () = when_woken(slot.retire.run_until_cancelled(self.app.closing.cancelled())), if !is_closing => {
                    is_closing = true;
                    connection.as_mut().graceful_shutdown();
                }
                reason = wait_for_timeout(&activity, limits) => {
                    self.count_cut(reason);
                    return None;
                }
            }
        }
    }
}

/// Waits for a future, but does not poll it when something else wakes the task. Polling a `CancellationToken` takes two
/// locks, and each request wakes its connection's task several times.
async fn when_woken(future: impl Future) {
    FuturesUnordered::from_iter([future]).next().await;
}

/// A slot in which a request that upgrades to a WebSocket leaves the future that serves the connection afterwards.
#[derive(Clone, Default)]
pub(crate) struct Upgrade(Arc<Mutex<Option<BoxFuture<'static, ()>>>>);

impl Upgrade {
    pub(crate) fn continue_with(&self, socket: impl Future<Output = ()> + Send + 'static) {
        *self.slot() = Some(Box::pin(socket));
    }

    fn take(&self) -> Option<BoxFuture<'static, ()>> {
        self.slot().take()
    }

    /// Locks the slot. The lock is held only to move the future in or out, never across an await.
    fn slot(&self) -> MutexGuard<'_, Option<BoxFuture<'static, ()>>> {
        self.0.lock().expect("nothing panics while it holds the lock")
    }
}

/// Waits until the connection has been idle, or a request's headers incomplete, for too long. Returns the reason.
async fn wait_for_timeout(activity: &Activity, limits: &Limits) -> &'static str {
    // The polling interval. This loop is not woken when the connection's deadline changes, so it may notice a new
    // deadline up to one interval late.
    let look = limits.header_read_timeout / 4;
    loop {
        let now = Instant::now();
        match activity.deadline(limits) {
            Some((deadline, reason)) if deadline <= now => return reason,
            Some((deadline, _)) => tokio::time::sleep_until(deadline.min(now + look)).await,
            // A request is in progress. A stream may last for days, so wait for it to end instead of polling.
            None => activity.wait_idle().await,
        }
    }
}

fn protocols(limits: &Limits) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        // Disable hyper's time-out for reading headers. `Activity` enforces that time-out instead, and also covers
        // silent and idle connections.
        .header_read_timeout(None)
        .max_headers(limits.header_count_max)
        .max_buf_size(limits.header_bytes_max);
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_header_list_size(u32::try_from(limits.header_bytes_max).unwrap_or(u32::MAX))
        .max_concurrent_streams(HTTP2_STREAMS_MAX)
        .initial_stream_window_size(HTTP2_STREAM_WINDOW)
        .initial_connection_window_size(HTTP2_CONNECTION_WINDOW)
        .max_send_buf_size(HTTP2_SEND_BYTES_MAX)
        .max_frame_size(HTTP2_FRAME_BYTES_MAX)
        .max_pending_accept_reset_streams(HTTP2_PENDING_RESETS_MAX)
        .max_local_error_reset_streams(HTTP2_ERROR_RESETS_MAX)
        .keep_alive_interval(HTTP2_PING)
        .keep_alive_timeout(HTTP2_PING);
    builder
}
