//! Flips one bit in any file of a running node.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use async_trait::async_trait;
use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};
use rand_chacha::ChaCha8Rng;

use super::Round;
use crate::cluster::Cluster;
use crate::data_files::{files_below, flip_bits, largest_table};
use crate::nemesis::registry::ExitPolicy;
use crate::nemesis::{ActiveFault, Fault, pick};
use crate::wait::Deadline;

/// The classes of files that hold nearly all of the data. They get over half of the damage.
const TABLES: &str = "state/gen-/.sst";
const SEGMENTS: &str = "log/segments";
/// Each of these folders is one class of files.
const FOLDERS: [&str; 5] = [SEGMENTS, "files", "search", "tmp", "aside"];
/// The end of a table, which has unused bytes that no checksum covers.
const FOOTER_BYTES: u64 = 53;
/// One in this many nodes crashes before a scrub finds the damage. Only such a node needs its damaged log.
const CRASH_ONE_IN: u32 = 4;
/// How long RocksDB may take to delete a table that it no longer needs.
const DELETED_WITHIN: Duration = Duration::from_secs(5);

pub(super) struct BitRot;

#[async_trait]
impl Fault for BitRot {
    fn kind(&self) -> &'static str {
        "bit-rot"
    }

    fn description(&self) -> &'static str {
        "a bit flips in any file of a running node, which must heal by itself; not part of `all`"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victim, _claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        let (id, node) = (victim.id, cluster.node(victim.id));
        let round = Round::begin(cluster, victim);
        if largest_table(&node.data().join("state")).is_none() {
            cluster.complete_snapshot(id, round.time_left()).await?;
        }
        // The node may delete the file at any moment.
        let Some((name, offset, damaged)) = flip_any(node.data(), rng) else {
            return Ok(None);
        };
        let mut what = format!("byte {offset} of {}", name.display());
        if rng.random_ratio(1, CRASH_ONE_IN) {
            what.push_str(", then a crash");
            cluster.kill_running(&[id]).await?;
            cluster.restart(id)?;
        }
        let healed = async {
            let must_go = class(&name) == TABLES && offset + FOOTER_BYTES < damaged.len() as u64;
            round.wait_healed().await?;
            let deadline = Deadline::new("the damaged table is gone", DELETED_WITHIN);
            while must_go && fs::read(node.data().join(&name)).is_ok_and(|now| now == damaged) {
                deadline.wait_or_fail("the scrubs miss a damaged table").await?;
            }
            if class(&name) == SEGMENTS && round.repairs().is_empty() {
                // The damage must be in a part that no start reads.
                cluster.kill_running(&[id]).await?;
                round.wait_healed().await?;
                ensure!(round.repairs().is_empty(), "the scrubs miss a damaged log");
            }
            Ok(())
        };
        let healed = healed.await;
        round.finish(&what, healed)
    }
}

/// Returns the file's path within `data`, the offset of the flipped bit, and the damaged content.
fn flip_any(data: &Path, rng: &mut ChaCha8Rng) -> Option<(PathBuf, u64, Vec<u8>)> {
    let mut classes: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
    for path in files_below(data) {
        let name = path.strip_prefix(data).ok()?;
        classes.entry(class(name)).or_default().push(name.to_owned());
    }
    let names = match rng.random_range(0..4) {
        0 => classes.get(TABLES),
        1 => classes.get(SEGMENTS),
        _ => classes.values().choose(rng),
    };
    // The log fills its files with zeros before it uses them.
    let last_used = |name| fs::read(data.join(name)).ok()?.iter().rposition(|byte| *byte != 0);
    let mut shuffled = names?.sample(rng, names?.len());
    let (name, last) = shuffled.find_map(|name| Some((name, last_used(name)?)))?;
    let (path, offset) = (data.join(name), rng.random_range(0..=last as u64));
    flip_bits(&path, offset, 1 << rng.random_range(0..8)).ok()?;
    Some((name.clone(), offset, fs::read(path).unwrap_or_default()))
}

/// Files whose names differ only in their numbers are one class.
fn class(name: &Path) -> String {
    match FOLDERS.into_iter().find(|folder| name.starts_with(folder)) {
        Some(folder) => folder.to_owned(),
        None => name.to_string_lossy().replace(char::is_numeric, ""),
    }
}
