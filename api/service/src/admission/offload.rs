//! Keeps the work for large requests off the runtime's worker threads. Raft's heartbeats need those threads, and a node
//! with two cores has only one.

use std::num::NonZero;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio_util::task::AbortOnDropHandle;

use crate::admission::budget::{Budget, LARGE_BYTES};
use crate::admission::caller_permits::{CallerPermits, WorkPermit};
use crate::admission::rate_key::RateKey;
use crate::error::{Error, Kind};

/// The size above which a body counts as huge. No single message or value is this long unless it contains escapes.
pub const HUGE_BYTES: usize = 256 << 10;
/// The maximum number of one caller's large reads that may wait for a permit. It equals the number of streams of an
/// HTTP/2 connection. Each waiting read still occupies a read slot.
const READS_PER_CALLER_MAX: usize = 256;
/// The number of small reads that lagging event streams may make before the Tokio runtime next polls its sockets and
/// timers. The limit keeps these reads from starving other tasks.
const PACED_MAX: usize = 2;

/// Limits how many large bodies are parsed and large responses are built at once, and thereby their CPU and memory use.
/// Other requests wait in order. The body budget and the concurrency limits bound how many can wait.
pub struct WorkPermits {
    /// Permits for large bodies, one per core.
    large: Semaphore,
    /// Permits for huge bodies, one per two cores. They are separate so that a long message does not wait behind huge
    /// bodies.
    huge: Semaphore,
    /// Permits for large responses. One per core, and at least two, so that one caller never holds them all.
    reads: CallerPermits,
    /// Permits for streams that are catching up, one per two cores.
    backlogs: CallerPermits,
    /// Permits for encoding large events that all readers of a room share, one per two cores. They are separate so that
    /// live events do not wait behind streams that are catching up.
    tails: Semaphore,
    paced: Arc<Semaphore>,
}

/// Whether a request's handler runs on a blocking thread. It does for a large body or a large read.
pub struct Offload {
    is_blocking: AtomicBool,
    /// The permit of a large read, stored until the handler is next polled. The lock is never held across an await.
    permit: Mutex<Option<WorkPermit>>,
}

impl Offload {
    pub fn new(is_long: bool) -> Self {
        Self {
            is_blocking: AtomicBool::new(is_long),
            permit: Mutex::default(),
        }
    }

    /// Moves the handler to a blocking thread. The handler holds the permit until it next waits, by which time it has
    /// encoded its JSON.
    pub(crate) async fn switch_to_blocking(&self, permit: WorkPermit) {
        self.replace_permit(Some(permit));
        self.is_blocking.store(true, Ordering::Relaxed);
        tokio::task::yield_now().await;
    }

    fn replace_permit(&self, permit: Option<WorkPermit>) -> Option<WorkPermit> {
        let mut held = self.permit.lock().expect("nothing panics while it holds the lock");
        std::mem::replace(&mut held, permit)
    }
}

impl WorkPermits {
    pub(crate) fn new() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        Self {
            large: Semaphore::new(cores),
            huge: Semaphore::new(cores.div_ceil(2)),
            reads: CallerPermits::new(cores.max(2)),
            backlogs: CallerPermits::new(cores.div_ceil(2)),
            tails: Semaphore::new(cores.div_ceil(2)),
            paced: Arc::new(Semaphore::new(PACED_MAX)),
        }
    }

    /// Waits for a permit for a large read. Fails with 429 at the deadline, or if an ordinary user has too many reads
    /// waiting.
    pub(crate) async fn acquire_for_read(
        &self,
        caller: &Option<RateKey>,
        acts_for_many: bool,
        deadline: Instant,
    ) -> Result<WorkPermit, Error> {
        let refusal = || Error::new(Kind::Overloaded, "too many large reads are waiting on this node");
        if !acts_for_many && self.reads.queued(caller) >= READS_PER_CALLER_MAX {
            return Err(refusal());
        }
        let permit = async { self.reads.head(caller).await.acquire().await };
        let permit = tokio::time::timeout_at(deadline.into(), permit).await;
        permit.map_err(|_| refusal())
    }

    /// Waits until a lagging event stream may read its next batch of events, which needs a permit and space in the
    /// memory budget for responses. There is no time limit. A caller that does not read its streams waits in its own
    /// queue and holds no permit that others need.
    pub async fn acquire_for_backlog(&self, caller: &Option<RateKey>, answers: &Budget) -> WorkPermit {
        let head = self.backlogs.head(caller).await;
        answers.wait_for_caller_space(caller).await;
        let permit = head.acquire().await;
        answers.wait_for_stream_space().await;
        permit
    }

    /// Waits before an event stream starts, or makes a small read to catch up. Thousands of these can be due at once,
    /// and other tasks must run between them. The waiting happens in a spawned task, so that a stream that is not being
    /// polled does not block the other streams.
    pub async fn pace(&self) {
        let paced = Arc::clone(&self.paced);
        let waiting = tokio::spawn(async move {
            let _permit = paced.acquire().await;
            tokio::task::yield_now().await;
        });
        // This fails only when the runtime shuts down.
        let _ = AbortOnDropHandle::new(waiting).await;
    }

    pub async fn acquire_for_tail(&self) -> SemaphorePermit<'_> {
        self.tails.acquire().await.expect("the semaphore is never closed")
    }

    /// Waits for a permit to parse a body. A small body needs none. Fails with 429 after half of the request's
    /// time-out.
    pub async fn acquire_for_body(
        &self,
        bytes: usize,
        timeout: Duration,
    ) -> Result<Option<SemaphorePermit<'_>>, Error> {
        if bytes <= LARGE_BYTES {
            return Ok(None);
        }
        let semaphore = if bytes > HUGE_BYTES { &self.huge } else { &self.large };
        match tokio::time::timeout(timeout / 2, semaphore.acquire()).await {
            Ok(permit) => Ok(Some(permit.expect("the semaphore is never closed"))),
            Err(_) => Err(Error::new(
                Kind::Overloaded,
                "too many large request bodies are waiting on this node",
            )),
        }
    }
}

