//! Finds the node that `init` or `join` has set up on this machine, so that commands need no variables there.

use std::path::{Path, PathBuf};

use quorate_cli::global::{DEFAULT_TIMEOUT, Global};
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::{Client, Options};
use quorate_storage::node_dir::NodeDir;
use raft_node::config::{Config, InvalidConfig};
use raft_node::keys::dir::{CA_CERTIFICATE, KeyOptions, member_urls};
use raft_node::peers::client_urls::trust;

use super::layout::{SYSTEM_CONFIG, SYSTEM_KEYS};
use crate::cli::serve::settings::read_file;

pub(super) struct LocalNode {
    pub(super) config: Config,
    pub(super) keys: KeyOptions,
    /// Where people open the page.
    pub(super) url: String,
    pub(super) has_open_metrics: bool,
}

impl LocalNode {
    /// Returns `None` for a node without `keys_dir`.
    pub(super) fn read(file: &Path) -> Result<Option<Self>, Failure> {
        let (settings, _) = read_file(file)?;
        let invalid = |error: InvalidConfig| Failure::Usage(format!("{}: {error}", file.display()));
        let options = settings.run_options().map_err(invalid)?;
        let Some(keys) = options.keys else { return Ok(None) };
        if let Some(file) = settings.bucket_credentials_file() {
            raft_node::s3::use_credentials_file(file);
        }
        let config = settings.into_config().map_err(invalid)?;
        let public_url = options.service.public_url;
        let url = public_url.unwrap_or_else(|| config.advertise_client_url.clone());
        Ok(Some(Self {
            config,
            keys,
            url,
            has_open_metrics: options.metrics_addr.is_none(),
        }))
    }

    /// Returns a client that calls the cluster as root.
    pub(super) fn client(&self) -> Result<Client, Failure> {
        let options = Options {
            token: self.root_token(),
            deadline: DEFAULT_TIMEOUT,
            ..Options::default()
        };
        let trust = trust(&self.config.tls).map_err(Failure::Local)?;
        Ok(Client::trusting(&self.endpoints(), options, &trust)?)
    }

    /// Returns this node's URL, and then those of the others.
    fn endpoints(&self) -> Vec<String> {
        let mut urls = vec![self.config.advertise_client_url.clone()];
        urls.extend(member_urls(&self.keys.dir).unwrap_or_default());
        urls
    }

    fn root_token(&self) -> Option<String> {
        Some(self.config.accounts.root_token.as_ref()?.text().to_owned())
    }
}

/// Returns the file with the backup key of this machine's node, if there is one and this user can read its settings.
pub(crate) fn backup_key_file() -> Option<PathBuf> {
    let (settings, _) = read_file(&config_file()).ok()?;
    settings.run_options().ok()?.backup_key_file
}

/// Returns whether the settings that commands use are those of a trial.
pub(crate) fn is_trial() -> bool {
    let node = LocalNode::read(&config_file()).ok().flatten();
    node.is_some_and(|node| NodeDir::is_trial_in(&node.config.data_dir))
}

/// Returns whether the client's endpoints are known to be those of a trial.
pub(crate) async fn reaches_trial(client: &Client) -> bool {
    let Some(node) = client.cluster().await.ok().and_then(|mut it| it.nodes.pop()) else {
        return false;
    };
    let metrics = client.metrics_of(node.id).await.unwrap_or_default();
    metrics.lines().any(|line| line == "quorate_trial 1")
}

pub(super) fn config_file() -> PathBuf {
    std::env::var_os("QUORATE_CONFIG").map_or_else(|| SYSTEM_CONFIG.into(), PathBuf::from)
}

/// Points a command at this machine's node, if there is one. Call it only if no endpoints were given, so that root's
/// token goes to no other cluster.
pub(crate) fn fill_in(global: &mut Global, output: &Output) {
    let file = config_file();
    let node = match LocalNode::read(&file) {
        Ok(Some(node)) => node,
        Err(failure) if file.exists() && (Path::new(SYSTEM_KEYS).exists() || file.with_file_name("keys").exists()) => {
            let why = failure.text();
            let text = format!("failed to find this machine's node ({why}): run this as root, or give --endpoints");
            return output.warn("local_node", &text);
        }
        Err(failure) if is_misnamed(&file) => {
            let (why, used) = (failure.text(), global.endpoints.join(","));
            return output.warn(
                "local_node",
                &format!("ignoring QUORATE_CONFIG ({why}): calling {used}"),
            );
        }
        _ => return,
    };
    global.endpoints = node.endpoints();
    if !node.keys.has_foreign_certificate(&node.config) {
        global.ca_file.get_or_insert_with(|| node.keys.dir.join(CA_CERTIFICATE));
    }
    if global.token.is_none() && global.acting.is_none() {
        global.token = node.root_token();
    }
}

/// Returns whether `QUORATE_CONFIG` names this unusable file. A file without `keys_dir` need not be complete, because
/// `serve` also takes flags.
fn is_misnamed(file: &Path) -> bool {
    let is_named = std::env::var_os("QUORATE_CONFIG").is_some_and(|name| !name.is_empty());
    let has_keys = |text: &str| text.parse().is_ok_and(|all: toml::Table| all.contains_key("keys_dir"));
    is_named && read_file(file).ok().is_none_or(|(_, text)| has_keys(&text))
}
