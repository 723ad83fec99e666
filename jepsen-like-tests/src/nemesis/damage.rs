//! Damages a file of a stopped node by flipping bits or truncating it.
//!
//! The node may then recover, refuse to start, or exit when it finds the damage, but it must not serve wrong data. A
//! new node always replaces it, so that only a minority of disks is damaged at any time.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};
use rand_chacha::ChaCha8Rng;

use super::heal::restart_until_ready;
use super::membership_change::MembershipChange;
use super::registry::{Claim, ExitPolicy};
use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;
use crate::data_files::{files_below, flip_bits};
use crate::http::Call;

/// The time-out for comparing the nodes' states. If it passes, the comparison is skipped.
const COMPARE_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of bits flipped in one file.
const FLIPS_MAX: usize = 8;

pub(super) struct BitFlip;
pub(super) struct Truncate;

#[async_trait]
impl Fault for BitFlip {
    fn kind(&self) -> &'static str {
        "bit-flip"
    }

    fn description(&self) -> &'static str {
        "bits flip in a file of a stopped node: log, table, mark, snapshot or upload; later the node is replaced"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        replaceable(cluster)
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        begin(cluster, rng, flip).await
    }
}

#[async_trait]
impl Fault for Truncate {
    fn kind(&self) -> &'static str {
        "truncate"
    }

    fn description(&self) -> &'static str {
        "a file of a stopped node is truncated: log, table, mark, snapshot or upload; later the node is replaced"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        replaceable(cluster)
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        begin(cluster, rng, truncate).await
    }
}

pub(super) fn replaceable(cluster: &Cluster) -> Result<(), String> {
    match cluster.ids().len() >= 3 {
        true => Ok(()),
        false => Err("replacing a damaged node needs at least three nodes".to_owned()),
    }
}

