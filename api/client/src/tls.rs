//! TLS for `https://` endpoints: the trusted certificate authorities ([`Trust`]), and readable messages for failed
//! handshakes ([`explain`]). Nodes also use this module to read certificates and keys ([`pem`]).

mod explain;
pub mod pem;

use std::fmt;
use std::io;
use std::sync::Arc;

use reqwest::Url;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use rustls_platform_verifier::Verifier;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_util::either::Either;

use crate::error::Error;
pub use explain::explain;
pub(crate) use explain::is_untrusted;

/// The ALPN name of HTTP/1.1. With one request per connection at a time, a request that hangs cannot block others.
pub const HTTP1: &[u8] = b"http/1.1";

/// The certificate authorities (CAs) that a client trusts. It is cheap to clone.
#[derive(Clone)]
pub struct Trust(Arc<ClientConfig>);

impl fmt::Debug for Trust {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Trust")
    }
}

impl Trust {
    /// Trusts the system's certificate authorities.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the system has none.
    pub fn system() -> Result<Self, Error> {
        Self::system_and(&[])
    }

    /// Trusts only the CAs in `pem`, which is the content of a PEM file such as the `ca.crt` from `quorate cert`.
    ///
    /// # Errors
    /// [`Error::Invalid`] if `pem` contains no valid certificate.
    pub fn only(pem: &[u8]) -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        for certificate in pem::certificates(pem).map_err(Error::Invalid)? {
            roots.add(certificate).map_err(invalid)?;
        }
        let config = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .map_err(invalid)?;
        Ok(Self::of(config.with_root_certificates(roots).with_no_client_auth()))
    }

    /// Trusts the system's CAs and those in `pem`, which is the content of a PEM file and may be empty.
    ///
    /// # Errors
    /// [`Error::Invalid`] if `pem` is malformed, or if there is no CA at all.
    pub fn system_and(pem: &[u8]) -> Result<Self, Error> {
        let more = match pem.is_empty() {
            true => Vec::new(),
            false => pem::certificates(pem).map_err(Error::Invalid)?,
        };
        let verifier: Arc<dyn ServerCertVerifier> =
            Arc::new(Verifier::new_with_extra_roots(more, provider()).map_err(|error| {
                Error::Invalid(format!(
                    "this machine has no trusted CA for https ({error}): pass the cluster's CA with --ca-file"
                ))
            })?);
        let config = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .map_err(invalid)?;
        let config = config.dangerous().with_custom_certificate_verifier(verifier);
        Ok(Self::of(config.with_no_client_auth()))
    }

    fn of(mut config: ClientConfig) -> Self {
        config.alpn_protocols = vec![HTTP1.to_vec()];
        Self(Arc::new(config))
    }

    /// Returns a rustls configuration for use with another library, offering `protocol` through ALPN.
    pub fn config(&self, protocol: &[u8]) -> ClientConfig {
        let mut config = (*self.0).clone();
        config.alpn_protocols = vec![protocol.to_vec()];
        config
    }
}

fn invalid(error: rustls::Error) -> Error {
    Error::Invalid(explain::describe(&error))
}

/// Returns the cryptography provider that all of Quorate uses.
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(aws_lc_rs::default_provider())
}

/// A connection to a node, with or without TLS.
pub type Line = Either<TcpStream, TlsStream<TcpStream>>;

/// Connects to a node's client URL, with TLS if the URL is `https://`. The caller must apply a time-out.
///
/// # Errors
/// Fails if the URL is invalid, or the connection or handshake fails. [`explain`] describes TLS failures.
pub async fn dial(url: &str, trust: Option<&Trust>) -> io::Result<Line> {
    let wrong = |why: String| io::Error::new(io::ErrorKind::InvalidInput, why);
    let url = Url::parse(url).map_err(|error| wrong(format!("not a URL: {error}")))?;
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']).to_owned();
    let port = url.port_or_known_default().unwrap_or(80);
    let socket = TcpStream::connect((host.as_str(), port)).await?;
    socket.set_nodelay(true)?;
    if url.scheme() != "https" {
        return Ok(Either::Left(socket));
    }
    let trust = trust.ok_or_else(|| wrong("https was not set up for this client".to_owned()))?;
    let name = ServerName::try_from(host).map_err(|error| wrong(error.to_string()))?;
    let encrypted = TlsConnector::from(Arc::clone(&trust.0)).connect(name, socket).await?;
    Ok(Either::Right(encrypted))
}
