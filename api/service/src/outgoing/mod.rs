//! Sends HTTP requests to user-supplied URLs, and prevents them from reaching the node's private network.
//!
//! The host name is resolved for each connection, and the connection uses exactly the addresses that were checked.
//! Redirects and proxies are disabled, because both would choose the address after the check.

mod address;
mod pool;
pub mod signature;

use std::error::Error;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, StatusCode, header};
use ipnet::IpNet;
use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use quorate_client::Trust;
use quorate_client::tls::HTTP1;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Client, Url};
use tokio::sync::{OnceCell, Semaphore};
use tower::limit::ConcurrencyLimitLayer;

use self::address::is_allowed;
use self::pool::Pool;
use crate::config::Limits;

/// The time limit for the DNS lookup, connecting and the TLS handshake. It is shorter than `TIMEOUT`, so that a failure
/// in this phase is known to have sent nothing.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The time limit for receiving the response.
const TIMEOUT: Duration = Duration::from_secs(15);
/// How long an idle connection is kept. This is shorter than the usual time-out of servers, because a request that
/// races with the server's close has an unknown outcome.
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a notification waits while all connections are in use. Then it fails as not sent.
const PERMIT_TIMEOUT: Duration = Duration::from_secs(15);
/// The maximum number of concurrent DNS lookups. Further ones wait. Each holds a socket and a thread of the blocking
/// pool, which disk IO also needs.
const LOOKUPS_MAX: usize = 128;

pub struct Outgoing {
    resolver: Resolver,
    pool: Pool,
    /// The system's certificate authorities, loaded on the first request. `None` if the system has none.
    trust: OnceCell<Option<Trust>>,
}

/// A validated URL and a permit for one connection to it.
pub struct Reserved<'a> {
    url: Url,
    permit: pool::ConnectionPermit<'a>,
}

pub struct ResponseHead {
    pub status: StatusCode,
    pub retry_after: Option<Duration>,
}

/// Why a request got no response. The messages never include the URL's path or query, which may be secret.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    #[error("the destination address is not public, and the node's --outgoing-allow does not include it")]
    Forbidden,
    /// The request was certainly not sent.
    #[error("failed to connect: {0}")]
    NotSent(String),
    /// The request may have arrived.
    #[error("no answer: {0}")]
    Unknown(String),
}

impl Outgoing {
    /// Creates a client that can reach public addresses and the `allowed` networks.
    pub(crate) fn new(allowed: &[IpNet], limits: &Limits) -> Self {
        Self {
            resolver: Resolver {
                allowed: allowed.into(),
                lookups: Arc::new(Semaphore::new(LOOKUPS_MAX.min(limits.outgoing_max()))),
            },
            pool: Pool::new(limits.outgoing_max()),
            trust: OnceCell::new(),
        }
    }

    /// Parses the URL and runs the checks that need no network access.
    pub fn check(&self, url: &str) -> Result<Url, String> {
        let url = Url::parse(url).map_err(|error| format!("not a URL: {error}"))?;
        if !matches!(url.scheme(), "http" | "https") {
            return Err("the URL must begin with https:// or http://".to_owned());
        }
        if !url.username().is_empty() || url.password().is_some() {
            return Err("the URL must have no user or password: put any secret in its path instead".to_owned());
        }
        // A literal IP address bypasses the resolver, so check it here. The parser has normalized forms such as 0x7f.1.
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        match host.parse::<IpAddr>() {
            Ok(address) if !is_allowed(address, &self.resolver.allowed) => Err(SendError::Forbidden.to_string()),
            _ => Ok(url),
        }
    }

    /// Sends a `POST` request once, without retries.
    pub async fn post(&self, url: &str, headers: HeaderMap, body: Vec<u8>) -> Result<ResponseHead, SendError> {
        let reserved = tokio::time::timeout(PERMIT_TIMEOUT, self.reserve(url)).await;
        let reserved = reserved
            .map_err(|_| SendError::NotSent("the node has too many outgoing requests in progress".to_owned()))?;
        self.post_to(reserved?, headers, body).await
    }

