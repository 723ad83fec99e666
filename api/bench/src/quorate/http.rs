//! A low-overhead HTTP client for the workloads. URLs and headers are prepared in advance and nothing is retried.
//! Response bodies are always read, but parsed only if the workload needs them.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use quorate_client::Trust;
use quorate_client::tls::HTTP1;
use quorate_client::wire::Problem;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue};
use reqwest::{Method, StatusCode, Url};
use serde::de::DeserializeOwned;
use tokio::sync::Semaphore;

use super::fixture::Fixture;
use crate::plan::CLIENTS_MAX;
use crate::target::Fault;

/// The connect time-out. A node that exceeds it counts as unreachable.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The error code for a request that could not connect.
pub(crate) const NO_CONNECTION: &str = "no_connection";
/// The error code for a request whose connection closed before the response arrived.
pub(crate) const CONNECTION_LOST: &str = "connection_lost";
/// Everything outside RFC 3986's unreserved characters.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The HTTP version to use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// A connection carries one request at a time.
    Http1,
    /// A connection carries many requests at a time.
    Http2,
}

/// The nodes, credentials and connections that a run uses.
#[derive(Debug, Clone)]
pub struct HttpOptions {
    /// The client URLs of the nodes. Clients are spread over them.
    pub nodes: Vec<String>,
    pub token: Option<String>,
    /// The user to act as if authentication is off (`--auth open`), for requests that name no other user.
    pub user: Option<String>,
    pub protocol: Protocol,
    /// For HTTP/1.1, the maximum number of connections; a request waits if all are busy. For HTTP/2, the exact number
    /// of connections to each node.
    pub connections: usize,
}

#[derive(Debug)]
pub struct Http {
    nodes: Vec<Url>,
    /// For HTTP/1.1, a single client that opens connections as needed. For HTTP/2, one client per connection.
    clients: Vec<reqwest::Client>,
    permits: Semaphore,
    headers: HeaderMap,
    user: Option<String>,
    trust: Option<Trust>,
}

/// The status and body of a response, successful or not.
struct Response {
    status: StatusCode,
    body: Bytes,
}

impl Http {
    /// # Errors
    /// Fails if a URL or the token is invalid, there are no nodes, or the number of connections is out of range.
    pub fn new(wiring: &HttpOptions) -> Result<Self> {
        Self::trusting(wiring, None)
    }

    /// Like `new`, but verifies `https://` nodes against `trust`. `None` uses the system's certificate authorities.
    ///
    /// # Errors
    /// The same as for [`Http::new`].
    pub fn trusting(wiring: &HttpOptions, trust: Option<&Trust>) -> Result<Self> {
        ensure!(!wiring.nodes.is_empty(), "at least one node URL is required");
        ensure!(
            (1..=CLIENTS_MAX).contains(&wiring.connections),
            "the number of connections must be from 1 to {CLIENTS_MAX}"
        );
        let mut nodes = Vec::new();
        for node in &wiring.nodes {
            nodes.push(Url::parse(node).with_context(|| format!("{node} is not a valid URL"))?);
        }
        let trust = match trust {
            None if nodes.iter().any(|node| node.scheme() == "https") => Some(Trust::system()?),
            given => given.cloned(),
        };
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        if let Some(token) = &wiring.token {
            headers.insert(AUTHORIZATION, bearer(token)?);
        }
        let count = match wiring.protocol {
            Protocol::Http1 => 1,
            Protocol::Http2 => wiring.connections,
        };
        let mut clients = Vec::new();
        for _ in 0..count {
            let protocol = match wiring.protocol {
                Protocol::Http1 => HTTP1,
                Protocol::Http2 => b"h2",
            };
            let builder = match &trust {
                Some(trust) => reqwest::Client::builder().tls_backend_preconfigured(trust.config(protocol)),
                None => reqwest::Client::builder().tls_certs_only([]),
            };
            let mut builder = builder
                .connect_timeout(CONNECT_TIMEOUT)
                .tcp_nodelay(true)
                .no_proxy()
                .redirect(reqwest::redirect::Policy::none())
                .pool_max_idle_per_host(usize::MAX)
                .user_agent("quorate-bench");
            if wiring.protocol == Protocol::Http2 {
                builder = builder.http2_prior_knowledge();
            }
            clients.push(builder.build().context("failed to set up HTTP")?);
        }
        let at_once = match wiring.protocol {
            Protocol::Http1 => wiring.connections,
            Protocol::Http2 => Semaphore::MAX_PERMITS,
        };
        Ok(Self {
            nodes,
            clients,
            permits: Semaphore::new(at_once),
            headers,
            user: wiring.user.clone(),
            trust,
        })
    }

