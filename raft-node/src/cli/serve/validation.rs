//! Turns the settings into a node's configuration: fills in defaults, parses values, and refuses invalid combinations.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use ipnet::IpNet;
use quorate_api::server::tls::KeyFiles;
use quorate_api::{Accounts, origin_of};
use quorate_names::duration;
use quorate_service::address::is_encrypted;
use quorate_service::auth::throttle::SignInRate;
use quorate_service::config::{FILE_BYTES_MAX, FILE_QUOTA_BYTES, ServiceOptions};
use quorate_service::outgoing::Proxy;
use quorate_state_machine::VERSION_MAX;
use quorate_state_machine::limits::{SESSION_TTL_MS_MAX, SESSION_TTL_MS_MIN};
use quorate_storage::Resources;
use quorate_storage::state::StateOptions;
use raft_node::audit::Target;
use raft_node::config::{self, Config, InvalidConfig, PeerFiles, ROUND_TRIP_MS_MAX, Timers, Tls};
use raft_node::keys::root_token;
use raft_node::lifecycle::serve::RunOptions;

use super::settings::Settings;
use super::settings::accounts::{AccountSettings, Auth, SignUp};
use super::settings::calls::CallSettings;
use super::settings::limits::LimitSettings;
use super::settings::storage::{Search, StorageSettings};
use super::settings::web::WebSettings;
use super::{issuers, keys};

impl Settings {
    /// Returns the settings that are not part of the configuration, with their defaults.
    pub(crate) fn run_options(&self) -> Result<RunOptions, InvalidConfig> {
        let mut options = RunOptions::default();
        let (repair, storage) = (&mut options.repair, &self.storage);
        repair.replace_if_damaged = self.node.replace_if_damaged.unwrap_or(false);
        repair.repairs_per_day = storage.repairs_per_day.map_or(repair.repairs_per_day, u64::from);
        if let Some(seconds) = storage.scrub_interval_s {
            repair.scrub_interval = duration::SECOND * seconds;
        }
        repair.snapshot_bytes_per_s = storage.snapshot_bytes_per_s.unwrap_or(0);
        if let rate @ 1..65536 = repair.snapshot_bytes_per_s {
            return Err(InvalidConfig(format!(
                "snapshot-bytes-per-s: {rate} is neither 0 nor at least 65536"
            )));
        }
        options.replace_if_empty = self.node.replace_if_empty.unwrap_or(false) || repair.replace_if_damaged;
        options.replica = self.node.replica.unwrap_or(false);
        if options.replica && (self.node.join.is_none() || options.replace_if_empty) {
            return Err(InvalidConfig(
                "replica: a read replica joins a running cluster, so it needs --join, and no --replace-if-empty or \
                 --replace-if-damaged"
                    .to_owned(),
            ));
        }
        options.connections_max = self.node.connections_max.unwrap_or(options.connections_max);
        if !(100..=10_000_000).contains(&options.connections_max) {
            return Err(InvalidConfig(format!(
                "connections-max: {} is not between 100 and 10000000",
                options.connections_max
            )));
        }
        options.metrics_addr = self.node.metrics_addr;
        options.service.guards_metrics = options.metrics_addr.is_some();
        options.files_cache_bytes = self.storage.files_cache_bytes.unwrap_or(options.files_cache_bytes);
        options.backup_key_file.clone_from(&self.storage.backup_key_file);
        options.service.outgoing_proxy = self.web.proxy()?;
        options.service.preview_allowed = parse_networks("preview-allow", self.web.preview_allow.clone())?;
        let has_accounts = self.accounts.auth == Some(Auth::On);
        SharedTopics::of(self).fill_options(has_accounts, &mut options.service, &mut options.erase_within)?;
        options.keys = self.key_options()?;
        options.service.hides_node_urls =
            self.tls.tls_cert.is_none() && options.keys.as_ref().is_some_and(|keys| keys.domain.is_some());
        Ok(options)
    }

