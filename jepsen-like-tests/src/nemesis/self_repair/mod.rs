//! Faults that a node must repair without an operator. Torture only starts a node that has ended, as systemd would.
//!
//! Each of these faults returns only when the node has healed, so they never overlap. They do not mix with other
//! faults, because a node that replaces itself gets an id that those do not know.
//!
//! A fault that needs a passing moment holds the node there. The shipped program has no hold points, so the fault may
//! miss its moment. The node must still heal, but the fault does not count as injected.

mod bit_rot;
mod damaged_backup;
mod panic;
mod rebuild;
mod wrong_value;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::pick::Victim;
use super::{ActiveFault, Fault};
use crate::cluster::{Cluster, Hold, Options, is_change_in_progress};
use crate::wait::Deadline;

/// The time from a fault until the node has healed. It is below the injector's time-out.
const HEALED_WITHIN: Duration = Duration::from_secs(50);
/// A node may end when it reads a damaged log, and again when it needs a new id.
const EXITS_MAX: u32 = 2;
/// Asking for the metrics more often would disturb the node.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub fn all() -> Vec<Box<dyn Fault>> {
    vec![
        Box::new(bit_rot::BitRot),
        Box::new(wrong_value::WrongValue),
        Box::new(panic::Panic),
        Box::new(rebuild::Rebuild::Interrupted),
        Box::new(rebuild::Rebuild::Damaged),
        Box::new(damaged_backup::DamagedBackup),
    ]
}

/// Adds the settings that these faults need.
pub fn configure(options: Options, faults: &[String]) -> Options {
    let has = |fault: &dyn Fault| faults.iter().any(|kind| kind == fault.kind());
    // Without hold points, frequent scrubs would find the damage before the check of the backup does.
    let scrubs = match has(&damaged_backup::DamagedBackup) {
        true => "--scrub-interval-s=8",
        false => "--scrub-interval-s=1",
    };
    let options = options.serve_args(&[scrubs, "--repairs-per-day=10000", "--replace-if-damaged"]);
    // The log is short, so that a scrub is quick. It is shorter still if a node is to miss a part of it.
    match has(&rebuild::Rebuild::Interrupted) || has(&rebuild::Rebuild::Damaged) {
        true => options.breakable_links().serve_args(&["--log-bytes-max=1048576"]),
        false => options.serve_args(&["--log-bytes-max=16777216"]),
    }
}

/// Whether a fault has hit the moment that it is meant for.
enum Moment {
    Hit,
    /// It has missed the moment for this reason.
    Missed(&'static str),
}

/// One fault, from its injection until the node has healed.
struct Round<'a> {
    cluster: &'a Cluster,
    victim: Victim,
    begun: Instant,
    /// The length of each node's output before the fault.
    logged_bytes: BTreeMap<u64, u64>,
}

impl<'a> Round<'a> {
    fn begin(cluster: &'a Cluster, victim: Victim) -> Self {
        let logged = |id| (id, cluster.node(id).process().log_bytes());
        Self {
            cluster,
            victim,
            begun: Instant::now(),
            logged_bytes: cluster.ids().into_iter().map(logged).collect(),
        }
    }

    /// Returns what the node has logged in this round.
    fn log_of(&self, id: u64) -> String {
        self.cluster.node(id).process().log_since(self.logged_bytes[&id])
    }

    fn time_left(&self) -> Duration {
        HEALED_WITHIN.saturating_sub(self.begun.elapsed())
    }

    fn deadline(&self, what: &'static str) -> Deadline<'static> {
        Deadline::new(what, self.time_left())
    }

    /// Returns the kinds of repair that the node has made in this round.
    fn repairs(&self) -> Vec<String> {
        let repair = |line: &str| Some(serde_json::from_str::<Value>(line).ok()?["repair"].as_str()?.to_owned());
        self.log_of(self.victim.id).lines().filter_map(repair).collect()
    }

    /// Waits until the node has made a whole scrub that began after this call, and all nodes serve and vote.
    async fn wait_healed(&self) -> Result<()> {
        let (cluster, id) = (self.cluster, self.victim.id);
        let deadline = self.deadline("the node has healed");
        // A restart resets the counter, so count from its lowest value.
        let (mut scrubs_min, mut exits) = (f64::MAX, 0);
        loop {
            if !cluster.node(id).process().is_running() {
                exits += 1;
                let log = self.log_of(id);
                ensure!(
                    exits <= EXITS_MAX,
                    "it keeps ending: {}",
                    log.lines().last().unwrap_or_default()
                );
                cluster.restart(id)?;
            }
            let healed = async {
                let scrubs = cluster.metric(id, "quorate_scrubs_total").await?;
                scrubs_min = scrubs_min.min(scrubs);
                ensure!(scrubs >= scrubs_min + 2.0, "it has made no whole scrub");
                check_whole(cluster, id).await
            };
            match healed.await {
                Ok(()) => return Ok(()),
                Err(why) => deadline.wait_or_fail(format!("{why:#}")).await?,
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Like [`Self::finish`], for a fault that needs a passing moment. If it has missed that, it is not injected.
    fn finish_unless_missed(self, what: &str, healed: Result<Moment>) -> Result<Option<ActiveFault>> {
        if let Ok(Moment::Missed(why)) = healed {
            eprintln!("{}: {what}: not injected, because {why}", self.victim.description);
            return Ok(None);
        }
        self.finish(what, healed.map(drop))
    }

    /// Describes the fault and the repairs. An error in `healed` fails the run.
    fn finish(self, what: &str, healed: Result<()>) -> Result<Option<ActiveFault>> {
        let what = format!("{}: {what}", self.victim.description);
        if let Err(error) = healed {
            self.cluster
                .active_faults
                .record_served_damage(format!("{what}: {error:#}"));
            return Err(error.context(what));
        }
        let repairs = self.repairs();
        let what = format!(
            "{what}; healthy after {:.1?}, repairs: {repairs:?}",
            self.begun.elapsed()
        );
        eprintln!("{what}");
        Ok(Some(ActiveFault::instantaneous(what, vec![self.victim.id])))
    }
}

/// Keeps the node's scrubber from reading or flushing the state, if the program has hold points.
async fn hold_scrubber(cluster: &Cluster, id: u64) -> Result<Option<Hold>> {
    let mut hold = cluster.arm(id, "scrub-checkpoint").await?;
    if let Some(hold) = &mut hold {
        hold.wait_reached().await?;
    }
    Ok(hold)
}

/// Fails unless each process is ready and is a voter.
async fn check_whole(cluster: &Cluster, via: u64) -> Result<()> {
    for id in cluster.ids() {
        cluster.is_ready(id).await.map_err(anyhow::Error::msg)?;
    }
    let members = cluster.membership(via).await?;
    let nodes = members["nodes"].as_array().context("no nodes")?;
    let is_settled = |node: &Value| {
        node["id"]
            .as_u64()
            .is_some_and(|id| !is_change_in_progress(&members, id))
    };
    let votes = |node: &Value| node["role"] == "voter" && is_settled(node);
    ensure!(
        nodes.len() == cluster.ids().len() && nodes.iter().all(votes),
        "{members}"
    );
    Ok(())
}
