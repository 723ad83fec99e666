//! Runs blocking work without stalling the runtime's other tasks. The most important of these are Raft's heartbeats,
//! without which the node would seem dead. A node with two cores has only one thread for all tasks.
//!
//! The work stays on the calling thread, and another thread takes over the tasks. This costs two thread wake-ups, so
//! use it only for work that may take longer than that.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs `work`, which may block, while another thread takes over the runtime's other tasks.
pub fn block_in_place<R>(work: impl FnOnce() -> R) -> R {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        // There is no runtime, or it is single-threaded.
        _ => work(),
    }
}

/// Runs `work` like `block_in_place` if `may_take_long` is set, and directly otherwise.
pub fn block_in_place_if<R>(may_take_long: bool, work: impl FnOnce() -> R) -> R {
    match may_take_long {
        true => block_in_place(work),
        false => work(),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    /// The work waits for another task on a runtime with one worker thread. Without a multi-threaded runtime it simply
    /// runs.
    #[test]
    fn other_tasks_run_during_blocking_work() {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .build()
            .unwrap();
        let (other, done) = mpsc::channel();
        let work = runtime.spawn(async move {
            let came = block_in_place(|| done.recv_timeout(Duration::from_secs(20)));
            // The task continues normally afterwards.
            tokio::task::yield_now().await;
            came
        });
        runtime.spawn(async move { other.send(7) });
        assert_eq!(runtime.block_on(work).unwrap(), Ok(7));
        assert_eq!(block_in_place(|| 8), 8);
        let single = tokio::runtime::Builder::new_current_thread().build().unwrap();
        assert_eq!(single.block_on(async { block_in_place(|| 9) }), 9);
    }
}
