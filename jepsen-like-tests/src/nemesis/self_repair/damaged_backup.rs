//! Damages a table of a node just before a backup, and then a table of that backup.

use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::{Moment, Round, hold_scrubber};
use crate::chat::fill;
use crate::cluster::Cluster;
use crate::data_files::{damage_filter, falsify_backup, find_text};
use crate::nemesis::registry::ExitPolicy;
use crate::nemesis::{ActiveFault, Fault, pick};

pub(super) struct DamagedBackup;

#[async_trait]
impl Fault for DamagedBackup {
    fn kind(&self) -> &'static str {
        "damaged-backup"
    }

    fn description(&self) -> &'static str {
        "a bit flips in a table just before a backup, and then in that backup; not part of `all`"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victim, _claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        let id = victim.id;
        let scrubber = hold_scrubber(cluster, id).await?;
        let (round, seed) = (Round::begin(cluster, victim), rng.random::<u64>());
        let room = format!("archive-{seed:x}");
        cluster.create_room(id, &room).await?;
        fill(cluster, id, &room, 1 << 20, seed).await?;
        cluster.complete_snapshot(id, round.time_left()).await?;
        // A compaction may be writing or deleting the table.
        if damage_filter(&cluster.node(id).data().join("state")).is_err() {
            return Ok(None);
        }
        let destination = tempfile::tempdir_in(cluster.folder())?;
        // The command asks this node first, and learns of the others from it.
        let url = cluster.node(id).url();
        let run = |verb| {
            cluster
                .bare_cli(&["backup", verb, "--endpoints", &url])
                .arg(destination.path())
                .output()
        };
        let healed = async {
            let made = run("create").await?;
            drop(scrubber);
            ensure!(made.status.success(), "no node gave a backup: {made:?}");
            let verified = run("verify").await?;
            ensure!(verified.status.success(), "the damage got into a backup: {verified:?}");

            let (manifest, _) = find_text(destination.path(), "piece_bytes").context("no manifest")?;
            falsify_backup(&manifest.with_file_name(""))?;
            let refusal = String::from_utf8(run("verify").await?.stderr)?;
            ensure!(
                refusal.contains("damaged data"),
                "`backup verify` does not name the damaged source: {refusal}"
            );
            round.wait_healed().await?;
            // The node may restart for its repair before it has logged the failed check.
            let log = round.log_of(id);
            let signs = ["a backup has failed its check", "its state is damaged"];
            let found_at = signs.into_iter().filter_map(|sign| log.find(sign)).min();
            Ok(
                match found_at.is_some_and(|at| log[..at].contains("started a backup")) {
                    true => Moment::Hit,
                    false => Moment::Missed("a scrub or a compaction came before the backup"),
                },
            )
        };
        let healed = healed.await;
        round.finish_unless_missed("a damaged table before a backup", healed)
    }
}
