//! What the commands of `quorate backup` ask of the nodes. The requests are records in root's private data, so they
//! outlast restarts and a change of the worker.

pub use quorate_state_machine::backups::{BASE_KEY, TAKE_OVER_KEY};
use serde::{Deserialize, Serialize};

/// Asks for a new base and its proof. A later request replaces an open one, and its answer counts for both.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BaseRequest {
    /// Makes each request differ from the one before.
    id: String,
    /// Set by a `backup verify` that has failed.
    pub(crate) damage: Option<Damage>,
    /// Set by the worker.
    pub answer: Option<Answer>,
}

impl BaseRequest {
    pub fn new(damage: Option<Damage>) -> Self {
        Self {
            id: uuid::Uuid::new_v4().simple().to_string(),
            damage,
            answer: None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    Proven,
    Failed(String),
}

/// Damage that was found in the scheduled backups of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Damage {
    pub cluster_id: String,
    pub(crate) found_ms: u64,
    pub(crate) reason: String,
}

/// Lets a restored cluster write to a place although its predecessor does. It counts only for the schedule that is set
/// when it is stored, so an interrupted command leaves no permission for a later one. It names the cluster, so that no
/// cluster that is restored from this one inherits it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakeOver {
    /// Makes each permission differ from the one before, because an unchanged record keeps its revision.
    #[serde(default)]
    id: String,
    pub(crate) cluster_id: String,
    pub(crate) place: String,
}

impl TakeOver {
    pub fn new(cluster_id: String, place: String) -> Self {
        let id = uuid::Uuid::new_v4().simple().to_string();
        Self { id, cluster_id, place }
    }
}