    /// Waits for a connection permit, without a time limit.
    pub async fn reserve(&self, url: &str) -> Result<Reserved<'_>, SendError> {
        let url = self.check(url).map_err(|_| SendError::Forbidden)?;
        let permit = self.pool.acquire(url.origin().ascii_serialization()).await;
        Ok(Reserved { url, permit })
    }

    /// Sends a `POST` request once with a reserved permit, without retries.
    pub async fn post_to(
        &self,
        reserved: Reserved<'_>,
        headers: HeaderMap,
        body: Vec<u8>,
    ) -> Result<ResponseHead, SendError> {
        Ok(self.exchange(reserved, headers, body, None).await?.0)
    }

    /// Sends a `POST` request once, and also returns the response's body, which may have `bytes_max` bytes.
    pub(crate) async fn ask(
        &self,
        url: &str,
        headers: HeaderMap,
        body: Vec<u8>,
        bytes_max: usize,
    ) -> Result<(ResponseHead, Vec<u8>), SendError> {
        self.exchange(self.reserve(url).await?, headers, body, Some(bytes_max))
            .await
    }

    async fn exchange(
        &self,
        Reserved { url, permit }: Reserved<'_>,
        headers: HeaderMap,
        body: Vec<u8>,
        bytes_max: Option<usize>,
    ) -> Result<(ResponseHead, Vec<u8>), SendError> {
        let trust = self.trust().await;
        let client = permit
            .idle_client()
            .map_or_else(|| new_client(&self.resolver, trust), Ok);
        let client = client.map_err(|error| SendError::NotSent(error.to_string()))?;
        let request = client.post(url).headers(headers).body(body);
        let mut answer = request.send().await.map_err(send_error)?;
        let mut body = Vec::new();
        while let Some(bytes_max) = bytes_max
            && let Some(piece) = answer.chunk().await.map_err(send_error)?
        {
            if body.len() + piece.len() > bytes_max {
                return Err(SendError::Unknown(format!(
                    "the response has more than {bytes_max} bytes"
                )));
            }
            body.extend_from_slice(&piece);
        }
        permit.release_with(client);
        let retry_after = answer.headers().get(header::RETRY_AFTER);
        let head = ResponseHead {
            status: answer.status(),
            retry_after: retry_after.and_then(|value| parse_retry_after(value.to_str().ok()?, Timestamp::now())),
        };
        Ok((head, body))
    }

    /// Loads the certificate authorities in advance, because that is the slow part of the first request.
    pub async fn prepare(&self) {
        self.trust().await;
    }

    async fn trust(&self) -> Option<&Trust> {
        let load = || async {
            let trust = tokio::task::spawn_blocking(Trust::system)
                .await
                .ok()
                .and_then(Result::ok);
            if trust.is_none() {
                tracing::warn!(
                    "this machine has no trusted CA certificates, so no https:// address can be reached: install \
                 ca-certificates, and restart the node"
                );
            }
            trust
        };
        self.trust.get_or_init(load).await.as_ref()
    }
}

/// Parses `Retry-After`, which holds seconds or a date. Returns `None` if it is invalid or the date has passed.
fn parse_retry_after(retry_after: &str, now: Timestamp) -> Option<Duration> {
    if let Ok(seconds) = retry_after.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = DateTimeParser::new().parse_timestamp(retry_after).ok()?;
    date.duration_since(now).try_into().ok()
}

/// Creates a client that keeps at most one connection open.
fn new_client(resolver: &Resolver, trust: Option<&Trust>) -> reqwest::Result<Client> {
    let builder = match trust {
        Some(trust) => {
            let mut config = trust.config(b"h2");
            config.alpn_protocols.push(HTTP1.to_vec());
            Client::builder().tls_backend_preconfigured(config)
        }
        None => Client::builder().tls_certs_only([]),
    };
    builder
        .dns_resolver(resolver.clone())
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none())
        .connect_timeout(CONNECT_TIMEOUT)
        .timeout(TIMEOUT)
        .pool_idle_timeout(IDLE_TIMEOUT)
        .pool_max_idle_per_host(1)
        // Allow only one connection attempt at a time. If a request starts connecting and then uses a connection that
        // has become idle, its attempt keeps running in the background, so attempts could pile up.
        .connector_layer(ConcurrencyLimitLayer::new(1))
        .user_agent(concat!("quorate/", env!("CARGO_PKG_VERSION")))
        .build()
}

