//! A node's settings. They are checked at start, before anything is opened.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;

use quorate_api::Accounts;
use quorate_api::server::tls::KeyFiles;
use quorate_service::address::{NODE_ID_MAX, authority, check_client_url, check_peer_addr, is_encrypted};

use quorate_state_machine::engine::version::ENCRYPTED_URLS;
use quorate_state_machine::limits::{SESSION_TTL_MS_MAX, SESSION_TTL_MS_MIN};
use quorate_state_machine::{VERSION_MAX, VERSION_MIN};

/// The default interval between the leader's heartbeats, in milliseconds.
pub const HEARTBEAT_INTERVAL_MS: u64 = 50;
/// The default minimum time without a message from the leader before a node campaigns, in milliseconds.
pub const ELECTION_TIMEOUT_MIN_MS: u64 = 300;
/// The default maximum election time-out, in milliseconds. It is also the length of the leader's lease.
pub const ELECTION_TIMEOUT_MAX_MS: u64 = 600;
/// The largest supported round trip between nodes. Longer time-outs would not make a more distant cluster usable.
pub const ROUND_TRIP_MS_MAX: u64 = 400;
/// The minimum election time-out, in heartbeat intervals. One late packet must not end a term.
const HEARTBEATS_PER_ELECTION: u64 = 3;
/// The largest accepted election time-out. With more, the cluster would seem dead after each failure.
const TIMEOUT_MS_MAX: u64 = 60_000;
/// The default maximum size of the log, in bytes. It holds a few minutes of full load, so that a node that was down
/// briefly catches up from the log instead of a snapshot.
pub const LOG_BYTES_MAX: u64 = 512 << 20;
/// The smallest accepted log limit. A smaller log would be purged while followers still read it.
const LOG_BYTES_MIN: u64 = 1 << 20;
/// The default maximum age of log entries, in seconds: one day.
pub const LOG_AGE_MAX_S: u64 = 24 * 3600;
/// The default retention of the journal of changes, in seconds: one week. A client that follows the changes can be
/// disconnected for this long and still resume.
pub const JOURNAL_AGE_MAX_S: u64 = 7 * 24 * 3600;
/// The default maximum number of changes in the journal. That is about 2 GB if each change has its own log entry.
pub const JOURNAL_CHANGES_MAX: u64 = 100_000_000;
/// The default free disk space below which writes are refused, in bytes. It leaves space for what must still be written
/// then: the buffers of log and state, and a snapshot.
pub const DISK_FREE_MIN: u64 = 256 << 20;
/// The smallest accepted block cache. In a smaller one, the filters and indexes alone would evict each other.
const BLOCK_CACHE_BYTES_MIN: u64 = 8 << 20;
/// The largest accepted block cache. A larger value is almost certainly a typo.
const BLOCK_CACHE_BYTES_MAX: u64 = 1 << 40;
/// The default interval at which the leader compares the states of all nodes, in seconds.
pub const VERIFY_INTERVAL_S: u64 = 600;
/// The largest accepted rate limit per user, in requests per second. No machine could reach a higher one.
const USER_RATE_MAX: u32 = 1_000_000;

/// The amount that is added to a node's id to get its replacement's id: 3 becomes 103. So the id keeps its last digits,
/// and small ids stay free for added nodes.
pub(crate) const ID_STEP: u64 = 100;

