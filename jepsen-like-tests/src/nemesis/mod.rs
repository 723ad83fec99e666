//! The faults that can be injected into a cluster. Each one is started, lasts for a while, and is healed.
//!
//! Each file holds one family of faults. Faults can overlap, so each one first claims its nodes in the cluster's
//! [`FaultRegistry`]. This keeps two faults from acting on the same process, and limits damaged disks to a minority.
//! [`heal_all`] cleans up after all faults.

mod clock_jump;
mod damage;
mod disk_error;
mod disk_full;
mod heal;
mod hung_disk;
mod kill;
mod links;
mod membership;
mod membership_change;
mod packets;
mod partition;
mod pause;
mod pick;
mod power;
mod registry;
mod replicas;
mod requests;
mod rollback;
pub mod self_repair;
mod slow_names;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use futures::future::BoxFuture;
use rand_chacha::ChaCha8Rng;

pub use self::heal::{heal_all, unexpected_exits};
pub use self::registry::FaultRegistry;
use crate::cluster::Cluster;

/// A fault that has been injected.
pub struct ActiveFault {
    /// A description for reports and the history, for example `node 2, which leads`.
    pub what: String,
    pub nodes: Vec<u64>,
    /// The time until the fault should be healed. Zero for an instantaneous fault.
    pub duration: Duration,
    /// A future that ends the fault, without waiting for the nodes to recover. Slower repairs continue in the
    /// background, and [`heal_all`] waits for them.
    pub heal: BoxFuture<'static, Result<()>>,
}

impl ActiveFault {
    /// Returns an instantaneous fault, which needs no healing.
    fn instantaneous(what: String, nodes: Vec<u64>) -> Self {
        Self {
            what,
            nodes,
            duration: Duration::ZERO,
            heal: async { Ok(()) }.boxed(),
        }
    }
}

#[async_trait]
pub trait Fault: Send + Sync {
    /// Returns the fault's name on the command line, in the history and in reports, for example `kill`.
    fn kind(&self) -> &'static str;

    /// Returns a one-line description of the fault.
    fn description(&self) -> &'static str;

    /// Returns an error with the reason if the fault cannot be injected on this machine or cluster.
    fn permitted(&self, _cluster: &Cluster) -> Result<(), String> {
        Ok(())
    }

    /// Creates data that the fault must not harm. A run calls it only if it has no other fault, which might.
    async fn prepare_alone(&self, _cluster: &Cluster) -> Result<()> {
        Ok(())
    }

    /// Checks the data of [`Self::prepare_alone`] at the end of the run.
    async fn check_alone(&self, _cluster: &Cluster) -> Result<()> {
        Ok(())
    }

    /// Injects the fault, using `rng` for all random choices. Returns `None` if other active faults rule it out at the
    /// moment: a majority must remain able to recover, and acknowledged data must stay on a majority of disks.
    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>>;
}

/// Returns all kinds of faults that can overlap, roughly starting with those that need the least from the machine.
pub fn all() -> Vec<Box<dyn Fault>> {
    use self::partition::Shape;
    vec![
        Box::new(kill::Kill),
        Box::new(kill::KillAll),
        Box::new(pause::Pause),
        Box::new(partition::Partition(Shape::Halves)),
        Box::new(partition::Partition(Shape::Ring)),
        Box::new(partition::Partition(Shape::Bridge)),
        Box::new(partition::Partition(Shape::OneWay)),
        Box::new(partition::Partition(Shape::Leader)),
        Box::new(links::SlowNetwork),
        Box::new(links::CorruptBytes),
        Box::new(links::ResetConnections),
        Box::new(packets::PacketLoss),
        Box::new(packets::LeaderFromClients),
        Box::new(power::Power),
        Box::new(power::PowerAll),
        Box::new(disk_error::FsyncError),
        Box::new(disk_error::DeadDisk),
        Box::new(hung_disk::HungDisk),
        Box::new(disk_full::DiskFull),
        Box::new(clock_jump::ClockJump::default()),
        Box::new(slow_names::SlowNames),
        Box::new(damage::BitFlip),
        Box::new(damage::Truncate),
        Box::new(rollback::Rollback),
        Box::new(membership::Membership),
        Box::new(replicas::Replicas),
        Box::new(requests::Snapshot),
        Box::new(requests::Transfer),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_are_words_and_no_two_are_the_same() {
        let kinds: Vec<&str> = all()
            .iter()
            .chain(&self_repair::all())
            .map(|fault| fault.kind())
            .collect();
        for (at, kind) in kinds.iter().enumerate() {
            assert!(kind.chars().all(|c| c == '-' || c.is_ascii_lowercase()), "{kind}");
            assert!(!kinds[..at].contains(kind), "{kind} is listed twice");
        }
    }
}
