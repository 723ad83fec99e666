//! Prints from a thread of its own, for commands that must go on, and hear signals, while nobody reads their pipe.

use std::sync::mpsc::{self, SyncSender};
use std::time::Duration;

use tokio::sync::oneshot;

use super::exit::Failure;
use super::output::Output;

/// Lines of the log that wait for the reader. More are dropped.
const LOG_MAX: usize = 256;
/// At its end a command waits so long for its log to be written.
const FLUSH_WITHIN: Duration = Duration::from_secs(1);

type Job = Box<dyn FnOnce(&Output) + Send>;

pub(crate) struct Printer {
    jobs: SyncSender<Job>,
}

impl Printer {
    pub(crate) fn start(output: &Output) -> Self {
        let (jobs, taken) = mpsc::sync_channel::<Job>(LOG_MAX);
        let output = Output::new(output.format());
        // Nobody joins it: it may be stuck in a write when the process ends.
        std::thread::spawn(move || taken.into_iter().for_each(|job| job(&output)));
        Self { jobs }
    }

    /// Ends when it is written.
    pub(crate) async fn print(
        &self,
        print: impl FnOnce(&Output) -> Result<(), Failure> + Send + 'static,
    ) -> Result<(), Failure> {
        let (tell, printed) = oneshot::channel();
        let _ = self.jobs.try_send(Box::new(|output| drop(tell.send(print(output)))));
        let dropped = |_| Failure::local(anyhow::anyhow!("nobody reads what is printed"));
        printed.await.map_err(dropped)?
    }

    /// For what matters less than the work: it is dropped if the reader is far behind, and errors are ignored.
    pub(crate) fn log(&self, print: impl FnOnce(&Output) -> Result<(), Failure> + Send + 'static) {
        let _ = self.jobs.try_send(Box::new(|output| drop(print(output))));
    }

    /// As [`Output::warn`], into the log.
    pub(crate) fn warn(&self, code: &'static str, text: String) {
        let _ = self.jobs.try_send(Box::new(move |output| output.warn(code, &text)));
    }

    pub(crate) async fn flush(&self) {
        let _ = tokio::time::timeout(FLUSH_WITHIN, self.print(|_| Ok(()))).await;
    }
}
