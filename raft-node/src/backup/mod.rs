//! The node's part in backups: [`checkpoints`] serves the state to `quorate backup create`, and [`newest`] exports the
//! time of the last complete backup.

pub mod checkpoints;
pub mod newest;
