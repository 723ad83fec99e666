//! Injects network, disk and clock faults into a cluster. If the cluster was started without something that a fault
//! needs, the method returns an error that says so.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use nix::sys::signal::Signal;

use super::loop_disk::LoopDisk;
use super::namespaces::{DropRule, Namespaces};
use super::preload::{SyncCall, has_failing_syncs};
use super::{Cluster, KILL_TIMEOUT, Node, clocks};
use crate::http::Call;

/// The reason why a fault cannot be injected.
type Reason = String;

impl Cluster {
    /// Checks that each node has its own network namespace and disk.
    pub fn is_isolated(&self) -> Result<(), Reason> {
        match self.namespaces {
            Some(_) => Ok(()),
            None => Err("the nodes have no network namespaces and no disks of their own".to_owned()),
        }
    }

    /// Checks that links between nodes can be cut.
    pub fn has_breakable_links(&self) -> Result<(), Reason> {
        match self.network {
            Some(_) => Ok(()),
            None => Err("the links between the nodes have no proxies".to_owned()),
        }
    }

    /// Checks that the nodes' wall clocks can be changed.
    pub fn has_movable_clocks(&self) -> Result<(), Reason> {
        match (self.preloads, clocks::library()) {
            (true, Some(_)) => Ok(()),
            (true, None) => Err("libfaketime is not installed (Debian package faketime)".to_owned()),
            (false, _) => Err("the nodes were started with the machine's own clock".to_owned()),
        }
    }

    /// Checks that the nodes address each other by host name, so that name resolution can be broken.
    pub fn has_named_peers(&self) -> Result<(), Reason> {
        let named = self.names.as_ref().map(drop);
        named.ok_or_else(|| "the nodes know each other by address".to_owned())
    }

    /// Sets how the name server responds to all nodes from now on.
    pub fn set_name_server(&self, server: super::NameServerState) -> Result<()> {
        self.names.as_ref().context("the nodes have no names")?.set(server)
    }

    /// Checks that the nodes' syncs can be made to fail.
    pub fn has_failing_syncs(&self) -> Result<(), Reason> {
        match (self.preloads, has_failing_syncs()) {
            (true, true) => Ok(()),
            (true, false) => Err("libfiu is not installed (Debian package fiu-utils)".to_owned()),
            (false, _) => Err("the nodes were started without libfiu".to_owned()),
        }
    }

    fn namespaces(&self) -> Result<&Namespaces> {
        self.namespaces.as_ref().context("the nodes have no network namespaces")
    }

    fn with_disk<T>(&self, id: u64, work: impl FnOnce(&LoopDisk) -> Result<T>) -> Result<T> {
        let node = self.current_or_former(id);
        let disk = node.disk.as_ref().context("the nodes have no disks of their own")?;
        work(disk).with_context(|| format!("the disk of node {id}"))
    }

    /// Blocks all traffic from node `from` to node `to`. Each call is undone by one call of [`Cluster::repair_link`].
    pub fn cut_link(&self, from: u64, to: u64) -> Result<()> {
        match &self.namespaces {
            Some(namespaces) => {
                let source = self.block.peer(self.current_or_former(from).slot).ip();
                namespaces.add_drop_rule(self.current_or_former(to).slot, &DropRule::From(source))
            }
            None => {
                self.network().add_cut(from, to);
                Ok(())
            }
        }
    }

    pub fn repair_link(&self, from: u64, to: u64) -> Result<()> {
        match &self.namespaces {
            Some(namespaces) => {
                let source = self.block.peer(self.current_or_former(from).slot).ip();
                namespaces.remove_drop_rule(self.current_or_former(to).slot, &DropRule::From(source))
            }
            None => {
                self.network().remove_cut(from, to);
                Ok(())
            }
        }
    }

    /// Blocks traffic from clients to the node. Its peers still reach it.
    pub fn cut_clients(&self, id: u64) -> Result<()> {
        let namespaces = self.namespaces()?;
        namespaces.add_drop_rule(
            self.current_or_former(id).slot,
            &DropRule::From(namespaces.client_address()),
        )
    }

    pub fn reconnect_clients(&self, id: u64) -> Result<()> {
        let namespaces = self.namespaces()?;
        namespaces.remove_drop_rule(
            self.current_or_former(id).slot,
            &DropRule::From(namespaces.client_address()),
        )
    }

    /// Drops this fraction of the packets to the node, at random.
    pub fn lose_packets(&self, id: u64, share: f64) -> Result<()> {
        self.namespaces()?
            .add_drop_rule(self.current_or_former(id).slot, &DropRule::Fraction(share))
    }

    pub fn stop_packet_loss(&self, id: u64, share: f64) -> Result<()> {
        self.namespaces()?
            .remove_drop_rule(self.current_or_former(id).slot, &DropRule::Fraction(share))
    }

