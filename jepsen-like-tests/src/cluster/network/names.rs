//! Gives peers host names, and fakes a name server that can be slow or down. The fake is `names.c`, a library that each
//! node loads. No real name server is queried.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

/// The behaviour of the fake name server: it responds after a delay, or is down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NameServerState {
    After(Duration),
    Down,
}

#[derive(Debug)]
pub(crate) struct FakeNameServer {
    pub(crate) library: PathBuf,
    setting: PathBuf,
}

impl FakeNameServer {
    /// Compiles the library into `folder`.
    pub(crate) fn install(folder: &Path) -> Result<Self> {
        let (source, library) = (folder.join("names.c"), folder.join("names.so"));
        std::fs::write(&source, include_str!("names.c"))?;
        let mut compile = Command::new("cc");
        compile
            .args(["-shared", "-fPIC", "-o"])
            .args([&library, &source])
            .arg("-ldl");
        let output = compile.output().context("failed to start the C compiler")?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let setting = folder.join("names.delay");
        Ok(Self { library, setting })
    }

    /// Returns the `NAME=VALUE` environment variable that points a node's library at the settings file.
    pub(crate) fn env_var(&self) -> String {
        format!("QUORATE_TEST_NAME_SERVER={}", self.setting.display())
    }

    pub(crate) fn host_name_of(address: SocketAddr) -> String {
        let host = address.ip().to_string().replace('.', "-");
        format!("{host}.quorate.test:{}", address.port())
    }

    pub(crate) fn set(&self, server: NameServerState) -> Result<()> {
        let delay = match server {
            NameServerState::After(delay) => delay.as_millis().to_string(),
            NameServerState::Down => "-1".to_owned(),
        };
        // Replace the file atomically, because a node may read it at any moment.
        let new = self.setting.with_extension("new");
        std::fs::write(&new, delay)?;
        Ok(std::fs::rename(new, &self.setting)?)
    }
}
