//! Waits for a node's snapshot, and for the purge of its log.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::wait::Deadline;

impl Cluster {
    /// Makes the node take a snapshot, which writes its state to tables. Returns the last index that it covers.
    pub async fn complete_snapshot(&self, id: u64, within: Duration) -> Result<u64> {
        let (node, deadline) = (self.node(id), Deadline::new("a snapshot is taken", within));
        let logged_bytes = node.process().log_bytes();
        self.take_snapshot(id).await?;
        loop {
            let log = node.process().log_since(logged_bytes);
            let mut lines = log.lines().filter(|line| line.contains("took a snapshot"));
            match lines.find_map(|line| serde_json::from_str::<Value>(line).ok()?["covered"].as_u64()) {
                Some(covered) => return Ok(covered),
                None => deadline.wait_or_fail(format!("node {id} has logged none")).await?,
            }
        }
    }

    /// Makes the node take a snapshot, and waits until its log has at most `kept_bytes_max`. The purge can come much
    /// later than the snapshot, because a leader postpones it while it sends those entries.
    pub async fn purge_log(&self, id: u64, kept_bytes_max: u64, within: Duration) -> Result<()> {
        let begun = Instant::now();
        let covered = self.complete_snapshot(id, within).await?;
        let deadline = Deadline::new("the log is purged", within.saturating_sub(begun.elapsed()));
        loop {
            // The metrics are updated at intervals, so the size could be from before the log grew.
            let applied = self.metric(id, "quorate_raft_applied_index").await?;
            let kept = self.metric(id, "quorate_log_retained_bytes").await?;
            if applied >= covered as f64 && kept <= kept_bytes_max as f64 {
                return Ok(());
            }
            let reason = format!("node {id} keeps {kept} bytes at entry {applied} of {covered}");
            deadline.wait_or_fail(reason).await?;
        }
    }
}
