//! The settings of `quorate serve` as flags, environment variables and keys of the configuration file.
//!
//! They are one struct, because serde cannot refuse unknown keys in a struct that is flattened from several.

use std::net::SocketAddr;
use std::num::NonZeroU8;
use std::path::{Path, PathBuf};

use quorate_cli::terminal::exit::Failure;
use quorate_client::secret;
use serde::Deserialize;

use super::issuers::IssuerSettings;
use super::logging::LogFormat;

/// One layer of settings, either from flags and the environment or from the file. A field's name is also its key in the
/// file and, with `-` for `_`, its flag.
#[derive(Debug, Default, Clone, PartialEq, clap::Args, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Settings {
    /// This node's id, a number from 1: its id in --initial-cluster, or a new id with --join
    #[arg(long, env = "QUORATE_ID", value_name = "N")]
    pub(super) id: Option<u64>,
    /// Directory for all of the node's data; created if it does not exist
    #[arg(long, env = "QUORATE_DATA_DIR", value_name = "DIR")]
    pub(super) data_dir: Option<PathBuf>,
    /// Address to listen on for clients (HTTP API)
    #[arg(long, env = "QUORATE_CLIENT_ADDR", value_name = "IP:PORT")]
    pub(super) client_addr: Option<SocketAddr>,
    /// Address to listen on for the other nodes
    #[arg(long, env = "QUORATE_PEER_ADDR", value_name = "IP:PORT")]
    pub(super) peer_addr: Option<SocketAddr>,
    /// The nodes of a new cluster, as comma-separated ID=PEER=URL entries (node id, peer address, client URL); must be
    /// the same on all of them
    #[arg(long, env = "QUORATE_INITIAL_CLUSTER", value_name = "VOTERS")]
    pub(super) initial_cluster: Option<String>,
    /// Comma-separated client URLs of an existing cluster to join, instead of --initial-cluster. Then add this node
    /// with `quorate node add`
    #[arg(long, env = "QUORATE_JOIN", value_name = "URL,…")]
    pub(super) join: Option<String>,
    /// URL at which clients reach this node [default: from --initial-cluster, else from --client-addr]
    #[arg(long, env = "QUORATE_ADVERTISE_CLIENT_URL", value_name = "URL")]
    pub(super) advertise_client_url: Option<String>,
    /// Address at which the other nodes reach this node [default: from --initial-cluster, else --peer-addr]
    #[arg(long, env = "QUORATE_ADVERTISE_PEER_ADDR", value_name = "HOST:PORT")]
    pub(super) advertise_peer_addr: Option<String>,
    /// Network round-trip time between the nodes, as measured by ping; at most 400. Sets the heartbeat interval and the
    /// two election timeouts to 3, 9 and 18 times this value, but not below their defaults. Use the same value on all
    /// nodes [default: 0]
    #[arg(long, env = "QUORATE_ROUND_TRIP_MS", value_name = "MS")]
    pub(super) round_trip_ms: Option<u64>,
    /// How often the leader sends heartbeats to the other nodes [default: 50]
    #[arg(long, env = "QUORATE_HEARTBEAT_INTERVAL_MS", value_name = "MS")]
    pub(super) heartbeat_interval_ms: Option<u64>,
    /// Minimum time without a heartbeat from the leader before a node starts an election [default: 300]
    #[arg(long, env = "QUORATE_ELECTION_TIMEOUT_MIN_MS", value_name = "MS")]
    pub(super) election_timeout_min_ms: Option<u64>,
    /// Maximum time without a heartbeat from the leader before a node starts an election; also the length of the
    /// leader's lease [default: 600]
    #[arg(long, env = "QUORATE_ELECTION_TIMEOUT_MAX_MS", value_name = "MS")]
    pub(super) election_timeout_max_ms: Option<u64>,
    /// Size limit of the Raft log. At this size, or up to an eighth earlier, the node takes a snapshot and cuts the log
    /// to half the limit [default: 536870912, which is 512 MiB]
    #[arg(long, env = "QUORATE_LOG_BYTES_MAX", value_name = "BYTES")]
    pub(super) log_bytes_max: Option<u64>,
    /// Delete Raft log entries that are older than this [default: 86400, which is 1 day]
    #[arg(long, env = "QUORATE_LOG_AGE_MAX_S", value_name = "SECONDS")]
    pub(super) log_age_max_s: Option<u64>,
    /// How long the journal (the change history that `quorate changes`, consumer groups and hooks read) keeps a change
    /// [default: 604800, which is 7 days]
    #[arg(long, env = "QUORATE_JOURNAL_AGE_MAX_S", value_name = "SECONDS")]
    pub(super) journal_age_max_s: Option<u64>,
    /// Maximum number of changes in the journal; each takes about 20 bytes [default: 100000000]
    #[arg(long, env = "QUORATE_JOURNAL_CHANGES_MAX", value_name = "N")]
    pub(super) journal_changes_max: Option<u64>,
    /// With less free disk space than this, writes are refused with HTTP 507; deletions still work [default: 268435456,
    /// which is 256 MiB]
    #[arg(long, env = "QUORATE_DISK_FREE_MIN", value_name = "BYTES")]
    pub(super) disk_free_min: Option<u64>,
    /// Memory for caching frequently read data (RocksDB's uncompressed block cache) [default: 50331648, which is 48
    /// MiB]
    #[arg(long, env = "QUORATE_BLOCK_CACHE_BYTES", value_name = "BYTES")]
    pub(super) block_cache_bytes: Option<u64>,
    /// How often the leader verifies that all nodes have the same data; 0 means never [default: 600]
    #[arg(long, env = "QUORATE_VERIFY_INTERVAL_S", value_name = "SECONDS")]
    pub(super) verify_interval_s: Option<u64>,
    /// Maximum requests per second for each user on this node, except root; 0 means no limit [default: 0]
    #[arg(long, env = "QUORATE_USER_RATE_LIMIT", value_name = "N")]
    pub(super) user_rate_limit: Option<u32>,
    /// Maximum number of requests that a user may make in one burst [default: the value of --user-rate-limit]
    #[arg(long, env = "QUORATE_USER_RATE_BURST", value_name = "N")]
    pub(super) user_rate_burst: Option<u32>,
    /// Maximum size of a file uploaded to this node [default: 104857600, which is 100 MiB]
    #[arg(long, env = "QUORATE_FILE_BYTES_MAX", value_name = "BYTES")]
    pub(super) file_bytes_max: Option<u64>,
    /// Maximum total size of each user's files, except root's; 0 means no limit [default: 10737418240, which is 10 GiB]
    #[arg(long, env = "QUORATE_FILE_QUOTA", value_name = "BYTES")]
    pub(super) file_quota: Option<u64>,
    /// Full-text search. With `off`, this node deletes its search index and refuses searches, which saves CPU time and
    /// disk space [default: on]
    #[arg(long, env = "QUORATE_SEARCH", value_enum)]
    pub(super) search: Option<Search>,
    /// Number of threads for requests and Raft, at most 255 [default: the number of cores minus 1, at least 1]
    #[arg(long, env = "QUORATE_WORKER_THREADS", value_name = "N")]
    pub(super) worker_threads: Option<NonZeroU8>,
    /// Support cluster versions only up to N, like an older build; for tests of mixed-version clusters
    #[arg(long, env = "QUORATE_CLUSTER_VERSION_MAX", value_name = "N", hide = true)]
    pub(super) cluster_version_max: Option<u32>,
    /// Allow a client address other than loopback without `--auth on`. Anyone who can connect is then the administrator
    #[arg(long, env = "QUORATE_INSECURE_LISTEN", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(super) insecure_listen: Option<bool>,
    /// If the data directory is empty, join under a new id and replace the cluster's node that has this node's address.
    /// For containers that restart after losing their disk
    #[arg(long, env = "QUORATE_REPLACE_IF_EMPTY", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(super) replace_if_empty: Option<bool>,
    /// Authentication. `on`: requests need a valid token. `open`: any client may act as any user or as root, so the
    /// node listens only on loopback unless --insecure-listen is set [default: open]
    #[arg(long, env = "QUORATE_AUTH", value_enum)]
    pub(super) auth: Option<Auth>,
    /// File with the root (administrator) token, which must be the same on all nodes. Without it, the token is read
    /// from QUORATE_ROOT_TOKEN
    #[arg(long, env = "QUORATE_ROOT_TOKEN_FILE", value_name = "FILE")]
    pub(super) root_token_file: Option<PathBuf>,
    /// With `open`, anyone may create their own account with a password; requires `--auth on` [default: closed]
    #[arg(long, env = "QUORATE_SIGN_UP", value_enum)]
    pub(super) sign_up: Option<SignUp>,
    /// How long a user stays signed in, such as 90s, 15m, 12h or 30d [default: 30d]
    #[arg(long, env = "QUORATE_SESSION_TTL", value_name = "TIME")]
    pub(super) session_ttl: Option<String>,
    /// Address or network of a reverse proxy, such as 10.0.0.0/8, whose X-Forwarded-For or Forwarded header is trusted
    /// for the client's address; may be repeated
    #[arg(long, env = "QUORATE_TRUSTED_PROXY", value_name = "CIDR", value_delimiter = ',')]
    pub(super) trusted_proxy: Option<Vec<String>>,
    /// Origin whose web pages may call this node from a browser (CORS), such as `https://app.example.org`; may be
    /// repeated; requires `--auth on`
    #[arg(long, env = "QUORATE_CORS_ORIGIN", value_name = "ORIGIN", value_delimiter = ',')]
    pub(super) cors_origin: Option<Vec<String>>,
    /// Non-public network, such as 10.1.0.0/16, that notifications and hooks may be sent to. Any user can then make the
    /// node send requests to that network; may be repeated
    #[arg(long, env = "QUORATE_OUTGOING_ALLOW", value_name = "CIDR", value_delimiter = ',')]
    pub(super) outgoing_allow: Option<Vec<String>>,
    /// Your contact address for the browsers' push services, such as `mailto:ops@example.org`; some services require
    /// one
    #[arg(long, env = "QUORATE_PUSH_CONTACT", value_name = "URL")]
    pub(super) push_contact: Option<String>,
    /// Enable TLS for clients with this PEM file: the node's certificate, followed by those of its issuers. `quorate
    /// cert` creates one. The file is reloaded when it changes
    #[arg(long, env = "QUORATE_TLS_CERT", value_name = "FILE")]
    pub(super) tls_cert: Option<PathBuf>,
    /// PEM file with the private key for --tls-cert
    #[arg(long, env = "QUORATE_TLS_KEY", value_name = "FILE")]
    pub(super) tls_key: Option<PathBuf>,
    /// Enable TLS between nodes with this PEM file: the node's certificate for the name node-ID.quorate.internal
    #[arg(long, env = "QUORATE_PEER_TLS_CERT", value_name = "FILE")]
    pub(super) peer_tls_cert: Option<PathBuf>,
    /// PEM file with the private key for --peer-tls-cert
    #[arg(long, env = "QUORATE_PEER_TLS_KEY", value_name = "FILE")]
    pub(super) peer_tls_key: Option<PathBuf>,
    /// PEM file of the certificate authority (CA) that issued all nodes' peer certificates. Do not share this CA with
    /// another cluster
    #[arg(long, env = "QUORATE_PEER_TLS_CA", value_name = "FILE")]
    pub(super) peer_tls_ca: Option<PathBuf>,
    /// Also accept connections without TLS, on both ports; use this while switching a running cluster to TLS
    #[arg(long, env = "QUORATE_TLS_OPTIONAL", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(super) tls_optional: Option<bool>,
    /// External systems whose tokens sign users in. Can be set only in the file.
    #[arg(skip)]
    pub(super) issuer: Option<Vec<IssuerSettings>>,
    /// Append an audit log (who did what, from which address) to this file as JSON lines; `-` means standard output
    #[arg(long, env = "QUORATE_AUDIT", value_name = "FILE")]
    pub(super) audit: Option<PathBuf>,
    /// Format of the log on standard error [default: text on a terminal, else json]
    #[arg(long, env = "QUORATE_LOG_FORMAT", value_enum)]
    pub(super) log_format: Option<LogFormat>,
    /// Log level or filter, such as info or info,raft_node=debug [default: info,openraft=error]
    #[arg(long, env = "QUORATE_LOG_FILTER", value_name = "FILTER")]
    pub(super) log_filter: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Auth {
    Open,
    On,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Search {
    On,
    Off,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum SignUp {
    Open,
    Closed,
}

impl Settings {
    /// Merges two layers, using `other` for each setting that `self` does not have.
    pub(super) fn or(self, other: Settings) -> Settings {
        Settings {
            id: self.id.or(other.id),
            data_dir: self.data_dir.or(other.data_dir),
            client_addr: self.client_addr.or(other.client_addr),
            peer_addr: self.peer_addr.or(other.peer_addr),
            initial_cluster: self.initial_cluster.or(other.initial_cluster),
            join: self.join.or(other.join),
            log_bytes_max: self.log_bytes_max.or(other.log_bytes_max),
            log_age_max_s: self.log_age_max_s.or(other.log_age_max_s),
            journal_age_max_s: self.journal_age_max_s.or(other.journal_age_max_s),
            journal_changes_max: self.journal_changes_max.or(other.journal_changes_max),
            disk_free_min: self.disk_free_min.or(other.disk_free_min),
            block_cache_bytes: self.block_cache_bytes.or(other.block_cache_bytes),
            verify_interval_s: self.verify_interval_s.or(other.verify_interval_s),
            user_rate_limit: self.user_rate_limit.or(other.user_rate_limit),
            user_rate_burst: self.user_rate_burst.or(other.user_rate_burst),
            file_bytes_max: self.file_bytes_max.or(other.file_bytes_max),
            file_quota: self.file_quota.or(other.file_quota),
            search: self.search.or(other.search),
            advertise_client_url: self.advertise_client_url.or(other.advertise_client_url),
            advertise_peer_addr: self.advertise_peer_addr.or(other.advertise_peer_addr),
            round_trip_ms: self.round_trip_ms.or(other.round_trip_ms),
            heartbeat_interval_ms: self.heartbeat_interval_ms.or(other.heartbeat_interval_ms),
            election_timeout_min_ms: self.election_timeout_min_ms.or(other.election_timeout_min_ms),
            election_timeout_max_ms: self.election_timeout_max_ms.or(other.election_timeout_max_ms),
            worker_threads: self.worker_threads.or(other.worker_threads),
            cluster_version_max: self.cluster_version_max.or(other.cluster_version_max),
            insecure_listen: self.insecure_listen.or(other.insecure_listen),
            replace_if_empty: self.replace_if_empty.or(other.replace_if_empty),
            auth: self.auth.or(other.auth),
            root_token_file: self.root_token_file.or(other.root_token_file),
            sign_up: self.sign_up.or(other.sign_up),
            session_ttl: self.session_ttl.or(other.session_ttl),
            trusted_proxy: self.trusted_proxy.or(other.trusted_proxy),
            cors_origin: self.cors_origin.or(other.cors_origin),
            outgoing_allow: self.outgoing_allow.or(other.outgoing_allow),
            push_contact: self.push_contact.or(other.push_contact),
            tls_cert: self.tls_cert.or(other.tls_cert),
            tls_key: self.tls_key.or(other.tls_key),
            peer_tls_cert: self.peer_tls_cert.or(other.peer_tls_cert),
            peer_tls_key: self.peer_tls_key.or(other.peer_tls_key),
            peer_tls_ca: self.peer_tls_ca.or(other.peer_tls_ca),
            tls_optional: self.tls_optional.or(other.tls_optional),
            issuer: self.issuer.or(other.issuer),
            audit: self.audit.or(other.audit),
            log_format: self.log_format.or(other.log_format),
            log_filter: self.log_filter.or(other.log_filter),
        }
    }
}

pub(super) fn read_file(path: &Path) -> Result<Settings, Failure> {
    let bytes = secret::read(path).map_err(|why| Failure::Usage(format!("config: {why}")))?;
    let text = String::from_utf8(secret::decoded(&bytes).into_owned())
        .map_err(|_| Failure::Usage(format!("{}: the file is not text: save it as UTF-8", path.display())))?;
    parse_file(&text).map_err(|error| Failure::Usage(format!("{}: {error}", path.display())))
}

pub(super) fn parse_file(text: &str) -> Result<Settings, String> {
    toml::from_str(text).map_err(|error| {
        let line = error.span().map(|span| text[..span.start].matches('\n').count() + 1);
        let message = error.message().replace('\n', " ");
        // Do not quote the value, which may be a misplaced secret. The line number is enough.
        let message = match message
            .split_once(": string \"")
            .zip(message.rsplit_once("\", expected "))
        {
            Some(((kind, _), (_, expected))) => format!("{kind}: a string, expected {expected}"),
            None => secret::redact_quoted(&message),
        };
        line.map_or(message.clone(), |line| format!("line {line}: {message}"))
    })
}
