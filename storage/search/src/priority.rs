//! Runs large indexing steps with a low CPU priority, so that they use the time that requests leave.

use std::thread;

use crate::handle::IndexError;

/// Runs `work` on a new thread with a low priority. The threads that it starts, such as tantivy's, inherit that.
///
/// The calling thread keeps its priority, because an unprivileged thread cannot raise its own again.
pub(crate) fn at_low_priority<T: Send>(work: impl FnOnce() -> Result<T, IndexError> + Send) -> Result<T, IndexError> {
    thread::scope(|scope| {
        let spawned = thread::Builder::new()
            .name("search-step".to_owned())
            .spawn_scoped(scope, || {
                lower_priority();
                work()
            });
        let ended = spawned.map_err(|_| IndexError::NoThread)?.join();
        ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// Does nothing except on Linux, because other systems have only one nice value for the whole process.
fn lower_priority() {
    // With this nice value, a thread gets a tenth of the time of a normal one that competes with it.
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::process::nice(10) {
        tracing::debug!(%error, "failed to lower the priority of indexing");
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn only_the_work_and_its_threads_get_a_low_priority() {
        let nice = || rustix::process::getpriority_process(None).unwrap();
        let before = nice();
        let inherited = at_low_priority(|| Ok(thread::spawn(nice).join().unwrap()));
        assert_eq!((inherited.unwrap(), nice()), ((before + 10).min(19), before));
    }
}
