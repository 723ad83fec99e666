//! The tasks that begin and end a quarantine.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use quorate_storage::block_in_place;
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::{RocksState, StateStore};
use tokio::time::sleep;

use super::opening::Mode;
use super::{Restart, marker};
use crate::node::NodeCore;

type Core = Arc<NodeCore<RocksState>>;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Writes wait while a node in quarantine leads, so it looks for a successor often.
const HAND_OVER_INTERVAL: Duration = Duration::from_millis(20);
/// The time before a restart in which replies that are on their way are sent.
const REPLY_TIME: Duration = Duration::from_millis(100);

pub(crate) fn spawn(core: &Core, dir: Arc<NodeDir>, mode: &Mode, restart: Arc<Restart>) {
    if let Mode::Quarantined(..) = mode {
        core.spawn("handing leadership over", hand_over_at_once(core.clone()));
        core.spawn("asking for a refill", restart_when_refilled(core.clone(), restart));
        return;
    }
    core.spawn("copying the membership", keep_applied_copied(core.clone(), dir));
    core.spawn(
        "watching for a quarantine",
        restart_into_quarantine(core.clone(), restart),
    );
    if let Mode::Refilled = mode {
        // This lets the status and the leader's metrics show that the difference is gone.
        let core = core.clone();
        tokio::spawn(async move {
            while core.catch_up_unless_stopping().await {
                let index = core.applied.borrow().index();
                if core.request_comparison(index).await {
                    return;
                }
                sleep(POLL_INTERVAL).await;
            }
        });
    }
}

/// Renews the file APPLIED when the cluster version or the membership changes. A purge of the log renews it too.
async fn keep_applied_copied(core: Core, dir: Arc<NodeDir>) {
    let mut copied = None;
    loop {
        let membership = core
            .server
            .borrow_watched()
            .membership_config
            .log_id()
            .map(|id| id.index);
        let applied = *core.applied.borrow();
        let now = Some((applied.version, membership));
        if copied != now && membership <= Some(applied.index()) {
            block_in_place(|| marker::copy_applied(&dir, &core.state, applied.version));
            copied = now;
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn restart_into_quarantine(core: Core, restart: Arc<Restart>) {
    drop(core.integrity.quarantine.subscribe().wait_for(Option::is_some).await);
    restart.request();
    core.hand_over().await;
    sleep(REPLY_TIME).await;
    (core.on_fatal)(core.integrity.check_usable().err().unwrap_or_default());
}

async fn restart_when_refilled(core: Core, restart: Arc<Restart>) {
    while core.state.installed().is_none() {
        let obstacle = core.ask_for_refill().await.err();
        let before = std::mem::replace(&mut core.integrity.known().obstacle, obstacle.clone());
        if obstacle.is_some() && obstacle != before {
            tracing::info!(obstacle, "waiting for a refill");
        }
        sleep(POLL_INTERVAL).await;
    }
    restart.request();
    sleep(REPLY_TIME).await;
    (core.on_fatal)("it has received a new state".to_owned());
}

/// A node in quarantine may be elected, because it may have entries that no healthy node has. It leads only until a
/// healthy voter has them.
async fn hand_over_at_once(core: Core) {
    let mut leadership = core.server_changes.clone();
    loop {
        drop(leadership.borrow_and_update());
        if !core.leads() {
            match leadership.changed().await {
                Ok(()) => continue,
                Err(_) => return,
            }
        }
        let last = core.raft.metrics().borrow_watched().last_log_index;
        let up_to_date: Vec<u64> = core
            .voters()
            .into_iter()
            .filter(|id| core.replicated_to(*id) >= last)
            .collect();
        core.poll_health(up_to_date.clone(), core.poll_timeout()).await;
        let is_healthy = |id: &u64| {
            core.integrity
                .health_of(*id)
                .is_some_and(|health| !health.is_quarantined)
        };
        if let Some(successor) = up_to_date.into_iter().find(is_healthy)
            && let Err(refusal) = core.transfer_as_leader(Some(successor)).await
        {
            tracing::warn!(?refusal, "leadership was not handed over");
        }
        sleep(HAND_OVER_INTERVAL).await;
    }
}
