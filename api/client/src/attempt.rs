//! The retry loop behind every call. It chooses a node, sends the request and classifies the response, until the call
//! has a final result or its deadline passes.

mod final_error;
mod limits;
mod one_node;
mod probes;
mod request;
mod session;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use reqwest::StatusCode;
use reqwest::header::{CONTENT_LENGTH, CONTENT_TYPE, HeaderMap, HeaderName, RETRY_AFTER};

use crate::client::Client;
use crate::error::Error;
use crate::route::resolver::AddressOrder;
use crate::route::{Choice, Hints, backoff};
use crate::tls;
use crate::wire::{Cluster, GET_CLUSTER, NODE_LIST_HEADER, Problem};
use final_error::{LastFailures, error_after_refusal, error_without_session, give_up};
pub(crate) use limits::Limits;
use probes::{LIVENESS_PROBES, READINESS_PROBES};
pub(crate) use request::{Request, RetryPolicy};
pub(crate) use session::RenewingSession;

/// The maximum size of a response body: a page of 500 messages of 64 KiB, with space for JSON escapes.
const BODY_BYTES_MAX: usize = 256 << 20;
/// How much shorter the node's time-out is than the client's, so that the node's own time-out error can arrive.
const GRACE: Duration = Duration::from_millis(500);
/// The API's upper bound for `Request-Timeout-Ms`.
const REQUEST_TIMEOUT_MAX: Duration = Duration::from_secs(60);

/// How long to keep retrying after a "disk full" error, in case another node becomes leader. Freeing space needs an
/// operator, so longer retries would not help.
pub(crate) const DISK_FULL_MAX: Duration = Duration::from_secs(2);

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
const REQUEST_TIMEOUT_MS: HeaderName = HeaderName::from_static("request-timeout-ms");

/// How much of a response an attempt reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ReadMode {
    Whole,
    /// Only the headers: the caller reads the stream.
    Headers,
}

/// A successful response whose body may not have been read yet.
#[derive(Debug)]
pub(crate) struct OpenResponse {
    pub(crate) response: reqwest::Response,
    /// The node's index, for [`crate::route::Route::failed`].
    pub(crate) node: usize,
    body: Bytes,
}

/// The result of one attempt.
enum Verdict {
    Done(Box<OpenResponse>),
    /// An error that no retry would change.
    Final(Error),
    Retry(Retry),
}

/// The reason why another attempt is needed.
struct Retry {
    detail: String,
    problem: Option<Box<Problem>>,
    retry_after: Option<Duration>,
    /// Whether this attempt may have applied the write.
    uncertain: bool,
    /// Whether the call's deadline ended the attempt before its usual time-out.
    cut_short: bool,
    /// Whether the status was 429. The caller must then slow down instead of trying another node.
    throttled: bool,
    /// Whether the node's certificate was rejected, which retrying will not fix.
    untrusted: bool,
    /// Whether the response came from something other than a node.
    foreign: bool,
}

/// The minimum time that must be left to start an attempt.
const ATTEMPT_TIME_MIN: Duration = Duration::from_millis(20);

impl Client {
    /// Performs the request and returns the whole response body.
    pub(crate) async fn execute(&self, request: &Request) -> Result<Bytes, Error> {
        Ok(self.perform_within_limits(request, ReadMode::Whole).await?.body)
    }

    /// Like `execute`, but also returns the URL of the node that responded.
    pub(crate) async fn execute_with_node(&self, request: &Request) -> Result<(String, Bytes), Error> {
        let opened = self.perform_within_limits(request, ReadMode::Whole).await?;
        Ok((opened.response.url().origin().ascii_serialization(), opened.body))
    }

    /// Like `execute`, but returns the headers of the response instead of its body.
    pub(crate) async fn execute_for_headers(&self, request: &Request) -> Result<reqwest::header::HeaderMap, Error> {
        let opened = self.perform_within_limits(request, ReadMode::Whole).await?;
        Ok(opened.response.headers().clone())
    }

    /// Retries the request until a node sends the headers of a successful response. The caller reads the body.
    pub(crate) async fn open(&self, request: &Request) -> Result<OpenResponse, Error> {
        self.perform_within_limits(request, ReadMode::Headers).await
    }

