//! Erasing deleted data from the nodes' disks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::Nothing;

/// How far the nodes have erased deleted data from their disks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct DiskErasure {
    /// The revision of the latest request, or 0 if there was none.
    pub requested: u64,
    pub nodes: Vec<NodeErasure>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct NodeErasure {
    pub id: u64,
    /// `done`, `working`, `blocked` or `unreachable`.
    pub state: String,
    /// The revision of the latest erasure request that the node has carried out. Absent if the node is unreachable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub finished: Option<u64>,
    /// What the node is doing, or what is wrong. Absent if it is done.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

crate::endpoints! {
    pub ERASE_DISKS: POST "/v1/cluster/erase" (Nothing);
    pub GET_DISK_ERASURE: GET "/v1/cluster/erase" -> DiskErasure;
}

impl Client {
    /// Asks all nodes to erase from their disks what has been deleted so far, and returns at once. Admins only.
    pub async fn erase_disks(&self) -> Result<(), Error> {
        self.execute(&self.call(ERASE_DISKS, [])?.request).await.map(drop)
    }

    /// Returns how far each node has erased its disk. Admins only.
    pub async fn disk_erasure(&self) -> Result<DiskErasure, Error> {
        self.call(GET_DISK_ERASURE, [])?.await
    }
}
