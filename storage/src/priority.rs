//! Lets background work yield to requests.

use std::panic::resume_unwind;
use std::path::PathBuf;
use std::{fs, io, thread};

use nix::libc;

/// How much nicer than the process a background thread is. It gets a quarter of the CPU time of a busy normal thread.
/// Much less would starve it, and with it the requests that need one of its locks.
const NICE_STEP: i32 = 6;

/// Lowers the calling thread's priority for the CPU, and for disks whose scheduler has priorities. The thread also stops
/// interrupting others when it wakes up. A second call changes nothing.
///
/// This cannot be undone, and new threads inherit it. So never call it on a thread of tokio, or on one that starts those.
pub fn lower_thread_priority() {
    lower(0, NICE_STEP);
}

/// Runs `work` on a new thread of low priority, and waits for it. Fails if no thread can be started.
pub fn with_low_priority<R: Send>(work: impl FnOnce() -> R + Send) -> io::Result<R> {
    thread::scope(|scope| {
        let builder = thread::Builder::new().name("background".to_owned());
        let thread = builder.spawn_scoped(scope, || {
            lower_thread_priority();
            work()
        })?;
        Ok(thread.join().unwrap_or_else(|panic| resume_unwind(panic)))
    })
}

/// Keeps the threads that flush and compact from interrupting others when they wake up. They keep their share of the
/// CPU, because writes stop if they fall behind.
pub(crate) fn batch_rocksdb_threads() {
    let id_of = |task: PathBuf| task.file_name()?.to_str()?.parse::<u32>().ok();
    rocksdb_threads().filter_map(id_of).for_each(|thread| lower(thread, 0));
}

fn rocksdb_threads() -> impl Iterator<Item = PathBuf> {
    let tasks = fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let tasks = tasks.map(|task| task.path());
    tasks.filter(|task| fs::read(task.join("comm")).is_ok_and(|name| name.starts_with(b"rocksdb:")))
}

/// Lowers the priority of a thread, where 0 is the caller. If a sandbox forbids that, the thread keeps its priority.
#[allow(unsafe_code)]
fn lower(thread: u32, nice_step: i32) {
    // SAFETY: `sched_param` consists of integers, and outlives the call that reads it. All other arguments are integers.
    unsafe {
        let normal = libc::getpriority(libc::PRIO_PROCESS, std::process::id());
        let parameters: libc::sched_param = std::mem::zeroed();
        libc::sched_setscheduler(thread as libc::pid_t, libc::SCHED_BATCH, &raw const parameters);
        libc::setpriority(libc::PRIO_PROCESS, thread, normal + nice_step);
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::state::{RocksState, StateOptions};

    /// Positions in a thread's `stat`, after its name.
    const NICE: usize = 16;
    const POLICY: usize = 38;

    fn field_of(task: &Path, position: usize) -> i32 {
        let stat = std::fs::read_to_string(task.join("stat")).unwrap();
        let mut fields = stat.rsplit_once(") ").unwrap().1.split(' ');
        fields.nth(position).unwrap().parse().unwrap()
    }

    fn own_nice() -> i32 {
        field_of(Path::new("/proc/thread-self"), NICE)
    }

    #[test]
    fn flushes_and_compactions_keep_their_share_but_interrupt_nobody() {
        let dir = tempfile::tempdir().unwrap();
        let _state = RocksState::open(dir.path(), StateOptions::default(), std::sync::Arc::new(drop)).unwrap();
        let settings = rocksdb_threads().map(|task| (field_of(&task, NICE), field_of(&task, POLICY)));
        assert!(settings.filter(|it| *it == (own_nice(), libc::SCHED_BATCH)).count() >= 2);
    }

    #[test]
    fn only_the_background_thread_is_lowered_and_only_once() {
        let normal = own_nice();
        let lowered = with_low_priority(|| with_low_priority(own_nice).unwrap()).unwrap();
        assert_eq!((lowered, own_nice()), ((normal + NICE_STEP).min(19), normal));
    }
}
