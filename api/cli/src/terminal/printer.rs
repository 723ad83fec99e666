//! Prints from a dedicated thread, so that a command keeps working and handling signals while its output is blocked.

use std::sync::mpsc::{self, SyncSender};
use std::time::Duration;

use tokio::sync::oneshot;

use super::exit::Failure;
use super::output::Output;

/// The maximum number of queued print jobs. Further jobs are dropped.
const QUEUED_JOBS_MAX: usize = 256;
/// How long a command waits at exit for its queued output to be written.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

type Job = Box<dyn FnOnce(&Output) + Send>;

pub(crate) struct Printer {
    jobs: SyncSender<Job>,
}

impl Printer {
    pub(crate) fn start(output: &Output) -> Self {
        let (jobs, taken) = mpsc::sync_channel::<Job>(QUEUED_JOBS_MAX);
        let output = Output::new(output.format());
        // The thread is never joined, because it may be blocked in a write when the process exits.
        std::thread::spawn(move || taken.into_iter().for_each(|job| job(&output)));
        Self { jobs }
    }

    /// Queues `print`, and waits until it has run. Fails if the queue is full.
    pub(crate) async fn print(
        &self,
        print: impl FnOnce(&Output) -> Result<(), Failure> + Send + 'static,
    ) -> Result<(), Failure> {
        let (tell, printed) = oneshot::channel();
        let _ = self.jobs.try_send(Box::new(|output| drop(tell.send(print(output)))));
        let dropped = |_| Failure::local(anyhow::anyhow!("failed to print: the output is not being read"));
        printed.await.map_err(dropped)?
    }

    /// Queues non-essential output without waiting. The output is dropped if the queue is full, and errors are ignored.
    pub(crate) fn log(&self, print: impl FnOnce(&Output) -> Result<(), Failure> + Send + 'static) {
        let _ = self.jobs.try_send(Box::new(|output| drop(print(output))));
    }

    /// Queues a call of [`Output::warn`] without waiting. The warning is dropped if the queue is full.
    pub(crate) fn warn(&self, code: &'static str, text: String) {
        let _ = self.jobs.try_send(Box::new(move |output| output.warn(code, &text)));
    }

    pub(crate) async fn flush(&self) {
        let _ = tokio::time::timeout(FLUSH_TIMEOUT, self.print(|_| Ok(()))).await;
    }
}
