//! Makes a node apply a wrong value with a right checksum, as faulty memory would.
//!
//! The value is in a room that no workload reads, because the node may serve it until a comparison finds it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use async_trait::async_trait;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::{Moment, POLL_INTERVAL, Round, hold_scrubber};
use crate::chat::{messages, page_of};
use crate::cluster::Cluster;
use crate::data_files::{falsify_log, find_text};
use crate::http::Call;
use crate::nemesis::registry::ExitPolicy;
use crate::nemesis::{ActiveFault, Fault, pick};
use crate::wait::Deadline;

/// The time from the start of the process, which then applies the wrong value, until its quarantine.
const QUARANTINED_WITHIN: Duration = Duration::from_secs(5);
/// What an outvoted node logs.
const OUTVOTED: &str = "its state differs from that of most nodes";

pub(super) struct WrongValue;

#[async_trait]
impl Fault for WrongValue {
    fn kind(&self) -> &'static str {
        "wrong-value"
    }

    fn description(&self) -> &'static str {
        "a node applies a wrong value with a right checksum, and must heal by itself; not part of `all`"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victim, _claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        let (id, node) = (victim.id, cluster.node(victim.id));
        let room = format!("tickets-{:x}", rng.random::<u64>());
        let text = format!("0 {room} are left");
        let send = Call::post(messages(&room), &json!({ "text": text }));
        // A scrub would flush the state, and the node would then not apply the entry again.
        let scrubber = hold_scrubber(cluster, id).await?;
        // A busy cluster may refuse these writes.
        if cluster.create_room(id, &room).await.is_err() || cluster.expect(id, send, 201).await.is_err() {
            return Ok(None);
        }
        let round = Round::begin(cluster, victim);
        check_everywhere(&round, &room, &text).await?;

        cluster.kill_running(&[id]).await?;
        drop(scrubber);
        if find_text(&node.data().join("state"), &text).is_some() {
            cluster.restart(id)?;
            let missed = Moment::Missed("the state has reached the disk");
            let healed = round.wait_healed().await.map(|()| missed);
            return round.finish_unless_missed("a wrong value", healed);
        }
        falsify_log(node.data(), &text, 7)?;
        cluster.restart(id)?;

        // A backup starts a comparison. So in the other rounds the node must find the value unasked.
        let (asks_for_backup, started) = (rng.random_bool(0.5), Instant::now());
        let quarantined = tokio::select! {
            biased;
            quarantined = wait_quarantined(&round) => quarantined,
            () = wait_for_backup(cluster, id), if asks_for_backup => Err(anyhow!("it gave a backup")),
        };
        let took = started.elapsed();
        let healed = async {
            quarantined?;
            round.wait_healed().await?;
            for other in cluster.others(id) {
                ensure!(!round.log_of(other).contains(OUTVOTED), "node {other} was outvoted too");
            }
            check_everywhere(&round, &room, &text).await?;
            ensure!(took <= QUARANTINED_WITHIN, "its quarantine began too late");
            Ok(())
        };
        let healed = healed.await;
        round.finish(&format!("a wrong value, {took:.1?} without quarantine"), healed)
    }
}

async fn check_everywhere(round: &Round<'_>, room: &str, text: &str) -> Result<()> {
    let deadline = round.deadline("each node answers");
    for id in round.cluster.ids() {
        let (page, _) = loop {
            match round.cluster.expect(id, Call::get(messages(room)), 200).await {
                Ok(answer) => break page_of(&answer)?,
                Err(why) => deadline.wait_or_fail(format!("{why:#}")).await?,
            }
        };
        ensure!(page == [(1, text.to_owned())], "node {id} has {page:?}");
    }
    Ok(())
}

async fn wait_quarantined(round: &Round<'_>) -> Result<()> {
    let (id, deadline) = (
        round.victim.id,
        Deadline::new("the node is in quarantine", QUARANTINED_WITHIN),
    );
    while !round.log_of(id).contains(OUTVOTED) {
        deadline.wait_or_fail("it has noticed nothing").await?;
    }
    Ok(())
}

/// Returns only if a backup of this node passes its check.
async fn wait_for_backup(cluster: &Cluster, id: u64) {
    let get = |path: String| async move { cluster.expect(id, Call::get(path), 200).await?.json() };
    loop {
        if let Ok(backup) = get("/v1/backup".to_owned()).await {
            let path = format!("/v1/backup/{}", backup["backup"].as_str().unwrap_or_default());
            while let Ok(check) = get(path.clone()).await {
                if check["finished"] == true {
                    return;
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
