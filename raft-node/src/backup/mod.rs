//! The node's part in backups.
//!
//! | module | purpose |
//! |---|---|
//! | [`checkpoints`] | serves the state to `quorate backup create` |
//! | [`newest`] | exports the time of the last backup that this command has made |
//! | `scheduled` | the cluster backs itself up, into a `repository` |
//! | `repository` | the stored form of bases and the log, and restoring from it |
//! | `destination`, `cipher` | files in a directory or a bucket, and their encryption |

pub mod checkpoints;
#[doc(hidden)]
pub mod cipher;
#[doc(hidden)]
pub mod destination;
pub mod newest;
#[doc(hidden)]
pub mod repository;
pub(crate) mod scheduled;
