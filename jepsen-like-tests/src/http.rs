//! An HTTP client for the documented API, independent of the project's own client. It sends a call to one node and
//! keeps the whole response. It follows no redirects and never retries.

use std::fmt;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Method;
use reqwest::header::{CONTENT_TYPE, HeaderMap};
use serde_json::Value;

/// The extra time that a test waits for a response after the request's own time-out has passed.
pub const GRACE: Duration = Duration::from_secs(5);
/// The API's documented time-out for a request that does not set one.
const REQUEST_TIMEOUT_DEFAULT: Duration = Duration::from_secs(5);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The header that names the caller, for nodes with `--auth open`.
pub(crate) const USER_HEADER: &str = "X-Quorate-User";

const UNRESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Percent-encodes a name for use in a path or a header.
pub fn encoded(name: &str) -> String {
    utf8_percent_encode(name, UNRESERVED).to_string()
}

/// An HTTP request that can be sent to any node.
#[derive(Debug, Clone)]
pub struct Call {
    pub method: Method,
    /// The path and query, percent-encoded.
    pub path: String,
    pub headers: Vec<(String, String)>,
    pub body: Option<Vec<u8>>,
    timeout: Duration,
}

impl Call {
    pub fn new(method: Method, path: impl Into<String>) -> Self {
        let path = path.into();
        Self {
            method,
            path,
            headers: Vec::new(),
            body: None,
            timeout: REQUEST_TIMEOUT_DEFAULT,
        }
    }

    pub fn get(path: impl Into<String>) -> Self {
        Self::new(Method::GET, path)
    }

    pub fn post(path: impl Into<String>, body: &Value) -> Self {
        Self::new(Method::POST, path).json(body)
    }

    pub fn put(path: impl Into<String>, body: &Value) -> Self {
        Self::new(Method::PUT, path).json(body)
    }

    pub fn delete(path: impl Into<String>) -> Self {
        Self::new(Method::DELETE, path)
    }

    /// Replaces the path.
    pub fn at(mut self, path: impl Into<String>) -> Self {
        self.path = path.into();
        self
    }

    pub fn json(self, body: &Value) -> Self {
        self.raw("application/json", body.to_string().into_bytes())
    }

    /// Sets the body and its media type.
    pub fn raw(mut self, media_type: &str, body: Vec<u8>) -> Self {
        self.body = Some(body);
        self.header(CONTENT_TYPE.as_str(), media_type)
    }

    pub fn header(mut self, name: &str, value: impl Into<String>) -> Self {
        self.headers.push((name.to_owned(), value.into()));
        self
    }

    /// Sets the calling user. If the cluster has accounts on, the user must have signed in.
    pub fn as_user(self, user: &str) -> Self {
        self.header(USER_HEADER, encoded(user))
    }

    pub fn token(self, token: &str) -> Self {
        self.header("Authorization", format!("Bearer {token}"))
    }

    pub fn key(self, key: &str) -> Self {
        self.header("Idempotency-Key", key)
    }

    /// Requires the response to reflect at least this position, which is a point in the store's history of changes.
    pub fn min_position(self, position: &str) -> Self {
        self.header("X-Quorate-Min-Position", position)
    }

    /// Sets `Request-Timeout-Ms`, rounded down to whole milliseconds.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self.headers.retain(|(name, _)| name != "Request-Timeout-Ms");
        self.header("Request-Timeout-Ms", timeout.as_millis().to_string())
    }
}

/// The reason why no response arrived, which determines whether the request may have had an effect.
#[derive(Debug)]
pub enum NoResponse {
    /// The node was never reached, so the request had no effect.
    NotSent(reqwest::Error),
    /// The connection broke or timed out, so the request may have had an effect.
    Unknown(reqwest::Error),
}

impl fmt::Display for NoResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (what, error) = match self {
            Self::NotSent(error) => ("not sent", error),
            Self::Unknown(error) => ("no answer", error),
        };
        write!(f, "{what}: {error}")?;
        let mut cause = std::error::Error::source(error);
        while let Some(inner) = cause {
            write!(f, ": {inner}")?;
            cause = inner.source();
        }
        Ok(())
    }
}

