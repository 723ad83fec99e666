//! The cluster and its nodes.

use reqwest::header::DATE;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::attempt::{Request, decode};
use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

/// The result of one node's readiness check (`/readyz`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Readiness {
    pub endpoint: String,
    /// `Ok` if the node is ready, or else the reason why it is not.
    pub ready: Result<(), String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Cluster {
    pub cluster_id: String,
    pub version: u32,
    pub nodes: Vec<ClusterNode>,
    /// The leader's node id. Absent while no leader is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    pub term: u64,
    /// The number of further voting nodes that may fail without stopping the cluster. Only voters that respond and are
    /// up to date count as working.
    pub failures_tolerated: u64,
    /// The membership changes that are in progress or have recently ended.
    pub changes: Vec<Change>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterNode {
    pub id: u64,
    pub client_url: String,
    pub peer_addr: String,
    /// `voter` or `learner`.
    pub role: String,
    /// `leader`, `follower`, `candidate` or `unreachable`.
    pub state: String,
    pub last_log: u64,
    pub applied: u64,
    pub lag: u64,
    /// The reason why this node does not count towards `failures_tolerated`, as the node reports it. For example, it is
    /// behind or its peers refuse it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// Whether the node is a read replica: a learner that serves every request and never votes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replica: bool,
    /// Whether the node is one of those that should lead, as set by `quorate node prefer`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub preferred: bool,
    /// The version of the node's program. Absent if the node is unreachable or older than version 0.2.0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub build_version: Option<String>,
    /// The hash of the commit that the node's program was built from, or `unknown`. It is present when `build_version`
    /// is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub build_commit: Option<String>,
    /// The highest cluster version that the node supports. Absent if it is unreachable, and in the answers of nodes
    /// older than version 0.2.0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version_max: Option<u32>,
    /// The result of the last comparison of the node's data with that of the other nodes: `same`, `differs` or
    /// `not_checked`. It is `quarantined` while the node waits for new data. Absent if the node is unreachable or older
    /// than version 0.2.0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<String>,
}

impl ClusterNode {
    pub fn build(&self) -> Option<Build> {
        Some(Build::new(self.build_version.as_ref()?, self.build_commit.as_ref()?))
    }
}

/// A build of the program.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Build {
    /// The program's version, such as `0.2.0`.
    pub version: String,
    /// The hash of the commit that the program was built from, or `unknown`.
    pub commit: String,
}

impl Build {
    pub fn new(version: impl Into<String>, commit: impl Into<String>) -> Self {
        Self {
            version: version.into(),
            commit: commit.into(),
        }
    }
}

/// Shows the version and the start of the commit, such as `0.2.0 (0123456789ab)`.
impl std::fmt::Display for Build {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{} ({:.12})", self.version, self.commit)
    }
}

/// A node to add to the cluster, optionally replacing another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewNode {
    #[schemars(with = "schema::NodeId")]
    pub id: u64,
    /// The node's URL for clients: `http://host:port`, or `https://host:port` from cluster version 4 on.
    #[schemars(with = "schema::ClientUrl")]
    pub client_url: String,
    /// The node's address for other nodes: `host:port`.
    /// It must differ from the address in `client_url`.
    #[schemars(with = "schema::PeerAddr")]
    pub peer_addr: String,
    /// The node to replace. It must differ from `id`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::NodeId")]
    pub replaces: Option<u64>,
}

/// A request to make a read replica a voter.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Promotion {
    /// The voter whose place the replica takes. If absent, the cluster gets one more voter.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::NodeId")]
    pub replaces: Option<u64>,
}

/// A request to replace a node's state with that of another node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Refill {
    /// The id of the voter whose state is correct. Needed only if the nodes differ and no majority agrees.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::NodeId")]
    pub from: Option<u64>,
}

/// A request to skip the failing writes in an entry of the Raft log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Skip {
    /// The index of the entry, as the nodes' `problem` names it.
    pub entry: u64,
}

/// A change to the cluster's membership.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Change {
    pub kind: ChangeKind,
    pub node: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaces: Option<u64>,
    pub step: ChangeStep,
    /// A description of what the change is waiting for, its progress, or why it failed.
    pub detail: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    Add,
    Replace,
    Remove,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChangeStep {
    Contacting,
    CatchingUp,
    Promoting,
    Done,
    Failed,
}

