//! Sends and receives snapshots. A checkpoint's files are sent in chunks over a dedicated connection, many at a time.
//!
//! The receiver keeps what it has when the connection breaks or it restarts, and the sender goes on from there. Both
//! check the snapshot's tables on their disks. The receiver's state and log stay unchanged until then.

pub(crate) mod receiver;
pub(crate) mod sender;
pub(super) mod session;
pub(crate) mod transfers;

pub use self::receiver::Receiver;
pub use self::sender::{SendError, send};
pub use self::transfers::Transfers;