impl std::error::Error for NoResponse {}

/// A complete HTTP response.
#[derive(Debug, Clone)]
pub struct Response {
    pub status: u16,
    pub headers: HeaderMap,
    pub body: Vec<u8>,
    /// The time from before the request was sent until the body had arrived.
    pub took: Duration,
}

impl Response {
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).and_then(|value| value.to_str().ok())
    }

    pub fn json(&self) -> Result<Value> {
        serde_json::from_slice(&self.body).with_context(|| format!("not JSON: {self}"))
    }

    /// Returns `X-Quorate-Position`, which identifies the state that this response reflects.
    pub fn position(&self) -> Result<String> {
        let position = self
            .header("X-Quorate-Position")
            .with_context(|| format!("no position: {self}"))?;
        Ok(position.to_owned())
    }

    /// Returns the `code` of an error response, or an empty string if there is none.
    pub fn code(&self) -> String {
        let code = self
            .json()
            .ok()
            .and_then(|json| Some(json.get("code")?.as_str()?.to_owned()));
        code.unwrap_or_default()
    }

    /// Returns the response if it has this status, and otherwise an error that quotes the response.
    pub fn expect_status(self, status: u16) -> Result<Self> {
        anyhow::ensure!(self.status == status, "expected status {status}, got {self}");
        Ok(self)
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let body = String::from_utf8_lossy(&self.body);
        let shown: String = body.chars().take(400).collect();
        write!(f, "{} after {:?}: {shown}", self.status, self.took)
    }
}

/// A connection pool for all nodes, shared by all calls of a test.
#[derive(Debug, Clone)]
pub struct Http {
    client: reqwest::Client,
}

impl Http {
    pub fn new() -> Result<Self> {
        Self::trusting(None)
    }

    /// Creates a client that trusts the certificate authority in this PEM file.
    pub fn trusting(authority: Option<&Path>) -> Result<Self> {
        let authorities = match authority {
            Some(file) => vec![reqwest::Certificate::from_pem(&std::fs::read(file)?)?],
            None => Vec::new(),
        };
        let client = reqwest::Client::builder()
            .tls_certs_only(authorities)
            // Send one request at a time per connection, the same as without TLS.
            .http1_only()
            // The nodes are local, so ignore any proxy that the environment sets.
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .connect_timeout(CONNECT_TIMEOUT)
            // A connection to a killed node fails only when it is used. Fewer idle connections mean fewer unknown
            // outcomes.
            .pool_idle_timeout(Duration::from_secs(5))
            .build()?;
        Ok(Self { client })
    }

    /// Sends the call to the node at `url` and waits for the whole response.
    pub async fn send(&self, url: &str, call: Call) -> Result<Response, NoResponse> {
        let limit = call.timeout + GRACE;
        let sent = Instant::now();
        let response = self.request(url, call).timeout(limit).send().await.map_err(no_answer)?;
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        let body = response.bytes().await.map_err(no_answer)?.to_vec();
        Ok(Response {
            status,
            headers,
            body,
            took: sent.elapsed(),
        })
    }

    /// Sends the call and returns the response without waiting for its body.
    pub(crate) async fn open(&self, url: &str, call: Call) -> Result<reqwest::Response, NoResponse> {
        self.request(url, call).send().await.map_err(no_answer)
    }

    fn request(&self, url: &str, call: Call) -> reqwest::RequestBuilder {
        let mut request = self.client.request(call.method, format!("{url}{}", call.path));
        for (name, value) in call.headers {
            request = request.header(name, value);
        }
        match call.body {
            Some(body) => request.body(body),
            None => request,
        }
    }
}

fn no_answer(error: reqwest::Error) -> NoResponse {
    if error.is_connect() || error.is_builder() {
        NoResponse::NotSent(error)
    } else {
        NoResponse::Unknown(error)
    }
}
