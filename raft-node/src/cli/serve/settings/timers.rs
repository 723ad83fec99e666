//! Settings that decide how quickly the nodes notice that the leader has failed.

use serde::Deserialize;

#[derive(Debug, Default, clap::Args, Deserialize)]
#[command(next_help_heading = "Heartbeats and elections")]
pub(crate) struct TimerSettings {
    /// Network round-trip time between the nodes, as measured by ping; at most 400. The default heartbeat interval
    /// becomes at least 3 times this value. The default minimum and maximum election timeouts become at least 9 and 18
    /// times this value. Use the same value on all nodes [default: 0]
    #[arg(long, env = "QUORATE_ROUND_TRIP_MS", value_name = "MS")]
    pub(crate) round_trip_ms: Option<u64>,
    /// How often the leader sends a heartbeat to tell the other nodes that it is running [default: 50]
    #[arg(long, env = "QUORATE_HEARTBEAT_INTERVAL_MS", value_name = "MS")]
    pub(crate) heartbeat_interval_ms: Option<u64>,
    /// Minimum time without a heartbeat before a node starts to elect a new leader. It must be at least 3 heartbeat
    /// intervals [default: 300]
    #[arg(long, env = "QUORATE_ELECTION_TIMEOUT_MIN_MS", value_name = "MS")]
    pub(crate) election_timeout_min_ms: Option<u64>,
    /// Maximum time without a heartbeat before a node starts to elect a new leader. It must be above the minimum, and
    /// at most 60000. Nodes also refuse to vote for this long after they last heard from the leader, so a normal
    /// election ends after about twice this time. If the leader sends nothing and also answers no new connection, the
    /// nodes wait only for this time minus 200 ms. That shorter wait is at least 400 ms, and at least
    /// `--election-timeout-min-ms`. If the leader's process has exited, they do not wait for a timeout [default: 600]
    #[arg(long, env = "QUORATE_ELECTION_TIMEOUT_MAX_MS", value_name = "MS")]
    pub(crate) election_timeout_max_ms: Option<u64>,
}