fn send_error(error: reqwest::Error) -> SendError {
    let error = error.without_url();
    let mut cause: &(dyn Error + 'static) = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    match cause.downcast_ref() {
        Some(SendError::Forbidden) => SendError::Forbidden,
        _ if error.is_connect() => SendError::NotSent(cause.to_string()),
        _ => SendError::Unknown(cause.to_string()),
    }
}

/// The system's DNS resolver, with disallowed addresses filtered out.
#[derive(Clone)]
struct Resolver {
    allowed: Arc<[IpNet]>,
    lookups: Arc<Semaphore>,
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let Self { allowed, lookups } = self.clone();
        Box::pin(async move {
            let permit = lookups.acquire_owned().await?;
            let found = tokio::task::spawn_blocking(move || {
                // A lookup cannot be cancelled, so it keeps its permit even if the request is abandoned.
                let _permit = permit;
                (name.as_str(), 0).to_socket_addrs()
            });
            let found: Vec<SocketAddr> = found.await??.filter(|to| is_allowed(to.ip(), &allowed)).collect();
            if found.is_empty() {
                return Err(SendError::Forbidden.into());
            }
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    #[derive(Default)]
    struct Counts {
        open: AtomicUsize,
        /// The highest number of open connections seen when a request arrived.
        peak: AtomicUsize,
    }

    /// Starts a server that never closes a connection. Returns its URL.
    async fn receiver(counts: Arc<Counts>) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        tokio::spawn(async move {
            while let Ok((mut socket, _)) = listener.accept().await {
                let counts = Arc::clone(&counts);
                counts.open.fetch_add(1, Ordering::Relaxed);
                tokio::spawn(async move {
                    while socket.read(&mut [0; 1024]).await.is_ok_and(|bytes| bytes > 0) {
                        let open = counts.open.load(Ordering::Relaxed);
                        counts.peak.fetch_max(open, Ordering::Relaxed);
                        socket.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await.unwrap();
                    }
                    counts.open.fetch_sub(1, Ordering::Relaxed);
                });
            }
        });
        url
    }

    #[tokio::test]
    async fn busy_and_idle_connections_to_many_origins_stay_within_the_bound() {
        let limits = Limits {
            connections_max: 64,
            ..Limits::default()
        };
        let outgoing = Outgoing::new(&["127.0.0.1/32".parse().unwrap()], &limits);
        let counts = Arc::new(Counts::default());
        let mut urls = Vec::new();
        for _ in 0..100 {
            urls.push(receiver(Arc::clone(&counts)).await);
        }
        let twice = urls.iter().chain(&urls);
        let posts = twice.map(|url| outgoing.post(url, HeaderMap::new(), Vec::new()));
        for answer in futures::future::join_all(posts).await {
            assert_eq!(answer.unwrap().status, StatusCode::NO_CONTENT);
        }
        // A replaced connection may still be closing while the new one opens, hence the factor of two.
        let peak = counts.peak.load(Ordering::Relaxed);
        assert!((1..=2 * limits.outgoing_max()).contains(&peak), "{peak} connections");
    }

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let now = "2026-01-01T00:00:00Z".parse().unwrap();
        let seconds = |text| parse_retry_after(text, now).map(|pause| pause.as_secs());
        assert_eq!(seconds("7"), Some(7));
        assert_eq!(seconds("Thu, 01 Jan 2026 00:01:30 GMT"), Some(90));
        assert_eq!(["Wed, 31 Dec 2025 23:00:00 GMT", "-1", "soon"].map(seconds), [None; 3]);
    }
}
