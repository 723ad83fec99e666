//! The commands for programs: locks, elections, changes, consumer groups, hooks, services, records and transactions.

pub mod changes;
pub mod consumer;
pub mod elect;
pub mod hook;
pub mod lock;
pub mod record;
pub mod service;
pub mod txn;
