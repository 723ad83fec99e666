//! Says whether this process is a trial: a restored copy that runs beside the real cluster.
//!
//! The kernel keeps a trial from opening connections (docs/adr/0054-restores-and-trials.md). So new code needs no check
//! to be safe. It asks here only to give a clear reason, or to write to a file outside the node's directories.

use std::sync::atomic::{AtomicBool, Ordering};

pub const REFUSAL: &str = "this is a trial of a restore, which calls nobody, makes no backups and takes no further \
    nodes. For a real cluster, restore again without --trial";

static IS_ACTIVE: AtomicBool = AtomicBool::new(false);

/// Makes this process a trial until it ends.
pub fn activate() {
    IS_ACTIVE.store(true, Ordering::Relaxed);
}

pub fn is_active() -> bool {
    IS_ACTIVE.load(Ordering::Relaxed)
}

/// Fails with [`REFUSAL`] in a trial.
pub fn check() -> Result<(), String> {
    match is_active() {
        true => Err(REFUSAL.to_owned()),
        false => Ok(()),
    }
}
