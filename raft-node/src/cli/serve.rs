//! `quorate serve`: runs a node. Each setting can be given under the same name as a flag, an environment variable
//! (`QUORATE_…`) or a key in a TOML file. Flags override the environment, and the environment overrides the file.

mod check;
mod issuers;
mod logging;
mod root_token;

use std::net::{IpAddr, SocketAddr};
use std::num::{NonZeroU8, NonZeroUsize};
use std::path::{Path, PathBuf};

use ipnet::IpNet;
use quorate_api::config::{FILE_BYTES_MAX, FILE_QUOTA_BYTES};
use quorate_api::tls::KeyFiles;
use quorate_api::{Accounts, SESSION_TTL_MS, origin_of};
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::secret;
use quorate_state_machine::VERSION_MAX;
use quorate_storage::state::BLOCK_CACHE_BYTES;
use raft_node::audit::Target;
use raft_node::config::{self, Config, InvalidConfig, PeerFiles, ROUND_TRIP_MS_MAX, Timers, Tls};
use raft_node::lifecycle::self_replacement;
use serde::Deserialize;

use self::issuers::{self, IssuerSettings};
use self::logging::{self, LogFormat, Logging};
use self::root_token;

const EXAMPLES: &str = "\
Example (the first of three nodes; the others differ in id, addresses and directory):
  V=1=127.0.0.1:7201=http://127.0.0.1:7101
  V=$V,2=127.0.0.1:7202=http://127.0.0.1:7102
  V=$V,3=127.0.0.1:7203=http://127.0.0.1:7103
  quorate serve --id 1 --data-dir data/node-1 --initial-cluster $V \\
    --client-addr 127.0.0.1:7101 --peer-addr 127.0.0.1:7201

Each setting can also be given as an environment variable (QUORATE_DATA_DIR for --data-dir) or as a
key in the --config file (data_dir = \"data/node-1\"). Flags override the environment, and the
environment overrides the file. An unknown key in the file is an error.

The Raft timers must satisfy:
  3 x heartbeat-interval-ms <= election-timeout-min-ms < election-timeout-max-ms";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Serve {
    /// TOML file to read settings from
    #[arg(long, env = "QUORATE_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Check the settings, secret files, certificates, addresses and data directory instead of starting, and exit with
    /// 0 only if the node would start. Run this as the node's system user; it is safe while the node is running
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    settings: Settings,
}

