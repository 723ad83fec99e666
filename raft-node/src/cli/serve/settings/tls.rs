//! Settings that encrypt the connections of clients and between nodes.

use std::path::PathBuf;

use serde::Deserialize;

#[derive(Debug, Default, clap::Args, Deserialize)]
#[command(next_help_heading = "TLS")]
pub(crate) struct TlsSettings {
    /// Directory in which the node keeps and renews its own certificates. `quorate init` and `quorate join` create it.
    /// Use this setting instead of the `--peer-tls-…` settings. If the node's client URL begins with `https://` and
    /// `--tls-cert` is not set, the certificate that clients see also comes from this directory
    /// [example: /var/lib/quorate-keys]
    #[arg(long, env = "QUORATE_KEYS_DIR", value_name = "DIR")]
    pub(crate) keys_dir: Option<PathBuf>,
    /// How long the node's own certificate in `--keys-dir` is valid, from 10s to 3650d. It is renewed after half of this
    /// time [default: 90d]
    #[arg(long, env = "QUORATE_CERTIFICATE_LIFETIME", value_name = "TIME")]
    pub(crate) certificate_lifetime: Option<String>,
    /// ACME server, such as Let's Encrypt, from which the cluster gets the certificate for the host of `--public-url`.
    /// By setting this, you accept that server's terms of service. Requires `--keys-dir`
    /// [example: `https://acme-v02.api.letsencrypt.org/directory`]
    #[arg(long, env = "QUORATE_ACME_DIRECTORY", value_name = "URL")]
    pub(crate) acme_directory: Option<String>,
    /// E-mail address at which the ACME server's operator can reach you [example: `ops@example.org`]
    #[allow(
        rustdoc::broken_intra_doc_links,
        reason = "the brackets hold the example, not a link"
    )]
    #[arg(long, env = "QUORATE_ACME_EMAIL", value_name = "ADDRESS")]
    pub(crate) acme_email: Option<String>,
    /// PEM file of an additional certificate authority to trust when connecting to the ACME server
    /// [example: /etc/quorate/acme-ca]
    #[arg(long, env = "QUORATE_ACME_CA_FILE", value_name = "FILE")]
    pub(crate) acme_ca_file: Option<PathBuf>,
    /// PEM file with the certificate that this node shows to clients, followed by any intermediate certificates.
    /// `quorate cert` can create this file, and the node reloads the file when it changes. Without this setting or
    /// `--keys-dir`, client connections are not encrypted [example: /etc/quorate/node-1.crt]
    #[arg(long, env = "QUORATE_TLS_CERT", value_name = "FILE")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// PEM file with the private key for `--tls-cert`, without a passphrase [example: /etc/quorate/node-1.key]
    #[arg(long, env = "QUORATE_TLS_KEY", value_name = "FILE")]
    pub(crate) tls_key: Option<PathBuf>,
    /// PEM file with the certificate that this node shows to the other nodes, issued for the name
    /// `node-ID.quorate.internal`. Without this setting or `--keys-dir`, connections between nodes are not encrypted
    /// [example: /etc/quorate/node-1.crt]
    #[arg(long, env = "QUORATE_PEER_TLS_CERT", value_name = "FILE")]
    pub(crate) peer_tls_cert: Option<PathBuf>,
    /// PEM file with the private key for `--peer-tls-cert`, without a passphrase [example: /etc/quorate/node-1.key]
    #[arg(long, env = "QUORATE_PEER_TLS_KEY", value_name = "FILE")]
    pub(crate) peer_tls_key: Option<PathBuf>,
    /// PEM file of the certificate authority (CA) that issued every node's `--peer-tls-cert`. While you change the CA,
    /// the file holds both the old and the new one. Do not share the CA with another cluster
    /// [example: /etc/quorate/ca.crt]
    #[arg(long, env = "QUORATE_PEER_TLS_CA", value_name = "FILE")]
    pub(crate) peer_tls_ca: Option<PathBuf>,
    /// Also accept connections without TLS, from clients and from other nodes. Use this while you switch a running
    /// cluster to TLS [default: false]
    #[arg(long, env = "QUORATE_TLS_OPTIONAL", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(crate) tls_optional: Option<bool>,
}