/// A node's settings. The server of this [`crate`] only gets values that have passed [`Config::check`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// This node's id. It must be in the initial cluster, unless the node joins later.
    pub id: u64,
    /// The directory for all of the node's data. It is created if it is missing.
    pub data_dir: PathBuf,
    /// The address to listen on for clients.
    pub client_addr: SocketAddr,
    /// The address to listen on for peers.
    pub peer_addr: SocketAddr,
    /// How clients reach this node: `http://host:port` or `https://host:port`.
    pub advertise_client_url: String,
    /// How peers reach this node: `host:port`.
    pub advertise_peer_addr: String,
    /// The voters with which a new cluster starts. The list must be the same on all of them. It is empty on a node that
    /// joins later.
    pub initial_cluster: Vec<InitialMember>,
    /// Client URLs of the cluster that this node should join.
    pub join: Vec<String>,
    /// The maximum log size. At this size, or up to an eighth below it, a snapshot is taken and the log is cut.
    pub log_bytes_max: u64,
    pub log_age_max_s: u64,
    /// How long the journal (the stored list of recent changes that clients follow) keeps a change, in seconds of the
    /// replicated clock.
    pub journal_age_max_s: u64,
    /// The maximum number of changes in the journal (the stored list of recent changes that clients follow).
    pub journal_changes_max: u64,
    /// The free disk space below which writes are refused, in bytes.
    pub disk_free_min: u64,
    /// The size of the cache for uncompressed blocks of the state's tables.
    pub block_cache_bytes: u64,
    /// The interval between comparisons of all nodes' states, or 0 for never.
    pub verify_interval_s: u64,
    /// The sustained number of requests per second that a user may make on this node. 0 means no limit, which is usual
    /// while users are not authenticated.
    pub user_rate_limit: u32,
    /// The number of requests that a user may make in a burst. 0 means the same as `user_rate_limit`.
    pub user_rate_burst: u32,
    /// The largest upload, in bytes.
    pub file_bytes_max: u64,
    /// The maximum total size of one user's files, in bytes, or 0 for no limit.
    pub file_quota: u64,
    /// Whether the node keeps a search index.
    pub search: bool,
    /// The highest cluster version that this node claims to support. Tests lower it to simulate an older build.
    pub cluster_version_max: u32,
    pub heartbeat_interval_ms: u64,
    pub election_timeout_min_ms: u64,
    pub election_timeout_max_ms: u64,
    /// Whether to allow a non-loopback client address although accounts are not enforced.
    pub insecure_listen: bool,
    /// Whether accounts are enforced, root's token, and how long sessions last.
    pub accounts: Accounts,
    pub tls: Tls,
    /// Where the audit log is written, or `None` if there is no audit log.
    pub audit: Option<audit::Target>,
}

pub(crate) mod audit {
    /// The destination given to `serve --audit`.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Target {
        StandardOutput,
        File(std::path::PathBuf),
    }
}

/// How connections are encrypted. By default they are not.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tls {
    /// The certificate and key for client connections.
    pub client: Option<KeyFiles>,
    /// The certificates and key for connections between nodes.
    pub peer: Option<PeerFiles>,
    /// Whether both ports also accept connections without TLS.
    pub optional: bool,
    /// Certificate authorities to trust, in addition to the system's, when calling the client URLs of other nodes.
    pub ca_file: Option<PathBuf>,
}

/// A node's own certificate and key, and the certificate authority that it verifies its peers against.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerFiles {
    pub own: KeyFiles,
    pub ca: PathBuf,
}

/// The heartbeat interval and the election time-outs, which depend on each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timers {
    pub heartbeat_interval_ms: u64,
    pub election_timeout_min_ms: u64,
    pub election_timeout_max_ms: u64,
}

impl Timers {
    /// Returns timers for nodes whose round trip takes `ms`. The heartbeat interval must exceed the round trip, because
    /// a heartbeat that is not answered within the interval counts as lost.
    pub fn of_round_trip(ms: u64) -> Self {
        Self {
            heartbeat_interval_ms: ms.saturating_mul(3).max(HEARTBEAT_INTERVAL_MS),
            election_timeout_min_ms: ms.saturating_mul(9).max(ELECTION_TIMEOUT_MIN_MS),
            election_timeout_max_ms: ms.saturating_mul(18).max(ELECTION_TIMEOUT_MAX_MS),
        }
    }
}

/// One of the voters with which a new cluster starts, as listed in `--initial-cluster`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InitialMember {
    pub id: u64,
    /// `host:port`.
    pub peer_addr: String,
    /// `http://host:port` or `https://host:port`.
    pub client_url: String,
}

/// An invalid setting, with a message for the operator.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidConfig(pub String);

macro_rules! refuse {
    ($($words:tt)*) => { return Err(InvalidConfig(format!($($words)*))) };
}

