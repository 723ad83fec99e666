//! Keeps one driver running for each hook while this node leads.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use quorate_state_machine::hooks::{ListRunningHooks, RunningHook};
use quorate_state_machine::{Revision, Topic};
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::driver;
use crate::app::App;
use crate::feed;
use crate::push::ask_from;
use crate::replica::{Level, RaftState};

/// How often the node looks whether it leads. No write has to wake this task, except one that changes a hook.
const LOOK_EVERY: Duration = Duration::from_millis(250);

struct Running {
    rev: Revision,
    stop: DropGuard,
    task: JoinHandle<()>,
}

/// Runs for as long as the node serves.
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
            () = sleep(LOOK_EVERY) => {}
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
        // A new leader that has not applied everything yet gets a hint for each later change.
        match ask_from(&app, ListRunningHooks, Level::Local, None).await {
            Ok(hooks) => (running, is_stale) = (follow(&app, term, running, hooks), false),
            Err(error) => tracing::debug!(%error, "hooks have to wait"),
        }
    }
}

/// Starts what is new or changed. What is not listed stops, because it is dropped.
fn follow(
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
            // It first records what it has delivered, which would otherwise be sent again.
            let _ = task.await;
        }
        driver.await;
    });
    let stop = stop.drop_guard();
    Running { rev, stop, task }
}
