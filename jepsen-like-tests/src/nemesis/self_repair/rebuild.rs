//! Lets a node fall so far behind that it needs a snapshot, and disturbs the transfer.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use async_trait::async_trait;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::Round;
use crate::chat::{fill, messages};
use crate::cluster::Cluster;
use crate::data_files::{flip_bits, largest_table};
use crate::http::Call;
use crate::nemesis::registry::ExitPolicy;
use crate::nemesis::{ActiveFault, Fault, pick};

/// Several times the limit of the log.
const WRITTEN_BYTES: u64 = 4 << 20;
/// More entries than a purge always keeps.
const WRITTEN_ENTRIES: usize = 70;
/// More than one chunk, and less than the snapshot.
const CUT_AFTER_BYTES: u64 = 2 << 20;
/// Longer than the leader waits between two purges.
const CUT_TIME: Duration = Duration::from_secs(7);
const TABLE_WITHIN: Duration = Duration::from_secs(3);
const WRITE_GAP_MAX: Duration = Duration::from_secs(1);
const WRITE_PAUSE: Duration = Duration::from_millis(20);

pub(super) enum Rebuild {
    Interrupted,
    Damaged,
}

#[async_trait]
impl Fault for Rebuild {
    fn kind(&self) -> &'static str {
        match self {
            Self::Interrupted => "cut-snapshot",
            Self::Damaged => "damaged-snapshot",
        }
    }

    fn description(&self) -> &'static str {
        match self {
            Self::Interrupted => "a snapshot's link is cut while the log outgrows its limit; not part of `all`",
            Self::Damaged => "a bit flips in a snapshot that is being received; not part of `all`",
        }
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victim, _claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        let (id, seed) = (victim.id, rng.random::<u64>());
        cluster.kill_running(&[id]).await?;
        let (leader, room) = (cluster.leader_after(id).await?, format!("missed-{seed:x}"));
        let round = Round::begin(cluster, victim);
        cluster.create_room(leader, &room).await?;
        outgrow_log(cluster, leader, &room, seed).await?;
        for other in cluster.others(id) {
            if let Err(error) = purge_missed_entries(&round, other).await {
                // Otherwise the run would report the kill as an unexpected exit.
                cluster.restart(id)?;
                return round.finish(self.kind(), Err(error));
            }
        }
        cluster.network().cut_after(id, CUT_AFTER_BYTES);
        cluster.restart(id)?;
        let healed = async {
            let deadline = round.deadline("a table arrives");
            let mut allowed_at = Instant::now();
            let (table, bytes) = loop {
                match largest_table(&cluster.node(id).data().join("tmp/snapshot.received")) {
                    Some(table @ (_, 1..)) => break table,
                    // Other traffic can use up the bytes before the snapshot begins.
                    _ if allowed_at.elapsed() > TABLE_WITHIN => {
                        cluster.network().heal();
                        cluster.network().cut_after(id, CUT_AFTER_BYTES);
                        allowed_at = Instant::now();
                    }
                    _ => deadline.wait_or_fail("none has arrived").await?,
                }
            };
            match self {
                Self::Damaged => flip_bits(&table, rng.random_range(0..=bytes / 2), 1)?,
                Self::Interrupted => {
                    outgrow_log(cluster, leader, &room, seed).await?;
                    tokio::time::sleep(CUT_TIME).await;
                    cluster.network().reset(leader, id);
                }
            }
            cluster.network().heal();
            round.wait_healed().await?;
            match self {
                Self::Damaged => {
                    let was_refused = round.log_of(id).contains("the snapshot has failed its check");
                    ensure!(
                        was_refused && round.repairs().is_empty(),
                        "it has accepted a damaged snapshot"
                    );
                }
                Self::Interrupted => {
                    let transfers = round.log_of(id).matches(r#""resumed_at":0,"#).count();
                    ensure!(transfers == 1, "its transfer began again");
                }
            }
            Ok(())
        };
        let healed = tokio::select! {
            healed = healed => healed,
            stopped = keep_writing(cluster, leader, &room) => stopped,
        };
        cluster.network().heal();
        round.finish(self.kind(), healed)
    }
}

/// Returns when the node's log no longer reaches back to the victim's. A leader postpones a purge while it sends those
/// entries, so a victim that returned earlier could catch up without a snapshot.
async fn purge_missed_entries(round: &Round<'_>, id: u64) -> Result<()> {
    round.take_snapshot(id).await?;
    let deadline = round.deadline("the log is purged");
    loop {
        let kept = round.cluster.metric(id, "quorate_log_retained_bytes").await?;
        if kept < (WRITTEN_BYTES / 2) as f64 {
            return Ok(());
        }
        deadline.wait_or_fail(format!("node {id} keeps {kept} bytes")).await?;
    }
}

/// Fails when writes stop. The workloads cannot show that, because all their clients may wait at the node that is cut off.
async fn keep_writing(cluster: &Cluster, via: u64, room: &str) -> Result<()> {
    loop {
        let began = Instant::now();
        tokio::time::sleep(WRITE_PAUSE).await;
        cluster
            .expect(via, Call::post(messages(room), &json!({ "text": "probe" })), 201)
            .await?;
        ensure!(
            began.elapsed() <= WRITE_GAP_MAX,
            "writes stopped for {:?}",
            began.elapsed()
        );
    }
}

async fn outgrow_log(cluster: &Cluster, via: u64, room: &str, seed: u64) -> Result<()> {
    fill(cluster, via, room, WRITTEN_BYTES, seed).await?;
    for _ in 0..WRITTEN_ENTRIES {
        cluster
            .expect(via, Call::post(messages(room), &json!({ "text": "more" })), 201)
            .await?;
    }
    Ok(())
}
