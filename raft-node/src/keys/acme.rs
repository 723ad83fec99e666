//! Orders one certificate from an ACME server (RFC 8555). The server validates the name with a TLS handshake on port
//! 443 (RFC 8737), so the nodes need no further port.

mod client;
pub(super) mod renewal_info;

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use futures::future::BoxFuture;
use instant_acme::{
    Account, AccountCredentials, AuthorizationStatus, CertificateIdentifier, ChallengeType, Error, Identifier,
    NewAccount, NewOrder, Order, OrderStatus, RetryPolicy,
};
use quorate_storage::block_in_place;
use rcgen::{CertificateParams, DistinguishedName, KeyPair};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

pub(super) use self::client::Http;
use super::authority::{KEY_MODE, read, write};
use super::checksum::{self, Checked};
use super::dir::{ACME_ACCOUNT, AcmeOptions};

/// How the client waits for the validation, and then for the certificate.
const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.3).timeout(Duration::from_mins(3));
/// How long the certificate of a validated order is asked for, and the first pause in between.
const FINALIZE_TIMEOUT: Duration = Duration::from_hours(1);
const FINALIZE_PAUSE: Duration = Duration::from_secs(1);
/// The longest `Retry-After` that is waited for only to learn why a validation has failed.
const DETAIL_WAIT_MAX: Duration = Duration::from_secs(10);

/// Returns the certificate chain and its key, in PEM. `publish` makes all nodes answer the challenge with this digest.
pub(super) async fn order<'a>(
    http: &Http,
    options: &AcmeOptions,
    dir: &Path,
    domain: &str,
    replaces: Option<CertificateIdentifier<'static>>,
    publish: &(dyn Fn([u8; 32]) -> BoxFuture<'a, ()> + Sync),
) -> anyhow::Result<String> {
    let begun = begin(http, options, &dir.join(ACME_ACCOUNT), domain, replaces).await;
    let mut order = begun.with_context(|| format!("failed to order at {}", options.directory))?;
    let mut authorizations = order.authorizations();
    while let Some(mut authorization) = authorizations.next().await.transpose()? {
        if authorization.status == AuthorizationStatus::Pending {
            let challenge = authorization.challenge(ChallengeType::TlsAlpn01);
            let mut challenge = challenge.context("the ACME server does not offer the challenge tls-alpn-01")?;
            let digest = challenge.key_authorization().digest().as_ref().try_into()?;
            publish(digest).await;
            challenge.set_ready().await?;
        }
    }
    let status = order.poll_ready(&POLLING).await;
    if !matches!(status, Ok(OrderStatus::Ready)) {
        let wait = http.retry_after().unwrap_or_default();
        if wait > DETAIL_WAIT_MAX {
            status.with_context(|| format!("the ACME server has not validated {domain}"))?;
            bail!("the ACME server failed to validate {domain}");
        }
        sleep(wait).await;
        let detail = failed_challenge(&mut order).await;
        let cause = detail.or(status.err().map(|error| error.to_string()));
        bail!(
            "the ACME server failed to validate {domain} ({}). Each address of that name must lead to port 443 of a \
             running node",
            cause.as_deref().unwrap_or("it gives no reason")
        );
    }
    let (key, mut request) = (KeyPair::generate()?, CertificateParams::new([domain.to_owned()])?);
    request.distinguished_name = DistinguishedName::new();
    let request = request.serialize_request(&key)?;
    let chain = finalize(&mut order, request.der(), || http.retry_after()).await?;
    // RFC 8555, section 11.4: a key in the chain would take the place of ours.
    let count = |text| chain.matches(text).count();
    ensure!(
        count("-----BEGIN") == count("-----BEGIN CERTIFICATE-----"),
        "the ACME server has sent something other than certificates"
    );
    Ok(format!("{}\n{}", chain.trim_end(), key.serialize_pem()))
}

/// Submits the signing request, and returns the chain. Only a refusal ends this early. After any other error the server
/// may have issued the certificate, and it limits how many it issues.
async fn finalize(
    order: &mut Order,
    request: &[u8],
    retry_after: impl Fn() -> Option<Duration>,
) -> Result<String, Error> {
    let began = Instant::now();
    loop {
        let mut status = order.refresh().await.map(|state| state.status);
        if let Ok(OrderStatus::Ready) = status {
            status = match order.finalize_csr(request).await {
                Err(error) if is_refusal(&error) => return Err(error),
                submitted => submitted.map(|()| OrderStatus::Processing),
            };
        }
        let chain = match status {
            Ok(_) => order.poll_certificate(&POLLING).await,
            Err(error) => Err(error),
        };
        let Err(error) = chain else { return chain };
        let asked = retry_after().unwrap_or_default();
        if order.state().status == OrderStatus::Invalid || began.elapsed() + asked >= FINALIZE_TIMEOUT {
            return Err(error);
        }
        tracing::warn!(%error, "failed to fetch the certificate from the ACME server; will retry");
        sleep(FINALIZE_PAUSE.max(began.elapsed() / 2).max(asked)).await;
    }
}

/// Returns whether the server has refused a signing request. An order is "not ready" if an earlier request has arrived.
fn is_refusal(error: &Error) -> bool {
    let is_client_error = matches!(error, Error::Api(problem) if matches!(problem.status, Some(..500)));
    is_client_error && !is_kind(error, ":orderNotReady") && !is_kind(error, ":badNonce")
}

async fn failed_challenge(order: &mut Order) -> Option<String> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await?.ok()?;
    let mut challenges = authorization.refresh().await.ok()?.challenges.iter();
    challenges.find_map(|challenge| challenge.error.as_ref()?.detail.clone())
}