    async fn perform(&self, request: &Request, take: ReadMode) -> Result<OpenResponse, Error> {
        let begun = Instant::now();
        let mut deadline = self.limits.end(begun + self.options.deadline + request.wait);
        let within = deadline.saturating_duration_since(begun);
        let mut full_since = None;
        let mut uncertain = false;
        let mut throttles = 0;
        let mut words = LastFailures::default();
        let (mut may_renew, mut may_leave_leader) = (true, true);
        loop {
            let mut session = None;
            if let Some(renewing) = &self.session {
                let generation = renewing.ready(self, deadline).await;
                let generation = generation.map_err(|error| error_without_session(request, error, uncertain))?;
                session = Some((renewing, generation));
            }
            let now = Instant::now();
            let choice = self.shared.route().choose(request.is_write(), now);
            // Give up now, because too little time is left. The deadline would cut the next attempt off, which would
            // make a write's outcome unknown.
            if now + choice.wait + ATTEMPT_TIME_MIN.min(within / 10) >= deadline {
                return Err(give_up(request, words, uncertain, within));
            }
            if !choice.wait.is_zero() {
                tokio::time::sleep(choice.wait).await;
                // Choose the node again, because other calls may have learnt more about the nodes during the sleep.
                continue;
            }
            let usual = self.options.attempt.min(REQUEST_TIMEOUT_MAX) + GRACE + request.wait;
            let budget = usual.min(deadline - now);
            let attempt = self.attempt(request, &choice, budget, deadline, take, uncertain);
            let mut again = match attempt.await {
                Verdict::Done(opened) => {
                    self.shared.route().served(choice.index, request.is_write());
                    return Ok(*opened);
                }
                // Each node reads the root token from its own file, and the leader's may be wrong. Another node can
                // check the token and pass the write on.
                Verdict::Final(error)
                    if error.code() == Some("unauthenticated")
                        && self.may_be_root()
                        && !self.shared.route().is_preferred(choice.index)
                        && request.is_write()
                        && std::mem::take(&mut may_leave_leader) =>
                {
                    self.shared.route().failed(choice.index, Instant::now(), None, 1.0);
                    continue;
                }
                Verdict::Final(error) => {
                    self.shared.route().served(choice.index, request.is_write());
                    if let Some((renewing, generation)) = session
                        && error.code() == Some("unauthenticated")
                        && std::mem::take(&mut may_renew)
                    {
                        renewing.refused(generation);
                        continue;
                    }
                    return Err(error_after_refusal(request, error, uncertain));
                }
                Verdict::Retry(again) => again,
            };
            if let Some(upload) = &request.upload {
                deadline = self.limits.end(deadline + upload.deadline_extension(now));
                again.uncertain &= upload.was_fully_sent();
            }
            again.detail = format!("{}: {}", choice.url, again.detail);
            again.cut_short &= budget < usual;
            tracing::debug!(path = request.path, detail = again.detail, "attempt failed");
            uncertain |= request.is_write() && again.uncertain;
            let jitter = rand::random_range(0.0..=1.0);
            let now = Instant::now();
            let (throttled, retry_after) = (again.throttled, again.retry_after);
            let is_full = again.problem.as_ref().is_some_and(|problem| problem.status == 507);
            // Limits with a cause hold on every node, so a wait beyond the deadline is a refusal and not an outage.
            if !uncertain
                && retry_after.is_some_and(|wait| now + wait >= deadline)
                && let Some(problem) = again
                    .problem
                    .take_if(|problem| matches!(problem.cause.as_deref(), Some("quota" | "slow_mode" | "guesses")))
            {
                return Err(Error::Refused(problem));
            }
            if !uncertain && let Some(problem) = again.problem.take_if(|problem| needs_upgrade(problem)) {
                return Err(Error::Refused(problem));
            }
            words.record(choice.index, again);
            // A stream waits for the end of a proxy's maintenance, as for any outage.
            if take == ReadMode::Whole
                && let Some(detail) = words.foreign_answer_of_all(self.shared.route().nodes())
            {
                return Err(bad_response(request, detail));
            }
            if uncertain && !request.is_repeatable() {
                self.shared.route().failed(choice.index, now, retry_after, jitter);
                return Err(give_up(request, words, uncertain, now - begun));
            }
            if words.are_untrusted(self.shared.route().nodes()) {
                return Err(give_up(request, words, uncertain, now - begun));
            }
            if !is_full {
                full_since = None;
            } else if now >= *full_since.get_or_insert(now) + DISK_FULL_MAX {
                return Err(give_up(request, words, uncertain, now - begun));
            }
            if throttled {
                let pause = retry_after.unwrap_or_default().max(backoff(throttles, jitter));
                throttles += 1;
                if now + pause >= deadline {
                    return Err(give_up(request, words, uncertain, within));
                }
                tokio::time::sleep(pause).await;
            } else {
                self.shared.route().failed(choice.index, now, retry_after, jitter);
            }
        }
    }

