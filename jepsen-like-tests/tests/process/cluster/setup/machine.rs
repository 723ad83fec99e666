//! A directory and a loopback address that stand for one machine.

use std::net::IpAddr;
use std::path::PathBuf;

use nix::sys::signal::Signal;
use quorate_torture::cli::{self, Output};
use quorate_torture::cluster::{Process, Serve, built_binary, unused_addresses};
use quorate_torture::wait::eventually;
use serde_json::Value;
use tempfile::TempDir;

use crate::WAIT_LIMIT;

pub(super) struct Machine {
    pub(super) node: Process,
    pub(super) ip: IpAddr,
    folder: TempDir,
}

pub(super) fn machines<const N: usize>() -> [Machine; N] {
    unused_addresses().unwrap().map(|addresses| {
        let folder = tempfile::tempdir().unwrap();
        let serve = Serve::from_config(&folder.path().join("node/quorate.toml"));
        let node = serve.process(folder.path().join("log")).unwrap();
        let ip = addresses.client.ip();
        Machine { node, ip, folder }
    })
}

impl Machine {
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join("node").join(name)
    }

    pub(super) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// Runs a command line, whose arguments have no spaces.
    pub(super) async fn try_run(&self, line: &str) -> Output {
        let mut command = cli::command(&built_binary().unwrap(), &line.split_whitespace().collect::<Vec<_>>());
        command
            .current_dir(self.folder.path())
            .env("QUORATE_CONFIG", self.path("quorate.toml"));
        cli::run(command, 3 * WAIT_LIMIT).await.unwrap()
    }

    pub(super) async fn run(&self, line: &str) -> String {
        let ended = self.try_run(line).await;
        assert_eq!(ended.code, Some(0), "{line}: {ended:?}");
        ended.stdout
    }

    /// Adds this machine's flags to a line of `init` or `join`.
    pub(super) fn here(&self, line: &str) -> String {
        format!("{line} --dir node --address {}", self.ip)
    }

    /// Runs `init`, starts the node, and returns what the command has printed.
    pub(super) async fn init(&self, flags: &str) -> Value {
        let line = self.here(&format!(
            "init --output json --client-port 7100 --peer-port 7200 {flags}"
        ));
        let printed = serde_json::from_str(&self.run(&line).await).unwrap();
        self.node.start().unwrap();
        self.wait_roles("1 voter").await;
        printed
    }

    pub(super) async fn join(&self, token: &str) {
        self.run(&self.here(&format!("join {token}"))).await;
        self.node.start().unwrap();
    }

    pub(super) async fn token(&self, flags: &str) -> String {
        self.run(&format!("node token create {flags}")).await
    }

    pub(super) async fn kill(&self) {
        self.node.signal(Signal::SIGKILL).unwrap();
        self.node.wait_exit(WAIT_LIMIT).await.unwrap();
    }

    pub(super) async fn cluster(&self) -> Value {
        serde_json::from_str(&self.try_run("status --output json").await.stdout).unwrap_or_default()
    }

    /// Waits until there is a leader, and the reachable members are as in "1 voter, 2 learner".
    pub(super) async fn wait_roles(&self, expected: &str) {
        let look = async || {
            let cluster = self.cluster().await;
            let running = cluster["nodes"]
                .as_array()
                .into_iter()
                .flatten()
                .filter(|node| node["state"] != "unreachable");
            let roles: Vec<_> = running
                .map(|node| format!("{} {}", node["id"], node["role"].as_str().unwrap()))
                .collect();
            anyhow::ensure!(
                roles.join(", ") == expected && cluster["leader"].is_u64(),
                "{cluster}\n{}",
                self.node.log_tail(2000)
            );
            Ok(())
        };
        eventually(expected, 2 * WAIT_LIMIT, look).await.unwrap();
    }
}
