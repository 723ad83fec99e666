//! Keeps the work for large requests off the runtime's worker threads. Raft's heartbeats need those, and a node with two
//! cores has only one.

use std::num::NonZero;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::budget::LARGE_BYTES;
use crate::problem::{Kind, Problem};

/// Longer bodies are huge. No single message or value is that long without escapes.
pub(crate) const HUGE_BYTES: usize = 256 << 10;

/// Bounds how many large bodies are parsed at once, and with that the processors and the memory that parsing takes. Others
/// wait in order, as many as the budget of bodies admits.
pub(crate) struct Turns {
    /// One for each core.
    large: Semaphore,
    /// One for two cores. They are separate, so that one long message does not wait behind huge bodies.
    huge: Semaphore,
}

impl Turns {
    pub(crate) fn new() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        Self {
            large: Semaphore::new(cores),
            huge: Semaphore::new(cores.div_ceil(2)),
        }
    }

    /// A small body needs none. 429 after half of the request's time.
    pub(crate) async fn take(&self, bytes: usize, timeout: Duration) -> Result<Option<SemaphorePermit<'_>>, Problem> {
        if bytes <= LARGE_BYTES {
            return Ok(None);
        }
        let turns = if bytes > HUGE_BYTES { &self.huge } else { &self.large };
        match tokio::time::timeout(timeout / 2, turns.acquire()).await {
            Ok(turn) => Ok(Some(turn.expect("it is never closed"))),
            Err(_) => Err(Problem::new(
                Kind::Overloaded,
                "too many large bodies wait on this node",
            )),
        }
    }
}

/// Runs a handler, aside whenever `is_long` is set. It holds the turn until it first waits, by when it has parsed its body.
pub(crate) async fn run<F: Future>(
    mut handling: Pin<&mut F>,
    is_long: &AtomicBool,
    mut turn: Option<SemaphorePermit<'_>>,
) -> F::Output {
    std::future::poll_fn(|cx| {
        let _turn = turn.take();
        aside_if(is_long.load(Ordering::Relaxed), || handling.as_mut().poll(cx))
    })
    .await
}

/// Does long work while another thread takes over the runtime's other tasks. A runtime of one thread has no other.
pub(crate) fn aside_if<R>(is_long: bool, work: impl FnOnce() -> R) -> R {
    let has_threads = |runtime: Handle| runtime.runtime_flavor() == RuntimeFlavor::MultiThread;
    match is_long && Handle::try_current().is_ok_and(has_threads) {
        true => tokio::task::block_in_place(work),
        false => work(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The handler blocks until another task has run. On the only worker thread it would wait in vain.
    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_beside_long_work() {
        let handling = async {
            let (tell, told) = std::sync::mpsc::channel();
            tokio::spawn(async move { tell.send(()) });
            told.recv_timeout(Duration::from_secs(60))
        };
        let handled = tokio::spawn(async { run(std::pin::pin!(handling), &AtomicBool::new(true), None).await });
        assert_eq!(handled.await.unwrap(), Ok(()));
    }

    #[tokio::test(start_paused = true)]
    async fn huge_bodies_keep_out_only_each_other() {
        let (turns, timeout) = (Turns::new(), Duration::from_secs(5));
        let _all = turns.huge.acquire_many(turns.huge.available_permits() as u32).await;
        assert_eq!(
            turns.take(HUGE_BYTES + 1, timeout).await.unwrap_err().code(),
            "overloaded"
        );
        assert!(turns.take(HUGE_BYTES, timeout).await.unwrap().is_some());
    }
}
