//! The settings that were added after [`Config`](crate::config::Config) was released.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use quorate_service::config::{CONNECTIONS_MAX, ServiceOptions};

use crate::config::Config;
use crate::keys::dir::KeyOptions;
use crate::repair::RepairOptions;
use crate::settings::{InForce, SharedParser};

/// The settings of a node that are not part of [`Config`](crate::config::Config).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RunOptions {
    /// Whether a node whose directory is empty replaces the member at its own address (see
    /// [`crate::lifecycle::self_replacement`]).
    pub replace_if_empty: bool,
    /// Whether a node that joins a cluster asks to be a read replica.
    pub replica: bool,
    /// The time after which deleted data is gone from the disks.
    pub erase_within: Duration,
    /// The maximum number of client connections. The limit of open files may lower it.
    pub connections_max: usize,
    /// The disk space for copies of files that are in a bucket.
    pub files_cache_bytes: u64,
    pub service: ServiceOptions,
    /// What reads the cluster's settings. Without it, the node ignores them.
    #[doc(hidden)]
    pub parser: Option<SharedParser>,
    #[doc(hidden)]
    pub repair: RepairOptions,
    /// The file with the key of the scheduled backups.
    #[doc(hidden)]
    pub backup_key_file: Option<PathBuf>,
    /// Set if the node keeps its own certificates.
    #[doc(hidden)]
    pub keys: Option<KeyOptions>,
    /// Where the node serves `/metrics` without TLS or a token.
    #[doc(hidden)]
    pub metrics_addr: Option<SocketAddr>,
}

impl RunOptions {
    /// Returns what is in force as long as the cluster has no settings.
    pub(crate) fn at_start(&self, config: &Config) -> InForce {
        InForce {
            config: config.clone(),
            service: self.service.clone(),
            erase_within: self.erase_within,
            unusable: Vec::new(),
        }
    }
}

impl Default for RunOptions {
    fn default() -> Self {
        Self {
            replace_if_empty: false,
            replica: false,
            erase_within: Duration::from_hours(48),
            connections_max: CONNECTIONS_MAX,
            files_cache_bytes: 1 << 30,
            service: ServiceOptions::default(),
            parser: None,
            repair: RepairOptions::default(),
            backup_key_file: None,
            keys: None,
            metrics_addr: None,
        }
    }
}