    /// Sends the request once. A response that keeps arriving may exceed `budget`, up to `deadline`. `uncertain` says
    /// whether an earlier attempt may have been applied.
    async fn attempt(
        &self,
        request: &Request,
        choice: &Choice,
        budget: Duration,
        deadline: Instant,
        take: ReadMode,
        uncertain: bool,
    ) -> Verdict {
        let (node, url) = (choice.index, &choice.url);
        // Subtract `request.wait`, because the node adds it to the time-out itself. If `budget` is shorter than
        // `request.wait`, still give the node time to process the request.
        let works = budget
            .checked_sub(request.wait)
            .unwrap_or(budget.min(self.options.attempt).min(REQUEST_TIMEOUT_MAX));
        // The node's time-out is `GRACE` shorter than the client's, but at least half as long.
        let asked = works.saturating_sub(GRACE).max(works / 2).max(Duration::from_millis(1));
        let mut builder = self
            .shared
            .http
            .request(request.method.clone(), format!("{url}{}", request.path))
            .headers(self.identity_headers())
            .headers(request.headers.clone())
            .header(REQUEST_TIMEOUT_MS, asked.as_millis().max(1) as u64);
        if let Some(key) = request.key() {
            builder = builder.header(IDEMPOTENCY_KEY, key);
        }
        if let Some(lock) = self.limits.if_lock.as_ref().filter(|_| request.is_write()) {
            builder = builder.header(limits::IF_LOCK, lock);
        }
        if self.limits.if_unencrypted && request.is_write() {
            builder = builder.header(limits::IF_UNENCRYPTED, "true");
        }
        if let Some(body) = &request.json {
            builder = builder.header(CONTENT_TYPE, "application/json").body(body.clone());
        }
        if let Some(uploading) = &request.upload {
            let body = match Box::pin(uploading.body()).await {
                Ok(body) => body,
                Err(error) if uncertain => return Verdict::Retry(Retry::no_response(error.to_string(), true)),
                Err(error) => return Verdict::Final(error),
            };
            builder = builder.header(CONTENT_LENGTH, uploading.upload.bytes()).body(body);
        }
        let received = AtomicUsize::new(0);
        let exchange = async {
            let mut response = match self
                .shared
                .resolver
                .exchange(AddressOrder::SilentLast)
                .send(builder)
                .await
            {
                Ok(response) => response,
                // If the connection was never established, the request cannot have been applied.
                Err(error) => {
                    return Verdict::Retry(Retry {
                        untrusted: tls::is_untrusted(&error),
                        ..Retry::no_response(cause(&error), !error.is_connect())
                    });
                }
            };
            let hints = hints(response.headers());
            self.shared.record_list_tag(hints.list_tag);
            if self.shared.route().record_hints(node, hints) {
                self.discover_nodes_in_background(url);
            }
            if response.status().is_success() && take == ReadMode::Headers {
                return classify_response(request, response, node, Bytes::new(), uncertain);
            }
            match read_body(&mut response, &received).await {
                Ok(body) => classify_response(request, response, node, body, uncertain),
                Err(detail) => Verdict::Retry(Retry::no_response(detail, true)),
            }
        };
        // An upload may saturate the network link, so that health checks with a short time-out would fail. It therefore
        // gets the more lenient checks, like a request that waits at the node.
        let probes = match request.wait.is_zero() && request.upload.is_none() {
            true => &LIVENESS_PROBES,
            false => &READINESS_PROBES,
        };
        let received_bytes = || received.load(Ordering::Relaxed);
        let overdue = async {
            request.overdue(budget).await;
            let mut before = 0;
            while received_bytes() > before && Instant::now() < deadline {
                before = received_bytes();
                tokio::time::sleep_until(deadline.min(Instant::now() + budget).into()).await;
            }
        };
        // A large response may saturate the network link, so ignore failed health checks while data is arriving.
        let unable = async {
            loop {
                let before = received_bytes();
                let detail = self.probe_until_failure(choice, probes).await;
                if received_bytes() == before {
                    return detail;
                }
            }
        };
        tokio::select! {
            biased;
            verdict = exchange => verdict,
            () = overdue => Verdict::Retry(Retry {
                cut_short: true,
                ..Retry::no_response(format!("no response within {} ms", budget.as_millis()), true)
            }),
            detail = unable => Verdict::Retry(Retry::no_response(detail, true)),
            detail = self.await_replacement(node, url), if !request.wait.is_zero() || request.upload.is_some() => {
                Verdict::Retry(Retry::no_response(detail, true))
            }
        }
    }

