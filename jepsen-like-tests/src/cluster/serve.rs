//! Builds the command line of `quorate serve`. A [`Cluster`](super::Cluster) starts its nodes with it, and so does a test
//! that needs a node outside a cluster.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::{NodeAddresses, Process, built_binary};

/// The arguments of one `quorate serve`.
#[derive(Debug, Clone)]
pub struct Serve(Vec<String>);

impl Serve {
    /// Describes a node that keeps its data in `data`, and listens on these addresses.
    pub fn new(id: u64, data: &Path, addresses: NodeAddresses) -> Self {
        Self::with("--id", id)
            .flag("--data-dir", data.display())
            .flag("--client-addr", addresses.client)
            .flag("--peer-addr", addresses.peer)
    }

    /// Describes a node that takes all its settings from a file.
    pub fn from_config(file: &Path) -> Self {
        Self::with("--config", file.display())
    }

    fn with(flag: &str, value: impl Display) -> Self {
        Self(vec!["serve".to_owned()]).flag(flag, value)
    }

    /// Sets `--initial-cluster`. [`initial_member`] formats the members.
    pub fn initial_cluster(self, members: &[String]) -> Self {
        self.flag("--initial-cluster", members.join(","))
    }

    pub fn flag(self, flag: &str, value: impl Display) -> Self {
        self.args([flag, &value.to_string()])
    }

    pub fn args(mut self, args: impl IntoIterator<Item = impl Display>) -> Self {
        self.0.extend(args.into_iter().map(|arg| arg.to_string()));
        self
    }

    pub fn into_args(self) -> Vec<String> {
        self.0
    }

    /// Returns a process of the binary under test, which has not been started.
    pub fn process(self, log: PathBuf) -> Result<Process> {
        Ok(Process::new(built_binary()?, self.0, log))
    }

    /// Starts the binary under test. Does not [wait for it](super::wait_ready).
    pub fn start(self, log: PathBuf) -> Result<Process> {
        let process = self.process(log)?;
        process.start()?;
        Ok(process)
    }
}

/// Formats one entry of `--initial-cluster`.
pub fn initial_member(id: u64, peer: impl Display, client_url: &str) -> String {
    format!("{id}={peer}={client_url}")
}
