//! TLS for the client port, with certificates that are reloaded when their files change. TLS between nodes builds on
//! the same modules (`raft-node/src/peers/tls.rs`).
//!
//! | file | purpose |
//! |---|---|
//! | `certificate` | parses and checks a certificate and its key |
//! | `reload` | reloads a value when its files change |
//! | `public` | holds the certificate for the cluster's public name |
//! | `acceptor` | performs the handshake with a client |

pub(super) mod acceptor;
mod certificate;
mod public;
mod reload;

use std::path::PathBuf;
use std::time::Duration;

use prometheus::{IntCounterVec, IntGaugeVec, Opts, Registry};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

pub use acceptor::ServerTls;
pub use certificate::{
    CertificateInfo, certificate_info, certified_key, chain_info, check_host, load_client_port_certificate,
};
#[doc(hidden)]
pub use public::PublicName;
pub use reload::{EXPIRY_WARNING_S, Loaded, Reloading};

/// The first byte of a TLS connection, which marks a handshake record. Neither HTTP nor the peer protocol starts with
/// this byte.
pub const HANDSHAKE_RECORD_TYPE: u8 = 0x16;

/// How long a refused connection stays open, so that the other side can read the reason.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The paths of a certificate file and its key file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyFiles {
    pub cert: PathBuf,
    pub key: PathBuf,
}

/// The TLS metrics, labelled by port: `client` or `peer`.
#[derive(Debug, Clone)]
pub struct TlsMetrics {
    expires: IntGaugeVec,
    warning: IntGaugeVec,
    rejected: IntGaugeVec,
    authorities: IntGaugeVec,
    authorities_digest: IntGaugeVec,
    plain: IntCounterVec,
}

impl TlsMetrics {
    /// # Panics
    /// Panics if the registry already has these metrics.
    pub fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| {
            let gauge = IntGaugeVec::new(Opts::new(name, help), &["port"]).expect("the names are valid");
            registry
                .register(Box::new(gauge.clone()))
                .expect("each node has its own registry");
            gauge
        };
        let plain = Opts::new(
            "quorate_tls_plain_connections_total",
            "Connections without TLS that were accepted because of --tls-optional.",
        );
        let plain = IntCounterVec::new(plain, &["port"]).expect("the names are valid");
        registry
            .register(Box::new(plain.clone()))
            .expect("each node has its own registry");
        Self {
            expires: gauge(
                "quorate_tls_certificate_expires_timestamp_seconds",
                "When the certificate in use expires, in seconds since 1970.",
            ),
            warning: gauge(
                "quorate_tls_certificate_warning_seconds",
                "How long before its end the certificate should have been replaced.",
            ),
            rejected: gauge(
                "quorate_tls_files_rejected",
                "1 if the certificate files have changed but are unusable, so that the node still uses the old ones.",
            ),
            authorities: gauge(
                "quorate_tls_authorities",
                "Number of certificate authorities (CAs) that the node trusts. Higher than usual during a CA rotation.",
            ),
            authorities_digest: gauge(
                "quorate_tls_authorities_digest",
                "Digest of the certificate authorities (CAs) that the node trusts. Equal on nodes with the same CAs.",
            ),
            plain,
        }
    }

    /// Records the number and the digest of the certificate authorities that the node trusts on this port.
    pub fn set_authorities(&self, port: &str, count: usize, digest: u32) {
        let count = i64::try_from(count).unwrap_or(i64::MAX);
        self.authorities.with_label_values(&[port]).set(count);
        self.authorities_digest.with_label_values(&[port]).set(digest.into());
    }

    /// Records that a certificate is renewed with more than a quarter of its lifetime left, so that no warning comes
    /// before that.
    #[doc(hidden)]
    pub fn set_renewed(&self, port: &str, lifetime: Duration) {
        let warning_s = EXPIRY_WARNING_S.min((lifetime / 4).as_secs().cast_signed());
        self.warning.with_label_values(&[port]).set(warning_s);
    }

    /// Records whether the files of the `authority` or of the `public` certificate are unusable.
    #[doc(hidden)]
    pub fn set_unusable(&self, label: &str, is_unusable: bool) {
        self.rejected.with_label_values(&[label]).set(is_unusable.into());
    }

    /// Counts a connection that was accepted without TLS because TLS is optional.
    pub fn count_plain(&self, port: &str) {
        self.plain.with_label_values(&[port]).inc();
    }
}

/// Closes a refused connection so that the other side can still read the last bytes written to it. The input is drained
/// first, because closing a socket with unread input resets the connection and may discard those bytes.
pub async fn close_gracefully(mut io: impl AsyncRead + AsyncWrite + Unpin) {
    let parting = async {
        let _ = io.shutdown().await;
        let mut unread = [0; 1024];
        while io.read(&mut unread).await.is_ok_and(|bytes| bytes > 0) {}
    };
    // Drop the connection if the other side keeps sending.
    let _ = tokio::time::timeout(CLOSE_TIMEOUT, parting).await;
}