impl Config {
    /// Checks each setting and the relations between them. The timers must satisfy `3 × heartbeat_interval_ms ≤
    /// election_timeout_min_ms < election_timeout_max_ms`, so that two lost heartbeats do not end a term and candidates
    /// draw different time-outs.
    ///
    /// # Errors
    /// Names the first setting that is wrong.
    pub fn check(&self) -> Result<(), InvalidConfig> {
        if self.id == 0 || self.id > NODE_ID_MAX {
            refuse!("id: {} is not between 1 and 2^53 - 1", self.id);
        }
        if self.join.is_empty() || !self.initial_cluster.is_empty() {
            check_initial_cluster(&self.initial_cluster)?;
        }
        if self.join.is_empty() && !self.initial_cluster.iter().any(|member| member.id == self.id) {
            refuse!(
                "initial-cluster: the list lacks this node's id, {}; a node that is added later needs --join",
                self.id
            );
        }
        for url in &self.join {
            check_client_url(url).map_err(|why| InvalidConfig(format!("join: {why}")))?;
        }
        check_peer_addr(&self.advertise_peer_addr)
            .map_err(|why| InvalidConfig(format!("advertise-peer-addr: {why}")))?;
        check_client_url(&self.advertise_client_url)
            .map_err(|why| InvalidConfig(format!("advertise-client-url: {why}")))?;
        let client_addr = authority(&self.advertise_client_url).unwrap_or_default();
        for (name, addr) in [
            ("advertise-peer-addr", self.advertise_peer_addr.as_str()),
            ("advertise-client-url", client_addr),
        ] {
            let unspecified = addr.parse::<SocketAddr>().is_ok_and(|addr| addr.ip().is_unspecified());
            if unspecified {
                refuse!("{name}: nobody can reach {addr}; give the address that others use to reach this node");
            }
        }
        // This node's advertised addresses must match its entry in `initial_cluster`. The other nodes dial the
        // addresses in their own copies of that list, so they would never use a different one.
        for member in self.initial_cluster.iter().filter(|member| member.id == self.id) {
            if member.peer_addr != self.advertise_peer_addr {
                refuse!(
                    "advertise-peer-addr: must match this node's address in initial-cluster, {}",
                    member.peer_addr
                );
            }
            if member.client_url != self.advertise_client_url {
                refuse!(
                    "advertise-client-url: must match this node's URL in initial-cluster, {}",
                    member.client_url
                );
            }
        }
        if self.client_addr == self.peer_addr && self.client_addr.port() != 0 {
            refuse!("client-addr and peer-addr are the same, {}", self.client_addr);
        }
        if self.tls.optional && self.tls.client.is_none() && self.tls.peer.is_none() {
            refuse!("tls-optional: requires --tls-cert or --peer-tls-cert");
        }
        let mut urls = self.initial_cluster.iter().map(|member| &member.client_url);
        if self.cluster_version_max < ENCRYPTED_URLS
            && (is_encrypted(&self.advertise_client_url) || urls.any(|url| is_encrypted(url)))
        {
            refuse!("https:// client URLs are supported only from cluster version {ENCRYPTED_URLS} on");
        }
        if self.accounts.enforced && self.accounts.root_token.is_none() {
            refuse!(
                "root-token-file or QUORATE_ROOT_TOKEN: required with --auth on, because the administrator needs a token"
            );
        }
        if !self.accounts.enforced && !self.insecure_listen && !self.listens_on_loopback() {
            refuse!(
                "client-addr: {} is not a loopback address; without accounts anyone who reaches it is the \
                 administrator (--auth on enforces accounts, --insecure-listen permits it)",
                self.client_addr
            );
        }
        if self.data_dir.as_os_str().is_empty() {
            refuse!("data-dir: must not be empty");
        }
        if self.log_bytes_max < LOG_BYTES_MIN {
            refuse!("log-bytes-max: {} is less than {LOG_BYTES_MIN}", self.log_bytes_max);
        }
        if !(BLOCK_CACHE_BYTES_MIN..=BLOCK_CACHE_BYTES_MAX).contains(&self.block_cache_bytes) {
            refuse!(
                "block-cache-bytes: {} is not between {BLOCK_CACHE_BYTES_MIN} and {BLOCK_CACHE_BYTES_MAX}",
                self.block_cache_bytes
            );
        }
        if self.log_age_max_s == 0 {
            refuse!("log-age-max-s: must not be zero");
        }
        self.check_shared()?;
        let heartbeat = self.heartbeat_interval_ms;
        let (min, max) = (self.election_timeout_min_ms, self.election_timeout_max_ms);
        if !(VERSION_MIN..=VERSION_MAX).contains(&self.cluster_version_max) {
            refuse!(
                "cluster-version-max: {} is not between {VERSION_MIN} and {VERSION_MAX}",
                self.cluster_version_max
            );
        }
        if heartbeat == 0 {
            refuse!("heartbeat-interval-ms: must not be zero");
        }
        if max > TIMEOUT_MS_MAX {
            refuse!("election-timeout-max-ms: {max} is more than {TIMEOUT_MS_MAX}");
        }
        if min >= max {
            refuse!("election-timeout-min-ms: {min} is not below election-timeout-max-ms, {max}");
        }
        if heartbeat.saturating_mul(HEARTBEATS_PER_ELECTION) > min {
            refuse!(
                "election-timeout-min-ms: {min} is less than {HEARTBEATS_PER_ELECTION} times heartbeat-interval-ms, {heartbeat}"
            );
        }
        Ok(())
    }

