//! The settings of a run, as given on the command line.

use std::path::PathBuf;
use std::time::Duration;

use serde::Serialize;

/// The default duration of a run, in seconds.
pub const SECONDS: u64 = 60;
/// The default average time between faults, when the limit on simultaneous faults allows another. It gives about 240
/// faults in ten minutes.
pub const EVERY_MS: u64 = 1200;
/// The default maximum number of simultaneous faults.
pub const FAULTS_AT_ONCE: usize = 2;

#[derive(Debug, Clone, Serialize)]
pub struct Settings {
    pub nodes: u64,
    /// The names of the workloads.
    pub workloads: Vec<String>,
    /// The kinds of faults to inject. Empty for a run without faults.
    pub nemeses: Vec<String>,
    pub seconds: u64,
    /// The number of faults after which the run ends early.
    pub faults: Option<u64>,
    /// The longest time that a fault may leave the cluster without an acknowledged write.
    pub write_gap_ms_max: Option<u64>,
    pub seed: u64,
    /// The number of clients in each of the workloads append, sends and batches.
    pub clients: u64,
    /// The time that is added to each pause of a client.
    pub pause_ms: Option<u64>,
    pub faults_at_once: usize,
    pub every_ms: u64,
    /// Whether all connections are encrypted.
    pub tls: bool,
    /// Whether the nodes run with `--auth on`.
    pub accounts: bool,
    /// Whether faults leave the hold points of the program unused.
    pub no_hold_points: bool,
    /// The `quorate` binary given with `--binary`, if any.
    pub binary: Option<PathBuf>,
    /// The directory for the history, the report and the logs.
    #[serde(skip)]
    pub out: PathBuf,
}

impl Settings {
    pub fn duration(&self) -> Duration {
        Duration::from_secs(self.seconds)
    }

    /// Returns the command line that repeats this run, as closely as timing allows.
    pub fn replay_command(&self) -> String {
        let list = |names: &[String]| match names.is_empty() {
            true => "none".to_owned(),
            false => names.join(","),
        };
        let binary = self.binary.as_ref().map(|path| format!(" --binary {}", path.display()));
        let option = |flag, value: Option<u64>| value.map(|value| format!(" {flag} {value}")).unwrap_or_default();
        format!(
            "torture run --nodes {} --workload {} --nemesis {} --seconds {} --seed {} --clients {} \
             --faults-at-once {} --every-ms {}{}{}{}{}{}{}{}",
            self.nodes,
            list(&self.workloads),
            list(&self.nemeses),
            self.seconds,
            self.seed,
            self.clients,
            self.faults_at_once,
            self.every_ms,
            option("--pause-ms", self.pause_ms),
            option("--faults", self.faults),
            option("--write-gap-ms-max", self.write_gap_ms_max),
            if self.tls { " --tls" } else { "" },
            if self.accounts { " --accounts" } else { "" },
            if self.no_hold_points { " --no-hold-points" } else { "" },
            binary.unwrap_or_default()
        )
    }
}
