//! The node's part in backups.
//!
//! | module | purpose |
//! |---|---|
//! | [`checkpoints`] | serves the state to `quorate backup create` |
//! | `single` | makes and prunes the backups of that command |
//! | [`newest`] | exports the time of the last backup that this command has made |
//! | `scheduled` | the cluster backs itself up, into a `repository` |
//! | `repository` | the stored form of bases and the log, and restoring from it |
//! | `requests` | what commands ask of the nodes that make those backups |
//! | `listing`, `restore` | lists the backups of both kinds; verifies and restores them |
//! | `destination`, `cipher` | files in a directory or a bucket, and their encryption |

pub mod checkpoints;
#[doc(hidden)]
pub mod cipher;
#[doc(hidden)]
pub mod destination;
#[doc(hidden)]
pub mod listing;
pub mod newest;
#[doc(hidden)]
pub mod repository;
#[doc(hidden)]
pub mod requests;
#[doc(hidden)]
pub mod restore;
pub(crate) mod scheduled;
#[doc(hidden)]
pub mod single;
