//! Lets a node fall so far behind that it needs a snapshot, and disturbs the transfer.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use async_trait::async_trait;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::{Moment, Round};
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
/// Where a transfer is cut if the program has no hold points: after more than one chunk, and less than the snapshot.
const CUT_AFTER_BYTES: u64 = 2 << 20;
/// Longer than the leader waits between two purges.
const CUT_TIME: Duration = Duration::from_secs(7);
const TABLE_WITHIN: Duration = Duration::from_secs(3);
const READ_TIMEOUT: Duration = Duration::from_millis(200);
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
        // A victim that returned before the purges could catch up without a snapshot.
        for other in cluster.others(id) {
            if let Err(error) = cluster.purge_log(other, WRITTEN_BYTES / 2, round.time_left()).await {
                // Otherwise the run would report the kill as an unexpected exit.
                cluster.restart(id)?;
                return round.finish(self.kind(), Err(error));
            }
        }
        let healed = async {
            let Some((table, bytes)) = begin_transfer_and_cut(&round, &room).await? else {
                cluster.network().heal();
                round.wait_healed().await?;
                return Ok(Moment::Missed("the transfer ended before the cut"));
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
            // A node that is few entries behind is ready before it has installed the snapshot.
            let deadline = round.deadline("the snapshot is installed");
            while !has_room(cluster, id, &room).await {
                // A node that refuses a snapshot goes on. One that installs a damaged snapshot may end at once.
                match (self, cluster.node(id).process().is_running()) {
                    (_, true) => deadline.wait_or_fail("the node lacks what it has missed").await?,
                    (Self::Damaged, false) => bail!("it has accepted a damaged snapshot, and has ended"),
                    (Self::Interrupted, false) => bail!("it has ended during the transfer"),
                }
            }
            round.wait_healed().await?;
            let log = round.log_of(id);
            let transfers = log.matches(r#""resumed_at":0,"#).count();
            match self {
                Self::Damaged => {
                    let was_refused = log.contains("the snapshot has failed its check");
                    let was_repaired = !round.repairs().is_empty();
                    if !was_refused && !was_repaired && transfers > 1 {
                        return Ok(Moment::Missed("another snapshot replaced the damaged one"));
                    }
                    ensure!(was_refused && !was_repaired, "it has accepted a damaged snapshot");
                }
                Self::Interrupted => ensure!(transfers == 1, "its transfer began again"),
            }
            Ok(Moment::Hit)
        };
        let healed = tokio::select! {
            healed = healed => healed,
            Err(stopped) = keep_writing(cluster, leader, &room) => Err(stopped),
        };
        cluster.network().heal();
        round.finish_unless_missed(self.kind(), healed)
    }
}

/// Starts the victim, and cuts the traffic to it while it receives a snapshot. Returns a table that has begun to arrive,
/// and its size. Returns `None` if the transfer was over too soon, which `missed_room` shows.
async fn begin_transfer_and_cut(round: &Round<'_>, missed_room: &str) -> Result<Option<(PathBuf, u64)>> {
    let (cluster, id) = (round.cluster, round.victim.id);
    let received = cluster.node(id).data().join("tmp/snapshot.received");
    // A table is empty between its creation and its first chunk.
    let arrived = || largest_table(&received).filter(|(_, bytes)| *bytes > 0);
    let mut hold = cluster.arm(id, "chunk-stored").await?;
    if hold.is_none() {
        cluster.network().cut_after(id, CUT_AFTER_BYTES);
    }
    cluster.restart(id)?;
    let (deadline, mut allowed_at) = (round.deadline("a table arrives"), Instant::now());
    while arrived().is_none() {
        if let Some(hold) = &mut hold {
            hold.advance().await?;
            continue;
        }
        if has_room(cluster, id, missed_room).await {
            return Ok(None);
        }
        // Other traffic can use up the bytes before the snapshot begins.
        if allowed_at.elapsed() > TABLE_WITHIN {
            cluster.network().heal();
            cluster.network().cut_after(id, CUT_AFTER_BYTES);
            allowed_at = Instant::now();
        }
        deadline.wait_or_fail("none has arrived").await?;
    }
    for other in cluster.others(id) {
        cluster.network().cut_one_way(other, id);
    }
    Ok(arrived())
}

async fn has_room(cluster: &Cluster, id: u64, room: &str) -> bool {
    let read = Call::get(format!("/v1/rooms/{room}?level=local")).timeout(READ_TIMEOUT);
    cluster.expect(id, read, 200).await.is_ok()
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