#[derive(Serialize, Deserialize)]
struct StoredAccount {
    directory: String,
    email: Option<String>,
    credentials: AccountCredentials,
}

/// Creates the order with this node's account. It creates an account first if it has none that the server knows.
async fn begin(
    http: &Http,
    options: &AcmeOptions,
    file: &Path,
    domain: &str,
    replaces: Option<CertificateIdentifier<'static>>,
) -> anyhow::Result<Order> {
    let names = [Identifier::Dns(domain.to_owned())];
    let builder = || Account::builder_with_http(Box::new(http.clone()));
    let AcmeOptions { directory, email, .. } = options.clone();
    let text = block_in_place(|| read(file).ok()).filter(|text| checksum::check_json(text) != Checked::Wrong);
    let stored = text.and_then(|text| serde_json::from_str::<StoredAccount>(&text).ok());
    if let Some(stored) = stored.filter(|stored| stored.directory == directory && stored.email == email) {
        let order = match builder().from_credentials(stored.credentials).await {
            Ok(account) => new_order(http, &account, &names, replaces.clone()).await,
            Err(error) => Err(error),
        };
        match order {
            Err(Error::KeyRejected | Error::Crypto) => {}
            Err(error) if is_kind(&error, ":accountDoesNotExist") || is_kind(&error, ":unauthorized") => {}
            order => return Ok(order?),
        }
    }
    let contact = email.as_ref().map(|email| format!("mailto:{email}"));
    let contact = contact.as_deref();
    let new = NewAccount {
        contact: contact.as_slice(),
        terms_of_service_agreed: true,
        only_return_existing: false,
    };
    let (account, credentials) = builder().create(&new, directory.clone(), None).await?;
    let stored = serde_json::to_string(&StoredAccount {
        directory,
        email,
        credentials,
    })?;
    if let Err(error) = block_in_place(|| write(file, checksum::add_to_json(&stored), KEY_MODE)) {
        tracing::warn!(error = format!("{error:#}"), "failed to store the ACME account");
    }
    Ok(new_order(http, &account, &names, replaces).await?)
}

/// An order that names the certificate that it replaces is exempt from rate limits. The server may refuse that name
/// if another node's account has ordered the certificate, or if an earlier order has named it (RFC 9773, section 5).
async fn new_order(
    http: &Http,
    account: &Account,
    names: &[Identifier],
    replaces: Option<CertificateIdentifier<'static>>,
) -> Result<Order, Error> {
    if let Some(id) = replaces {
        match account.new_order(&NewOrder::new(names).replaces(id)).await {
            Err(error) if http.retry_after().is_none() && !is_kind(&error, ":rateLimited") => {
                tracing::info!(%error, "ordering again, without naming the certificate to replace");
            }
            order => return order,
        }
    }
    account.new_order(&NewOrder::new(names)).await
}

fn is_kind(error: &Error, kind: &str) -> bool {
    matches!(error, Error::Api(problem) if problem.r#type.as_deref().is_some_and(|it| it.ends_with(kind)))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use bytes::Bytes;
    use http_body_util::Full;
    use instant_acme::{BodyWrapper, BytesResponse, HttpClient};
    use serde_json::json;

    use super::*;

    /// An ACME server whose answer to the signing request is lost, and that does not find the certificate at first.
    #[derive(Default)]
    struct Lagging {
        has_issued: AtomicBool,
        was_asked: AtomicBool,
    }

    impl HttpClient for Lagging {
        fn request(
            &self,
            request: http::Request<BodyWrapper<Bytes>>,
        ) -> BoxFuture<'static, Result<BytesResponse, Error>> {
            let at = |path| format!("https://acme.example/{path}");
            let (status, body) = match request.uri().path() {
                "/directory" => {
                    let urls = json!({"newNonce": at("nonce"), "newAccount": at("account"), "newOrder": at("")});
                    (200, urls)
                }
                "/order" => {
                    let has_issued = self.has_issued.load(Ordering::Relaxed);
                    let status = if has_issued { "valid" } else { "ready" };
                    let order = json!({"status": status, "authorizations": [], "finalize": at("finalize"),
                                       "certificate": at("chain")});
                    (200, order)
                }
                "/finalize" => {
                    assert!(!self.has_issued.swap(true, Ordering::Relaxed), "a second certificate");
                    return Box::pin(async { Err(Error::Str("the connection was reset")) });
                }
                "/chain" if !self.was_asked.swap(true, Ordering::Relaxed) => (404, json!({"detail": "not found"})),
                "/chain" => (200, json!("the chain")),
                _ => (200, json!({})),
            };
            let response = http::Response::builder().status(status).header("Replay-Nonce", "n");
            let response = response.header("Location", at("account"));
            let response = response.body(Full::new(Bytes::from(body.to_string())));
            Box::pin(async { Ok(response.unwrap().into()) })
        }
    }

    #[tokio::test]
    async fn an_issued_certificate_is_asked_for_again() {
        let new = NewAccount {
            contact: &[],
            terms_of_service_agreed: true,
            only_return_existing: false,
        };
        let builder = Account::builder_with_http(Box::new(Lagging::default()));
        let created = builder.create(&new, "https://acme.example/directory".to_owned(), None);
        let (account, _) = created.await.unwrap();
        let mut order = account.order("https://acme.example/order".to_owned()).await.unwrap();
        assert_eq!(
            finalize(&mut order, b"request", || None).await.unwrap(),
            "\"the chain\""
        );
    }
}
