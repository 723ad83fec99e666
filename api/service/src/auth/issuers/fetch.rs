//! Requests to issuers.
//!
//! Only the operator writes a node's file, so its issuers may be on private networks. Admins can store an issuer in the
//! cluster, so those requests obey `--outgoing-allow`, and use the proxy.

use std::net::IpAddr;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use reqwest::{StatusCode, Url};

use crate::outgoing::Outgoing;

/// The maximum size of a response. Issuers have only a few keys.
pub(super) const BYTES_MAX: usize = 256 << 10;
pub(crate) const TIMEOUT: Duration = Duration::from_secs(4);

/// Redirects are not followed, so that keys come only from the configured URL. Connections are not kept, because requests
/// are rare and a kept connection may have died.
static CLIENT: LazyLock<Result<reqwest::Client, String>> = LazyLock::new(|| {
    let client = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none());
    // Some firewalls refuse requests without a user agent.
    let client = client.user_agent(concat!("quorate/", env!("CARGO_PKG_VERSION")));
    client.pool_max_idle_per_host(0).build().map_err(describe)
});

/// Parses a URL whose answers cannot be read or replaced in transit: it uses HTTPS or a loopback address.
pub(super) fn safe_url(address: &str) -> Result<Url, String> {
    let url = Url::parse(address).map_err(|error| error.to_string())?;
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    let is_here = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    match url.scheme() {
        "https" => Ok(url),
        "http" if is_here => Ok(url),
        _ => Err("the URL must use https://, or http:// on this machine".to_owned()),
    }
}

#[derive(Clone)]
pub(crate) enum Fetcher {
    Direct,
    Restricted(Arc<Outgoing>),
}

impl Fetcher {
    /// Returns the body of a 200 response.
    pub(crate) async fn get(&self, url: &str, token: Option<&str>) -> Result<Vec<u8>, String> {
        let request = CLIENT.clone()?.get(url);
        let request = token.into_iter().fold(request, reqwest::RequestBuilder::bearer_auth);
        let answer = self.send(request.build().map_err(describe)?, TIMEOUT).await?;
        match answer.status() {
            StatusCode::OK => Ok(answer.into_body()),
            status => Err(format!("{url}: the server answered {status}")),
        }
    }

    pub(crate) async fn send(
        &self,
        request: reqwest::Request,
        timeout: Duration,
    ) -> Result<http::Response<Vec<u8>>, String> {
        let url = request.url().clone();
        let receive = async {
            match self {
                Self::Direct => send_directly(request).await,
                Self::Restricted(outgoing) => Box::pin(send_through(outgoing, request)).await,
            }
        };
        let received = tokio::time::timeout(timeout, receive).await;
        let received = received.map_err(|_| format!("{url} did not answer within {timeout:?}"))?;
        received.map_err(|error| format!("{url}: {error}"))
    }
}

async fn send_directly(request: reqwest::Request) -> Result<http::Response<Vec<u8>>, String> {
    let mut answer = CLIENT.clone()?.execute(request).await.map_err(describe)?;
    let mut whole = http::Response::new(Vec::new());
    (*whole.status_mut(), *whole.headers_mut()) = (answer.status(), answer.headers().clone());
    while let Some(chunk) = answer.chunk().await.map_err(describe)? {
        whole.body_mut().extend_from_slice(&chunk);
        if whole.body().len() > BYTES_MAX {
            return Err(too_large());
        }
    }
    Ok(whole)
}

async fn send_through(outgoing: &Outgoing, request: reqwest::Request) -> Result<http::Response<Vec<u8>>, String> {
    let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
    let (method, url, headers) = (request.method().clone(), request.url(), request.headers().clone());
    let sent = outgoing.request(method, url.as_str(), headers, body.to_vec(), BYTES_MAX);
    let (head, body) = sent.await.map_err(|error| error.to_string())?;
    let mut whole = http::Response::new(body);
    (*whole.status_mut(), *whole.headers_mut()) = (head.status, head.headers);
    Ok(whole)
}

pub(super) fn too_large() -> String {
    format!("an issuer's document may have at most {BYTES_MAX} bytes")
}

fn describe(error: reqwest::Error) -> String {
    let error = error.without_url();
    let first: &dyn std::error::Error = &error;
    let chain = std::iter::successors(Some(first), |error| error.source());
    chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
