//! The cluster and its nodes.

use reqwest::Method;
use reqwest::header::DATE;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::json;
use crate::attempt::{Request, decode};
use crate::client::Client;
use crate::error::Error;
use crate::path::path;
use crate::wire::{present, schema};

/// What one node says at `/readyz`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Readiness {
    pub endpoint: String,
    /// Why it is not ready, where it is not.
    pub ready: Result<(), String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Cluster {
    pub cluster_id: String,
    pub version: u32,
    pub nodes: Vec<ClusterNode>,
    /// Absent while no leader is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    pub term: u64,
    /// How many more voters may fail. Only those count that answer and are current.
    pub failures_tolerated: u64,
    /// Changes of the membership under way, and those that have lately ended.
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
    /// Why the node does not count for `failures_tolerated`, if it has said so: it is behind, or it is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// A node to add, or to put in the place of another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewNode {
    #[schemars(with = "schema::NodeId")]
    pub id: u64,
    /// `http://host:port`, or `https://host:port` from cluster version 4 on
    #[schemars(with = "schema::ClientUrl")]
    pub client_url: String,
    /// `host:port`
    #[schemars(with = "schema::PeerAddr")]
    pub peer_addr: String,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::NodeId")]
    pub replaces: Option<u64>,
}

/// A change of the membership.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Change {
    pub kind: ChangeKind,
    pub node: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaces: Option<u64>,
    pub step: ChangeStep,
    /// In words: what it waits for, how far it is, or why it failed.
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

/// Whom to hand leadership to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Transfer {
    /// None: the voter whose log is furthest.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::NodeId")]
    pub to: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NewLeader {
    pub leader: u64,
}

/// The hashes of all nodes' states after one entry of the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verification {
    /// Log index of that entry.
    pub index: u64,
    pub revision: u64,
    /// Every node has given a hash, and all are the same.
    pub agree: bool,
    pub nodes: Vec<NodeHash>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeHash {
    pub id: u64,
    /// 32 hexadecimal digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hash: Option<String>,
    /// Why there is no hash.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Its hash is not the one that most nodes have.
    pub differs: bool,
}

impl Client {
    /// The cluster as the first node that answers sees it. Teaches this client the nodes' URLs.
    pub async fn cluster(&self) -> Result<Cluster, Error> {
        let cluster: Cluster = self.read(path(&["cluster"])?).await?;
        self.shared.route().learn(&cluster);
        Ok(cluster)
    }

    /// Begins to add a node, or to put it in the place of another, and answers how far that is. To
    /// ask again for what is under way or done changes nothing.
    pub async fn add_node(&self, node: &NewNode) -> Result<Change, Error> {
        let request = Request::change(Method::POST, path(&["cluster", "nodes"])?, Some(json(node)));
        decode(&self.execute(&request).await?, true)
    }

    /// Removes a node; returns when that is committed.
    pub async fn remove_node(&self, id: u64) -> Result<(), Error> {
        let path = path(&["cluster", "nodes", &id.to_string()])?;
        let request = Request::change(Method::DELETE, path, None);
        self.execute(&request).await.map(drop)
    }

    /// Hands leadership to a voter (none: to the one whose log is furthest), and answers who leads.
    pub async fn transfer(&self, to: Option<u64>) -> Result<u64, Error> {
        let body = json(&Transfer { to });
        let request = Request::change(Method::POST, path(&["cluster", "transfer"])?, Some(body));
        let NewLeader { leader } = decode(&self.execute(&request).await?, true)?;
        Ok(leader)
    }

    /// Has this one node begin a snapshot. Behind a load balancer, call [`Client::find_node`] first.
    ///
    /// # Errors
    /// [`Error::Invalid`] for a node whose URL this client has not learnt (see [`Client::cluster`]).
    pub async fn snapshot(&self, node: u64) -> Result<(), Error> {
        let request = Request::change(Method::POST, path(&["cluster", "snapshot"])?, None);
        self.ask_node(node, &request).await.map(drop)
    }

    /// Looks for a URL at which this node answers, also through load balancers, and remembers it. Returns the
    /// answer's `Date` header: the clock of the node, or of a proxy before it.
    pub async fn find_node(&self, node: u64) -> Result<Option<String>, Error> {
        let (headers, _) = self.ask_node(node, &Request::read(path(&["cluster"])?)).await?;
        Ok(headers.get(DATE).and_then(|date| date.to_str().ok()).map(str::to_owned))
    }

    /// The cluster as this node sees it. Call [`Client::cluster`] first, which learns the node's URL.
    pub async fn cluster_as_seen_by(&self, node: u64) -> Result<Cluster, Error> {
        let (_, body) = self.ask_node(node, &Request::read(path(&["cluster"])?)).await?;
        decode(&body, false)
    }

    /// This node's metrics, in Prometheus's text format. Call [`Client::cluster`] first.
    pub async fn metrics_of(&self, node: u64) -> Result<String, Error> {
        let (_, body) = self.ask_node(node, &Request::read("/metrics".to_owned())).await?;
        Ok(String::from_utf8_lossy(&body).into_owned())
    }

    /// An error that says why, unless this node is ready. Call [`Client::cluster`] first.
    pub async fn readiness_of(&self, node: u64) -> Result<(), Error> {
        self.ask_node(node, &Request::read("/readyz".to_owned()))
            .await
            .map(drop)
    }

    /// Has every node hash its state at one entry of the log, and compares. It takes as long as the
    /// slowest node needs for that: give [`Options::attempt`](crate::Options::attempt) the time.
    pub async fn verify(&self) -> Result<Verification, Error> {
        self.read(path(&["cluster", "verify"])?).await
    }

    /// Asks each known node once, side by side, whether it is ready. Never fails as a whole.
    pub async fn readyz(&self) -> Vec<Readiness> {
        let asked = self.endpoints().into_iter().map(|endpoint| async {
            let answer = self.once(&endpoint, &Request::read("/readyz".to_owned())).await;
            Readiness {
                ready: answer.map(drop).map_err(|error| error.to_string()),
                endpoint,
            }
        });
        futures::future::join_all(asked).await
    }
}
