//! Tells damage of the state's files from other errors, and reports it whichever read has found it.

use std::sync::{Once, OnceLock};

use quorate_state_machine::Fatal;

use crate::error::{FatalHook, is_denied};

pub(super) struct DamageAlarm {
    hook: OnceLock<FatalHook>,
    reported: Once,
}

impl DamageAlarm {
    pub(super) fn new() -> Self {
        Self {
            hook: OnceLock::new(),
            reported: Once::new(),
        }
    }

    pub(super) fn set_hook(&self, hook: FatalHook) {
        self.hook.get_or_init(|| hook);
    }

    /// Calls the hook for the first report. Later reports wait until it has returned.
    pub(super) fn report(&self, reason: &str) {
        if let Some(hook) = self.hook.get() {
            self.reported.call_once(|| hook(reason.to_owned()));
        }
    }

    /// Converts the error of a read, and reports it if it means damage.
    pub(super) fn read_failed(&self, error: &rocksdb::Error) -> Fatal {
        if means_damage(error.as_ref()) {
            self.report(error.as_ref());
        }
        super::rocks::fatal(error)
    }
}

/// Returns whether this error of a read means that stored data is lost. Too many open files, for example, do not.
/// RocksDB's C interface gives only the text.
pub(super) fn means_damage(error: &str) -> bool {
    let is_corrupt = error.starts_with("Corruption") && !is_denied(error);
    is_corrupt || error.ends_with("Input/output error") || is_missing_table(error)
}

pub(super) fn is_missing_table(error: &str) -> bool {
    error.contains("No such file") && error.contains(".sst")
}