    /// Fills in the defaults and validates the resulting configuration.
    pub(crate) fn into_config(self) -> Result<Config, InvalidConfig> {
        let (node, storage) = (self.node, &self.storage);
        let shared = SharedTopics {
            storage,
            accounts: &self.accounts,
            limits: &self.limits,
            web: &self.web,
            calls: &self.calls,
        };
        let id = required(node.id, "id")?;
        let join = node.join.iter().flat_map(|urls| urls.split(','));
        let join: Vec<String> = join.map(|url| url.trim_end_matches('/').to_owned()).collect();
        let initial_cluster = match node.initial_cluster {
            None if !join.is_empty() => Vec::new(),
            listed => config::parse_initial_cluster(&required(listed, "initial-cluster")?)?,
        };
        let client_addr = required(node.client_addr, "client-addr")?;
        let peer_addr = required(node.peer_addr, "peer-addr")?;
        let mut tls = Tls {
            client: key_files("", self.tls.tls_cert, self.tls.tls_key)?,
            peer: peer_files(self.tls.peer_tls_cert, self.tls.peer_tls_key, self.tls.peer_tls_ca)?,
            optional: self.tls.tls_optional.unwrap_or(false),
            ca_file: None,
        };
        // A node that adopts --keys-dir keeps the scheme of the nodes that it has joined.
        let issues_own = self.tls.keys_dir.is_some() && join.iter().any(|url| is_encrypted(url));
        let scheme = match (tls.client.is_some() || issues_own) && !tls.optional {
            true => "https",
            false => "http",
        };
        // If the id is not in the initial cluster, `config.check()` below reports that.
        let own = initial_cluster.iter().find(|member| member.id == id).cloned();
        let (own_url, own_peer) = match own {
            Some(member) => (member.client_url, member.peer_addr),
            None => (format!("{scheme}://{client_addr}"), peer_addr.to_string()),
        };
        let advertise_client_url = node.advertise_client_url.unwrap_or(own_url);
        if let Some(dir) = &self.tls.keys_dir {
            keys::use_directory(&mut tls, dir, &advertise_client_url)?;
        }
        if self.tls.acme_directory.is_some() && tls.client.is_none() {
            return Err(InvalidConfig(
                "acme-directory: this setting needs an https:// client URL".to_owned(),
            ));
        }
        let insecure_listen = self.accounts.insecure_listen.unwrap_or(false);
        let accounts = self.accounts.of_machine(&self.web)?;
        let audit = self.logs.audit.map(parse_audit).transpose()?;
        let given = self.timers;
        let round_trip_ms = given.round_trip_ms.unwrap_or(0);
        if round_trip_ms > ROUND_TRIP_MS_MAX {
            return Err(InvalidConfig(format!(
                "round-trip-ms: {round_trip_ms} is more than {ROUND_TRIP_MS_MAX}; place the nodes closer together"
            )));
        }
        let timers = Timers::of_round_trip(round_trip_ms);
        let mut config = Config {
            id,
            data_dir: required(node.data_dir, "data-dir")?,
            client_addr,
            peer_addr,
            advertise_client_url: advertise_client_url.trim_end_matches('/').to_owned(),
            advertise_peer_addr: node.advertise_peer_addr.unwrap_or(own_peer),
            initial_cluster,
            join,
            log_bytes_max: storage.log_bytes_max.unwrap_or(config::LOG_BYTES_MAX),
            log_age_max_s: storage.log_age_max_s.unwrap_or(config::LOG_AGE_MAX_S),
            journal_age_max_s: config::JOURNAL_AGE_MAX_S,
            journal_changes_max: config::JOURNAL_CHANGES_MAX,
            disk_free_min: storage.disk_free_min.unwrap_or(config::DISK_FREE_MIN),
            block_cache_bytes: storage
                .block_cache_bytes
                .unwrap_or_else(|| StateOptions::for_resources(Resources::detect()).block_cache_bytes as u64),
            verify_interval_s: storage.verify_interval_s.unwrap_or(config::VERIFY_INTERVAL_S),
            user_rate_limit: 0,
            user_rate_burst: 0,
            file_bytes_max: FILE_BYTES_MAX,
            file_quota: FILE_QUOTA_BYTES,
            search: storage.search != Some(Search::Off),
            heartbeat_interval_ms: given.heartbeat_interval_ms.unwrap_or(timers.heartbeat_interval_ms),
            election_timeout_min_ms: given.election_timeout_min_ms.unwrap_or(timers.election_timeout_min_ms),
            election_timeout_max_ms: given.election_timeout_max_ms.unwrap_or(timers.election_timeout_max_ms),
            cluster_version_max: node.cluster_version_max.unwrap_or(VERSION_MAX),
            insecure_listen,
            accounts,
            tls,
            audit,
        };
        shared.fill_config(&mut config)?;
        config.check()?;
        Ok(config)
    }
}