    /// Removes all cuts, packet loss, delays and corruption.
    pub fn repair_network(&self) -> Result<()> {
        if let Some(network) = &self.network {
            network.heal();
            network.reset_link_quality();
        }
        self.namespaces.as_ref().map_or(Ok(()), Namespaces::clear_drop_rules)
    }

    /// Simulates a simultaneous power loss: shuts down the nodes' disks, then kills their processes. Only synced data
    /// is sure to survive. The nodes are not restarted.
    pub async fn cut_power(&self, ids: &[u64]) -> Result<()> {
        for id in ids {
            self.with_disk(*id, LoopDisk::shut_down)?;
        }
        self.kill_running(ids).await?;
        self.restore_disks(ids).await
    }

    /// Makes every further write and sync of the node fail.
    pub fn break_disk(&self, id: u64) -> Result<()> {
        self.with_disk(id, LoopDisk::shut_down)
    }

    /// Waits until the nodes have exited, then remounts their disks with the contents they had when they broke.
    pub async fn restore_disks(&self, ids: &[u64]) -> Result<()> {
        for id in ids {
            self.node(*id).process.wait_exit(KILL_TIMEOUT).await?;
            self.with_disk(*id, LoopDisk::remount)?;
        }
        Ok(())
    }

    /// Makes every write to the node's disk hang until [`Cluster::thaw_disk`].
    pub fn freeze_disk(&self, id: u64) -> Result<()> {
        self.with_disk(id, LoopDisk::freeze)
    }

    pub fn thaw_disk(&self, id: u64) -> Result<()> {
        self.with_disk(id, LoopDisk::thaw)
    }

    /// Fills the node's disk until only `left` bytes are free.
    pub fn fill_disk(&self, id: u64, left: u64) -> Result<()> {
        self.with_disk(id, |disk| disk.fill(left).map(|_| ()))
    }

    /// Undoes [`Cluster::fill_disk`].
    pub fn free_disk_space(&self, id: u64) -> Result<()> {
        self.with_disk(id, |disk| {
            disk.free_space();
            Ok(())
        })
    }

    /// Frees the disk of a node that has left the cluster. Does nothing if the node has no disk of its own.
    pub(crate) fn discard_disk(&self, id: u64) {
        if let Some(disk) = &self.current_or_former(id).disk {
            disk.discard();
        }
    }

    /// Sets the node's wall clock to `offset_s` seconds from the real time.
    pub fn set_clock(&self, id: u64, offset_s: i64) -> Result<()> {
        let node = self.current_or_former(id);
        node.preloads
            .as_ref()
            .context("the node has no movable clock")?
            .set_clock(offset_s)
    }

    /// Makes this system call fail in the node's process until the process exits.
    pub fn fail_syncs(&self, id: u64, syncs: SyncCall) -> Result<()> {
        let node = self.node(id);
        let pid = node.process.id().context("the node was never started")?;
        node.preloads
            .as_ref()
            .context("the node was started without libfiu")?
            .fail(pid, syncs)
    }

    /// Asks each node once and returns the leader with the highest term. `None` if no node claims to be leader.
    pub async fn leader_now(&self) -> Option<u64> {
        let claims = self.leader_claims(&self.ids()).await.ok()?;
        let leading = claims.into_iter().filter(|(_, leads, _)| *leads);
        leading.max().map(|(_, _, id)| id)
    }

    /// Sends the call to this node. Returns `None` if no response arrives in time.
    pub(crate) async fn try_send(&self, id: u64, call: Call, within: Duration) -> Option<crate::http::Response> {
        let asked = tokio::time::timeout(within, self.send(id, call.timeout(within))).await;
        asked.ok()?.ok()
    }

    /// Returns the cluster's current and former nodes.
    pub(crate) fn all_nodes(&self) -> Vec<(u64, Arc<Node>)> {
        self.roster().all()
    }

    /// Sends SIGKILL to those of the nodes that are running, then waits until all have exited.
    pub(crate) async fn kill_running(&self, ids: &[u64]) -> Result<()> {
        for id in ids {
            // The process may have just exited.
            let _ = self.node(*id).process.signal(Signal::SIGKILL);
        }
        for id in ids {
            self.node(*id).process.wait_exit(KILL_TIMEOUT).await?;
        }
        Ok(())
    }

    /// Copies the logs of all current and former nodes to this folder.
    pub fn copy_logs(&self, folder: &Path) -> Result<()> {
        std::fs::create_dir_all(folder)?;
        for entry in std::fs::read_dir(self.folder.path())? {
            let path = entry?.path();
            if path.extension().is_some_and(|extension| extension == "log")
                && let Some(name) = path.file_name()
            {
                std::fs::copy(&path, folder.join(name))?;
            }
        }
        Ok(())
    }
}