/// The nodes that should lead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PreferredLeaders {
    /// The ids of at most 16 voters. If the list is empty, any node may lead.
    #[schemars(with = "Vec<schema::NodeId>", length(max = 16))]
    pub nodes: Vec<u64>,
}

/// A request to transfer leadership.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Transfer {
    /// The id of the new leader. If absent, the leader chooses another voter.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::NodeId")]
    pub to: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NewLeader {
    pub leader: u64,
}

/// The hashes of all nodes' states, each computed after the same log entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verification {
    /// The index of the log entry after which the states were hashed.
    pub index: u64,
    pub revision: u64,
    /// Whether every node returned a hash and all hashes are equal.
    pub agree: bool,
    pub nodes: Vec<NodeHash>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeHash {
    pub id: u64,
    /// The hash of the node's state, as 32 hexadecimal digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hash: Option<String>,
    /// The reason why the node returned no hash.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Whether this node's hash differs from the majority's or, if there is no majority, from any voter's.
    pub differs: bool,
}

/// A problem that `quorate doctor` has found, with advice on how to fix it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Finding {
    /// The code of the problem for scripts, such as `clock`.
    pub kind: String,
    /// Absent if the problem is one of the whole cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<u64>,
    pub problem: String,
    pub advice: String,
}

impl Finding {
    pub fn new(kind: String, node: Option<u64>, problem: String, advice: String) -> Self {
        Self {
            kind,
            node,
            problem,
            advice,
        }
    }
}

/// An empty JSON object.
#[doc(hidden)]
#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nothing {}

crate::endpoints! {
    pub LIVEZ: GET "/livez";
    pub READYZ: GET "/readyz";
    pub METRICS: GET "/metrics";
    pub ADD_NODE: POST "/v1/cluster/nodes" (NewNode) -> Change;
    pub ADD_REPLICA: POST "/v1/cluster/replicas" (NewNode) -> Change;
    pub PROMOTE_REPLICA: POST "/v1/cluster/nodes/{id}/promote" (Promotion) -> Change;
    pub REFILL_NODE: POST "/v1/cluster/nodes/{id}/refill" (Refill) -> Nothing;
    pub SKIP_COMMAND: POST "/v1/cluster/skip" (Skip);
    pub REMOVE_NODE: DELETE "/v1/cluster/nodes/{id}";
    pub GET_CLUSTER: GET "/v1/cluster" -> Cluster;
    pub TRANSFER_LEADERSHIP: POST "/v1/cluster/transfer" (Transfer) -> NewLeader;
    pub PREFER_LEADERS: POST "/v1/cluster/prefer" (PreferredLeaders);
    pub TAKE_SNAPSHOT: POST "/v1/cluster/snapshot" (Nothing) -> Nothing;
    pub VERIFY_CLUSTER: GET "/v1/cluster/verify" -> Verification;
}

impl Client {
    /// Returns the cluster as seen by the first node that responds, and adds the nodes' URLs to this client.
    pub async fn cluster(&self) -> Result<Cluster, Error> {
        let cluster = self.call(GET_CLUSTER, [])?.await?;
        self.shared.learn(&cluster);
        Ok(cluster)
    }

    /// Starts adding or replacing a node, and returns the progress. Repeating the call for a change that is running or
    /// finished is harmless.
    pub async fn add_node(&self, node: &NewNode) -> Result<Change, Error> {
        self.call(ADD_NODE, [])?.json(node).idempotent().await
    }

    /// Like [`Client::add_node`], for a read replica. `replaces` may name another read replica.
    pub async fn add_replica(&self, node: &NewNode) -> Result<Change, Error> {
        self.call(ADD_REPLICA, [])?.json(node).idempotent().await
    }

    /// Starts making a read replica a voter, in place of the voter that it `replaces`, and returns the progress.
    /// Repeating the call is harmless.
    pub async fn promote(&self, id: u64, replaces: Option<u64>) -> Result<Change, Error> {
        let body = Promotion { replaces };
        self.call(PROMOTE_REPLICA, [&id])?.json(&body).idempotent().await
    }

    /// Starts replacing a node's state with that of the voter `from`, by default the leader's. The node's
    /// [`ClusterNode::data`] is `quarantined` until it has the new state.
    pub async fn refill(&self, id: u64, from: Option<u64>) -> Result<(), Error> {
        let request = self.call(REFILL_NODE, [&id])?.json(&Refill { from });
        request.idempotent().answer_as::<()>().await
    }