impl WebSettings {
    fn proxy(&self) -> Result<Option<Proxy>, InvalidConfig> {
        let resolves_names = self.outgoing_proxy_resolves.unwrap_or(false);
        let exceptions = self.outgoing_no_proxy.clone().unwrap_or_default();
        let Some(url) = &self.outgoing_proxy else {
            return match resolves_names || !exceptions.is_empty() {
                true => Err(InvalidConfig(
                    "outgoing-proxy is missing: outgoing-proxy-resolves and outgoing-no-proxy need it".to_owned(),
                )),
                false => Ok(None),
            };
        };
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
        let is_host = |host: &str| !host.is_empty() && (host.bytes().all(is_plain) || parse_network("", host).is_ok());
        if let Some(host) = exceptions.iter().find(|host| !is_host(host)) {
            return Err(InvalidConfig(format!(
                "outgoing-no-proxy: {host:?} is not a domain, an address or a network, such as corp.example.org or \
                 10.0.0.0/8"
            )));
        }
        let mut proxy = Proxy::parse(url).map_err(|why| InvalidConfig(format!("outgoing-proxy: {why}")))?;
        (proxy.exceptions, proxy.resolves_names) = (exceptions, resolves_names);
        Ok(Some(proxy))
    }
}

/// The topics with settings that the cluster can hold. A node's own values and the stored ones both pass through here.
/// A setting that is not given keeps its value, unless another of its group is given.
pub(super) struct SharedTopics<'a> {
    storage: &'a StorageSettings,
    accounts: &'a AccountSettings,
    limits: &'a LimitSettings,
    web: &'a WebSettings,
    calls: &'a CallSettings,
}

impl<'a> SharedTopics<'a> {
    pub(super) fn of(all: &'a Settings) -> Self {
        Self {
            storage: &all.storage,
            accounts: &all.accounts,
            limits: &all.limits,
            web: &all.web,
            calls: &all.calls,
        }
    }

    /// Fills in the settings that [`Config`] has no field for.
    pub(super) fn fill_options(
        &self,
        has_accounts: bool,
        options: &mut ServiceOptions,
        erase_within: &mut Duration,
    ) -> Result<(), InvalidConfig> {
        if let Some(text) = &self.storage.erase_within {
            *erase_within = duration::parse_with_unit(text, duration::SECOND * 10..=duration::DAY * 365)
                .map_err(|why| InvalidConfig(format!("erase-within: {text:?} is invalid: {why}")))?;
        }
        if !self.calls.is_empty() {
            options.turn = self.calls.servers()?;
        }
        if let Some(per_s) = self.accounts.sign_in_rate {
            let max = SignInRate::MAX;
            let invalid = || InvalidConfig(format!("sign-in-rate: {per_s} is not between 1 and {max}"));
            options.sign_in_rate = SignInRate::new(per_s).ok_or_else(invalid)?;
        }
        if let Some(text) = &self.accounts.public_url {
            if !has_accounts {
                return Err(InvalidConfig(
                    "public-url: this setting needs `--auth on`; without it nobody has to sign in".to_owned(),
                ));
            }
            options.public_url = Some(parse_origin("public-url", text)?);
        }
        if let Some(text) = &self.accounts.support_page {
            let page = reqwest::Url::parse(text).ok();
            let page = page.filter(|url| matches!(url.scheme(), "http" | "https"));
            let invalid = || InvalidConfig("support-page: expected a URL such as https://example.org/help".to_owned());
            options.support_page = Some(page.ok_or_else(invalid)?.into());
        }
        options.mail_hides_text = self.web.mail_hide_text.unwrap_or(options.mail_hides_text);
        options.mcp = self.web.mcp.unwrap_or(options.mcp);
        let public_url = options.public_url.as_deref();
        if options.mcp && !public_url.is_some_and(quorate_service::auth::apps::is_secure) {
            return Err(InvalidConfig(
                "mcp: this setting needs --public-url, with https or on localhost".to_owned(),
            ));
        }
        if let Some(server) = self.calls.livekit_server()? {
            if options.public_url.is_none() {
                return Err(InvalidConfig("livekit: this setting needs --public-url".to_owned()));
            }
            options.livekit = Some(server);
        }
        let tables = self.accounts.issuer.as_deref().unwrap_or_default();
        for (issuer, more) in issuers::parse(tables)? {
            options.issuers.insert(issuer.issuer, more);
        }
        Ok(())
    }

