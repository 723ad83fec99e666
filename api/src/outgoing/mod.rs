//! Requests to URLs that users name. They must not reach into the network that the node stands in.
//!
//! A name is resolved for each connection, which is then made to the very addresses that were checked. Redirects are not
//! followed, and no proxy is used: both would choose the address after the check.

mod address;

use std::error::Error;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, StatusCode, header};
use ipnet::IpNet;
use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Client, Url};
use tokio::sync::{OnceCell, Semaphore};

use self::address::is_allowed;

/// To resolve, connect and shake hands. Shorter than the whole, so that it is known that nothing was sent.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Until the head of the answer. Its body is never read.
const TIMEOUT: Duration = Duration::from_secs(15);
/// Less than servers commonly keep an idle connection: a request that meets their closing has an unknown outcome.
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);
/// For one origin. More are closed.
const IDLE_MAX: usize = 32;
/// Names being resolved; more wait. Each holds a thread of the pool that the disk's work needs too.
const LOOKUPS_MAX: usize = 128;

pub(crate) struct Outgoing {
    resolver: Resolver,
    /// Made for the first request, because it loads the machine's authorities.
    client: OnceCell<Client>,
}

pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    pub(crate) retry_after: Option<Duration>,
}

/// The words never have the URL's path or query, which may be secret.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoAnswer {
    #[error("the address is not public, and not in the node's --outgoing-allow")]
    Forbidden,
    /// Certainly nothing was sent.
    #[error("failed to connect: {0}")]
    NotSent(String),
    /// The request may have arrived.
    #[error("no answer: {0}")]
    Unknown(String),
}

impl Outgoing {
    /// `allowed`: networks that may be reached besides the public ones.
    pub(crate) fn new(allowed: &[IpNet]) -> Self {
        Self {
            resolver: Resolver {
                allowed: allowed.into(),
                lookups: Arc::new(Semaphore::new(LOOKUPS_MAX)),
            },
            client: OnceCell::new(),
        }
    }

    /// What can be said against a URL without the network.
    pub(crate) fn check(&self, url: &str) -> Result<Url, String> {
        let url = Url::parse(url).map_err(|error| format!("not a URL: {error}"))?;
        if !matches!(url.scheme(), "http" | "https") {
            return Err("it must begin with https:// or http://".to_owned());
        }
        if !url.username().is_empty() || url.password().is_some() {
            return Err("it must have no user or password: put a secret into its path".to_owned());
        }
        // An address passes no resolver. The parser has brought forms such as 0x7f.1 into the usual one.
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        match host.parse::<IpAddr>() {
            Ok(address) if !is_allowed(address, &self.resolver.allowed) => Err(NoAnswer::Forbidden.to_string()),
            _ => Ok(url),
        }
    }

    /// One attempt.
    pub(crate) async fn post(&self, url: &str, headers: HeaderMap, body: Vec<u8>) -> Result<Answer, NoAnswer> {
        let url = self.check(url).map_err(|_| NoAnswer::Forbidden)?;
        let request = self.client().await?.post(url).headers(headers).body(body);
        let answer = request.send().await.map_err(no_answer)?;
        let retry_after = answer.headers().get(header::RETRY_AFTER);
        Ok(Answer {
            status: answer.status(),
            retry_after: retry_after.and_then(|value| pause_of(value.to_str().ok()?, Timestamp::now())),
        })
    }

    /// Does the slow part of the first request ahead of it. That request tells of a failure.
    pub(crate) async fn prepare(&self) {
        let _ = self.client().await;
    }

    async fn client(&self) -> Result<&Client, NoAnswer> {
        let make = || async {
            let resolver = self.resolver.clone();
            match tokio::task::spawn_blocking(move || new_client(&resolver)).await {
                Ok(made) => made.map_err(|error| error.to_string()),
                Err(error) => Err(error.to_string()),
            }
        };
        self.client.get_or_try_init(make).await.map_err(NoAnswer::NotSent)
    }
}

/// `Retry-After` has seconds or a date. None: it has neither, or the date is past.
fn pause_of(retry_after: &str, now: Timestamp) -> Option<Duration> {
    if let Ok(seconds) = retry_after.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = DateTimeParser::new().parse_timestamp(retry_after).ok()?;
    date.duration_since(now).try_into().ok()
}

fn new_client(resolver: &Resolver) -> reqwest::Result<Client> {
    let builder = || {
        Client::builder()
            .dns_resolver(resolver.clone())
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(TIMEOUT)
            .pool_idle_timeout(IDLE_TIMEOUT)
            .pool_max_idle_per_host(IDLE_MAX)
            .user_agent(concat!("quorate/", env!("CARGO_PKG_VERSION")))
    };
    builder().build().or_else(|error| {
        tracing::warn!(%error, "no https:// address can be reached: install ca-certificates, and restart the node");
        builder().tls_certs_only([]).build()
    })
}

fn no_answer(error: reqwest::Error) -> NoAnswer {
    let error = error.without_url();
    let mut cause: &(dyn Error + 'static) = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    match cause.downcast_ref() {
        Some(NoAnswer::Forbidden) => NoAnswer::Forbidden,
        _ if error.is_connect() => NoAnswer::NotSent(cause.to_string()),
        _ => NoAnswer::Unknown(cause.to_string()),
    }
}

/// The system's, without the addresses that are not allowed.
#[derive(Clone)]
struct Resolver {
    allowed: Arc<[IpNet]>,
    lookups: Arc<Semaphore>,
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let Self { allowed, lookups } = self.clone();
        Box::pin(async move {
            let place = lookups.acquire_owned().await?;
            let found = tokio::task::spawn_blocking(move || {
                // A look-up cannot be cancelled, so it keeps its place when the request gives up.
                let _place = place;
                (name.as_str(), 0).to_socket_addrs()
            });
            let found: Vec<SocketAddr> = found.await??.filter(|to| is_allowed(to.ip(), &allowed)).collect();
            if found.is_empty() {
                return Err(NoAnswer::Forbidden.into());
            }
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_is_asked_for_in_seconds_or_until_a_date() {
        let now = "2026-01-01T00:00:00Z".parse().unwrap();
        let seconds = |text| pause_of(text, now).map(|pause| pause.as_secs());
        assert_eq!(seconds("7"), Some(7));
        assert_eq!(seconds("Thu, 01 Jan 2026 00:01:30 GMT"), Some(90));
        assert_eq!(["Wed, 31 Dec 2025 23:00:00 GMT", "-1", "soon"].map(seconds), [None; 3]);
    }
}