    /// Fetches the cluster's node URLs in the background. Until the leader's URL is known, writes go to a follower,
    /// which forwards them.
    pub(crate) fn discover_nodes_in_background(&self, url: &str) {
        if self.shared.route().stays_with_proxy() || !self.shared.is_discovery_due(Instant::now()) {
            return;
        }
        let (client, url) = (self.clone(), url.to_owned());
        tokio::spawn(async move {
            if client.shared.detect_proxy(&url).await {
                return;
            }
            match client.cluster_at(&url).await {
                Ok(cluster) => client.shared.learn(&cluster),
                Err(error) => tracing::debug!(node = url, %error, "failed to learn the cluster's URLs"),
            }
        });
    }

    /// Returns the cluster as seen by the node at `url`, one of [`Client::endpoints`]. The request is not retried, and
    /// does not update this client's list of nodes. With [`Client::with_jwt_source`], any node checks the session first.
    pub async fn cluster_at(&self, url: &str) -> Result<Cluster, Error> {
        self.check_session().await?;
        let body = self.request_once(url, &Request::read(GET_CLUSTER.path)).await?;
        decode(&body, false)
    }

    /// Sends a request without a body to one node, with no retry or failover.
    pub(crate) async fn request_once(&self, url: &str, request: &Request) -> Result<Bytes, Error> {
        let budget = self.options.attempt.min(self.options.deadline);
        let exchange = async {
            // The resolver must not learn of a failed health check. The next one would go to another address, and
            // vouch for the wrong node.
            let sent = self
                .shared
                .http
                .request(request.method.clone(), format!("{url}{}", request.path))
                .headers(self.identity_headers())
                .send()
                .await;
            let mut response = sent.map_err(|error| cause(&error))?;
            let body = read_body(&mut response, &AtomicUsize::new(0)).await?;
            Ok::<_, String>((response, body))
        };
        let unavailable = |detail| Error::Unavailable { detail, problem: None };
        let answer = tokio::time::timeout(budget, exchange).await;
        let (response, body) = answer
            .map_err(|_| unavailable(format!("no response within {} ms", budget.as_millis())))?
            .map_err(unavailable)?;
        Ok(outcome(request, response, body)?.1)
    }
}

/// Converts a response to the result of a request that is not retried at another node.
fn outcome(request: &Request, response: reqwest::Response, body: Bytes) -> Result<(HeaderMap, Bytes), Error> {
    match classify_response(request, response, 0, body, false) {
        Verdict::Done(opened) => Ok((opened.response.headers().clone(), opened.body)),
        Verdict::Final(error) => Err(error),
        Verdict::Retry(again) if again.foreign => Err(bad_response(request, again.detail)),
        Verdict::Retry(again) => Err(Error::Unavailable {
            detail: again.detail,
            problem: again.problem,
        }),
    }
}

impl Retry {
    /// Describes an attempt that got no complete response.
    fn no_response(detail: String, uncertain: bool) -> Self {
        Self {
            detail,
            problem: None,
            retry_after: None,
            uncertain,
            cut_short: false,
            throttled: false,
            untrusted: false,
            foreign: false,
        }
    }
}

fn bad_response(request: &Request, detail: String) -> Error {
    let write = request.is_write();
    Error::BadResponse { detail, write }
}

/// Parses a JSON response body.
pub(crate) fn decode<T: serde::de::DeserializeOwned>(body: &[u8], write: bool) -> Result<T, Error> {
    serde_json::from_slice(body).map_err(|error| Error::BadResponse {
        detail: error.to_string(),
        write,
    })
}

/// Classifies a complete response as a success, a final error or a reason to retry.
fn classify_response(
    request: &Request,
    response: reqwest::Response,
    node: usize,
    body: Bytes,
    uncertain: bool,
) -> Verdict {
    let status = response.status();
    if status.is_success() && is_foreign(request, &response, &body) {
        let detail = format!("the status is {status}, but the body is not from a node");
        return Verdict::Retry(Retry {
            foreign: true,
            ..Retry::no_response(detail, true)
        });
    }
    if status.is_success() || request.implies_earlier_success(status, uncertain) {
        return Verdict::Done(Box::new(OpenResponse { response, node, body }));
    }
    if status.is_redirection() || status.is_informational() {
        return Verdict::Final(bad_response(request, format!("unexpected status {status}")));
    }
    let problem = problem(status, &body);
    let again = match status {
        StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS => true,
        _ if status.is_client_error() => false,
        // The body of a 507 (disk full) says whether a retry can help. Other 5xx errors concern only one node, so they
        // are retried.
        StatusCode::INSUFFICIENT_STORAGE => problem.retryable,
        _ => true,
    };
    if !again {
        return Verdict::Final(Error::Refused(Box::new(problem)));
    }
    Verdict::Retry(Retry {
        detail: format!("{} ({} {})", problem.detail, problem.status, problem.code),
        retry_after: retry_after(response.headers()).filter(|_| !is_about_one_node(&problem.code)),
        uncertain: problem.outcome != "not_applied",
        cut_short: false,
        throttled: status == StatusCode::TOO_MANY_REQUESTS,
        untrusted: false,
        foreign: false,
        problem: Some(Box::new(problem)),
    })
}

