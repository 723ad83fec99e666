//! Degrades links without cutting them: delays traffic, corrupts bytes, or resets connections.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::{ActiveFault, Fault, pick};
use crate::cluster::{Cluster, Impairment};

/// The registry key that the delay and corruption faults share, so that only one of them is active at a time.
const LINK_QUALITY: &str = "weather";

/// Adds a random delay to each chunk of each connection. Data on different connections is thus reordered, and chunks of
/// at most 64 KiB limit the bandwidth.
pub(super) struct SlowNetwork;

#[async_trait]
impl Fault for SlowNetwork {
    fn kind(&self) -> &'static str {
        "slow-network"
    }

    fn description(&self) -> &'static str {
        "all links, or those of some nodes, are delayed by up to 200 ms, and connections overtake each other"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.has_breakable_links()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let most = rng.random_range(10..=200);
        let impairment = Impairment {
            delay: Duration::from_millis(most / 4)..Duration::from_millis(most),
            ..Impairment::default()
        };
        degrade_links(cluster, rng, &impairment, &format!("up to {most} ms late")).await
    }
}

/// Flips bits in transit. TCP checksums miss some errors, and a switch may corrupt a packet and recompute its checksum.
pub(super) struct CorruptBytes;

#[async_trait]
impl Fault for CorruptBytes {
    fn kind(&self) -> &'static str {
        "corrupt-bytes"
    }

    fn description(&self) -> &'static str {
        "single bits are flipped on all links, or on those of some nodes"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.has_breakable_links()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let pieces = rng.random_range(5..=200);
        let impairment = Impairment {
            corrupt: 1.0 / f64::from(pieces),
            ..Impairment::default()
        };
        degrade_links(cluster, rng, &impairment, &format!("one chunk in {pieces}")).await
    }
}

async fn degrade_links(
    cluster: &Arc<Cluster>,
    rng: &mut ChaCha8Rng,
    impairment: &Impairment,
    how: &str,
) -> Result<Option<ActiveFault>> {
    let Some(only) = cluster.active_faults.claim_kind(LINK_QUALITY) else {
        return Ok(None);
    };
    let victims = pick::all_or_some(cluster, rng, "all nodes").await;
    for (from, to) in links_of(cluster, &victims.ids) {
        cluster.network().set_link_quality(from, to, impairment.clone());
    }
    let cluster = cluster.clone();
    Ok(Some(ActiveFault {
        what: format!("the links of {}: {how}", victims.description),
        nodes: victims.ids,
        duration: pick::duration_between(rng, 1000, 5000),
        heal: async move {
            cluster.network().reset_link_quality();
            drop(only);
            Ok(())
        }
        .boxed(),
    }))
}

/// Returns each directed link `(from, to)` that starts or ends at one of these nodes.
fn links_of(cluster: &Cluster, nodes: &[u64]) -> Vec<(u64, u64)> {
    let ids = cluster.ids();
    let all = ids.iter().flat_map(|from| ids.iter().map(|to| (*from, *to)));
    all.filter(|(from, to)| from != to && (nodes.contains(from) || nodes.contains(to)))
        .collect()
}

pub(super) struct ResetConnections;

#[async_trait]
impl Fault for ResetConnections {
    fn kind(&self) -> &'static str {
        "reset-connections"
    }

    fn description(&self) -> &'static str {
        "connections between nodes are reset at both ends, even in the middle of a transfer"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.has_breakable_links()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let victims = pick::all_or_some(cluster, rng, "all nodes").await;
        for (from, to) in links_of(cluster, &victims.ids) {
            cluster.network().reset(from, to);
        }
        Ok(Some(ActiveFault::instantaneous(
            format!("links of {}", victims.description),
            victims.ids,
        )))
    }
}
