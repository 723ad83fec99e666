//! The certificate for the cluster's public name. Clients that ask for another name get the node's own.

use std::sync::{Arc, RwLock};
use std::time::Duration;

use quorate_client::tls::provider;
use rustls::ServerConfig;
use rustls::server::ClientHello;
use rustls::sign::{CertifiedKey, SingleCertAndKey};

use super::TlsMetrics;

/// The protocol with which an ACME server validates a name (RFC 8737).
const ACME_PROTOCOL: &[u8] = b"acme-tls/1";
const NO_PANIC: &str = "nothing panics while it holds the lock";

/// The locks are held only to clone or replace a value.
#[derive(Debug)]
pub struct PublicName {
    pub domain: String,
    certificate: RwLock<Option<Arc<CertifiedKey>>>,
    challenge: RwLock<Option<Arc<ServerConfig>>>,
    metrics: TlsMetrics,
}

impl PublicName {
    pub fn new(domain: String, metrics: TlsMetrics) -> Self {
        Self {
            domain,
            certificate: RwLock::default(),
            challenge: RwLock::default(),
            metrics,
        }
    }

    /// Sets the certificate and the times of its start and end. `None` reports that one is needed, as an end of 0.
    pub fn set_certificate(&self, certificate: Option<(CertifiedKey, (i64, i64))>) {
        let (certificate, validity) = certificate.unzip();
        *self.certificate.write().expect(NO_PANIC) = certificate.map(Arc::new);
        let (begins_s, expires_s) = validity.unwrap_or_default();
        self.metrics.expires.with_label_values(&["public"]).set(expires_s);
        self.metrics
            .set_renewed("public", Duration::from_secs(expires_s.abs_diff(begins_s)));
    }

    /// Sets the certificate that answers the ACME server's challenge.
    pub fn set_challenge(&self, certificate: CertifiedKey) -> Result<(), rustls::Error> {
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(certificate)));
        config.alpn_protocols = vec![ACME_PROTOCOL.to_vec()];
        *self.challenge.write().expect(NO_PANIC) = Some(Arc::new(config));
        Ok(())
    }

    pub(super) fn certificate_for(&self, hello: &ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        hello.server_name().filter(|name| *name == self.domain)?;
        self.certificate.read().expect(NO_PANIC).clone()
    }

    pub(super) fn challenge_for(&self, hello: &ClientHello<'_>) -> Option<Arc<ServerConfig>> {
        hello.alpn()?.find(|protocol| *protocol == ACME_PROTOCOL)?;
        self.challenge.read().expect(NO_PANIC).clone()
    }
}
