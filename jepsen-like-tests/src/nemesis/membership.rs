//! Changes the membership while other faults are active, by adding, removing or replacing a node. Afterwards the
//! cluster has its original size.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::book::Ends;
use super::wish::Wish;
use super::{Begun, Fault, pick};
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

    fn about(&self) -> &'static str {
        "a node is added and one removed, in either order, or one replaced in one change"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        match cluster.ids().len() >= 3 {
            true => Ok(()),
            false => Err("removing a node needs at least three nodes".to_owned()),
        }
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<Begun>> {
        let Some(change) = cluster.book.try_change() else {
            return Ok(None);
        };
        // The node exits on its own once it has been removed.
        let Some((victim, claim)) = pick::claim_one(cluster, rng, Ends::AreMeant).await else {
            return Ok(None);
        };
        let old = victim.id;
        let how = *[Procedure::AddThenRemove, Procedure::RemoveThenAdd, Procedure::Replace]
            .choose(rng)
            .unwrap_or(&Procedure::Replace);
        let dead = matches!(how, Procedure::Replace) && rng.random_bool(0.5);
        if dead {
            cluster.end(&[old]).await?;
        }
        let changed = cluster.clone();
        cluster.book.mend(async move {
            let steps: &[Wish] = match how {
                Procedure::AddThenRemove => &[Wish::add(), Wish::remove(old)],
                Procedure::RemoveThenAdd => &[Wish::remove(old), Wish::add()],
                Procedure::Replace => &[Wish::replace(old)],
            };
            // Hold the lock across all steps, because between them the cluster has the wrong size.
            for wish in steps {
                wish.fulfil(&changed, &change).await?;
            }
            drop((change, claim));
            Ok(())
        });
        Ok(Some(Begun {
            what: match how {
                Procedure::AddThenRemove => format!("add a node, then remove {}", victim.what),
                Procedure::RemoveThenAdd => format!("remove {}, then add a node", victim.what),
                Procedure::Replace if dead => format!("replace {} (killed first)", victim.what),
                Procedure::Replace => format!("replace {} (still running)", victim.what),
            },
            nodes: vec![old],
            // The change continues in the background, and no other change starts until it is done.
            lasts: pick::between(rng, 1000, 3000),
            heal: async { Ok(()) }.boxed(),
        }))
    }
}
