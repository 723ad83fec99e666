//! Creates, starts, pauses and stops the nodes of a cluster.

use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use nix::sys::signal::Signal;

use super::loop_disk::LoopDisk;
use super::namespaces::Namespaces;
use super::network::names::FakeNameServer;
use super::preload::Preloads;
use super::{Cluster, KILL_TIMEOUT, Node, Process, Serve};

/// The size of each node's disk in an isolated cluster: four times the product's minimum of free space.
const DISK_BYTES: u64 = 1 << 30;

impl Cluster {
    pub fn start_all(&self) -> Result<()> {
        self.ids().into_iter().try_for_each(|id| self.restart(id))
    }

    /// Starts a stopped node on its existing data directory. Does not wait for it.
    pub fn restart(&self, id: u64) -> Result<()> {
        let node = self.node(id);
        node.process.start()?;
        let pid = node.process.id().context("it was just started")?;
        self.diallers.register(id, pid);
        Ok(())
    }

    /// Sends SIGKILL to the node and waits until its process is gone.
    pub async fn kill(&self, id: u64) -> Result<()> {
        self.kill_together(&[id]).await
    }

    /// Sends SIGKILL to all these nodes, then waits until their processes are gone.
    pub async fn kill_together(&self, ids: &[u64]) -> Result<()> {
        for id in ids {
            self.node(*id).process.signal(Signal::SIGKILL)?;
        }
        for id in ids {
            self.node(*id).process.wait_exit(KILL_TIMEOUT).await?;
        }
        Ok(())
    }

    /// Sends SIGTERM to the node and returns its exit status.
    pub async fn terminate(&self, id: u64, within: Duration) -> Result<ExitStatus> {
        self.node(id).process.signal(Signal::SIGTERM)?;
        self.node(id).process.wait_exit(within).await
    }

    /// Sends SIGSTOP to the node. The process stops running but keeps its sockets open.
    pub fn pause(&self, id: u64) -> Result<()> {
        self.node(id).process.pause()
    }

    /// Sends SIGCONT to the node.
    pub fn resume(&self, id: u64) -> Result<()> {
        self.node(id).process.signal(Signal::SIGCONT)
    }

    /// Empties the data directory of a stopped node.
    pub fn wipe(&self, id: u64) -> Result<()> {
        let node = self.node(id);
        ensure!(
            !node.process.is_running(),
            "node {id} still runs: stop it before erasing its data"
        );
        std::fs::remove_dir_all(&node.data)?;
        Ok(std::fs::create_dir(&node.data)?)
    }

    /// Creates a node, but does not start it. `slot` is the number that selects its addresses from the cluster's
    /// address block. `args` are added to the common arguments.
    pub(super) fn make_node(&self, id: u64, slot: u64, args: &[String]) -> Result<()> {
        let disk = match &self.namespaces {
            Some(_) => Some(LoopDisk::create(
                self.folder.path().join(format!("disk-{id}")),
                DISK_BYTES,
            )?),
            None => None,
        };
        let data = match (&disk, &self.disks) {
            (Some(disk), _) => disk.mount_point().join(format!("node-{id}")),
            (None, Some(disks)) => disks.folder(id)?,
            (None, None) => self.folder.path().join(format!("node-{id}")),
        };
        let addresses = self.block.node(slot);
        let mut serve = Serve::new(id, &data, addresses);
        if let Some(certificates) = &self.certificates {
            serve = serve.args(certificates.flags(id, addresses.client.ip())?);
        }
        let own_id = |arg: &String| arg.replace("{id}", &id.to_string());
        let serve = serve.args(args.iter().chain(&self.serve_args).map(own_id));
        let log = self.folder.path().join(format!("node-{id}.log"));
        let mut process = Process::new(self.binary.clone(), serve.into_args(), log);
        if let Some(disks) = &self.disks {
            process = process.wrapped_in(disks.enter());
        }
        if self.namespaces.is_some() {
            process = process.wrapped_in(Namespaces::nsenter_command(slot));
        }
        let preloads = match self.preloads {
            true => Some(Preloads::installed(self.folder.path(), id)?),
            false => None,
        };
        let name_library = self.names.as_ref().map(|names| names.library.display().to_string());
        if let Some(preloads) = &preloads {
            process = process.wrapped_in(preloads.wrapper(name_library.as_deref()));
        } else if let Some(library) = &name_library {
            process = process.wrapped_in(vec!["env".to_owned(), format!("LD_PRELOAD={library}")]);
        }
        if let Some(names) = &self.names {
            process = process.wrapped_in(vec!["env".to_owned(), names.env_var()]);
        }
        if let Some(clock) = self.clocks.get(&id) {
            process = process.wrapped_in(clock.wrapper());
        }
        if !self.environment.is_empty() {
            process = process.wrapped_in([vec!["env".to_owned()], self.environment.clone()].concat());
        }
        let node = Node {
            slot,
            address: addresses.client,
            url: self.url_at(addresses.client),
            data,
            process,
            preloads,
            disk,
        };
        let before = self.write_roster().nodes.insert(id, Arc::new(node));
        ensure!(before.is_none(), "node {id} exists already");
        Ok(())
    }

    /// Returns the address at which peers reach the node in `slot`.
    pub(super) fn peer_address(&self, slot: u64) -> String {
        let address = match &self.network {
            Some(_) => self.block.proxy(slot),
            None => self.block.peer(slot),
        };
        match self.names {
            Some(_) => FakeNameServer::host_name_of(address),
            None => address.to_string(),
        }
    }

    /// Puts a proxy in front of the node, if the cluster was configured to let tests break the links between nodes.
    pub(super) async fn link(&self, id: u64, slot: u64) -> Result<()> {
        match (&self.network, &self.namespaces) {
            (Some(network), Some(namespaces)) => {
                namespaces.create(slot, self.block.peer(slot).ip())?;
                network.add_isolated(id, slot, namespaces, &self.block)
            }
            (Some(network), None) => {
                let (entry, exit) = (self.block.proxy(slot), self.block.peer(slot));
                network.add(id, slot, entry, exit).await
            }
            (None, _) => Ok(()),
        }
    }
}
