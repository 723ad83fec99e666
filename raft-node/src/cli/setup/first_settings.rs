//! The settings of a new cluster that belong to the cluster, and so stay out of the node's configuration file.
//!
//! They wait in a file until the node runs, so that an interrupted `init` does not lose them.

use std::collections::BTreeMap;
use std::io::ErrorKind;

use anyhow::Context;
use quorate_cli::terminal::exit::Failure;
use quorate_client::Client;
use quorate_client::wire::SettingChanges;
use quorate_state_machine::settings::{SETTINGS, Values};
use raft_node::config::InvalidConfig;
use raft_node::settings::names;

use super::layout::Layout;
use super::local::LocalNode;
use crate::cli::serve::settings::parse_file;
use crate::cli::serve::stored::OwnSettings;

/// The file in the directory of keys.
const FILE: &str = "first-settings.json";

#[derive(Default)]
pub(super) struct FirstSettings(Values);

impl FirstSettings {
    /// Takes them out of the valid settings of a configuration file.
    pub(super) fn take_from(file: &mut toml::Table) -> Result<Self, Failure> {
        let invalid = |error: InvalidConfig| Failure::Usage(error.0);
        let settings = parse_file(&file.to_string()).map_err(Failure::Usage)?;
        let options = settings.run_options().map_err(invalid)?;
        let config = settings.into_config().map_err(invalid)?;
        if config.cluster_version_max < SETTINGS {
            return Ok(Self::default());
        }
        let OwnSettings(own) = OwnSettings::new(file, &config, &options.service);
        names::remove_stored(file, &own, &own);
        Ok(Self(own))
    }

    pub(super) fn save(&self, layout: &Layout) -> anyhow::Result<()> {
        layout.write(&layout.keys.join(FILE), serde_json::to_vec(&self.0.0)?)
    }

    /// Stores the saved settings in the cluster, except those that a restored cluster already has.
    pub(super) async fn store(node: &LocalNode, client: &Client) -> Result<(), Failure> {
        let path = node.keys.dir.join(FILE);
        let saved = match std::fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            read => (read.map_err(anyhow::Error::from)).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)),
        };
        let saved: anyhow::Result<BTreeMap<String, String>> = saved;
        let mut changes = SettingChanges::default();
        changes.set = (saved.with_context(|| format!("failed to read {}", path.display()))).map_err(Failure::Local)?;
        let present = client.cluster_settings().await?.settings;
        for setting in present.iter().filter(|setting| setting.value.is_some()) {
            let group = names::group_of(&setting.name);
            changes.set.retain(|name, _| !group.contains(&name.as_str()));
        }
        if !changes.set.is_empty() {
            client.change_cluster_settings(&changes).await?;
        }
        std::fs::remove_file(&path).map_err(Failure::local)
    }
}
