//! The requests to an ACME server. The ACME library does not report `Retry-After` with an error, so this client keeps it.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use bytes::Bytes;
use futures::future::BoxFuture;
use http::header::{CONTENT_TYPE, RETRY_AFTER};
use http_body_util::{BodyExt, Limited};
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient};
use jiff::Timestamp;
use quorate_client::Trust;
use quorate_client::tls::HTTP1;
use quorate_service::outgoing::parse_retry_after;
use serde::de::DeserializeOwned;

use crate::keys::authority::read;
use crate::keys::dir::AcmeOptions;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// A longer `Retry-After` counts as this. No rate limit of Let's Encrypt lasts longer.
const RETRY_AFTER_MAX: Duration = Duration::from_hours(7 * 24);

#[derive(Clone)]
pub(in crate::keys) struct Http {
    client: reqwest::Client,
    /// The lock is held only to read or replace the value.
    retry_after: Arc<Mutex<Option<Duration>>>,
}

impl Http {
    pub(in crate::keys) fn new(options: &AcmeOptions) -> anyhow::Result<Self> {
        let authorities = options.ca_file.as_deref().map(read).transpose()?.unwrap_or_default();
        let trust = Trust::system_and(authorities.as_bytes()).context("acme-ca-file")?;
        let client = reqwest::Client::builder()
            .tls_backend_preconfigured(trust.config(HTTP1))
            .user_agent(concat!("quorate/", env!("CARGO_PKG_VERSION")))
            .https_only(true)
            .timeout(REQUEST_TIMEOUT);
        Ok(Self {
            client: client.build()?,
            retry_after: Arc::default(),
        })
    }

    /// Returns how long the answer to the last request has asked to wait.
    pub(in crate::keys) fn retry_after(&self) -> Option<Duration> {
        *self.lock()
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, url: &str) -> anyhow::Result<T> {
        let response = self.send(self.client.get(url).build()?).await?;
        let status = response.status();
        ensure!(status.is_success(), "the ACME server has answered {status}");
        let body = response.into_body().collect().await.map_err(|error| anyhow!(error))?;
        Ok(serde_json::from_slice(&body.to_bytes())?)
    }

    async fn send(&self, request: reqwest::Request) -> Result<http::Response<Limited<reqwest::Body>>, Error> {
        *self.lock() = None;
        let mut response = http::Response::from(self.client.execute(request).await.map_err(failed)?);
        let (status, headers) = (response.status(), response.headers_mut());
        let asked = headers.remove(RETRY_AFTER);
        let asked = asked.and_then(|value| parse_retry_after(value.to_str().ok()?, Timestamp::now()));
        let asked = asked.map(|pause| pause.min(RETRY_AFTER_MAX));
        *self.lock() = asked;
        // The library gets the bounded value, because it panics on a huge one.
        if let Some(pause) = asked {
            headers.insert(RETRY_AFTER, pause.as_secs().into());
        }
        // A load balancer answers with a page, or with nothing.
        let kind = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        if status.as_u16() >= 429 && !kind.is_some_and(|kind| kind.contains("json")) {
            return Err(Error::Other(format!("the ACME server has answered {status}").into()));
        }
        Ok(response.map(|body| Limited::new(body, RESPONSE_BYTES_MAX)))
    }

    fn lock(&self) -> MutexGuard<'_, Option<Duration>> {
        self.retry_after.lock().expect("no panic while the lock is held")
    }
}

impl HttpClient for Http {
    fn request(&self, request: http::Request<BodyWrapper<Bytes>>) -> BoxFuture<'static, Result<BytesResponse, Error>> {
        let this = self.clone();
        Box::pin(async move {
            let (parts, body) = request.into_parts();
            let Ok(body) = body.collect().await;
            let request = http::Request::from_parts(parts, body.to_bytes());
            Ok(this.send(request.try_into().map_err(failed)?).await?.into())
        })
    }
}

fn failed(error: reqwest::Error) -> Error {
    Error::Other(format!("{:#}", anyhow!(error.without_url())).into())
}
