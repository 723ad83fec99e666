//! Changes the membership while other faults are active, by adding, removing or replacing a node. Afterwards the
//! cluster has its original size.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::membership_change::MembershipChange;
use super::registry::ExitPolicy;
use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;

pub(super) struct Membership;

#[derive(Debug, Clone, Copy)]
enum Procedure {
    /// Add a new node first, then remove the old one.
    AddThenRemove,
    RemoveThenAdd,
    Replace,
}

#[async_trait]
impl Fault for Membership {
    fn kind(&self) -> &'static str {
        "membership"
    }

    fn description(&self) -> &'static str {
        "a node is added and one removed, in either order, or one replaced in one change"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        match cluster.ids().len() >= 3 {
            true => Ok(()),
            false => Err("removing a node needs at least three nodes".to_owned()),
        }
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some(change) = cluster.active_faults.try_lock_membership() else {
            return Ok(None);
        };
        // The node exits on its own once it has been removed.
        let Some((victim, claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        let old = victim.id;
        let how = *[Procedure::AddThenRemove, Procedure::RemoveThenAdd, Procedure::Replace]
            .choose(rng)
            .unwrap_or(&Procedure::Replace);
        let dead = matches!(how, Procedure::Replace) && rng.random_bool(0.5);
        if dead {
            cluster.kill_running(&[old]).await?;
        }
        let changed = cluster.clone();
        cluster.active_faults.spawn_repair(async move {
            let steps: &[MembershipChange] = match how {
                Procedure::AddThenRemove => &[MembershipChange::add(), MembershipChange::remove(old)],
                Procedure::RemoveThenAdd => &[MembershipChange::remove(old), MembershipChange::add()],
                Procedure::Replace => &[MembershipChange::replace(old)],
            };
            // Hold the lock across all steps, because between them the cluster has the wrong size.
            for wish in steps {
                wish.perform(&changed, &change).await?;
            }
            drop((change, claim));
            Ok(())
        });
        Ok(Some(ActiveFault {
            what: match how {
                Procedure::AddThenRemove => format!("add a node, then remove {}", victim.description),
                Procedure::RemoveThenAdd => format!("remove {}, then add a node", victim.description),
                Procedure::Replace if dead => format!("replace {} (killed first)", victim.description),
                Procedure::Replace => format!("replace {} (still running)", victim.description),
            },
            nodes: vec![old],
            // The change continues in the background, and no other change starts until it is done.
            duration: pick::duration_between(rng, 1000, 3000),
            heal: async { Ok(()) }.boxed(),
        }))
    }
}
