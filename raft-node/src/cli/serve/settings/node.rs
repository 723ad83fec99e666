//! Settings that say which node this is, where it listens, and how it finds its cluster.

use std::net::SocketAddr;
use std::num::NonZeroU8;
use std::path::PathBuf;

use serde::Deserialize;

#[derive(Debug, Default, clap::Args, Deserialize)]
#[command(next_help_heading = "Node and cluster")]
pub(crate) struct NodeSettings {
    /// Required. This node's id, a number from 1: its id in `--initial-cluster`, or an unused id with `--join`
    /// [example: 1]
    #[arg(long, env = "QUORATE_ID", value_name = "N")]
    pub(crate) id: Option<u64>,
    /// Required. Directory for all of the node's data. The node creates it if it does not exist
    /// [example: /var/lib/quorate]
    #[arg(long, env = "QUORATE_DATA_DIR", value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Required. Address to listen on for clients, which use the HTTP API [example: 10.0.0.1:7101]
    #[arg(long, env = "QUORATE_CLIENT_ADDR", value_name = "IP:PORT")]
    pub(crate) client_addr: Option<SocketAddr>,
    /// Required. Address to listen on for the other nodes (its peers) [example: 10.0.0.1:7201]
    #[arg(long, env = "QUORATE_PEER_ADDR", value_name = "IP:PORT")]
    pub(crate) peer_addr: Option<SocketAddr>,
    /// Address to listen on for Prometheus. It serves only `/metrics`, without TLS or a token, so choose a private
    /// address. On the client address, `/metrics` is then only for admins and root [example: 10.0.0.1:7301]
    #[arg(long, env = "QUORATE_METRICS_ADDR", value_name = "IP:PORT")]
    pub(crate) metrics_addr: Option<SocketAddr>,
    /// Required unless `--join` is set. The nodes of a new cluster, separated by commas. Each entry has a node's id,
    /// peer address and client URL. Use the same list on all of these nodes [example:
    /// `1=10.0.0.1:7201=http://10.0.0.1:7101,2=10.0.0.2:7201=http://10.0.0.2:7101,3=10.0.0.3:7201=http://10.0.0.3:7101`]
    #[arg(long, env = "QUORATE_INITIAL_CLUSTER", value_name = "ID=PEER=URL,…")]
    pub(crate) initial_cluster: Option<String>,
    /// For a node that is added to a running cluster: client URLs of that cluster, separated by commas. Use it instead
    /// of `--initial-cluster`. If both are set, the node joins and never starts a new cluster [example:
    /// `http://10.0.0.2:7101,http://10.0.0.3:7101`]
    #[arg(long, env = "QUORATE_JOIN", value_name = "URL,…")]
    pub(crate) join: Option<String>,
    /// Join as a read replica, which serves all kinds of requests but never votes. Writes do not wait for a replica.
    /// Requires `--join`. Once the node has joined, this setting no longer changes its role [default: false]
    #[arg(long, env = "QUORATE_REPLICA", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(crate) replica: Option<bool>,
    /// URL at which clients reach this node [default: from `--initial-cluster`, else from `--client-addr`]
    /// [example: `http://10.0.0.1:7101`]
    #[arg(long, env = "QUORATE_ADVERTISE_CLIENT_URL", value_name = "URL")]
    pub(crate) advertise_client_url: Option<String>,
    /// Address at which the other nodes reach this node [default: from `--initial-cluster`, else `--peer-addr`]
    /// [example: 10.0.0.1:7201]
    #[arg(long, env = "QUORATE_ADVERTISE_PEER_ADDR", value_name = "HOST:PORT")]
    pub(crate) advertise_peer_addr: Option<String>,
    /// If the data directory is empty and the cluster already has a member at this node's peer address, join under a
    /// new id and replace that member. This is for containers that restart after losing their disk [default: false]
    #[arg(long, env = "QUORATE_REPLACE_IF_EMPTY", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(crate) replace_if_empty: Option<bool>,
    /// If this node's Raft log or its record of its last vote is damaged, move the data aside and join again under a
    /// new id. The node does that only if a majority is healthy. This setting implies `--replace-if-empty`
    /// [default: false]
    #[arg(long, env = "QUORATE_REPLACE_IF_DAMAGED", value_name = "BOOL", num_args = 0..=1, require_equals = true,
          default_missing_value = "true")]
    pub(crate) replace_if_damaged: Option<bool>,
    /// Maximum number of client connections, from 100 to 10000000. The limit for WebSockets is the same number, and the
    /// limit for event streams is 7/8 of it. The node admits fewer connections if its limit of open files is too low
    /// [default: 16000]
    #[arg(long, env = "QUORATE_CONNECTIONS_MAX", value_name = "N")]
    pub(crate) connections_max: Option<usize>,
    /// Number of threads that handle requests and replication, from 1 to 255
    /// [default: the number of cores minus 1, at least 1] [example: 4]
    #[arg(long, env = "QUORATE_WORKER_THREADS", value_name = "N")]
    pub(crate) worker_threads: Option<NonZeroU8>,
    /// Keep the cluster version (the version of the data format and rules that all nodes share) at N or below, so that
    /// the nodes can go back to an older release. The node refuses to start if the cluster version is already above N.
    /// See also `quorate upgrade hold` [default: the highest that this release supports] [example: 5]
    #[arg(long, env = "QUORATE_CLUSTER_VERSION_MAX", value_name = "N")]
    pub(crate) cluster_version_max: Option<u32>,
}