    /// Returns the nodes whose metrics report an unoptimised build. Nodes that do not respond are left out.
    pub async fn nodes_with_quick_build(&self) -> Vec<&Url> {
        let answers = self.nodes.iter().enumerate().map(async |(client, node)| {
            let url = self.url(client, "/metrics");
            let asked = self.request(client, Method::GET, url, &self.headers, Bytes::new());
            let metrics = tokio::time::timeout(CONNECT_TIMEOUT, asked).await.ok()?.ok()?;
            let mut lines = metrics.split(|byte| *byte == b'\n');
            lines.any(|line| line == b"quorate_quick_build 1").then_some(node)
        });
        futures::future::join_all(answers).await.into_iter().flatten().collect()
    }

    pub(crate) fn trust(&self) -> Option<&Trust> {
        self.trust.as_ref()
    }

    pub(crate) fn nodes(&self) -> usize {
        self.nodes.len()
    }

    /// Returns the request headers. If authentication is off (`--auth open`), they name the user to act as, if there is
    /// one.
    pub(crate) fn headers(&self, user: Option<&str>) -> HeaderMap {
        let mut headers = self.headers.clone();
        if let Some(user) = user.or(self.user.as_deref()) {
            let value = HeaderValue::from_str(&encode(user)).expect("percent-encoded text is ASCII");
            headers.insert("x-quorate-user", value);
        }
        headers
    }

    /// Returns the request headers of the user that this client acts as. A user's session replaces all other
    /// credentials.
    pub(crate) fn headers_of(&self, stage: &Fixture, client: usize) -> HeaderMap {
        let Some(session) = stage.session_of(client) else {
            return self.headers(stage.user_of(client).as_deref());
        };
        let mut headers = self.headers.clone();
        headers.insert(AUTHORIZATION, session.clone());
        headers
    }

    /// Returns the request headers for each user that the clients act as.
    pub(crate) fn headers_by_user(&self, stage: &Fixture) -> Vec<HeaderMap> {
        (0..stage.users()).map(|user| self.headers_of(stage, user)).collect()
    }

    /// Returns the URL of `path` on each node. Build these once and clone them for each request.
    pub(crate) fn urls(&self, path: &str) -> Vec<Url> {
        (0..self.nodes.len()).map(|client| self.url(client, path)).collect()
    }

    /// Returns the URL of `path` on the node that this client is assigned to.
    pub(crate) fn url(&self, client: usize, path: &str) -> Url {
        let mut url = self.nodes[client % self.nodes.len()].clone();
        let (path, query) = match path.split_once('?') {
            Some((path, query)) => (path, Some(query)),
            None => (path, None),
        };
        url.set_path(path);
        url.set_query(query);
        url
    }

    /// Sends a request and returns the whole response body. Fails unless the status is a success.
    pub(crate) async fn request(
        &self,
        client: usize,
        method: Method,
        url: Url,
        headers: &HeaderMap,
        body: Bytes,
    ) -> Result<Bytes, Fault> {
        let mut request = reqwest::Request::new(method, url);
        request.headers_mut().clone_from(headers);
        if !body.is_empty() {
            *request.body_mut() = Some(body.into());
        }
        let _permit = self.permits.acquire().await.expect("the semaphore is never closed");
        let answer = self
            .exchange(client, request)
            .await
            .map_err(|error| connection_fault(&error))?;
        check_status(answer)
    }

