//! The API calls, with one method each and one file per topic. Each file also declares the endpoints and JSON types of
//! its calls, which the server uses too.

mod accounts;
mod backup;
mod backup_schedule;
mod bus;
mod chat;
mod cluster;
mod disk_erasure;
mod enforcement;
mod file_store;
mod matrix;
mod matrix_apps;
mod node_list;
mod settings;
mod undo;

use std::time::Duration;

pub use self::accounts::*;
pub use self::backup::*;
pub use self::backup_schedule::*;
pub use self::bus::*;
pub use self::chat::*;
pub use self::cluster::*;
pub use self::disk_erasure::*;
pub use self::enforcement::*;
pub use self::file_store::*;
pub use self::matrix::*;
pub use self::matrix_apps::*;
pub use self::node_list::*;
pub use self::settings::*;
pub use self::undo::*;

/// Converts a duration to whole milliseconds. Returns `None` if it is less than 1 ms.
pub(crate) fn millis(time: Duration) -> Option<u64> {
    Some(u64::try_from(time.as_millis()).unwrap_or(u64::MAX)).filter(|millis| *millis > 0)
}
