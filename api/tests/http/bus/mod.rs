//! Tests the change feed, consumer groups, hooks, locks, elections, services, records and transactions.

pub(crate) mod changes;
mod consumers;
mod elections;
mod hooks;
mod incoming_hooks;
mod locks;
mod records;
mod services;
mod shared_locks;
mod txn;