/// Returns whether the request needs a cluster version that a hold or an old node keeps back. Only an operator can change
/// that. A node that is merely silent may be starting, so it does not count. Released nodes tell this only in the text.
pub(crate) fn needs_upgrade(problem: &Problem) -> bool {
    // Released programs rely on waiting for these versions.
    const AWAITED_VERSION_MAX: u32 = 5;
    let says = |words: &str| problem.detail.contains(words);
    let parts = problem.detail.split_once("needs cluster version ");
    let needed = parts.and_then(|(_, rest)| rest.split_once(',')?.0.parse::<u32>().ok());
    problem.code == "not_ready"
        && needed.is_some_and(|version| version > AWAITED_VERSION_MAX)
        && (says("`quorate upgrade finish`") || says("its build supports"))
}

/// Returns whether a successful response is from another server, such as a proxy's maintenance page. Nodes mark their
/// responses with a header, but a proxy may remove it.
fn is_foreign(request: &Request, response: &reqwest::Response, body: &[u8]) -> bool {
    let headers = response.headers();
    if hints(headers).node.is_some() || !request.path.starts_with("/v1/") {
        return false;
    }
    let is_page = headers
        .get(CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(b"text/html"));
    let is_json = || serde_json::from_slice::<serde::de::IgnoredAny>(body).is_ok();
    is_page || (request.is_write() && response.status() == StatusCode::OK && (request.ignores_body || !is_json()))
}

/// Parses the problem in an error response. For any other body (from the node's HTTP layer or a proxy), builds a
/// problem whose outcome is `not_applied` for 4xx and `unknown` otherwise.
fn problem(status: StatusCode, body: &[u8]) -> Problem {
    serde_json::from_slice(body).unwrap_or_else(|_| Problem {
        type_: "about:blank".into(),
        title: status.canonical_reason().unwrap_or("Error").into(),
        status: status.as_u16(),
        detail: String::from_utf8_lossy(&body[..body.len().min(200)]).trim().to_owned(),
        code: format!("http_{}", status.as_u16()),
        request_id: String::new(),
        retryable: !status.is_client_error(),
        outcome: if status.is_client_error() {
            "not_applied"
        } else {
            "unknown"
        }
        .into(),
        cause: None,
    })
}

/// Reads the response body, and keeps `received` at the number of bytes read so far.
async fn read_body(response: &mut reqwest::Response, received: &AtomicUsize) -> Result<Bytes, String> {
    let mut body = BytesMut::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| cause(&error))? {
        if body.len() + chunk.len() > BODY_BYTES_MAX {
            return Err(format!("the response is larger than {BODY_BYTES_MAX} bytes"));
        }
        body.extend_from_slice(&chunk);
        received.store(body.len(), Ordering::Relaxed);
    }
    Ok(body.freeze())
}

pub(crate) fn hints(headers: &HeaderMap) -> Hints {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    Hints {
        node: text("x-quorate-node").and_then(|id| id.parse().ok()),
        leader: text("x-quorate-leader").map(|id| id.parse().ok()),
        list_tag: text(NODE_LIST_HEADER).and_then(|tag| tag.parse().ok()),
    }
}

/// Returns whether the error code describes one node's state, not overload. The response's `Retry-After` is then
/// ignored, because another node can serve the request, or this node can as soon as there is a leader.
fn is_about_one_node(code: &str) -> bool {
    matches!(code, "no_leader" | "not_ready" | "shutting_down")
}

/// Parses `Retry-After` as whole seconds. The API does not use the date form.
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    headers
        .get(RETRY_AFTER)?
        .to_str()
        .ok()?
        .trim()
        .parse()
        .ok()
        .map(Duration::from_secs)
}

/// Describes the root cause of an error. The errors that wrap it add nothing useful.
fn cause(error: &reqwest::Error) -> String {
    if let Some(words) = tls::explain(error) {
        return words;
    }
    let mut deepest: &dyn std::error::Error = error;
    while let Some(next) = deepest.source() {
        deepest = next;
    }
    let what = if error.is_connect() {
        "failed to connect"
    } else {
        "the connection failed"
    };
    format!("{what}: {deepest}")
}

#[cfg(test)]
mod tests;
