//! Keeps one driver task, which sends the deliveries, running for each outgoing webhook while this node is the leader.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use quorate_service::push::query_at_least;
use quorate_service::replica::{Level, RaftState};
use quorate_state_machine::bus::hooks::{ListRunningHooks, RunningHook};
use quorate_state_machine::{Revision, Topic};
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::driver;
use crate::app::App;
use crate::streams::feed;

/// How often the node checks whether it is the leader. With this polling, only writes that change a hook need to wake
/// the task.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

struct Running {
    rev: Revision,
    stop: DropGuard,
    task: JoinHandle<()>,
}

/// Runs until the node shuts down.
pub(crate) async fn run(app: Weak<App>) {
    let Some(first) = app.upgrade() else { return };
    let (mut hints, mut shutdown) = (first.replica.watch(Topic::Hooks), feed::shutdown(&first));
    drop(first);
    let (mut running, mut led, mut is_stale) = (HashMap::new(), None, true);
    loop {
        tokio::select! {
            biased;
            () = &mut shutdown => return,
            Ok(()) = hints.changed() => is_stale = true,
            () = sleep(POLL_INTERVAL) => {}
        }
        let Some(app) = app.upgrade() else { return };
        let status = app.replica.status();
        let leads = (status.state == RaftState::Leader).then_some(status.term);
        if std::mem::replace(&mut led, leads) != leads {
            running.clear();
            is_stale = true;
        }
        let Some(term) = leads.filter(|_| is_stale) else {
            continue;
        };
        if running.is_empty() && !app.replica.has_hooks() {
            continue;
        }
        // A local read is enough. If a new leader is still applying entries, each later change to a hook wakes this
        // task again.
        match query_at_least(&app.replica, ListRunningHooks, Level::Local, None).await {
            Ok(hooks) => (running, is_stale) = (reconcile(&app, term, running, hooks), false),
            Err(error) => tracing::debug!(%error, "failed to list hooks, retrying"),
        }
    }
}

/// Starts drivers for new and changed hooks. The drivers of hooks that are not listed are dropped, which stops them.
fn reconcile(
    app: &Arc<App>,
    term: u64,
    mut before: HashMap<String, Running>,
    hooks: Vec<RunningHook>,
) -> HashMap<String, Running> {
    let keep_or_start = |hook: RunningHook| {
        let name = hook.hook.clone();
        let running = match before.remove(&name) {
            Some(same) if same.rev == hook.rev => same,
            other => start(app, term, hook, other),
        };
        (name, running)
    };
    hooks.into_iter().map(keep_or_start).collect()
}

fn start(app: &Arc<App>, term: u64, hook: RunningHook, old: Option<Running>) -> Running {
    let (rev, stop) = (hook.rev, CancellationToken::new());
    let driver = driver::run(Arc::clone(app), hook, term, stop.clone());
    let task = app.bus.drivers.spawn(async move {
        if let Some(Running { stop, task, .. }) = old {
            drop(stop);
            // Wait until the webhook's old driver task has recorded the outcomes of its deliveries. Otherwise the new
            // driver would send them again.
            let _ = task.await;
        }
        driver.await;
    });
    let stop = stop.drop_guard();
    Running { rev, stop, task }
}