    /// Checks the settings that the cluster can hold too.
    #[doc(hidden)]
    pub fn check_shared(&self) -> Result<(), InvalidConfig> {
        if !(SESSION_TTL_MS_MIN..=SESSION_TTL_MS_MAX).contains(&self.accounts.session_ttl_ms) {
            refuse!(
                "session-ttl: {} ms is not between {SESSION_TTL_MS_MIN} and {SESSION_TTL_MS_MAX}",
                self.accounts.session_ttl_ms
            );
        }
        if self.journal_age_max_s == 0 {
            refuse!("journal-age-max-s: must not be zero");
        }
        if self.journal_changes_max == 0 {
            refuse!("journal-changes-max: must not be zero");
        }
        for (name, value) in [
            ("user-rate-limit", self.user_rate_limit),
            ("user-rate-burst", self.user_rate_burst),
        ] {
            if value > USER_RATE_MAX {
                refuse!("{name}: {value} is more than {USER_RATE_MAX}");
            }
        }
        if self.file_bytes_max == 0 {
            refuse!("file-bytes-max: must not be zero");
        }
        if self.user_rate_burst > 0 && self.user_rate_limit == 0 {
            refuse!("user-rate-burst: requires user-rate-limit");
        }
        Ok(())
    }

    /// Returns this node's id and addresses.
    pub(crate) fn own_member(&self) -> InitialMember {
        InitialMember {
            id: self.id,
            peer_addr: self.advertise_peer_addr.clone(),
            client_url: self.advertise_client_url.clone(),
        }
    }

    pub(crate) fn root_token(&self) -> Option<String> {
        self.accounts.root_token.as_ref().map(|token| token.text().to_owned())
    }

    pub(crate) fn listens_on_loopback(&self) -> bool {
        self.client_addr.ip().to_canonical().is_loopback()
    }

    /// Returns warnings for the operator about settings that are valid but unwise.
    pub fn advice(&self) -> Vec<String> {
        let mut advice = Vec::new();
        let voters = self.initial_cluster.len();
        if voters > 0 && voters.is_multiple_of(2) {
            advice.push(format!(
                "a cluster of {voters} voters tolerates no more node failures than a cluster of {}: an odd \
                 number is better",
                voters - 1
            ));
        }
        if voters > 7 {
            advice.push(format!(
                "{voters} voters make every write wait for {} nodes: 3 or 5 voters are usual",
                voters / 2 + 1
            ));
        }
        if self.accounts.enforced && !self.listens_on_loopback() && self.tls.client.is_none() {
            advice.push(format!(
                "passwords and tokens reach {} in the clear: encrypt them with --tls-cert and --tls-key, or put a proxy \
                 that speaks TLS in front of it",
                self.client_addr
            ));
        }
        if self.tls.client.is_some() && !self.tls.optional && !is_encrypted(&self.advertise_client_url) {
            advice.push(format!(
                "this node accepts only TLS clients, but advertises the client URL {}: change the URL to \
                 https://, or use --tls-optional until the switch to TLS is complete",
                self.advertise_client_url
            ));
        }
        if self.tls.optional {
            advice.push(
                "--tls-optional is on, so this node also allows connections without TLS: leave it out as soon as \
                 quorate_tls_plain_connections_total no longer grows on any node"
                    .to_owned(),
            );
        }
        advice
    }
}