/// One layer of settings, either from flags and the environment or from the file. A field's name is also its key in the
/// file and, with `-` for `_`, its flag.
#[derive(Debug, Default, Clone, PartialEq, clap::Args, Deserialize)]
#[serde(deny_unknown_fields)]
struct Settings {
    /// This node's id, a number from 1: its id in --initial-cluster, or a new id with --join
    #[arg(long, env = "QUORATE_ID", value_name = "N")]
    id: Option<u64>,
    /// Directory for all of the node's data; created if it does not exist
    #[arg(long, env = "QUORATE_DATA_DIR", value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// Address to listen on for clients (HTTP API)
    #[arg(long, env = "QUORATE_CLIENT_ADDR", value_name = "IP:PORT")]
    client_addr: Option<SocketAddr>,
    /// Address to listen on for the other nodes
    #[arg(long, env = "QUORATE_PEER_ADDR", value_name = "IP:PORT")]
    peer_addr: Option<SocketAddr>,
    /// The nodes of a new cluster, as comma-separated ID=PEER=URL entries (node id, peer address, client URL); must be
    /// the same on all of them
    #[arg(long, env = "QUORATE_INITIAL_CLUSTER", value_name = "VOTERS")]
    initial_cluster: Option<String>,
    /// Comma-separated client URLs of an existing cluster to join, instead of --initial-cluster. Then add this node
    /// with `quorate node add`
    #[arg(long, env = "QUORATE_JOIN", value_name = "URL,…")]
    join: Option<String>,
    /// URL at which clients reach this node [default: from --initial-cluster, else from --client-addr]
    #[arg(long, env = "QUORATE_ADVERTISE_CLIENT_URL", value_name = "URL")]
    advertise_client_url: Option<String>,
    /// Address at which the other nodes reach this node [default: from --initial-cluster, else --peer-addr]
    #[arg(long, env = "QUORATE_ADVERTISE_PEER_ADDR", value_name = "HOST:PORT")]
    advertise_peer_addr: Option<String>,
    /// Network round-trip time between the nodes, as measured by ping; at most 400. Sets the heartbeat interval and the
    /// two election timeouts to 3, 9 and 18 times this value, but not below their defaults. Use the same value on all
    /// nodes [default: 0]
    #[arg(long, env = "QUORATE_ROUND_TRIP_MS", value_name = "MS")]
    round_trip_ms: Option<u64>,
    /// How often the leader sends heartbeats to the other nodes [default: 50]
    #[arg(long, env = "QUORATE_HEARTBEAT_INTERVAL_MS", value_name = "MS")]
    heartbeat_interval_ms: Option<u64>,
    /// Minimum time without a heartbeat from the leader before a node starts an election [default: 300]
    #[arg(long, env = "QUORATE_ELECTION_TIMEOUT_MIN_MS", value_name = "MS")]
    election_timeout_min_ms: Option<u64>,
    /// Maximum time without a heartbeat from the leader before a node starts an election; also the length of the
    /// leader's lease [default: 600]
    #[arg(long, env = "QUORATE_ELECTION_TIMEOUT_MAX_MS", value_name = "MS")]
    election_timeout_max_ms: Option<u64>,
    /// Size limit of the Raft log. At this size, or up to an eighth earlier, the node takes a snapshot and cuts the log
    /// to half the limit [default: 536870912, which is 512 MiB]
    #[arg(long, env = "QUORATE_LOG_BYTES_MAX", value_name = "BYTES")]
    log_bytes_max: Option<u64>,
    /// Delete Raft log entries that are older than this [default: 86400, which is 1 day]
    #[arg(long, env = "QUORATE_LOG_AGE_MAX_S", value_name = "SECONDS")]
    log_age_max_s: Option<u64>,
    /// How long the journal (the change history that `quorate changes`, consumer groups and hooks read) keeps a change
    /// [default: 604800, which is 7 days]
    #[arg(long, env = "QUORATE_JOURNAL_AGE_MAX_S", value_name = "SECONDS")]
    journal_age_max_s: Option<u64>,
    /// Maximum number of changes in the journal; each takes about 20 bytes [default: 100000000]
    #[arg(long, env = "QUORATE_JOURNAL_CHANGES_MAX", value_name = "N")]
    journal_changes_max: Option<u64>,
    /// With less free disk space than this, writes are refused with HTTP 507; deletions still work [default: 268435456,
    /// which is 256 MiB]
    #[arg(long, env = "QUORATE_DISK_FREE_MIN", value_name = "BYTES")]
    disk_free_min: Option<u64>,
    /// Memory for caching frequently read data (RocksDB's uncompressed block cache) [default: 50331648, which is 48
    /// MiB]
    #[arg(long, env = "QUORATE_BLOCK_CACHE_BYTES", value_name = "BYTES")]
    block_cache_bytes: Option<u64>,
    /// How often the leader verifies that all nodes have the same data; 0 means never [default: 600]
    #[arg(long, env = "QUORATE_VERIFY_INTERVAL_S", value_name = "SECONDS")]
    verify_interval_s: Option<u64>,
    /// Maximum requests per second for each user on this node, except root; 0 means no limit [default: 0]
    #[arg(long, env = "QUORATE_USER_RATE_LIMIT", value_name = "N")]
    user_rate_limit: Option<u32>,
    /// Maximum number of requests that a user may make in one burst [default: the value of --user-rate-limit]
    #[arg(long, env = "QUORATE_USER_RATE_BURST", value_name = "N")]
    user_rate_burst: Option<u32>,
    /// Maximum size of a file uploaded to this node [default: 104857600, which is 100 MiB]
    #[arg(long, env = "QUORATE_FILE_BYTES_MAX", value_name = "BYTES")]
    file_bytes_max: Option<u64>,
    /// Maximum total size of each user's files, except root's; 0 means no limit [default: 10737418240, which is 10 GiB]
    #[arg(long, env = "QUORATE_FILE_QUOTA", value_name = "BYTES")]
    file_quota: Option<u64>,
    /// Full-text search. With `off`, this node deletes its search index and refuses searches, which saves CPU time and
    /// disk space [default: on]
    #[arg(long, env = "QUORATE_SEARCH", value_enum)]
    search: Option<Search>,
    /// Number of threads for requests and Raft, at most 255 [default: the number of cores minus 1, at least 1]
    #[arg(long, env = "QUORATE_WORKER_THREADS", value_name = "N")]
    worker_threads: Option<NonZeroU8>,
    /// Support cluster versions only up to N, like an older build; for tests of mixed-version clusters
    #[arg(long, env = "QUORATE_CLUSTER_VERSION_MAX", value_name = "N", hide = true)]
    cluster_version_max: Option<u32>,
    /// Allow a client address other than loopback without `--auth on`. Anyone who can connect is then the administrator
    #[arg(long, env = "QUORATE_INSECURE_LISTEN", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    insecure_listen: Option<bool>,
    /// If the data directory is empty, join under a new id and replace the cluster's node that has this node's address.
    /// For containers that restart after losing their disk
    #[arg(long, env = "QUORATE_REPLACE_IF_EMPTY", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    replace_if_empty: Option<bool>,
    /// Authentication. `on`: requests need a valid token. `open`: any client may act as any user or as root, so the
    /// node listens only on loopback unless --insecure-listen is set [default: open]
    #[arg(long, env = "QUORATE_AUTH", value_enum)]
    auth: Option<Auth>,
    /// File with the root (administrator) token, which must be the same on all nodes. Without it, the token is read
    /// from QUORATE_ROOT_TOKEN
    #[arg(long, env = "QUORATE_ROOT_TOKEN_FILE", value_name = "FILE")]
    root_token_file: Option<PathBuf>,
    /// With `open`, anyone may create their own account with a password; requires `--auth on` [default: closed]
    #[arg(long, env = "QUORATE_SIGN_UP", value_enum)]
    sign_up: Option<SignUp>,
    /// How long a user stays signed in, such as 90s, 15m, 12h or 30d [default: 30d]
    #[arg(long, env = "QUORATE_SESSION_TTL", value_name = "TIME")]
    session_ttl: Option<String>,
    /// Address or network of a reverse proxy, such as 10.0.0.0/8, whose X-Forwarded-For or Forwarded header is trusted
    /// for the client's address; may be repeated
    #[arg(long, env = "QUORATE_TRUSTED_PROXY", value_name = "CIDR", value_delimiter = ',')]
    trusted_proxy: Option<Vec<String>>,
    /// Origin whose web pages may call this node from a browser (CORS), such as `https://app.example.org`; may be
    /// repeated; requires `--auth on`
    #[arg(long, env = "QUORATE_CORS_ORIGIN", value_name = "ORIGIN", value_delimiter = ',')]
    cors_origin: Option<Vec<String>>,
    /// Non-public network, such as 10.1.0.0/16, that notifications and hooks may be sent to. Any user can then make the
    /// node send requests to that network; may be repeated
    #[arg(long, env = "QUORATE_OUTGOING_ALLOW", value_name = "CIDR", value_delimiter = ',')]
    outgoing_allow: Option<Vec<String>>,
    /// Your contact address for the browsers' push services, such as `mailto:ops@example.org`; some services require
    /// one
    #[arg(long, env = "QUORATE_PUSH_CONTACT", value_name = "URL")]
    push_contact: Option<String>,
    /// Enable TLS for clients with this PEM file: the node's certificate, followed by those of its issuers. `quorate
    /// cert` creates one. The file is reloaded when it changes
    #[arg(long, env = "QUORATE_TLS_CERT", value_name = "FILE")]
    tls_cert: Option<PathBuf>,
    /// PEM file with the private key for --tls-cert
    #[arg(long, env = "QUORATE_TLS_KEY", value_name = "FILE")]
    tls_key: Option<PathBuf>,
    /// Enable TLS between nodes with this PEM file: the node's certificate for the name node-ID.quorate.internal
    #[arg(long, env = "QUORATE_PEER_TLS_CERT", value_name = "FILE")]
    peer_tls_cert: Option<PathBuf>,
    /// PEM file with the private key for --peer-tls-cert
    #[arg(long, env = "QUORATE_PEER_TLS_KEY", value_name = "FILE")]
    peer_tls_key: Option<PathBuf>,
    /// PEM file of the certificate authority (CA) that issued all nodes' peer certificates. Do not share this CA with
    /// another cluster
    #[arg(long, env = "QUORATE_PEER_TLS_CA", value_name = "FILE")]
    peer_tls_ca: Option<PathBuf>,
    /// Also accept connections without TLS, on both ports; use this while switching a running cluster to TLS
    #[arg(long, env = "QUORATE_TLS_OPTIONAL", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    tls_optional: Option<bool>,
    /// External systems whose tokens sign users in. Can be set only in the file.
    #[arg(skip)]
    issuer: Option<Vec<IssuerSettings>>,
    /// Append an audit log (who did what, from which address) to this file as JSON lines; `-` means standard output
    #[arg(long, env = "QUORATE_AUDIT", value_name = "FILE")]
    audit: Option<PathBuf>,
    /// Format of the log on standard error [default: text on a terminal, else json]
    #[arg(long, env = "QUORATE_LOG_FORMAT", value_enum)]
    log_format: Option<LogFormat>,
    /// Log level or filter, such as info or info,raft_node=debug [default: info,openraft=error]
    #[arg(long, env = "QUORATE_LOG_FILTER", value_name = "FILTER")]
    log_filter: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Auth {
    Open,
    On,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Search {
    On,
    Off,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
enum SignUp {
    Open,
    Closed,
}

impl Serve {
    /// Runs the node until it is asked to stop, or only checks its settings with `--check`. `ca_file` holds the
    /// authorities to trust for `https://` addresses.
    pub(crate) fn run(self, ca_file: Option<PathBuf>, output: &Output) -> Result<(), Failure> {
        let settings = match &self.config {
            Some(path) => self.settings.or(read_file(path)?),
            None => self.settings,
        };
        let (format, filter) = (settings.log_format, settings.log_filter.clone());
        let worker_threads = settings
            .worker_threads
            .map_or_else(worker_threads_default, NonZeroU8::get);
        let token_file = settings.root_token_file.clone();
        let replace_if_empty = settings.replace_if_empty.unwrap_or(false);
        let mut config = settings
            .into_config()
            .map_err(|error| Failure::Usage(secret::redact_quoted(&error.0)))?;
        config.tls.ca_file = ca_file;
        if replace_if_empty {
            self_replacement::check(&config).map_err(|error| Failure::Usage(error.to_string()))?;
        }
        let mut advice = config.advice();
        advice.extend(token_file.as_deref().and_then(root_token::warning));
        advice.extend(issuers::warnings(&config.accounts.issuers));
        if self.check {
            logging::parse_filter(filter.as_deref()).map_err(Failure::Usage)?;
            if replace_if_empty {
                config.id = self_replacement::successor_in_directory(&config).unwrap_or(config.id);
            }
            return check::run(&config, advice, output);
        }
        let logging = Logging::start(format, filter.as_deref())?;
        for advice in advice {
            tracing::warn!("{advice}");
        }
        if let Some((path, root)) = token_file.zip(config.accounts.root_token.clone()) {
            root_token::watch_file(path, root).map_err(Failure::local)?;
        }
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(worker_threads.into())
            .enable_all()
            .build()
            .map_err(Failure::local)?;
        // The runtime must be dropped before the process exits. A thread that is still inside RocksDB while static
        // objects are destroyed would abort the process.
        let dropped = logging.count_dropped();
        match replace_if_empty {
            true => runtime.block_on(raft_node::lifecycle::serve::run_replacing_if_empty(config, dropped)),
            false => runtime.block_on(raft_node::lifecycle::serve::run(config, dropped)),
        }
        .map_err(Failure::Local)
    }
}

/// Returns the number of cores minus one. The spare core is for the log writer, whose fsync all writes wait for, and
/// for RocksDB's flushes and compactions. With one worker per core, waking other workers costs more time than it saves.
fn worker_threads_default() -> u8 {
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    u8::try_from(cores.saturating_sub(1).max(1)).unwrap_or(u8::MAX)
}

impl Settings {
    /// Merges two layers, using `other` for each setting that `self` does not have.
    fn or(self, other: Settings) -> Settings {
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

    /// Fills in the defaults and validates the resulting configuration.
    fn into_config(self) -> Result<Config, InvalidConfig> {
        let id = required(self.id, "id")?;
        let join: Vec<String> = self
            .join
            .iter()
            .flat_map(|urls| urls.split(','))
            .map(|url| url.trim_end_matches('/').to_owned())
            .collect();
        let initial_cluster = match self.initial_cluster {
            None if !join.is_empty() => Vec::new(),
            listed => config::parse_initial_cluster(&required(listed, "initial-cluster")?)?,
        };
        let (client_addr, peer_addr) = (
            required(self.client_addr, "client-addr")?,
            required(self.peer_addr, "peer-addr")?,
        );
        let tls = Tls {
            client: key_files("", self.tls_cert, self.tls_key)?,
            peer: peer_files(self.peer_tls_cert, self.peer_tls_key, self.peer_tls_ca)?,
            optional: self.tls_optional.unwrap_or(false),
            ca_file: None,
        };
        let scheme = match tls.client.is_some() && !tls.optional {
            true => "https",
            false => "http",
        };
        // If the id is not in the initial cluster, `config.check()` below reports that.
        let own = initial_cluster.iter().find(|member| member.id == id).cloned();
        let (own_url, own_peer) = match own {
            Some(member) => (member.client_url, member.peer_addr),
            None => (format!("{scheme}://{client_addr}"), peer_addr.to_string()),
        };
        let advertise_client_url = self.advertise_client_url.unwrap_or(own_url);
        let root_token = root_token::find(
            self.root_token_file.as_deref(),
            std::env::var(root_token::VARIABLE).ok(),
        )?;
        let session_ttl_ms = self.session_ttl.map_or(Ok(SESSION_TTL_MS), |text| parse_ttl(&text))?;
        let (enforced, sign_up_open) = (self.auth == Some(Auth::On), self.sign_up == Some(SignUp::Open));
        if sign_up_open && !enforced {
            return Err(InvalidConfig(
                "sign-up: `open` needs `--auth on`; without it everybody is the administrator".to_owned(),
            ));
        }
        let issuers = issuers::parse(self.issuer.unwrap_or_default())?;
        let cors_origins = self.cors_origin.iter().flatten().map(|text| parse_origin(text));
        let cors_origins: Vec<String> = cors_origins.collect::<Result<_, _>>()?;
        if !cors_origins.is_empty() && !enforced {
            return Err(InvalidConfig(
                "cors-origin: it needs `--auth on`; without it, those web pages could act as root".to_owned(),
            ));
        }
        if !issuers.is_empty() && !enforced {
            return Err(InvalidConfig(
                "issuer: it needs `--auth on`; without it nobody has to sign in".to_owned(),
            ));
        }
        let trusted_proxies = parse_networks("trusted-proxy", self.trusted_proxy)?;
        let audit = self.audit.map(parse_audit).transpose()?;
        let round_trip_ms = self.round_trip_ms.unwrap_or(0);
        if round_trip_ms > ROUND_TRIP_MS_MAX {
            return Err(InvalidConfig(format!(
                "round-trip-ms: {round_trip_ms} is more than {ROUND_TRIP_MS_MAX}; place the nodes closer together"
            )));
        }
        let timers = Timers::of_round_trip(round_trip_ms);
        let config = Config {
            id,
            data_dir: required(self.data_dir, "data-dir")?,
            client_addr,
            peer_addr,
            advertise_client_url: advertise_client_url.trim_end_matches('/').to_owned(),
            advertise_peer_addr: self.advertise_peer_addr.unwrap_or(own_peer),
            initial_cluster,
            join,
            log_bytes_max: self.log_bytes_max.unwrap_or(config::LOG_BYTES_MAX),
            log_age_max_s: self.log_age_max_s.unwrap_or(config::LOG_AGE_MAX_S),
            journal_age_max_s: self.journal_age_max_s.unwrap_or(config::JOURNAL_AGE_MAX_S),
            journal_changes_max: self.journal_changes_max.unwrap_or(config::JOURNAL_CHANGES_MAX),
            disk_free_min: self.disk_free_min.unwrap_or(config::DISK_FREE_MIN),
            block_cache_bytes: self.block_cache_bytes.unwrap_or(BLOCK_CACHE_BYTES as u64),
            verify_interval_s: self.verify_interval_s.unwrap_or(config::VERIFY_INTERVAL_S),
            user_rate_limit: self.user_rate_limit.unwrap_or(0),
            user_rate_burst: self.user_rate_burst.unwrap_or(0),
            file_bytes_max: self.file_bytes_max.unwrap_or(FILE_BYTES_MAX),
            file_quota: self.file_quota.unwrap_or(FILE_QUOTA_BYTES),
            search: self.search != Some(Search::Off),
            heartbeat_interval_ms: self.heartbeat_interval_ms.unwrap_or(timers.heartbeat_interval_ms),
            election_timeout_min_ms: self.election_timeout_min_ms.unwrap_or(timers.election_timeout_min_ms),
            election_timeout_max_ms: self.election_timeout_max_ms.unwrap_or(timers.election_timeout_max_ms),
            cluster_version_max: self.cluster_version_max.unwrap_or(VERSION_MAX),
            insecure_listen: self.insecure_listen.unwrap_or(false),
            accounts: Accounts {
                enforced,
                root_token,
                sign_up_open,
                session_ttl_ms,
                issuers,
                cors_origins,
                trusted_proxies,
                outgoing_allowed: parse_networks("outgoing-allow", self.outgoing_allow)?,
                push_contact: self.push_contact.map(parse_contact).transpose()?,
            },
            tls,
            audit,
        };
        config.check()?;
        Ok(config)
    }
}

/// Requires a certificate and its key to be given together or not at all. `of` is the prefix of the settings' names.
fn key_files(of: &str, cert: Option<PathBuf>, key: Option<PathBuf>) -> Result<Option<KeyFiles>, InvalidConfig> {
    match (cert, key) {
        (None, None) => Ok(None),
        (cert, key) => Ok(Some(KeyFiles {
            cert: required(cert, &format!("{of}tls-cert"))?,
            key: required(key, &format!("{of}tls-key"))?,
        })),
    }
}

fn peer_files(
    cert: Option<PathBuf>,
    key: Option<PathBuf>,
    ca: Option<PathBuf>,
) -> Result<Option<PeerFiles>, InvalidConfig> {
    match (key_files("peer-", cert, key)?, ca) {
        (None, None) => Ok(None),
        (own, ca) => Ok(Some(PeerFiles {
            own: required(own, "peer-tls-cert")?,
            ca: required(ca, "peer-tls-ca")?,
        })),
    }
}

fn parse_origin(text: &str) -> Result<String, InvalidConfig> {
    origin_of(text).map_err(|why| InvalidConfig(format!("cors-origin: {text:?}: {why}")))
}

fn parse_audit(path: PathBuf) -> Result<Target, InvalidConfig> {
    match path.as_os_str().as_encoded_bytes() {
        b"" => Err(InvalidConfig(
            "audit: it is empty; give a file, or `-` for standard output".to_owned(),
        )),
        b"-" => Ok(Target::StandardOutput),
        _ => Ok(Target::File(path)),
    }
}

/// Checks that the push contact is a `mailto:` or `https:` URI, as RFC 8292, section 2.1, asks.
fn parse_contact(text: String) -> Result<String, InvalidConfig> {
    let mail = text.strip_prefix("mailto:").filter(|address| address.contains('@'));
    match mail.or(text.strip_prefix("https://")) {
        Some(rest) if (1..=255).contains(&rest.len()) && rest.bytes().all(|byte| byte.is_ascii_graphic()) => Ok(text),
        _ => Err(InvalidConfig(format!(
            "push-contact: {text:?} is not a contact such as mailto:ops@example.org or https://example.org"
        ))),
    }
}

fn parse_networks(setting: &str, texts: Option<Vec<String>>) -> Result<Vec<IpNet>, InvalidConfig> {
    texts
        .iter()
        .flatten()
        .map(|text| parse_network(setting, text))
        .collect()
}

/// Parses a network in CIDR notation. A plain address is a network of that one address.
fn parse_network(setting: &str, text: &str) -> Result<IpNet, InvalidConfig> {
    let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
    network.map_err(|_| {
        InvalidConfig(format!(
            "{setting}: {text:?} is not an IP address or a network such as 10.0.0.0/8 or fd00::/8"
        ))
    })
}

/// Parses a whole number with the unit `s`, `m`, `h` or `d`, and returns milliseconds.
pub(super) fn parse_ttl(text: &str) -> Result<u64, InvalidConfig> {
    let unit_ms = |unit| match unit {
        "s" => Some(1000_u64),
        "m" => Some(60 * 1000),
        "h" => Some(60 * 60 * 1000),
        "d" => Some(24 * 60 * 60 * 1000),
        _ => None,
    };
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let number = text[..digits].parse::<u64>().ok();
    number
        .zip(unit_ms(&text[digits..]))
        .and_then(|(number, unit_ms)| number.checked_mul(unit_ms))
        .ok_or_else(|| {
            InvalidConfig(format!(
                "session-ttl: {text:?} is not a time such as 90s, 15m, 12h or 30d"
            ))
        })
}

fn required<T>(value: Option<T>, name: &str) -> Result<T, InvalidConfig> {
    value.ok_or_else(|| {
        let upper = name.to_uppercase().replace('-', "_");
        InvalidConfig(format!(
            "{name} is missing: give --{name}, QUORATE_{upper}, or {} in the file",
            upper.to_lowercase()
        ))
    })
}

fn read_file(path: &Path) -> Result<Settings, Failure> {
    let bytes = secret::read(path).map_err(|why| Failure::Usage(format!("config: {why}")))?;
    let text = String::from_utf8(secret::decoded(&bytes).into_owned())
        .map_err(|_| Failure::Usage(format!("{}: it is not text: save it as UTF-8", path.display())))?;
    parse_file(&text).map_err(|error| Failure::Usage(format!("{}: {error}", path.display())))
}

fn parse_file(text: &str) -> Result<Settings, String> {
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

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::{CommandFactory, Parser};

    use super::*;

    /// Wraps the settings, so that they can be parsed as a command line.
    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        settings: Settings,
    }

    const CLUSTER: &str = "1=127.0.0.1:7201=http://127.0.0.1:7101";

    /// Returns the minimal settings that a node needs, parsed from TOML.
    fn file() -> Settings {
        let text = format!(
            "id = 1\ndata_dir = \"file\"\nclient_addr = \"127.0.0.1:7101\"\npeer_addr = \"127.0.0.1:7201\"\n\
             initial_cluster = \"{CLUSTER}\"\n"
        );
        parse_file(&text).expect("a good file")
    }

    fn line(flags: &[&str]) -> Settings {
        Line::try_parse_from([&["serve"], flags].concat())
            .expect("a good line")
            .settings
    }

    #[test]
    fn flags_override_the_file_and_the_file_overrides_defaults() {
        let config = file().into_config().expect("a good configuration");
        assert_eq!(config.data_dir, Path::new("file"));
        assert_eq!(
            (config.heartbeat_interval_ms, config.election_timeout_max_ms),
            (50, 600)
        );
        assert_eq!(config.advertise_client_url, "http://127.0.0.1:7101");
        assert_eq!(config.advertise_peer_addr, "127.0.0.1:7201");
        assert!(!config.insecure_listen);

        let flags = [
            "--data-dir",
            "line",
            "--advertise-peer-addr",
            "127.0.0.1:7201",
            "--insecure-listen",
        ];
        let config = line(&flags).or(file()).into_config().expect("a good configuration");
        assert_eq!(config.data_dir, Path::new("line"));
        assert!(config.insecure_listen);

        let open = Settings {
            insecure_listen: Some(true),
            ..file()
        };
        let closed = line(&["--insecure-listen=false"])
            .or(open)
            .into_config()
            .expect("a good configuration");
        assert!(
            !closed.insecure_listen,
            "a flag can turn off a setting that the file turns on"
        );
    }

    #[test]
    fn each_setting_is_a_flag_a_variable_and_a_key_under_one_name() {
        for [flag, variable, key] in settings(|_| true) {
            assert_eq!(key, flag.replace('-', "_"));
            assert_eq!(variable, format!("QUORATE_{}", key.to_uppercase()));
            // Use a value of the wrong type. Any error other than "unknown field" shows that the key exists.
            let error = parse_file(&format!("{key} = [[1]]")).expect_err("no setting is a list of lists");
            assert!(!error.contains("unknown field"), "{key}: {error}");
        }
    }

    /// Returns the flag, variable and key of each setting that `of_kind` selects.
    fn settings(of_kind: fn(&clap::Arg) -> bool) -> BTreeSet<[String; 3]> {
        Line::command()
            .get_arguments()
            .filter(|argument| of_kind(argument))
            .map(|argument| {
                let flag = argument.get_long().expect("every setting has a flag");
                let variable = argument
                    .get_env()
                    .and_then(|name| name.to_str())
                    .expect("every setting has a variable");
                [flag, variable, argument.get_id().as_str()].map(str::to_owned)
            })
            .collect()
    }

    #[test]
    fn the_documentation_lists_exactly_the_existing_settings() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/CLI.md");
        let text = std::fs::read_to_string(path).expect("docs/CLI.md is readable");
        let (_, section) = text.split_once("## Settings of a node").expect("the section");
        let section = section.split("\n## ").next().expect("the section");
        let documented: BTreeSet<[String; 3]> = section
            .lines()
            .filter_map(|line| {
                let mut cells = line.strip_prefix("| `--")?.split("` | `");
                let [flag, variable, key] = [cells.next()?, cells.next()?, cells.next()?];
                // Strip the value placeholder after the flag, and the default column after the key.
                let flag = flag.split([' ', '[']).next()?;
                let key = key.split('`').next()?;
                Some([flag, variable, key].map(str::to_owned))
            })
            .collect();
        assert_eq!(documented, settings(|argument| !argument.is_hide_set()));
    }

    #[test]
    fn the_layers_lose_no_setting() {
        let text = format!(
            "id = 1\ndata_dir = \"d\"\nclient_addr = \"127.0.0.1:1\"\npeer_addr = \"127.0.0.1:2\"\n\
             initial_cluster = \"{CLUSTER}\"\nadvertise_client_url = \"u\"\nadvertise_peer_addr = \"p\"\n\
             heartbeat_interval_ms = 1\nelection_timeout_min_ms = 2\nelection_timeout_max_ms = 3\n\
             user_rate_limit = 4\nuser_rate_burst = 5\nfile_bytes_max = 6\nfile_quota = 7\n\
             search = \"off\"\n\
             cluster_version_max = 1\ninsecure_listen = true\nreplace_if_empty = true\nlog_format = \"json\"\nauth = \"on\"\n\
             root_token_file = \"t\"\nsession_ttl = \"1d\"\nlog_filter = \"debug\"\nworker_threads = 6\n\
             block_cache_bytes = 7\njoin = \"j\"\nlog_bytes_max = 8\nlog_age_max_s = 9\ndisk_free_min = 10\n\
             verify_interval_s = 11\njournal_age_max_s = 12\njournal_changes_max = 13\ntrusted_proxy = [\"p\"]\n\
             cors_origin = [\"o\"]\noutgoing_allow = [\"n\"]\npush_contact = \"c\"\n\
             round_trip_ms = 14\nsign_up = \"open\"\ntls_cert = \"c\"\ntls_key = \"k\"\npeer_tls_cert = \"pc\"\n\
             peer_tls_key = \"pk\"\npeer_tls_ca = \"pa\"\ntls_optional = true\naudit = \"a\"\n"
        );
        assert_eq!(text.lines().count(), settings(|_| true).len());
        let full = parse_file(&text).expect("every key");
        assert_eq!(Settings::default().or(full.clone()), full);
        assert_eq!(full.clone().or(Settings::default()), full);
        assert_eq!(full.clone().or(file()), full);
    }

    #[test]
    fn cors_origins_and_issuers_require_auth() {
        let origin = line(&["--cors-origin", "https://app.example.org/"]).or(file());
        let error = origin.into_config().expect_err("cors-origin requires --auth on");
        assert!(error.to_string().contains("--auth on"), "{error}");
        let error = line(&["--auth", "on", "--cors-origin", "*"]).or(file()).into_config();
        assert!(error.expect_err("no origin").to_string().contains("cors-origin"));
        let text = "[[issuer]]\nissuer = \"i\"\naudience = \"a\"\njwks_url = \"https://a/k\"\n";
        let settings = parse_file(text).expect("a good file").or(file());
        let error = settings.into_config().expect_err("an issuer requires --auth on");
        assert!(error.to_string().starts_with("issuer: "), "{error}");
    }

    #[test]
    fn tls_needs_all_its_files_and_names_the_one_that_is_missing() {
        for (flags, missing) in [
            (["--tls-cert", "c"], "tls-key is missing"),
            (["--tls-key", "k"], "tls-cert is missing"),
            (["--peer-tls-cert", "c"], "peer-tls-key is missing"),
            (["--peer-tls-ca", "a"], "peer-tls-cert is missing"),
        ] {
            let said = line(&flags).or(file()).into_config().expect_err(missing).to_string();
            assert!(said.starts_with(missing), "{said}");
        }
        let alone = [
            "--tls-cert",
            "c",
            "--tls-key",
            "k",
            "--join",
            "https://127.0.0.1:7109",
            "--id",
            "4",
        ];
        let joining = Settings {
            initial_cluster: None,
            ..file()
        };
        let config = line(&alone).or(joining).into_config().expect("a good configuration");
        assert_eq!(config.advertise_client_url, "https://127.0.0.1:7101");
    }

    #[test]
    fn threads_are_a_number_from_1_to_255() {
        for good in ["1", "255"] {
            let set = line(&["--worker-threads", good]).worker_threads.expect("a number");
            assert_eq!(set.to_string(), good);
        }
        for bad in ["0", "256", "-1"] {
            assert!(
                Line::try_parse_from(["serve", "--worker-threads", bad]).is_err(),
                "{bad}"
            );
            assert!(parse_file(&format!("worker_threads = {bad}")).is_err(), "{bad}");
        }
        assert!(worker_threads_default() >= 1);
    }

    #[test]
    fn accounts_are_enforced_with_a_root_token_from_a_file() {
        let config = file().into_config().expect("a good configuration");
        assert!(!config.accounts.enforced && config.accounts.root_token.is_none());
        assert_eq!(config.accounts.session_ttl_ms, 30 * 24 * 3600 * 1000);

        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("token");
        std::fs::write(&path, "0123456789abcdef0123456789abcdef\n").expect("a file");
        let flags = [
            "--auth",
            "on",
            "--session-ttl",
            "12h",
            "--root-token-file",
            path.to_str().expect("UTF-8"),
        ];
        let config = line(&flags).or(file()).into_config().expect("a good configuration");
        assert!(config.accounts.enforced);
        assert_eq!(config.accounts.session_ttl_ms, 12 * 3600 * 1000);
        assert_eq!(
            config.accounts.root_token.expect("it was read").text(),
            "0123456789abcdef0123456789abcdef"
        );
        let without = line(&["--auth", "on"]).or(file()).into_config();
        assert!(without.expect_err("no token").to_string().contains("root-token-file"));
    }

    #[test]
    fn an_open_node_has_no_sign_up() {
        let refused = line(&["--sign-up", "open"]).or(file()).into_config();
        let said = refused.expect_err("open sign-up requires --auth on").to_string();
        assert!(said.contains("--auth on"), "{said}");
        assert!(line(&["--sign-up", "closed"]).or(file()).into_config().is_ok());
    }

    #[test]
    fn a_sessions_time_has_a_unit_and_bounds() {
        for (text, ms) in [
            ("1s", 1000),
            ("90s", 90_000),
            ("15m", 900_000),
            ("1h", 3_600_000),
            ("2d", 172_800_000),
        ] {
            assert_eq!(parse_ttl(text), Ok(ms));
        }
        for text in [
            "",
            "1",
            "s",
            "-1s",
            "1.5h",
            "1w",
            "1 d",
            "99999999999999999999d",
            "999999999999999999d",
        ] {
            assert!(parse_ttl(text).is_err(), "{text:?}");
        }
        let said = |ttl: &str| {
            line(&["--session-ttl", ttl])
                .or(file())
                .into_config()
                .expect_err(ttl)
                .to_string()
        };
        assert!(said("0s").contains("session-ttl") && said("400d").contains("session-ttl"));
    }

    #[test]
    fn a_round_trip_sets_all_timers_that_are_not_set_themselves() {
        let timers = |flags: &[&str]| {
            let config = line(flags).or(file()).into_config().expect("a good configuration");
            let (min, max) = (config.election_timeout_min_ms, config.election_timeout_max_ms);
            (config.heartbeat_interval_ms, min, max)
        };
        assert_eq!(timers(&["--round-trip-ms", "100"]), (300, 900, 1800));
        assert_eq!(timers(&["--round-trip-ms", "20"]), (60, 300, 600));
        let set = ["--round-trip-ms", "100", "--election-timeout-max-ms", "5000"];
        assert_eq!(timers(&set), (300, 900, 5000));
        let refused = line(&["--round-trip-ms", "401"]).or(file()).into_config();
        assert!(
            refused
                .expect_err("too far")
                .to_string()
                .starts_with("round-trip-ms: 401")
        );
    }

    #[test]
    fn trusted_proxies_are_networks_or_addresses() {
        let flags = ["--trusted-proxy", "10.0.0.0/8", "--trusted-proxy", "192.0.2.1,fd00::/8"];
        let config = line(&flags).or(file()).into_config().expect("a good configuration");
        let networks = config.accounts.trusted_proxies.iter().map(ToString::to_string);
        assert_eq!(networks.collect::<Vec<_>>(), ["10.0.0.0/8", "192.0.2.1/32", "fd00::/8"]);
        for bad in ["", "10.0.0.0/33", "proxy.example", "10.0.0.1:80"] {
            let refused = line(&["--trusted-proxy", bad]).or(file()).into_config();
            let said = refused.expect_err("no network").to_string();
            assert!(said.starts_with("trusted-proxy: "), "{said}");
        }
    }

    #[test]
    fn the_audit_goes_to_a_file_or_to_standard_output() {
        let target = |text: &str| {
            line(&["--audit", text])
                .or(file())
                .into_config()
                .map(|config| config.audit)
        };
        assert_eq!(target("-"), Ok(Some(Target::StandardOutput)));
        assert_eq!(target("./-"), Ok(Some(Target::File("./-".into()))));
        let empty = parse_file("audit = \"\"")
            .expect("a good file")
            .or(file())
            .into_config();
        assert!(empty.expect_err("no file").to_string().starts_with("audit: "));
    }

    #[test]
    fn slips_are_named() {
        let said = |settings: Settings| settings.into_config().expect_err("an invalid setting").to_string();
        assert_eq!(
            said(Settings {
                data_dir: None,
                ..file()
            }),
            "data-dir is missing: give --data-dir, QUORATE_DATA_DIR, or data_dir in the file"
        );
        assert!(said(Settings { id: Some(2), ..file() }).contains("this node's id, 2"));
        assert!(
            said(Settings {
                heartbeat_interval_ms: Some(200),
                ..file()
            })
            .contains("3 times")
        );
        assert!(
            said(Settings {
                initial_cluster: Some("1=a".into()),
                ..file()
            })
            .contains("ID=PEER=URL")
        );

        let error = parse_file("id = 1\n\ndata-dir = \"x\"\n").expect_err("an unknown key");
        assert!(error.starts_with("line 3: unknown field `data-dir`"), "{error}");
        assert!(parse_file("id = 1\nid = 2\n").is_err());
        assert!(parse_file("id = \"one\"\n").is_err());
        assert!(parse_file("log_format = \"xml\"\n").is_err());
    }
}
