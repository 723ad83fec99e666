//! Records which threads have panicked, so that a cluster knows on drop whether its test failed. The dropping thread
//! may not be the panicking one, because clients on other threads can hold the last reference.

use std::collections::HashSet;
use std::sync::{Mutex, Once};
use std::thread::ThreadId;

/// The threads that have panicked, or `None` before the first panic. Locked only for one insertion or lookup.
static PANICKED: Mutex<Option<HashSet<ThreadId>>> = Mutex::new(None);

/// Installs a panic hook that records the thread and then calls the previous hook.
pub(super) fn install_hook() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            let mut panicked = PANICKED.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
            panicked.get_or_insert_default().insert(std::thread::current().id());
            drop(panicked);
            before(panic);
        }));
    });
}

pub(super) fn has_panicked(thread: ThreadId) -> bool {
    let panicked = PANICKED.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
    panicked.as_ref().is_some_and(|threads| threads.contains(&thread))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_thread_that_panicked_is_noticed() {
        install_hook();
        let failed = std::thread::spawn(|| panic!("on purpose, to be noticed"));
        let id = failed.thread().id();
        assert!(failed.join().is_err());
        assert!(has_panicked(id));
        assert!(!has_panicked(std::thread::current().id()));
    }
}