    pub(super) fn fill_config(&self, config: &mut Config) -> Result<(), InvalidConfig> {
        let (storage, limits) = (self.storage, self.limits);
        config.journal_age_max_s = storage.journal_age_max_s.unwrap_or(config.journal_age_max_s);
        config.journal_changes_max = storage.journal_changes_max.unwrap_or(config.journal_changes_max);
        config.file_bytes_max = limits.file_bytes_max.unwrap_or(config.file_bytes_max);
        config.file_quota = limits.file_quota.unwrap_or(config.file_quota);
        if limits.user_rate_limit.or(limits.user_rate_burst).is_some() {
            config.user_rate_limit = limits.user_rate_limit.unwrap_or(0);
            config.user_rate_burst = limits.user_rate_burst.unwrap_or(0);
        }
        self.fill_accounts(&mut config.accounts)
    }

    fn fill_accounts(&self, accounts: &mut Accounts) -> Result<(), InvalidConfig> {
        if let Some(text) = &self.accounts.session_ttl {
            accounts.session_ttl_ms = parse_ttl("session-ttl", text)?;
        }
        if let Some(sign_up) = self.accounts.sign_up {
            accounts.sign_up_open = sign_up == SignUp::Open;
        }
        let issuers = issuers::parse(self.accounts.issuer.as_deref().unwrap_or_default())?;
        accounts.issuers.extend(issuers.into_iter().map(|(issuer, _)| issuer));
        if let Some(texts) = &self.web.cors_origin {
            let origins = texts.iter().map(|text| parse_origin("cors-origin", text));
            accounts.cors_origins = origins.collect::<Result<_, _>>()?;
        }
        if let Some(text) = &self.web.push_contact {
            accounts.push_contact = Some(parse_contact(text.clone())?);
        }
        let why = if accounts.enforced {
            return Ok(());
        } else if accounts.sign_up_open {
            "sign-up: the value `open` needs `--auth on`; without it everybody is the administrator"
        } else if !accounts.cors_origins.is_empty() {
            "cors-origin: this setting needs `--auth on`; without it, web pages from those origins could act as root"
        } else if !accounts.issuers.is_empty() {
            "issuer: this setting needs `--auth on`; without it nobody has to sign in"
        } else {
            return Ok(());
        };
        Err(InvalidConfig(why.to_owned()))
    }
}

impl AccountSettings {
    /// Returns the settings that belong to one machine, and the defaults of the others.
    fn of_machine(&self, web: &WebSettings) -> Result<Accounts, InvalidConfig> {
        let variable = std::env::var(root_token::VARIABLE).ok();
        Ok(Accounts {
            enforced: self.auth == Some(Auth::On),
            root_token: root_token::find(self.root_token_file.as_deref(), variable)?,
            trusted_proxies: parse_networks("trusted-proxy", web.trusted_proxy.clone())?,
            outgoing_allowed: parse_networks("outgoing-allow", web.outgoing_allow.clone())?,
            ..Accounts::default()
        })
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

fn parse_origin(setting: &str, text: &str) -> Result<String, InvalidConfig> {
    origin_of(text).map_err(|_| {
        InvalidConfig(format!(
            "{setting}: {text:?} is not an origin: give only http:// or https://, a host and optionally a port, such \
             as https://app.example.org"
        ))
    })
}

fn parse_audit(path: PathBuf) -> Result<Target, InvalidConfig> {
    match path.as_os_str().as_encoded_bytes() {
        b"" => Err(InvalidConfig(
            "audit: the value is empty; give a file, or `-` for standard output".to_owned(),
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
    let texts = texts.unwrap_or_default();
    texts.iter().map(|text| parse_network(setting, text)).collect()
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

/// Parses the lifetime of a session, and returns milliseconds.
pub(super) fn parse_ttl(setting: &str, text: &str) -> Result<u64, InvalidConfig> {
    let bounds = Duration::from_millis(SESSION_TTL_MS_MIN)..=Duration::from_millis(SESSION_TTL_MS_MAX);
    let ttl = duration::parse_with_unit(text, bounds)
        .map_err(|why| InvalidConfig(format!("{setting}: {text:?} is invalid: {why}")))?;
    Ok(ttl.as_millis() as u64)
}

fn required<T>(value: Option<T>, name: &str) -> Result<T, InvalidConfig> {
    value.ok_or_else(|| {
        let upper = name.to_uppercase().replace('-', "_");
        InvalidConfig(format!(
            "{name} is missing: give --{name}, QUORATE_{upper}, or {} in the configuration file",
            upper.to_lowercase()
        ))
    })
}
