//! Drops packets on their way to a node: either a fraction of all packets, or all packets from clients.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;

pub(super) struct PacketLoss;

#[async_trait]
impl Fault for PacketLoss {
    fn kind(&self) -> &'static str {
        "packet-loss"
    }

    fn description(&self) -> &'static str {
        "5 to 40 % of the packets to some or all nodes are dropped"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.is_isolated()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let victims = pick::all_or_some(cluster, rng, "all nodes").await;
        let percent = rng.random_range(5..=40);
        let share = f64::from(percent) / 100.0;
        for id in &victims.ids {
            cluster.lose_packets(*id, share)?;
        }
        let (cluster, ids) = (cluster.clone(), victims.ids.clone());
        Ok(Some(ActiveFault {
            what: format!("{percent} % of the packets to {}", victims.description),
            nodes: victims.ids,
            duration: pick::duration_between(rng, 1000, 5000),
            heal: async move { ids.iter().try_for_each(|id| cluster.stop_packet_loss(*id, share)) }.boxed(),
        }))
    }
}

pub(super) struct LeaderFromClients;

#[async_trait]
impl Fault for LeaderFromClients {
    fn kind(&self) -> &'static str {
        "leader-from-clients"
    }

    fn description(&self) -> &'static str {
        "the leader is cut off from clients, not from its peers"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.is_isolated()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some(leader) = cluster.leader_now().await else {
            return Ok(None);
        };
        cluster.cut_clients(leader)?;
        let cluster = cluster.clone();
        Ok(Some(ActiveFault {
            what: format!("node {leader}, which leads"),
            nodes: vec![leader],
            duration: pick::duration_between(rng, 1000, 4000),
            heal: async move { cluster.reconnect_clients(leader) }.boxed(),
        }))
    }
}