    async fn exchange(&self, client: usize, request: reqwest::Request) -> Result<Response, reqwest::Error> {
        let response = self.clients[client % self.clients.len()].execute(request).await?;
        let status = response.status();
        let body = response.bytes().await?;
        Ok(Response { status, body })
    }

    /// Opens a stream. Its connection does not count towards the connection limit.
    pub(crate) async fn open(&self, client: usize, url: Url, headers: &HeaderMap) -> Result<reqwest::Response, Fault> {
        let mut request = reqwest::Request::new(Method::GET, url);
        request.headers_mut().clone_from(headers);
        let response = self.clients[client % self.clients.len()].execute(request).await;
        let response = response.map_err(|error| connection_fault(&error))?;
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        let body = response.bytes().await.map_err(|error| connection_fault(&error))?;
        Err(refusal_fault(status, &body))
    }
}

/// Returns the `Authorization` header for a token. Its `Debug` output omits the token.
pub(crate) fn bearer(token: &str) -> Result<HeaderValue> {
    quorate_client::secret::check_token(token).map_err(anyhow::Error::msg)?;
    let mut value = HeaderValue::from_str(&format!("Bearer {token}"))?;
    value.set_sensitive(true);
    Ok(value)
}

fn check_status(answer: Response) -> Result<Bytes, Fault> {
    match answer.status.is_success() {
        true => Ok(answer.body),
        false => Err(refusal_fault(answer.status, &answer.body)),
    }
}

/// Converts an error response to a `Fault`, using the error code in its body or else the HTTP status.
pub(crate) fn refusal_fault(status: StatusCode, body: &[u8]) -> Fault {
    match serde_json::from_slice::<Problem>(body) {
        Ok(problem) => Fault::code(problem.code),
        Err(_) => Fault::code(format!("http_{}", status.as_u16())),
    }
}

/// Converts a connection error to a fault.
pub(crate) fn connection_fault(error: &reqwest::Error) -> Fault {
    Fault::code(if error.is_connect() {
        NO_CONNECTION
    } else {
        CONNECTION_LOST
    })
}

/// Parses the fields of a response that the workload needs.
pub(crate) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Fault> {
    serde_json::from_slice(body).map_err(|error| Fault::Wrong(format!("a response has an unexpected format: {error}")))
}

/// Percent-encodes a name for use in a path or header.
pub(crate) fn encode(name: &str) -> String {
    utf8_percent_encode(name, RESERVED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_has_the_problem_code_or_else_the_status() {
        let problem =
            br#"{"type":"about:blank","title":"t","status":429,"detail":"d","code":"overloaded","request_id":"",
                           "retryable":true,"outcome":"not_applied"}"#;
        assert_eq!(
            refusal_fault(StatusCode::TOO_MANY_REQUESTS, problem),
            Fault::code("overloaded")
        );
        assert_eq!(
            refusal_fault(StatusCode::BAD_GATEWAY, b"<html>"),
            Fault::code("http_502")
        );
    }

    #[test]
    fn paths_are_joined_to_every_node() {
        let wiring = HttpOptions {
            nodes: vec!["http://127.0.0.1:1".into(), "http://127.0.0.1:2".into()],
            token: Some("secret".into()),
            user: None,
            protocol: Protocol::Http1,
            connections: 1,
        };
        let http = Http::new(&wiring).unwrap();
        let urls = http.urls(&format!("/v1/rooms/{}/messages?limit=2", encode("张 %")));
        let expected = "http://127.0.0.1:2/v1/rooms/%E5%BC%A0%20%25/messages?limit=2";
        assert_eq!((urls.len(), urls[1].as_str()), (2, expected));
        let headers = http.headers(Some("张"));
        assert_eq!(headers["x-quorate-user"], "%E5%BC%A0");
        assert_eq!(headers[AUTHORIZATION], "Bearer secret");
        assert!(
            Http::new(&HttpOptions {
                nodes: vec![],
                ..wiring.clone()
            })
            .is_err()
        );
        assert!(
            Http::new(&HttpOptions {
                connections: 0,
                ..wiring
            })
            .is_err()
        );
    }
}
