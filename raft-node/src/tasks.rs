//! Spawns the tasks that a node cannot run without, and keeps blocking work from delaying them.

use std::future::Future;
use std::io;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

pub use quorate_cli::terminal::exit::print_last_line;
use quorate_storage::FatalHook;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio_util::sync::CancellationToken;

#[doc(hidden)]
pub use self::{print_last_line as tell_last, run_blocking_io as run_blocking, spawn_critical as spawn_vital};

/// Spawns a task whose panic stops the process. A node that kept running without the task would look healthy but could
/// not answer correctly.
pub fn spawn_critical(name: &'static str, on_fatal: FatalHook, task: impl Future<Output = ()> + Send + 'static) {
    let task = tokio::spawn(task);
    tokio::spawn(async move {
        match task.await {
            Err(error) if error.is_panic() => on_fatal(format!("{name} has panicked: {error}")),
            // The task ended because the node is shutting down, or was cancelled with the runtime.
            _ => {}
        }
    });
}

/// Runs the task, and does not poll it again once the token is cancelled. The token's own `run_until_cancelled` polls
/// it once more, so the task would report the errors that the cancellation has caused.
pub(crate) async fn until_cancelled(token: CancellationToken, task: impl Future<Output = ()>) {
    tokio::select! {
        biased;
        () = token.cancelled() => {}
        () = task => {}
    }
}

/// Runs blocking disk work on a blocking thread, and waits for it. A panic is returned as an error.
///
/// On a single-threaded runtime, as in simulations and tests, the work runs inline instead. A second thread would
/// finish it at a different moment in each run.
pub async fn run_blocking_io<T, E>(work: impl FnOnce() -> Result<T, E> + Send + 'static) -> io::Result<T>
where
    T: Send + 'static,
    E: std::error::Error + Send + Sync + 'static,
{
    let done = match has_one_thread() {
        true => work(),
        false => tokio::task::spawn_blocking(work).await.map_err(io::Error::other)?,
    };
    done.map_err(io::Error::other)
}

/// Like `run_blocking_io`, but does not wait for the work.
pub fn start_blocking(work: impl FnOnce() + Send + 'static) {
    match has_one_thread() {
        true => work(),
        false => drop(tokio::task::spawn_blocking(work)),
    }
}

/// Runs work that may block forever, such as writing to a pipe that is not read, and waits for it for at most `limit`.
pub fn wait_at_most(limit: Duration, work: impl FnOnce() + Send + 'static) {
    let (done, wait) = mpsc::channel::<()>();
    let thread = thread::Builder::new().name("bounded-wait".to_owned()).spawn(move || {
        work();
        drop(done);
    });
    // Without a thread there is nothing to wait for.
    if thread.is_ok() {
        // Returns when the sender is dropped, which a panic does too, or when the time is up.
        let _ = wait.recv_timeout(limit);
    }
}

fn has_one_thread() -> bool {
    Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread
}

/// Logs the failures of a repeated step, but not the same one twice in a row.
#[derive(Default)]
pub(crate) struct FailureLog(Option<String>);

impl FailureLog {
    pub(crate) fn report(&mut self, result: anyhow::Result<()>, message: &str) {
        let reason = result.err().map(|error| format!("{error:#}"));
        if reason.is_some() && reason != self.0 {
            tracing::warn!(reason, "{message}");
        }
        self.0 = reason;
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_task_does_not_see_its_own_cancellation() {
        let token = CancellationToken::new();
        let task = async {
            token.cancelled().await;
            panic!("the task ran after the cancellation");
        };
        let mut running = Box::pin(until_cancelled(token.clone(), task));
        assert_eq!((&mut running).now_or_never(), None);
        token.cancel();
        assert_eq!(running.now_or_never(), Some(()));
    }
}
