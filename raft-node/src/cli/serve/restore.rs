//! Validates the settings of restores and of buckets.

use std::path::PathBuf;

use quorate_cli::terminal::output::Output;
use raft_node::backup::restore::choice::Choice;
use raft_node::config::InvalidConfig;
use raft_node::lifecycle::first_restore::FirstRestore;

use super::settings::Settings;
use crate::cli::backup::parse_until;

impl Settings {
    /// An empty value counts as none, so that a container's variable can stay in its file.
    pub(super) fn first_restore(&self, output: &Output) -> Result<Option<FirstRestore>, InvalidConfig> {
        let given = |text: &Option<String>| Some(text.as_deref()?.trim().to_owned()).filter(|text| !text.is_empty());
        let until = given(&self.storage.restore_until).map(|text| parse_until(&text));
        let until = until.transpose();
        let choice = Choice {
            backup: None,
            until: until.map_err(|why| InvalidConfig(format!("restore-until: {why}")))?,
            cluster: given(&self.storage.restore_cluster),
        };
        let refuse = |why: &str| Err(InvalidConfig(format!("restore-from: {why}")));
        match given(&self.storage.restore_from) {
            None if choice.until.is_none() && choice.cluster.is_none() => Ok(None),
            None => refuse("the setting is missing, and restore-until and restore-cluster need it"),
            Some(_) if self.node.initial_cluster.is_none() => refuse("this setting needs --initial-cluster"),
            Some(place) => {
                let output = Output::new(output.format());
                Ok(Some(FirstRestore { place, choice, output }))
            }
        }
    }

    pub(crate) fn bucket_credentials_file(&self) -> Option<PathBuf> {
        self.storage.bucket_credentials_file.clone()
    }
}
