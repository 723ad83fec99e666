//! Single requests that a scenario makes at a chosen node and time.

use std::time::Duration;

use quorate_service::replica::Replica;
use raft_node::peers::frame::Reply;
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
                let applied = core.applied.borrow().log_id.map_or(0, |last| last.index);
                let is_fit = |wanted: u64| matches!(core.fitness(wanted), Reply::Fitness { fit_run: Some(_), .. });
                if !is_fit(applied) || is_fit(applied + 1) {
                    stage.report_violation(format!("node {node} must be fit to lead exactly if it does not lag"));
                }
                let deadline = (began + Duration::from_secs(5)).into_std();
                if core.prefer_leaders(vec![id, 99], deadline).await.is_ok() {
                    stage.report_violation("a node that is not a voter was preferred".to_owned());
                }
                core.prefer_leaders(vec![id], deadline).await.is_ok()
            }
        };
        if has_succeeded {
            lock(&stage.probes).push((self, node, began.elapsed()));
        }
    }
}
