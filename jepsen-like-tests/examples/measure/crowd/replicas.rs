//! What two read replicas cost the voters for a send, when they are healthy and when they are not.

use std::time::Duration;

use anyhow::Result;
use quorate_torture::cluster::{Cluster, Impairment};
use tokio::time::Instant;

use super::{ROOM_SIZE, SENDS_PER_SECOND, cpu_of, populate, send};

const ROUNDS: usize = 5;
const SENDS: usize = 8 * SENDS_PER_SECOND;
const VOTERS: [u64; 3] = [1, 2, 3];

pub(crate) async fn run() -> Result<()> {
    let cluster = Cluster::options().breakable_links().start().await?;
    populate(&cluster, ROOM_SIZE).await?;
    let mut costs = [const { Vec::new() }; 3];
    for _ in 0..ROUNDS {
        costs[0].push(cost(&cluster).await?);
    }
    for id in [4, 5] {
        cluster.add_replica(id).await?;
    }
    for _ in 0..ROUNDS {
        costs[1].push(cost(&cluster).await?);
        cluster.pause(4)?;
        for (from, to) in VOTERS.into_iter().flat_map(|voter| [(voter, 5), (5, voter)]) {
            let delay = Duration::from_millis(100)..Duration::from_millis(150);
            cluster
                .network()
                .set_link_quality(from, to, Impairment { delay, corrupt: 0.0 });
        }
        costs[2].push(cost(&cluster).await?);
        cluster.resume(4)?;
        cluster.network().reset_link_quality();
        cluster.wait_all_ready().await?;
    }
    println!("| replicas | µs of the three voters for a send, median of {ROUNDS} |\n|---|---|");
    for (name, mut costs) in ["none", "two healthy", "one paused, one 250 ms away"]
        .into_iter()
        .zip(costs)
    {
        costs.sort_by(f64::total_cmp);
        println!("| {name} | {:.0} |", costs[ROUNDS / 2]);
    }
    Ok(())
}

async fn cost(cluster: &Cluster) -> Result<f64> {
    let leader = cluster.leader_among(&VOTERS).await?;
    let cpu = || VOTERS.into_iter().map(|id| cpu_of(cluster, id)).sum::<Result<f64>>();
    let before = cpu()?;
    send(cluster, leader, 1, SENDS, Instant::now()).await?;
    Ok((cpu()? - before) * 1e6 / SENDS as f64)
}
