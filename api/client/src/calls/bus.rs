//! Calls for the services around the chat: the change feed, consumer groups, hooks, locks, elections, the service
//! registry, records and transactions.

mod changes;
mod consumers;
mod elections;
mod hooks;
mod incoming;
mod locks;
mod records;
mod services;
mod txn;

pub use self::changes::*;
pub use self::consumers::*;
pub use self::elections::*;
pub use self::hooks::*;
pub use self::incoming::*;
pub use self::locks::*;
pub use self::records::*;
pub use self::services::*;
pub use self::txn::*;
