//! Reads request bodies, with limits on their size, duration and speed, and on the total bytes that this node holds.

use std::time::Duration;

use crate::Service;
use crate::admission::budget::{BODY_COPIES, LARGE_BYTES, Paused, Share};
use crate::admission::client_address;
use crate::admission::concurrency::{Class, Permit, Waiting};
use crate::admission::rate_key::RateKey;
use crate::config::Limits;
use crate::error::{Error, Kind};
use axum::body::Body;
use bytes::{Bytes, BytesMut};
use futures::FutureExt;
use http::request::Parts;
use http_body_util::BodyExt;
use quorate_state_machine::Caller;
use tokio::time::Instant;

/// If a small body is still incomplete after this time, it counts against its caller's memory limit. Many clients send
/// head and body separately, and the delay avoids looking up the caller for each such request.
const UNCOUNTED_TIME_MAX: Duration = Duration::from_millis(50);
/// A body above this size also counts against its caller's memory limit while the request waits for a lock, or for its
/// read receipt to be batched with others.
pub const WAITING_BYTES_MIN: usize = 4 << 10;
/// The memory that a connection with an open request needs, besides the request's own bytes.
const CONNECTION_BYTES: usize = 32 << 10;

/// A request body in memory, and the bytes reserved for it in the node's memory budget for bodies.
#[derive(Default)]
pub struct Received {
    pub bytes: Bytes,
    pub share: Share,
}

/// Returns the caller that a request's credentials name, before they are verified.
pub type Claimed<'a> = &'a (dyn Fn() -> Option<Caller> + Sync);

/// What a protocol accepts as a body.
pub struct BodyRules {
    pub bytes_max: usize,
    /// Returns the memory that a body takes once it is parsed.
    pub expanded_bytes: fn(&[u8], &Limits) -> usize,
}

/// Reads the whole body. Memory is reserved from the budget as bytes arrive, not for the declared length. Otherwise a
/// client could use up the budget just by declaring a large length.
pub async fn read(
    body: &mut Body,
    declared_bytes: Option<u64>,
    app: &Service,
    parts: &Parts,
    claimed: Claimed<'_>,
    BodyRules {
        bytes_max,
        expanded_bytes,
    }: BodyRules,
) -> Result<Received, Error> {
    let limits = &app.limits;
    let too_large = || Error::too_large(format!("a body may have at most {bytes_max} bytes"));
    if declared_bytes.is_some_and(|bytes| bytes > bytes_max as u64) {
        return Err(too_large());
    }
    let mut first = Bytes::new();
    let mut all = BytesMut::new();
    let mut share = Share::default();
    let mut pace = Pace::begin(limits);
    let mut permit: Option<Permit> = None;
    let began = Instant::now();
    let late_at = began + UNCOUNTED_TIME_MAX;
    let mut late_share: Option<Waiting> = None;
    loop {
        let frame = match body.frame().now_or_never() {
            Some(frame) => frame,
            None => {
                // Take a permit only if the body has to be waited for. Most bodies arrive with their headers and need
                // none.
                if permit.is_none() {
                    permit = Some(app.acquire_permit(Class::Body, claimed).await?);
                }
                let mut look_at = pace.next_check();
                if Instant::now() < late_at {
                    look_at = look_at.min(late_at);
                } else if !share.is_large()
                    && let Err(error) =
                        count_waiting(app, parts, claimed, first.len() + all.len(), &mut late_share).await
                {
                    // Drop the rest of the body instead of reading and discarding it. Waiting for it would keep using
                    // the memory that the budget has just refused.
                    *body = Body::empty();
                    return Err(error);
                }
                let paused = Paused::new(share, (first, all), began);
                let waited = tokio::time::timeout_at(look_at, body.frame()).await;
                (share, (first, all)) = paused.resume()?;
                match waited {
                    Ok(frame) => frame,
                    Err(_) => {
                        pace.check(first.len() + all.len())?;
                        continue;
                    }
                }
            }
        };
        let Some(part) = frame else { break };
        let part = part.map_err(|error| Error::bad_request(format!("failed to read the body: {error}")))?;
        let Ok(data) = part.into_data() else { continue };
        let bytes = first.len() + all.len() + data.len();
        if bytes > bytes_max {
            return Err(too_large());
        }
        if bytes > LARGE_BYTES && !share.is_large() {
            late_share = None;
            share = app.share_for(claimed, bytes).await;
        }
        app.bodies.grow_with_copies(&mut share, bytes, BODY_COPIES)?;
        app.anonymous_bodies
            .count_address(&mut share, || address_of(app, parts))?;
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
            share = app.share_for(claimed, expanded).await;
        }
        app.bodies.grow_expanded(&mut share, expanded, limits)?;
        app.anonymous_bodies
            .count_address(&mut share, || address_of(app, parts))?;
    }
    Ok(Received { bytes, share })
}

