//! Reads request bodies, with limits on their size, duration and speed, and on the total bytes that this node holds.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::{Bytes, BytesMut};
use futures::FutureExt;
use http::request::Parts;
use http_body_util::BodyExt;
use quorate_service::Service;
use quorate_service::admission::budget::{BODY_COPIES, LARGE_BYTES, Share};
use quorate_service::admission::client_address;
use quorate_service::admission::concurrency::{Class, Permit, Waiting};
use quorate_service::admission::offload::{HUGE_BYTES, block_in_place_if};
use quorate_service::admission::rate_key::RateKey;
use quorate_service::config::Limits;
use quorate_service::error::Kind;
use tokio::time::Instant;

use crate::http::credentials;
use crate::http::json::scan;
use crate::http::problem::Problem;

/// If a small body is still incomplete after this time, it counts against its caller's memory limit. Many clients send
/// head and body separately, and the delay avoids looking up the caller for each such request.
const UNCOUNTED_TIME_MAX: Duration = Duration::from_millis(50);
/// A body above this size also counts against its caller's memory limit while the request waits for a lock, or for its
/// read receipt to be batched with others.
pub(crate) const WAITING_BYTES_MIN: usize = 4 << 10;
/// The memory that a connection with an open request needs, besides the request's own bytes.
const CONNECTION_BYTES: usize = 32 << 10;

/// A request body in memory, and the bytes reserved for it in the node's memory budget for bodies.
#[derive(Default)]
pub(crate) struct Received {
    pub(crate) bytes: Bytes,
    pub(crate) share: Share,
}

/// A request extension for handlers that read the body themselves. The middleware deals with any unread remainder.
#[derive(Clone)]
pub(crate) struct Streamed {
    pub(crate) body: Arc<tokio::sync::Mutex<Body>>,
    pub(crate) declared_bytes: Option<u64>,
}

/// Reads the whole body. Memory is reserved from the budget as bytes arrive, not for the declared length. Otherwise a
/// client could use up the budget just by declaring a large length.
pub(crate) async fn read(
    body: &mut Body,
    declared_bytes: Option<u64>,
    app: &Service,
    parts: &Parts,
) -> Result<Received, Problem> {
    let (limits, headers) = (&app.limits, &parts.headers);
    let bytes_max = limits.body_bytes_max;
    let too_large = || Problem::too_large(format!("a body may have at most {bytes_max} bytes"));
    if declared_bytes.is_some_and(|bytes| bytes > bytes_max as u64) {
        return Err(too_large());
    }
    let mut first = Bytes::new();
    let mut all = BytesMut::new();
    let mut share = Share::default();
    let mut pace = Pace::begin(limits);
    let mut permit: Option<Permit> = None;
    let late_at = Instant::now() + UNCOUNTED_TIME_MAX;
    let mut late_share: Option<Waiting> = None;
    loop {
        let frame = match body.frame().now_or_never() {
            Some(frame) => frame,
            None => {
                // Take a permit only if the body has to be waited for. Most bodies arrive with their headers and need
                // none.
                if permit.is_none() {
                    permit = Some(credentials::acquire_permit(app, Class::Body, headers).await?);
                }
                let mut look_at = pace.next_check();
                if Instant::now() < late_at {
                    look_at = look_at.min(late_at);
                } else if !share.is_large()
                    && let Err(problem) = count_waiting(app, parts, first.len() + all.len(), &mut late_share).await
                {
                    // Drop the rest of the body instead of reading and discarding it. Waiting for it would keep using
                    // the memory that the budget has just refused.
                    *body = Body::empty();
                    return Err(problem);
                }
                match tokio::time::timeout_at(look_at, body.frame()).await {
                    Ok(frame) => frame,
                    Err(_) => {
                        pace.check(first.len() + all.len())?;
                        continue;
                    }
                }
            }
        };
        let Some(part) = frame else { break };
        let part = part.map_err(|error| Problem::bad_request(format!("failed to read the body: {error}")))?;
        let Ok(data) = part.into_data() else { continue };
        let bytes = first.len() + all.len() + data.len();
        if bytes > bytes_max {
            return Err(too_large());
        }
        if bytes > LARGE_BYTES && !share.is_large() {
            late_share = None;
            share = credentials::share_for(app, headers, bytes).await;
        }
        app.bodies.grow_with_copies(&mut share, bytes, BODY_COPIES)?;
        // Most bodies arrive in one piece, which needs no copy.
        if first.is_empty() && all.is_empty() {
            first = data;
        } else {
            all.extend_from_slice(&std::mem::take(&mut first));
            all.extend_from_slice(&data);
        }
    }
    let bytes = if all.is_empty() { first } else { all.freeze() };
    drop(late_share);
    let expanded = expanded_bytes(&bytes, limits);
    if expanded > bytes.len() {
        if expanded > LARGE_BYTES && !share.is_large() {
            share = credentials::share_for(app, headers, expanded).await;
        }
        app.bodies.grow_expanded(&mut share, expanded, limits)?;
    }
    Ok(Received { bytes, share })
}

