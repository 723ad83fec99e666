//! Single requests that a scenario makes at a chosen node and time.

use quorate_state_machine::PutData;
use raft_node::cluster::leadership::preference::PREFERENCE_KEY;
use serde_json::json;
use tokio::time::Instant;

use super::{ClientState, create_room, write};
use crate::node::{Core, lock};

#[derive(Debug, Clone, Copy)]
pub(crate) enum Probe {
    /// Waits as a linearizable read does. It must wait for the entry `applied`, which some node has already applied.
    Read {
        applied: u64,
    },
    Write,
    Prefer {
        id: u64,
    },
}

impl Probe {
    pub(crate) async fn run(self, stage: &ClientState, core: &Core) {
        let (node, began) = (core.book.id, Instant::now());
        let has_succeeded = match self {
            Self::Read { applied } => {
                let Ok(index) = core.reads.get().await.map(|id| id.index) else {
                    return;
                };
                if index < applied {
                    stage.report_violation(format!("a stale read at node {node}: entry {index}, not {applied}"));
                }
                let mut own = core.applied.clone();
                own.wait_for(|now| now.log_id.is_some_and(|id| id.index >= index))
                    .await
                    .is_ok()
            }
            Self::Write => write(stage, core, create_room(&stage.new_name(), None), None)
                .await
                .is_ok(),
            Self::Prefer { id } => {
                let (key, value) = (PREFERENCE_KEY.to_owned(), Some(json!({ "nodes": [id] }).to_string()));
                write(stage, core, PutData { key, value }.into(), None).await.is_ok()
            }
        };
        if has_succeeded {
            lock(&stage.probes).push((self, node, began.elapsed()));
        }
    }
}