/// Parses `ID=PEER=URL,ID=PEER=URL,…`, such as `1=127.0.0.1:7201=http://127.0.0.1:7101`. Nothing
/// is trimmed or guessed.
///
/// # Errors
/// Says which entry is wrong, and why.
pub fn parse_initial_cluster(text: &str) -> Result<Vec<InitialMember>, InvalidConfig> {
    let mut members = Vec::new();
    for entry in text.split(',') {
        let [id, peer_addr, client_url] = entry.split('=').collect::<Vec<_>>()[..] else {
            refuse!("initial-cluster: {entry:?} is not ID=PEER=URL, such as 1=10.0.0.1:7201=http://10.0.0.1:7101");
        };
        let plain = !id.is_empty() && !id.starts_with('0') && id.bytes().all(|byte| byte.is_ascii_digit());
        let id = match id.parse::<u64>() {
            Ok(id) if plain => id,
            _ => refuse!("initial-cluster: {id:?} is not an id (1, 2, 3 …)"),
        };
        members.push(InitialMember {
            id,
            peer_addr: peer_addr.to_owned(),
            client_url: client_url.trim_end_matches('/').to_owned(),
        });
    }
    check_initial_cluster(&members)?;
    Ok(members)
}

fn check_initial_cluster(members: &[InitialMember]) -> Result<(), InvalidConfig> {
    if members.is_empty() {
        refuse!("initial-cluster: must not be empty");
    }
    let (mut ids, mut addresses) = (BTreeSet::new(), BTreeSet::new());
    for member in members {
        let id = member.id;
        if id == 0 || id > NODE_ID_MAX {
            refuse!("initial-cluster: id {id} is not between 1 and 2^53 - 1");
        }
        let of_node = |why: String| InvalidConfig(format!("initial-cluster: node {id}: {why}"));
        check_peer_addr(&member.peer_addr).map_err(of_node)?;
        check_client_url(&member.client_url).map_err(of_node)?;
        if !ids.insert(id) {
            refuse!("initial-cluster: id {id} is listed twice");
        }
        // Clients and peers have separate listeners, so even the two addresses of one node must differ.
        let client_addr = authority(&member.client_url).unwrap_or_default();
        if !addresses.insert(member.peer_addr.as_str()) || !addresses.insert(client_addr) {
            refuse!("initial-cluster: node {id} has an address that is listed twice");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use quorate_api::RootToken;
    use quorate_storage::state::BLOCK_CACHE_BYTES;

    use super::*;

    const THREE: &str = "1=127.0.0.1:7201=http://127.0.0.1:7101,2=127.0.0.1:7202=http://127.0.0.1:7102,\
                         3=node-3.example:7203=http://[::1]:7103";

    fn config() -> Config {
        Config {
            id: 1,
            data_dir: "data".into(),
            client_addr: "127.0.0.1:7101".parse().expect("an address"),
            peer_addr: "127.0.0.1:7201".parse().expect("an address"),
            advertise_client_url: "http://127.0.0.1:7101".into(),
            advertise_peer_addr: "127.0.0.1:7201".into(),
            initial_cluster: parse_initial_cluster(THREE).expect("three nodes"),
            join: Vec::new(),
            log_bytes_max: LOG_BYTES_MAX,
            log_age_max_s: LOG_AGE_MAX_S,
            journal_age_max_s: JOURNAL_AGE_MAX_S,
            journal_changes_max: JOURNAL_CHANGES_MAX,
            disk_free_min: DISK_FREE_MIN,
            block_cache_bytes: BLOCK_CACHE_BYTES as u64,
            verify_interval_s: VERIFY_INTERVAL_S,
            user_rate_limit: 0,
            user_rate_burst: 0,
            file_bytes_max: 100 << 20,
            file_quota: 0,
            search: false,
            cluster_version_max: VERSION_MAX,
            heartbeat_interval_ms: HEARTBEAT_INTERVAL_MS,
            election_timeout_min_ms: ELECTION_TIMEOUT_MIN_MS,
            election_timeout_max_ms: ELECTION_TIMEOUT_MAX_MS,
            insecure_listen: false,
            accounts: Accounts::default(),
            tls: Tls::default(),
            audit: None,
        }
    }

    /// Applies `change` to the default configuration and runs `check`. Returns the error message, or "fine" if there is
    /// none.
    fn said(change: impl FnOnce(&mut Config)) -> String {
        let mut config = config();
        change(&mut config);
        config.check().map_or_else(|error| error.0, |()| "fine".to_owned())
    }

    #[test]
    fn an_initial_cluster_is_parsed_verbatim() {
        let members = parse_initial_cluster(THREE).expect("three nodes");
        assert_eq!(members.len(), 3);
        assert_eq!(members[2].id, 3);
        assert_eq!(members[2].peer_addr, "node-3.example:7203");
        assert_eq!(members[2].client_url, "http://[::1]:7103");
    }

    #[test]
    fn an_error_in_the_initial_cluster_is_named() {
        for (text, word) in [
            ("", "ID=PEER=URL"),
            ("1=a:1", "ID=PEER=URL"),
            ("1=a:1=http://a:2=x", "ID=PEER=URL"),
            ("1=a:1=http://a:2,", "ID=PEER=URL"),
            ("1=a:1=http://a:2, 2=b:1=http://b:2", "\" 2\" is not an id"),
            ("0=a:1=http://a:2", "not an id"),
            ("+1=a:1=http://a:2", "not an id"),
            ("99999999999999999999=a:1=http://a:2", "not an id"),
            ("9007199254740992=a:1=http://a:2", "2^53"),
            ("1=a=http://a:2", "HOST:PORT"),
            ("1=a:0=http://a:2", "HOST:PORT"),
            ("1=a:65536=http://a:2", "HOST:PORT"),
            ("1=a b:1=http://a:2", "HOST:PORT"),
            ("1=a:1=a:2", "http://HOST:PORT"),
            ("1=a:1=ftp://a:2", "https://HOST:PORT"),
            ("1=a:1=https://a:1", "node 1 has an address"),
            ("1=a:1=http://a:2/x", "http://HOST:PORT"),
            ("1=a:1=http://a:2,1=b:1=http://b:2", "id 1 is listed twice"),
            ("1=a:1=http://a:2,2=a:1=http://b:2", "node 2 has an address"),
            ("1=a:1=http://a:2,2=b:1=http://a:2", "node 2 has an address"),
            ("1=a:1=http://a:1", "node 1 has an address"),
        ] {
            let error = parse_initial_cluster(text).expect_err(text).to_string();
            assert!(error.contains(word), "{text:?}: {error}");
        }
    }

    #[test]
    fn settings_are_checked_against_each_other() {
        assert_eq!(said(|_| ()), "fine");
        for (change, word) in [
            ((|c| c.id = 4) as fn(&mut Config), "this node's id, 4"),
            (|c| c.id = 0, "id: 0"),
            (|c| c.join = vec!["nowhere".into()], "join"),
            (|c| c.log_bytes_max = 1, "log-bytes-max"),
            (|c| c.log_age_max_s = 0, "log-age-max-s"),
            (|c| c.journal_age_max_s = 0, "journal-age-max-s"),
            (|c| c.journal_changes_max = 0, "journal-changes-max"),
            (|c| c.block_cache_bytes = (8 << 20) - 1, "block-cache-bytes"),
            (|c| c.block_cache_bytes = (1 << 40) + 1, "block-cache-bytes"),
            (|c| c.user_rate_limit = 1_000_001, "user-rate-limit"),
            (|c| c.user_rate_burst = 1, "user-rate-burst"),
            (|c| c.file_bytes_max = 0, "file-bytes-max"),
            (|c| c.cluster_version_max = 0, "cluster-version-max"),
            (|c| c.cluster_version_max = VERSION_MAX + 1, "cluster-version-max"),
            (|c| c.peer_addr = c.client_addr, "the same"),
            (
                |c| c.client_addr = "0.0.0.0:7101".parse().expect("an address"),
                "--insecure-listen",
            ),
            (|c| c.advertise_client_url = "nowhere".into(), "advertise-client-url"),
            (|c| c.advertise_peer_addr = "nowhere".into(), "advertise-peer-addr"),
            (
                |c| c.advertise_client_url = "http://elsewhere:1".into(),
                "URL in initial-cluster",
            ),
            (
                |c| c.advertise_peer_addr = "elsewhere:1".into(),
                "address in initial-cluster",
            ),
            (|c| c.advertise_peer_addr = "0.0.0.0:7201".into(), "nobody can reach"),
            (
                |c| c.advertise_client_url = "http://[::]:7101".into(),
                "nobody can reach",
            ),
            (|c| c.data_dir = PathBuf::new(), "data-dir"),
            (|c| c.heartbeat_interval_ms = 0, "heartbeat-interval-ms"),
            (|c| c.heartbeat_interval_ms = 101, "3 times"),
            (|c| c.election_timeout_max_ms = 300, "not below"),
            (|c| c.election_timeout_max_ms = 60_001, "more than"),
            (|c| c.initial_cluster.clear(), "empty"),
            (|c| c.tls.optional = true, "requires --tls-cert"),
            (
                |c| {
                    c.initial_cluster[1].client_url = "https://127.0.0.1:7102".into();
                    c.cluster_version_max = 3;
                },
                "from cluster version 4 on",
            ),
        ] {
            let said = said(change);
            assert!(said.contains(word), "{word}: {said}");
        }
        let exactly_three_heartbeats = said(|c| c.heartbeat_interval_ms = 100);
        assert_eq!(exactly_three_heartbeats, "fine");
        let open = said(|c| {
            c.client_addr = "0.0.0.0:7101".parse().expect("an address");
            c.insecure_listen = true;
        });
        assert_eq!(open, "fine");
    }

    #[test]
    fn where_accounts_are_enforced_root_has_a_token_and_any_address_is_listened_on() {
        let enforce = |c: &mut Config| {
            c.accounts.enforced = true;
            c.accounts.root_token = Some(RootToken::new(&"t".repeat(32)).expect("a token"));
        };
        assert_eq!(said(enforce), "fine");
        let beyond = |c: &mut Config| {
            enforce(c);
            c.client_addr = "0.0.0.0:7101".parse().expect("an address");
        };
        assert_eq!(said(beyond), "fine");
        let mut config = config();
        enforce(&mut config);
        assert_eq!(config.advice(), Vec::<String>::new());
        beyond(&mut config);
        assert!(config.advice()[0].contains("TLS"));

        assert!(said(|c| c.accounts.enforced = true).contains("root-token-file"));
        // A root token alone does not enforce accounts.
        let open = said(|c| {
            beyond(c);
            c.accounts.enforced = false;
        });
        assert!(open.contains("--auth on"), "{open}");
        for ttl_ms in [0, SESSION_TTL_MS_MIN - 1, SESSION_TTL_MS_MAX + 1] {
            let said = said(|c| c.accounts.session_ttl_ms = ttl_ms);
            assert!(said.contains("session-ttl"), "{ttl_ms}");
        }
    }

    #[test]
    fn a_node_that_joins_needs_no_initial_cluster_and_may_have_one() {
        let join = |c: &mut Config| {
            c.id = 4;
            c.join = vec!["http://127.0.0.1:7101".into()];
        };
        assert_eq!(said(join), "fine");
        let alone = said(|c| {
            join(c);
            c.initial_cluster.clear();
        });
        assert_eq!(alone, "fine");
    }

    #[test]
    fn an_http_url_with_tls_causes_a_warning() {
        let mut config = config();
        let files = KeyFiles {
            cert: "c".into(),
            key: "k".into(),
        };
        config.tls.client = Some(files);
        assert!(config.advice()[0].contains("https://"));
        config.tls.optional = true;
        let advice = config.advice();
        assert!(advice.len() == 1 && advice[0].contains("leave it out"), "{advice:?}");
        config.tls.optional = false;
        config.advertise_client_url = "https://127.0.0.1:7101".into();
        assert_eq!(config.advice(), Vec::<String>::new());
    }

    #[test]
    fn an_even_number_of_voters_works_but_is_advised_against() {
        let mut config = config();
        assert_eq!(config.advice(), Vec::<String>::new());
        config.initial_cluster.pop();
        assert_eq!(config.check(), Ok(()));
        assert!(config.advice()[0].contains("odd number"));
    }
}