/// Runs a request handler, on a blocking thread whenever `long` says so. The `permit` is released when the handler
/// first waits, by which time it has parsed the request body.
pub async fn run<F: Future>(
    mut handling: Pin<&mut F>,
    long: &Offload,
    mut permit: Option<SemaphorePermit<'_>>,
) -> F::Output {
    std::future::poll_fn(|cx| {
        let _permit = permit.take();
        let is_long = long.is_blocking.load(Ordering::Relaxed);
        let _of_read = is_long.then(|| long.replace_permit(None));
        block_in_place_if(is_long, || handling.as_mut().poll(cx))
    })
    .await
}

/// Runs every poll of `work` on a blocking thread.
pub async fn run_blocking<F: Future>(work: F) -> F::Output {
    run(pin!(work), &Offload::new(true), None).await
}

/// Runs `work`. If `is_long` is set, another thread takes over the runtime's other tasks in the meantime, unless the
/// runtime is single-threaded.
///
/// `quorate-storage` has a copy of this function. The only crate that both can depend on is the state machine, which
/// has no runtime.
pub fn block_in_place_if<R>(is_long: bool, work: impl FnOnce() -> R) -> R {
    let has_threads = |runtime: Handle| runtime.runtime_flavor() == RuntimeFlavor::MultiThread;
    match is_long && Handle::try_current().is_ok_and(has_threads) {
        true => tokio::task::block_in_place(work),
        false => work(),
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    /// The handler blocks until another task has run. If it occupied the only worker thread, it would time out.
    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_beside_long_work() {
        let handling = async {
            let (tell, receiver) = std::sync::mpsc::channel();
            tokio::spawn(async move { tell.send(()) });
            receiver.recv_timeout(Duration::from_secs(60))
        };
        let handled = tokio::spawn(run_blocking(handling));
        assert_eq!(handled.await.unwrap(), Ok(()));
    }

    #[tokio::test]
    async fn another_task_runs_between_paced_steps() {
        let (permits, done) = (Arc::new(WorkPermits::new()), Arc::new(Mutex::new(0)));
        let step = |_| {
            let (permits, done) = (Arc::clone(&permits), Arc::clone(&done));
            tokio::spawn(async move {
                permits.pace().await;
                *done.lock().unwrap() += 1;
            })
        };
        let _steps: Vec<_> = (0..20).map(step).collect();
        let mut seen = 0;
        while seen < 20 {
            tokio::task::yield_now().await;
            let now = *done.lock().unwrap();
            assert!(now - seen <= 2 * PACED_MAX, "{seen} to {now}");
            seen = now;
        }
    }

    #[tokio::test]
    async fn only_an_ordinary_user_is_refused_for_many_waiting_reads() {
        let (permits, caller) = (WorkPermits::new(), Some(RateKey::Anonymous));
        let deadline = Instant::now() + Duration::from_secs(3600);
        let mut reads = Vec::new();
        for _ in 0..READS_PER_CALLER_MAX {
            let mut read = Box::pin(permits.acquire_for_read(&caller, false, deadline));
            let permit = read.as_mut().now_or_never();
            reads.push((read, permit));
        }
        assert!(matches!(
            permits.acquire_for_read(&caller, false, deadline).now_or_never(),
            Some(Err(_))
        ));
        assert!(
            permits
                .acquire_for_read(&caller, true, deadline)
                .now_or_never()
                .is_none()
        );
    }

    #[tokio::test(start_paused = true)]
    async fn huge_bodies_block_only_each_other() {
        let (permits, timeout) = (WorkPermits::new(), Duration::from_secs(5));
        let _all = permits.huge.acquire_many(permits.huge.available_permits() as u32).await;
        assert_eq!(
            permits
                .acquire_for_body(HUGE_BYTES + 1, timeout)
                .await
                .unwrap_err()
                .kind,
            Kind::Overloaded
        );
        assert!(permits.acquire_for_body(HUGE_BYTES, timeout).await.unwrap().is_some());
    }
}