/// Counts the memory of a waiting request with a small body against its caller's limit. The received bytes count three
/// times, because they are also in the connection's read buffer and both buffers grow by doubling.
pub(crate) async fn count_waiting(
    app: &Service,
    parts: &Parts,
    body_bytes: usize,
    waiting: &mut Option<Waiting>,
) -> Result<(), Problem> {
    let waiting = match waiting {
        Some(waiting) => waiting,
        None => {
            let caller = credentials::limited_caller(app, &parts.headers).await;
            let address = || {
                RateKey::Address(client_address::network(client_address::of(
                    parts,
                    &app.accounts.trusted_proxies,
                )))
            };
            waiting.insert(Waiting {
                of_address: (caller == Some(RateKey::Anonymous)).then(|| Share::large(Some(address()))),
                of_caller: caller.map_or_else(Share::default, |caller| Share::large(Some(caller))),
            })
        }
    };
    let headers = parts
        .headers
        .iter()
        .map(|(name, value)| name.as_str().len() + value.len());
    let head_bytes = parts.uri.path_and_query().map_or(0, |target| target.as_str().len()) + headers.sum::<usize>();
    let bytes = (CONNECTION_BYTES + 3 * (head_bytes + body_bytes)).min(app.limits.bodies_bytes_max / 4);
    if let Some(share) = &mut waiting.of_address {
        app.anonymous_bodies.grow(share, bytes)?;
    }
    Ok(app.bodies.grow(&mut waiting.of_caller, bytes)?)
}

/// Returns the maximum length of the body after conversion to canonical JSON, which can make it longer. The added
/// length is counted only up to one caller's memory limit (a quarter of the budget), so that the conversion alone never
/// causes a body to be refused.
pub(crate) fn expanded_bytes(body: &[u8], limits: &Limits) -> usize {
    // Canonical JSON is less than four times as long as the original, so this body cannot exceed `LARGE_BYTES`.
    if body.len() <= LARGE_BYTES / 4 {
        return body.len();
    }
    let expanded = body.len() + block_in_place_if(body.len() > HUGE_BYTES, || scan::growth(body));
    expanded.min(limits.bodies_bytes_max / 4).max(body.len())
}

/// Checks that a body arrives fast enough: a minimum number of bytes in each time window. The check runs if the node is
/// waiting for data when a window ends.
pub(crate) struct Pace {
    deadline: Instant,
    window: Duration,
    window_bytes_min: usize,
    window_ends: Instant,
    bytes_before: usize,
}

impl Pace {
    pub(crate) fn begin(limits: &Limits) -> Self {
        let now = Instant::now();
        Self {
            deadline: now + limits.body_read_timeout,
            window: limits.body_window,
            window_bytes_min: limits.body_window_bytes_min,
            window_ends: now + limits.body_window,
            bytes_before: 0,
        }
    }

    pub(crate) fn next_check(&self) -> Instant {
        self.window_ends.min(self.deadline)
    }

    /// Fails if the body is too slow. `bytes` is the total received so far.
    pub(crate) fn check(&mut self, bytes: usize) -> Result<(), Problem> {
        let now = Instant::now();
        if now >= self.deadline {
            return Err(Problem::new(
                Kind::BodyTimeout,
                "the request body took too long to arrive",
            ));
        }
        if now < self.window_ends {
            return Ok(());
        }
        if bytes - self.bytes_before < self.window_bytes_min {
            return Err(Problem::new(Kind::BodyTimeout, "the request body arrived too slowly"));
        }
        (self.window_ends, self.bytes_before) = (now + self.window, bytes);
        Ok(())
    }
}

/// The maximum number of bytes to read and discard from a refused request. Draining lets a client that writes before it
/// reads see the response instead of a connection reset.
const DRAIN_BYTES_MAX: u64 = 16 << 20;
const DRAIN_TIME_MAX: Duration = Duration::from_secs(2);

pub(crate) async fn drain(mut body: Body, declared_bytes: Option<u64>, expects_continue: bool) {
    // Do not drain if the client waits for "100 Continue". It has sent no body yet, and reading would tell it to send
    // one.
    if expects_continue || declared_bytes.is_some_and(|bytes| bytes > DRAIN_BYTES_MAX) {
        return;
    }
    let drained = async {
        let mut bytes = 0;
        while bytes <= DRAIN_BYTES_MAX {
            match body.frame().await {
                Some(Ok(part)) => bytes += part.data_ref().map_or(0, |data| data.len() as u64),
                Some(Err(_)) | None => return,
            }
        }
    };
    // If draining is cut short, the connection is closed after the response.
    let _ = tokio::time::timeout(DRAIN_TIME_MAX, drained).await;
}

/// Drains a refused upload in the background, because it may be too long to wait for before responding.
pub(crate) fn drain_in_background(mut body: Body, expects_continue: bool) {
    if !expects_continue {
        let drained = async move { while let Some(Ok(_)) = body.frame().await {} };
        tokio::spawn(tokio::time::timeout(DRAIN_TIME_MAX, drained));
    }
}