    /// Makes the cluster skip the commands of this log entry that it cannot apply, although they may have been
    /// acknowledged. Only root may do this.
    pub async fn skip(&self, entry: u64) -> Result<(), Error> {
        self.call(SKIP_COMMAND, [])?.json(&Skip { entry }).idempotent().await
    }

    /// Removes a node, and returns once the removal is committed.
    pub async fn remove_node(&self, id: u64) -> Result<(), Error> {
        self.call(REMOVE_NODE, [&id])?.idempotent().await
    }

    /// Transfers leadership to the voter `to`, and returns the new leader's id. With `None`, the leader chooses.
    pub async fn transfer(&self, to: Option<u64>) -> Result<u64, Error> {
        let request = self.call(TRANSFER_LEADERSHIP, [])?.json(&Transfer { to });
        Ok(request.idempotent().await?.leader)
    }

    /// Chooses the voters that should lead. With none, any node may lead.
    pub async fn prefer_leaders(&self, nodes: &[u64]) -> Result<(), Error> {
        let body = PreferredLeaders { nodes: nodes.to_vec() };
        self.call(PREFER_LEADERS, [])?.json(&body).idempotent().await
    }

    /// Asks one node to start a snapshot. Behind a load balancer, call [`Client::find_node`] first.
    ///
    /// # Errors
    /// [`Error::Invalid`] if this client does not know the node's URL. Call [`Client::cluster`] first.
    pub async fn snapshot(&self, node: u64) -> Result<(), Error> {
        let request = self.call(TAKE_SNAPSHOT, [])?.idempotent().request;
        self.request_node(node, &request).await.map(drop)
    }

    /// Finds and remembers a URL that reaches this node, which may be a load balancer's. Returns the response's `Date`
    /// header, which shows the clock of the node or of a proxy in front of it.
    pub async fn find_node(&self, node: u64) -> Result<Option<String>, Error> {
        let (headers, _) = self.request_node(node, &Request::read(GET_CLUSTER.path)).await?;
        Ok(headers.get(DATE).and_then(|date| date.to_str().ok()).map(str::to_owned))
    }

    /// Returns the cluster as seen by this node. Call [`Client::cluster`] first, so that the client knows the node's
    /// URL.
    pub async fn cluster_as_seen_by(&self, node: u64) -> Result<Cluster, Error> {
        let (_, body) = self.request_node(node, &Request::read(GET_CLUSTER.path)).await?;
        decode(&body, false)
    }

    /// Returns this node's metrics in the Prometheus text format. Call [`Client::cluster`] first.
    pub async fn metrics_of(&self, node: u64) -> Result<String, Error> {
        let (_, body) = self.request_node(node, &Request::read(METRICS.path)).await?;
        Ok(String::from_utf8_lossy(&body).into_owned())
    }

    /// Checks that this node is ready; otherwise the error gives the reason. Call [`Client::cluster`] first.
    pub async fn readiness_of(&self, node: u64) -> Result<(), Error> {
        self.request_node(node, &Request::read(READYZ.path)).await.map(drop)
    }

    /// Asks every node to hash its state at the same log entry, and compares the hashes. The call waits for the slowest
    /// node, so set [`Options::attempt`](crate::Options::attempt) high enough.
    pub async fn verify(&self) -> Result<Verification, Error> {
        self.call(VERIFY_CLUSTER, [])?.await
    }

    /// Goes on waiting for the comparison whose unfinished result had this `index`.
    #[doc(hidden)]
    pub async fn verify_since(&self, index: u64) -> Result<Verification, Error> {
        self.call(VERIFY_CLUSTER, [])?.query("since", [index]).await
    }

    /// Checks the readiness of all known endpoints concurrently, without retries, and returns a result for each.
    pub async fn readyz(&self) -> Vec<Readiness> {
        let asked = self.endpoints().into_iter().map(|endpoint| async {
            let answer = self.request_once(&endpoint, &Request::read(READYZ.path)).await;
            Readiness {
                ready: answer.map(drop).map_err(|error| error.to_string()),
                endpoint,
            }
        });
        futures::future::join_all(asked).await
    }
}
