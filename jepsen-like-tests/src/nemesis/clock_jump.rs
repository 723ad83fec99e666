//! Makes wall clocks jump forward or back while the monotonic clocks run normally. A jump must not make anything
//! expire. If it is the only fault of a run, that includes a deleted room and the first backup.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Result, ensure};
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::{ActiveFault, Fault, pick};
use crate::cli;
use crate::cluster::Cluster;
use crate::http::Call;
use crate::wait::Deadline;

/// The sizes of the jumps, in seconds. They range from one second, through typical lock and session lifetimes, to
/// longer than idempotency keys are kept.
const JUMPS_S: [i64; 5] = [1, 30, 5 * 60, 3 * 3600, 26 * 3600];
/// Less than the largest jump, and so is the default time for undoing a deletion.
const KEEP: &str = "25h";
const DELETED_ROOM: &str = "deleted-before-the-jumps";
const WAIT_LIMIT: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct ClockJump {
    /// The first base of the backups, as `backup list` shows it.
    first_base: OnceLock<Value>,
}

/// Runs a command that must succeed, and returns its output.
async fn quorate(cluster: &Cluster, args: &[&str]) -> Result<String> {
    let output = cli::run(cluster.cli(args), WAIT_LIMIT).await?;
    ensure!(
        output.code == Some(0),
        "`quorate {}` failed: {output:?}",
        args.join(" ")
    );
    Ok(output.stdout)
}

fn destination(cluster: &Cluster) -> String {
    cluster.folder().join("backups").display().to_string()
}

/// Waits until `backup list --check` passes, and returns the time of the oldest base.
async fn oldest_base(cluster: &Cluster) -> Result<Value> {
    let deadline = Deadline::new("the backups are recent", WAIT_LIMIT);
    loop {
        match quorate(
            cluster,
            &["backup", "list", &destination(cluster), "--check", "--output", "json"],
        )
        .await
        {
            Ok(listed) => {
                return Ok(serde_json::from_str::<Value>(&listed)?["scheduled"][0]["bases"][0]["taken_at"].take());
            }
            Err(error) => deadline.wait_or_fail(error).await?,
        }
    }
}

#[async_trait]
impl Fault for ClockJump {
    fn kind(&self) -> &'static str {
        "clock-jump"
    }

    fn description(&self) -> &'static str {
        "the wall clocks of some nodes jump by a second to a day, forward or back, and are later reset"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.has_movable_clocks()
    }

    async fn prepare_alone(&self, cluster: &Cluster) -> Result<()> {
        cluster.create_room(1, DELETED_ROOM).await?;
        cluster
            .expect(1, Call::delete(format!("/v1/rooms/{DELETED_ROOM}")), 204)
            .await?;
        quorate(
            cluster,
            &[
                "backup",
                "schedule",
                &destination(cluster),
                "--every",
                "1h",
                "--keep",
                KEEP,
            ],
        )
        .await?;
        let first = oldest_base(cluster).await?;
        ensure!(
            first.is_string() && self.first_base.set(first).is_ok(),
            "the first base is not listed"
        );
        Ok(())
    }

    async fn check_alone(&self, cluster: &Cluster) -> Result<()> {
        quorate(cluster, &["room", "undelete", DELETED_ROOM]).await?;
        let oldest = oldest_base(cluster).await?;
        ensure!(
            Some(&oldest) == self.first_base.get(),
            "the first base is gone, and the oldest is of {oldest}"
        );
        Ok(())
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some(only) = cluster.active_faults.claim_kind(self.kind()) else {
            return Ok(None);
        };
        let leader = cluster.leader_now().await;
        let mut ids = cluster.ids();
        ids.shuffle(rng);
        // The nodes ignore a minority of wrong clocks, so some rounds move all clocks by the largest jump.
        let is_shared = rng.random_bool(0.4);
        if !is_shared {
            ids.truncate(rng.random_range(1..=ids.len()));
        }
        let sizes = if is_shared {
            &JUMPS_S[JUMPS_S.len() - 1..]
        } else {
            &JUMPS_S
        };
        let (mut jumps, mut offset_s) = (Vec::new(), 0);
        for id in &ids {
            if !is_shared || jumps.is_empty() {
                let far = sizes.choose(rng).copied().unwrap_or(1);
                offset_s = if rng.random_bool(0.5) { far } else { -far };
            }
            cluster.set_clock(*id, offset_s)?;
            jumps.push(format!("{} by {offset_s:+} s", pick::describe(&[*id], leader)));
        }
        let (cluster, nodes) = (cluster.clone(), ids.clone());
        Ok(Some(ActiveFault {
            what: jumps.join(", "),
            nodes,
            duration: pick::duration_between(rng, 1000, 6000),
            heal: async move {
                let back = ids.iter().try_for_each(|id| cluster.set_clock(*id, 0));
                drop(only);
                back
            }
            .boxed(),
        }))
    }
}
