//! An HTTP client for buckets that times out only when a transfer stalls. The default client of `object_store` limits
//! the total time of a request, which is too short for a piece on a slow connection.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures::stream;
use http_body_util::BodyExt;
use jiff::SignedDuration;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::{ClientConfigKey, ClientOptions};
use reqwest::Certificate;
use tokio::sync::{Notify, watch};

use super::response::{self, RequestKind};

/// The chunk size of uploads. Each chunk that the connection accepts counts as progress.
const STEP_BYTES: usize = 16 << 10;
/// The maximum size of a response. It is enough for the manifest of a 10 TiB backup.
const RESPONSE_BYTES_MAX: usize = 256 << 20;
/// Each time-out doubles the stall limit, up to this multiple of its initial value. Network buffers may accept most of
/// a piece at once, and the client cannot see any progress while they drain.
const GROWTH_MAX: u32 = 16;

/// How long a request may make no progress. All clones share the current limit.
#[derive(Debug, Clone)]
struct StallTimeout {
    first: Duration,
    current: watch::Sender<Duration>,
}

impl StallTimeout {
    fn new(first: Duration) -> Self {
        let now = watch::Sender::new(first);
        Self { first, current: now }
    }

    /// Runs `work`. Fails with a time-out, and doubles the limit, if `progress` is not notified within the limit.
    async fn watch<T>(
        &self,
        progress: &Notify,
        work: impl Future<Output = Result<T, HttpError>>,
    ) -> Result<T, HttpError> {
        let limit = *self.current.borrow();
        let silence = async { while tokio::time::timeout(limit, progress.notified()).await.is_ok() {} };
        tokio::select! {
            biased;
            done = work => done,
            () = silence => {
                let longer = limit.saturating_mul(2).min(self.first.saturating_mul(GROWTH_MAX));
                self.current.send_modify(|now| *now = longer.max(*now));
                let why = format!("the transfer made no progress for {limit:?}");
                Err(HttpError::new_boxed(HttpErrorKind::Timeout, why.into()))
            }
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Connector {
    limit: StallTimeout,
    /// The certificate authorities to trust instead of the system's.
    authorities: Option<Vec<Certificate>>,
}

impl Connector {
    pub(super) fn new(silence_max: Duration, authorities: Option<Vec<Certificate>>) -> Self {
        let limit = StallTimeout::new(silence_max);
        Self { limit, authorities }
    }
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let http = client(options, self.authorities.as_deref()).map_err(|error| object_store::Error::Generic {
            store: "S3",
            source: error.into(),
        })?;
        let limit = self.limit.clone();
        Ok(HttpClient::new(Transport { http, limit }))
    }
}

/// Builds a client that applies the `object_store` settings for proxies, certificates and the connect time-out.
fn client(options: &ClientOptions, bundle: Option<&[Certificate]>) -> anyhow::Result<reqwest::Client> {
    let text = |key| options.get_config_value(&key);
    let is_on = |key| match text(key).unwrap_or_default().to_lowercase().as_str() {
        "1" | "true" | "on" | "yes" | "y" => Ok(true),
        "" | "0" | "false" | "off" | "no" | "n" => Ok(false),
        _ => Err(anyhow::anyhow!("expected true or false")),
    };
    let mut builder = reqwest::Client::builder()
        .user_agent(concat!("quorate/", env!("CARGO_PKG_VERSION")))
        .http1_only()
        .https_only(!is_on(ClientConfigKey::AllowHttp)?)
        .danger_accept_invalid_certs(is_on(ClientConfigKey::AllowInvalidCertificates)?);
    if let Some(time) = text(ClientConfigKey::ConnectTimeout) {
        builder = builder.connect_timeout(time.parse::<SignedDuration>()?.try_into()?);
    }
    let mut authorities = bundle.unwrap_or_default().to_vec();
    if let Some(url) = text(ClientConfigKey::ProxyUrl) {
        let excluded = text(ClientConfigKey::ProxyExcludes).and_then(|hosts| reqwest::NoProxy::from_string(&hosts));
        // Do not show the URL in the error, because it may contain a password.
        let proxy = reqwest::Proxy::all(url).map_err(|_| anyhow::anyhow!("AWS_PROXY_URL is not a URL"))?;
        builder = builder.proxy(proxy.no_proxy(excluded));
        if let Some(pem) = text(ClientConfigKey::ProxyCaCertificate) {
            authorities.push(Certificate::from_pem(pem.as_bytes())?);
        }
    }
    let builder = match is_on(ClientConfigKey::NoSystemCertificates)? || bundle.is_some() {
        true => builder.tls_certs_only(authorities),
        false => builder.tls_certs_merge(authorities),
    };
    Ok(builder.build()?)
}

#[derive(Debug)]
struct Transport {
    http: reqwest::Client,
    limit: StallTimeout,
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let asked = RequestKind::of(&head.method, head.uri.query());
        let body = body.collect().await?.to_bytes();
        let progress = Arc::new(Notify::new());
        let body = if body.len() > STEP_BYTES {
            let progress = progress.clone();
            let steps = (0..body.len()).step_by(STEP_BYTES).map(move |at| {
                progress.notify_one();
                Ok::<_, Infallible>(body.slice(at..body.len().min(at + STEP_BYTES)))
            });
            reqwest::Body::wrap_stream(stream::iter(steps))
        } else {
            body.into()
        };
        let request = self.http.request(head.method, head.uri.to_string());
        let exchange = async {
            let mut response = request
                .headers(head.headers)
                .body(body)
                .send()
                .await
                .map_err(to_http_error)?;
            let mut bytes = Vec::new();
            progress.notify_one();
            while let Some(chunk) = response.chunk().await.map_err(to_http_error)? {
                progress.notify_one();
                if bytes.len() + chunk.len() > RESPONSE_BYTES_MAX {
                    let why = format!("the response is larger than {RESPONSE_BYTES_MAX} bytes");
                    return Err(HttpError::new_boxed(HttpErrorKind::Decode, why.into()));
                }
                bytes.extend_from_slice(&chunk);
            }
            let mut answer = HttpResponse::new(response::check_response(asked, response.status(), bytes)?.into());
            *answer.status_mut() = response.status();
            *answer.headers_mut() = std::mem::take(response.headers_mut());
            Ok(answer)
        };
        self.limit.watch(&progress, exchange).await
    }
}

/// Converts a transport error. The kind of the result determines whether the request is retried.
fn to_http_error(error: reqwest::Error) -> HttpError {
    if let Some(refusal) = tls_refusal(&error) {
        let hint = match refusal {
            rustls::Error::InvalidCertificate(_) => {
                "set AWS_CA_BUNDLE to a PEM file with the certificate authorities to trust"
            }
            _ => "check that the endpoint supports TLS",
        };
        return HttpError::new_boxed(HttpErrorKind::Unknown, format!("{refusal}; {hint}").into());
    }
    let kind = if error.is_connect() {
        HttpErrorKind::Connect
    } else if error.is_builder() || error.is_redirect() {
        HttpErrorKind::Unknown
    } else {
        HttpErrorKind::Interrupted
    };
    HttpError::new(kind, error.without_url())
}

fn tls_refusal<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a rustls::Error> {
    // Unwrap an IO error with `get_ref`, because its `source` method would skip the wrapped error.
    match error.downcast_ref::<std::io::Error>().and_then(std::io::Error::get_ref) {
        Some(wrapped) => tls_refusal(wrapped),
        None => error.downcast_ref().or_else(|| tls_refusal(error.source()?)),
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    /// Returns whether a transfer with these pauses between its steps finishes without a time-out.
    async fn passes(limit: &StallTimeout, pauses_s: &[u64]) -> bool {
        let progress = Notify::new();
        let work = async {
            for pause in pauses_s {
                sleep(Duration::from_secs(*pause)).await;
                progress.notify_one();
            }
            Ok(())
        };
        limit.watch(&progress, work).await.is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_stall_times_a_transfer_out() {
        let limit = StallTimeout::new(MINUTE);
        assert!(passes(&limit, &[59; 100]).await);
        assert!(!passes(&limit, &[1, 61]).await);
        assert!(passes(&limit, &[1, 119]).await, "the limit doubles after a time-out");
        for _ in 0..10 {
            assert!(!passes(&limit, &[60 * u64::from(GROWTH_MAX) + 1]).await);
        }
    }
}