/// Picks a node, marks its disk as damaged, and stops it. Returns `None` if no node is available or no more disks may
/// be damaged.
pub(super) async fn stop_victim(cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<(pick::Victim, Claim)>> {
    let Some((victim, claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
        return Ok(None);
    };
    if !cluster.active_faults.try_mark_damaged(victim.id, cluster.ids().len()) {
        return Ok(None);
    }
    cluster.kill_running(&[victim.id]).await?;
    Ok(Some((victim, claim)))
}

type Damage = fn(&Path, &mut ChaCha8Rng) -> Result<String>;

async fn begin(cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng, damage: Damage) -> Result<Option<ActiveFault>> {
    let Some((victim, claim)) = stop_victim(cluster, rng).await? else {
        return Ok(None);
    };
    let id = victim.id;
    let node = cluster.node(id);
    let found = files(node.data());
    let classes: BTreeSet<String> = found.iter().map(|file| class(file)).collect();
    let class_hit = classes.into_iter().choose(rng);
    let hit: Vec<&PathBuf> = found.iter().filter(|file| Some(class(file)) == class_hit).collect();
    let Some(file) = hit.choose(rng) else {
        // There is no file to damage, so the node is intact.
        cluster.active_faults.clear_damage(id);
        cluster.restart(id)?;
        cluster
            .active_faults
            .spawn_repair(restart_until_ready(cluster.clone(), claim));
        return Ok(None);
    };
    let within = file.strip_prefix(node.data())?.display().to_string();
    let done = format!("{within}: {}", damage(file, rng)?);
    cluster.restart(id)?;
    let cluster = cluster.clone();
    Ok(Some(ActiveFault {
        what: format!("{}: {done}", victim.description),
        nodes: vec![id],
        duration: pick::duration_between(rng, 2000, 6000),
        heal: async move {
            let shared = cluster.clone();
            cluster.active_faults.spawn_repair(replace(shared, claim, done));
            Ok(())
        }
        .boxed(),
    }))
}

/// Checks that the damaged node does not serve wrong state, and then replaces it.
pub(super) async fn replace(cluster: Arc<Cluster>, claim: Claim, done: String) -> Result<()> {
    let id = claim.ids()[0];
    // Record the finding before anything else can fail.
    if let Some(wrong) = shows_wrong_state(&cluster, id).await {
        let finding = format!("node {id} serves damaged data ({done}): {wrong}");
        cluster.active_faults.record_served_damage(finding);
    }
    let change = cluster.active_faults.lock_membership().await;
    if cluster.node(id).process().is_running() {
        cluster.kill_running(&[id]).await?;
    }
    MembershipChange::replace(id).perform(&cluster, &change).await?;
    cluster.active_faults.clear_damage(id);
    drop(claim);
    Ok(())
}

/// Returns the cluster's state comparison if it shows that the node differs. Returns `None` if the state matches, the
/// node refuses to report it, or no comparison is possible at the moment.
async fn shows_wrong_state(cluster: &Cluster, id: u64) -> Option<String> {
    let via = cluster.leader_now().await?;
    let answer = cluster
        .try_send(via, Call::get("/v1/cluster/verify"), COMPARE_TIMEOUT)
        .await?;
    let compared = answer.json().ok()?;
    let nodes = compared["nodes"].as_array()?;
    let own = nodes.iter().find(|node| node["id"] == id)?;
    (own["differs"] == true).then(|| compared.to_string())
}

/// Returns the files in a data directory that are worth damaging. Skips files that are never read (locks, RocksDB's
/// info log and options) and files that are deleted at each start.
fn files(data: &Path) -> Vec<PathBuf> {
    let is_read = |name: &str| {
        [".log", ".sst", ".mark", ".file", "/POINTER"]
            .iter()
            .any(|end| name.ends_with(end))
    };
    let mut found = files_below(data);
    found.retain(|path| is_read(&path.to_string_lossy()) && !path.starts_with(data.join("tmp")));
    found
}

/// Returns the file's class, for example `log/sst`. Each class is picked equally often, however many files it has.
fn class(file: &Path) -> String {
    // Treat all uploaded files as one class, although they are spread over many folders.
    if file.extension().is_some_and(|ending| ending == "file") {
        return "uploads".to_owned();
    }
    let folder = file.parent().unwrap_or(Path::new("")).display();
    format!("{folder}/{}", file.extension().unwrap_or_default().to_string_lossy())
}

/// Returns the file's length up to its last non-zero byte, because log files are preallocated with zeros.
fn used_length(file: &Path) -> Result<u64> {
    let bytes = fs::read(file)?;
    let last = bytes.iter().rposition(|byte| *byte != 0);
    Ok(last.map_or(bytes.len(), |last| last + 1) as u64)
}

fn flip(file: &Path, rng: &mut ChaCha8Rng) -> Result<String> {
    let length = used_length(file)?;
    let flips = rng.random_range(1..=FLIPS_MAX);
    for _ in 0..flips {
        flip_bits(file, rng.random_range(0..length), 1 << rng.random_range(0..8))?;
    }
    Ok(format!("{flips} bits of {length} bytes flipped"))
}

fn truncate(file: &Path, rng: &mut ChaCha8Rng) -> Result<String> {
    let open = File::options().write(true).open(file)?;
    let length = used_length(file)?;
    // In half of the cases cut off at most 4 KiB, as a torn write would.
    let left = match rng.random_bool(0.5) {
        true => length - rng.random_range(1..=length.min(4096)),
        false => rng.random_range(0..length),
    };
    open.set_len(left)?;
    open.sync_all().context("failed to sync the truncated file")?;
    Ok(format!("cut from {length} to {left} bytes"))
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    #[test]
    fn files_that_matter_are_found_and_damaged() {
        let data = tempfile::tempdir().expect("a temporary folder can be made");
        for folder in ["log", "tmp"] {
            fs::create_dir(data.path().join(folder)).expect("it is empty");
        }
        for name in ["log/000004.log", "log/LOG", "log/LOCK", "tmp/000001.sst", "log.mark"] {
            fs::write(data.path().join(name), vec![255; 10_000]).expect("the disk has space");
        }
        let found = files(data.path());
        assert_eq!(
            found,
            [data.path().join("log/000004.log"), data.path().join("log.mark")]
        );
        let mut rng = ChaCha8Rng::seed_from_u64(3);
        flip(&found[0], &mut rng).expect("it can be written");
        let flipped = fs::read(&found[0]).expect("it can be read");
        let bits: u32 = flipped.iter().map(|byte| byte.count_zeros()).sum();
        assert!((1..=8).contains(&bits) && flipped.len() == 10_000, "{bits}");
        truncate(&found[1], &mut rng).expect("it can be written");
        assert!(fs::metadata(&found[1]).expect("it is there").len() < 10_000);
    }
}
