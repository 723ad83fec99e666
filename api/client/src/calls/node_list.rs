//! The list from which clients learn of nodes that join and leave. `route/following.rs` uses it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The URLs at which clients reach the cluster's nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct NodeList {
    pub cluster_id: String,
    /// The value of the header `X-Quorate-Node-List` for this list.
    pub tag: String,
    /// Whether the responding node is ready. If it is not, its list may be outdated, so ask another node.
    pub current: bool,
    /// Whether the request had the headers that a proxy adds.
    pub proxied: bool,
    /// Empty if the cluster was set up with a domain, unless the request went to a node's own URL.
    pub nodes: Vec<ListedNode>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ListedNode {
    pub id: u64,
    pub url: String,
    /// Whether the node is still waiting for its vote.
    pub joining: bool,
}

impl ListedNode {
    #[doc(hidden)]
    pub fn new(id: u64, url: String, joining: bool) -> Self {
        Self { id, url, joining }
    }
}

#[doc(hidden)]
pub const NODE_LIST_HEADER: &str = "x-quorate-node-list";

crate::endpoints! {
    pub LIST_NODES: GET "/v1/nodes" -> NodeList;
}
