//! Heals all faults at the end of a run, and detects processes that exited unexpectedly.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail, ensure};

use super::membership_change::MembershipChange;
use super::registry::{Claim, FaultRegistry};
use crate::cluster::{Cluster, NameServerState};
use crate::wait::Deadline;

/// How long to wait for a node to become ready after its disk works again. A node that is going to exit does so within
/// this time. A node that another fault has cut off is not waited for any longer.
const READY_WITHIN: Duration = Duration::from_secs(20);
/// The time-out for background repairs after the last fault. At worst they replace two nodes and copy all their data.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(180);
/// The time-out for all nodes to become ready after the last fault. It is generous, because nodes replay many entries
/// after a power cut.
const ALL_READY_WITHIN: Duration = Duration::from_secs(90);
/// The number of log bytes to show for a node that has exited.
const TAIL_BYTES: u64 = 4 << 10;

/// Log texts of documented exits, which are accepted whatever caused them. A leader exits if its disk hangs and no
/// other node takes over, which can also happen on a busy machine.
const DOCUMENTED_EXITS: [&str; 1] = ["the disk hangs, and nobody has taken leadership over"];

/// Undoes all faults and waits until all nodes are ready and one is the leader.
///
/// Call this after the last fault has started and each [`super::ActiveFault`] has been healed, so that only background
/// repairs remain. A failed repair does not stop the others. All such failures are reported at the end.
pub async fn heal_all(cluster: &Arc<Cluster>) -> Result<()> {
    check_for_exits(cluster);
    cluster.repair_network()?;
    if cluster.has_named_peers().is_ok() {
        cluster.set_name_server(NameServerState::After(Duration::ZERO))?;
    }
    for id in cluster.ids() {
        if cluster.is_isolated().is_ok() {
            cluster.thaw_disk(id)?;
        }
        if cluster.has_movable_clocks().is_ok() {
            cluster.set_clock(id, 0)?;
        }
        // A removed node exits on its own, possibly between these checks.
        if let Some(node) = cluster.find(id)
            && node.process().is_running()
            && let Err(error) = cluster.resume(id)
            && node.process().is_running()
        {
            return Err(error);
        }
    }
    let mut failures = Vec::new();
    let mended = tokio::time::timeout(REPAIR_TIMEOUT, repairs(&cluster.active_faults, &mut failures)).await;
    if mended.is_err() {
        failures.push(format!("nodes were not repaired within {REPAIR_TIMEOUT:?}"));
    }
    check_for_exits(cluster);
    if let Err(error) = restart_and_replace(cluster).await {
        failures.push(format!("{error:#}"));
    }
    ensure!(failures.is_empty(), "{}", failures.join("; "));
    Ok(())
}

/// Waits for all background repairs, and adds their errors to `failures`.
async fn repairs(registry: &FaultRegistry, failures: &mut Vec<String>) {
    // A repair may start another one.
    loop {
        let mut repairs = registry.take_repairs();
        if repairs.is_empty() {
            return;
        }
        while let Some(mend) = repairs.join_next().await {
            match mend {
                Ok(Ok(())) => {}
                Ok(Err(error)) => failures.push(format!("{error:#}")),
                Err(panic) => failures.push(format!("a repair task panicked: {panic}")),
            }
        }
    }
}

/// Restarts exited nodes and replaces damaged ones, then waits until all nodes are ready and one is the leader.
async fn restart_and_replace(cluster: &Arc<Cluster>) -> Result<()> {
    for id in cluster.ids() {
        if cluster.is_isolated().is_ok() {
            cluster.free_disk_space(id)?;
        }
        if !cluster.node(id).process().is_running() {
            cluster.restart(id)?;
        }
    }
    for id in cluster.active_faults.damaged() {
        let change = cluster.active_faults.lock_membership().await;
        MembershipChange::replace(id).perform(cluster, &change).await?;
        cluster.active_faults.clear_damage(id);
    }
    all_ready(cluster).await?;
    cluster.leader().await?;
    Ok(())
}

async fn all_ready(cluster: &Cluster) -> Result<()> {
    let ids = cluster.ids();
    let deadline = Deadline::new("all nodes are ready", ALL_READY_WITHIN);
    for id in &ids {
        while cluster.node(*id).process().is_running() {
            match cluster.is_ready(*id).await {
                Ok(()) => break,
                Err(why) => deadline.wait_or_fail(why).await?,
            }
        }
    }
    for id in ids {
        let process = cluster.node(id);
        if let Some(status) = process.process().ended() {
            bail!(
                "node {id} does not stay up, although nothing is broken any more: {status}; its log ends: {}",
                process.process().log_tail(TAIL_BYTES)
            );
        }
    }
    Ok(())
}

/// Returns a description of each unexpected exit (with the end of the node's log), panic, and case of serving damaged
/// data. Findings accumulate across calls. Call this periodically during a run and once at its end.
pub fn unexpected_exits(cluster: &Cluster) -> Vec<String> {
    check_for_exits(cluster);
    for (id, node) in cluster.all_nodes() {
        cluster.active_faults.scan_for_panics(id, node.process());
    }
    cluster.active_faults.unexpected()
}

fn check_for_exits(cluster: &Cluster) {
    cluster.ids().into_iter().for_each(|id| check_for_exit(cluster, id));
}

/// Records an unexpected exit if the node has exited and no fault explains that.
pub(super) fn check_for_exit(cluster: &Cluster, id: u64) {
    let Some(node) = cluster.find(id) else { return };
    let Some(status) = node.process().ended() else { return };
    cluster.active_faults.record_exit(id, || {
        let log = node.process().log_tail(TAIL_BYTES);
        // Check again, because a fault may have restarted the node since the first check.
        let gone = node.process().ended().is_some() && !DOCUMENTED_EXITS.iter().any(|said| log.contains(said));
        gone.then(|| format!("node {id} exited unexpectedly ({status}); its log ends: {log}"))
    });
}

/// Restarts the nodes that `claim` reserves whenever they exit, until they are ready or the time-out passes. Then
/// releases them. `claim` must have been made with `ExitPolicy::Expected`.
pub(super) async fn restart_until_ready(cluster: Arc<Cluster>, claim: Claim) -> Result<()> {
    for id in claim.ids() {
        // A time-out is not an error, because other faults may keep the node from becoming ready. A node that cannot
        // start is detected later, when everything is healed.
        let deadline = Deadline::new("the node is ready", READY_WITHIN);
        loop {
            if cluster.node(*id).process().ended().is_some() {
                cluster.restart(*id)?;
            }
            match cluster.is_ready(*id).await {
                Err(why) if deadline.wait_or_fail(&why).await.is_ok() => {}
                _ => break,
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {

    use super::*;

    #[tokio::test]
    async fn a_failed_repair_does_not_stop_the_others() {
        let registry = FaultRegistry::default();
        let (finished, mut seen) = tokio::sync::mpsc::unbounded_channel();
        let (failed, has_failed) = tokio::sync::oneshot::channel();
        let failing = async move {
            failed.send(()).expect("the other one waits");
            anyhow::bail!("no node can be had")
        };
        let following = registry.clone();
        let other = async move {
            has_failed.await?;
            // `repairs` picks this task up in its next round, after it has recorded the first failure.
            following.spawn_repair(async move { Ok(finished.send("done")?) });
            Ok(())
        };
        registry.spawn_repair(failing);
        registry.spawn_repair(other);
        let mut failures = Vec::new();
        repairs(&registry, &mut failures).await;
        assert_eq!(failures, ["no node can be had"]);
        assert_eq!(seen.recv().await, Some("done"));
    }
}