/// Counts the memory of a waiting request with a small body against its caller's limit. The received bytes count three
/// times, because they are also in the connection's read buffer and both buffers grow by doubling.
pub async fn count_waiting(
    app: &Service,
    parts: &Parts,
    claimed: Claimed<'_>,
    body_bytes: usize,
    waiting: &mut Option<Waiting>,
) -> Result<(), Error> {
    let waiting = match waiting {
        Some(waiting) => waiting,
        None => {
            let caller = app.limited_caller(claimed).await;
            waiting.insert(Waiting {
                of_address: (caller == Some(RateKey::Anonymous)).then(|| Share::large(Some(address_of(app, parts)))),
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
    app.bodies.grow(&mut waiting.of_caller, bytes)
}

fn address_of(app: &Service, parts: &Parts) -> RateKey {
    let address = client_address::of(parts, &app.accounts.trusted_proxies);
    RateKey::Address(client_address::network(address))
}

/// Checks that a body arrives fast enough: a minimum number of bytes in each time window. The check runs if the node is
/// waiting for data when a window ends.
pub struct Pace {
    deadline: Instant,
    window: Duration,
    window_bytes_min: usize,
    window_ends: Instant,
    bytes_before: usize,
}

impl Pace {
    pub fn begin(limits: &Limits) -> Self {
        let now = Instant::now();
        Self {
            deadline: now + limits.body_read_timeout,
            window: limits.body_window,
            window_bytes_min: limits.body_window_bytes_min,
            window_ends: now + limits.body_window,
            bytes_before: 0,
        }
    }

    pub fn next_check(&self) -> Instant {
        self.window_ends.min(self.deadline)
    }

    /// Fails if the body is too slow. `bytes` is the total received so far.
    pub fn check(&mut self, bytes: usize) -> Result<(), Error> {
        let now = Instant::now();
        if now >= self.deadline {
            return Err(Error::new(
                Kind::BodyTimeout,
                "the request body took too long to arrive",
            ));
        }
        if now < self.window_ends {
            return Ok(());
        }
        if bytes - self.bytes_before < self.window_bytes_min {
            return Err(Error::new(Kind::BodyTimeout, "the request body arrived too slowly"));
        }
        (self.window_ends, self.bytes_before) = (now + self.window, bytes);
        Ok(())
    }
}

/// The maximum number of bytes to read and discard from a refused request. Draining lets a client that writes before it
/// reads see the response instead of a connection reset.
const DRAIN_BYTES_MAX: u64 = 16 << 20;
const DRAIN_TIME_MAX: Duration = Duration::from_secs(2);

pub async fn drain(mut body: Body, declared_bytes: Option<u64>, expects_continue: bool) {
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
pub fn drain_in_background(mut body: Body, expects_continue: bool) {
    if !expects_continue {
        let drained = async move { while let Some(Ok(_)) = body.frame().await {} };
        tokio::spawn(tokio::time::timeout(DRAIN_TIME_MAX, drained));
    }
}
