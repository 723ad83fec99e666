//! Runs the long part of a request at a low priority, so that it loses the CPU to short requests.

use std::panic::resume_unwind;
use std::sync::OnceLock;
use std::thread;

use tokio::runtime::Handle;

static LOWER_PRIORITY: OnceLock<fn()> = OnceLock::new();

/// Sets the function that lowers its thread's priority. Without one, [`run`] starts no threads.
pub fn enable(lower_priority: fn()) {
    LOWER_PRIORITY.get_or_init(|| lower_priority);
}

/// Blocks until `work` has run on a new thread, or on this one if none can be started. The caller's permit bounds the
/// number of threads.
///
/// `work` must not call `spawn_blocking`: the runtime's new thread would keep the low priority. It should hold locks
/// that short requests need only briefly.
pub fn run<R: Send>(work: impl FnOnce() -> R + Send) -> R {
    let (mut work, mut result) = (Some(work), None);
    run_with(LOWER_PRIORITY.get().copied(), &mut || {
        result = work.take().map(|work| work())
    });
    result.expect("the work has run once")
}

fn run_with(lower_priority: Option<fn()>, work: &mut (dyn FnMut() + Send)) {
    let Some(lower_priority) = lower_priority else {
        return work();
    };
    let runtime = Handle::try_current().ok();
    let lowered = || {
        let _entered = runtime.as_ref().map(Handle::enter);
        lower_priority();
        work();
    };
    let builder = thread::Builder::new().name("long-request".to_owned());
    let ended = thread::scope(|scope| builder.spawn_scoped(scope, lowered).map(|thread| thread.join()));
    match ended {
        Ok(Ok(())) => {}
        Ok(Err(panic)) => resume_unwind(panic),
        Err(_) => work(),
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn only_the_thread_of_the_work_is_lowered() {
        thread_local!(static IS_LOW: Cell<bool> = const { Cell::new(false) });
        let mut runs = Vec::new();
        run_with(Some(|| IS_LOW.set(true)), &mut || runs.push(IS_LOW.get()));
        assert_eq!((runs, IS_LOW.get()), (vec![true], false));
    }
}
